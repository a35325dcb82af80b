//! Pinned runs: a pinned failure fails its test before any new seed is tried. After the fix, the test reports that the
//! pinned run passes, and keeps the entry.

#[path = "common/child.rs"]
mod child;

use std::fs;
use std::path::{Path, PathBuf};
use std::time::Duration;

use child::run;
use tumult_sim::Sim;
use tumult_sim::search::Regressions;
use tumult_sim::time::sleep;

/// When set, the defect is present.
const DEFECT: &str = "TUMULT_TEST_DEFECT";
/// When set, the code takes other steps than when the run was pinned.
const CHANGED: &str = "TUMULT_TEST_CHANGED";

/// So rare that the few seeds of this test do not find it.
#[ignore = "planted: another test runs it"]
#[tumult_sim::test(seeds = 3)]
fn planted_rare_defect_fails_if_enabled(sim: &mut Sim) {
    let (defect, changed) = (std::env::var_os(DEFECT).is_some(), std::env::var_os(CHANGED).is_some());
    sim.client("dice", move || async move {
        sleep(Duration::from_millis(if changed { 8 } else { 7 })).await;
        let drawn = tumult_sim::process::random_below(50);
        assert!(!defect || drawn != 0, "the defect was met");
    });
    sim.run();
}

/// A folder of pinned runs that is removed after the test.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        Self(std::env::temp_dir().join(format!("tumult-regressions-{name}-{}", std::process::id())))
    }

    fn path(&self) -> &str {
        self.0.to_str().unwrap()
    }

    fn pinned(&self) -> Regressions {
        let folder = Regressions::folder(Path::new("/"), "tumult-tests", Some(self.0.as_os_str()));
        Regressions::read(&folder, "tumult-tests::regressions::planted_rare_defect_fails_if_enabled").unwrap()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Returns the token in the REPLAY line of a failing search.
fn token() -> String {
    let nowhere = Folder::new("nowhere");
    let (passed, text) = run(
        "planted_rare_defect_fails_if_enabled",
        &[(DEFECT, "1"), ("TUMULT_SEEDS", "2000"), ("TUMULT_REGRESSIONS", nowhere.path())],
    );
    assert!(!passed);
    let replay = text.lines().find_map(|line| line.strip_prefix(" REPLAY  TUMULT_REPLAY=")).expect("a REPLAY line");
    let (token, _) = replay.split_once(' ').unwrap();
    assert!(text.contains(" PIN     cargo tumult pin ") && !text.contains("pin tm1:"), "{text}");
    token.to_owned()
}

#[test]
fn pinned_run_fails_until_the_defect_is_fixed() {
    let (folder, token) = (Folder::new("both"), token());
    let line = folder.pinned().pin(&token, &["WHAT    the defect was met".to_owned()]).unwrap();
    let place = format!("regressions__planted_rare_defect_fails_if_enabled.txt:{line}");
    let vars = [("TUMULT_REGRESSIONS", folder.path()), (DEFECT, "1")];
    let before = fs::read_to_string(folder.pinned().path()).unwrap();

    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &vars);
    assert!(!passed && text.contains("the defect was met"), "{text}");
    let found = text.lines().find(|line| line.starts_with(" FOUND ")).expect("a FOUND line");
    assert!(found.contains(", pinned in ") && found.contains(&place), "{found}");
    assert!(text.contains("replayed 3 times") && !text.contains(" PIN ") && !text.contains(" NOTE "), "{text}");

    // Without the entry, the few seeds do not find the defect.
    let nowhere = Folder::new("nowhere-else");
    assert!(run("planted_rare_defect_fails_if_enabled", &[("TUMULT_REGRESSIONS", nowhere.path()), (DEFECT, "1")]).0);

    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &vars[..1]);
    assert!(passed, "{text}");
    let held = text.lines().find(|line| line.contains(": passed: ")).expect("a line that reports the passing run");
    assert!(held.contains(&place) && held.contains("no longer fails"), "{held}");
    // The fixed code no longer panics, so its trace differs.
    assert!(held.ends_with("48 nearby runs found nothing, but whether they repeated its timing is unknown"), "{held}");

    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &[vars[0], vars[1], (CHANGED, "1")]);
    assert!(!passed && text.contains(" NOTE    the token was made from a run with trace "), "{text}");
    assert_eq!(fs::read_to_string(folder.pinned().path()).unwrap(), before, "the entry stays");
}

