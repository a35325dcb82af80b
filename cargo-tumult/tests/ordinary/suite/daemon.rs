//! A test that fails in the simulation, and natively leaves a process that is hard to end.

use std::process::{Command, Stdio};
use std::{env, thread};

/// The daemon has no parent, its own session and no variables, and ignores `SIGTERM`. Its ID goes to `$OWN/daemon`.
#[test]
fn leaves_a_daemon() {
    assert!(env::var_os("TUMULT_SIMULATED").is_none() && env::var_os("TUMULT_REQUEST").is_none());
    let script = r#"trap '' TERM; env -i setsid sleep 600 & echo $! >"$OWN/daemon""#;
    Command::new("sh").args(["-c", script]).stdout(Stdio::null()).stderr(Stdio::null()).status().unwrap();
    while env::var_os("HANGS").is_some() {
        thread::park();
    }
}
