//! Finds the [`Story`] of a run in the messages between its machines, in their files and in their output.
//!
//! 1. `read` takes each `message` from a recording. `steps` are their calls, and `origins` finds the work that has made each.
//! 2. `acts` lists them with the `local` events of their machines.
//! 3. The `plot` says which work matters. It is the disturbed one, or the `subject` of a check with its `conflicts`. `follow` adds
//!    the work that belongs to the same operation.
//! 4. `compare` matches its acts with those of the good run, and `choose` keeps the few that explain the difference.
//! 5. `words` describes them, and `patterns` recognizes the known causes.
//!
//! *Must never* decide by the name of an application or of a library.

mod acts;
mod choose;
mod compare;
mod conflicts;
mod follow;
mod local;
mod message;
mod origins;
mod patterns;
mod plot;
mod read;
mod steps;
mod subject;
mod words;

use std::time::Duration;

use super::RunView;
use super::story::Story;
use message::Message;
use tumult_scenario::fault::Outcome;
use tumult_scenario::requests::DECODERS;
use tumult_scenario::sim::RunOutcome;

/// A delay is unusual if it exceeds the expected one by this time.
const SLACK: Duration = Duration::from_secs(1);

/// The messages of a run, in their order.
pub(crate) struct Traffic<'a> {
    run: &'a RunOutcome,
    view: RunView<'a>,
    messages: Vec<Message>,
}

impl<'a> Traffic<'a> {
    /// Returns `None` unless the run is recorded, and has requests that executables, decoders or a search know.
    pub(crate) fn of(run: &'a RunOutcome) -> Option<Self> {
        if run.executables.launched.is_empty() && DECODERS.is_empty() && run.listing.exchanges.is_empty() {
            return None;
        }
        let view = RunView { recording: run.recording.as_ref()?, names: &run.process_names };
        Some(Self { run, view, messages: read::messages(view) }).filter(|traffic| !traffic.messages.is_empty())
    }

    /// Returns the story and its events. `good_run` is called only if there is an operation to compare.
    pub(crate) fn story<R: AsRef<RunOutcome>>(
        &self,
        good_run: impl FnOnce() -> Option<R>,
    ) -> Option<(Story, Vec<usize>)> {
        if self.is_of_history() {
            return None;
        }
        let (steps, stopped) = (self.steps(), self.stopped());
        let acts = self.acts(&steps, &stopped);
        let plot = self.plot(&steps, &acts)?;
        let good_run = plot.has_reference().then(good_run).flatten();
        let good = good_run.as_ref().and_then(|run| Traffic::of(run.as_ref()));
        let good_acts = good.as_ref().map(|good| good.acts(&good.steps(), &stopped));
        let (ours, theirs) = plot.operations(&acts, good.as_ref().zip(good_acts.as_deref()));
        let pairs = compare::pairs(&ours, theirs.as_deref());
        let chosen = choose::decisive(&plot, &pairs);
        let events = chosen.iter().filter_map(|pair| pair.ours).flat_map(|act| &act.events).copied();
        let events = events.chain(plot.faults.iter().flat_map(|fault| self.events_of(fault))).collect();
        let story = Story {
            heading: plot.heading.clone(),
            reference: theirs.is_some().then(|| self.describe_reference().into()),
            steps: self.describe(&plot, &chosen, good.as_ref()),
            pattern: patterns::pattern(&plot, &pairs),
            setting: patterns::setting(&pairs),
        };
        Some((story, events))
    }

    /// Returns the injected faults, beginning with those that are closest to the operation that the failure names.
    pub(crate) fn likeliest_faults(&self) -> Vec<&'a Outcome> {
        let acts = self.acts(&self.steps(), &[]);
        self.faults_near(&follow::operation(&acts, &self.harmed(&acts), &follow::common_values(&acts)))
    }
}
