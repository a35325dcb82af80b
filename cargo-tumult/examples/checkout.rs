//! The command that the alias `cargo tumult-dev` runs in a checkout of tumult.
//!
//! Unlike a binary, an example is built with the dev-dependencies. They give the library the features that it has in the
//! tests, so `cargo tumult-dev run` and `cargo test` share one build.

fn main() -> std::process::ExitCode {
    cargo_tumult::cargo_tumult()
}
