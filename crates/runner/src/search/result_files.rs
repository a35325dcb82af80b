//! The files in which a test records its start and its result, for `cargo tumult`.
//!
//! Each file has the layout of a [`Summary`]. Tests with the same name in several crates of a package share a folder, so
//! the files that report a problem have the crate in their name: a passing test cannot hide them. So do the checks of
//! one program under `tumult crash`, whose hash follows.
//!
//! | file | exists |
//! |---|---|
//! | `started-CRATE.json` | from the start of the test until its result is written, so it stays if the test is killed |
//! | `summary.json` | after the first result |
//! | `failed-CRATE.json` | if the last result is a failure |
//!
//! The [`Handle`]s of the reported runs are stored beside them.

use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::artifacts;
use super::census::CausedFailure;
use super::findings::Findings;
use super::handles::Handle;
use super::mode::State;
use super::seeds::Shard;
use super::subject::Subject;
use super::summary::{Status, Summary};
use crate::secrets::masked_record;
use crate::sections::Report;
use tumult_base::judge::{Judgement, Ledger};
use tumult_base::{Error, stable_hash};
use tumult_journal::atomic_file;

/// The variable with which a command marks its results, because another one may write to the same directory meanwhile.
pub const INVOCATION: &str = "TUMULT_INVOCATION";

/// The result files of one test.
#[derive(Debug)]
pub(super) struct ResultFiles {
    folder: PathBuf,
    own_crate: String,
    /// The hash of the check of `tumult crash`.
    check: Option<u64>,
    share: Option<Shard>,
    features: &'static str,
}

/// The facts about a search by which `cargo tumult run --total-time` continues it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Progress {
    /// The number, counted from 1, of the last seed that reached a new site or feature; 0 if none did.
    pub last_new_seed: u64,
    /// Whether the test permits the rates and the continuations of a guided search.
    pub can_be_guided: bool,
}

/// The facts by which `cargo tumult` turns a failing test into a failure mode, and confirms a fixed one.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Declaration {
    /// The crate within the package.
    pub target: String,
    /// The source file of the function, relative to the workspace.
    pub file: String,
    /// The line of its name.
    pub line: u32,
    /// The state, if it is a failure mode.
    pub state: Option<State>,
    /// Whether it neither declares single faults nor searches them exhaustively.
    #[serde(default)]
    pub only_draws_faults: bool,
    /// The `symptom` that describes the failure of a run, if there is one.
    pub symptom: Option<String>,
    /// Whether that failure is one that the failure mode names.
    pub shows_bug: bool,
}

/// The content of a file.
#[derive(Debug, Serialize)]
struct Written<'a> {
    #[serde(flatten)]
    summary: &'a Summary,
    /// Such as `2/5`. `cargo tumult merge` reads it, to notice that the results of a machine are missing.
    #[serde(skip_serializing_if = "Option::is_none")]
    share: Option<String>,
    /// The options of cargo that select the features of the test, for the command that replays it.
    #[serde(skip_serializing_if = "str::is_empty")]
    features: &'a str,
    /// The value of [`INVOCATION`].
    #[serde(skip_serializing_if = "Option::is_none")]
    invocation: Option<String>,
    #[serde(flatten)]
    extras: &'a Extras<'a>,
}

/// The parts of a result that only `cargo tumult` reads.
#[derive(Debug, Default, Serialize)]
pub(super) struct Extras<'a> {
    /// The remarks that the user should see although the test has passed.
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub(super) notes: &'a [String],
    #[serde(skip_serializing_if = "<[_]>::is_empty")]
    pub(super) test_failures: &'a [CausedFailure],
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) findings: Option<&'a Findings>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) declaration: Option<Declaration>,
    /// The reason for which this platform cannot run the test.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) skipped: Option<&'a str>,
    /// The number of seeds that did not run because the time budget ended the search.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) seeds_left: Option<u64>,
    /// Whether the summary counts the runs of an exhaustive search instead of seeds.
    pub(super) counts_runs: bool,
    /// Only a search of numbered seeds has it.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) progress: Option<Progress>,
    /// Only the ordinary tests of `cargo tumult test` have one.
    #[cfg(feature = "command")]
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) verdict: Option<&'a super::census::Verdict>,
    /// The report of the summary, as data.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) failure: Option<&'a Report>,
    /// The evidence for a test in which no run has failed. `merge` judges the sum of all shards again.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) obligations: Option<&'a Ledger>,
    #[serde(skip_serializing_if = "Option::is_none")]
    pub(super) judgement: Option<&'a Judgement>,
}

