//! [`Message`]: a request or a reply, with its fate.

use tumult_base::Time;
pub(super) use tumult_base::message::Message as Part;
pub(super) use tumult_base::{fixed_words, is_value, words};

#[derive(Debug)]
pub(super) struct Message {
    pub(super) event: usize,
    pub(super) at: Time,
    pub(super) from: u32,
    pub(super) link: Link,
    /// The messages of the protocol that were sent together; at least one.
    pub(super) parts: Vec<Part>,
    /// The event at which each of them was sent.
    pub(super) sends: Vec<usize>,
    /// The events of all its segments, including those that only continue a part.
    pub(super) segments: Vec<usize>,
}

/// The way of a message through the network.
#[derive(Debug)]
pub(super) struct Link {
    pub(super) to: u32,
    pub(super) port: u16,
    pub(super) connection: u64,
    pub(super) is_from_client: bool,
    pub(super) is_decoded: bool,
    /// The index of the first reply to a request.
    pub(super) reply: Option<usize>,
    /// The event of its arrival, or else of its first loss.
    pub(super) end: Option<usize>,
    pub(super) is_lost: bool,
}

impl Message {
    pub(super) fn texts(&self) -> impl Iterator<Item = &str> {
        self.parts.iter().map(|part| &*part.text)
    }
}