/// nextest can run the tests of an archive on another machine. It then sets the variable to the package's folder there.
#[test]
fn pinned_runs_are_found_where_the_source_code_is_now() {
    let (folder, token) = (Folder::new("moved"), token());
    let beside = Regressions::folder(&folder.0, "tumult-tests", None);
    let mut pinned =
        Regressions::read(&beside, "tumult-tests::regressions::planted_rare_defect_fails_if_enabled").unwrap();
    pinned.pin(&token, &[]).unwrap();
    let vars = [("CARGO_MANIFEST_DIR", folder.path()), (DEFECT, "1"), ("CARGO_PKG_NAME", "tumult-tests")];
    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &vars);
    assert!(!passed && text.contains(", pinned in "), "{text}");
    // A test that another package starts inherits the variables of that package.
    assert!(run("planted_rare_defect_fails_if_enabled", &[vars[0], vars[1], ("CARGO_PKG_NAME", "other")]).0);
}

#[test]
fn requested_seed_or_replay_skips_pinned_runs() {
    let (folder, token) = (Folder::new("alone"), token());
    folder.pinned().pin(&token, &[]).unwrap();
    let vars = [("TUMULT_REGRESSIONS", folder.path()), (DEFECT, "1")];
    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &[vars[0], vars[1], ("TUMULT_SEED", "1")]);
    assert!(passed && !text.contains("pinned in"), "{text}");
    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &[vars[0], vars[1], ("TUMULT_REPLAY", &token)]);
    assert!(!passed && !text.contains("pinned in"), "{text}");
}

#[test]
fn malformed_regression_file_fails_the_test() {
    let folder = Folder::new("malformed");
    let path = folder.pinned().path().to_owned();
    fs::create_dir_all(path.parent().unwrap()).unwrap();
    fs::write(&path, "# fine\nf1 at 1s kill a\n").unwrap();
    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &[("TUMULT_REGRESSIONS", folder.path())]);
    assert!(!passed, "{text}");
    let place = "regressions__planted_rare_defect_fails_if_enabled.txt:2: `f1 at 1s kill a` is not a token";
    assert!(text.contains("failed to read the pinned runs, ") && text.contains(place), "{text}");
}

#[test]
fn pins_without_a_test_are_reported_until_their_file_is_renamed() {
    let (folder, token) = (Folder::new("renamed"), token());
    let path = folder.pinned().path().to_owned();
    let vars = [("TUMULT_REGRESSIONS", folder.path()), (DEFECT, "1")];
    let files = [concat!("regressions::former", "_name"), "removed::test", "runs::test"].map(|test| {
        let mut pins = Regressions::read(path.parent().unwrap(), &format!("tumult-tests::{test}")).unwrap();
        pins.pin(&token, &[]).unwrap();
        pins.path().to_owned()
    });
    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &vars);
    let is_reported = |file: &PathBuf| text.contains(&format!("no test of this build replays {}", file.display()));
    assert_eq!((passed, files.each_ref().map(is_reported)), (true, [true, true, false]));
    assert_eq!(text.matches("stale-pins").count(), 1, "only one of the names is in no source file");

    fs::rename(&files[0], &path).unwrap();
    let (passed, text) = run("planted_rare_defect_fails_if_enabled", &vars);
    assert!(!passed && text.contains(", pinned in ") && text.matches("no test of this build").count() == 1);
}
