//! The lines of CAUSE for a fault that has hit a request or a future.

use super::distinct::describe;
use super::shape::{main_reply, only_prepares};
use tumult_base::shortened;
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::RunOutcome;

/// Number of later requests of the same sender that are shown.
const LATER_MAX: usize = 4;
/// Maximum number of characters of a reply.
const REPLY_MAX: usize = 40;

/// Names the `.await` of each dropped future, and the disturbed request with those that its sender has made next.
pub(in crate::search) fn describe_disturbances(run: &RunOutcome) -> Vec<String> {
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
            let reply = main_reply(it).map(|it| format!("; the server sends {}", shortened(it, REPLY_MAX)));
            format!("{label:7} {}   ({}{})", describe(run, it), it.sent, reply.unwrap_or_default())
        };
        lines.extend([format!("fault   {}", outcome.fault.what), line("at", disturbed)]);
        let is_shown = |it: &&Exchange| it.sender == disturbed.sender && !only_prepares(it);
        lines.extend(later.iter().filter(is_shown).take(LATER_MAX).map(|it| line("then", it)));
    }
    lines
}
