//! [`Spans`]: the open `tracing` spans of a run, and the tasks that are in them.

use tracing::Metadata;
use tracing::span::Id;

use tumult_kernel::trace::Trace;
use tumult_kernel::world::Actor;

/// Maximum number of open spans, and of entered ones. Further spans are ignored.
const SPANS_MAX: usize = 1 << 12;
/// Maximum number of spans that an event names. The innermost ones are kept.
const NAMED_MAX: usize = 8;

/// The spans that are open.
#[derive(Debug, Default)]
pub(super) struct Spans {
    open: Vec<OpenSpan>,
    /// The numbers of the entered spans, the latest last. Model processes share a thread, so each has its task.
    entered: Vec<(Option<Actor>, u32)>,
    /// The tasks that are passing the exit or the end of a span to another subscriber.
    pub(super) forwarding: Vec<Option<Actor>>,
    /// The number of spans so far.
    count: u32,
}

#[derive(Debug)]
pub(super) struct OpenSpan {
    pub(super) id: Id,
    pub(super) about: &'static Metadata<'static>,
    pub(super) number: u32,
    /// The index of its beginning in the recording, if it is recorded.
    pub(super) entry: Option<u32>,
    pub(super) parent: Option<u32>,
    /// The task that has created it. The subscribers of two processes use the same IDs.
    pub(super) creator: Option<Actor>,
    /// The number of its handles and of its open children.
    pub(super) users: u32,
}

impl Spans {
    /// Returns the number for a new span, unless there are too many.
    pub(super) fn next_number(&mut self) -> Option<u32> {
        self.count = self.count.checked_add(1).filter(|count| *count < u32::MAX && self.open.len() < SPANS_MAX)?;
        Some(self.count)
    }

    pub(super) fn add(&mut self, span: OpenSpan) {
        span.parent.inspect(|parent| self.retain(*parent));
        self.open.push(span);
    }

    pub(super) fn get(&self, number: u32) -> Option<&OpenSpan> {
        self.open.iter().rfind(|span| span.number == number)
    }

    /// Returns the number of the span that an `actor` knows by this ID.
    pub(super) fn find(&self, id: &Id, actor: Option<Actor>) -> Option<u32> {
        let process = |actor: Option<Actor>| actor.map(|actor| actor.process);
        let alike = self.open.iter().filter(|span| span.id == *id);
        alike.max_by_key(|span| (process(span.creator) == process(actor), span.number)).map(|span| span.number)
    }

    /// Returns the span that an `actor` has entered last.
    pub(super) fn current(&self, actor: Option<Actor>) -> Option<u32> {
        self.entered.iter().rfind(|(other, _)| *other == actor).map(|(_, number)| *number)
    }

    pub(super) fn enter(&mut self, number: u32, actor: Option<Actor>) {
        if self.entered.len() < SPANS_MAX {
            self.entered.push((actor, number));
        }
    }

    pub(super) fn exit(&mut self, number: u32, actor: Option<Actor>) {
        if let Some(index) = self.entered.iter().rposition(|entry| *entry == (actor, number)) {
            self.entered.remove(index);
        }
    }

    /// Counts another user of a span.
    pub(super) fn retain(&mut self, number: u32) {
        if let Some(span) = self.open.iter_mut().rfind(|span| span.number == number) {
            span.users += 1;
        }
    }

    /// Removes a user of a span, and returns whether it was the last. Calls `end` with the entry of each recorded span that
    /// closes, the innermost first.
    pub(super) fn release(&mut self, number: u32, mut end: impl FnMut(u32)) -> bool {
        let mut next = Some(number);
        while let Some(index) = next.and_then(|number| self.open.iter().rposition(|span| span.number == number)) {
            self.open[index].users -= 1;
            if self.open[index].users > 0 {
                return next != Some(number);
            }
            let span = self.open.swap_remove(index);
            self.entered.retain(|(_, entered)| *entered != span.number);
            span.entry.into_iter().for_each(&mut end);
            next = span.parent;
        }
        true
    }

    /// Appends the recorded ones of a span and its ancestors to the `text` of an event: ` in order{id=7}:payment`.
    pub(super) fn describe(&self, innermost: Option<u32>, trace: &Trace, text: &mut String) {
        let all = std::iter::successors(innermost.and_then(|number| self.get(number)), |span| self.get(span.parent?));
        let end = text.len();
        for entry in all.filter_map(|span| span.entry).take(NAMED_MAX) {
            if text.len() > end {
                text.insert(end, ':');
            }
            text.insert_str(end, trace.span_text(entry));
        }
        if text.len() > end {
            text.insert_str(end, " in ");
        }
    }
}
