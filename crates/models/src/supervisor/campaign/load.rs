//! The users of the API. Requests of one endpoint that arrive within a tenth of a second travel together.

use std::rc::Rc;
use std::time::Duration;

use tumult_sim::journal::Phase;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::spawn;
use tumult_sim::time::{Instant, sleep_until};
use tumult_sim::{Experiment, Observed, Process};

use super::super::{ApiReply, ApiRequest, Kernel, connect};
use super::faults::SECOND;
use super::traffic::Traffic;

const TICK: Duration = Duration::from_millis(100);
/// The time after which a user repeats a request, and the number of requests.
const ANSWER: Duration = Duration::from_secs(10);
const TRIES: u32 = 2;

/// The load of the API.
#[derive(Clone, Copy, Debug)]
pub(super) struct Load {
    /// Requests a second to four endpoints during the faults. The answers of the last one depend on the librarian.
    pub(super) busy: [u32; 4],
    /// Requests a second before and after the faults, as a share of these.
    pub(super) quiet: f64,
    /// The time in which the load grows.
    pub(super) ramp: Duration,
    /// Maximum number of requests without an answer, because each user waits for one.
    pub(super) users: u32,
}

/// Adds the process `users`.
pub(super) fn users(x: &mut Experiment<'_>, load: Load, traffic: &Observed<Traffic>) -> Process {
    let (phases, traffic) = (x.phases(), traffic.clone());
    x.process("users", move || {
        let (phases, traffic) = (phases.clone(), traffic.clone());
        async move {
            let api = Rc::new(connect::<ApiRequest, ApiReply>(Kernel::ApiServer).await?);
            let (begun, mut busy_since) = (Instant::now(), None);
            let mut due = [0.0; 4];
            for tick in 1.. {
                sleep_until(begun + TICK * tick).await;
                let share = match phases.current() {
                    Some(Phase::During) => {
                        let since = *busy_since.get_or_insert_with(Instant::now);
                        let grown = since.elapsed().as_secs_f64() / load.ramp.as_secs_f64().max(0.001);
                        grown.clamp(load.quiet, 1.0)
                    }
                    _ => load.quiet,
                };
                for (endpoint, rate) in load.busy.into_iter().enumerate() {
                    due[endpoint] += f64::from(rate) * share * TICK.as_secs_f64();
                    let requests = due[endpoint] as u32;
                    let waiting = traffic.read(Traffic::pending);
                    if requests > 0 && waiting + requests <= load.users {
                        due[endpoint] -= f64::from(requests);
                        let batch = ApiRequest::Batch { requests, queries: endpoint == 3 };
                        spawn(send(Rc::clone(&api), batch, requests, traffic.clone()));
                    }
                    // Users who wait for an answer send no further request later.
                    due[endpoint] = due[endpoint].min(1.0);
                }
            }
            Ok::<_, std::io::Error>(())
        }
    })
}

async fn send(api: Rc<Client<ApiRequest, ApiReply>>, batch: ApiRequest, requests: u32, traffic: Observed<Traffic>) {
    let mut id = 0;
    traffic.update(|t| id = t.begins(requests));
    let mut answered = false;
    for _ in 0..TRIES {
        if let Ok(reply) = api.call(&batch, ANSWER).await {
            answered = reply == ApiReply::Answered;
            break;
        }
    }
    traffic.update(|t| t.ends(id, answered));
}

impl Load {
    /// Four endpoints with 3,600 requests a second, for 1,000 users, after 30 s.
    pub(super) const ENDPOINTS: Self =
        Self { busy: [1000, 500, 2000, 100], quiet: 0.1, ramp: SECOND.saturating_mul(30), users: 1000 };
    /// A request a second from each of 500 users.
    pub(super) const STEADY: Self = Self { busy: [125; 4], quiet: 1.0, ramp: Duration::ZERO, users: 10_000 };
    /// From 1,000 to 10,000 requests a second at once.
    pub(super) const SURGE: Self = Self { busy: [10_000, 0, 0, 0], quiet: 0.1, ramp: Duration::ZERO, users: u32::MAX };
}
