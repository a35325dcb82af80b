//! [`Director`]: the process that follows the script of a race.

use std::cell::Cell;
use std::io;
use std::net::Ipv4Addr;
use std::rc::Rc;
use std::time::Duration;

use super::{Course, DIRECTOR, Ending, Hold, Observation, Order, RawRequest, Script, Side, Stage, Work};
use crate::data::{Dumps, INSPECTOR, Scope};
use crate::process::ProcessFunction as _;
use crate::requests::{Exchange, Route};
use tumult_base::{Effect, ProcessId, Time};
use tumult_kernel::process::{Exit, State};
use tumult_runtime::net::TcpStream;
use tumult_runtime::runtime::{Cause, current, with};
use tumult_runtime::task::spawn_in;
use tumult_runtime::time::{sleep, timeout};

/// The interval at which it looks at the two sides.
const POLL: Duration = Duration::from_millis(2);
/// The time for the rest of a reply, and for the work that directly follows it.
const AFTERMATH: Duration = Duration::from_millis(20);
/// A side is stuck after this time. It allows for the detection of a deadlock, and for several retries.
const STUCK_AFTER: Duration = Duration::from_secs(15);
/// A varied run moves the clocks this far, so that even rounded timestamps change.
const SHIFT: Duration = Duration::from_millis(1_237);

pub(super) struct Director {
    stage: Rc<Stage>,
    script: Script,
    course: Course,
    /// Number of the child processes that have failed before the race.
    earlier_failures: usize,
}

/// A side that is under way.
enum Pending {
    /// The index of its request, once that is sent.
    Request(Rc<Cell<Option<usize>>>),
    /// A process, and the time at which it counts as started if it never exits.
    Start(ProcessId, Option<Time>),
    /// A worker, its side, and the time at which its work counts as done.
    Background(ProcessId, Side, Time),
}

impl Director {
    /// Holds the exchange that has just been written, and starts the process.
    pub(super) fn start(stage: &Rc<Stage>, script: Script) {
        stage.set_hold(script.hold(), true);
        let earlier_failures =
            with(|world| world.net.tcp.common.tap.as_ref().map_or(0, |tap| tap.accesses.failures.len()));
        let director = Self { stage: Rc::clone(stage), script, course: Course::default(), earlier_failures };
        director.hold_client(true);
        stage.extras.start(DIRECTOR, director.run().into_factory(drop));
    }

    /// Keeps the reply from the client of the held request, which could otherwise end the run.
    fn hold_client(&self, is_on: bool) {
        if let Work::Request(_) = self.script.party(Side::Held).work {
            self.stage.set_hold((self.script.start, Hold::Reply), is_on);
        }
    }

    async fn run(mut self) {
        if self.script.is_observed {
            // They would time out while their requests wait.
            self.affect_clients(Effect::Pause);
            current().executables.borrow_mut().test.may_fail = true;
        }
        match self.script.order.clone() {
            Order::Overlap(..) => self.overlap().await,
            Order::Delay(.., duration, end) => {
                sleep(duration).await;
                self.in_series(&[Side::Held]).await;
                sleep(end.saturating_since(now())).await;
            }
            Order::Serial(sides) => self.in_series(&sides).await,
            Order::Varied(sides) => {
                vary();
                self.in_series(&sides).await;
            }
        }
        self.course.ended_at = now();
        self.stage.record.borrow_mut().course = Some(self.course.clone());
        self.stage.record.borrow().twin.inspect(|twin| _ = with(|world| world.end(ProcessId(*twin), Exit::Killed)));
        if self.script.is_observed {
            let observation = self.observe().await;
            self.stage.record.borrow_mut().observation = Some(observation);
            current().fail(Cause::Undecided { what: "the run has ended with its race".into() }, None);
        } else {
            self.hold_client(false);
            self.stage.end_race();
        }
    }

    /// Applies an `effect` to the clients that have no part in the race. A client may also be a side, or its own server.
    fn affect_clients(&self, effect: fn(ProcessId) -> Effect) {
        let is_side = |client: u32| {
            let mut work = self.script.parties.iter().map(|party| &party.work);
            work.any(|it| matches!(it, Work::Background(process) | Work::Start { process, .. } if *process == client))
        };
        let entrances = &self.stage.staging.borrow().entrances;
        for Route { sender, .. } in entrances {
            if !is_side(*sender) && entrances.iter().all(|other| other.receiver != *sender) {
                with(|world| world.apply(&effect(ProcessId(*sender))));
            }
        }
    }

    async fn overlap(&mut self) {
        let (since, patience, rival) = (now(), self.patience(Side::Rival), self.begin(Side::Rival));
        if self.script.is_simultaneous() {
            self.release_with(&rival, patience).await;
        } else {
            self.course.has_waited = self.wait_during_hold(&rival, patience).await == Ending::Stuck;
        }
        self.course.overlap = self.script.hold().0 + 1..self.count_exchanges();
        self.course.held_for = now() - since;
        self.in_series(&[Side::Held]).await;
        let may_be_blocked = self.script.is_observed && self.course.has_waited && matches!(rival, Pending::Request(_));
        if may_be_blocked && self.wait_for(&rival, patience).await == Ending::Stuck {
            // A server with one thread may have accepted a paused client, and wait for its request.
            self.affect_clients(Effect::ResetStreams);
        }
        if let Pending::Start(_, Some(_)) = rival {
            // A server that has waited for a lock makes the rest of its start only now.
            sleep(patience).await;
        }
        self.course.endings[Side::Rival as usize] = self.wait_for(&rival, patience + STUCK_AFTER).await;
    }

