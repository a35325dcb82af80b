//! Turns the recorded flows of a run into the [`History`] whose references the oracle needs.

use std::ops::Range;
use std::time::Duration;

use tumult_base::Time;
use tumult_oracle::{self as oracle, Doubt, History};
use tumult_scenario::audit::{Flow, Pass};
use tumult_scenario::sim::RunOutcome;

/// The starts of passes are rounded to this, so that similar runs share their references.
const TICK: Duration = Duration::from_millis(100);

/// Returns the operations of the recorded flows. The `usual` ones tell which steps redirect.
pub(super) fn history(run: &RunOutcome, usual: &[Flow]) -> History {
    let mut history = History::default();
    for (flow, usual) in run.listing.observations.flows.iter().zip(usual) {
        let sent: Vec<Time> = run
            .listing
            .exchanges
            .iter()
            .filter(|request| request.sender == flow.client)
            .map(|request| request.sent)
            .collect();
        // A refused connection has carried no request. Without any request, the client has another way to its servers.
        let may_have_arrived = |time: &Range<Time>| {
            sent.get(sent.partition_point(|at| *at < time.start)).map_or(sent.is_empty(), |at| *at <= time.end)
        };
        let (first, mut busy_until) = (flow.passes.first().map_or(Time::ZERO, start_of), None);
        for pass in &flow.passes {
            let (index, acknowledged) = (history.passes.len(), pass.acknowledged());
            let is_doubtful = pass.sent.get(acknowledged).is_some_and(may_have_arrived);
            history
                .doubts
                .extend(is_doubtful.then(|| Doubt { pass: index, redirects: usual.steps[acknowledged].redirects }));
            match history.overlaps.last_mut().filter(|_| busy_until > Some(start_of(pass))) {
                Some(group) => group.end += 1,
                None => history.overlaps.push(index..index + 1),
            }
            // A request without a reply can take effect until the system answers again.
            let end = pass.sent[pass.sent.len() - 1].end;
            busy_until = busy_until.max(Some(if is_doubtful { end + flow.interval } else { end }));
            let ticks = (start_of(pass).saturating_since(first) + TICK / 2).as_nanos() / TICK.as_nanos();
            let (at, &Pass { number, is_redirected, follows_setup, look, .. }) = (TICK * ticks as u32, pass);
            let client = flow.client;
            history.passes.push(oracle::Pass {
                client,
                number,
                at,
                follows_setup,
                acknowledged,
                is_redirected,
                look,
                ..oracle::Pass::default()
            });
        }
        history.has_repetitions |= flow.has_repetitions;
    }
    history
}

fn start_of(pass: &Pass) -> Time {
    pass.sent[0].start
}
