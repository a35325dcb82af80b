//! A usage meter discards records that arrive between billing and clearing its buffer.

use super::{Case, Client, Handler, Replies, Version, handler, sync, words};
use sync::{Arc, Mutex};

pub(super) const CASE: Case = Case {
    name: "lost_usage_record",
    start,
    clients: &[Client::immediate(&["record 1", "record 2"]), Client::immediate(&["record 4", "bill"])],
    final_requests: &["bill"],
    check,
};

struct Meter {
    version: Version,
    records: Mutex<Vec<u32>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Meter { version, records: Mutex::default() });
    handler(service, Meter::handle)
}

impl Meter {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["record", units] => self.record(units.parse().unwrap()).into(),
            ["bill"] => self.bill().to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn record(&self, units: u32) -> &'static str {
        self.records.lock().unwrap().push(units); // race: lost_usage_record
        "ok"
    }

    fn bill(&self) -> u32 {
        if self.version == Version::Fixed {
            return self.records.lock().unwrap().drain(..).sum();
        }
        let total = self.records.lock().unwrap().iter().sum(); // race: lost_usage_record
        self.records.lock().unwrap().clear(); // race: lost_usage_record
        total
    }
}

fn check(replies: &Replies) {
    let billed = replies.clients[1][1].parse::<u32>().unwrap() + replies.finals[0].parse::<u32>().unwrap();
    assert_eq!(billed, 7, "each unit must be billed once");
}
