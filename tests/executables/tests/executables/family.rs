//! Machines with several processes.

use std::os::unix::fs::PermissionsExt as _;
use std::time::Duration;

use tumult_sim::{Fault, time};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

fn shell(script: &str) -> Command {
    command("/bin/sh").args(["-c", script])
}

#[test]
fn children_behave_as_on_the_real_kernel() {
    let expected = ["statuses", "groups", "programs", "memory", "timers", "descriptors"];
    let program = compile("family", "family", &[]);
    let real = std::process::Command::new(&program).current_dir(folder("family")).output().unwrap();
    assert_eq!(String::from_utf8_lossy(&real.stdout).lines().collect::<Vec<_>>(), expected, "{real:?}");
    for seed in 0..5 {
        assert_eq!(printed(seed, command(&program).current_dir("/work")), expected);
    }
}

#[test]
fn pipeline_runs_and_repeats() {
    let pipeline = || shell("seq 30000 | sort -rn | head -n 2; sleep 3600 & wait $!; id -un");
    assert_eq!(printed(1, pipeline()), ["30000", "29999", "user"]);
    let hash = |seed| {
        let mut sim = Sim::new(seed);
        sim.client("client", pipeline());
        sim.run().trace()
    };
    assert_eq!(hash(1), hash(1));
    assert_ne!(hash(1), hash(2));
}

#[test]
fn script_runs_with_its_interpreter() {
    let script = folder("script").join("greet");
    std::fs::write(&script, "#!/usr/bin/env sh\necho \"hello, $1\"\n").unwrap();
    std::fs::set_permissions(&script, std::fs::Permissions::from_mode(0o755)).unwrap();
    assert_eq!(printed(1, command(script).arg("world")), ["hello, world"]);
}

#[test]
fn rust_starts_a_child() {
    assert_eq!(printed(1, probe("spawn")), ["Ok(Some(0))"]);
}

#[test]
fn children_end_with_their_machine() {
    let lines = |first_process: &str, is_killed: bool| {
        let mut sim = recorded(1);
        let server = sim.process("server", shell(&format!("(sleep 2; echo child) & {first_process}")));
        if is_killed {
            sim.fault(Fault::kill(server).at(SECOND).lasting(100 * SECOND));
        }
        sim.client("client", || time::sleep(3 * SECOND));
        sim.run();
        output_of(&mut sim)
    };
    assert_eq!(lines("wait", false), ["child"]);
    assert_eq!(lines("wait", true), [""; 0]);
    assert_eq!(lines("sleep 1", false), [""; 0]);
}

#[test]
fn number_of_processes_is_limited() {
    assert_eq!(printed(1, c_probe("zombies")), ["2047 1"]);
}

#[test]
fn file_of_the_disk_hides_the_real_one() {
    let (real, own) = (folder("hidden"), folder("hiding").join("own"));
    std::fs::create_dir(real.join("inner")).unwrap();
    for (path, text) in [(real.join("a"), "real\n"), (real.join("inner/b"), "real\n"), (own.clone(), "simulated\n")] {
        std::fs::write(path, text).unwrap();
    }
    let script = shell("cd \"$0\"; cat a; echo new > c; cat c; cd inner; cat b").arg(&real).read_only(&real);
    assert_eq!(printed(1, script.file(real.join("a").to_str().unwrap(), own)), ["simulated", "new", "real"]);
    assert!(!real.join("c").exists());
}
