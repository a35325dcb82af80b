//! Records the `tracing` events and spans of a run's threads.
//!
//! May: record events, if the settings of the run request it.
//! Must never: withhold an event from a subscriber of the user; record events from outside the run; change the run.
//! Code that formats fields therefore has no effects.
//! Survivable: recording does not change the run, with one exception. An expression in a `tracing` macro that has an
//! effect, such as drawing a random number, is evaluated only if the event is recorded. The caller detects this by
//! comparing the trace hashes.

use std::fmt::{self, Write as _};
use std::mem;
use std::sync::LazyLock;

use parking_lot::Mutex;
use tracing::dispatcher::{self, DefaultGuard, Dispatch};
use tracing::field::{Field, Visit};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{Interest, NoSubscriber, Subscriber};
use tracing::{Event, Metadata};
use tracing_core::span::Current;

use super::run::{Inert, Run, Unpreempted};
use super::try_current;
use tumult_interpose as interpose;
use tumult_kernel::trace::{Log, LogFilter, LogFilterInternals as _, Mark, Trace};

/// Maximum number of characters recorded per event.
const EVENT_CHARS_MAX: usize = 4096;
/// Maximum number of open spans; further spans are not recorded.
const OPEN_SPANS_MAX: usize = 1 << 12;

/// The first ID of spans that no other subscriber knows. Those of other subscribers are lower.
const OWN_SPAN_IDS_FROM: u64 = u64::MAX << 32;

fn is_own(span: &Id) -> bool {
    span.into_u64() >= OWN_SPAN_IDS_FROM
}

/// Makes each `tracing` macro ask the subscriber of its own thread.
///
/// If all subscribers of the test program always want an event, its macro evaluates its arguments on each thread, even
/// on those without a subscriber. So a run could depend on tests that run at the same time.
pub(super) fn separate_threads() {
    static WANTS_NOTHING: LazyLock<Dispatch> = LazyLock::new(|| Dispatch::new(NoSubscriber::default()));
    LazyLock::force(&WANTS_NOTHING);
}

/// Records the events of a run until it is dropped.
#[derive(Debug)]
pub(super) struct Listening {
    dispatch: Dispatch,
    /// Applies to the run's own thread.
    _default: DefaultGuard,
}

impl Listening {
    /// Starts recording on the current thread, which must be in `run`, and on each thread that
    /// [joins](Run::listen_here).
    pub(super) fn begin(run: u16, filter: LogFilter) -> Self {
        let outer = dispatcher::get_default(Dispatch::clone);
        let spans = Mutex::new(Vec::with_capacity(OPEN_SPANS_MAX));
        let dispatch = Dispatch::new(Listener { run, filter, outer, spans });
        Self { _default: dispatcher::set_default(&dispatch), dispatch }
    }

    /// Records the current thread too, until it ends.
    pub(super) fn join(&self) {
        mem::forget(dispatcher::set_default(&self.dispatch));
    }
}

/// Tells `tracing` in another image which events the listener of this thread wants. Otherwise the filter of a subscriber that
/// the program installs would disable them.
pub(super) fn register_in_image() {
    let wanted = dispatcher::get_default(|it| it.downcast_ref::<Listener>().map(|it| (it.run, it.filter.clone())));
    if let Some((run, filter)) = wanted {
        mem::forget(Dispatch::new(Listener { run, filter, outer: Dispatch::none(), spans: Mutex::default() }));
    }
}

/// Stops recording. Clears the interest caches of the `tracing` macros, which otherwise would continue to query the
/// subscriber.
pub(super) fn end(listening: Option<Listening>) {
    if listening.is_some() {
        drop(listening);
        tracing::callsite::rebuild_interest_cache();
    }
}

/// Records the events that the filter selects, and forwards all events to the subscriber that was active before.
struct Listener {
    run: u16,
    filter: LogFilter,
    /// The subscriber of the thread that started the run.
    outer: Dispatch,
    spans: Mutex<Vec<OpenSpan>>,
}

/// An open span.
#[derive(Debug)]
struct OpenSpan {
    id: Id,
    /// The number of the span in the recording, from 0.
    number: u32,
    /// The number of handles to the span.
    handles: u32,
}

impl Listener {
    /// Returns the subscriber that the process has installed for itself, or that of the test.
    fn outer(&self) -> Dispatch {
        let programs = try_current().filter(|_| interpose::is_hosting()).and_then(|run| run.programs.borrow().clone());
        programs.and_then(|programs| programs.subscriber()).unwrap_or_else(|| self.outer.clone())
    }

    /// Returns whether there is no other subscriber. Then spans get IDs of this one. Otherwise they have the IDs of the
    /// other subscriber, which may look them up, and only spans that it selects are recorded.
    fn is_alone(&self) -> bool {
        self.outer().is::<NoSubscriber>()
    }

    fn keeps(&self, about: &Metadata<'_>) -> bool {
        (about.is_event() || self.is_alone()) && self.filter.keeps(about.target(), *about.level())
    }

