//! The lines of user code that caused events. They are stored beside the trace, because paths differ between machines.

use std::fmt::Debug;

use serde::{Deserialize, Serialize};

use super::{Kind, Recording};

/// Finds the line of user code that is currently executing.
pub trait Locate: Debug {
    /// Returns the number of the current place; `None` if it is unknown.
    fn here(&mut self) -> Option<u32>;
    /// Like [`here`](Self::here), for a line of output.
    fn of_output(&mut self) -> Option<u32>;
    /// Returns all places, indexed by their numbers. An empty string is a place outside the user's code.
    fn places(&self) -> Vec<String>;
    /// Returns the innermost functions of each place in an executable, which may have no lines.
    fn functions(&self) -> Vec<String>;
}

/// The places that caused the events.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Sites {
    /// Pairs of event and place number, ordered by event.
    of: Vec<(u32, u32)>,
    /// Whether the run has looked for places. Those in interpreters stay unknown.
    #[serde(default)]
    pub(super) were_sought: bool,
    places: Vec<String>,
    functions: Vec<String>,
}

impl Sites {
    /// Whether the place of such an event is recorded, because readers of a trace look for the line of code.
    pub(super) const fn has_recorded_place(kind: Kind) -> bool {
        use Kind::{Disk, Note, Observe, Output, Point, Send, Site};
        matches!(kind, Send | Disk | Observe | Note | Site | Output | Point)
    }

    pub(super) fn add(&mut self, event: usize, place: Option<u32>) {
        if let Some(place) = place {
            self.of.push((event as u32, place));
        }
    }

    pub(super) fn finish(&mut self, locate: &dyn Locate) {
        self.were_sought = true;
        (self.places, self.functions) = (locate.places(), locate.functions());
    }

    pub(super) fn places(&self) -> &[String] {
        &self.places
    }

    pub(super) fn of(&self, event: usize) -> Option<&str> {
        self.text_of(event, &self.places)
    }

    pub(super) fn functions_of(&self, event: usize) -> Option<&str> {
        self.text_of(event, &self.functions)
    }

    fn text_of<'a>(&self, event: usize, texts: &'a [String]) -> Option<&'a str> {
        let at = self.of.binary_search_by_key(&event, |(e, _)| *e as usize).ok()?;
        texts.get(self.of[at].1 as usize).map(String::as_str).filter(|place| !place.is_empty())
    }
}

impl Recording {
    /// Returns the line of user code that caused the event at `index`: the innermost one on the stack, if the debug
    /// information of the build contains it.
    pub fn site(&self, index: usize) -> Option<&str> {
        self.sites.of(index)
    }
}
