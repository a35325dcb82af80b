//! A minimal network for TCP tests: it carries segments, runs timers and records which tasks are woken.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::time::Duration;

use super::super::{End, ListenerId, Outgoing, Segment, Side, StreamId, Tcp, TcpConfig};
use crate::core::Core;
use crate::net::{LocalAddress, Scope};
use crate::task::{Schedule, SetId, TaskId, Waiter};
use crate::time::Pending;
use tumult_base::{Key, ProcessId, Seed, Time};

pub(super) const CLIENT: ProcessId = ProcessId(0);
pub(super) const SERVER: ProcessId = ProcessId(1);
pub(super) const PORT: u16 = 80;
/// The default latency of a segment.
pub(super) const LATENCY: Duration = Duration::from_millis(1);
/// The number of tasks that can wait.
pub(super) const TASKS: u32 = 16;

pub(super) const fn ms(n: u64) -> Duration {
    Duration::from_millis(n)
}

/// An event in the queue.
#[derive(Clone, Copy, Debug)]
enum Event {
    Segment(Outgoing),
    Timer(u32),
    Task(u64),
}

/// Decides the fate of a segment: the latency of each copy. An empty list drops the segment. It can also split it.
pub(crate) type RuleOutcome = Box<dyn FnMut(Time, &mut Segment) -> Vec<Duration>>;

/// The result of processing one event.
pub(super) enum Step {
    /// No events are left.
    Over,
    /// This task was woken.
    Call(u64),
    Done,
}

pub(super) struct Wire {
    pub(super) tcp: Tcp,
    pub(super) core: Core,
    /// An interest for each task, which shows when the task is woken.
    tasks: SetId,
    queue: BTreeMap<(Time, u64), Event>,
    events: u64,
    pub(super) fate: RuleOutcome,
    /// All sent segments, with the time.
    pub(super) log: Vec<(Time, Segment)>,
    pub(super) down: BTreeSet<ProcessId>,
    /// The largest number of events that were in the queue at once.
    pub(super) most: usize,
}

pub(super) fn waiter(task: u64) -> Waiter {
    Waiter::Task(TaskId::interest(task as u32, 0))
}

impl Wire {
    pub(super) fn new(config: TcpConfig) -> Self {
        let (mut tcp, mut core) = (Tcp::default(), Core::new(Schedule::Fifo, &Key::root(Seed(1)), false));
        tcp.common.config = config;
        let tasks = core.tasks.interests.open();
        (0..TASKS).for_each(|task| _ = core.tasks.interests.add(tasks, task));
        Self {
            tcp,
            core,
            tasks,
            queue: BTreeMap::new(),
            events: 0,
            fate: Box::new(|_, _| vec![LATENCY]),
            log: vec![],
            down: BTreeSet::new(),
            most: 0,
        }
    }

    fn push(&mut self, at: Time, event: Event) {
        self.events += 1;
        self.queue.insert((at, self.events), event);
        self.most = self.most.max(self.queue.len());
    }

    /// Schedules a task.
    pub(super) fn call(&mut self, task: u64, at: Time) {
        self.push(at, Event::Task(task));
    }

    /// Calls TCP, and then queues the timers, wakes and segments of the call.
    pub(super) fn act<R>(&mut self, call: impl FnOnce(&mut Tcp, &mut Core) -> R) -> R {
        let (result, now) = (call(&mut self.tcp, &mut self.core), self.core.now);
        while let Some(timer) = self.core.take_due(Time::MAX) {
            let Pending::Stream(end) = timer.what else { unreachable!() };
            assert!(timer.at >= now && timer.at < Time::MAX, "a timer for {} at {now}", timer.at);
            self.push(timer.at, Event::Timer(end));
        }
        while let Some(task) = self.core.tasks.interests.next(self.tasks) {
            self.call(task.into(), now);
        }
        for mut o in std::mem::take(&mut self.tcp.common.outgoing) {
            self.log.push((now, o.segment));
            for after in (self.fate)(now, &mut o.segment) {
                self.push(now + after, Event::Segment(o));
            }
        }
        result
    }

