//! Follows the two tutorials of the manual literally: writes their files, runs their commands in a shell, and compares the
//! output with the page.
//!
//! The crate is created outside the workspace, and uses the library from its published package.
//!
//! Two steps are prepared instead of executed: the command is already installed (the executable that cargo just built),
//! and the versions of dependencies are those of this workspace's lock file, which are available on this machine.

#[path = "../../tests/tests/common/built.rs"]
mod built;

use std::fmt::Write as _;
use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

/// A code block of the page.
#[derive(Debug, PartialEq, Eq)]
enum Step {
    /// Commands, one on each line.
    Run(Vec<String>),
    /// The expected output of the last command: these lines in this order, possibly with others between them.
    Printed(Vec<String>),
    /// A text for a file.
    Write { file: String, text: String, edit: Edit },
}

/// The way in which a text gets into its file.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Edit {
    Create,
    Replace,
    Append,
}

/// Returns the code blocks of a page. The line above a file's block contains its path, as the last text in backquotes.
fn steps(page: &str) -> Vec<Step> {
    let mut steps = vec![];
    let mut rest = page;
    while let Some((above, block)) = rest.split_once("\n```") {
        let (language, block) = block.split_once('\n').expect("a block has lines");
        let (text, after) = block.split_once("\n```").expect("a block ends");
        let lines = || text.lines().map(str::to_owned).collect();
        steps.push(match language {
            "sh" => Step::Run(lines()),
            "text" => Step::Printed(lines()),
            _ => {
                let said = above.trim_end().lines().last().unwrap_or_default();
                let file = said.rsplit('`').nth(1).unwrap_or_else(|| panic!("no file is named in: {said}"));
                let phrases =
                    [("Create", Edit::Create), ("in place of what is there", Edit::Replace), ("Add", Edit::Append)];
                let found = phrases.into_iter().find(|(phrase, _)| said.contains(phrase));
                let (_, edit) = found.unwrap_or_else(|| panic!("where does this go: {said}"));
                Step::Write { file: file.to_owned(), text: text.to_owned() + "\n", edit }
            }
        });
        rest = after;
    }
    steps
}

/// Follows the page's steps.
struct Reader {
    folder: PathBuf,
    /// The output of the last command, and whether it succeeded.
    printed: String,
    succeeded: bool,
}

impl Reader {
    fn does(&mut self, step: &Step) {
        match step {
            Step::Run(commands) => commands.iter().for_each(|command| self.runs(command)),
            Step::Printed(lines) => {
                self.reads(lines);
                let fails = lines.iter().any(|line| line.contains("FAILED"));
                assert_eq!(self.succeeded, !fails, "{}", self.printed);
                if lines.iter().any(|line| line.starts_with("WHAT")) {
                    // The page shows only a part of the report.
                    let parts = ["FOUND", "WHAT", "WHY", "HOW", "SCOPE", "SOUND", "REPLAY", "PIN", "OPEN"];
                    self.reads(&parts.map(str::to_owned));
                }
                self.succeeded = true;
            }
            Step::Write { file, text, edit } => {
                let path = self.folder.join(file);
                assert_eq!(path.exists(), *edit != Edit::Create, "whether {file} exists");
                let text = match edit {
                    Edit::Append => fs::read_to_string(&path).unwrap() + "\n" + text,
                    Edit::Create | Edit::Replace => text.clone(),
                };
                fs::create_dir_all(path.parent().unwrap()).unwrap();
                fs::write(path, text).unwrap();
            }
        }
    }

