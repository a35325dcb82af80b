//! The watchdog reports a thread that does not yield, and finally aborts the program. The program is this test binary.

use std::os::unix::process::ExitStatusExt;
use std::process::Command;
use std::thread;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::process::program;

#[test]
#[ignore = "it never ends: another test runs it in a process of its own"]
fn computing_thread_never_yields() {
    let mut sim = Sim::new(1);
    let computes = || {
        thread::spawn(|| {
            thread::sleep(Duration::from_secs(1));
            // SAFETY: the function has no precondition.
            unsafe { libc::getppid() };
            // Unlike a wait, this loop would end by itself.
            let mut n = 0_u64;
            while n < u64::MAX {
                n = std::hint::black_box(n + 1);
            }
        });
        thread::sleep(Duration::from_secs(5));
    };
    sim.client("computes", program(computes));
    sim.run();
}

#[test]
fn watchdog_names_a_thread_that_never_yields_and_aborts() {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args(["--exact", "watchdog::computing_thread_never_yields", "--ignored", "--nocapture"])
        .env("TUMULT_WATCHDOG", "1,2");
    let output = command.output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    let who = "tumult: thread 1 of process `computes` (last libc call: getppid) has";
    assert!(said.contains(&format!("{who} not yielded for 1 s")), "{said}");
    assert!(said.contains(&format!("{who} not yielded for 2 s: aborting")), "{said}");
    assert_eq!(output.status.signal(), Some(libc::SIGABRT));
}

#[test]
fn invalid_times_of_the_watchdog_are_an_error() {
    let mut command = Command::new(std::env::current_exe().unwrap());
    command
        .args(["--exact", "watchdog::computing_thread_never_yields", "--ignored", "--nocapture"])
        .env("TUMULT_WATCHDOG", "soon");
    let output = command.output().unwrap();
    let said = String::from_utf8_lossy(&output.stderr);
    assert!(said.contains("invalid value `soon` of TUMULT_WATCHDOG: expected two durations"), "{said}");
    assert_eq!(output.status.code(), Some(101));
}
