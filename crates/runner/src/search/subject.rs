//! The test under search: its names, and the commands that run it again.

use std::path::{Path, PathBuf};
use std::sync::OnceLock;

use super::handles::Handle;
use super::token::Token;

/// The option with which `cargo tumult` builds instrumented tests.
pub const INSTRUMENT: &str = "--instrument";

/// The words with which the user has started the command, if this process is a part of `tumult`.
pub static COMMAND_NAME: OnceLock<String> = OnceLock::new();

/// Returns the words that start the command in a shell. A machine without Rust has no `cargo tumult`.
pub fn command_name() -> &'static str {
    COMMAND_NAME.get().map_or("cargo tumult", String::as_str)
}

/// The declaration of a test, an experiment or a failure mode, as the macros generate it.
#[derive(Clone, Copy, Debug)]
pub struct TestDecl {
    /// `CARGO_PKG_NAME`. If the package is built with non-default features, the cargo options that select them follow:
    /// `kv-store --features slow`.
    pub package: &'static str,
    /// `module_path!()`.
    pub module: &'static str,
    /// The function's name.
    pub name: &'static str,
    /// `file!()`.
    pub file: &'static str,
    /// The function's line.
    pub line: u32,
    /// `CARGO_MANIFEST_DIR`.
    pub manifest_dir: &'static str,
    /// The number of seeds to try, if declared.
    pub seeds: Option<u64>,
    /// The schedule, if declared: `random`, `fifo` or `pct(3)`.
    pub schedule: Option<&'static str>,
    /// The kind of search, if declared: `seeds` (each case is its seed alone), `rates`, `guided`, `portfolio`, `requests`, or the
    /// bounds of an exhaustive search (`max_faults = 2, max_crashes = 1, losses_until = 300ms`, or `crash_states = 16`).
    pub search: Option<&'static str>,
    /// Whether each run has its own process, even without unmodified programs.
    pub isolated: bool,
    /// Whether each seed is run again to check determinism.
    pub checked: bool,
}

/// A test as the search knows it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Subject {
    pub(crate) package: String,
    /// The test's name in the harness: `module::test`.
    pub(crate) path: String,
    /// `package::crate::module::test`: unique among all binaries of the package.
    pub(crate) id: String,
    /// The test whose seeds and pinned runs this one repeats: `repro` for `prevent`.
    pub(crate) repeats: Option<String>,
    pub(crate) manifest_dir: PathBuf,
    /// `NAME` of `--test NAME`, if the test is in an integration test of its own.
    target: Option<String>,
    /// The options of cargo that select the features.
    pub(super) features: &'static str,
    /// Whether the main thread of a part of `cargo tumult` runs the test, instead of a test harness.
    pub(crate) is_standalone: bool,
}

impl Subject {
    /// Creates the subject of a declaration.
    pub(crate) fn of(decl: &TestDecl) -> Self {
        Self::named(decl, decl.name)
    }

    /// Creates the subject of a test that is generated from a declaration under another name, such as `fm_001::repro`.
    pub(crate) fn named(decl: &TestDecl, name: &str) -> Self {
        let (krate, modules) = decl.module.split_once("::").map_or((decl.module, ""), |(k, m)| (k, m));
        let path = if modules.is_empty() { name.to_owned() } else { format!("{modules}::{name}") };
        let (package, features) = decl.package.split_once(' ').unwrap_or((decl.package, ""));
        Self {
            package: package.to_owned(),
            path,
            id: format!("{package}::{}::{name}", decl.module),
            repeats: None,
            manifest_dir: decl.manifest_dir.into(),
            target: is_test_file(Path::new(decl.file), krate).then(|| krate.to_owned()),
            features,
            is_standalone: false,
        }
    }

    /// Creates the subject of a search that belongs to no test of the harness.
    pub(crate) fn free(name: &str) -> Self {
        Self {
            package: String::new(),
            path: name.to_owned(),
            id: name.to_owned(),
            repeats: None,
            manifest_dir: PathBuf::new(),
            target: None,
            features: "",
            is_standalone: false,
        }
    }

    /// Returns the name from which the seeds are derived.
    pub(super) fn seed_name(&self) -> &str {
        self.repeats.as_ref().unwrap_or(&self.id)
    }

    /// Returns the crate that contains the test; empty outside the harness.
    pub(super) fn own_crate(&self) -> &str {
        self.id.split("::").nth(1).unwrap_or_default()
    }

    /// Returns whether the test is one of `cargo tumult test`, or a program.
    pub(super) fn is_ordinary(&self) -> bool {
        self.own_crate() == super::census::CRATE
    }

    /// Returns the crates under test, as far as they are known: the package's library and the test's own crate.
    pub(crate) fn crates(&self) -> Vec<String> {
        let library = self.package.replace('-', "_");
        let mut crates = vec![library, self.own_crate().to_owned()];
        crates.retain(|krate| !krate.is_empty());
        crates.dedup();
        crates
    }

