//! A queue acknowledges a job that is behind the stop message and never runs.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::{RwLock, mpsc, oneshot};

pub(super) const CASE: Case = Case {
    name: "job_behind_shutdown",
    start,
    clients: &[
        Client::immediate(&["submit", "submit"]),
        Client::immediate(&["submit", "submit"]),
        Client::immediate(&["closed", "shutdown"]),
    ],
    final_requests: &[],
    check,
};

#[derive(Debug)]
enum Message {
    Job,
    Stop(oneshot::Sender<usize>),
}

async fn run_worker(mut inbox: mpsc::Receiver<Message>) {
    let mut completed = 0;
    while let Some(message) = inbox.recv().await {
        match message {
            Message::Job => completed += 1,
            Message::Stop(reply) => {
                let _ = reply.send(completed);
                return;
            }
        }
    }
}

struct Queue {
    version: Version,
    closed: RwLock<bool>,
    worker: mpsc::Sender<Message>,
}

fn start(version: Version) -> Handler {
    let (worker, inbox) = mpsc::channel(8);
    tokio::spawn(run_worker(inbox));
    let service = Arc::new(Queue { version, closed: RwLock::default(), worker });
    handler(service, Queue::handle)
}

impl Queue {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["submit"] => self.submit().await.into(),
            ["shutdown"] => self.shut_down().await.to_string(),
            ["closed"] => self.closed.read().await.to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn submit(&self) -> &'static str {
        let closed = self.closed.read().await; // race: job_behind_shutdown
        if *closed {
            return "rejected";
        }
        if self.version == Version::Buggy {
            drop(closed); // race: job_behind_shutdown
        }
        let sent = self.worker.send(Message::Job).await; // race: job_behind_shutdown
        if sent.is_ok() { "accepted" } else { "rejected" }
    }

    /// Stops the worker and returns the number of completed jobs.
    async fn shut_down(&self) -> usize {
        let (reply, completed) = oneshot::channel();
        *self.closed.write().await = true; // race: job_behind_shutdown
        self.worker.send(Message::Stop(reply)).await.unwrap(); // race: job_behind_shutdown
        completed.await.unwrap()
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.clients[2][1], replies.count("accepted").to_string(), "an accepted job never ran");
}
