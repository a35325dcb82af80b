//! Explains a failure by the messages between the machines of an application, and by their output.
//!
//! - `read` takes each `message` from a recording. `steps` are their calls, and `origins` finds the request that caused each.
//! - `follow` finds the messages of each request, and `story` compares a failed request with a good one.
//! - For wrong data, `subject` finds what the check has read, `conflicts` the work that has written it, and `writers` shows
//!   that. Both kinds of story consist of `rows`.
//! - `changes`, `reuse` and `novelties` compare the traffic before and after the faults.
//!
//! *Must never* name an application or a library.

mod changes;
mod conflicts;
mod follow;
mod message;
mod novelties;
mod origins;
mod read;
mod reuse;
mod rows;
mod steps;
mod story;
mod subject;
mod writers;

use std::time::Duration;

use super::RunView;
use message::Message;
pub(crate) use story::Story;
use tumult_base::Time;
use tumult_scenario::requests::DECODERS;
use tumult_scenario::sim::RunOutcome;

/// A message is the direct consequence of another one within this time.
const REACTION_MAX: Duration = Duration::from_millis(20);
/// A delay is unusual if it exceeds the expected one by this time.
const SLACK: Duration = Duration::from_secs(1);

/// The messages and the lines of output of a run, in their order.
pub(crate) struct Traffic<'a> {
    run: &'a RunOutcome,
    view: RunView<'a>,
    messages: Vec<Message>,
}

impl<'a> Traffic<'a> {
    /// Returns `None` unless the run is recorded, and has executables or decoders.
    pub(crate) fn of(run: &'a RunOutcome) -> Option<Self> {
        // The constant lets other builds generate no code for this module.
        if !cfg!(feature = "protocols") || run.executables.launched.is_empty() && DECODERS.is_empty() {
            return None;
        }
        let view = RunView { recording: run.recording.as_ref()?, names: &run.process_names };
        Some(Self { run, view, messages: read::messages(view) })
    }

    /// Returns whether only executables send and receive a message, and no check or workload.
    fn is_inner(&self, message: &Message) -> bool {
        let launched = &self.run.executables.launched;
        launched.contains(&message.from) && message.link.as_ref().is_none_or(|link| launched.contains(&link.to))
    }

    /// Returns the time at which a message has arrived, or else was first lost.
    fn arrival(&self, message: &Message) -> Option<Time> {
        Some(self.view.recording.get(message.link.as_ref()?.end?)?.at)
    }

    /// Returns the sender and the receiver of a message, as in `web -> db`.
    fn route(&self, message: &Message) -> String {
        let from = self.view.name(message.from);
        message
            .link
            .as_ref()
            .map_or_else(|| format!("{from} prints"), |it| format!("{from} -> {}", self.view.name(it.to)))
    }

    /// Returns the parts of a message that have these values. A reply also names its request.
    fn words(&self, message: &Message, values: &[&str]) -> String {
        const REQUEST_MAX: usize = 48;
        match message.request().map(|n| &self.messages[n]) {
            Some(request) => {
                format!(
                    "reply to {}: {}",
                    tumult_base::shortened(request.main_part(), REQUEST_MAX),
                    message.excerpt(values)
                )
            }
            None => message.excerpt(values),
        }
    }
}

/// Formats a time with this number of decimals.
fn seconds(at: Time, decimals: u32) -> String {
    let since = at.since_start();
    format!("{}.{:02$}s", since.as_secs(), since.subsec_nanos() / 10_u32.pow(9 - decimals), decimals as usize)
}
