//! Property tests: programs that act at random, on a network that loses, duplicates and delays segments at random.

use std::net::Shutdown;
use std::time::Duration;

use super::super::{Keepalive, ListenerId, StreamId, StreamOptions, TcpConfig};
use super::wire::{CLIENT, LATENCY, PORT, SERVER, Step, TASKS, Wire, waiter};
use tumult_base::{Bytes, Key, ProcessId, Seed, Stream, Time};

const MS: Duration = Duration::from_millis(1);
const CLIENTS: usize = 3;
/// A limit that no run reaches unless it loops.
const STEPS: usize = 400_000;
const ACCEPT: u64 = TASKS as u64 - 1;
const CHAOS: u64 = ACCEPT - 1;

/// The end of a connection that one program holds.
#[derive(Default)]
struct Program {
    id: Option<StreamId>,
    connected: bool,
    left: u64,
    wrote: u64,
    read: u64,
    wrote_all: bool,
    /// The end of reading: `true` at the end of the stream, `false` with an error.
    end: Option<bool>,
    closed: bool,
}

struct Run {
    wire: Wire,
    random: Stream,
    listener: Option<ListenerId>,
    /// The clients, followed by the programs that serve them.
    programs: Vec<Program>,
    chaos: bool,
}

/// Returns the expected byte at a position of a program's stream.
fn byte(program: usize, at: u64) -> u8 {
    (at.wrapping_mul(0x9E37_79B9_7F4A_7C15) >> 40) as u8 ^ program as u8
}

impl Run {
    fn new(seed: u64, chaos: bool) -> Self {
        let mut random = Key::root(Seed(seed)).stream();
        let mut size = |small: u64| match random.below(4) {
            0 => 1 + random.below(4),
            1 => 1 + random.below(small),
            _ => 1 + random.below(64 * small),
        };
        let config = TcpConfig::default()
            .segment(Bytes(size(100)))
            .send_buffer(Bytes(size(100)))
            .receive_buffer(Bytes(size(100)))
            .nagle(seed.is_multiple_of(3));
        let tiny = config.segment.min(config.send_buffer).min(config.receive_buffer) < 10;
        let longest = if tiny { 300 } else { 20_000 };
        let mut programs: Vec<_> = (0..2 * CLIENTS).map(|_| Program::default()).collect();
        for p in &mut programs {
            p.left = random.below(longest);
        }
        let mut wire = Wire::new(config);
        wire.fate = adversary(random.bits());
        let mut run = Self { wire, random, listener: None, programs, chaos };
        run.listen();
        for n in 0..CLIENTS {
            let at = run.later(500);
            run.wire.call(n as u64 * 2, at);
        }
        if chaos {
            let at = run.later(5_000);
            run.wire.call(CHAOS, at);
        }
        run
    }

    fn later(&mut self, ms: u64) -> Time {
        self.wire.core.now + MS * self.random.below(ms) as u32
    }

    fn listen(&mut self) {
        let backlog = 1 + self.random.below(3) as usize;
        self.listener = Some(self.wire.listen(backlog));
        self.wire.call(ACCEPT, self.wire.core.now);
    }

    fn run(&mut self) {
        for _ in 0..STEPS {
            match self.wire.step() {
                Step::Over => return self.check(),
                Step::Call(ACCEPT) => self.accept(),
                Step::Call(CHAOS) => self.break_something(),
                Step::Call(task) => self.program(task as usize / 2, task % 2 == 1),
                Step::Done => {}
            }
        }
        panic!("the run does not end within {STEPS} steps");
    }

    fn accept(&mut self) {
        let Some(listener) = self.listener else { return };
        while let Some(id) = self.wire.accept(listener, ACCEPT) {
            let is_held = |p: &Program| p.id == Some(id.peer()) && !p.closed;
            let client = self.programs[..CLIENTS].iter().position(is_held);
            // The client has closed its connection already.
            let Some(n) = client else {
                self.wire.close(id);
                continue;
            };
            self.begin(n + CLIENTS, id);
        }
    }

