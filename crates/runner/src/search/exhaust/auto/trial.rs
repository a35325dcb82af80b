//! [`Examiner`]: turns the run of a case into a [`Trial`] with its findings, and confirms suspicions.

use std::sync::{Mutex, MutexGuard, PoisonError};

use super::Case;
use super::case::stop_of;
use crate::search::State;
use crate::search::builder::Search;
use crate::search::census::headline;
use crate::search::exhaust::caused_failure::trigger_of;
use crate::search::exhaust::requests::audit::only_shutdown;
use crate::search::findings::checks::{CATCH_ALLS, NO_RECOVERY};
use crate::search::findings::{FaultClass, Finding, Findings, Key, Part, Standing};
use crate::search::main_loop::RunDigest;
use crate::search::padding::Padding;
use crate::search::runner::Runner;
use crate::search::token::Token;
use crate::secrets::{masked, masked_value};
use tumult_base::judge::{Ledger, Obligation};
use tumult_runtime::runtime::plain_checks;
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _};
use tumult_scenario::audit::Audit;
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::fault::FaultKind;
use tumult_scenario::sim::{PlannedFaultInternals as _, RunOutcome};

/// The warnings of a single run that are listed for review, each with the start of its symptom in known findings.
const REVIEWED: [(Obligation, &str); 6] = [
    (Obligation::Outcome, "Outcome"),
    (Obligation::Retry, "Retry"),
    (Obligation::Server, "Server"),
    (Obligation::Task, "Task"),
    (Obligation::Search, "Search"),
    (Obligation::Sample, "Sample"),
];

pub(super) struct Trial {
    pub(super) run: RunDigest,
    /// Its records, which count only if the search keeps this trial.
    pub(super) ledger: Ledger,
    /// One for each failure, or else one for each warning.
    pub(super) findings: Vec<Finding>,
    /// Whether more time for the recovery can remove them.
    is_suspicion: bool,
    /// The same case with that time, once it has run.
    patient: Option<Box<Self>>,
}

/// The part of a search that its jobs share.
pub(super) struct Examiner<'a> {
    pub(super) search: &'a Search,
    /// Leaves each run its failure, also the one that a failure mode expects.
    pub(super) runner: Runner<'a>,
    /// The findings of patient runs so far. They depend on the speed of the jobs, so they only save runs.
    confirmed: Mutex<Findings>,
}

impl<'a> Examiner<'a> {
    pub(super) fn new(search: &'a Search, runner: Runner<'a>) -> Self {
        Self { search, runner, confirmed: Mutex::default() }
    }

    /// Judges the run of the case with this `number`, and makes the run that [`decide`](Self::decide) will probably need.
    pub(super) fn examine(&self, number: u64, case: &Case, run: RunOutcome) -> Trial {
        let trial = self.trial_of(number, case, run);
        let is_new = trial.is_suspicion && !self.confirmed().cover(&trial.findings);
        Trial { patient: is_new.then(|| self.repeat_patiently(number, case)), ..trial }
    }

    /// Returns the trial that counts for a case. A suspicion that the `earlier` cases lack stands only if a patient run confirms it.
    pub(super) fn decide(&self, number: u64, case: &Case, mut trial: Trial, earlier: &Findings) -> Trial {
        if !trial.is_suspicion || earlier.cover(&trial.findings) {
            return trial;
        }
        let patient = trial.patient.take().unwrap_or_else(|| self.repeat_patiently(number, case));
        // A declared check has a deadline of its own, so more time cannot excuse its violation.
        trial.findings.retain(|finding| finding.key.defect.is_none() && finding.standing != Standing::Review);
        let is_repeated = |own: &Finding| patient.findings.iter().any(|other| other.id == own.id);
        if trial.run.failure.is_none() || trial.findings.iter().all(is_repeated) { *patient } else { trial }
    }

