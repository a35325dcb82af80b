//! A shop checks and reduces its stock with two separate messages to an actor.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::{mpsc, oneshot};

pub(super) const CASE: Case = Case {
    name: "oversold_stock",
    start,
    clients: &[Client::immediate(&["buy", "buy"]), Client::immediate(&["buy", "buy"])],
    final_requests: &["stock"],
    check,
};

#[derive(Debug)]
enum Command {
    Get,
    Take,
    TakeIfAvailable,
}

type Message = (Command, oneshot::Sender<i32>);

/// Replies to each command with the stock before that command.
async fn run_inventory(mut inbox: mpsc::Receiver<Message>) {
    let mut stock = 3;
    while let Some((command, reply)) = inbox.recv().await {
        let before = stock;
        match command {
            Command::Take => stock -= 1,
            Command::TakeIfAvailable if stock > 0 => stock -= 1,
            Command::Get | Command::TakeIfAvailable => {}
        }
        let _ = reply.send(before);
    }
}

struct Shop {
    version: Version,
    inventory: mpsc::Sender<Message>,
}

fn start(version: Version) -> Handler {
    let (inventory, inbox) = mpsc::channel(8);
    tokio::spawn(run_inventory(inbox));
    let service = Arc::new(Shop { version, inventory });
    handler(service, Shop::handle)
}

impl Shop {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["buy"] => self.buy().await.into(),
            ["stock"] => self.call(Command::Get).await.to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn buy(&self) -> &'static str {
        let stock = if self.version == Version::Buggy {
            let stock = self.call(Command::Get).await; // race: oversold_stock
            if stock > 0 {
                self.call(Command::Take).await; // race: oversold_stock
            }
            stock
        } else {
            self.call(Command::TakeIfAvailable).await
        };
        if stock > 0 { "bought" } else { "sold out" }
    }

    async fn call(&self, command: Command) -> i32 {
        let (reply, response) = oneshot::channel();
        self.inventory.send((command, reply)).await.unwrap(); // race: oversold_stock
        response.await.unwrap()
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "0", "the shop must sell exactly its stock");
}
