//! A follower misses an event between fetching the history from an actor and subscribing.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::{mpsc, oneshot};

pub(super) const CASE: Case = Case {
    name: "subscription_gap",
    start,
    clients: &[Client::immediate(&["follow"]), Client::immediate(&["publish a", "publish b"])],
    final_requests: &["poll"],
    check,
};

#[derive(Debug)]
enum Command {
    Publish(String),
    History,
    Subscribe,
    Poll,
}

type Message = (Command, oneshot::Sender<Vec<String>>);

async fn run_broker(mut inbox: mpsc::Receiver<Message>) {
    let mut history = Vec::new();
    let mut cursor = None;
    while let Some((command, reply)) = inbox.recv().await {
        let events = match command {
            Command::Publish(event) => {
                history.push(event);
                Vec::new()
            }
            Command::History => history.clone(),
            Command::Subscribe => {
                cursor = Some(history.len());
                history.clone()
            }
            Command::Poll => cursor.replace(history.len()).map_or_else(Vec::new, |from| history[from..].to_vec()),
        };
        let _ = reply.send(events);
    }
}

struct Feed {
    version: Version,
    broker: mpsc::Sender<Message>,
}

fn start(version: Version) -> Handler {
    let (broker, inbox) = mpsc::channel(8);
    tokio::spawn(run_broker(inbox));
    let service = Arc::new(Feed { version, broker });
    handler(service, Feed::handle)
}

impl Feed {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["publish", event] => self.publish(event).await.into(),
            ["follow"] => self.follow().await.len().to_string(),
            ["poll"] => self.call(Command::Poll).await.len().to_string(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn publish(&self, event: &str) -> &'static str {
        self.call(Command::Publish(event.into())).await; // race: subscription_gap
        "ok"
    }

    async fn follow(&self) -> Vec<String> {
        if self.version == Version::Fixed {
            return self.call(Command::Subscribe).await;
        }
        let history = self.call(Command::History).await; // race: subscription_gap
        self.call(Command::Subscribe).await; // race: subscription_gap
        history
    }

    async fn call(&self, command: Command) -> Vec<String> {
        let (reply, response) = oneshot::channel();
        self.broker.send((command, reply)).await.unwrap(); // race: subscription_gap
        response.await.unwrap()
    }
}

fn check(replies: &Replies) {
    let received = replies.clients[0][0].parse::<u32>().unwrap() + replies.finals[0].parse::<u32>().unwrap();
    assert_eq!(received, 2, "the follower must receive each event once");
}
