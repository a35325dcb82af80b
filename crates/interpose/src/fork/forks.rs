//! Forks the processes for isolated runs, one at a time, and supervises them.
//!
//! Nothing here allocates, so that each child starts with the same heap.

use std::fs::File;
use std::io::{self, PipeReader, PipeWriter, Read};
use std::os::fd::{AsFd as _, AsRawFd as _, BorrowedFd, FromRawFd as _, RawFd};
use std::time::{Duration, Instant};

use super::baseline::Store;
use super::child::{self, AWAITS_ORDER, EXITS_CLEAN, MORE_FOLLOWS, NEW_PROCESS, PIECE_LEN_MAX};
use super::patience::Patience;
use super::process::{self, Process};
use super::{Ending, Order, OutputTail, Run, SLOTS, Slots};

/// Exit code of a child that gives up a run, because a computation does not end.
pub(super) const GIVEN_UP: i32 = 102;
/// The time that a child gets after its limit, to print what it is doing.
const GRACE_PERIOD: Duration = Duration::from_secs(10);
/// Polling interval for the end of a child, on kernels without pidfd (before 5.3).
const POLL_INTERVAL_MS: i32 = 5;
/// Number of runs in a row that could have been undone, after which a child takes a baseline. That costs as much as a
/// fork.
const CLEAN_RUNS: u32 = 2;

/// The source of processes for isolated runs.
#[derive(Debug)]
pub struct Forks {
    /// `None` if runs cannot be undone.
    store: Option<Store>,
    /// The child that has undone its last run.
    waiting: Option<Child>,
    /// Number of runs since the last one with [lasting](Self::lasting_runs) effects, and the number of those.
    clean: u32,
    lasting: u64,
    snapshots: Snapshots,
}

/// The process of a run.
#[derive(Debug)]
struct Child {
    process: Process,
    pipes: Pipes,
    /// The mark of the last piece of its answer.
    mark: u8,
    /// The snapshot that it has taken.
    snapshot: Option<Process>,
}

#[derive(Debug)]
struct Pipes {
    orders: PipeWriter,
    answers: File,
    output: PipeReader,
}

/// The snapshots that descend from one run.
#[derive(Debug, Default)]
struct Snapshots {
    processes: [Option<Process>; SLOTS],
    /// The pipes of that run, unless a continuation has them.
    pipes: Option<Pipes>,
}

impl Snapshots {
    /// Asks a snapshot for a copy. If it has ended instead, `output` gets its last words.
    fn continuation(&mut self, slot: u8, output: &mut OutputTail) -> Option<Child> {
        let (snapshot, mut pipes) = (self.processes[usize::from(slot)].as_mut()?, self.pipes.take()?);
        snapshot.signal(child::continue_signal());
        let (mut buffer, mut copy) = ([0; PIECE_LEN_MAX], None);
        let mut limit = Patience::new(snapshot.id?, GRACE_PERIOD);
        while copy.is_none() && limit.next_wait().is_some() && snapshot.reap(libc::WNOHANG).is_none() {
            if let [true, ..] = poll([pipes.answers.as_raw_fd(), -1, -1, -1], POLL_INTERVAL_MS) {
                read_once(&mut pipes.answers, &mut buffer, |piece| copy = announced(piece));
            }
        }
        if copy.is_none() && is_readable_within(pipes.output.as_fd(), Some(Duration::ZERO)) {
            read_once(&mut pipes.output, &mut buffer, |bytes| output.push(bytes));
        }
        Some(Child { process: copy?, pipes, mark: MORE_FOLLOWS, snapshot: None })
    }

    /// Keeps what a run that has ended as usual leaves.
    fn update(&mut self, slots: Slots, child: Child) {
        if slots.from.is_none() {
            *self = Self::default();
        }
        if let Some((slot, snapshot)) = slots.into.zip(child.snapshot) {
            self.processes[usize::from(slot)] = Some(snapshot);
        }
        self.pipes = Some(child.pipes);
        self.reap_orphans([None; 2]);
    }

    /// Removes the executables that have ended. The worker is the parent of those that were copied from a snapshot.
    fn reap_orphans(&self, others: [Option<&Process>; 2]) {
        let known = || self.processes.iter().flatten().chain(others.into_iter().flatten());
        if self.processes.iter().any(Option::is_some) {
            process::reap_orphans(&|id| known().any(|process| process.id == Some(id)));
        }
    }
}

impl Forks {
    /// If `undoes` is set, a child may undo its run and make the next one.
    pub fn new(undoes: bool) -> Self {
        Self {
            store: undoes.then(Store::new).flatten(),
            waiting: None,
            clean: 0,
            lasting: 0,
            snapshots: Snapshots::default(),
        }
    }

