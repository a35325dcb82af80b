//! Executables that an unmodified program starts with `Command`, `posix_spawn` or `system`.

use std::ffi::CStr;
use std::fmt::Debug;
use std::fs;
use std::io::{self, ErrorKind, Read as _, Write as _};
use std::os::unix::fs::PermissionsExt as _;
use std::os::unix::process::{CommandExt as _, ExitStatusExt as _};
use std::process::{Command as Child, Stdio};
use std::ptr::{null, null_mut};
use std::thread::sleep;
use std::time::{Duration, Instant};

use tumult_sim::process::{self, program};
use tumult_sim::{Fault, time};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Runs `main` twice as a client, with equal traces, and returns its result.
fn simulated<T: Clone + Debug + 'static>(main: impl Fn() -> T + Clone + 'static) -> T {
    let run = || {
        let mut sim = Sim::new(1);
        let client = sim.client("client", program(main.clone()));
        let report = sim.run();
        (report.output::<T>(client).unwrap().clone(), report.trace())
    };
    let (result, hash) = run();
    assert_eq!(run().1, hash);
    result
}

/// Returns the result of `case`, which must be that of the real system. The case gets an empty directory.
fn both<T: Clone + Debug + PartialEq + 'static>(case: fn(&Path) -> T) -> T {
    let real = case(&folder(std::thread::current().name().unwrap().rsplit(':').next().unwrap()));
    assert_eq!(simulated(move || case(Path::new("/tmp"))), real);
    real
}

fn shell(script: &str) -> Child {
    let mut command = Child::new("sh");
    command.args(["-c", script]);
    command
}

fn text(command: &mut Child) -> String {
    String::from_utf8(command.output().unwrap().stdout).unwrap()
}

#[test]
fn output_and_status_are_those_of_the_child() {
    let output = both(|_| shell("echo out; echo err >&2; exit 3").output().unwrap());
    assert_eq!((&*output.stdout, &*output.stderr, output.status.code()), (&b"out\n"[..], &b"err\n"[..], Some(3)));
}

#[test]
fn children_form_a_pipeline_between_a_pipe_and_a_file() {
    let counted = both(|dir| {
        let mut cat = Child::new("cat").stdin(Stdio::piped()).stdout(Stdio::piped()).spawn().unwrap();
        let file = fs::File::create(dir.join("count")).unwrap();
        let mut wc = Child::new("wc").arg("-c").stdin(cat.stdout.take().unwrap()).stdout(file).spawn().unwrap();
        cat.stdin.take().unwrap().write_all(&vec![0; 300_000]).unwrap();
        assert!(cat.wait().unwrap().success() && wc.wait().unwrap().success());
        fs::read_to_string(dir.join("count")).unwrap()
    });
    assert_eq!(counted, "300000\n");
}

#[test]
fn child_ends_by_a_kill_or_by_a_closed_pipe() {
    let ends = both(|_| {
        let mut sleeper = Child::new("sleep").arg("1000").spawn().unwrap();
        let before = sleeper.try_wait().unwrap();
        sleeper.kill().unwrap();
        let mut writer = Child::new("yes").stdout(Stdio::piped()).spawn().unwrap();
        writer.stdout.take().unwrap().read_exact(&mut [0; 2]).unwrap();
        (before, [sleeper, writer].map(|mut child| child.wait().unwrap().signal()))
    });
    assert_eq!(ends, (None, [Some(libc::SIGKILL), Some(libc::SIGPIPE)]));
}

#[test]
fn child_gets_its_name_variables_directory_and_group() {
    let seen = both(|dir| {
        fs::create_dir(dir.join("inner")).unwrap();
        let mut script = shell("echo $0 $A ${HOME-none} ${PWD##*/}; kill -0 -$$ && echo leader");
        (
            text(script.arg0("other").env("A", "1").env_remove("HOME").current_dir(dir.join("inner")).process_group(0)),
            text(Child::new("/usr/bin/env").env_clear().env("B", "2")),
        )
    });
    assert_eq!(seen, ("other 1 none inner\nleader\n".into(), "B=2\n".into()));
}

