//! The command under its own name, for machines without Rust.

fn main() -> std::process::ExitCode {
    cargo_tumult::tumult()
}
