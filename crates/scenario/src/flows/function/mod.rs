//! A flow that is a Rust function. It has its own client, so its steps are the requests that the network shows.
//!
//! A few trial passes yield the `model` of these steps. A `dialogue` matches the `call`s of each later pass with it, and ends a
//! pass that must go no further. The `sender` runs the function, and repeats single requests by their bytes.
//!
//! *Must never* count a request as acknowledged if the function has rejected its reply.

mod call;
mod dialogue;
mod model;
mod sender;

use std::cell::Cell;
use std::fmt::Display;
use std::time::Duration;

use super::{Client, Record};
use crate::invariant::Observed;
use crate::requests::Exchange;
use dialogue::{Dialogue, SentPass};
use model::{Model, UsualStep};
pub(crate) use sender::run;
use tumult_base::ProcessId;

/// The time between the starts of two passes.
pub(crate) const INTERVAL: Duration = Duration::from_secs(2);

/// The reason why a pass of a [flow](crate::sim::Sim::flow) has failed. `?` converts any error or text into it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Error(String);

impl<E: Display> From<E> for Error {
    fn from(error: E) -> Self {
        Self(format!("{error:#}"))
    }
}

/// The state of such a flow.
#[derive(Debug)]
pub(crate) struct Function {
    pub(crate) record: Record<SentPass>,
    /// The result of the trial passes, once they are over.
    pub(crate) trial: Option<Trial>,
    /// Whether all flows have had their trial, so that the passes can begin.
    pub(crate) may_begin: bool,
    /// The pass that is under way.
    dialogue: Option<Dialogue>,
}

/// The facts that the trial passes have shown.
#[derive(Debug)]
pub(crate) struct Trial {
    /// The steps, or the reason for which a pass cannot be divided into any.
    pub(crate) model: Result<Model, &'static str>,
    /// The time after which a pass is given up.
    patience: Duration,
}

impl Function {
    pub(crate) fn new(process: ProcessId) -> Self {
        Self { record: Record::new(process, vec![], INTERVAL), trial: None, may_begin: false, dialogue: None }
    }

    /// Returns why the flow does not work, if it does not.
    pub(crate) fn failure(&self) -> Option<String> {
        let (pass, failure) = self.record.last_passes().find_map(|pass| Some((pass, &pass.failure.as_ref()?.text)))?;
        let step = self.model().and_then(|model| model.0.get(pass.acknowledged()));
        Some(step.map_or_else(
            || failure.clone(),
            |UsualStep { words, status, .. }| {
                format!("`{words}` gets {failure} (in the trial passes: status {status})")
            },
        ))
    }

    fn model(&self) -> Option<&Model> {
        self.trial.as_ref()?.model.as_ref().ok()
    }

    fn hear(&mut self, index: usize, exchange: &Exchange) -> bool {
        let model = self.trial.as_ref().and_then(|trial| trial.model.as_ref().ok());
        self.dialogue.as_mut().is_none_or(|dialogue| dialogue.admit(index, exchange, model))
    }
}

impl Client for Function {
    type Pass = SentPass;
    const IS_FUNCTION: bool = true;

    fn record(&self) -> &Record<SentPass> {
        &self.record
    }

    fn record_mut(&mut self) -> &mut Record<SentPass> {
        &mut self.record
    }
}

/// Passes the traffic of a flow to its dialogue.
pub(crate) struct Listener {
    flow: Observed<Function>,
    /// Number of the exchanges that it has seen.
    seen: Cell<usize>,
}

impl Listener {
    pub(crate) const fn new(flow: Observed<Function>) -> Self {
        Self { flow, seen: Cell::new(0) }
    }

    /// Reads the news in `all` exchanges. Returns the indexes of the requests that must not arrive.
    pub(crate) fn listen(&self, all: &[Exchange]) -> Vec<usize> {
        let (process, has_news) = self.flow.read(|flow| {
            (flow.record.process.0, flow.dialogue.as_ref().is_some_and(|dialogue| dialogue.lacks_reply(all)))
        });
        if has_news {
            self.flow.update(|flow| flow.dialogue.iter_mut().for_each(|dialogue| dialogue.add_reply(all)));
        }
        let own = (self.seen.replace(all.len())..all.len()).filter(|index| all[*index].sender == process);
        let is_refused = |index: &usize| self.flow.try_update(|flow| flow.hear(*index, &all[*index])) == Some(false);
        own.filter(is_refused).collect()
    }
}
