//! The command as a subcommand of cargo.

fn main() -> std::process::ExitCode {
    cargo_tumult::cargo_tumult()
}