    /// Releases the request of the `rival` once it has reached its server. The held one must follow at this instant.
    async fn release_with(&self, rival: &Pending, limit: Duration) {
        let Pending::Request(index) = rival else { unreachable!("both sides are requests") };
        self.wait_until(limit, || index.get().is_some()).await;
        index.get().inspect(|index| self.stage.set_hold((*index, Hold::Request), false));
    }

    /// Waits for the `rival`. A thread that is held at a file may have a lock, for which others wait only a short time.
    async fn wait_during_hold(&self, rival: &Pending, limit: Duration) -> Ending {
        let conflicts = || with(|world| world.net.tcp.common.tap.as_ref().map(|tap| tap.accesses.conflicts));
        let is_at_file = self.stage.with_log(|log| log.exchanges[self.script.hold().0].access.is_some());
        let before = conflicts();
        self.wait_until(limit, || self.ending(rival) != Ending::Stuck || is_at_file && conflicts() != before).await;
        self.ending(rival)
    }

    async fn in_series(&mut self, sides: &[Side]) {
        for side in sides {
            let pending = self.begin(*side);
            self.course.endings[*side as usize] = self.wait_for(&pending, self.patience(*side) + STUCK_AFTER).await;
        }
    }

    /// Returns the time that a side needs. A second instance must also get as far as its first call.
    fn patience(&self, side: Side) -> Duration {
        let party = self.script.party(side);
        let (Work::Start { process, .. }, Side::Rival) = (&party.work, side) else { return party.patience };
        party.patience + self.script.from.saturating_since(with(|world| world.processes.get(ProcessId(*process)).since))
    }

    fn begin(&self, side: Side) -> Pending {
        if side == Side::Held {
            self.stage.set_hold(self.script.hold(), false);
        }
        let end = now() + self.patience(side);
        match (&self.script.party(side).work, side) {
            (Work::Request(_), Side::Held) => Pending::Request(Rc::new(Some(self.script.start).into())),
            (Work::Request(request), Side::Rival) => self.send(request, self.script.is_simultaneous()),
            (Work::Start { process, exits }, Side::Held) => {
                Pending::Start(ProcessId(*process), (!exits).then_some(end))
            }
            (Work::Start { process, exits }, Side::Rival) => {
                let twin = self.stage.extras.start_twin(ProcessId(*process));
                self.stage.record.borrow_mut().twin = Some(twin.0);
                Pending::Start(twin, (!exits).then_some(end))
            }
            (Work::Background(process), _) => Pending::Background(ProcessId(*process), side, end),
        }
    }

    /// Sends a request on a new connection. One that has stayed within its machine must come from there.
    fn send(&self, RawRequest { route, bytes }: &RawRequest, is_held: bool) -> Pending {
        let own = with(|world| world.living_actor()).expect("the director is running");
        let route = Route { sender: if route.sender == route.receiver { route.sender } else { own.0 }, ..*route };
        let (stage, bytes, index) = (Rc::clone(&self.stage), bytes.clone(), Rc::new(Cell::new(None)));
        stage.with_log(|log| log.kept.insert(route));
        let pending = Pending::Request(Rc::clone(&index));
        // After an error, the request has no reply in the log.
        let task = async move { drop(exchange(&stage, route, &bytes, &index, is_held).await) };
        spawn_in(current(), ProcessId(route.sender), "copy", None, Box::pin(task));
        pending
    }

    async fn wait_for(&self, pending: &Pending, limit: Duration) -> Ending {
        self.wait_until(limit, || self.ending(pending) != Ending::Stuck).await;
        self.ending(pending)
    }

    async fn wait_until(&self, limit: Duration, is_over: impl Fn() -> bool) {
        let deadline = now() + limit;
        while !is_over() && now() < deadline {
            sleep(POLL).await;
        }
        sleep(AFTERMATH).await;
    }

    /// Returns the ending of a side if nothing more happens.
    fn ending(&self, pending: &Pending) -> Ending {
        let by_time = |end: Option<Time>| end.filter(|end| now() >= *end).map_or(Ending::Stuck, |_| Ending::Nothing);
        match pending {
            Pending::Request(index) => {
                let reply = self.stage.with_log(|log| Some(log.exchanges[index.get()?].reply.as_ref()?.bytes.clone()));
                reply.map_or(Ending::Stuck, Ending::Reply)
            }
            Pending::Start(process, end) => {
                exit_of(*process).unwrap_or_else(|| by_time(end.filter(|_| !self.lags_behind(*process))))
            }
            Pending::Background(process, side, end) => {
                exit_of(*process).or_else(|| self.exit_of_child(*process, *side)).unwrap_or_else(|| by_time(Some(*end)))
            }
        }
    }

