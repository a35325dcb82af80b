//! Two copy-on-write updates of a routing table overwrite each other.

use std::collections::BTreeSet;

use super::{Case, Client, Handler, Replies, Version, handler, sync, words};
use sync::{Arc, RwLock};

pub(super) const CASE: Case = Case {
    name: "lost_route_update",
    start,
    clients: &[
        Client::immediate(&["count", "add /users"]),
        Client::immediate(&["count", "add /orders"]),
        Client::immediate(&["count"]),
    ],
    final_requests: &["count"],
    check,
};

struct Router {
    version: Version,
    routes: RwLock<Arc<BTreeSet<String>>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Router { version, routes: RwLock::default() });
    handler(service, Router::handle)
}

impl Router {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["add", path] => self.add(path).into(),
            ["count"] => self.routes.read().unwrap().len().to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn add(&self, path: &str) -> &'static str {
        if self.version == Version::Buggy {
            let mut routes = BTreeSet::clone(&self.routes.read().unwrap()); // race: lost_route_update
            routes.insert(path.into());
            *self.routes.write().unwrap() = Arc::new(routes); // race: lost_route_update
        } else {
            Arc::make_mut(&mut self.routes.write().unwrap()).insert(path.into());
        }
        "ok"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "2", "an acknowledged route is missing");
}
