//! Opposite transfers lock two accounts in opposite orders.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::Mutex;

pub(super) const CASE: Case = Case {
    name: "transfer_deadlock",
    start,
    clients: &[Client::immediate(&["balance 0", "transfer 0 1"]), Client::immediate(&["balance 1", "transfer 1 0"])],
    final_requests: &["balance 0", "balance 1"],
    check,
};

struct Bank {
    version: Version,
    accounts: Vec<Mutex<i32>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Bank { version, accounts: vec![Mutex::new(100), Mutex::new(100)] });
    handler(service, Bank::handle)
}

impl Bank {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["transfer", from, to] if from != to => {
                self.transfer(from.parse().unwrap(), to.parse().unwrap()).await.into()
            }
            ["balance", id] => self.accounts[id.parse::<usize>().unwrap()].lock().await.to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn transfer(&self, from: usize, to: usize) -> &'static str {
        let (mut source, mut target);
        if self.version == Version::Buggy || from < to {
            source = self.accounts[from].lock().await; // race: transfer_deadlock
            target = self.accounts[to].lock().await; // race: transfer_deadlock
        } else {
            target = self.accounts[to].lock().await;
            source = self.accounts[from].lock().await;
        }
        *source -= 10;
        *target += 10;
        "ok"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals, ["100", "100"], "opposite transfers must cancel out");
}
