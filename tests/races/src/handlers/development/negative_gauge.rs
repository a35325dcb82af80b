//! A gauge reads two counters in an order that lets their difference underflow.

use super::{Case, Client, Handler, Replies, Version, handler, sync, words};
use sync::Arc;
use sync::atomic::{AtomicUsize, Ordering::SeqCst};

pub(super) const CASE: Case = Case {
    name: "negative_gauge",
    start,
    clients: &[Client::immediate(&["convert a", "convert b"]), Client::immediate(&["active", "active"])],
    final_requests: &[],
    check,
};

struct Server {
    version: Version,
    started: AtomicUsize,
    finished: AtomicUsize,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Server { version, started: AtomicUsize::default(), finished: AtomicUsize::default() });
    handler(service, Server::handle)
}

impl Server {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["convert", text] => self.convert(text),
            ["active"] => self.active(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn convert(&self, text: &str) -> String {
        self.started.fetch_add(1, SeqCst); // race: negative_gauge
        let reply = text.to_uppercase();
        self.finished.fetch_add(1, SeqCst); // race: negative_gauge
        reply
    }

    fn active(&self) -> String {
        let active = if self.version == Version::Buggy {
            let started = self.started.load(SeqCst); // race: negative_gauge
            let finished = self.finished.load(SeqCst); // race: negative_gauge
            started.checked_sub(finished)
        } else {
            let finished = self.finished.load(SeqCst);
            self.started.load(SeqCst).checked_sub(finished)
        };
        active.map_or_else(|| "underflow".into(), |count| count.to_string())
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.count("underflow"), 0, "the gauge saw more finished than started requests");
}
