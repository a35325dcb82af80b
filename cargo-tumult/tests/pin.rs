//! Runs `cargo tumult pin` on the planted test in this file.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::fault::Fault;
use tumult_sim::search::Regressions;
use tumult_sim::time::sleep;

/// The environment variable that enables the defect.
const DEFECT: &str = "TUMULT_TEST_DEFECT";

#[tumult_sim::test(seeds = 3)]
fn planted_pause_fails_the_worker(sim: &mut Sim) {
    let defect = std::env::var_os(DEFECT).is_some();
    let worker = sim.client("worker", move || async move {
        let begun = tumult_sim::time::Instant::now();
        sleep(Duration::from_millis(50)).await;
        assert!(!defect || begun.elapsed() < Duration::from_millis(100), "the lease ran out");
    });
    let idle = sim.process("idle", || sleep(Duration::from_secs(9)));
    sim.fault(Fault::pause(worker).lasting(Duration::from_millis(200)).at(Duration::from_millis(10)));
    sim.fault(Fault::pause(idle).lasting(Duration::from_millis(200)).at(Duration::from_millis(20)));
    sim.run();
}

/// A temporary folder for artifacts and saved runs, deleted when this value is dropped.
struct Folder(PathBuf);

impl Folder {
    /// Returns a command that reads saved runs from this folder and writes artifacts to it.
    fn command(&self, program: &str, defect: bool) -> Command {
        let mut command = Command::new(program);
        for (name, _) in std::env::vars_os().filter(|(name, _)| name.to_string_lossy().starts_with("TUMULT_")) {
            command.env_remove(name);
        }
        command.current_dir(env!("CARGO_MANIFEST_DIR"));
        command.env("TUMULT_OUT", self.0.join("out")).env("TUMULT_REGRESSIONS", &self.0);
        command.envs(defect.then_some((DEFECT, "1")));
        command
    }

    /// Runs the planted test in a separate process. Returns whether it passed, and its output.
    fn test(&self, defect: bool) -> (bool, String) {
        let this = std::env::current_exe().unwrap();
        let mut command = self.command(this.to_str().unwrap(), defect);
        said(command.args(["--exact", "planted_pause_fails_the_worker", "--nocapture"]))
    }

    fn pin(&self, token: &str, defect: bool) -> (bool, String) {
        let mut command = self.command(env!("CARGO_BIN_EXE_cargo-tumult"), defect);
        said(command.args(["tumult", "pin", token]))
    }

    fn pinned(&self) -> PathBuf {
        let folder = Regressions::folder(Path::new("/"), "cargo-tumult", Some(self.0.as_os_str()));
        Regressions::read(&folder, "cargo-tumult::pin::planted_pause_fails_the_worker").unwrap().path().to_owned()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn said(command: &mut Command) -> (bool, String) {
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    println!("{text}");
    (output.status.success(), text)
}

#[test]
fn failing_run_is_pinned_once_with_its_failure_and_cause() {
    let folder = Folder(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("pin-{}", std::process::id())));
    let (passed, report) = folder.test(true);
    let handle = report.lines().find_map(|line| line.strip_prefix(" PIN     cargo tumult pin ")).expect("a PIN line");
    let token = report.split_once(" REPLAY  TUMULT_REPLAY=").unwrap().1.split(' ').next().unwrap();
    assert!(!passed);

    // A run that passes cannot be pinned.
    let (done, text) = folder.pin(token, false);
    assert!(
        !done && text.contains("error: failed to pin: planted_pause_fails_the_worker passes with this run"),
        "{text}"
    );
    assert!(!folder.pinned().exists());

    let (done, text) = folder.pin(handle, true);
    assert!(done && text.contains("pinned in ") && text.contains("pin__planted_pause_fails_the_worker.txt:"), "{text}");
    let file = fs::read_to_string(folder.pinned()).unwrap();
    for part in [
        "# Runs of cargo-tumult::pin::planted_pause_fails_the_worker that failed once.\n",
        "\n# SEED    0x",
        "\n# WHAT    worker panicked: the lease ran out",
        "\n# WHY     1 fault of 1, 1 process of 2 ",
        "\n# PLAN    f1 at ",
        " pause worker",
        &format!("\n{token}\n"),
    ] {
        assert!(file.contains(part), "`{part}` is not in\n{file}");
    }
    assert!(!file.contains("pause idle"), "{file}");

    let (done, text) = folder.pin(token, true);
    assert!(done && text.contains("already contains this run"), "{text}");
    assert_eq!(fs::read_to_string(folder.pinned()).unwrap(), file);

    let (passed, text) = folder.test(true);
    assert!(!passed && text.contains(", pinned in ") && text.contains("the lease ran out"), "{text}");
    let (passed, text) = folder.test(false);
    assert!(passed && text.contains("passed: "), "{text}");
}

#[test]
fn pinning_an_invalid_token_fails() {
    let folder = Folder(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("pin-refused-{}", std::process::id())));
    for (token, why) in [
        ("tm1:AAEC", "the token is damaged"),
        ("tm1:KgUwLjEuMBtrdjo6a3Y6OnRlc3RzOjpsaW5lYXJpemFibGU6H-1eAAAAAKqtjlA", "package `kv`, which is not in this"),
    ] {
        let (done, text) = folder.pin(token, true);
        assert!(!done && text.contains(why), "{text}");
    }
}
