//! An autosave timer clears the dirty flag of an edit that it has not saved.

use std::time::Duration;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::atomic::{AtomicBool, Ordering::SeqCst};
use sync::{Arc, Mutex};

pub(super) const CASE: Case = Case {
    name: "autosave_clears_edit",
    start,
    clients: &[Client { delay: SAVE_DELAY, requests: &["edit final"] }, Client::immediate(&["read"])],
    final_requests: &["save"],
    check,
};

const SAVE_DELAY: Duration = Duration::from_millis(100);

struct Editor {
    version: Version,
    text: Mutex<String>,
    saved: Mutex<String>,
    dirty: AtomicBool,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Editor {
        version,
        text: Mutex::new("draft".into()),
        saved: Mutex::default(),
        dirty: AtomicBool::new(true),
    });
    tokio::spawn(Arc::clone(&service).autosave());
    handler(service, Editor::handle)
}

impl Editor {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["edit", text] => self.edit(text).into(),
            ["read"] => self.text.lock().unwrap().clone(),
            ["save"] => self.save(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn edit(&self, text: &str) -> &'static str {
        *self.text.lock().unwrap() = text.into(); // race: autosave_clears_edit
        self.dirty.store(true, SeqCst); // race: autosave_clears_edit
        "ok"
    }

    fn save(&self) -> String {
        let mut saved = self.saved.lock().unwrap();
        if self.version == Version::Buggy {
            if self.dirty.load(SeqCst) {
                saved.clone_from(&self.text.lock().unwrap()); // race: autosave_clears_edit
                self.dirty.store(false, SeqCst); // race: autosave_clears_edit
            }
        } else if self.dirty.swap(false, SeqCst) {
            saved.clone_from(&self.text.lock().unwrap());
        }
        saved.clone()
    }

    async fn autosave(self: Arc<Self>) {
        tokio::time::sleep(SAVE_DELAY).await;
        self.save();
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "final", "an acknowledged edit was never saved");
}
