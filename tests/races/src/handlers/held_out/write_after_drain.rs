//! A shutdown takes its last snapshot before an admitted write counts itself as active.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use tokio::sync::{Mutex, Notify};

pub(super) const CASE: Case = Case {
    name: "write_after_drain",
    start,
    clients: &[Client::immediate(&["write a", "write b"]), Client::immediate(&["write c", "shutdown"])],
    final_requests: &[],
    check,
};

struct Journal {
    version: Version,
    draining: AtomicBool,
    active: AtomicUsize,
    idle: Notify,
    entries: Mutex<Vec<String>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Journal {
        version,
        draining: AtomicBool::default(),
        active: AtomicUsize::default(),
        idle: Notify::default(),
        entries: Mutex::default(),
    });
    handler(service, Journal::handle)
}

impl Journal {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["write", entry] => self.write(entry).await.into(),
            ["shutdown"] => self.shut_down().await.to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn write(&self, entry: &str) -> &'static str {
        let draining = self.draining.load(SeqCst); // race: write_after_drain
        if draining {
            return "rejected";
        }
        self.active.fetch_add(1, SeqCst); // race: write_after_drain
        let admitted = self.version == Version::Buggy || !self.draining.load(SeqCst);
        if admitted {
            self.entries.lock().await.push(entry.into()); // race: write_after_drain
        }
        if self.active.fetch_sub(1, SeqCst) == 1 {
            self.idle.notify_one();
        }
        if admitted { "stored" } else { "rejected" }
    }

    /// Waits for active writes and returns the size of the last snapshot.
    async fn shut_down(&self) -> usize {
        self.draining.store(true, SeqCst); // race: write_after_drain
        loop {
            let active = self.active.load(SeqCst); // race: write_after_drain
            if active == 0 {
                return self.entries.lock().await.len(); // race: write_after_drain
            }
            self.idle.notified().await;
        }
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.clients[1][1], replies.count("stored").to_string(), "the snapshot lacks a stored entry");
}