    fn begin(&mut self, n: usize, id: StreamId) {
        (self.programs[n].id, self.programs[n].connected) = (Some(id), n >= CLIENTS);
        if self.chaos {
            let keepalive = Some(Keepalive { idle: MS * 3_000, interval: MS * 500, count: 5 });
            let options = StreamOptions { keepalive, abortive: self.random.below(4) == 0, user_timeout: None };
            self.wire.on(id, |s| s.set_options(options));
        }
        for task in 0..2 {
            let at = self.later(50);
            self.wire.call(n as u64 * 2 + task, at);
        }
    }

    fn program(&mut self, n: usize, reads: bool) {
        let p = &self.programs[n];
        if p.closed {
            return;
        }
        let Some(id) = p.id else {
            let id = self.wire.connect();
            return self.begin(n, id);
        };
        if !p.connected {
            match self.wire.on(id, |s| s.connected(|| waiter(n as u64 * 2 + u64::from(reads)))) {
                Ok(None) => return,
                Ok(Some(())) => self.programs[n].connected = true,
                Err(_) => self.fail(n),
            }
        }
        if reads {
            self.read(n, id);
        } else {
            self.write(n, id);
        }
        let p = &self.programs[n];
        if p.wrote_all && p.end.is_some() || self.chaos && self.random.below(200) == 0 {
            self.programs[n].closed = true;
            self.wire.close(id);
        }
    }

    fn fail(&mut self, n: usize) {
        assert!(self.chaos, "program {n} failed although the network recovered");
        (self.programs[n].wrote_all, self.programs[n].end) = (true, Some(false));
    }

    fn write(&mut self, n: usize, id: StreamId) {
        while !self.programs[n].wrote_all {
            let p = &self.programs[n];
            if p.left == 0 {
                if self.wire.on(id, |s| s.shutdown(Shutdown::Write)).is_err() {
                    self.fail(n);
                }
                self.programs[n].wrote_all = true;
                return;
            }
            let len = 1 + self.random.below(p.left.min(3_000));
            let data: Vec<u8> = (p.wrote..p.wrote + len).map(|at| byte(n, at)).collect();
            match self.wire.on(id, |s| s.write(&data, || waiter(n as u64 * 2))) {
                Ok(Some(took)) => {
                    self.programs[n].wrote += took as u64;
                    self.programs[n].left -= took as u64;
                }
                Ok(None) => return,
                Err(_) => return self.fail(n),
            }
            if self.random.below(4) == 0 {
                let at = self.later(300);
                return self.wire.call(n as u64 * 2, at);
            }
        }
    }

    fn read(&mut self, n: usize, id: StreamId) {
        let peer = (n + CLIENTS) % (2 * CLIENTS);
        while self.programs[n].end.is_none() {
            let mut buffer = vec![0; 1 + self.random.below(3_000) as usize];
            match self.wire.on(id, |s| s.read(&mut buffer, || waiter(n as u64 * 2 + 1))) {
                Ok(Some(0)) => self.programs[n].end = Some(true),
                Ok(Some(got)) => {
                    let p = &mut self.programs[n];
                    for (byte_read, at) in buffer[..got].iter().zip(p.read..) {
                        assert_eq!(*byte_read, byte(peer, at), "program {n} read a wrong byte at {at}");
                    }
                    p.read += got as u64;
                    assert!(self.programs[n].read <= self.programs[peer].wrote);
                }
                Ok(None) => return,
                Err(_) => return self.fail(n),
            }
            if self.random.below(4) == 0 {
                let at = self.later(300);
                return self.wire.call(n as u64 * 2 + 1, at);
            }
        }
        // The write task must also check whether the program can close.
        self.wire.call(n as u64 * 2, self.wire.core.now);
    }

