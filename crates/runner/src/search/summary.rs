//! [`Summary`]: a small JSON file with the result of one test, read by `cargo tumult`.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

/// The kind of a test, for the final table.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum TestKind {
    /// `#[tumult_sim::test]`.
    Test,
    /// `#[experiment]`.
    Experiment,
    /// A failure mode without its guard.
    Repro,
    /// A failure mode with its guard.
    Prevent,
    /// A failure mode's recovery.
    Recover,
}

impl TestKind {
    /// Returns the name of the kind.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Test => "test",
            Self::Experiment => "experiment",
            Self::Repro => "repro",
            Self::Prevent => "prevent",
            Self::Recover => "recover",
        }
    }
}

/// Whether a test passed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Status {
    /// The test passed.
    Passed,
    /// The test failed.
    Failed,
}

/// The result of one test, as `cargo tumult run` shows it.
#[derive(Clone, Debug, PartialEq, Serialize, Deserialize)]
pub struct Summary {
    /// Version of the file format.
    pub version: u32,
    /// The kind of the test.
    pub kind: TestKind,
    /// The package of the test.
    pub package: String,
    /// The test's name in the harness.
    pub test: String,
    /// The name of the declared function, such as `retry_duplication`, from which the test `fm_001::repro` is
    /// generated.
    pub name: String,
    /// `FM_001`, for failure modes.
    pub id: Option<String>,
    /// The failure mode's title.
    pub title: Option<String>,
    /// Whether it passed.
    pub status: Status,
    /// The number of seeds that ran; 0 if another machine runs the test (`TUMULT_SHARD`).
    pub seeds: u64,
    /// The number of seeds that failed. A search ends with the first one; a reproduction test counts all its violations.
    pub failures: u64,
    /// The number of seeds that violated each invariant, by ID.
    pub violated: BTreeMap<String, u64>,
    /// The number of seeds in which the trigger took effect; `None` without a trigger.
    pub met: Option<u64>,
    /// The total virtual time of all runs, in nanoseconds.
    pub virtual_ns: u64,
    /// The real time that the test took, in milliseconds.
    pub wall_ms: u64,
    /// The resilience score from 0 to 1, if there is one.
    pub score: Option<f64>,
    /// The replay token of the first failing seed.
    pub token: Option<String>,
    /// The signature of the first failure. Failures with the same signature count as the same.
    #[serde(default)]
    pub signature: Option<String>,
    /// Path of the HTML report, relative to the directory of the summary.
    #[serde(default)]
    pub page: Option<String>,
    /// The sites of the package that no seed reached, one per line.
    #[serde(default)]
    pub gaps: Vec<String>,
    /// The report of the first failing seed.
    #[serde(default)]
    pub report: Option<String>,
    /// The version of tumult that wrote the file.
    pub tumult: String,
}

impl Summary {
    /// The current version of the file format.
    pub const VERSION: u32 = 1;

    /// Returns the path of a test's summary below the artifacts directory `out`.
    pub fn path(out: &Path, package: &str, test: &str) -> PathBuf {
        out.join(package).join(test.replace("::", "-")).join("summary.json")
    }
}

#[cfg(test)]
mod tests {
    use std::fs;

    use tumult_scenario::sim::output_folder;

    use super::*;

    fn summary() -> Summary {
        Summary {
            version: Summary::VERSION,
            kind: TestKind::Repro,
            package: "kv".into(),
            test: "fm_001::repro".into(),
            name: "retry_duplication".into(),
            id: Some("FM_001".into()),
            title: Some("retry duplication".into()),
            status: Status::Passed,
            seeds: 64,
            failures: 41,
            violated: [("INV_001".to_owned(), 41)].into(),
            met: Some(64),
            virtual_ns: 11_520_000_000_000,
            wall_ms: 400,
            score: None,
            token: Some("tm1:AAEC".into()),
            signature: None,
            page: None,
            gaps: vec![],
            report: None,
            tumult: "0.1.0".into(),
        }
    }

    /// A temporary folder that is removed at the end of the test.
    struct Folder(PathBuf);

    impl Folder {
        fn new(name: &str) -> Self {
            let path = std::env::temp_dir().join(format!("tumult-{name}-{}", std::process::id()));
            fs::create_dir_all(&path).unwrap();
            Self(path)
        }
    }

    impl Drop for Folder {
        fn drop(&mut self) {
            let _ = fs::remove_dir_all(&self.0);
        }
    }

    #[test]
    fn summary_round_trips_through_json() {
        let json = serde_json::to_string(&summary()).unwrap();
        assert!(json.contains(r#""kind":"repro""#) && json.contains(r#""status":"passed""#), "{json}");
        assert_eq!(serde_json::from_str::<Summary>(&json).unwrap(), summary());
        let path = Summary::path(Path::new("out"), "kv", "fm_001::repro");
        assert_eq!(path, Path::new("out/kv/fm_001-repro/summary.json"));
    }

    #[test]
    fn artifacts_default_to_the_target_folder_of_the_build() {
        let out = |exe: &str| output_folder(Some(Path::new(exe)), Path::new("/kv"));
        assert_eq!(out("/nowhere/target/debug/build/kv/0123/out/kv-0123"), Path::new("/nowhere/target/tumult"));
        assert_eq!(out("/nowhere/kv"), Path::new("/kv/target/tumult"));
        assert_eq!(output_folder(None, Path::new("/kv")), Path::new("/kv/target/tumult"));
        let marked = Folder::new("marked");
        fs::write(marked.0.join("CACHEDIR.TAG"), "").unwrap();
        let exe = marked.0.join("some-triple/debug/build/kv/0123/out/kv-0123");
        assert_eq!(output_folder(Some(&exe), Path::new("/kv")), marked.0.join("tumult"));
    }
}
