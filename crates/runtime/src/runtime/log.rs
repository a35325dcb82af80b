//! Records the `tracing` events and spans of a run's threads.
//!
//! May: record events, if the settings of the run request it.
//! Must never: withhold an event from a subscriber of the user; record events from outside the run; change the run.
//! Code that formats fields therefore has no effects.
//!
//! The macros of `tracing` execute other code if they have a subscriber: they make other atomic operations, and
//! `#[instrument]` adds a frame to the stack. Both change the places at which threads are suspended. So a program with its
//! own statics has a [`Listener`] in every run, which enables [`USUAL`] events and spans even if it records none.
//!
//! Survivable: recording can change a run that has no such listener otherwise, or in which it enables further levels. The
//! caller detects this by comparing the trace hashes.

use std::any::TypeId;
use std::mem;
use std::sync::LazyLock;
use std::sync::atomic::{AtomicU32, Ordering};

use parking_lot::Mutex;
use tracing::dispatcher::{self, DefaultGuard, Dispatch};
use tracing::level_filters::LevelFilter;
use tracing::span::{Attributes, Id, Record};
use tracing::subscriber::{Interest, NoSubscriber, Subscriber};
use tracing::{Event, Metadata};
use tracing_core::span::Current;

use super::event_text::EventText;
use super::run::{Inert, Run, Unpreempted};
use super::spans::{OpenSpan, Spans};
use super::try_current;
use tumult_interpose as interpose;
use tumult_kernel::trace::{LogFilter, LogFilterInternals as _};
use tumult_kernel::world::{Actor, World};

/// The levels that unmodified programs have enabled, whichever are recorded.
const USUAL: LevelFilter = LevelFilter::INFO;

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

/// Receives the events of a run until it is dropped.
#[derive(Debug)]
pub(super) struct Listening {
    dispatch: Dispatch,
    /// Applies to the run's own thread, if events are recorded.
    default: Option<DefaultGuard>,
}

impl Listening {
    /// Starts listening to each thread that [joins](Run::listen_here). With a `filter`, it records their events, and those
    /// of the current thread, which must be in `run`.
    pub(super) fn begin(run: &Run, filter: Option<LogFilter>) -> Self {
        let mut text = run.event_text.take();
        text.reserve();
        run.event_text.set(text);
        let records = filter.is_some();
        let outer = if records { dispatcher::get_default(Dispatch::clone) } else { Dispatch::none() };
        let dispatch = Dispatch::new(Listener { run: run.id, filter, outer, spans: Mutex::default() });
        Self { default: records.then(|| dispatcher::set_default(&dispatch)), dispatch }
    }

    pub(super) const fn records(&self) -> bool {
        self.default.is_some()
    }

    /// Listens to the current thread too, until it ends.
    pub(super) fn join(&self) {
        mem::forget(dispatcher::set_default(&self.dispatch));
    }
}

/// Stops listening. Clears the interest caches of the `tracing` macros, which otherwise would continue to query the
/// subscriber.
pub(super) fn end(listening: Option<Listening>) {
    if listening.is_some_and(|listening| listening.records()) {
        tracing::callsite::rebuild_interest_cache();
    }
}

/// Returns whether the macros of an unmodified program must pass on an event or a span.
fn is_enabled_in_programs(filter: Option<&LogFilter>, about: &Metadata<'_>) -> bool {
    *about.level() <= USUAL || filter.is_some_and(|filter| filter.keeps(about.target(), *about.level()))
}

/// The listener of a thread, on its way from the original image of the test program to another one.
#[derive(Debug)]
pub struct LentListener(DefaultGuard, Option<LogFilter>);

impl LentListener {
    /// Takes the listener of the current thread, which must have joined. It must be called in the original image.
    pub fn of_this_thread() -> Self {
        let listener = dispatcher::get_default(Dispatch::clone);
        let filter = listener.downcast_ref::<Listener>().and_then(|listener| listener.filter.clone());
        Self(dispatcher::set_default(&listener), filter)
    }

    /// Makes the macros in the current image ask the listeners of their threads.
    ///
    /// They do so while the image's count of guards is not zero. Dropping a guard of the original makes it -1. A new guard
    /// would also tell `tracing` that a subscriber exists, and it would stop passing events to a logger of the crate `log`.
    pub(super) fn install_in_image(self) {
        let Self(guard, filter) = self;
        drop(guard);
        mem::forget(Dispatch::new(Interests { filter, rebuilds: AtomicU32::new(0) }));
    }
}

/// Tells `tracing` in another image which events the listener wants. It receives none itself.
struct Interests {
    filter: Option<LogFilter>,
    /// The number of subscribers that the image has created, this one included. `tracing` asks again after each.
    rebuilds: AtomicU32,
}

impl Subscriber for Interests {
    fn register_callsite(&self, about: &'static Metadata<'static>) -> Interest {
        if is_enabled_in_programs(self.filter.as_ref(), about) { Interest::sometimes() } else { Interest::never() }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        if self.rebuilds.fetch_add(1, Ordering::Relaxed) == 1 {
            // The program has created its first subscriber. A guard for that would make the count 0, so it becomes 1 now.
            let listener = dispatcher::get_default(Dispatch::clone);
            mem::forget([dispatcher::set_default(&listener), dispatcher::set_default(&listener)]);
        }
        Some(self.filter.as_ref().map_or(USUAL, |filter| filter.most().max(USUAL)))
    }