#[test]
fn child_inherits_the_simulated_environment_and_streams() {
    let mut sim = recorded(1);
    sim.client(
        "client",
        program(|| assert!(shell("echo $A $USER ${CARGO-none}").status().unwrap().success())).env("A", "1"),
    );
    sim.run();
    assert_eq!(output_of(&mut sim), ["1 user none"]);
}

#[test]
fn failed_start_is_an_error_and_leaves_no_child() {
    let errors = both(|dir| {
        fs::write(dir.join("plain"), "#!/bin/sh\n").unwrap();
        let error = |command: &mut Child| command.status().unwrap_err().kind();
        [
            error(&mut Child::new("tumult-no-such-program")),
            error(&mut Child::new(dir.join("missing"))),
            error(Child::new("true").current_dir(dir.join("missing"))),
            error(&mut Child::new(dir.join("plain"))),
        ]
    });
    assert_eq!(errors, [ErrorKind::NotFound, ErrorKind::NotFound, ErrorKind::NotFound, ErrorKind::PermissionDenied]);
    let waited = simulated(|| {
        Child::new("missing").status().unwrap_err();
        // SAFETY: the status may be null.
        (unsafe { libc::wait(null_mut()) }, io::Error::last_os_error().raw_os_error())
    });
    assert_eq!(waited, (-1, Some(libc::ECHILD)));
}

#[test]
fn script_and_executable_of_the_simulated_disk_run_in_virtual_time() {
    let mut sim = recorded(1);
    let main = || {
        fs::write("/tmp/script", "#!/bin/sh\nsleep 3600\nprobe exit $1\n").unwrap();
        fs::set_permissions("/tmp/script", fs::Permissions::from_mode(0o700)).unwrap();
        let begun = Instant::now();
        (Child::new("script").arg("4").status().unwrap().code(), begun.elapsed().as_secs())
    };
    let client = sim.client("client", program(main).env("PATH", "/opt:/tmp:/usr/bin:/bin").file("/opt/probe", PROBE));
    assert_eq!(sim.run().output(client), Some(&(Some(4), 3600_u64)));
}

#[test]
fn tokio_waits_for_children_and_kills_them() {
    let mut sim = Sim::new(1);
    let main = async || {
        let start = |script| tokio::process::Command::from(shell(script));
        let (a, b) = tokio::join!(start("sleep 2; echo a").output(), start("sleep 1; echo b").output());
        assert_eq!([a.unwrap().stdout, b.unwrap().stdout], [b"a\n", b"b\n"]);
        let mut child = start("exec sleep 1000").spawn().unwrap();
        tokio::time::timeout(SECOND, child.wait()).await.unwrap_err();
        child.kill().await.unwrap();
        child.wait().await.unwrap().signal()
    };
    let client = sim.client("client", process::tokio(main));
    let report = sim.run();
    assert_eq!((report.output(client), report.ended_at().as_secs_f64() as u64), (Some(&Some(libc::SIGKILL)), 3));
}

#[test]
fn child_is_paused_and_killed_with_its_machine() {
    let printed = |fault: fn(tumult_sim::Process) -> Fault| {
        let mut sim = recorded(1);
        let server =
            sim.process("server", program(|| Child::new("/probe").arg("count").status()).file("/probe", PROBE));
        sim.client("client", || time::sleep(5 * SECOND));
        sim.fault(fault(server).at(SECOND * 3 / 2).lasting(2 * SECOND));
        sim.run();
        output_of(&mut sim)
    };
    assert_eq!(printed(Fault::pause), ["0", "1", "3", "4"]);
    assert_eq!(printed(Fault::kill), ["0", "1", "0", "1"]);
}

#[test]
fn child_ends_when_its_program_returns() {
    let mut sim = recorded(1);
    let main = || shell("echo early; sleep 2; echo late").spawn().map(|_| sleep(SECOND));
    sim.process("server", program(main));
    sim.client("client", || time::sleep(5 * SECOND));
    sim.run();
    assert_eq!(output_of(&mut sim), ["early"]);
}

