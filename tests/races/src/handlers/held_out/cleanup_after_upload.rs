//! The cleanup task of a deleted avatar runs after the upload task of its replacement.

use std::collections::BTreeSet;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::Mutex;

pub(super) const CASE: Case = Case {
    name: "cleanup_after_upload",
    start,
    clients: &[Client::immediate(&["delete"]), Client::immediate(&["upload 1"])],
    final_requests: &["get"],
    check,
};

struct Avatars {
    version: Version,
    current: Mutex<Option<String>>,
    blobs: Mutex<BTreeSet<String>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Avatars {
        version,
        current: Mutex::new(Some("avatar".into())),
        blobs: Mutex::new(["avatar".into()].into()),
    });
    handler(service, Avatars::handle)
}

impl Avatars {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["upload", id] => self.upload(id).await.into(),
            ["delete"] => self.delete().await.into(),
            ["get"] => self.get().await.into(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn upload(self: Arc<Self>, id: &str) -> &'static str {
        let key = if self.version == Version::Buggy { "avatar".into() } else { format!("avatar-{id}") };
        let mut current = self.current.lock().await;
        *current = Some(key.clone());
        let task = tokio::spawn(Arc::clone(&self).store_blob(key)); // race: cleanup_after_upload
        drop(current);
        task.await.unwrap();
        "ok"
    }

    async fn delete(self: Arc<Self>) -> &'static str {
        let mut current = self.current.lock().await;
        let Some(key) = current.take() else { return "none" };
        let task = tokio::spawn(Arc::clone(&self).remove_blob(key)); // race: cleanup_after_upload
        drop(current);
        task.await.unwrap();
        "ok"
    }

    async fn store_blob(self: Arc<Self>, key: String) {
        self.blobs.lock().await.insert(key); // race: cleanup_after_upload
    }

    async fn remove_blob(self: Arc<Self>, key: String) {
        self.blobs.lock().await.remove(&key); // race: cleanup_after_upload
    }

    async fn get(&self) -> &'static str {
        let Some(key) = self.current.lock().await.clone() else { return "none" };
        if self.blobs.lock().await.contains(&key) { "found" } else { "dangling" }
    }
}

fn check(replies: &Replies) {
    assert_ne!(replies.finals[0], "dangling", "the avatar refers to a deleted blob");
}
