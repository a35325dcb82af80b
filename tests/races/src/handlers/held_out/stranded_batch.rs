//! A vote stays pending because the active committer has already made its last check.

use super::{Case, Client, Handler, Replies, Version, handler, sync, words};
use sync::Arc;
use sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};

pub(super) const CASE: Case = Case {
    name: "stranded_batch",
    start,
    clients: &[Client::immediate(&["vote", "vote"]), Client::immediate(&["vote", "vote"])],
    final_requests: &["total"],
    check,
};

struct Tally {
    version: Version,
    pending: AtomicUsize,
    committed: AtomicUsize,
    committing: AtomicBool,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Tally {
        version,
        pending: AtomicUsize::default(),
        committed: AtomicUsize::default(),
        committing: AtomicBool::default(),
    });
    handler(service, Tally::handle)
}

impl Tally {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["vote"] => self.vote().into(),
            ["total"] => self.committed.load(SeqCst).to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn vote(&self) -> &'static str {
        self.pending.fetch_add(1, SeqCst); // race: stranded_batch
        loop {
            let busy = self.committing.swap(true, SeqCst); // race: stranded_batch
            if busy {
                return "ok";
            }
            self.commit_pending();
            self.committing.store(false, SeqCst); // race: stranded_batch
            if self.version == Version::Buggy || self.pending.load(SeqCst) == 0 {
                return "ok";
            }
        }
    }

    fn commit_pending(&self) {
        loop {
            let batch = self.pending.swap(0, SeqCst); // race: stranded_batch
            if batch == 0 {
                return;
            }
            self.committed.fetch_add(batch, SeqCst);
        }
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "4", "an acknowledged vote was never committed");
}
