//! Replays with other files or on another processor.

use std::io::Write as _;
use std::path::Path;

use tumult_sim::process::{Command, command};
use tumult_sim::trace::Kind;
use tumult_sim::{Sim, SimConfig};

use super::{MARKED, assert_in_order, marked, search};

/// Returns the first line of a client's output, or the failure of its run.
fn first_line(client: Command) -> Result<String, String> {
    let mut sim = Sim::with_config(SimConfig { record: true, ..SimConfig::default() });
    sim.client("client", client);
    sim.try_run().map_err(|failure| failure.to_string())?;
    let recording = sim.recording().unwrap();
    let line = recording.iter().find(|event| event.kind == Kind::Output).unwrap();
    Ok(String::from_utf8_lossy(line.bytes).into_owned())
}

/// Copies a file in another process. A child that another test forks meanwhile would keep it open for writing.
fn copy(from: &Path, to: &Path, suffix: &str) {
    let mut shell = std::process::Command::new("sh");
    shell.args(["-c", "rm -f \"$1\" && cat \"$0\" - > \"$1\" && chmod +x \"$1\""]).args([from, to]);
    let mut child = shell.stdin(std::process::Stdio::piped()).spawn().unwrap();
    child.stdin.take().unwrap().write_all(suffix.as_bytes()).unwrap();
    assert!(child.wait().unwrap().success());
}

#[test]
fn replay_names_the_executable_or_the_library_that_has_changed() {
    let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join("replays");
    std::fs::create_dir_all(&folder).unwrap();
    let maps = std::fs::read_to_string("/proc/self/maps").unwrap();
    let real_library = maps.split_whitespace().find(|word| word.contains("/libgcc_s")).unwrap();
    let files = [(Path::new(MARKED), folder.join("shop")), (Path::new(real_library), folder.join("libgcc_s.so.1"))];
    for (from, to) in &files {
        copy(from, to, "");
    }
    let test = |sim: &mut Sim| {
        let shop = command(&files[0].1).args(["unreachable", "lost"]);
        sim.client("shop", shop.read_only(&folder).env("LD_LIBRARY_PATH", folder.to_str().unwrap()));
        sim.run();
    };
    let token = search().run(test).token().unwrap().to_owned();
    assert!(token.len() < 120, "{token}");
    let replay = || search().replay(&token).unwrap().run(test).report().unwrap().to_owned();
    assert!(!replay().contains(" NOTE "));
    for (from, to) in &files {
        copy(from, to, "changed");
        let report = replay();
        assert_in_order(&report, &[" NOTE ", &format!("`{}` has changed since the token was made", to.display())]);
        assert_eq!(report.matches("` has changed").count(), 1, "{report}");
        copy(from, to, "");
    }
}

#[test]
fn fixed_cpuid_hides_the_processor_from_a_program_and_its_children_or_says_why_not() {
    assert_eq!(first_line(marked("features")).unwrap(), format!("true {}", is_x86_feature_detected!("xsave")));
    let can_trap = std::fs::read_to_string("/proc/cpuinfo").unwrap().contains(" cpuid_fault");
    let in_child = command("sh").args(["-c", "\"$0\" features; true", MARKED]).read_only(MARKED);
    for client in [marked("features"), in_child] {
        match first_line(client.fixed_cpuid()) {
            Ok(line) => assert_eq!(line, "true false"),
            Err(failure) => assert!(!can_trap && failure.contains("cannot trap `cpuid`"), "{failure}"),
        }
    }
}
