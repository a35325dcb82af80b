//! Shrinks the run of a new finding, and takes its story from the report of that run.

use std::sync::Arc;

use super::trial::defect_of;
use super::{Auto, Case};
use crate::search::builder::Search;
use crate::search::evidence::Evidence;
use crate::search::findings::{Finding, Key, Part, Standing};
use crate::search::found::Failed;
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::shrink::ddmin;
use crate::search::token::Token;
use tumult_kernel::disk::merged;
use tumult_runtime::runtime::{Failure, FailureInternals as _};
use tumult_scenario::audit::Audit;
use tumult_scenario::fault::{PlannedFault, What};
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome, SimConfig};

/// Maximum number of runs that shrink one finding.
const RUNS_MAX: u32 = 10;
/// The directory of the reports of findings, within that of their test.
const FOLDER: &str = "findings";

impl Auto<'_> {
    /// Returns the finding with its story, and its report. The bug that a failure mode expects needs neither.
    /// The report takes the `run` of the case, if the finding is its `main` failure.
    pub(super) fn explain(
        &self,
        case: &Case,
        mut finding: Finding,
        (config, main, run): (&SimConfig, &Failure, Option<RunDigest>),
    ) -> (Finding, Option<Box<Failed>>) {
        if self.search.symptoms.is_some() {
            return (finding, None);
        }
        self.search.state.describe(format!("explaining a finding: {}", finding.sentence), None);
        let (finding, failed) =
            self.until_cutoff(|| self.tell(case, finding.clone(), (config, run))).unwrap_or_else(|| {
                finding.story.push("the time ended before the rest of this story; REPLAY prints it".into());
                let token = finding.token.clone();
                let evidence = Some(Evidence { token: token.clone(), journal: None });
                (finding, Box::new(Failed { evidence, token, ..Failed::unreported(0, config.seed, main.clone()) }))
            });
        (finding, Some(failed))
    }

    fn tell(
        &self,
        case: &Case,
        finding: Finding,
        (config, run): (&SimConfig, Option<RunDigest>),
    ) -> (Finding, Box<Failed>) {
        let (search, runs) = (self.search, finding.runs);
        let runner = Runner {
            wanted: Some(finding.key.clone()),
            ..self.examiner.runner.without_stopping(self.examiner.runner.deadline)
        };
        let alone = Search { state: Arc::default(), ..search.with_one_seed() };
        let (mut finding, run) = if let Some((case, run)) = Self::shrunk(&runner, case, config, &finding.key) {
            let failure = run.failure.as_ref().expect("it has the symptom");
            let mut smaller = self.examiner.of_failure(&case, &run, failure);
            smaller.key.grow_to(&finding.key);
            let standing = search.known.standing_of(&smaller.key).unwrap_or(Standing::New);
            (Finding { standing, runs, ..smaller }, alone.digest(0, &case.config, run))
        } else {
            let own = run
                .filter(|run| run.failure.as_deref().is_some_and(|main| Key::symptom_of(main) == finding.key.symptom));
            (finding, own.unwrap_or_else(|| alone.digest(0, config, runner.run_one(config, false, Padding::NONE))))
        };
        let folder = search
            .folder
            .as_ref()
            .map(|it| if search.bug.is_some() { it.clone() } else { it.join(FOLDER).join(&finding.id) });
        let found = Search { folder, ..alone }.conclude(&runner, &[(0, run)], None, self.clock.begun.elapsed());
        let failed = found.failed.expect("the run has failed");
        if !failed.failure.is_of_system() {
            finding.story.insert(0, format!("it does not replay: {}", failed.failure));
        }
        finding.story.extend_from_slice(&failed.report.course);
        let page =
            failed.page.as_ref().zip(search.folder.as_ref()).and_then(|(page, folder)| page.strip_prefix(folder).ok());
        let token: Token = failed.token.parse().expect("this search has made it");
        let (page, replay) = (page.map(|page| page.display().to_string()), search.subject.command(&token));
        (Finding { token: failed.token.clone(), replay, page, ..finding }, failed)
    }

    /// Returns a run with the same failure as that of `config`, but with fewer random faults or a smaller loss.
    fn shrunk(runner: &Runner<'_>, case: &Case, config: &SimConfig, key: &Key) -> Option<(Case, RunOutcome)> {
        let (faults, mut left): (Vec<PlannedFault>, _) = (case.faults().cloned().collect(), 0..RUNS_MAX);
        let run_with = |kept: &[PlannedFault], audit: Option<Audit>| {
            let mut case = case.clone();
            let replaced = |it: &PlannedFault| {
                if it.is_searched() { kept.iter().find(|kept| kept.id == it.id).cloned() } else { Some(it.clone()) }
            };
            case.config.plan = config.plan.iter().flatten().filter_map(replaced).collect::<Vec<_>>().try_into().ok();
            case.config.search.audit = audit;
            if let (Some(crash), [PlannedFault { what: What::PowerCycle(_, lost), .. }]) = (&case.crash, kept) {
                case.condition = crash.condition(lost);
            }
            let run = runner.run_one(&case.config, false, Padding::NONE);
            let is_same = |failure: &Failure| key.names(failure, defect_of(&run, failure).as_ref());
            run.failure.as_ref().is_some_and(is_same).then_some((case, run))
        };
        let mut fails = |kept: &[PlannedFault]| {
            !kept.is_empty() && left.next().and_then(|_| run_with(kept, case.config.search.audit)).is_some()
        };
        let fewer = match (&case.crash, &faults[..]) {
            (Some(crash), [fault @ PlannedFault { what: What::PowerCycle(process, lost), .. }]) => {
                let losing = |operations: &[Vec<u32>]| {
                    let lost = merged(operations.iter().flatten().map(|part| *part..part + 1));
                    vec![PlannedFault { what: What::PowerCycle(process.clone(), lost), ..fault.clone() }]
                };
                losing(&ddmin(crash.pending.by_operation(lost), &mut |some| fails(&losing(some))))
            }
            _ if case.part == Part::Random => ddmin(faults.clone(), &mut fails),
            _ => return None,
        };
        (fewer != faults).then(|| run_with(&fewer, config.search.audit))?
    }
}
