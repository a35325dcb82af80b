//! The states of an object, as numbers.

use indexmap::IndexSet;
use rustc_hash::FxBuildHasher;

use crate::models::Model;

/// Estimated memory of the table and of the allocator for one state, in bytes.
const ENTRY_BYTES: usize = 48;

/// The states that a search has found.
pub(super) trait States {
    /// Returns the state before the first operation.
    fn initial(&mut self) -> u32;

    /// Returns the state after a call, or `None` if the model cannot give its answer.
    ///
    /// The required operations have the numbers from 1, and the classes of optional ones those after them.
    fn after(&mut self, state: u32, call: u32) -> Option<u32>;

    /// Returns [`Model::overwrites`] for a call.
    fn overwrites(&self, call: u32) -> bool;

    /// Returns [`Model::can_lead_to`] for a state and a call.
    fn can_lead_to(&self, state: u32, call: u32) -> bool;

    /// Returns [`Model::can_observe`] for two calls.
    fn can_observe(&self, call: u32, effect: u32) -> bool;

    /// Returns the estimated memory of all states.
    fn bytes(&self) -> usize;
}

/// A request with its answer, which is `None` if every answer is accepted.
pub(super) type Call<'a, M> = (&'a <M as Model>::Input, Option<&'a <M as Model>::Output>);

/// The states of a model, each of which is stored once.
pub(super) struct Interned<'a, M: Model> {
    model: &'a M,
    calls: Vec<Call<'a, M>>,
    states: IndexSet<M::State, FxBuildHasher>,
    bytes: usize,
}

impl<'a, M: Model> Interned<'a, M> {
    pub(super) fn new(model: &'a M, calls: Vec<Call<'a, M>>) -> Self {
        Self { model, calls, states: IndexSet::default(), bytes: 0 }
    }

    fn intern(&mut self, state: M::State) -> u32 {
        let bytes = self.model.state_bytes(&state);
        let (number, new) = self.states.insert_full(state);
        if new {
            self.bytes += bytes + ENTRY_BYTES;
        }
        u32::try_from(number).expect("the memory limit is reached before 2^32 states")
    }
}

impl<M: Model> States for Interned<'_, M> {
    fn initial(&mut self) -> u32 {
        self.intern(self.model.initial())
    }

    fn after(&mut self, state: u32, call: u32) -> Option<u32> {
        let before = &self.states[state as usize];
        let (input, output) = self.calls[call as usize - 1];
        let after = self.model.step(before, input, output)?;
        if after == *before { Some(state) } else { Some(self.intern(after)) }
    }

    fn overwrites(&self, call: u32) -> bool {
        self.model.overwrites(self.calls[call as usize - 1].0)
    }

    fn can_lead_to(&self, state: u32, call: u32) -> bool {
        let (input, output) = self.calls[call as usize - 1];
        output.is_none_or(|output| self.model.can_lead_to(&self.states[state as usize], input, output))
    }

    fn can_observe(&self, call: u32, effect: u32) -> bool {
        let (input, output) = self.calls[call as usize - 1];
        self.model.can_observe(input, output, self.calls[effect as usize - 1].0)
    }

    fn bytes(&self) -> usize {
        self.bytes
    }
}