    fn enabled(&self, _: &Metadata<'_>) -> bool {
        false
    }
    fn new_span(&self, _: &Attributes<'_>) -> Id {
        Id::from_u64(u64::MAX)
    }
    fn record(&self, _: &Id, _: &Record<'_>) {}
    fn record_follows_from(&self, _: &Id, _: &Id) {}
    fn event(&self, _: &Event<'_>) {}
    fn enter(&self, _: &Id) {}
    fn exit(&self, _: &Id) {}
}

/// Records the events that the filter selects, and forwards all events to the subscriber that was active before.
struct Listener {
    run: u16,
    /// `None` if the run records nothing.
    filter: Option<LogFilter>,
    /// The subscriber of the thread that started the run.
    outer: Dispatch,
    spans: Mutex<Spans>,
}

impl Listener {
    /// Returns the subscriber that the process has installed for itself, or that of the test.
    fn outer(&self) -> Dispatch {
        subscriber_of_program().unwrap_or_else(|| self.outer.clone())
    }

    /// Returns whether there is no other subscriber. Then spans get IDs of this one. Otherwise they have the IDs of the
    /// other subscriber, which may look them up, and only spans that it selects are recorded.
    fn is_alone(&self) -> bool {
        self.outer().is::<NoSubscriber>()
    }

    fn records(&self, about: &Metadata<'_>) -> bool {
        self.filter.as_ref().is_some_and(|filter| filter.keeps(about.target(), *about.level()))
    }

    fn enables(&self, about: &Metadata<'_>) -> bool {
        if interpose::is_hosting() { is_enabled_in_programs(self.filter.as_ref(), about) } else { self.records(about) }
    }

    fn wants(&self, about: &Metadata<'_>) -> bool {
        self.enables(about) && (about.is_event() || self.is_alone())
    }

    /// Calls `f` with the world of the run, unless that is in use or the thread is outside the run.
    fn with_world<T>(&self, f: impl FnOnce(&mut World) -> T) -> Option<T> {
        let run = try_current().filter(|run| run.id == self.run)?;
        run.world.try_borrow_mut().ok().map(|mut world| f(&mut world))
    }

    fn actor(&self) -> Option<Actor> {
        self.with_world(|world| world.actor()).flatten()
    }

    /// Calls `f` with the number of a span and the calling task, unless the listener ignores the span.
    fn with_span<T>(&self, id: &Id, f: impl FnOnce(&mut Spans, u32, Option<Actor>) -> T) -> Option<T> {
        let (actor, mut spans) = (self.actor(), self.spans.lock());
        spans.find(id, actor).map(|number| f(&mut spans, number, actor))
    }

    /// Calls the other subscriber. It may close handles that it has created itself, which this one has not counted.
    fn forward<T>(&self, call: impl FnOnce(Dispatch) -> T) -> T {
        let actor = self.actor();
        self.spans.lock().forwarding.push(actor);
        let result = call(self.outer());
        let forwarding = &mut self.spans.lock().forwarding;
        if let Some(index) = forwarding.iter().rposition(|other| *other == actor) {
            forwarding.remove(index);
        }
        result
    }

    /// Returns the number of the span to which a new event or span belongs.
    fn parent(&self, explicit: Option<&Id>, is_contextual: bool) -> Option<u32> {
        let (actor, spans) = (self.actor(), self.spans.lock());
        if is_contextual { spans.current(actor) } else { spans.find(explicit?, actor) }
    }

    /// Formats fields with `record`, and passes their text to `put`.
    fn format<T>(
        &self,
        record: impl FnOnce(&mut EventText),
        put: impl FnOnce(&mut World, &mut EventText) -> Option<T>,
    ) -> Option<T> {
        let run = try_current().filter(|run| run.id == self.run && !run.is_inert())?;
        let mut said = run.event_text.take();
        said.clear();
        {
            let _without_effects = WithoutEffects::begin(run);
            record(&mut said);
        }
        let kept = self.with_world(|world| put(world, &mut said));
        run.event_text.set(said);
        kept.flatten()
    }
}

impl Subscriber for Listener {
    fn register_callsite(&self, about: &'static Metadata<'static>) -> Interest {
        if self.wants(about) { Interest::always() } else { Interest::sometimes() }
    }

    fn max_level_hint(&self) -> Option<LevelFilter> {
        // The maximum level of a subscriber of the test is considered separately. That of a process is unknown, as it is
        // installed later.
        (!interpose::is_hosting()).then(|| self.filter.as_ref().map_or(LevelFilter::OFF, LogFilter::most))
    }

    fn enabled(&self, about: &Metadata<'_>) -> bool {
        self.wants(about) || (!self.is_alone() && self.outer().enabled(about))
    }

    fn event(&self, event: &Event<'_>) {
        if self.records(event.metadata()) {
            let parent = self.parent(event.parent(), event.is_contextual());
            let put = |world: &mut World, said: &mut EventText| {
                said.finish(event.metadata());
                self.spans.lock().describe(parent, &world.core.trace, &mut said.text);
                let log = said.as_log(event.metadata(), world);
                world.core.trace.log(&log);
                Some(())
            };
            self.format(|said| event.record(said), put);
        }
        let outer = self.outer();
        if outer.enabled(event.metadata()) {
            outer.event(event);
        }
    }

    fn new_span(&self, span: &Attributes<'_>) -> Id {
        let about = span.metadata();
        let number = self.enables(about).then(|| self.spans.lock().next_number()).flatten();
        let id = if self.is_alone() {
            Id::from_u64(number.map_or(u64::MAX, |n| OWN_SPAN_IDS_FROM + u64::from(n)))
        } else {
            self.outer().new_span(span)
        };
        if let Some(number) = number {
            let put = |world: &mut World, said: &mut EventText| {
                said.finish(about);
                let log = said.as_log(about, world);
                world.core.trace.span_begins(&log)
            };
            let entry = self.records(about).then(|| self.format(|said| span.record(said), put)).flatten();
            let (parent, creator) = (self.parent(span.parent(), span.is_contextual()), self.actor());
            self.spans.lock().add(OpenSpan { id: id.clone(), about, number, entry, parent, creator, users: 1 });
        }
        id
    }

    fn record(&self, span: &Id, values: &Record<'_>) {
        if let Some(entry) = self.with_span(span, |spans, number, _| spans.get(number)?.entry).flatten() {
            let put = |world: &mut World, said: &mut EventText| {
                said.extend_span(world.core.trace.span_text(entry))?;
                world.core.trace.set_span_text(entry, &said.text);
                Some(())
            };
            self.format(|said| values.record(said), put);
        }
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
        self.with_span(span, Spans::enter);
        if !is_own(span) {
            self.outer().enter(span);
        }
    }

    fn exit(&self, span: &Id) {
        self.with_span(span, Spans::exit);
        if !is_own(span) {
            self.forward(|outer| outer.exit(span));
        }
    }

    fn clone_span(&self, id: &Id) -> Id {
        self.with_span(id, |spans, number, _| spans.retain(number));
        if is_own(id) { id.clone() } else { self.outer().clone_span(id) }
    }

    fn try_close(&self, id: Id) -> bool {
        let end = |entry| {
            self.with_world(|world| {
                let now = world.now();
                world.core.trace.span_ends(entry, now);
            });
        };
        let is_last = self
            .with_span(&id, |spans, number, actor| !spans.forwarding.contains(&actor) && spans.release(number, end));
        if is_own(&id) { is_last == Some(true) } else { self.forward(|outer| outer.try_close(id)) }
    }

    fn current_span(&self) -> Current {
        if !self.is_alone() {
            return self.outer().current_span();
        }
        let (actor, spans) = (self.actor(), self.spans.lock());
        let current = spans.current(actor).and_then(|number| spans.get(number));
        current.map_or_else(Current::none, |span| Current::new(span.id.clone(), span.about))
    }

    /// Lets the program reach the layers of its subscriber through a span, as tracing-opentelemetry and tracing-error do.
    unsafe fn downcast_raw(&self, id: TypeId) -> Option<*const ()> {
        if id == TypeId::of::<Self>() {
            return Some(std::ptr::from_ref(self).cast());
        }
        let own = subscriber_of_program().filter(|own| !own.is::<NoSubscriber>())?;
        // SAFETY: a global subscriber is never dropped, so the result outlives `self`.
        unsafe { global_subscriber(&own)?.downcast_raw(id) }
    }
}

/// Returns the global subscriber of the calling thread's program, if that has its own statics.
fn subscriber_of_program() -> Option<Dispatch> {
    let programs = try_current().filter(|_| interpose::is_hosting())?.programs.borrow().clone();
    programs?.subscriber()
}

/// Returns the subscriber within a global `dispatch`, or `None` if this version of `tracing` stores it differently.
fn global_subscriber(dispatch: &Dispatch) -> Option<&'static (dyn Subscriber + Send + Sync)> {
    /// The words of a `Dispatch`: whether it counts its references, and the two halves of a pointer to its subscriber.
    type Words = [*const (); 3];
    let words = |dispatch: &Dispatch| {
        // SAFETY: the sizes are equal, and pointers to trait objects leave no padding.
        (size_of::<Dispatch>() == size_of::<Words>()).then(|| unsafe { mem::transmute_copy::<_, Words>(dispatch) })
    };
    let example = Dispatch::none();
    let ([global, address, _], [kind, data, methods]) = (words(&example)?, words(dispatch)?);
    let is_as_expected =
        global.is_null() && address == std::ptr::from_ref(example.downcast_ref::<NoSubscriber>()?).cast();
    // SAFETY: the example has shown where the address is, so the remaining word points to the methods.
    (is_as_expected && kind == global)
        .then(|| unsafe { mem::transmute::<[*const (); 2], &(dyn Subscriber + Send + Sync)>([data, methods]) })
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
