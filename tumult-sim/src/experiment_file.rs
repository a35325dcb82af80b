//! [`run_file`]: an experiment file as a test.

use std::path::Path;
use std::process::Command;

/// Runs an experiment file with the installed command, and fails the test unless the file passes.
///
/// The path is relative to the package. The file names a binary of that package as `cargo:NAME`.
///
/// ```no_run
/// #[test]
/// fn payouts_survive() {
///     tumult_sim::run_file("experiments/payouts.toml");
/// }
/// # fn main() {}
/// ```
///
/// # Panics
/// Panics if the experiment fails, if the file is invalid, or if `cargo tumult` is not installed.
#[track_caller]
#[expect(clippy::disallowed_methods, reason = "starts the cargo that runs the test, outside any simulation")]
pub fn run_file(path: impl AsRef<Path>) {
    let path = Path::new(".").join(path);
    let cargo = || Command::new(std::env::var_os("CARGO").unwrap_or_else(|| "cargo".into()));
    let version = cargo().args(["tumult", "--version"]).output();
    assert!(
        version.is_ok_and(|output| output.status.success()),
        "cannot run {}: `cargo tumult` is not installed; install it with `cargo install --locked --path cargo-tumult` in a \
         clone of tumult",
        path.display()
    );
    let status = cargo().args(["tumult", "run"]).arg(&path).status();
    assert!(status.is_ok_and(|status| status.success()), "{} has failed: see its report above", path.display());
}
