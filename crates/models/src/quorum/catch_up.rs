//! The sync daemon: fetches the records that a node lacks from the logs of its peers.

use std::rc::Rc;
use std::time::Duration;

use tumult_sim::time::interval;

use super::messages::{PeerReply, PeerRequest};
use super::node::Node;

/// Number of records in one reply.
const PAGE: u64 = 100;
/// Number of records in one reply without the policy [`all_pages`](super::Policy::all_pages).
const ONLY_PAGE: u64 = 20;
/// Timeout of a request.
const WITHIN: Duration = Duration::from_millis(500);

/// The position in the log of a peer up to which the node has its records.
#[derive(Clone, Copy, Debug, Default)]
struct Position {
    /// The incarnation of the peer. After a power loss its log may be shorter, so the positions begin again at 0.
    incarnation: u32,
    next: u64,
}

impl Node {
    /// Fetches missing records from peer `n` at each sync interval, for as long as the process runs.
    pub(super) async fn catch_up_with(self: Rc<Self>, n: usize) {
        let mut position = Position::default();
        let mut ticks = interval(self.config.sync_every);
        loop {
            ticks.tick().await;
            while self.fetch_page(n, &mut position).await {}
        }
    }

    /// Fetches one page. Returns whether there may be another one.
    async fn fetch_page(&self, n: usize, position: &mut Position) -> bool {
        let all = self.config.policy.all_pages;
        let limit = if all { PAGE } else { ONLY_PAGE };
        let request = PeerRequest::Page { from: position.next, limit };
        let Ok(PeerReply::Page { incarnation, records, is_last }) = self.peers[n].1.call(&request, WITHIN).await else {
            return false;
        };
        if incarnation != position.incarnation {
            let is_start = position.next == 0;
            *position = Position { incarnation, next: 0 };
            if !is_start {
                return true;
            }
        }
        let fetched = records.len() as u64;
        if !self.store_all(records).await {
            return false;
        }
        position.next += fetched;
        all && !is_last
    }
}
