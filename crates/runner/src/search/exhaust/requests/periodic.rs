//! The writes that a system repeats by itself, as a scheduled job or a heartbeat does. They must go on after the faults.

use std::ops::Range;
use std::time::Duration;

use super::audit::flows::{is_read, name_of};
use super::judge::{Anomaly, Judge};
use super::references::varied;
use crate::search::runner::Runner;
use tumult_base::{Time, VecMap, fixed_words};
use tumult_scenario::audit::Audit;
use tumult_scenario::defect::{Defect, Sign};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{RunOutcome, SimConfig};

/// The longest interval of a write that counts as periodic. A patient audit outlasts four of them.
const INTERVAL_MAX: Duration = Duration::from_secs(30);
/// A write is overdue after two of its intervals and this time.
const MARGIN: Duration = Duration::from_secs(2);

/// The longest interval of each periodic write, by its table, its key or its call.
pub(super) type Intervals = VecMap<String, Duration>;

/// Returns the writes that a run repeats throughout a time without work of its clients.
pub(super) fn intervals(run: &RunOutcome, idle: &Range<Time>) -> Intervals {
    let interval = |(data, times): (String, Vec<Time>)| {
        let times: Vec<Time> = [idle.start].into_iter().chain(times).chain([idle.end]).collect();
        let longest = times.array_windows().map(|[earlier, later]| later.saturating_since(*earlier)).max()?;
        (longest <= INTERVAL_MAX).then_some((data, longest))
    };
    writes(run, idle).into_iter().filter_map(interval).collect()
}

/// Returns the times of the writes of the services within a `period`. Any machine may take them over.
fn writes(run: &RunOutcome, period: &Range<Time>) -> VecMap<String, Vec<Time>> {
    let (listing, mut all) = (&run.listing, VecMap::<String, Vec<Time>>::new());
    let is_of_service = |call: &&Exchange| {
        let sender = &call.sender;
        period.contains(&call.sent)
            && !run.roles.clients.contains(sender)
            && !listing.observations.dependencies.contains(sender)
    };
    for call in listing.exchanges.iter().filter(is_of_service) {
        let targets = call.operations().flat_map(|operation| &operation.targets).filter(|_| !call.is_http);
        let stored = targets.map(|target| fixed_words(target).collect::<Vec<_>>().join(":"));
        let called = call.is_http.then(|| name_of(call)).flatten().filter(|name| !is_read(name));
        for data in stored.chain(called).filter(|data| !data.is_empty()) {
            all.get_or_default(data).push(call.sent);
        }
    }
    all
}

impl Judge {
    /// Finds a periodic write that has stopped in a run. The settings are those of its last release without faults.
    pub(super) fn stalled_write(
        &self,
        (runner, config): (&Runner<'_>, &SimConfig),
        audit: Audit,
        run: &RunOutcome,
    ) -> Option<Anomaly> {
        let observed = &run.listing.observations;
        let calm = observed.calm_since..observed.last_state.as_ref()?.at;
        let mut old_release = config.clone();
        old_release.search.starts_new_release = false;
        let usual = self.timings.intervals(runner, &old_release, run).filter(|usual| !usual.is_empty())?;
        let written = writes(run, &calm);
        let silence = |data: &String| {
            calm.end.saturating_since(written.get(data).and_then(|times| times.last().copied()).unwrap_or(calm.start))
        };
        let has_stopped = |(data, interval): &(&String, &Duration)| match audit {
            Audit::Patient => silence(data) >= audit.recovery() * 3 / 4,
            // The job that the old release has planned may be the last one.
            Audit::Brief => {
                silence(data) > **interval * 2 + MARGIN
                    || config.search.starts_new_release && written.get(*data).map_or(0, Vec::len) < 3
            }
        };
        let stopped: Vec<(&String, &Duration)> = usual.iter().filter(has_stopped).collect();
        // A name can have a random part, and another release may lack the job.
        let other = stopped.first().and_then(|_| self.timings.intervals(runner, &varied(config), run))?;
        let mut stopped = stopped.into_iter().filter(|(data, _)| other.contains_key(*data));
        let (data, interval) = stopped.next()?;
        let others: String = stopped.flat_map(|(data, _)| [", nor one to `", data, "`"]).collect();
        let what = format!(
            "without faults, it recurs within {interval:.1?}, but none has been sent in the last {} s{others}",
            silence(data).as_secs()
        );
        Some(Anomaly::new(Defect { data: Some(data.clone()), ..Defect::new(Sign::Stalled) }, what))
    }
}
