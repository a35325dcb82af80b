//! Runs `cargo tumult new` in packages of different layouts. The test `tutorial` checks that the created files compile
//! and that their tests fail until they are written.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

const WITH: &str = "[dev-dependencies]\ntumult-sim = \"0.1\"\n";

/// A temporary folder, deleted when this value is dropped.
struct Folder(PathBuf);

impl Folder {
    /// Creates a folder with these files.
    fn new(name: &str, files: &[(&str, &str)]) -> Self {
        let folder = Self(Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("new-{name}-{}", std::process::id())));
        for (file, text) in files {
            folder.write(file, text);
        }
        folder
    }

    /// Creates a package that is not part of a workspace, with a library.
    fn package(name: &str, dependencies: &str) -> Self {
        let manifest = manifest("kv", dependencies) + "[workspace]\n";
        Self::new(name, &[("Cargo.toml", &manifest), ("src/lib.rs", "//! Keys.\n\npub fn get() {}\n")])
    }

    fn write(&self, file: &str, text: &str) {
        let path = self.0.join(file);
        fs::create_dir_all(path.parent().unwrap()).unwrap();
        fs::write(path, text).unwrap();
    }

    fn read(&self, file: &str) -> String {
        fs::read_to_string(self.0.join(file)).unwrap()
    }

    /// Returns every file with its text, and every folder with `None`.
    fn all(&self) -> BTreeMap<PathBuf, Option<String>> {
        let (mut all, mut folders) = (BTreeMap::new(), vec![self.0.clone()]);
        while let Some(folder) = folders.pop() {
            for entry in fs::read_dir(&folder).unwrap() {
                let path = entry.unwrap().path();
                if path.is_dir() {
                    folders.push(path.clone());
                }
                all.insert(path.clone(), fs::read_to_string(&path).ok());
            }
        }
        all
    }

    fn run(&self, arguments: &[&str]) -> (bool, String) {
        run(&self.0, arguments)
    }

    /// Asserts that the command fails with the message `why` and changes no files.
    #[track_caller]
    fn refuses(&self, arguments: &[&str], why: &str) {
        let before = self.all();
        let (done, text) = self.run(arguments);
        assert!(!done && text.contains(why), "{arguments:?}: {text}");
        assert_eq!(self.all(), before, "{arguments:?}");
    }
}

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

fn manifest(name: &str, dependencies: &str) -> String {
    format!("[package]\nname = \"{name}\"\nversion = \"0.1.0\"\nedition = \"2024\"\n\n{dependencies}\n")
}

/// Runs `cargo tumult new` in `folder`. Returns whether it succeeded, and its output.
fn run(folder: &Path, arguments: &[&str]) -> (bool, String) {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult"));
    let output = command.current_dir(folder).args(["tumult", "new"]).args(arguments).output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    (output.status.success(), text)
}

#[test]
fn failure_mode_is_created_and_registered_after_the_previous_one() {
    let folder = Folder::package("written", WITH);
    let (done, text) = folder.run(&["FM_001", "lost wake-up"]);
    assert!(done, "{text}");
    assert_eq!(
        text,
        "wrote src/fm_001_lost_wake_up/spec.md\nwrote src/fm_001_lost_wake_up/mod.rs\n\
         added `mod fm_001_lost_wake_up;` to src/lib.rs\n\
         `cargo tumult run FM_001` fails and lists the missing parts until the failure mode is written\n"
    );
    assert!(folder.read("src/fm_001_lost_wake_up/spec.md").starts_with("# FM_001: lost wake-up\n\n## Trigger\n"));
    let scenario = folder.read("src/fm_001_lost_wake_up/mod.rs");
    assert!(
        scenario.contains("#[failure_mode(id = \"FM_001\", violates = [INV_000], seeds = 64, spec = \"spec.md\")]")
    );
    assert!(scenario.contains("\nfn lost_wake_up(x: &mut Experiment<'_>) {\n"), "{scenario}");

    let (done, text) = folder.run(&["FM_002", "split brain"]);
    assert!(done, "{text}");
    assert_eq!(
        folder.read("src/lib.rs"),
        "//! Keys.\n\n#[cfg(test)]\nmod fm_001_lost_wake_up;\n#[cfg(test)]\nmod fm_002_split_brain;\n\npub fn get() {}\n"
    );
}