    fn runs(&mut self, command: &str) {
        assert!(self.succeeded, "the page does not say that this fails:\n{}", self.printed);
        println!("$ {command}");
        if let Some(folder) = command.strip_prefix("cd ") {
            self.folder.push(folder);
            let lock = built::checkout().join("Cargo.lock");
            fs::copy(lock, self.folder.join("Cargo.lock")).unwrap();
            return;
        }
        if command.starts_with("cargo install ") {
            return;
        }
        let installed = Path::new(env!("CARGO_BIN_EXE_cargo-tumult")).parent().unwrap();
        let path = std::env::var_os("PATH").unwrap_or_default();
        let paths =
            std::env::join_paths([installed.to_owned()].into_iter().chain(std::env::split_paths(&path))).unwrap();
        let mut shell = built::command("sh", &self.folder);
        let output = shell.env("PATH", paths).arg("-c").arg(format!("{command} 2>&1")).output().unwrap();
        self.printed = String::from_utf8_lossy(&output.stdout).into_owned();
        self.succeeded = output.status.success();
        println!("{}", self.printed);
    }

    fn reads(&self, lines: &[String]) {
        let words = |line: &str| line.split_whitespace().collect::<Vec<_>>().join(" ");
        let mut printed = self.printed.lines().map(words);
        for line in lines {
            let expected = words(line);
            assert!(
                printed.any(|line| line.contains(&expected)),
                "`{line}` is not there, or not in its place, in\n{}",
                self.printed
            );
        }
    }
}

/// Returns the name and the folder of tumult-sim and of each package that it can depend on.
fn libraries() -> Vec<(String, PathBuf)> {
    let parts =
        "base executables images interpose journal kernel linux oracle protocols runner runtime scenario".split(' ');
    let part = |name: &str| (format!("tumult-{name}"), built::checkout().join("crates").join(name));
    let others = ["tumult-macros", "tumult-marks", "tumult-check", "tumult-sim"].map(at_top_level);
    let presets = ("tumult-presets".to_owned(), built::checkout().join("crates/tumult-presets"));
    parts.map(part).chain(others).chain([presets]).collect()
}

fn at_top_level(name: &str) -> (String, PathBuf) {
    (name.to_owned(), built::checkout().join(name))
}

/// Creates the packages as `cargo publish` does, and returns a folder with the contents of each.
fn packages(folder: &Path) -> PathBuf {
    let mut all = libraries();
    all.extend(["cargo-tumult", "tumult-query", "tumult-otlp", "tumult-servers", "tumult-s3"].map(at_top_level));
    all.push(("tumult-simulator".to_owned(), built::checkout().join("crates/tumult-simulator")));
    let mut cargo = built::command("cargo", built::checkout());
    cargo.args(["package", "--quiet", "--no-verify", "--allow-dirty"]);
    cargo.args(all.iter().flat_map(|(name, _)| ["-p", name]));
    let made = cargo.env("CARGO_TARGET_DIR", folder.join("packaged")).output().unwrap();
    assert!(made.status.success(), "{}", String::from_utf8_lossy(&made.stderr));
    let contents = folder.join("contents");
    let _ = fs::remove_dir_all(&contents);
    for (name, source) in &all {
        let to = contents.join(name);
        fs::create_dir_all(&to).unwrap();
        let file = folder.join(format!("packaged/package/{name}-{}.crate", env!("CARGO_PKG_VERSION")));
        let unpacked = Command::new("tar").arg("xzf").arg(file).args(["--strip-components=1", "-C"]).arg(&to).status();
        assert!(unpacked.unwrap().success(), "{name}");
        for text in ["LICENSE-MIT", "LICENSE-APACHE", "README.md"] {
            assert!(to.join(text).is_file(), "the package {name} has no {text}");
        }
        assert!(!to.join("tests").exists(), "the package {name} contains tests that need the repository");
        let mut git = Command::new("git");
        git.args(["ls-files", ":!tests", ":!benches", ":!examples", ":!clippy.toml"]).current_dir(source);
        let files = String::from_utf8(git.output().unwrap().stdout).unwrap();
        let missing: Vec<&str> = files.lines().filter(|file| !to.join(file).is_file()).collect();
        assert!(files.contains("src/") && missing.is_empty(), "the package {name} lacks {missing:?}");
    }
    contents
}