    /// Returns the ending of a side that is a child process of its machine, and has failed since the race began.
    fn exit_of_child(&self, machine: ProcessId, side: Side) -> Option<Ending> {
        let new =
            with(|world| Some(world.net.tcp.common.tap.as_ref()?.accesses.failures[self.earlier_failures..].to_vec()))?;
        self.stage.with_log(|log| {
            let pid_of = |call: &Exchange| call.pid().filter(|_| call.sender == machine.0);
            let earlier = &log.exchanges[..=self.script.start];
            // A process that has used no file before is only a command of a worker.
            let is_side = |pid: i32| {
                (earlier.last().and_then(pid_of) == Some(pid)) == (side == Side::Held)
                    && earlier.iter().any(|call| pid_of(call) == Some(pid))
            };
            new.iter().find(|(own, pid, _)| *own == machine && is_side(*pid)).map(|(.., code)| Ending::Exit(*code))
        })
    }

    /// Returns whether an instance listens on no port yet, although the other one does.
    fn lags_behind(&self, instance: ProcessId) -> bool {
        let Work::Start { process: original, .. } = self.script.party(Side::Held).work else { return false };
        let listens = |process| with(|world| world.net.tcp.common.ports.listening(ProcessId(process)).next().is_some());
        !listens(instance.0) && self.stage.record.borrow().twin.into_iter().chain([original]).any(listens)
    }

    /// Reads the state. All orders do that at the same time if they can, so that periodic work has run equally often.
    async fn observe(&self) -> Observation {
        let Script { from, parties: [held, rival], order, settle, probes, .. } = &self.script;
        let shift = if matches!(order, Order::Varied(_)) { SHIFT } else { Duration::ZERO };
        sleep((*from + 2 * (held.patience + rival.patience)).saturating_since(now()) + *settle + shift).await;
        let (exchanges, dumps, mut replies) = (self.count_exchanges(), self.read_servers().await, vec![]);
        for probe in probes {
            let Work::Request(request) = &probe.work else { unreachable!("a probe is a request") };
            // A read can be much slower than usual once its data is gone.
            replies.push(self.wait_for(&self.send(request, false), probe.patience + STUCK_AFTER).await);
        }
        Observation { exchanges, dumps, probes: replies }
    }

    async fn read_servers(&self) -> Dumps {
        let extras = &self.stage.extras;
        let mut dumps = extras.readers.read_disks(current(), |_| true, Scope::Rows);
        let Some((program, result)) = extras.readers.program(|_| true, Scope::Rows) else { return dumps };
        extras.start(INSPECTOR, program);
        // The time limit of the run ends this loop.
        loop {
            sleep(POLL).await;
            if let Some(of_servers) = result.take() {
                dumps.extend(of_servers);
                return dumps;
            }
        }
    }

    fn count_exchanges(&self) -> usize {
        self.stage.with_log(|log| log.exchanges.len())
    }
}

/// Sends a request, notes its `index` in the log, and keeps reading so that the server can send the whole reply.
async fn exchange(
    stage: &Rc<Stage>,
    route: Route,
    bytes: &[u8],
    index: &Cell<Option<usize>>,
    is_held: bool,
) -> io::Result<()> {
    let mut stream = if route.sender == route.receiver {
        TcpStream::connect((Ipv4Addr::LOCALHOST, route.port)).await?
    } else {
        TcpStream::connect((ProcessId(route.receiver), route.port)).await?
    };
    stage.is_sending.set(route.sender == route.receiver);
    let written = stream.write_all(bytes).await;
    stage.update();
    stage.is_sending.set(false);
    written?;
    index.set(stage.with_log(|log| log.exchanges.iter().rposition(|it| it.route() == route)));
    index.get().filter(|_| is_held).inspect(|index| stage.set_hold((*index, Hold::Request), true));
    // A server with one thread would wait for a further request on this connection.
    let mut buffer = [0; 4096];
    stream.readable().await?;
    while let Ok(Ok(1..)) = timeout(AFTERMATH, stream.read(&mut buffer)).await {}
    Ok(())
}

/// Returns the ending of a process that has ended. A function that returns an error counts as `main` does.
fn exit_of(process: ProcessId) -> Option<Ending> {
    let world = current().world.borrow();
    let process = world.processes.get(process);
    let State::Ended(exit) = process.state else { return None };
    Some(Ending::Exit(match exit {
        Exit::Finished => Some(process.output.as_ref().is_some_and(|watch| watch.has_failed).into()),
        Exit::Exited(status) => Some(status),
        _ => None,
    }))
}

/// Changes the wall clocks and the random numbers.
fn vary() {
    with(|world| {
        world.replace_keys(1);
        for process in 0..world.processes.len() as u32 {
            world.processes.get_mut(ProcessId(process)).clock.step(SHIFT.as_nanos() as i64);
        }
    });
    current().programs.borrow().iter().for_each(|programs| programs.redraw(1));
}

fn now() -> Time {
    with(|world| world.now())
}