    fn repeat_patiently(&self, number: u64, case: &Case) -> Box<Trial> {
        let mut case = case.clone();
        case.config.search.audit = Some(Audit::Patient);
        Box::new(self.trial_of(number, &case, self.runner.run_one(&case.config, false, Padding::NONE)))
    }

    fn confirmed(&self) -> MutexGuard<'_, Findings> {
        self.confirmed.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn trial_of(&self, number: u64, case: &Case, mut run: RunOutcome) -> Trial {
        let (audit, mut ledger) = (case.config.search.audit, Ledger::default());
        let observed = &run.listing.observations;
        // A new release may go on with its migration in the background.
        let may_pass = |defect: &Defect| !run.listing.operations.starts.is_empty() || may_pass_with_time(defect);
        let lasting_warnings = observed.listed.iter().filter(|defect| !may_pass(defect)).count();
        let is_suspicion = audit == Some(Audit::Brief)
            && (observed.findings.iter().flat_map(|(_, defect)| defect).any(may_pass)
                || run.failure.is_none() && run.ledger.misses(Obligation::Outcome).count() > lasting_warnings);
        let findings = self.findings_of(case, &mut run, &mut ledger);
        for finding in findings.iter().filter(|_| audit == Some(Audit::Patient)) {
            self.confirmed().add(finding.clone());
        }
        ledger.add(std::mem::take(&mut run.ledger));
        Trial { run: self.search.digest(number, &case.config, run), ledger, findings, is_suspicion, patient: None }
    }

    fn findings_of(&self, case: &Case, run: &mut RunOutcome, ledger: &mut Ledger) -> Vec<Finding> {
        let mut warnings = vec![];
        // A failure mode lists nothing, so a run that could not be checked must keep its effect on the verdict.
        let is_listed =
            |(obligation, _): &(Obligation, _)| self.search.bug.is_none() || *obligation != Obligation::Search;
        for (obligation, name) in REVIEWED.into_iter().filter(is_listed) {
            let misses = run.ledger.take_misses(obligation).into_iter();
            warnings.extend(misses.map(|(subject, text)| (format!("{name}: {subject}"), text)));
        }
        if run.listing.observations.is_over_budget && case.faults().next().is_some() {
            ledger.meet(Obligation::Omissions, "faults beyond the budget", 1);
            return vec![];
        }
        if run.failure.is_none() && self.search.bug.is_none() {
            return warnings.iter().map(|(subject, text)| self.of_warning(case, run, subject, text)).collect();
        }
        let found = run.listing.observations.findings.iter().map(|(failure, _)| failure);
        let failures = run.failure.iter().chain(found.filter(|other| Some(*other) != run.failure.as_ref()));
        let (wanted, others): (Vec<&Failure>, Vec<&Failure>) =
            failures.partition(|failure| self.search.bug.is_none_or(|bug| bug.match_failure(failure)));
        for failure in others.into_iter().filter(|_| wanted.is_empty()) {
            if !self.search.known.is_inherited(&self.of_failure(case, run, failure).key) {
                self.record_other_failure(failure, ledger);
            }
        }
        wanted.into_iter().map(|failure| self.of_failure(case, run, failure)).collect()
    }

    /// Records a failure that can hide the bug which `prevent` must rule out.
    fn record_other_failure(&self, failure: &Failure, ledger: &mut Ledger) {
        // Without a `repro`, nothing else notices that the bug is back under another name.
        let is_tolerable = failure.is_of_system() && !matches!(self.search.bug_state, Some(State::Fixed { .. }));
        let obligation = if is_tolerable { Obligation::Comparison } else { Obligation::Search };
        let why = || format!("some runs cannot show the bug, because they fail in another way: {}", headline(failure));
        ledger.record(obligation, &failure.symptom(), self.search.symptoms.is_some(), &why);
    }

