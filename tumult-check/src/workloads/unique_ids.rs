//! A generator of unique IDs.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::marker::PhantomData;

use serde::Serialize;
use serde_json::Value;

use super::assessment::{Findings, name};
use super::{Assessment, Workload};
use crate::History;
use crate::history::Call;
use crate::models::{call, to_json};
use crate::text::count;

/// A generator that must never return an ID twice. The request is `()`, and the reply is the ID.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `generate` | | the ID |
#[derive(Clone, Debug)]
pub struct UniqueIds<T = u64>(PhantomData<T>);

impl<T> UniqueIds<T> {
    /// Creates the workload.
    pub fn new() -> Self {
        Self(PhantomData)
    }
}

impl<T> Default for UniqueIds<T> {
    fn default() -> Self {
        Self::new()
    }
}

impl<T: Ord + Debug + Serialize> Workload for UniqueIds<T> {
    type Input = ();
    type Output = T;

    const REQUIREMENT: &str = "must generate unique IDs";

    fn check(&self, history: &History<(), T>) -> Assessment {
        let operations = &history.operations;
        let mut findings = Findings::default();
        let mut ids = BTreeMap::new();
        for (at, operation) in operations.iter().enumerate() {
            let Some(id) = operation.outcome.answer() else { continue };
            let first = *ids.entry(id).or_insert(at);
            if first != at {
                findings.add("duplicate-id", &[first, at], || {
                    format!("{} and {} both returned {id:?}", name(operations, first), name(operations, at))
                });
            }
        }
        findings.or(if ids.len() < 2 {
            Assessment::Undecided("fewer than two IDs were generated: let the test run longer".into())
        } else {
            Assessment::Holds(count(ids.len(), "ID"))
        })
    }

    fn call((): &()) -> Call {
        call("generate", ())
    }

    fn answer(id: &T) -> Value {
        to_json(id)
    }
}
