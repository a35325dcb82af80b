//! A request misses the notification that another request has rendered the page.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::atomic::{AtomicBool, Ordering::SeqCst};
use sync::{Arc, Mutex};
use tokio::sync::Notify;

pub(super) const CASE: Case = Case {
    name: "single_flight_wakeup",
    start,
    clients: &[Client::immediate(&["page"]), Client::immediate(&["page"]), Client::immediate(&["page"])],
    final_requests: &[],
    check,
};

struct Renderer {
    version: Version,
    claimed: AtomicBool,
    page: Mutex<Option<String>>,
    rendered: Notify,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Renderer {
        version,
        claimed: AtomicBool::default(),
        page: Mutex::default(),
        rendered: Notify::default(),
    });
    handler(service, Renderer::handle)
}

impl Renderer {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["page"] => self.page().await,
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn page(&self) -> String {
        if !self.claimed.swap(true, SeqCst) {
            *self.page.lock().unwrap() = Some("welcome".into()); // race: single_flight_wakeup
            self.rendered.notify_waiters(); // race: single_flight_wakeup
        }
        if self.version == Version::Buggy {
            let missing = self.page.lock().unwrap().is_none(); // race: single_flight_wakeup
            if missing {
                self.rendered.notified().await; // race: single_flight_wakeup
            }
        } else {
            let mut rendered = std::pin::pin!(self.rendered.notified());
            rendered.as_mut().enable();
            let missing = self.page.lock().unwrap().is_none();
            if missing {
                rendered.await;
            }
        }
        self.page.lock().unwrap().clone().unwrap_or_default()
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.count("welcome"), 3, "each client must get the page");
}
