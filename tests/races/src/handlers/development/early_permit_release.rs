//! A pool releases a permit before the connection is back in the idle list.

use std::collections::BTreeSet;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::{Arc, Mutex};
use tokio::sync::Semaphore;

pub(super) const CASE: Case = Case {
    name: "early_permit_release",
    start,
    clients: &[
        Client::immediate(&["query users", "query orders"]),
        Client::immediate(&["query items", "query users"]),
        Client::immediate(&["query orders", "query items"]),
    ],
    final_requests: &[],
    check,
};

#[derive(Default)]
struct Connection {
    statements: BTreeSet<String>,
}

struct Pool {
    version: Version,
    permits: Semaphore,
    idle: Mutex<Vec<Connection>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Pool {
        version,
        permits: Semaphore::new(2),
        idle: Mutex::new(vec![Connection::default(), Connection::default()]),
    });
    handler(service, Pool::handle)
}

impl Pool {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["query", table] => self.query(table).await.into(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn query(&self, table: &str) -> &'static str {
        let permit = self.permits.acquire().await.unwrap(); // race: early_permit_release
        let connection = self.idle.lock().unwrap().pop(); // race: early_permit_release
        let Some(mut connection) = connection else { return "pool empty" };
        connection.statements.insert(format!("select * from {table}"));
        if self.version == Version::Buggy {
            drop(permit); // race: early_permit_release
        }
        self.idle.lock().unwrap().push(connection); // race: early_permit_release
        "ok"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.count("ok"), 6, "a permit holder found no idle connection");
}
