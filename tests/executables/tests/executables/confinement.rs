//! An executable does not reach the real system, and does not outlive its run. The files, processes and sockets that it
//! tries to reach belong to these tests.

use std::net::TcpListener;
use std::process::Stdio;
use std::time::{Duration, Instant};
use std::{env, fs, io, thread};

use tumult_sim::process::command;
use tumult_sim::search::Search;
use tumult_sim::{Fault, time};

use super::*;

#[test]
fn real_files_cannot_be_changed() {
    let real = folder("kept");
    let (old, new) = (real.join("old"), real.join("new"));
    fs::write(&old, "kept").unwrap();
    assert_eq!(printed(1, probe("read").arg(&old).read_only(&real)), [r#"Ok("kept")"#]);
    for (what, path) in [("write", &old), ("write", &new), ("remove", &old)] {
        assert_eq!(printed(1, probe(what).arg(path).read_only(&real)), ["Err(ReadOnlyFilesystem)"]);
        assert_eq!(printed(1, probe(what).arg(path)), ["Err(NotFound)"]);
    }
    let copied = probe("write").arg(&old).file(real.to_str().unwrap(), &real);
    assert_eq!(printed(1, copied), ["Ok(())"]);
    printed(1, c_probe("map").arg(&old).read_only(&real));
    assert_eq!((fs::read_to_string(old).unwrap().as_str(), new.exists()), ("kept", false));
}

#[test]
fn real_process_cannot_be_signalled() {
    let mut real = std::process::Command::new("cat").stdin(Stdio::piped()).spawn().unwrap();
    printed(1, c_probe("kill").arg(real.id().to_string()));
    // Waiting closes its input, at which it ends by itself.
    assert!(real.wait().unwrap().success());
}

#[test]
fn real_socket_cannot_be_reached() {
    let real = TcpListener::bind("127.0.0.1:0").unwrap();
    let lines = printed(1, probe("send").arg(real.local_addr().unwrap().to_string()).arg("hello"));
    assert_eq!(lines, ["Err(ConnectionRefused)"]);
    real.set_nonblocking(true).unwrap();
    assert_eq!(real.accept().unwrap_err().kind(), io::ErrorKind::WouldBlock);
}

/// Returns a link to the C program, by whose path a test can recognise its own real processes.
fn own_program(name: &str) -> PathBuf {
    let path = folder(name).canonicalize().unwrap().join("program");
    fs::hard_link(c_program(0), &path).unwrap();
    path
}

/// Returns the number of real processes that run a file.
fn running(program: &Path) -> usize {
    let processes = fs::read_dir("/proc").unwrap().flatten();
    processes.filter(|entry| fs::read_link(entry.path().join("exe")).is_ok_and(|path| path == program)).count()
}

#[test]
fn real_processes_end_with_their_incarnation_and_with_their_run() {
    let (program, second) = (own_program("ends"), Duration::from_secs(1));
    for fails in [false, true] {
        let mut sim = Sim::new(1);
        let server = sim.process("server", command(&program).arg("fork"));
        sim.client("client", async move || {
            time::sleep(10 * second).await;
            if fails { Err("planted") } else { Ok(()) }
        });
        sim.fault(Fault::kill(server).at(3 * second).lasting(2 * second));
        for expected in [2, 0, 2] {
            sim.run_for(2 * second);
            assert_eq!(running(&program), expected);
        }
        assert_eq!(sim.try_run().is_err(), fails);
        drop(sim);
        assert_eq!(running(&program), 0);
    }
}

#[test]
#[ignore = "another test runs it in a child process, and kills that"]
fn runs_until_killed() {
    let Some(program) = env::var_os("PROGRAM") else { return };
    Search::new("killed").seeds(1).run(|sim| {
        sim.process("waits", command(&program).arg("fork"));
        sim.run_for(Duration::from_secs(1));
        sim.client("spins", command(&program).arg("spin"));
        sim.run();
    });
}

#[test]
fn real_processes_end_when_their_test_is_killed() {
    let program = own_program("killed");
    let becomes = |count| {
        let start = Instant::now();
        while running(&program) != count && start.elapsed() < Duration::from_secs(30) {
            thread::sleep(Duration::from_millis(10));
        }
        running(&program) == count
    };
    for isolation in ["none", "process"] {
        let mut test = std::process::Command::new(env::current_exe().unwrap());
        test.args(["--exact", "confinement::runs_until_killed", "--ignored"]).stdout(Stdio::null());
        let mut test = test.env("PROGRAM", &program).env("TUMULT_ISOLATION", isolation).spawn().unwrap();
        let have_started = becomes(3);
        test.kill().unwrap();
        test.wait().unwrap();
        assert!(have_started && becomes(0), "isolation: {isolation}");
    }
}

/// Calls `f` on a new thread on which some system calls fail with EPERM, as in a container.
fn without_calls(numbers: &[libc::c_long], f: impl FnOnce() -> String + Send) -> String {
    let restricted = move || {
        container::forbid(numbers);
        f()
    };
    thread::scope(|scope| scope.spawn(restricted).join().unwrap())
}

#[test]
fn calls_that_containers_forbid_are_not_needed() {
    let expected = determinism::hashes();
    assert_eq!(without_calls(&container::FORBIDDEN, determinism::hashes), expected);
}

#[test]
fn forbidden_tracing_is_reported_with_the_fix() {
    let without = |number| without_calls(&[number], || failure(probe("inputs")));
    assert_contains(&without(libc::SYS_ptrace), &["this system forbids tracing it", "allow `ptrace`", "ptrace_scope"]);
    assert_contains(&without(libc::SYS_process_vm_writev), &["cannot control its process", "`process_vm_writev`"]);
}
