//! Runs `cargo tumult merge` and `report` on result files that the tests write: incomplete, damaged and odd ones.

mod nights;
mod texts;

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use serde_json::{Value, json};

/// A temporary folder, deleted when this value is dropped.
struct Folder(PathBuf);

impl Folder {
    fn new(name: &str) -> Self {
        let path = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("merge-{name}-{}", std::process::id()));
        let _ = fs::remove_dir_all(&path);
        fs::create_dir_all(&path).unwrap();
        Self(path)
    }

    fn write(&self, file: &str, text: impl AsRef<[u8]>) {
        let path = self.0.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap()
    }

    /// Writes the summary of the test `store` on a machine, with these fields changed.
    fn summary(&self, machine: &str, changes: &[&Value]) {
        self.write(&format!("{machine}/kv/store/summary.json"), summary(changes));
    }

    /// Runs the command. Returns its exit code, and all that it printed.
    fn run(&self, arguments: &[&str], out: &str) -> (i32, String) {
        let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
        let output =
            command.arg("tumult").args(arguments).env("TUMULT_OUT", out).current_dir(&self.0).output().unwrap();
        (output.status.code().unwrap(), String::from_utf8([output.stdout, output.stderr].concat()).unwrap())
    }

    fn merge(&self, folder: &str) -> (i32, String) {
        self.run(&["merge", folder, "--output", "out"], "")
    }

    /// Returns the texts of the elements `name` in the JUnit XML, which must be well-formed and have the right totals.
    fn junit(&self, name: &str) -> Vec<String> {
        let text = self.read("out/junit.xml");
        let document = roxmltree::Document::parse(&text).unwrap_or_else(|e| panic!("{e}: {text}"));
        let all = |name: &str| document.descendants().filter(|node| node.has_tag_name(name)).collect::<Vec<_>>();
        for (total, element) in [("tests", "testcase"), ("failures", "failure"), ("errors", "error")] {
            assert_eq!(document.root_element().attribute(total), Some(&*all(element).len().to_string()), "{text}");
        }
        all(name).iter().map(|node| node.text().unwrap_or_default().to_owned()).collect()
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Returns a passing summary with only the fields that all versions write, and with these fields changed.
fn summary(changes: &[&Value]) -> String {
    let mut all = json!({
        "version": 1, "kind": "test", "package": "kv", "test": "store", "name": "store", "id": null, "title": null,
        "status": "passed", "seeds": 10, "failures": 0, "violated": {}, "met": null, "virtual_ns": 1000, "wall_ms": 5,
        "score": null, "token": null, "signature": null, "page": null, "gaps": [], "report": null, "tumult": "0.1.0"
    });
    for (name, value) in changes.iter().flat_map(|fields| fields.as_object().unwrap()) {
        all[name] = value.clone();
    }
    all.to_string()
}

fn share(share: &str) -> Value {
    json!({ "share": share })
}

fn lost() -> Value {
    json!({ "status": "failed", "failures": 1, "signature": "panic: lost", "report": "the report" })
}

#[test]
fn missing_damaged_and_empty_shares_are_errors_in_junit() {
    let folder = Folder::new("errors");
    folder.summary("all/1", &[&share("1/3")]);
    folder.write("all/2/kv/store/summary.json", "{ half");
    folder.write("all/3/other.txt", "");
    let (code, text) = folder.merge("all");
    assert!(code == 1 && text.contains("results are missing"), "{text}");
    let errors = folder.junit("error");
    let expected =
        ["the machine `3`: its directory has none", "shard 2 of 3 has no", "shard 3 of 3 has no", "not a summary"];
    assert!(errors.len() == 4 && errors.iter().zip(expected).all(|(e, part)| e.contains(part)), "{errors:?}");

    folder.summary("all/2", &[&share("2/3")]);
    folder.summary("all/3", &[&share("3/3")]);
    assert_eq!((folder.merge("all").0, folder.junit("error")), (0, vec![]));
}

#[test]
fn failure_without_a_report_has_its_reason_in_junit() {
    let folder = Folder::new("reason");
    folder.summary("1", &[&json!({ "status": "failed", "signature": "panicked outside its runs" })]);
    assert_eq!(folder.merge("1").0, 1);
    assert_eq!(folder.junit("failure"), ["panicked outside its runs"]);
    folder.summary("1", &[&lost()]);
    assert_eq!(folder.merge("1").0, 1);
    assert_eq!(folder.junit("failure"), ["panic: lost\nthe report"]);
}

#[test]
fn impossible_numbers_and_shares_count_as_damage() {
    let folder = Folder::new("numbers");
    for (change, reason) in [
        (json!({ "seeds": u64::MAX }), "it is damaged: no test runs 18446744073709551615 seeds"),
        (share("3/2"), "it is damaged: `3/2` is not a valid shard"),
        (json!({ "share": 1 }), "it is damaged: invalid type"),
    ] {
        folder.summary("all/1", &[&change]);
        folder.summary("all/2", &[&change]);
        let (code, text) = folder.merge("all");
        assert!(code == 1 && text.contains(reason), "{text}");
    }
    let most = u64::MAX;
    let large = json!({ "virtual_ns": most, "wall_ms": most, "met": most, "seeds_left": most, "violated": { "INV_001": most } });
    folder.summary("all/1", &[&large]);
    folder.summary("all/2", &[&large]);
    let (code, text) = folder.merge("all");
    assert_eq!(code, 0, "{text}");
}

#[test]
fn repeated_share_is_counted_once_and_hides_no_failure() {
    let folder = Folder::new("twice");
    for (machine, own) in [("all/1", "1/2"), ("all/2", "1/2"), ("all/3", "2/2")] {
        folder.summary(machine, &[&share(own)]);
    }
    let (code, text) = folder.merge("all");
    assert!(code == 0 && text.contains("1 test with 20 seeds on 3 machines: all passed"), "{text}");
    assert!(text.contains("shard 1 of 2 of kv store ran on several machines (1, 2) and is counted once"), "{text}");
    for machine in ["all/2", "all/1"] {
        folder.summary(machine, &[&share("1/2"), &lost()]);
        let (code, text) = folder.merge("all");
        assert!(code == 1 && text.contains("with 20 seeds") && text.contains("        once, on "), "{text}");
    }
}
