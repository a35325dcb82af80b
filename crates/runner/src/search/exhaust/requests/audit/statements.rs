//! [`Statements`]: names the write that a difference in a store is about. It decides nothing.

use super::super::shape::outline;
use tumult_base::VecSet;
use tumult_base::message::{Message, Verb};
use tumult_oracle::Difference;
use tumult_scenario::sim::RunOutcome;

/// The commands of Redis that add work to a queue.
const ENQUEUING: [&str; 3] = ["LPUSH", "RPUSH", "XADD"];

/// The writes of the services in a run, such as `INSERT INTO jobs`, each with whether it changes or removes a row.
#[derive(Debug)]
pub(super) struct Statements(VecSet<(bool, String)>);

impl Statements {
    pub(super) fn of(run: &RunOutcome) -> Self {
        let calls = run.listing.exchanges.iter().filter(|call| !run.roles.clients.contains(&call.sender));
        Self(calls.flat_map(|call| &call.request).filter_map(name_of).collect())
    }

    /// Returns the write that adds or changes the item of a difference, or else the name of its place.
    pub(super) fn name_for(&self, Difference { place, expected, actual, .. }: &Difference) -> String {
        let is_for_place = |(is_change, words): &&(bool, String)| {
            let target = words.rsplit(' ').next().unwrap_or_default();
            *is_change == (expected.is_some() && actual.is_some()) && target.rsplit('.').next() == Some(&place.name)
        };
        self.0.iter().find(is_for_place).map_or(&place.name, |(_, words)| words).clone()
    }
}

fn name_of(message: &Message) -> Option<(bool, String)> {
    let operation = message.operation()?;
    let words: Vec<&str> = operation.kind.split(' ').collect();
    if operation.verb == Verb::Other && ENQUEUING.contains(&&*words[0].to_ascii_uppercase()) {
        return Some((false, outline(message, 2)));
    }
    let table = operation.targets.last().filter(|_| operation.verb == Verb::Statement)?;
    let (is_change, verb) = match ["INSERT", "UPDATE", "DELETE"].map(|verb| words.contains(&verb)) {
        [true, false, _] => (false, "INSERT INTO"),
        [false, _, true] => (true, "DELETE FROM"),
        [_, true, _] => (true, "UPDATE"),
        _ => return None,
    };
    Some((is_change, format!("{verb} {table}")))
}
