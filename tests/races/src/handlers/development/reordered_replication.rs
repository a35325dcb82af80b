//! A store assumes that replication tasks run in the order in which they were spawned.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::Mutex;

pub(super) const CASE: Case = Case {
    name: "reordered_replication",
    start,
    clients: &[Client::immediate(&["put red"]), Client::immediate(&["put blue"])],
    final_requests: &["primary", "replica"],
    check,
};

#[derive(Clone, Default)]
struct Record {
    revision: u64,
    value: String,
}

struct Store {
    version: Version,
    primary: Mutex<Record>,
    replica: Mutex<Record>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Store { version, primary: Mutex::default(), replica: Mutex::default() });
    handler(service, Store::handle)
}

impl Store {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["put", value] => self.put(value).await.into(),
            ["primary"] => self.primary.lock().await.value.clone(),
            ["replica"] => self.replica.lock().await.value.clone(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn put(self: Arc<Self>, value: &str) -> &'static str {
        let mut primary = self.primary.lock().await;
        *primary = Record { revision: primary.revision + 1, value: value.into() };
        let task = tokio::spawn(Arc::clone(&self).replicate(primary.clone())); // race: reordered_replication
        drop(primary);
        task.await.unwrap();
        "ok"
    }

    async fn replicate(self: Arc<Self>, record: Record) {
        let mut replica = self.replica.lock().await; // race: reordered_replication
        if self.version == Version::Buggy || record.revision > replica.revision {
            *replica = record; // race: reordered_replication
        }
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], replies.finals[1], "the replica differs from the primary");
}
