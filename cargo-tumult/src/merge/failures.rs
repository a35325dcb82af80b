//! Groups the failures of all machines by their signature.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};
use tumult_runner::search::Replay;
use tumult_runner::search::findings::{Finding, Standing};

use super::{Machine, findings, joined};
use crate::record::{Record, Share, replay_command};
use crate::text::one_line;

/// Maximum length of the name of a copied page. File systems allow 255 bytes.
const NAME: usize = 200;

/// Whether a failure also occurred in the last night.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub(crate) enum Since {
    /// The failure did not occur last night.
    New,
    /// The failure occurred before, and either again or its share has not run since.
    Known,
    /// The shares that found the failure have run again without it.
    Gone,
}

impl Since {
    pub(super) const fn as_str(self) -> &'static str {
        match self {
            Self::New => "new",
            Self::Known => "known",
            Self::Gone => "gone",
        }
    }
}

/// All failures with the same signature.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct Failure {
    pub(super) signature: String,
    pub(super) since: Since,
    /// Number of machines and tests in which a search ended with this failure.
    pub(super) times: u64,
    /// The names of the machines.
    pub(super) machines: BTreeSet<String>,
    /// The tests, as `package test`.
    pub(super) tests: BTreeSet<String>,
    /// The searches that must run again before the failure is gone. Files of earlier versions have none.
    #[serde(default)]
    pub(super) origins: BTreeSet<Origin>,
    /// Number of nights since the failure occurred in which these searches did not run.
    #[serde(default)]
    pub(super) nights_unchecked: u32,
    /// The token of the smallest run.
    pub(super) token: Option<String>,
    /// The options of cargo that select the features of its test.
    #[serde(default)]
    features: Option<String>,
    /// The page of this run: its original path, and then that of its copy beside the report.
    pub(super) page: Option<PathBuf>,
    /// The report of this run.
    #[serde(skip)]
    pub(super) report: Option<String>,
    /// Whether it is a finding of `auto` in this night. The list of its test then has the details.
    #[serde(skip)]
    pub(super) is_finding: bool,
}

/// A search that ended with a failure.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Origin {
    /// The test, as `package test`.
    pub(super) test: String,
    pub(super) share: Option<Share>,
    /// The number of seeds up to the failure.
    pub(super) seeds: u64,
}

/// Returns the failures of the machines by their signatures.
pub(super) fn group(machines: &[Machine]) -> BTreeMap<String, Failure> {
    let mut found: BTreeMap<String, Failure> = BTreeMap::new();
    let tests = joined::join(machines);
    for machine in machines {
        let failed = machine.records.iter().filter(|record| record.is_failed());
        for failure in failed.flat_map(|record| Failure::all_of(record, machine, &tests)) {
            match found.get_mut(&failure.signature) {
                Some(known) => known.add(failure),
                None => drop(found.insert(failure.signature.clone(), failure)),
            }
        }
    }
    found
}

impl Failure {
    /// Returns one failure for each new finding of a record, as the joined `tests` list it, or else its only failure.
    fn all_of(record: &Record, machine: &Machine, tests: &[Record]) -> Vec<Self> {
        let joined = tests.iter().filter(|it| it.full_name() == record.full_name()).flat_map(Record::listed_findings);
        let is_own = |it: &&Finding| record.listed_findings().iter().any(|own| it.key.covers(&own.key));
        let of_finding = |finding: &Finding| Self {
            signature: without_controls(&findings::signature(record, finding)),
            token: Some(finding.token.clone()),
            page: Some(findings::page(record)),
            is_finding: true,
            ..Self::of(record, machine)
        };
        let all: Vec<Self> = joined.filter(|it| it.standing == Standing::New).filter(is_own).map(of_finding).collect();
        if all.is_empty() { vec![Self::of(record, machine)] } else { all }
    }

    fn of(record: &Record, machine: &Machine) -> Self {
        let test = record.full_name();
        // A test without a failing run failed by its verdict on all seeds, for example because nothing was violated.
        let signature = record.signature.as_deref().map(without_controls);
        let signature = signature.unwrap_or_else(|| format!("{test}: the verdict on all seeds"));
        Self {
            signature,
            since: Since::New,
            times: 1,
            machines: [machine.name.clone()].into(),
            origins: [Origin { test: test.clone(), share: record.share, seeds: record.seeds }].into(),
            nights_unchecked: 0,
            tests: [test].into(),
            token: record.token.clone(),
            features: record.features.clone(),
            page: record.page_below(&machine.folder).map(|page| machine.folder.join(page)),
            report: record.report.clone(),
            is_finding: false,
        }
    }

    fn add(&mut self, other: Self) {
        self.times += other.times;
        self.machines.extend(other.machines);
        self.tests.extend(other.tests);
        self.origins.extend(other.origins);
        if size(other.token.as_deref()) < size(self.token.as_deref()) {
            (self.token, self.features, self.page, self.report) =
                (other.token, other.features, other.page, other.report);
        }
    }

    /// Returns whether the failure occurred in this night.
    pub(super) fn is_present(&self) -> bool {
        !self.is_gone() && self.nights_unchecked == 0
    }

