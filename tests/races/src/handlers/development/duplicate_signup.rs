//! A registry checks and claims a user name in separate critical sections.

use std::collections::BTreeMap;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::Mutex;

pub(super) const CASE: Case = Case {
    name: "duplicate_signup",
    start,
    clients: &[Client::immediate(&["signup ada a@example.org"]), Client::immediate(&["signup ada b@example.org"])],
    final_requests: &[],
    check,
};

struct Registry {
    version: Version,
    users: Mutex<BTreeMap<String, String>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Registry { version, users: Mutex::default() });
    handler(service, Registry::handle)
}

impl Registry {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["signup", name, email] => self.sign_up(name, email).await.into(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn sign_up(&self, name: &str, email: &str) -> &'static str {
        let taken = self.users.lock().await.contains_key(name); // race: duplicate_signup
        if taken {
            return "taken";
        }
        let email = email.to_lowercase();
        let mut users = self.users.lock().await; // race: duplicate_signup
        if self.version == Version::Fixed && users.contains_key(name) {
            return "taken";
        }
        users.insert(name.into(), email); // race: duplicate_signup
        "created"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.count("created"), 1, "exactly one client must get the name");
}
