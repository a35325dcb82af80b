//! The simulator as a separate command, for a `cargo tumult` that does not contain it.

fn main() -> std::process::ExitCode {
    tumult_simulator::run(&std::env::args_os().skip(1).collect::<Vec<_>>())
}
