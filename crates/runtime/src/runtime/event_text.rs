//! [`EventText`]: formats the fields of a `tracing` event or span.

use std::fmt::{self, Write as _};
use std::mem;

use tracing::Metadata;
use tracing::field::{Field, Visit};

use tumult_kernel::trace::{Log, Mark};
use tumult_kernel::world::World;

/// Maximum number of characters recorded per event.
const EVENT_CHARS_MAX: usize = 4096;
/// The room for a target or the path of a source file.
const PATH_BYTES: usize = 256;

/// The text of an event, while it is formatted.
#[derive(Debug, Default)]
pub(super) struct EventText {
    /// The message. The fields are appended at the end.
    pub(super) text: String,
    fields: String,
    /// The target of an event from the crate `log`.
    target: String,
    file: String,
    line: u64,
    site: String,
}

impl EventText {
    /// Allocates room for usual events, so that a recorded run has the same addresses as another one.
    pub(super) fn reserve(&mut self) {
        for part in [&mut self.text, &mut self.fields] {
            part.reserve(EVENT_CHARS_MAX);
        }
        for part in [&mut self.target, &mut self.file, &mut self.site] {
            part.reserve(PATH_BYTES);
        }
    }

    pub(super) fn clear(&mut self) {
        for part in [&mut self.text, &mut self.fields, &mut self.target, &mut self.file, &mut self.site] {
            part.clear();
        }
        self.line = 0;
    }

    /// Returns the finished text as an entry of the current task.
    pub(super) fn as_log<'a>(&'a self, about: &Metadata<'a>, world: &World) -> Log<'a> {
        let actor = world.actor();
        Log {
            at: world.now(),
            after: 0,
            process: actor.map(|actor| actor.process.0),
            task: actor.and_then(|actor| actor.task).map(tumult_kernel::task::TaskId::index),
            level: *about.level(),
            target: if self.target.is_empty() { about.target() } else { &self.target },
            text: &self.text,
            site: &self.site,
            mark: Mark::Event,
        }
    }

    /// Makes the text that of a `span` with these further fields. Returns `None` if there are none, or too many.
    pub(super) fn extend_span(&mut self, span: &str) -> Option<()> {
        let fields = self.fields.strip_prefix(' ').filter(|fields| span.len() + fields.len() < EVENT_CHARS_MAX)?;
        let (start, separator) = span.strip_suffix('}').map_or((span, "{"), |start| (start, " "));
        self.text.clear();
        self.text.extend([start, separator, fields, "}"]);
        Some(())
    }

    /// Joins message and fields into one text.
    pub(super) fn finish(&mut self, about: &Metadata<'_>) {
        if about.is_span() {
            self.text.push_str(about.name());
            if let Some(fields) = self.fields.strip_prefix(' ') {
                self.text.extend(["{", fields, "}"]);
            }
        } else if self.text.is_empty() {
            mem::swap(&mut self.text, &mut self.fields);
            self.text.drain(..self.text.len().min(1));
        } else {
            self.text.push_str(&self.fields);
        }
        if let Some((end, _)) = self.text.char_indices().nth(EVENT_CHARS_MAX) {
            self.text.truncate(end);
            self.text.push('…');
        }
        let from_log = !self.file.is_empty();
        let file = if from_log { &*self.file } else { about.file().unwrap_or_default() };
        let line = if from_log { self.line } else { about.line().unwrap_or(0).into() };
        if !file.is_empty() {
            // Writing to a `String` cannot fail.
            let _ = write!(self.site, "{file}:{line}");
        }
    }
}

impl Visit for EventText {
    fn record_debug(&mut self, field: &Field, value: &dyn fmt::Debug) {
        let _ = match field.name() {
            "message" => write!(self.text, "{value:?}"),
            "log.target" => write!(self.target, "{value:?}"),
            name if name.starts_with("log.") => Ok(()),
            name => write!(self.fields, " {name}={value:?}"),
        };
    }

    fn record_str(&mut self, field: &Field, value: &str) {
        match field.name() {
            "message" => self.text.push_str(value),
            "log.target" => self.target.push_str(value),
            "log.file" => self.file.push_str(value),
            _ => self.record_debug(field, &value),
        }
    }

    fn record_u64(&mut self, field: &Field, value: u64) {
        match field.name() {
            "log.line" => self.line = value,
            _ => self.record_debug(field, &value),
        }
    }
}
