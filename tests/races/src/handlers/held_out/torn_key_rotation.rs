//! A token names one key but is signed with the next key.

use super::{Case, Client, Handler, Replies, Version, handler, sync, words};
use sync::{Arc, RwLock};

pub(super) const CASE: Case = Case {
    name: "torn_key_rotation",
    start,
    clients: &[Client::immediate(&["sign 7", "sign 7"]), Client::immediate(&["sign 7", "rotate 200"])],
    final_requests: &[],
    check,
};

struct Key {
    id: u32,
    secret: u32,
}

struct Signer {
    version: Version,
    key: RwLock<Key>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Signer { version, key: RwLock::new(Key { id: 1, secret: 100 }) });
    handler(service, Signer::handle)
}

impl Signer {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["sign", claim] => self.sign(claim.parse().unwrap()),
            ["rotate", secret] => self.rotate(secret.parse().unwrap()).into(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn sign(&self, claim: u32) -> String {
        if self.version == Version::Fixed {
            let key = self.key.read().unwrap();
            return format!("{}.{}", key.id, key.secret + claim);
        }
        let id = self.key.read().unwrap().id; // race: torn_key_rotation
        let signature = self.key.read().unwrap().secret + claim; // race: torn_key_rotation
        format!("{id}.{signature}")
    }

    fn rotate(&self, secret: u32) -> &'static str {
        let mut key = self.key.write().unwrap(); // race: torn_key_rotation
        *key = Key { id: key.id + 1, secret };
        "ok"
    }
}

fn check(replies: &Replies) {
    let valid = replies.count("1.107") + replies.count("2.207");
    assert_eq!(valid, 3, "a signature does not match its key ID");
}
