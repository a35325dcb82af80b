//! Runs another test of the same file in a child process.

use std::process::Command;

/// Runs `test` in a child process. Returns whether it passed and everything that it printed.
///
/// The child has its own folder of artifacts, so that `cargo tumult report` does not show planted failures.
pub(crate) fn run(test: &str, vars: &[(&str, &str)]) -> (bool, String) {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", test, "--include-ignored", "--nocapture"]);
    for name in ["CI", "TUMULT_SEED", "TUMULT_SEEDS", "TUMULT_REPLAY", "TUMULT_SHARD", "TUMULT_CHECK"] {
        command.env_remove(name);
    }
    command.env("TUMULT_OUT", concat!(env!("CARGO_TARGET_TMPDIR"), "/planted"));
    // Real time decides whether these lines appear.
    command.env("TUMULT_PROGRESS", "off");
    let output = command.envs(vars.iter().copied()).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    println!("{text}");
    (output.status.success(), text)
}