    /// Returns the number of runs with lasting effects: no baseline could have undone them.
    pub fn lasting_runs(&self) -> u64 {
        self.lasting
    }

    /// Lets a child call `run`, which reads what `order` sends. The bytes that it writes are passed to
    /// `answer`, piece by piece; the end of its printed output is kept in `output`. The child is killed when the run
    /// takes too long, or when the peer of `parent` hangs up.
    ///
    /// In the child, the calling thread is the only one, and `run` is the function of the call that has forked it.
    pub fn run_in_child(
        &mut self,
        parent: BorrowedFd<'_>,
        order: Order<'_>,
        output: &mut OutputTail,
        answer: &mut dyn FnMut(&[u8]),
        run: Run<'_>,
    ) -> Ending {
        let Order { send, patience, slots } = order;
        if slots.into.is_some() {
            process::adopt_orphans();
        }
        let child = match slots.from {
            Some(slot) => {
                self.waiting = None;
                self.snapshots.continuation(slot, output).ok_or(Ending::Exited(child::PANICKED))
            }
            None => self.child(run).map_err(|error| Ending::ForkFailed(error.raw_os_error().unwrap_or(0))),
        };
        let mut child = match child {
            Ok(child) => child,
            Err(ending) => return ending,
        };
        // An error means that the child has ended, which is noticed next.
        let _ = send(&mut child.pipes.orders);
        let ending = child.supervise(parent, patience, output, answer, &self.snapshots);
        if matches!(child.mark, EXITS_CLEAN | AWAITS_ORDER) {
            self.clean = self.clean.saturating_add(1);
        } else if slots.from.is_none() {
            (self.clean, self.lasting) = (0, self.lasting + 1);
        }
        match ending {
            Ending::Exited(0) if child.process.id.is_some() => self.waiting = Some(child),
            Ending::Exited(0) if slots.from.is_some() || child.snapshot.is_some() => {
                self.snapshots.update(slots, child);
            }
            _ => {}
        }
        ending
    }

    /// Returns a process for a run from zero.
    fn child(&mut self, run: Run<'_>) -> io::Result<Child> {
        // The first run maps code that later ones find in place, so it says nothing about them.
        let store = self.store.filter(|_| self.clean >= CLEAN_RUNS || self.lasting == 1);
        // If the system has killed a waiting child, that is no fault of this run.
        self.waiting.take_if(|child| child.process.reap(libc::WNOHANG).is_some());
        self.waiting.take().map_or_else(|| Child::fork(store, run), Ok)
    }
}

impl Child {
    fn fork(store: Option<Store>, run: Run<'_>) -> io::Result<Self> {
        let (received, orders) = io::pipe()?;
        let (answers, answered) = pair_with_boundaries()?;
        let (output, prints) = io::pipe()?;
        let nothing = File::open("/dev/null")?;
        #[expect(clippy::disallowed_methods, reason = "the real ID: the child checks that this process is its parent")]
        let parent = std::process::id();
        // SAFETY: the child has only this thread. It takes no lock that another thread could have held at the fork:
        // glibc makes `malloc` usable, and the caller forks while no other thread runs code of its own.
        match unsafe { libc::fork() } {
            -1 => Err(io::Error::last_os_error()),
            0 => {
                child::set_up(parent, &nothing, &prints);
                drop((orders, answers, output, prints, nothing));
                child::serve_runs(&received, &answered, store, run)
            }
            id => {
                let pipes = Pipes { orders, answers, output };
                Ok(Self { process: Process::new(id), pipes, mark: MORE_FOLLOWS, snapshot: None })
            }
        }
    }

