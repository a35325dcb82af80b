//! The worker, with each of its ten defects and their fixes.

use std::io;
use std::time::Duration;

use tumult_sim::fault::cancellable;
use tumult_sim::time::{sleep, timeout};

use super::store::{Client, PATIENCE};
use super::{Bug, JOBS, PAUSE};

/// The time of some work between two requests.
const WORK: Duration = Duration::from_millis(1);

#[derive(Debug, Default)]
pub(super) struct Worker {
    pub(super) is_fixed: bool,
    pub(super) store: Client,
    /// Whether the only permit of its pool is taken.
    pub(super) is_busy: bool,
}

/// Gives up a future after a while, as the handler of a request does.
async fn limited<T>(future: impl Future<Output = T>) -> Option<T> {
    timeout(PATIENCE / 2, cancellable("handler", future)).await.ok().flatten()
}

impl Worker {
    /// Handles the jobs in their order. The key `next` has the first one that is not acknowledged.
    pub(super) async fn run(mut self, bug: Bug) {
        loop {
            sleep(PAUSE).await;
            let result = match self.store.ask("GET next").await {
                Ok(JOBS..) => return,
                Ok(job) => self.handle(bug, job).await,
                Err(error) => Err(error),
            };
            if result.is_err() {
                self.store.stream = None;
            }
        }
    }

    async fn ask_all(&mut self, commands: &[&str]) -> io::Result<()> {
        for command in commands {
            self.store.ask(command).await?;
        }
        Ok(())
    }

    /// Makes the key `done:JOB` 1, and acknowledges the job.
    async fn handle(&mut self, bug: Bug, job: u64) -> io::Result<()> {
        let (set, add) = (&*format!("SET done:{job} 1"), &*format!("ADD done:{job} 1"));
        let acknowledge = &*format!("SWAP next {job} {}", job + 1);
        match bug {
            Bug::EarlyAcknowledgement if !self.is_fixed => return self.ask_all(&[acknowledge, set]).await,
            Bug::RepeatedIncrement if !self.is_fixed => self.ask_all(&[add]).await?,
            Bug::IgnoredError if !self.is_fixed => _ = self.store.ask(set).await,
            Bug::EarlyAcknowledgement | Bug::RepeatedIncrement | Bug::IgnoredError => self.ask_all(&[set]).await?,
            Bug::KeyBeforeEffect => {
                if self.store.ask(&format!("GET seen:{job}")).await? == 0 {
                    let all = ["BEGIN", &format!("SET seen:{job} 1"), set, "COMMIT"];
                    self.ask_all(if self.is_fixed { &all } else { &all[1..3] }).await?;
                }
            }
            Bug::UndoneCommit => {
                self.ask_all(&[set, "BEGIN", acknowledge]).await?;
                if self.store.ask("COMMIT").await.is_err() && !self.is_fixed {
                    self.store.ask(&format!("SET done:{job} 0")).await?;
                }
                return Ok(());
            }
            Bug::ResumedTransaction => {
                self.ask_all(&["BEGIN", set]).await?;
                if self.store.ask(&format!("SET log:{job} 1")).await.is_err() && self.is_fixed {
                    return Ok(());
                }
                return self.ask_all(&[acknowledge, "COMMIT"]).await;
            }
            Bug::AbandonedLock => {
                let holder = self.store.ask("SWAP lock 0 1").await?;
                if holder != 0 && !self.is_fixed {
                    return Ok(());
                }
                self.ask_all(&[set, "SET lock 0"]).await?;
            }
            Bug::StaleReply => {
                let has_ended = limited(self.store.exchange("GET unused")).await.transpose()?.is_some();
                self.close_if(!has_ended);
                let amount = self.store.ask("GET amount").await?;
                self.store.ask(&format!("SET done:{job} {amount}")).await?;
            }
            Bug::OpenTransaction => {
                let has_ended = limited(self.audit()).await.transpose()?.is_some();
                self.close_if(!has_ended);
                self.store.ask(set).await?;
                return Client::default().ask(acknowledge).await.map(drop);
            }
            Bug::LeakedPermit => {
                let result = limited(self.with_permit(set)).await;
                self.is_busy &= !self.is_fixed;
                result.ok_or(io::ErrorKind::TimedOut)??;
            }
        }
        self.ask_all(&[acknowledge]).await
    }

    /// The fix for a connection that a dropped future has left in an unknown state.
    fn close_if(&mut self, was_dropped: bool) {
        self.store.stream.take_if(|_| was_dropped && self.is_fixed);
    }

    async fn audit(&mut self) -> io::Result<()> {
        self.store.ask("BEGIN").await?;
        sleep(WORK).await;
        self.ask_all(&["SET audit 1", "COMMIT"]).await
    }

    async fn with_permit(&mut self, command: &str) -> io::Result<u64> {
        if std::mem::replace(&mut self.is_busy, true) {
            return Err(io::ErrorKind::ResourceBusy.into());
        }
        let reply = self.store.ask(command).await;
        self.is_busy = false;
        reply
    }
}
