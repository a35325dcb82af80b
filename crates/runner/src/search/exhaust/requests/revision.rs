//! The steps that all checks share which revise the verdict of a finished run.

use crate::search::former_names::former_wording;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use tumult_base::judge::{Event, Obligation};
use tumult_runtime::runtime::Failure;
use tumult_scenario::requests::Inspection;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// Makes a run that keeps its own verdict.
pub(super) fn repeat(runner: &Runner<'_>, mut config: SimConfig, inspection: Option<Inspection>) -> RunOutcome {
    (config.search.inspection, config.search.inquiry.echo) = (inspection, None);
    (config.search.snapshot, config.search.stop) = (None, None);
    Runner { comparison: None, races: None, auditor: None, symptoms: None, ..runner.without_deadline() }.run_one(
        &config,
        false,
        Padding::NONE,
    )
}

/// Fails a run, unless it has a finding already, or allows this one.
pub(super) fn record_finding(run: &mut RunOutcome, finding: Failure) {
    if fails_for(run, &finding) {
        run.failure.get_or_insert(finding);
    }
}

/// Records a finding in the ledger of a run, and returns whether the run does not allow it.
pub(super) fn fails_for(run: &mut RunOutcome, finding: &Failure) -> bool {
    let wordings = [finding.to_string(), former_wording(&finding.to_string())];
    let message = wordings.iter().find(|text| run.ledger.allows(Obligation::Invariant, text)).unwrap_or(&wordings[0]);
    run.ledger.miss(Obligation::Invariant, &finding.signature(), &|| message.clone());
    run.ledger.fails_run(Event::Violation, message)
}
