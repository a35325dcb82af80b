//! A cache miss stores an old price after an update has invalidated the cache.

use super::{Case, Client, Handler, Replies, Version, handler, sync, tokio, words};
use sync::Arc;
use tokio::sync::RwLock;

pub(super) const CASE: Case = Case {
    name: "stale_cache_fill",
    start,
    clients: &[Client::immediate(&["get", "get"]), Client::immediate(&["set 12"])],
    final_requests: &["get"],
    check,
};

struct Catalog {
    version: Version,
    price: RwLock<u32>,
    cache: RwLock<Option<u32>>,
}

fn start(version: Version) -> Handler {
    let service = Arc::new(Catalog { version, price: RwLock::new(10), cache: RwLock::default() });
    handler(service, Catalog::handle)
}

impl Catalog {
    async fn handle(self: Arc<Self>, request: String) -> String {
        match words(&request)[..] {
            ["get"] => self.get().await.to_string(),
            ["set", price] => self.set(price.parse().unwrap()).await.into(),
            _ => format!("unknown request `{request}`"),
        }
    }

    async fn get(&self) -> u32 {
        if let Some(price) = *self.cache.read().await {
            return price;
        }
        if self.version == Version::Buggy {
            let price = *self.price.read().await; // race: stale_cache_fill
            *self.cache.write().await = Some(price); // race: stale_cache_fill
            price
        } else {
            let mut cache = self.cache.write().await;
            *cache.insert(*self.price.read().await)
        }
    }

    async fn set(&self, price: u32) -> &'static str {
        *self.price.write().await = price; // race: stale_cache_fill
        *self.cache.write().await = None; // race: stale_cache_fill
        "ok"
    }
}

fn check(replies: &Replies) {
    assert_eq!(replies.finals[0], "12", "the cache serves a stale price");
}
