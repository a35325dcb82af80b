//! A login and a ban lock the sessions and the ban list in opposite orders.

use std::collections::BTreeSet;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::{Mutex, RwLock};

pub(super) const CASE: Case = Case {
    name: "ban_login_deadlock",
    start,
    clients: &[Client::immediate(&["login ada", "login eve"]), Client::immediate(&["online", "ban eve"])],
    final_requests: &["online"],
    check,
};

struct Gateway {
    version: Version,
    sessions: Mutex<BTreeSet<String>>,
    banned: RwLock<BTreeSet<String>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Gateway { version, sessions: Mutex::default(), banned: RwLock::default() });
    handler(service, Gateway::handle)
}

impl Gateway {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["login", user] => self.log_in(user).await.into(),
            ["ban", user] => self.ban(user).await.into(),
            ["online"] => self.sessions.lock().await.len().to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn log_in(&self, user: &str) -> &'static str {
        let mut sessions = self.sessions.lock().await; // race: ban_login_deadlock
        if self.is_banned(user).await {
            return "banned";
        }
        sessions.insert(user.into());
        "ok"
    }

    async fn is_banned(&self, user: &str) -> bool {
        self.banned.read().await.contains(user) // race: ban_login_deadlock
    }

    async fn ban(&self, user: &str) -> &'static str {
        let mut banned = self.banned.write().await; // race: ban_login_deadlock
        banned.insert(user.into());
        if self.version == Version::Fixed {
            drop(banned);
        }
        self.sessions.lock().await.remove(user); // race: ban_login_deadlock
        "ok"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "1", "only the permitted user must be online");
}
