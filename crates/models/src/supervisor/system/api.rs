//! The kernel `api_server`: passes requests of users to workers, and protects them against overload and failures.

use std::cell::{Cell, RefCell};
use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_sim::mem::{self, Bytes};
use tumult_sim::net::rpc::{Client, Server};
use tumult_sim::task::spawn;
use tumult_sim::time::now;
use tumult_sim::{Time, cpu};

use super::library::{LibraryRequest, Part};
use super::messages::SERVICE;
use super::record::Safeguard;
use super::reporter::Reporter;
use super::{Kernel, Policy};

/// Number of processes that do the work of the API, each on a machine of its own.
pub const WORKERS: usize = 4;
/// Number of cores of each worker's machine.
const CORES: u32 = 4;
/// CPU time of a request.
const REQUEST: Duration = Duration::from_micros(1700);
/// Memory of a request.
const MEMORY: Bytes = Bytes::kib(64);
/// Number of requests that all workers together can answer in a second.
pub const CAPACITY: u32 = WORKERS as u32 * CORES * 1_000_000 / REQUEST.as_micros() as u32;
/// Number of attempts at a request.
const TRIES: u32 = 30;
/// Timeout of a worker, in addition to twenty times the time that the requests take on an idle machine.
const WORKER: Duration = Duration::from_millis(250);
/// Timeout of the librarian.
const LIBRARIAN: Duration = Duration::from_millis(250);
/// Number of consecutive failures of the librarian after which it is not asked for a while.
const FAILURES: u32 = 3;
/// The time for which a failed worker or librarian is avoided.
const REST: Duration = Duration::from_secs(5);

/// A request of the API's clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ApiRequest {
    /// Requests of users that arrive at the same time.
    Batch {
        /// The number of requests.
        requests: u32,
        /// Whether the answers depend on the librarian.
        queries: bool,
    },
    /// Turns the rate limit on or off.
    Limit(bool),
}

/// The answer to a batch.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum ApiReply {
    /// All requests were answered.
    Answered,
    /// The API has too much work.
    Refused,
    /// A worker or the librarian failed.
    Failed,
}

struct Api {
    policy: Policy,
    workers: Vec<Client<u32, ()>>,
    /// The number of requests that each worker has.
    loads: RefCell<Vec<u32>>,
    /// The time until which other workers are preferred to each worker.
    failed_until: RefCell<Vec<Time>>,
    librarian: Client<LibraryRequest, Vec<Part>>,
    /// The consecutive failures of the librarian, and the time until which it is not asked.
    failures: Cell<(u32, Time)>,
    /// The current second, and the number of requests that were accepted in it.
    accepted: Cell<(u64, u32)>,
    limits: Cell<bool>,
    reporter: Reporter,
}

/// Returns the name of a worker's process.
pub(super) fn worker_name(number: usize) -> String {
    format!("api-worker-{}", number + 1)
}

/// Serves the API. `workers` is the number of worker processes.
pub(super) async fn run(policy: Policy, workers: usize) -> io::Result<()> {
    let mut clients = vec![];
    for number in 0..workers {
        clients.push(Client::connect((worker_name(number).as_str(), SERVICE)).await?);
    }
    let api = Rc::new(Api {
        policy,
        workers: clients,
        loads: RefCell::new(vec![0; workers]),
        failed_until: RefCell::new(vec![Time::ZERO; workers]),
        librarian: Client::connect((Kernel::Librarian.name(), SERVICE)).await?,
        failures: Cell::new((0, Time::ZERO)),
        accepted: Cell::new((0, 0)),
        limits: Cell::new(true),
        reporter: Reporter::default(),
    });
    let server = Server::<ApiRequest, ApiReply>::bind(SERVICE).await?;
    server.serve(move |request, _| Rc::clone(&api).answer(request)).await
}

impl Api {
    async fn answer(self: Rc<Self>, request: ApiRequest) -> ApiReply {
        let (requests, queries) = match request {
            ApiRequest::Limit(on) => {
                self.limits.set(on);
                return ApiReply::Answered;
            }
            ApiRequest::Batch { requests, queries } => (requests, queries),
        };
        if self.policy.sheds_load && !self.accepts(requests) {
            self.reporter.fires(Safeguard::LoadShedder, Kernel::ApiServer.name());
            return ApiReply::Refused;
        }
        if queries && !self.query().await && !self.policy.retries {
            return ApiReply::Failed;
        }
        let tries = if self.policy.retries { TRIES } else { 1 };
        for _ in 0..tries {
            if self.work(requests).await {
                return ApiReply::Answered;
            }
        }
        ApiReply::Failed
    }

    /// Returns whether the requests fit into the rate limit, and into the half second of work that may wait.
    fn accepts(&self, requests: u32) -> bool {
        let second = now().as_nanos() / 1_000_000_000;
        let (of, accepted) = self.accepted.get();
        let accepted = if of == second { accepted + requests } else { requests };
        let waiting: u32 = self.loads.borrow().iter().sum();
        let fits = (!self.limits.get() || accepted <= CAPACITY) && waiting + requests <= CAPACITY / 2;
        if fits {
            self.accepted.set((second, accepted));
        }
        fits
    }

    /// Asks the librarian, unless it has failed several times. Returns whether it has answered.
    async fn query(&self) -> bool {
        let (failures, rests_until) = self.failures.get();
        if self.policy.retries && now() < rests_until {
            return false;
        }
        let answered = self.librarian.call(&LibraryRequest::Query, LIBRARIAN).await.is_ok();
        self.failures.set(match answered {
            true => (0, Time::ZERO),
            false if failures + 1 >= FAILURES => {
                self.reporter.fires(Safeguard::CircuitBreaker, Kernel::Librarian.name());
                (0, now() + REST)
            }
            false => (failures + 1, Time::ZERO),
        });
        answered
    }

    /// Passes requests to the worker with the least work. Returns whether it has answered.
    async fn work(&self, requests: u32) -> bool {
        let preference = |worker: &usize| {
            let failed = self.policy.retries && now() < self.failed_until.borrow()[*worker];
            (failed, self.loads.borrow()[*worker])
        };
        let Some(worker) = (0..self.workers.len()).min_by_key(preference) else { return true };
        self.loads.borrow_mut()[worker] += requests;
        let within = WORKER + 20 * REQUEST * requests / CORES;
        let answered = self.workers[worker].call(&requests, within).await.is_ok();
        self.loads.borrow_mut()[worker] -= requests;
        self.failed_until.borrow_mut()[worker] = if answered { Time::ZERO } else { now() + REST };
        answered
    }
}

/// Runs a worker.
pub(super) async fn work() -> io::Result<()> {
    let server = Server::<u32, ()>::bind(SERVICE).await?;
    server
        .serve(|requests, _| async move {
            let _memory = mem::reserve(Bytes(MEMORY.0 * u64::from(requests))).await;
            let parts = [(); CORES as usize].map(|()| spawn(cpu::work(REQUEST * requests / CORES)));
            for part in parts {
                let _ = part.await;
            }
        })
        .await
}
