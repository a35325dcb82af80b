//! The results as JUnit XML, for the CI system. A failed test is a `failure`, an unsupported one is
//! `skipped`, and missing results are an `error`. Each finding of `auto` is a test case of its own.

use std::collections::BTreeMap;

use askama::Template;
use tumult_runner::search::census::Finding;
use tumult_runner::search::findings::Standing;

use super::Failure;
use crate::record::Record;

/// The template of the file.
#[derive(Debug, Template)]
#[template(path = "junit.xml")]
pub(super) struct JUnit<'a> {
    suites: Vec<Suite<'a>>,
    failed: usize,
    tests: usize,
    /// Messages about missing or damaged results.
    missing: &'a [String],
}

/// The tests of a package.
#[derive(Debug)]
struct Suite<'a> {
    package: &'a str,
    failed: usize,
    cases: Vec<Case<'a>>,
}

/// A test.
#[derive(Debug)]
struct Case<'a> {
    name: String,
    seconds: String,
    /// The reason for which the test has no verdict.
    skipped: Option<String>,
    /// The warnings, and the other problems that no run reports.
    problems: String,
    /// The failures of this test, each with its text.
    failures: Vec<(&'a Failure, String)>,
}

impl<'a> JUnit<'a> {
    pub(super) fn of(tests: &'a [Record], failures: &'a [Failure], missing: &'a [String]) -> Self {
        let mut suites: BTreeMap<&str, Vec<Case<'_>>> = BTreeMap::new();
        for test in tests {
            let name = test.full_name();
            let own = failures.iter().filter(|f| f.is_present() && f.tests.contains(&name));
            suites.entry(&test.package).or_default().push(Case {
                name: test.test.clone(),
                seconds: format!("{:.3}", test.wall_ms as f64 / 1000.0),
                skipped: test.is_skipped().then(|| match &test.verdict {
                    Some(verdict) if verdict.finding == Finding::Idle => "the test sends no request".into(),
                    Some(verdict) => format!("the simulation does not support {}", verdict.reason),
                    None => test.skipped.clone().unwrap_or_default(),
                }),
                problems: test.problem_lines().join("\n"),
                failures: own
                    .clone()
                    .filter(|it| !it.is_finding)
                    .map(|failure| (failure, text(test, failure)))
                    .collect(),
            });
            for finding in test.listed_findings() {
                let failure = own.clone().find(|it| it.is_finding && it.token.as_ref() == Some(&finding.token));
                let is_new = finding.standing == Standing::New;
                suites.entry(&test.package).or_default().push(Case {
                    name: format!("{}: {} (finding {})", test.test, finding.key.symptom, finding.id),
                    seconds: "0.000".into(),
                    skipped: (!is_new).then(|| finding.standing.to_string()),
                    problems: if is_new { String::new() } else { finding.to_string() },
                    failures: Vec::from_iter(failure.filter(|_| is_new).map(|it| (it, finding.to_string()))),
                });
            }
        }
        let suite = |(package, cases): (_, Vec<Case<'a>>)| {
            let failed = cases.iter().filter(|case| !case.failures.is_empty()).count();
            Suite { package, failed, cases }
        };
        let suites: Vec<Suite<'_>> = suites.into_iter().map(suite).collect();
        let failed = suites.iter().map(|suite| suite.failed).sum();
        let cases: usize = suites.iter().map(|suite| suite.cases.len()).sum();
        Self { failed, suites, tests: cases + missing.len(), missing }
    }
}

/// Returns the text of a failure. It begins with the reason, since some systems do not show the attribute `message`.
fn text(test: &Record, failure: &Failure) -> String {
    let share = test
        .verdict
        .as_ref()
        .map(|_| format!("{}: {} of {} {}s", test.outcome(), test.failures, test.seeds, test.unit()));
    let parts = [Some(failure.signature.clone()), share, failure.replay(), failure.report.clone()];
    parts.into_iter().flatten().chain(test.problem_lines()).collect::<Vec<_>>().join("\n")
}