impl<'a> Extras<'a> {
    /// Returns the parts with the judgement of a ledger. A run that `has_failed` has a report instead.
    pub(super) fn judged(ledger: &'a Ledger, judgement: &'a Judgement, has_failed: bool) -> Self {
        let (obligations, judgement) = (!has_failed).then_some((ledger, judgement)).unzip();
        Self { obligations, judgement, ..Self::default() }
    }
}

impl ResultFiles {
    /// `share` is the share of this machine, if the user divides the tests among several.
    pub(super) fn new(subject: &Subject, out: Option<&Path>, share: Option<Shard>) -> Self {
        let folder = artifacts::folder(subject, out);
        let check = subject.features.rsplit_once(" --check ").map(|(_, script)| stable_hash(script.as_bytes()));
        Self { folder, own_crate: subject.own_crate().to_owned(), check, share, features: subject.features }
    }

    pub(super) fn folder(&self) -> &Path {
        &self.folder
    }

    /// Records the start. `unfinished` is the result that applies until [`finish`](Self::finish) is called.
    pub(super) fn start(&self, unfinished: &Summary) -> Result<(), Error> {
        atomic_file::replace(&self.of_crate("started"), &self.json(unfinished, &Extras::default()))?;
        let _ = fs::remove_file(self.of_crate("failed"));
        Ok(())
    }

    /// Records the result.
    pub(super) fn finish(&self, summary: &Summary, extras: &Extras<'_>) -> Result<(), Error> {
        let json = self.json(summary, extras);
        atomic_file::replace(&self.folder.join("summary.json"), &json)?;
        if summary.status == Status::Failed {
            atomic_file::replace(&self.of_crate("failed"), &json)?;
        } else {
            let _ = fs::remove_file(self.of_crate("failed"));
        }
        let _ = fs::remove_file(self.of_crate("started"));
        Handle::store(&self.folder, self.handles(summary, extras))
    }

    fn handles(&self, summary: &Summary, extras: &Extras<'_>) -> Vec<Handle> {
        let findings = extras.findings.iter().flat_map(|it| &it.list).map(|it| (it.token.clone(), Some(it.clone())));
        let reported = summary.token.clone().filter(|_| summary.report.is_some()).map(|token| (token, None));
        findings
            .chain(reported)
            .map(|(token, finding)| Handle { token, options: self.features.into(), finding })
            .collect()
    }

    /// Removes the start and the result. Errors are ignored, as the files need not exist.
    #[cfg(feature = "command")]
    pub(super) fn remove(&self) {
        let _ = fs::remove_file(self.of_crate("started"));
        let _ = fs::remove_file(self.folder.join("summary.json"));
        let _ = fs::remove_dir(&self.folder);
    }

    fn of_crate(&self, state: &str) -> PathBuf {
        let check = self.check.map_or_default(|hash| format!("-{hash:016x}"));
        self.folder.join(format!("{state}-{}{check}.json", self.own_crate))
    }

    fn json(&self, summary: &Summary, extras: &Extras<'_>) -> Vec<u8> {
        let share = self.share.map(|Shard { index, count }| format!("{index}/{count}"));
        let invocation = std::env::var(INVOCATION).ok();
        let written = Written { summary, share, features: self.features, invocation, extras };
        masked_record(&serde_json::to_string_pretty(&written).expect("a summary is serializable")).into_bytes()
    }
}