    fn break_something(&mut self) {
        let process = ProcessId(self.random.below(2) as u32);
        let now = self.wire.core.now;
        match self.random.below(5) {
            0 => _ = self.wire.act(|tcp, core| tcp.reset_all(core, process)),
            1 if self.wire.down.contains(&process) => self.restart(process),
            2 if process == SERVER => {
                if let Some(listener) = self.listener.take() {
                    self.wire.act(|tcp, core| tcp.close_listener(core, listener));
                    self.listen();
                }
            }
            what => {
                if self.wire.down.contains(&process) {
                    self.restart(process);
                } else {
                    self.end(process, what == 3);
                }
            }
        }
        if now < Time::ZERO + MS * 20_000 {
            let at = self.later(4_000);
            self.wire.call(CHAOS, at);
        } else {
            for process in [CLIENT, SERVER] {
                self.restart(process);
            }
        }
    }

    fn end(&mut self, process: ProcessId, power_loss: bool) {
        self.wire.act(|tcp, core| tcp.end_process(core, process, power_loss));
        if power_loss {
            self.wire.down.insert(process);
        }
        for p in self.programs.iter_mut().skip(process.index() * CLIENTS).take(CLIENTS) {
            p.closed |= p.id.is_some();
        }
        if process == SERVER {
            self.listener = None;
            if !power_loss {
                self.listen();
            }
        }
    }

    fn restart(&mut self, process: ProcessId) {
        self.wire.down.remove(&process);
        if process == SERVER && self.listener.is_none() {
            self.listen();
        }
    }

    /// Checks the final state, when no events are left.
    fn check(&mut self) {
        for n in 0..2 * CLIENTS {
            let (p, peer) = (&self.programs[n], &self.programs[(n + CLIENTS) % (2 * CLIENTS)]);
            assert!(p.closed || p.id.is_none() && n >= CLIENTS && self.chaos, "program {n} waits forever");
            if !self.chaos {
                assert_eq!((p.end, p.read), (Some(true), peer.wrote), "program {n} did not read the whole stream");
            }
        }
        assert_eq!(self.wire.tcp.connections(), 0, "connections were leaked");
        self.wire.core.now += MS * 61_000;
        let listener = self.listener.expect("the server listens at the end");
        self.wire.act(|tcp, core| tcp.close_listener(core, listener));
        for (process, port) in [(SERVER, PORT), (CLIENT, 32_768), (CLIENT, 32_769), (CLIENT, 32_770)] {
            assert!(self.wire.is_free(process, port));
        }
        assert!(self.wire.most < 3_000, "{} events at once", self.wire.most);
    }
}

/// Loses, duplicates, delays, splits and cuts segments for 15 s; after that, the network has no faults.
fn adversary(seed: u64) -> super::wire::RuleOutcome {
    let mut random = Key::root(Seed(seed)).stream();
    let (loss, double, delay, split) = (random.below(40), random.below(30), random.below(400), random.below(60));
    let cuts: Vec<_> = (0..random.below(3)).map(|_| (random.below(15_000), random.below(6_000))).collect();
    Box::new(move |now, s| {
        let ms = now.since_start().as_millis() as u64;
        if ms >= 15_000 {
            return vec![LATENCY];
        }
        let cut = cuts.iter().any(|(from, long)| (*from..from + long).contains(&ms));
        if cut || random.below(100) < loss {
            return vec![];
        }
        if s.len > 1 && random.below(100) < split {
            s.split = 1 + random.below(u64::from(s.len) - 1) as u16;
        }
        let copies = 1 + usize::from(random.below(100) < double);
        (0..copies).map(|_| LATENCY + MS * random.below(delay + 1) as u32).collect()
    })
}

#[test]
fn all_data_arrives_once_the_network_recovers() {
    for seed in 0..400 {
        Run::new(seed, false).run();
    }
}

#[test]
fn random_failures_never_corrupt_or_leak_a_connection() {
    for seed in 0..400 {
        Run::new(seed, true).run();
    }
}