#[test]
fn new_failure_mode_uses_the_existing_module_and_the_renamed_library() {
    let renamed = "[dependencies]\nsim = { package = \"tumult-sim\", version = \"0.1\" }\n";
    let folder = Folder::package("others", renamed);
    folder.write("src/chaos.rs", "//! The failure modes.\n\nmod fm_001_a;\n");
    folder.write("src/chaos/fm_001_a.rs", "#[failure_mode(id = \"FM_001\")]\nfn a() {}\n");
    let (done, text) = folder.run(&["FM_002", "b"]);
    assert!(done, "{text}");
    assert_eq!(folder.read("src/chaos.rs"), "//! The failure modes.\n\nmod fm_001_a;\nmod fm_002_b;\n");
    let scenario = folder.read("src/chaos/fm_002_b/mod.rs");
    assert!(
        scenario.contains("use sim::failure_modes::INV_000;") && scenario.contains(", crate = ::sim)]"),
        "{scenario}"
    );
}

#[test]
fn invalid_requests_are_rejected_without_changing_files() {
    let folder = Folder::package("refused", WITH);
    assert!(folder.run(&["FM_001", "a"]).0);
    let taken = "failed to create FM_001: it already exists in src/fm_001_a/mod.rs; the next free ID is FM_002";
    folder.refuses(&["FM_001", "b"], taken);
    folder.refuses(&["FM_two", "b"], "expected `FM_` and a number, for example `FM_63`");
    folder.refuses(&["FM_002", "?!"], "expected a name that begins with a letter");
    let unknown = "failed to find the package `kw` given by `--package`: this workspace has kv";
    folder.refuses(&["FM_002", "b", "-p", "kw"], unknown);

    folder.write("src/fm_002_b.rs", "");
    folder.refuses(&["FM_002", "b"], "failed to write src/fm_002_b.rs: it already exists; move it, or");
    folder.write("src/fm_002_c/notes.txt", "mine");
    folder.refuses(&["FM_002", "c"], "failed to write src/fm_002_c: it already exists");
    // The last step fails, and the files that were written before it are deleted.
    folder.write("src/lib.rs.new", "mine");
    folder.refuses(&["FM_002", "d"], "failed to write src/lib.rs.new: ");
}

#[test]
fn package_without_the_library_or_a_crate_is_rejected() {
    let without = Folder::package("without", "");
    without.refuses(&["FM_001", "a"], "depends on tumult-sim; add it with `cargo add --dev tumult-sim --path");
    without.refuses(&["FM_001", "a", "-p", "kv"], "the package `kv` does not depend on tumult-sim; add it with");
    let tests = manifest("kv", WITH) + "[workspace]\n";
    let no_crate = Folder::new("no-crate", &[("Cargo.toml", &tests), ("tests/a.rs", "")]);
    no_crate.refuses(&["FM_001", "a"], "`kv` has neither a library nor a binary target; add a src/lib.rs");
}

#[test]
fn package_with_failure_modes_is_chosen() {
    let (kv, web) = (manifest("kv", WITH), manifest("web", WITH));
    let root = "[workspace]\nmembers = [\"kv\", \"web\"]\nresolver = \"3\"\n";
    let files = [("Cargo.toml", root), ("kv/Cargo.toml", &kv), ("kv/src/lib.rs", ""), ("web/Cargo.toml", &web)];
    let folder = Folder::new("several", &files);
    folder.write("web/src/main.rs", "fn main() {}\n");
    folder.refuses(&["FM_001", "a"], "none of kv, web has failure modes yet; name one with `--package`");
    assert!(folder.run(&["FM_001", "a", "--package", "web"]).0);
    assert_eq!(folder.read("web/src/main.rs"), "#[cfg(test)]\nmod fm_001_a;\n\nfn main() {}\n");
    assert!(folder.run(&["FM_002", "b"]).0);
    assert!(folder.0.join("web/src/fm_002_b/spec.md").is_file());
    assert!(folder.run(&["FM_001", "a", "--package", "kv"]).0);
    folder.refuses(&["FM_003", "c"], "kv, web have failure modes; name one with `--package`");
}

#[test]
fn catalogue_of_this_repository_is_found_from_its_root() {
    let (done, text) = run(&Path::new(env!("CARGO_MANIFEST_DIR")).join(".."), &["FM_001", "again"]);
    assert!(!done, "{text}");
    let (place, next) = text.split_once("; the next free ID is ").unwrap_or_else(|| panic!("{text}"));
    assert!(place.ends_with("failure_modes/src/fm_001_retry_duplication/mod.rs"), "{text}");
    assert_ne!(next.trim(), "FM_002");
}
