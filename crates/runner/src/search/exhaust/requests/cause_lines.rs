//! The lines of CAUSE for a fault that has hit a request or a future.

use super::distinct::describe;
use super::shape::{main_reply, only_prepares};
use tumult_base::shortened;
use tumult_scenario::fault::{Outcome, What};
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::RunOutcome;

/// Number of later requests of the same sender that are shown.
const LATER_MAX: usize = 4;
/// Maximum number of characters of a reply.
const REPLY_MAX: usize = 40;

/// Names the `.await` of each dropped future, and the disturbed request with those that its sender has made next.
pub(in crate::search) fn describe_disturbances(run: &RunOutcome) -> Vec<String> {
    if !run.listing.races.explanation.is_empty() {
        return run.listing.races.explanation.clone();
    }
    let mut lines = vec![];
    for it in run.listing.suspensions.iter().filter(|it| it.is_cancelled) {
        lines.push(format!(
            "dropped a future of {} at the point `{}`",
            run.process_names[it.process as usize], it.point
        ));
        lines.extend(it.lines.iter().map(|line| format!("at      {line}")));
    }
    if let Some((index, outcome)) = run.listing.disturbed.zip(run.listing.fault.as_ref().filter(|it| it.is_met())) {
        let (disturbed, later) = (&run.listing.exchanges[index], &run.listing.exchanges[index + 1..]);
        let line = |label: &str, it: &Exchange| {
            let reply = main_reply(it).map(|it| format!("; server: {}", shortened(&it.text, REPLY_MAX)));
            format!("{label:7} {}   ({}{})", describe(run, it), it.sent, reply.unwrap_or_default())
        };
        lines.extend([format!("fault   {}", describe_fault(outcome, disturbed, run)), line("at", disturbed)]);
        let is_shown = |it: &&Exchange| it.sender == disturbed.sender && !only_prepares(it);
        lines.extend(later.iter().filter(is_shown).take(LATER_MAX).map(|it| line("then", it)));
    }
    lines
}

/// Says what a fault has done to the `disturbed` request, and then names the fault.
fn describe_fault(outcome: &Outcome, disturbed: &Exchange, run: &RunOutcome) -> String {
    let what = &outcome.fault.what;
    // The end of a phase can heal a fault early.
    let lasted = outcome.healed_at.zip(outcome.injected_at).map(|(end, start)| end.saturating_since(start));
    let span = lasted.or(outcome.fault.lasts).map(|it| format!("{} s", it.as_secs_f64()));
    let during = span.as_ref().map_or_default(|span| format!(" for {span}"));
    let sender = &run.process_names[disturbed.sender as usize];
    let effect = match what {
        What::Withhold(process) if process == sender => {
            span.map_or_else(|| "the reply never arrives".into(), |span| format!("the reply is {span} late"))
        }
        What::Disconnect(_) if outcome.fault.lasts.is_some() => {
            format!("the connection breaks at each such request{during}")
        }
        What::Disconnect(_) => "the connection breaks".into(),
        What::Reject(_) => "the request gets a retryable error".into(),
        What::Reset(process) => format!("the connections of {process} break"),
        What::Hold(_) => format!("the link stalls{during}"),
        _ => return format!("{what}{during}"),
    };
    format!("{effect} (`{what}`)")
}
