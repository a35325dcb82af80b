//! A log computes the offset of an entry before it takes the lock for the append.

use super::{Case, Client, Handler, Replies, Version, handler, sync, words};
use sync::{Arc, Mutex};

pub(super) const CASE: Case = Case {
    name: "wrong_log_offset",
    start,
    clients: &[Client::immediate(&["append a", "append b"]), Client::immediate(&["append c"])],
    final_requests: &[],
    check,
};

struct Log {
    version: Version,
    entries: Mutex<Vec<String>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Log { version, entries: Mutex::default() });
    handler(service, Log::handle)
}

impl Log {
    #[allow(clippy::unused_async, reason = "a handler returns a future")]
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["append", entry] => self.append(entry).to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    fn append(&self, entry: &str) -> usize {
        if self.version == Version::Fixed {
            let mut entries = self.entries.lock().unwrap();
            let offset = entries.len();
            entries.push(format!("{offset}:{entry}"));
            return offset;
        }
        let offset = self.entries.lock().unwrap().len(); // race: wrong_log_offset
        let record = format!("{offset}:{entry}");
        self.entries.lock().unwrap().push(record); // race: wrong_log_offset
        offset
    }
}

fn check(replies: &Replies) {
    for offset in ["0", "1", "2"] {
        assert_eq!(replies.count(offset), 1, "offset {offset} must be assigned once");
    }
}
