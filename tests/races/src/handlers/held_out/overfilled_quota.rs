//! Two refills of a quota each add the same missing permits.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::{Mutex, Semaphore};

pub(super) const CASE: Case = Case {
    name: "overfilled_quota",
    start,
    clients: &[Client::immediate(&["spend", "refill"]), Client::immediate(&["spend", "refill"])],
    final_requests: &["available"],
    check,
};

const CAPACITY: usize = 4;

struct Quota {
    version: Version,
    tokens: Semaphore,
    refilling: Mutex<()>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Quota { version, tokens: Semaphore::new(CAPACITY), refilling: Mutex::default() });
    handler(service, Quota::handle)
}

impl Quota {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["spend"] => self.spend().into(),
            ["refill"] => self.refill().await.into(),
            ["available"] => self.tokens.available_permits().to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn spend(&self) -> &'static str {
        let Ok(permit) = self.tokens.try_acquire() else { return "limited" };
        permit.forget();
        "ok"
    }

    async fn refill(&self) -> &'static str {
        let _guard = if self.version == Version::Fixed { Some(self.refilling.lock().await) } else { None };
        let missing = CAPACITY.saturating_sub(self.tokens.available_permits()); // race: overfilled_quota
        if missing > 0 {
            self.tokens.add_permits(missing); // race: overfilled_quota
        }
        "ok"
    }
}

fn check(replies: &Replies) {
    let available: usize = replies.finals[0].parse().unwrap();
    assert!(available <= CAPACITY, "the quota holds {available} tokens, above its capacity of {CAPACITY}");
}