    /// Passes on what the child sends until its run has ended.
    fn supervise(
        &mut self,
        parent: BorrowedFd<'_>,
        patience: Duration,
        output: &mut OutputTail,
        answer: &mut dyn FnMut(&[u8]),
        snapshots: &Snapshots,
    ) -> Ending {
        #[expect(clippy::disallowed_methods, reason = "the real clock limits a child that hangs")]
        let begun = Instant::now();
        self.mark = MORE_FOLLOWS;
        let id = self.process.id.expect("the child has not been reaped");
        let (mut limit, mut is_overdue) = (Patience::new(id, patience), false);
        let mut open = [true, true];
        let mut buffer = [0; PIECE_LEN_MAX];
        loop {
            let Some(left) = limit.next_wait() else {
                if std::mem::replace(&mut is_overdue, true) {
                    return Ending::Hung(patience.as_secs());
                }
                self.process.signal(child::overdue_signal());
                limit = Patience::new(id, GRACE_PERIOD);
                continue;
            };
            snapshots.reap_orphans([Some(&self.process), self.snapshot.as_ref()]);
            let watched = [
                if open[0] { self.pipes.answers.as_raw_fd() } else { -1 },
                if open[1] { self.pipes.output.as_raw_fd() } else { -1 },
                self.process.ends().unwrap_or(-1),
                parent.as_raw_fd(),
            ];
            let (waits, limit_ms) =
                (self.mark == AWAITS_ORDER, i32::try_from(left.as_millis() + 1).unwrap_or(i32::MAX));
            let wait_ms = if self.process.ends().is_some() { limit_ms } else { POLL_INTERVAL_MS };
            let [answers, prints, ended, gone] = poll(watched, if waits { 0 } else { wait_ms });
            if answers {
                open[0] = read_once(&mut self.pipes.answers, &mut buffer, |piece| {
                    if let Some(snapshot) = announced(piece) {
                        self.snapshot = Some(snapshot);
                    } else {
                        self.mark = piece[0];
                        answer(&piece[1..]);
                    }
                });
            }
            if prints {
                open[1] = read_once(&mut self.pipes.output, &mut buffer, |bytes| output.push(bytes));
            }
            if gone {
                return Ending::Abandoned;
            }
            // The end counts only when both pipes are empty, so that no output of the child is lost.
            if answers || prints {
                continue;
            }
            if waits {
                // A child that was told of its end would give up its next run.
                return if is_overdue { Ending::Hung(patience.as_secs()) } else { Ending::Exited(0) };
            }
            if (ended || self.process.ends().is_none())
                && let Some(ending) = self.process.reap(libc::WNOHANG)
            {
                return match ending {
                    _ if is_overdue => Ending::Hung(patience.as_secs()),
                    Ending::Exited(GIVEN_UP) => Ending::Hung(begun.elapsed().as_secs()),
                    ending => ending,
                };
            }
        }
    }
}

/// Returns the process that a piece of an answer announces.
fn announced(piece: &[u8]) -> Option<Process> {
    Some(Process::new(libc::pid_t::from_ne_bytes(piece.strip_prefix(&[NEW_PROCESS])?.try_into().ok()?)))
}

/// Reads once. Returns false at the end of the pipe.
fn read_once(from: &mut impl Read, buffer: &mut [u8], mut f: impl FnMut(&[u8])) -> bool {
    match from.read(buffer) {
        Ok(0) => false,
        Ok(n) => {
            f(&buffer[..n]);
            true
        }
        Err(error) => error.kind() == io::ErrorKind::Interrupted,
    }
}

/// Returns two connected sockets. Each read from one returns the bytes of one write to the other.
fn pair_with_boundaries() -> io::Result<(File, File)> {
    let mut pair = [0; 2];
    // SAFETY: the array has room for two descriptors. They are new, so these are their only owners.
    unsafe {
        if libc::socketpair(libc::AF_UNIX, libc::SOCK_SEQPACKET | libc::SOCK_CLOEXEC, 0, pair.as_mut_ptr()) != 0 {
            return Err(io::Error::last_os_error());
        }
        Ok((File::from_raw_fd(pair[0]), File::from_raw_fd(pair[1])))
    }
}

/// Waits until a descriptor is readable, or the wait is interrupted. Returns false if the time has passed instead.
pub fn is_readable_within(fd: BorrowedFd<'_>, time: Option<Duration>) -> bool {
    let mut watched = libc::pollfd { fd: fd.as_raw_fd(), events: libc::POLLIN, revents: 0 };
    let wait_ms = time.and_then(|time| i32::try_from(time.as_millis() + 1).ok()).unwrap_or(-1);
    // SAFETY: the structure lives as long as the call.
    unsafe { libc::poll(&raw mut watched, 1, wait_ms) != 0 }
}

/// Waits until one of the descriptors is readable or closed, and returns which ones.
fn poll(watched: [RawFd; 4], wait_ms: i32) -> [bool; 4] {
    // The last descriptor is only watched for a hang-up, which `poll` always reports.
    let events = [libc::POLLIN, libc::POLLIN, libc::POLLIN, 0];
    let mut fds = [0, 1, 2, 3].map(|n: usize| libc::pollfd { fd: watched[n], events: events[n], revents: 0 });
    // SAFETY: the array lives as long as the call, and its length is given.
    let n = unsafe { libc::poll(fds.as_mut_ptr(), fds.len() as libc::nfds_t, wait_ms) };
    if n < 0 {
        // The call was interrupted, so nothing is known.
        return [false; 4];
    }
    fds.map(|fd| fd.revents != 0)
}
