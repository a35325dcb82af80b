//! The kernel `trigger_mesh`: rules that turn an event into further events, and the circuit breaker that stops a storm.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_sim::Time;
use tumult_sim::net::rpc::Server;
use tumult_sim::time::now;
use tumult_sim::{cpu, select};

use super::messages::SERVICE;
use super::record::Safeguard;
use super::reporter::Reporter;
use super::{Observers, Policy};
use crate::bell::Bell;

/// Number of events in [`WINDOW`] from which the breaker is open.
pub const STORM: usize = 500;
/// The time in which the breaker counts events.
pub const WINDOW: Duration = Duration::from_secs(10);
/// Number of events that each event causes, up to the last level of the cascade.
const FAN_OUT: usize = 2;
/// CPU time for an event.
const WORK: Duration = Duration::from_millis(1);

/// A request to the trigger mesh.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum TriggerRequest {
    /// An event that causes a cascade of this depth.
    Event(u32),
    /// Drops all queued events.
    Drain,
}

/// The events of the last ten seconds. It refuses further events if there are too many.
#[derive(Clone, Debug, Default)]
pub struct Breaker {
    passed: VecDeque<Time>,
}

impl Breaker {
    /// Returns whether an event may pass, and counts it if so.
    pub fn passes(&mut self, at: Time) -> bool {
        while self.passed.front().is_some_and(|first| at >= *first + WINDOW) {
            self.passed.pop_front();
        }
        let passes = self.passed.len() < STORM;
        if passes {
            self.passed.push_back(at);
        }
        passes
    }
}

/// The queue of the mesh.
struct Mesh {
    queue: VecDeque<u32>,
    breaker: Breaker,
    policy: Policy,
    seen: Observers,
    reporter: Reporter,
}

impl Mesh {
    fn add(&mut self, depth: u32) {
        if self.policy.trigger_breaker && !self.breaker.passes(now()) {
            self.seen.backlog.update(|b| b.refuses("trigger mesh", true));
            self.reporter.fires(Safeguard::TriggerStormBreaker, "trigger_mesh");
            return;
        }
        self.queue.push_back(depth);
        let length = self.queue.len();
        self.seen.backlog.update(|b| b.holds("trigger mesh", length, length * size_of::<u32>()));
    }
}

/// Serves events, and handles the queue.
pub(super) async fn run(policy: Policy, seen: Observers) -> io::Result<()> {
    let (queue, breaker, reporter) = (VecDeque::new(), Breaker::default(), Reporter::default());
    let mesh = RefCell::new(Mesh { queue, breaker, policy, seen, reporter });
    let bell = Bell::default();
    let server = Server::<TriggerRequest, ()>::bind(SERVICE).await?;
    select! {
        ended = serve(&server, &mesh, &bell) => ended,
        () = handle(&mesh, &bell) => Ok(()),
    }
}

async fn serve(server: &Server<TriggerRequest, ()>, mesh: &RefCell<Mesh>, bell: &Bell) -> io::Result<()> {
    loop {
        let (request, reply) = server.next().await?;
        match request {
            TriggerRequest::Event(depth) => mesh.borrow_mut().add(depth),
            TriggerRequest::Drain => mesh.borrow_mut().queue.clear(),
        }
        bell.ring();
        reply.send(&())?;
    }
}

async fn handle(mesh: &RefCell<Mesh>, bell: &Bell) {
    loop {
        let next = mesh.borrow_mut().queue.pop_front();
        match next {
            None => bell.heard().await,
            Some(depth) => {
                cpu::work(WORK).await;
                for _ in 0..if depth == 0 { 0 } else { FAN_OUT } {
                    mesh.borrow_mut().add(depth - 1);
                }
            }
        }
    }
}

#[test]
fn breaker_opens_at_the_limit_and_closes_after_the_window() {
    let mut breaker = Breaker::default();
    let at = |ms| Time::ZERO + Duration::from_millis(ms);
    assert!((0..STORM as u64).all(|ms| breaker.passes(at(ms))));
    assert!(!breaker.passes(at(9_999)));
    assert!(breaker.passes(at(10_000)), "the first event is ten seconds old");
    assert!(!breaker.passes(at(10_000)));
}
