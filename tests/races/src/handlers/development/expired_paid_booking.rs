//! An expiry timer cancels a booking that was paid after the timer checked it.

use std::time::Duration;

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::Mutex;

pub(super) const CASE: Case = Case {
    name: "expired_paid_booking",
    start,
    clients: &[Client { delay: HOLD_TIME, requests: &["pay"] }, Client::immediate(&["status"])],
    final_requests: &["status"],
    check,
};

const HOLD_TIME: Duration = Duration::from_millis(100);

#[derive(Debug, PartialEq)]
enum Status {
    Held,
    Paid,
    Expired,
}

struct Booking {
    version: Version,
    status: Mutex<Status>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Booking { version, status: Mutex::new(Status::Held) });
    tokio::spawn(Arc::clone(&service).expire());
    handler(service, Booking::handle)
}

impl Booking {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["pay"] => self.pay().await.into(),
            ["status"] => format!("{:?}", *self.status.lock().await),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn pay(&self) -> &'static str {
        let mut status = self.status.lock().await; // race: expired_paid_booking
        if *status == Status::Expired {
            return "expired";
        }
        *status = Status::Paid; // race: expired_paid_booking
        "paid"
    }

    async fn expire(self: Arc<Self>) {
        tokio::time::sleep(HOLD_TIME).await;
        let unpaid = *self.status.lock().await == Status::Held; // race: expired_paid_booking
        if unpaid {
            let mut status = self.status.lock().await; // race: expired_paid_booking
            if self.version == Version::Buggy || *status == Status::Held {
                *status = Status::Expired; // race: expired_paid_booking
            }
        }
    }
}

fn check(replies: &Replies) {
    let expected = if replies.count("paid") == 1 { "Paid" } else { "Expired" };
    assert_eq!(replies.finals[0], expected, "the status contradicts the reply to the payment");
}