    pub(super) fn is_gone(&self) -> bool {
        self.since == Since::Gone
    }

    /// Returns the command that replays the smallest run.
    pub(super) fn replay(&self) -> Option<String> {
        Some(replay_command(self.token.as_ref()?, self.features.as_deref()))
    }

    /// Copies the page of the smallest run to `out`, so that the folder is complete without those of the machines.
    pub(super) fn copy_page(&mut self, out: &Path) -> io::Result<()> {
        let Some(page) = self.page.take_if(|_| !self.is_finding) else { return Ok(()) };
        let test = self.tests.first().map_or("", String::as_str);
        let seed = page.parent().and_then(Path::file_name).unwrap_or_default().to_string_lossy();
        let allowed = |c: char| if c.is_ascii_alphanumeric() { c } else { '-' };
        let name: String = format!("{test}-{seed}").chars().map(allowed).collect();
        let name = format!("{}.html", &name[name.len().saturating_sub(NAME)..]);
        fs::copy(&page, out.join(&name))?;
        self.page = Some(name.into());
        Ok(())
    }
}

/// Removes control characters from a signature, so that a message is the same with and without them.
fn without_controls(text: &str) -> String {
    let is_kept = |c: char| matches!(c, '\n' | '\t') || !(c.is_control() || matches!(c, '\u{fffe}' | '\u{ffff}'));
    text.chars().filter(|c| is_kept(*c)).collect()
}

/// Returns a measure for the size of a token's run: the number of its faults, then the length of the token. A run without
/// a plan of its own was not shrunk, so it is larger than those with one.
pub(super) fn size(token: Option<&str>) -> (usize, usize) {
    let faults = token.and_then(|token| Some(token.parse::<Replay>().ok()?.plan?.lines().count()));
    (faults.unwrap_or(usize::MAX), token.map_or(usize::MAX, str::len))
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let list = |all: &BTreeSet<String>| all.iter().map(|name| one_line(name)).collect::<Vec<_>>().join(", ");
        let since = self.since.as_str().to_uppercase();
        writeln!(f, "{since:<7} {}", one_line(&self.signature))?;
        let times = if self.times == 1 { "once".to_owned() } else { format!("{} times", self.times) };
        writeln!(f, "        {times}, on {}, in {}", list(&self.machines), list(&self.tests))?;
        if self.nights_unchecked > 0 {
            writeln!(f, "        in an earlier nightly run; the seeds that found it have not run since")?;
        }
        match self.replay().filter(|_| !self.is_gone() && !self.is_finding) {
            Some(command) => writeln!(f, "REPLAY  {command}"),
            None => Ok(()),
        }
    }
}

#[cfg(test)]
pub(super) mod tests {
    use tumult_runner::search::{Status, Summary};

    use super::*;
    use crate::table::tests::summary;

    /// Returns a machine with these failures, each as test, signature and token.
    pub(in crate::merge) fn machine(name: &str, failures: &[(&str, &str, &str)]) -> Machine {
        let failed = |(test, signature, token): &(&str, &str, &str)| Summary {
            status: Status::Failed,
            test: (*test).to_owned(),
            signature: Some((*signature).to_owned()),
            token: Some((*token).to_owned()),
            ..summary()
        };
        let all = failures.iter().map(failed).chain([Summary { test: "passes".into(), ..summary() }]);
        Machine { name: name.into(), folder: name.into(), records: all.map(Record::from).collect(), damaged: vec![] }
    }

    #[test]
    fn failures_are_grouped_by_signature_with_the_smallest_run() {
        // The test of one machine prints its message in red.
        let first = machine("m1", &[("a", "\u{1b}lost", "tm1:longer"), ("b", "lost", "tm1:short")]);
        let found = group(&[first, machine("m2", &[("a", "lost", "tm1:longest"), ("a", "hung", "tm1:x")])]);
        assert_eq!((found.len(), found["hung"].times), (2, 1));
        let expected =
            "NEW     lost\n        3 times, on m1, m2, in kv a, kv b\nREPLAY  cargo tumult replay tm1:short\n";
        assert_eq!(found["lost"].to_string(), expected);
    }

    #[test]
    fn replay_command_has_the_features_of_the_smallest_run() {
        let mut gated = machine("m1", &[("a", "lost", "tm1:longer"), ("b", "lost", "tm1:short")]);
        gated.records[1].features = Some("--features slow".into());
        let command = group(&[gated])["lost"].replay();
        assert_eq!(command.as_deref(), Some("cargo tumult replay tm1:short --features slow"));
    }

    #[test]
    fn replay_command_keeps_quoted_words_and_quotes_other_syntax() {
        for (options, quoted) in [
            ("--file 'my files/redis.toml'", "--file 'my files/redis.toml'"),
            (r#"--file "it's.toml""#, r"--file 'it'\''s.toml'"),
            ("--file a; b", "--file 'a;' b"),
            ("--file 'a", r"--file ''\''a'"),
        ] {
            let mut found = machine("m1", &[("a", "lost", "tm1:x")]);
            found.records[0].features = Some(options.into());
            assert_eq!(group(&[found])["lost"].replay(), Some(format!("cargo tumult replay tm1:x {quoted}")));
        }
    }
}
