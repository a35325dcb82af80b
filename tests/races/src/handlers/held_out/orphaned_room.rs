//! A user joins a chat room that the last departing member has just removed.

use std::collections::{BTreeMap, BTreeSet};

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::Mutex;

pub(super) const CASE: Case = Case {
    name: "orphaned_room",
    start,
    clients: &[
        Client::immediate(&["join rust ada", "leave rust ada"]),
        Client::immediate(&["size rust", "join rust bob"]),
    ],
    final_requests: &["size rust"],
    check,
};

type Room = Arc<Mutex<BTreeSet<String>>>;

struct Chat {
    version: Version,
    rooms: Mutex<BTreeMap<String, Room>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Chat { version, rooms: Mutex::default() });
    handler(service, Chat::handle)
}

impl Chat {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["join", room, user] => self.join(room, user).await.into(),
            ["leave", room, user] => self.leave(room, user).await.into(),
            ["size", room] => self.size(room).await.to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn join(&self, name: &str, user: &str) -> &'static str {
        let mut rooms = self.rooms.lock().await; // race: orphaned_room
        let room = Arc::clone(rooms.entry(name.into()).or_default());
        if self.version == Version::Buggy {
            drop(rooms); // race: orphaned_room
        }
        room.lock().await.insert(user.into()); // race: orphaned_room
        "ok"
    }

    async fn leave(&self, name: &str, user: &str) -> &'static str {
        let mut rooms = self.rooms.lock().await; // race: orphaned_room
        let Some(room) = rooms.get(name).cloned() else { return "no room" };
        let mut members = room.lock().await; // race: orphaned_room
        members.remove(user);
        if members.is_empty() {
            rooms.remove(name); // race: orphaned_room
        }
        "ok"
    }

    async fn size(&self, name: &str) -> usize {
        match self.rooms.lock().await.get(name) {
            Some(room) => room.lock().await.len(),
            None => 0,
        }
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "1", "the remaining member is not in the room");
}
