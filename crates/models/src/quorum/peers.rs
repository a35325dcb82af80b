//! Requests to all peers at once, with one retry each.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::pin::pin;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::net::rpc::RpcError;
use tumult_sim::select;
use tumult_sim::task::{JoinHandle, spawn};
use tumult_sim::time::{sleep, timeout};

use super::contract::RETRY;
use super::messages::{PeerReply, PeerRequest};
use super::node::Node;
use crate::bell::Bell;

/// The replies of the peers to one request, in the order of their arrival.
#[derive(Default)]
pub(super) struct Replies {
    arrived: RefCell<VecDeque<(usize, PeerReply)>>,
    bell: Bell,
}

impl Replies {
    /// Adds a reply. Returns whether there is one.
    fn take(&self, peer: usize, reply: Result<PeerReply, RpcError>) -> bool {
        let Ok(reply) = reply else { return false };
        self.arrived.borrow_mut().push_back((peer, reply));
        self.bell.ring();
        true
    }

    /// Passes each reply to `take`, until it returns true.
    pub(super) async fn until(&self, mut take: impl FnMut(usize, PeerReply) -> bool) {
        loop {
            let next = self.arrived.borrow_mut().pop_front();
            let Some((peer, reply)) = next else {
                self.bell.heard().await;
                continue;
            };
            if take(peer, reply) {
                return;
            }
        }
    }
}

impl Node {
    /// Sends a request to each peer. The tasks continue until the peer has answered or the time `within` is over, also
    /// if the caller no longer waits.
    pub(super) fn ask_peers(
        self: &Rc<Self>,
        request: &PeerRequest,
        within: Duration,
    ) -> (Rc<Replies>, Vec<JoinHandle<()>>) {
        let replies = Rc::<Replies>::default();
        let ask = |n| spawn(Rc::clone(self).ask(n, request.clone(), within, Rc::clone(&replies)));
        let tasks = (0..self.peers.len()).map(ask).collect();
        (replies, tasks)
    }

    async fn ask(self: Rc<Self>, n: usize, request: PeerRequest, within: Duration, replies: Rc<Replies>) {
        let (peer, client) = &self.peers[n];
        let mut first = pin!(client.call(&request, within));
        let early = timeout(RETRY.min(within), first.as_mut()).await;
        let is_pending = early.is_err();
        if let Ok(reply) = early
            && !matches!(reply, Ok(PeerReply::Failed))
            && replies.take(*peer, reply)
        {
            return;
        }
        if within <= RETRY {
            return;
        }
        if !is_pending {
            sleep(RETRY).await;
        }
        self.metrics.borrow_mut().fanout_retry += 1;
        let mut second = pin!(client.call(&request, within.saturating_sub(RETRY)));
        let answered = if is_pending {
            // Both requests stay open, because the reply to the first one may still arrive.
            let (reply, is_first) = select! {
                reply = first.as_mut() => (reply, true),
                reply = second.as_mut() => (reply, false),
            };
            let answered = replies.take(*peer, reply);
            let other = if is_first { second.await } else { first.await };
            replies.take(*peer, other) || answered
        } else {
            replies.take(*peer, second.await)
        };
        if !answered && matches!(request, PeerRequest::Store(_)) {
            self.metrics.borrow_mut().fanout_unanswered += 1;
        }
    }
}
