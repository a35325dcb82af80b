//! A search subscribes to the index state after the rebuild that it waits for has ended.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::{RwLock, watch};

pub(super) const CASE: Case = Case {
    name: "late_watch_subscription",
    start,
    clients: &[
        Client::immediate(&["rebuild"]),
        Client::immediate(&["search rust"]),
        Client::immediate(&["search tokio"]),
    ],
    final_requests: &[],
    check,
};

struct Index {
    version: Version,
    rebuilding: watch::Sender<bool>,
    terms: RwLock<Vec<String>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Index {
        version,
        rebuilding: watch::channel(false).0,
        terms: RwLock::new(vec!["tokio".into(), "rust".into()]),
    });
    handler(service, Index::handle)
}

impl Index {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["rebuild"] => self.rebuild().await.into(),
            ["search", term] => self.search(term).await.to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn rebuild(&self) -> &'static str {
        self.rebuilding.send_replace(true);
        self.terms.write().await.sort();
        self.rebuilding.send_replace(false); // race: late_watch_subscription
        "ok"
    }

    async fn search(&self, term: &str) -> bool {
        let rebuilding = *self.rebuilding.borrow(); // race: late_watch_subscription
        if rebuilding {
            let mut state = self.rebuilding.subscribe(); // race: late_watch_subscription
            if self.version == Version::Buggy {
                state.changed().await.unwrap();
            } else {
                while *state.borrow_and_update() {
                    state.changed().await.unwrap();
                }
            }
        }
        self.terms.read().await.iter().any(|known| known == term)
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.count("true"), 2, "each search must find its term");
}
