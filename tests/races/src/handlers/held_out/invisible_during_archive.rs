//! A lookup misses a document that is moving between two storage tiers.

use std::collections::BTreeSet;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::RwLock;

pub(super) const CASE: Case = Case {
    name: "invisible_during_archive",
    start,
    clients: &[Client::immediate(&["find report", "find report"]), Client::immediate(&["archive report"])],
    final_requests: &[],
    check,
};

struct Documents {
    version: Version,
    recent: RwLock<BTreeSet<String>>,
    archived: RwLock<BTreeSet<String>>,
}

fn start(version: Version) -> Handler {
    let service =
        Arc::new(Documents { version, recent: RwLock::new(["report".into()].into()), archived: RwLock::default() });
    handler(service, Documents::handle)
}

impl Documents {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["find", name] => self.find(name).await.to_string(),
            ["archive", name] => self.archive(name).await.into(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn find(&self, name: &str) -> bool {
        let recent = self.recent.read().await.contains(name); // race: invisible_during_archive
        recent || self.archived.read().await.contains(name) // race: invisible_during_archive
    }

    async fn archive(&self, name: &str) -> &'static str {
        if self.version == Version::Buggy {
            let document = self.recent.write().await.take(name); // race: invisible_during_archive
            self.archived.write().await.extend(document); // race: invisible_during_archive
        } else {
            let mut recent = self.recent.write().await;
            self.archived.write().await.extend(recent.take(name));
        }
        "ok"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.count("true"), 2, "a lookup missed an existing document");
}