    /// Returns whether the test was built with instrumentation.
    pub(super) fn is_instrumented(&self) -> bool {
        self.features.split(' ').any(|option| option == INSTRUMENT)
    }

    /// Returns the command that replays the token.
    pub(crate) fn command(&self, token: &Token) -> String {
        if self.package.is_empty() {
            return format!("Search::new({:?}).replay(\"{token}\")", self.path);
        }
        if self.is_standalone || self.is_instrumented() {
            return format!("{} replay {token}{}", command_name(), self.features());
        }
        let target = self.target.as_ref().map_or_else(String::new, |t| format!(" --test {t}"));
        let features = self.features();
        format!("TUMULT_REPLAY={token} cargo test -p {}{features}{target} -- --exact {}", self.package, self.path)
    }

    /// Returns the command of `cargo tumult` that builds the test and searches with it, if there is one.
    pub(super) fn search_command(&self) -> Option<String> {
        let (path, features) = (&self.path, self.features());
        if self.is_standalone {
            // The path of an ordinary test begins with its target. Programs and experiment files are not built.
            let is_built = self.is_ordinary() && !self.features.starts_with("--exec");
            let (_, name) = path.split_once("::").filter(|_| is_built)?;
            return Some(format!("{} test --exact {name}{features}", command_name()));
        }
        (!self.package.is_empty()).then(|| format!("cargo tumult run {path} -p {}{features}", self.package))
    }

    /// Returns the command that pins the token as a regression; `None` outside the harness.
    pub(crate) fn pin(&self, token: &Token) -> Option<String> {
        let in_harness = !self.package.is_empty();
        let (command, handle) = (command_name(), Handle::name_of(&token.to_string()));
        in_harness.then(|| format!("{command} pin {handle}{}", self.options_of_handle()))
    }

    /// Returns the options that follow a handle. It needs them only to find the results of another workspace.
    pub(super) fn options_of_handle(&self) -> String {
        if self.features.contains("--manifest-path") { self.features() } else { String::new() }
    }

    /// Returns the options that select the features, with a space before them.
    fn features(&self) -> String {
        if self.features.is_empty() { String::new() } else { format!(" {}", self.features) }
    }
}

/// Returns whether `file` belongs to the integration test `krate`: `tests/NAME.rs` or `tests/NAME/…`.
fn is_test_file(file: &Path, krate: &str) -> bool {
    let parts: Vec<&str> = file.iter().filter_map(|p| p.to_str()).collect();
    parts.windows(2).any(|pair| {
        let [folder, name] = pair else { return false };
        *folder == "tests" && (*name == krate || name.strip_suffix(".rs") == Some(krate))
    })
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Seed;
    use tumult_kernel::task::Schedule;

    const DECL: TestDecl = TestDecl {
        package: "kv-store",
        module: "kv_store::log::tests",
        name: "survives",
        file: "kv/src/log.rs",
        line: 7,
        manifest_dir: "/kv",
        seeds: None,
        schedule: None,
        search: None,
        isolated: false,
        checked: false,
    };

    #[test]
    fn subject_has_the_name_of_the_harness() {
        let unit = Subject::of(&DECL);
        assert_eq!((&*unit.path, &*unit.id), ("log::tests::survives", "kv-store::kv_store::log::tests::survives"));
        let token = Token::new(&unit.id, Seed(1), Schedule::default());
        let command = unit.command(&token);
        assert_eq!(command, format!("TUMULT_REPLAY={token} cargo test -p kv-store -- --exact log::tests::survives"));

        let slow = Subject::of(&TestDecl { package: "kv-store --features slow", ..DECL });
        assert!(slow.command(&token).contains(" cargo test -p kv-store --features slow -- --exact log::"));
        assert_eq!(slow.pin(&token), Some(format!("cargo tumult pin {}", Handle::name_of(&token.to_string()))));

        let instrumented = Subject::of(&TestDecl { package: "kv-store --instrument", ..DECL });
        assert_eq!(instrumented.command(&token), format!("cargo tumult replay {token} --instrument"));

        let mode = Subject::named(&TestDecl { module: "kv_store", ..DECL }, "fm_001::repro");
        assert_eq!(mode.path, "fm_001::repro");
    }

    #[test]
    fn replay_command_selects_the_integration_test() {
        let of = |module, file| Subject::of(&TestDecl { module, file, ..DECL });
        let command = |s: Subject| s.command(&Token::new(&s.id, Seed(1), Schedule::default()));
        assert!(command(of("crash", "kv/tests/crash.rs")).ends_with("-p kv-store --test crash -- --exact survives"));
        assert!(command(of("crash::deep", "tests/crash/deep.rs")).contains("--test crash -- --exact deep::survives"));
        assert!(!command(of("kv_store::tests", "src/tests/kv.rs")).contains("--test"));
    }
}
