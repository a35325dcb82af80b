//! A client that submits jobs, retries each submission until the queue accepts the job, and can wait until all jobs
//! have ended.

use std::io;
use std::time::Duration;

use tumult_invariants::{Answer, Counted};
use tumult_sim::Process;
use tumult_sim::net::rpc::Client;
use tumult_sim::process::random_duration;
use tumult_sim::time::sleep;

use super::messages::{PORT, QueueReply, QueueRequest};
use super::{JobState, Observers};

/// Timeout of a call to the queue. It is longer than the queue's own timeout for the store.
const DEADLINE: Duration = Duration::from_millis(250);
/// Wait before the first retry. It doubles with each retry, up to `BACKOFF_LONGEST`.
const BACKOFF: Duration = Duration::from_millis(50);
const BACKOFF_LONGEST: Duration = Duration::from_secs(2);
/// Maximum number of tries of a submission (about half an hour); then the client gives up.
const TRIES: u32 = 1000;
/// Interval at which a client polls the state of its jobs.
const LOOK: Duration = Duration::from_millis(100);

#[derive(Clone)]
pub(super) struct Submitter {
    pub(super) name: String,
    pub(super) queue: Process,
    pub(super) jobs: u32,
    /// Minimum length of a job's payload, in bytes.
    pub(super) payload: usize,
    /// Whether the queue deletes completed jobs. Then an unknown job counts as ended.
    pub(super) forgets: bool,
    pub(super) seen: Observers,
}

impl Submitter {
    fn key(&self, n: u32) -> String {
        format!("{}-{n}", self.name)
    }

    /// Returns the payload of job `n`: its number, padded with non-zero bytes to the configured length.
    fn payload(&self, n: u32) -> Vec<u8> {
        let mut payload = n.to_le_bytes().to_vec();
        payload.resize(self.payload.max(payload.len()), b'.');
        payload
    }

    async fn connect(&self) -> io::Result<Client<QueueRequest, QueueReply>> {
        Client::connect((self.queue, PORT)).await
    }

    /// Submits the jobs one after the other and returns the number of accepted jobs.
    pub(super) async fn submit(&self) -> io::Result<u32> {
        let queue = self.connect().await?;
        let mut accepted = 0;
        for n in 1..=self.jobs {
            accepted += u32::from(self.submit_one(&queue, n).await);
        }
        Ok(accepted)
    }

    async fn submit_one(&self, queue: &Client<QueueRequest, QueueReply>, n: u32) -> bool {
        let request = QueueRequest::Submit { key: self.key(n), payload: self.payload(n) };
        let what = || format!("{}'s submission of `{}`", self.name, self.key(n));
        let mut backoff = BACKOFF;
        for _ in 0..TRIES {
            let answer = match queue.call(&request, DEADLINE).await {
                Ok(QueueReply::Accepted(job)) => {
                    self.seen.ends(what(), Answer::Confirmed, Counted::Success);
                    self.seen.accepted(job);
                    return true;
                }
                Ok(QueueReply::Refused(_)) => Answer::Refused,
                // The queue got no answer from the store, so the job may or may not be in the log.
                Ok(_) | Err(_) => Answer::Silence,
            };
            self.seen.ends(what(), answer, Counted::Failure);
            sleep(backoff / 2 + random_duration(Duration::ZERO, backoff / 2)).await;
            backoff = (backoff * 2).min(BACKOFF_LONGEST);
        }
        false
    }

    /// Waits until all jobs are in a final state.
    pub(super) async fn settled(&self) -> io::Result<()> {
        let queue = self.connect().await?;
        for n in 1..=self.jobs {
            loop {
                let request = QueueRequest::State { key: self.key(n) };
                match queue.call(&request, DEADLINE).await {
                    Ok(QueueReply::State(state)) if state.map_or(self.forgets, JobState::is_final) => break,
                    _ => sleep(LOOK).await,
                }
            }
        }
        Ok(())
    }
}
