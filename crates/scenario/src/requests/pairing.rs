//! [`Pairing`]: finds the request that a message of a server answers.

use std::collections::BTreeMap;

use tumult_base::message::{Meaning, Message};

/// The requests of one connection, by the indexes that the caller gives them.
#[derive(Debug, Default)]
pub struct Pairing {
    /// The latest request that has a message of each call.
    requests: BTreeMap<usize, usize>,
    latest: Option<usize>,
    /// Whether the latest request has a call, but no reply yet.
    awaits_own_reply: bool,
}

impl Pairing {
    /// Returns the latest request.
    pub const fn latest(&self) -> Option<usize> {
        self.latest
    }

    /// Notes that a new request, or the latest one, has these messages.
    pub fn add(&mut self, request: usize, messages: &[Message]) {
        self.awaits_own_reply &= self.latest.replace(request) == Some(request);
        for call in messages.iter().filter_map(|message| message.call) {
            self.requests.insert(call, request);
            self.awaits_own_reply = true;
        }
    }

    /// Returns the request that a message answers. Without a known call, as in an unknown protocol, that is the latest.
    pub fn request_of(&mut self, reply: &Message) -> Option<usize> {
        if let Some(&request) = reply.call.and_then(|call| self.requests.get(&call)) {
            self.awaits_own_reply &= self.latest != Some(request);
            return Some(request);
        }
        self.latest.filter(|_| !self.awaits_own_reply && reply.meaning != Meaning::Push)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn reply_finds_its_own_request_in_any_order() {
        let (mut pairing, of) = (Pairing::default(), |call| Message { call, ..Message::default() });
        pairing.add(10, &[of(Some(1))]);
        pairing.add(11, &[of(Some(3))]);
        let found = [None, Some(3), Some(1)].map(|call| pairing.request_of(&of(call)));
        assert_eq!(found, [None, Some(11), Some(10)]);
        pairing.add(12, &[]);
        assert_eq!(pairing.request_of(&of(None)), Some(12));
        assert_eq!(pairing.request_of(&Message::new(1, "", Meaning::Push)), None);
    }
}