    /// Makes a call on a stream that a program holds.
    pub(super) fn on<R>(&mut self, id: StreamId, call: impl FnOnce(&mut Side<'_>) -> R) -> R {
        self.act(|tcp, core| tcp.visit_owned(core, id, call)).expect("a program holds the stream")
    }

    /// Processes the next event.
    pub(super) fn step(&mut self) -> Step {
        let Some(((at, _), event)) = self.queue.pop_first() else { return Step::Over };
        self.core.now = at;
        match event {
            Event::Timer(end) => self.act(|tcp, core| tcp.timer(core, end)),
            Event::Segment(o) if self.down.contains(&o.to.0) => {}
            Event::Segment(Outgoing { segment: s, .. }) => {
                for piece in (s.split > 0).then(|| s.first()).into_iter().chain([s.rest()]) {
                    self.act(|tcp, core| tcp.arrive(core, &piece, &[]));
                }
            }
            Event::Task(task) => return Step::Call(task),
        }
        Step::Done
    }

    /// Processes all events up to `until`, and returns the tasks that were woken.
    pub(super) fn run(&mut self, until: Duration) -> Vec<u64> {
        let (until, mut woken) = (Time::ZERO + until, vec![]);
        while self.queue.first_key_value().is_some_and(|(k, _)| k.0 <= until) {
            if let Step::Call(task) = self.step() {
                woken.push(task);
            }
        }
        self.core.now = self.core.now.max(until);
        woken
    }

    // ---- shorthands for tests

    pub(super) fn listen(&mut self, backlog: usize) -> ListenerId {
        self.tcp.listen(SERVER, (PORT, Scope::Any), backlog, (true, None), self.core.now).unwrap().0
    }

    pub(super) fn connect(&mut self) -> StreamId {
        let (from, to) = ((CLIENT, LocalAddress::EXTERNAL, 0), (SERVER, LocalAddress::EXTERNAL, PORT));
        self.act(|tcp, core| tcp.connect(core, from, to, true, crate::net::tcp::Sizes::default())).unwrap()
    }

    pub(super) fn accept(&mut self, listener: ListenerId, task: u64) -> Option<StreamId> {
        self.act(|tcp, core| tcp.accept(core, listener, || waiter(task))).unwrap()
    }

    /// Opens a connection, waits 10 ms, and returns both ends and the listener.
    pub(super) fn pair(&mut self) -> (StreamId, StreamId, ListenerId) {
        let listener = self.listen(8);
        let client = self.connect();
        self.run(self.core.now.since_start() + ms(10));
        self.log.clear();
        (client, self.accept(listener, 1).unwrap(), listener)
    }

    pub(super) fn write(&mut self, id: StreamId, data: &[u8]) -> Option<usize> {
        self.on(id, |s| s.write(data, || waiter(1))).unwrap()
    }

    pub(super) fn read(&mut self, id: StreamId, most: usize) -> io::Result<Option<Vec<u8>>> {
        let mut buffer = vec![0; most];
        Ok(self.on(id, |s| s.read(&mut buffer, || waiter(2)))?.map(|n| buffer[..n].to_vec()))
    }

    pub(super) fn close(&mut self, id: StreamId) {
        self.on(id, |s| s.close());
    }

    /// Returns both ends of the first connection.
    pub(super) fn ends(&self) -> &[End; 2] {
        &self.tcp.connections[0]
    }

    /// Returns whether a socket without `SO_REUSEADDR` can bind a port.
    pub(super) fn is_free(&mut self, process: ProcessId, port: u16) -> bool {
        self.tcp.common.ports.select(process, (port, Scope::Any), (false, None), self.core.now).is_ok()
    }

    /// Drops the segments for which `lost` returns `true`, from now on.
    pub(super) fn lose(&mut self, mut lost: impl FnMut(&Segment) -> bool + 'static) {
        self.fate = Box::new(move |_, s| if lost(s) { vec![] } else { vec![LATENCY] });
    }

    /// Returns when the segments that match `which` were sent, in milliseconds.
    pub(super) fn sent(&self, which: impl Fn(&Segment) -> bool) -> Vec<u128> {
        self.log.iter().filter(|(_, s)| which(s)).map(|(at, _)| at.since_start().as_millis()).collect()
    }
}
