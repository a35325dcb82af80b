//! The option `--message-format`: the results of `test`, `exec`, `crash` and `run` for other programs.

use std::collections::BTreeSet;

use clap::ValueEnum;
use serde_json::{Value, json};
use tumult_base::judge::Problem;
use tumult_runner::search::findings::{Finding, Findings};

use crate::error::Error;
use crate::output::print_styled;
use crate::record::Record;

/// The form of the results on standard output.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// A table.
    #[default]
    Human,
    /// One JSON line per test, followed by a summary line.
    Json,
}

/// Prints the results as JSON. `replay` returns the command that repeats a failing run, and `failed` names tests that have failed,
/// perhaps without a record.
pub(crate) fn print(
    records: &[Record],
    replay: &dyn Fn(&Record) -> Option<String>,
    failed: &BTreeSet<String>,
    success: bool,
) -> Result<(), Error> {
    let tests = records.iter().map(|record| {
        let reasons = [record.verdict.as_ref().map(|it| &it.reason), record.signature.as_ref()];
        let documented = |it: &Problem| json!({ "severity": it.severity, "name": it.name, "text": it.text });
        let problem = record.problems().first().filter(|_| record.is_failed()).map(|it| &it.text);
        json!({
            "type": "test",
            "package": record.package,
            "name": record.test,
            "result": record.outcome(),
            "success": !record.is_failed(),
            "seeds": record.seeds,
            "failures": record.failures,
            "wall_ms": record.wall_ms,
            "reason": reasons.into_iter().flatten().find(|it| !it.is_empty()).or(problem),
            "replay": replay(record),
            "report": record.report,
            "sections": record.failure.as_ref().map(|report| &report.sections),
            "problems": record.problems().iter().map(documented).collect::<Vec<_>>(),
            "test_failures": record.test_failures,
            "findings": findings(record),
            "covered": record.covered(),
        })
    });
    let others = failed.iter().filter(|name| records.iter().all(|record| record.test != **name));
    let others = others.map(|name| json!({ "type": "test", "name": name, "result": "failed", "success": false }));
    let last = json!({ "type": "finished", "success": success });
    tests.chain(others).chain([last]).try_for_each(|message| print_styled(&format!("{message}\n")))
}

/// Returns the result of `auto`. Its paths do not depend on the directory of the test's results.
fn findings(record: &Record) -> Option<Value> {
    let (findings, path) = (record.findings.as_ref()?, |page: &str| record.folder.join(page).display().to_string());
    let documented = |finding: &Finding| {
        let mut keys = json!(finding);
        (keys["page"], keys["catalogue"]) = (json!(finding.page.as_deref().map(path)), json!(finding.precedent()));
        keys["guard"] = json!(finding.guard());
        keys
    };
    Some(json!({
        "list": findings.list.iter().map(documented).collect::<Vec<_>>(),
        "coverage": findings.coverage,
        "remaining": findings.remaining(),
        "first_pass_left": findings.first_pass_left(),
        "page": path(Findings::PAGE),
    }))
}
