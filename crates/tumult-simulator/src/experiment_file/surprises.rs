//! Fails a run that was not the planned experiment: a server has crashed by itself, or a fault was skipped.

use std::str::FromStr;
use std::time::Duration;

use tumult_base::judge::{Allowance, Event};
use tumult_runner::search::former_names::current_part;
use tumult_runtime::runtime::incidents::Death;
use tumult_runtime::runtime::plain_checks::UNPLANNED;
use tumult_sim::invariant::InvariantInfo;
use tumult_sim::{Cause, Invariant, Sim, Surprise, Time, Verdict, violated};

use super::definition::Definition;
use tumult_scenario::sim::SimInternals as _;

/// The default of the time for which a service may restart until another one listens.
const RACE_LIMIT: Duration = Duration::from_secs(60);
const MAY_BE_TEST: &str = "if it is a test that has failed, declare it in the table `test` instead";

/// The invariant of the descriptions that [`forbidden`] returns.
pub(super) const AS_PLANNED: Invariant<Vec<String>> = Invariant {
    info: &InvariantInfo {
        id: UNPLANNED.0,
        title: UNPLANNED.1,
        tags: &[],
        name: "allow",
        module: "",
        file: "",
        line: 0,
    },
    check: |lines| if lines.is_empty() { Verdict::Holds } else { violated!("{}", lines.join("\n")) },
};

/// An entry of `allow`.
#[derive(Debug, PartialEq)]
pub(super) enum Allowed {
    SkippedFaults,
    /// An allowance, and the same one with the current ID if it names a former one.
    Problem(Vec<Allowance>),
}

impl FromStr for Allowed {
    type Err = tumult_base::Error;

    fn from_str(text: &str) -> Result<Self, Self::Err> {
        if text == "skipped_faults" {
            return Ok(Self::SkippedFaults);
        }
        let current =
            text.split_once(':').and_then(|(name, part)| Some(format!("{name}: {}", current_part(part.trim())?)));
        [text].into_iter().chain(current.as_deref()).map(str::parse).collect::<Result<_, _>>().map(Self::Problem)
    }
}

/// Declares the problems that the file expects.
pub(super) fn allow(sim: &mut Sim, definition: &Definition) {
    for entry in &definition.allow {
        match &entry.0 {
            Allowed::SkippedFaults => sim.allow_skipped_faults(),
            Allowed::Problem(all) => {
                sim.inner().with_ledger(|ledger| all.iter().for_each(|one| ledger.allow(one.clone())));
            }
        }
    }
}

/// Lets the first crash of a machine end the run, if no fault precedes it.
pub(super) fn forbid_early_crashes(sim: &Sim, definition: &Definition) {
    for machine in &definition.machines {
        let mut advice = vec![r#"if that is expected, write `allow = ["crashes"]`"#];
        let may_be_test = machine.ready.is_none() && machine.service.is_none() && !machine.restarts();
        advice.extend((may_be_test && definition.tested().is_none()).then_some(MAY_BE_TEST));
        // Docker starts most services together, and leaves it to their restart policies to wait for each other.
        let within = machine.ready.as_ref().and_then(|ready| ready.within).map_or(RACE_LIMIT, |within| within.0);
        let race_limit = (machine.service.is_some() && machine.restarts()).then_some(within);
        for name in &machine.name.0 {
            sim.forbid_early_crashes(sim.process_named(name), advice.join("\n"), race_limit);
        }
    }
}

fn fails_run(sim: &Sim, event: Event, message: &str) -> bool {
    sim.inner().with_ledger(|ledger| ledger.fails_run(event, message))
}

/// Describes the surprises that the file does not allow, and the fix.
pub(super) fn forbidden(sim: &Sim, definition: &Definition) -> Vec<String> {
    let (mut lines, mut values) = (vec![], vec![]);
    let skipped = Event::SkippedFault {
        has_other_faults: definition.random_faults.is_some() || definition.directed_search().is_some(),
        // A test can end before a fault is due. The warning about unused faults remains.
        is_expected: definition.tested().is_some()
            || definition.allow.iter().any(|entry| entry.0 == Allowed::SkippedFaults),
    };
    for surprise in sim.surprises() {
        let (event, value) = match &surprise {
            Surprise::Crash { process, .. } if definition.machine_names().all(|name| name != process) => continue,
            Surprise::Crash { .. } => (Event::Crash, "crashes"),
            _ => (skipped, "skipped_faults"),
        };
        let is_it = |death: &&Death| matches!(&surprise, Surprise::Crash { at, what, .. } if (at, what) == (&death.at, &death.what));
        let failed_start = deaths(sim).iter().find(is_it).and_then(|death| sim.describe_failed_start(death));
        let line = failed_start.unwrap_or_else(|| surprise.to_string());
        if fails_run(sim, event, &line) {
            lines.push(line);
            values.push(value);
        }
    }
    lines.dedup();
    values.dedup();
    lines.extend((!values.is_empty()).then(|| format!("if that is expected, write `allow = {values:?}`")));
    let can_start = || deaths(sim).iter().all(|death| sim.describe_failed_start(death).is_none());
    if values.contains(&"crashes") && can_start() && definition.machines.iter().any(|it| !it.restarts()) {
        lines.push("if a supervisor restarts it in production, give its machine a `restart`".into());
        let may_be_test = |death: &Death| {
            definition.machines.iter().any(|it| it.ready.is_none() && it.name.0.contains(&sim.name(death.process)))
        };
        if definition.tested().is_none() && deaths(sim).iter().any(may_be_test) {
            lines.push(MAY_BE_TEST.into());
        }
    }
    lines
}

fn deaths(sim: &Sim) -> Vec<Death> {
    let executables = sim.inner().executables.borrow();
    executables
        .incidents
        .deaths
        .iter()
        .filter(|death| Some(death.process) != executables.tested.process)
        .cloned()
        .collect()
}

/// Begins a violation with the crash of a machine that was still down then. The ID stays, because pins depend on it.
pub(super) fn with_crash_first(sim: &Sim, (at, mut cause): (Time, Cause)) -> (Time, Cause) {
    let describe = |death: &Death| sim.describe_failed_start(death).unwrap_or_else(|| death.what.clone());
    let is_down = |death: &&Death| {
        let has_started_again = sim.inner().world.borrow().processes.get(death.process).since > death.at;
        !death.is_of_child && death.at <= at && !has_started_again && fails_run(sim, Event::Crash, &describe(death))
    };
    if let (Cause::Violation { what, .. }, Some(death)) = (&mut cause, deaths(sim).iter().find(is_down)) {
        what.insert_str(0, &format!("{} at {:.3}, and stayed down\nthen ", describe(death), death.at));
    }
    (at, cause)
}

/// Fails a run that has ended with such a surprise.
pub(super) fn enforce(sim: &Sim, definition: &Definition, file: &str) {
    if let Some((at, cause)) = sim.first_early_crash() {
        sim.fail_at(at, cause);
    }
    let surprises = forbidden(sim, definition);
    if !surprises.is_empty() {
        let (id, title) = (AS_PLANNED.info.id, AS_PLANNED.info.title);
        sim.fail_at(sim.now(), Cause::Violation { id, title, what: surprises.join("\n"), site: file.to_owned() });
    }
}
