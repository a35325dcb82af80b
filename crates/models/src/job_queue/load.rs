//! Open-loop load: clients arrive at their own rate, however long the queue takes to answer.

use std::io;
use std::time::Duration;

use tumult_invariants::{Answer, Counted};
use tumult_sim::experiments::Unit;
use tumult_sim::net::rpc::Client;
use tumult_sim::process::random_duration;
use tumult_sim::task::spawn;
use tumult_sim::time::{Instant, now, sleep, timeout};
use tumult_sim::{Experiment, Process, Sim};

use super::messages::{PORT, QueueReply, QueueRequest};
use super::{Handle, JobState, Observers};

/// Timeout of a call to the queue.
const DEADLINE: Duration = Duration::from_millis(250);
/// Interval at which a client polls the state of its job.
const LOOK: Duration = Duration::from_millis(250);
/// Interval of the goodput probe.
const PROBED: Duration = Duration::from_millis(500);

/// A stream of clients that arrive at a fixed average rate.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Load {
    /// Time between two clients, varied by up to a quarter in both directions.
    pub every: Duration,
    /// Time within which a client needs its job done.
    pub patience: Duration,
    /// Number of tries of a client. Each try submits a new job after the client has given up on the previous one. A
    /// client with one try does not wait until its job has ended.
    pub tries: u32,
}

#[derive(Clone)]
struct Stream {
    name: String,
    queue: Process,
    load: Load,
    forgets: bool,
    seen: Observers,
}

impl Handle {
    /// Adds a stream of clients that lasts for the whole run.
    pub fn load(&self, sim: &mut Sim, name: &str, load: Load) -> Process {
        let stream =
            Stream { name: name.to_string(), queue: self.queue, load, forgets: self.forgets, seen: self.seen.clone() };
        sim.process(name, move || stream.clone().run())
    }

    /// Adds a process that queries the queue at the interval `every` during the whole run and does not wait for the
    /// answers. The queries cost time of the queue, but none of the workers.
    pub fn queries(&self, sim: &mut Sim, name: &str, every: Duration) -> Process {
        let queue = self.queue;
        sim.process(name, move || async move {
            let queue = Client::<QueueRequest, QueueReply>::connect((queue, PORT)).await?;
            loop {
                sleep(every).await;
                let answer = queue.call(&QueueRequest::State { key: String::new() }, DEADLINE);
                spawn(async move { drop(answer.await) });
            }
            #[expect(unreachable_code, reason = "names the return type of the process function")]
            Ok::<_, io::Error>(())
        })
    }

    /// Adds a probe of the goodput: the number of jobs a second that were recently done in time.
    pub fn probe_goodput(&self, x: &mut Experiment<'_>) {
        let goodput = self.seen.goodput.clone();
        x.probe("goodput", Unit::PerSecond, PROBED, move || goodput.read(|g| g.current(now())));
    }
}

impl Stream {
    async fn run(self) -> io::Result<()> {
        let queue = Client::connect((self.queue, PORT)).await?;
        let every = self.load.every;
        for n in 1_u64.. {
            sleep(every * 3 / 4 + random_duration(Duration::ZERO, every / 2)).await;
            let (stream, queue) = (self.clone(), queue.clone());
            spawn(async move { stream.client(&queue, n).await });
        }
        Ok(())
    }

    /// Runs one client.
    async fn client(&self, queue: &Client<QueueRequest, QueueReply>, n: u64) {
        for time in 1..=self.load.tries {
            let key = format!("{}-{n}.{time}", self.name);
            self.seen.goodput.update(|g| g.asks(&key, now()));
            let patient = timeout(self.load.patience, self.served(queue, key)).await;
            if patient.is_ok() {
                return;
            }
        }
    }

    /// Returns when the job was rejected or has ended, or right after its acceptance if the client does not wait for
    /// the end.
    async fn served(&self, queue: &Client<QueueRequest, QueueReply>, key: String) {
        let begun = Instant::now();
        loop {
            let within = self.load.patience.saturating_sub(begun.elapsed());
            let request = QueueRequest::SubmitWithin { key: key.clone(), payload: vec![], within };
            let (answer, counted) = match queue.call(&request, DEADLINE).await {
                Ok(QueueReply::Accepted(job)) => {
                    self.seen.accepted(job);
                    (Answer::Confirmed, Counted::Success)
                }
                Ok(QueueReply::Refused(_)) => (Answer::Refused, Counted::Failure),
                Ok(_) | Err(_) => (Answer::Silence, Counted::Failure),
            };
            self.seen.ends(format!("the submission of `{key}`"), answer, counted);
            match answer {
                Answer::Refused => return,
                Answer::Confirmed if self.load.tries == 1 => return,
                Answer::Confirmed => break,
                Answer::Silence => sleep(random_duration(DEADLINE / 2, DEADLINE)).await,
            }
        }
        loop {
            sleep(LOOK).await;
            let answer = queue.call(&QueueRequest::State { key: key.clone() }, DEADLINE).await;
            if matches!(answer, Ok(QueueReply::State(state)) if state.map_or(self.forgets, JobState::is_final)) {
                return;
            }
        }
    }
}