/// Makes `to` equal to `from`, without touching unchanged files, so that cargo rebuilds only after changes.
fn update(from: &Path, to: &Path) {
    fs::create_dir_all(to).unwrap();
    for entry in fs::read_dir(to).unwrap().map(Result::unwrap).filter(|entry| !from.join(entry.file_name()).exists()) {
        let path = entry.path();
        if path.is_dir() { fs::remove_dir_all(path).unwrap() } else { fs::remove_file(path).unwrap() }
    }
    for entry in fs::read_dir(from).unwrap().map(Result::unwrap) {
        let (new, old) = (entry.path(), to.join(entry.file_name()));
        if new.is_dir() {
            update(&new, &old);
        } else if fs::read(&old).ok() != fs::read(&new).ok() {
            fs::write(&old, fs::read(&new).unwrap()).unwrap();
        }
    }
}

#[test]
#[cfg_attr(not(feature = "slow"), ignore = "takes a minute")]
fn tutorial_commands_and_output_match() {
    let checkout = built::checkout();
    // The folder's path is constant, so that the library that an earlier run built can be reused.
    let name = checkout.to_string_lossy().replace(|c: char| !c.is_ascii_alphanumeric(), "-");
    let folder = std::env::temp_dir().join(format!("tumult-tutorial{name}"));
    fs::create_dir_all(&folder).unwrap();
    let lock = fs::File::create(folder.join("lock")).unwrap();
    lock.lock().unwrap();
    let _ = fs::remove_dir_all(folder.join("payments"));
    let packages = packages(&folder);
    // The packages depend on each other by version, as if they came from crates.io.
    let mut config = String::from("[patch.crates-io]\n");
    for (name, _) in libraries() {
        update(&packages.join(&name), &folder.join("tumult").join(&name));
        if name != "tumult-sim" {
            writeln!(config, "{name} = {{ path = \"tumult/{name}\" }}").unwrap();
        }
    }
    fs::create_dir_all(folder.join(".cargo")).unwrap();
    fs::write(folder.join(".cargo/config.toml"), config).unwrap();
    let example = "examples/tests/double_charge";
    update(&checkout.join(example), &folder.join("tumult").join(example));

    let mut reader = Reader { folder: folder.clone(), printed: String::new(), succeeded: true };
    for page in ["docs/getting-started.md", "cargo-tumult/tests/tutorial-variants.txt", "docs/guarded-failure-modes.md"]
    {
        for step in steps(&fs::read_to_string(checkout.join(page)).unwrap()) {
            reader.does(&step);
        }
    }
    assert!(reader.succeeded, "{}", reader.printed);
    let _ = fs::remove_dir_all(folder.join("payments"));
}

#[test]
fn readme_shows_only_code_and_output_of_the_tutorial() {
    let [readme, tutorial] =
        ["README.md", "docs/getting-started.md"].map(|page| fs::read_to_string(built::checkout().join(page)).unwrap());
    // The first block has the commands for a clone of this repository.
    for block in readme.split("\n```").skip(3).step_by(2) {
        let (_language, text) = block.split_once('\n').expect("a block has lines");
        assert!(tutorial.contains(text), "Getting started lacks this block of the README:\n{text}");
    }
}

#[test]
fn tutorial_blocks_are_parsed_as_commands_output_and_files() {
    let page = "A.\n\n```sh\ncd a\ncargo test\n```\n\n```text\nok\n```\n\nAdd this to `a.rs`:\n\n```rust\nfn a() {}\n```\n\
                Into `b.md`, in place of what is there:\n\n```markdown\n# B\n```\n\nCreate `c.rs`:\n\n```rust\nfn c() {}\n```\n";
    let file = |file: &str, text: &str, edit| Step::Write { file: file.into(), text: text.into(), edit };
    let expected = [
        Step::Run(vec!["cd a".into(), "cargo test".into()]),
        Step::Printed(vec!["ok".into()]),
        file("a.rs", "fn a() {}\n", Edit::Append),
        file("b.md", "# B\n", Edit::Replace),
        file("c.rs", "fn c() {}\n", Edit::Create),
    ];
    assert_eq!(steps(page), expected);
}