#[test]
fn posix_spawn_applies_its_actions_and_attributes() {
    const SCRIPT: &CStr = c"kill -USR1 $$; echo open >&7; echo 2>/dev/null closed >&8; kill -0 -$$ && echo leader";
    let seen = both(|dir| {
        let folder = fs::File::open(dir).unwrap();
        let (mut child, mut status) = (0, 0);
        // SAFETY: each object is initialised before its use, and both lists end with null.
        unsafe {
            let (mut actions, mut attributes, mut set) = (std::mem::zeroed(), std::mem::zeroed(), std::mem::zeroed());
            libc::posix_spawn_file_actions_init(&raw mut actions);
            libc::posix_spawn_file_actions_addfchdir_np(&raw mut actions, std::os::fd::AsRawFd::as_raw_fd(&folder));
            let flags = libc::O_CREAT | libc::O_WRONLY;
            libc::posix_spawn_file_actions_addopen(&raw mut actions, 7, c"out".as_ptr(), flags, 0o600);
            for copy in [1, 8] {
                libc::posix_spawn_file_actions_adddup2(&raw mut actions, 7, copy);
            }
            libc::posix_spawn_file_actions_addclose(&raw mut actions, 8);
            libc::posix_spawnattr_init(&raw mut attributes);
            libc::sigaddset(&raw mut set, libc::SIGUSR1);
            libc::posix_spawnattr_setsigmask(&raw mut attributes, &raw const set);
            let flags = libc::POSIX_SPAWN_SETSIGMASK as libc::c_short | libc::POSIX_SPAWN_SETSID as libc::c_short;
            libc::posix_spawnattr_setflags(&raw mut attributes, flags);
            let arguments = [c"bash".as_ptr(), c"-c".as_ptr(), SCRIPT.as_ptr(), null()].map(<*const _>::cast_mut);
            let (path, none) = (c"/bin/bash".as_ptr(), [null_mut()]);
            let result = libc::posix_spawn(
                &raw mut child,
                path,
                &raw const actions,
                &raw const attributes,
                arguments.as_ptr(),
                none.as_ptr(),
            );
            libc::posix_spawn_file_actions_destroy(&raw mut actions);
            assert_eq!((result, libc::waitpid(child, &raw mut status, 0)), (0, child));
        }
        (status, fs::read_to_string(dir.join("out")).unwrap())
    });
    assert_eq!(seen, (0, "open\nleader\n".into()));
}

#[test]
fn program_that_shares_statics_passes_its_descriptors_and_variables() {
    let mut sim = Sim::new(1);
    let main = || text(shell("echo $A $B ${CARGO-none} >/tmp/file; cat /tmp/file 3</dev/null").env("B", "2"));
    let client = sim.client("client", program(main).env("A", "1").shares_statics());
    assert_eq!(sim.run().output::<String>(client).unwrap(), "1 2 none\n");
}

#[tumult_sim::test(seeds = 5)]
fn children_run_in_the_isolated_runs_of_a_search(sim: &mut Sim) {
    let main = || assert_eq!(text(shell("echo $A $B ${CARGO-none} | cat").env("B", "2")), "1 2 none\n");
    sim.client("client", program(main).env("A", "1"));
    sim.run();
}

#[test]
fn system_returns_the_status_of_its_shell() {
    // SAFETY: the argument is a C string, or null.
    assert_eq!(both(|_| unsafe { [libc::system(c"exit 4".as_ptr()), libc::system(null())] }), [4 << 8, 1]);
}

#[test]
fn command_that_needs_a_fork_fails_the_run_with_the_fix() {
    let mut sim = Sim::new(1);
    // SAFETY: the function does nothing.
    sim.client("client", program(|| unsafe { Child::new("true").pre_exec(|| Ok(())).status() }));
    assert_contains(&sim.try_run().unwrap_err().to_string(), &["`fork`", "`pre_exec`", "`process::command`"]);
}