    /// Formats an event with `record` and adds it to the recording with `put`.
    fn keep<T>(
        &self,
        about: &Metadata<'_>,
        record: impl FnOnce(&mut EventText),
        put: impl FnOnce(&mut Trace, &Log<'_>) -> Option<T>,
    ) -> Option<T> {
        let run = try_current().filter(|run| run.id == self.run && !run.is_inert())?;
        let mut said = run.event_text.take();
        said.clear();
        {
            let _without_effects = WithoutEffects::begin(run);
            record(&mut said);
        }
        said.finish(about);
        let mut kept = None;
        if let Ok(mut world) = run.world.try_borrow_mut() {
            let actor = world.actor();
            let target = if said.target.is_empty() { about.target() } else { &said.target };
            let log = Log {
                at: world.now(),
                after: 0,
                process: actor.map(|a| a.process.0),
                task: actor.and_then(|a| a.task).map(tumult_kernel::task::TaskId::index),
                level: *about.level(),
                target,
                text: &said.text,
                site: &said.site,
                mark: Mark::Event,
            };
            kept = put(&mut world.core.trace, &log);
        }
        run.event_text.set(said);
        kept
    }

    /// Closes one handle of a span. Returns whether it was the last one.
    fn close(&self, id: &Id) -> bool {
        let mut spans = self.spans.lock();
        let Some(at) = spans.iter().rposition(|span| span.id == *id) else { return false };
        spans[at].handles -= 1;
        if spans[at].handles > 0 {
            return false;
        }
        let OpenSpan { number, .. } = spans.swap_remove(at);
        drop(spans);
        if let Some(run) = try_current().filter(|run| run.id == self.run)
            && let Ok(mut world) = run.world.try_borrow_mut()
        {
            let now = world.now();
            world.core.trace.span_ends(number, now);
        }
        true
    }
}

impl Subscriber for Listener {
    fn register_callsite(&self, about: &'static Metadata<'static>) -> Interest {
        if self.keeps(about) { Interest::always() } else { Interest::sometimes() }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        // The maximum level of a subscriber of the test is considered separately. That of a process is unknown, as it is
        // installed later.
        (!interpose::is_hosting()).then(|| self.filter.most())
    }

    fn enabled(&self, about: &Metadata<'_>) -> bool {
        self.keeps(about) || (!self.is_alone() && self.outer().enabled(about))
    }

    fn event(&self, event: &Event<'_>) {
        if self.keeps(event.metadata()) {
            let put = |trace: &mut Trace, log: &Log<'_>| {
                trace.log(log);
                None::<()>
            };
            self.keep(event.metadata(), |said| event.record(said), put);
        }
        let outer = self.outer();
        if outer.enabled(event.metadata()) {
            outer.event(event);
        }
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let about = span.metadata();
        let keeps = self.filter.keeps(about.target(), *about.level()) && self.spans.lock().len() < OPEN_SPANS_MAX;
        let number = || self.keep(about, |said| span.record(said), Trace::span_begins);
        let number = keeps.then(number).flatten();
        // Numbers of recorded spans are unique. A span that is not recorded has no end in the recording.
        let id = if self.is_alone() {
            Id::from_u64(number.map_or(u64::MAX, |n| OWN_SPAN_IDS_FROM + u64::from(n)))
        } else {
            self.outer().new_span(span)
        };
        if let Some(number) = number {
            self.spans.lock().push(OpenSpan { id: id.clone(), number, handles: 1 });
        }
        id
    }

    fn record(&self, span: &Id, values: &Record<'_>) {
        if !is_own(span) {
            self.outer().record(span, values);
        }
    }

    fn record_follows_from(&self, span: &Id, follows: &Id) {
        if !is_own(span) && !is_own(follows) {
            self.outer().record_follows_from(span, follows);
        }
    }

    fn enter(&self, span: &Id) {
        if !is_own(span) {
            self.outer().enter(span);
        }
    }

    fn exit(&self, span: &Id) {
        if !is_own(span) {
            self.outer().exit(span);
        }
    }

    fn clone_span(&self, id: &Id) -> Id {
        if let Some(span) = self.spans.lock().iter_mut().rev().find(|span| span.id == *id) {
            span.handles += 1;
        }
        if is_own(id) { id.clone() } else { self.outer().clone_span(id) }
    }

    fn try_close(&self, id: Id) -> bool {
        let closed = self.close(&id);
        if is_own(&id) { closed } else { self.outer().try_close(id) }
    }

    fn current_span(&self) -> Current {
        self.outer().current_span()
    }
}

/// While this value exists, user code that formats fields has no effect on the run.
struct WithoutEffects<'a> {
    _unpreempted: Unpreempted<'a>,
    /// `None` on threads of unmodified programs, which may have to wait for another thread. They draw nothing unless
    /// they ask for random numbers.
    _inert: Option<Inert<'a>>,
}

impl<'a> WithoutEffects<'a> {
    fn begin(run: &'a Run) -> Self {
        let inert = (!interpose::is_hosting()).then(|| run.inert());
        Self { _unpreempted: run.unpreempted(), _inert: inert }
    }
}

/// The text of an event, while it is formatted.
#[derive(Debug, Default)]
pub(super) struct EventText {
    /// The message. The fields are appended at the end.
    text: String,
    fields: String,
    /// The target of an event from the crate `log`.
    target: String,
    file: String,
    line: u64,
    site: String,
}

impl EventText {
    fn clear(&mut self) {
        for part in [&mut self.text, &mut self.fields, &mut self.target, &mut self.file, &mut self.site] {
            part.clear();
        }
        self.line = 0;
    }

    /// Joins message and fields into one text.
    fn finish(&mut self, about: &Metadata<'_>) {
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