    pub(super) fn of_failure(&self, case: &Case, run: &RunOutcome, failure: &Failure) -> Finding {
        if !failure.is_of_system() {
            return self.of_warning(
                case,
                run,
                &failure.signature(),
                &format!("a run could not be checked: {}", headline(failure)),
            );
        }
        // Different bugs violate one invariant, but rarely end in the same crash or outage.
        let defect = defect_of(run, failure);
        let is_ambiguous = failure.invariant().is_some_and(|id| !CATCH_ALLS.contains(&id))
            && defect.as_ref().is_none_or(|defect| !matches!(defect.sign, Sign::Down | Sign::Outage | Sign::Stalled));
        let (check, text) = match &failure.cause {
            Cause::NotReady { what, said } => (Some(NO_RECOVERY), format!("{NO_RECOVERY} {what}\n{said}")),
            Cause::Violation { id, title, .. } if plain_checks::ALL.contains(&(id, title)) => {
                (None, failure.to_string())
            }
            _ => (failure.invariant(), failure.to_string()),
        };
        let finding = self.finding(case, run, (&Key::symptom_of(failure), defect, is_ambiguous), &text, Standing::New);
        Finding { check: check.map(str::to_owned), ..finding }
    }

    fn of_warning(&self, case: &Case, run: &RunOutcome, subject: &str, text: &str) -> Finding {
        let is_race = case.faults().any(|fault| fault.what.kind() == FaultKind::Race);
        let symptom = if is_race {
            "an unusual outcome of a race".into()
        } else {
            masked(subject).replace(|c: char| c.is_ascii_digit(), "")
        };
        self.finding(case, run, (&symptom, None, is_race), text, Standing::Review)
    }

    /// Returns a finding with this `text`. If its symptom `is_ambiguous`, the disturbed work is a part of its identity.
    fn finding(
        &self,
        case: &Case,
        run: &RunOutcome,
        (symptom, defect, is_ambiguous): (&str, Option<Defect>, bool),
        text: &str,
        standing: Standing,
    ) -> Finding {
        let (subject, plan) = (&self.search.subject, case.config.plan.as_ref().unwrap_or(&run.plan));
        let faults = || plan.iter().filter(|fault| fault.is_searched() || case.part == Part::Seeds);
        let is_handled = only_shutdown(run).is_some_and(|shutdown| shutdown.is_handled);
        let class =
            if is_handled { Some(FaultClass::Shutdown) } else { FaultClass::of(faults().map(|fault| &fault.what)) };
        let work = (is_ambiguous && case.is_aimed() || class == Some(FaultClass::Failover)).then(|| masked(&case.work));
        let key =
            Key { symptom: symptom.into(), defect, work, class, stop: faults().map(stop_of).max().unwrap_or_default() };
        let token = Token::of(&subject.id, &case.config);
        let mut lines = text.lines().map(|line| line.trim().to_owned());
        Finding {
            id: key.id(&subject.id),
            standing: self.search.known.standing_of(&key).unwrap_or(standing),
            key,
            check: None,
            sentence: lines.next().unwrap_or_default(),
            part: case.part,
            condition: case.condition.clone(),
            trigger: faults().map(trigger_of).collect(),
            fault: faults().next().filter(|_| faults().count() == 1).map(|it| it.what.kind()),
            story: lines.collect(),
            comparison: None,
            runs: 1,
            token: token.to_string(),
            replay: subject.command(&token),
            page: None,
        }
    }
}

/// Returns whether more time for the recovery can remove a defect. The others are decided during their fault.
const fn may_pass_with_time(defect: &Defect) -> bool {
    !matches!(
        defect.sign,
        Sign::HalfStarted | Sign::RepeatedRetry | Sign::OpenTransaction | Sign::Dropped | Sign::Killed
    )
}

/// Returns the facts about a failure of a run, if a built-in check has found it.
pub(super) fn defect_of(run: &RunOutcome, failure: &Failure) -> Option<Defect> {
    let (_, defect) = run.listing.observations.findings.iter().find(|(found, _)| found == failure)?;
    masked_value(defect).into_owned()
}
