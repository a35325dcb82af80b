//! The kernel `immutable_log`: entries in chains, with vector clocks.

use std::collections::BTreeMap;
use std::io;

use serde::{Deserialize, Serialize};
use tumult_sim::net::rpc::Server;

use super::durable::Durable;
use super::messages::SERVICE;
use super::{Kernel, Policy};

/// For each writer, the number of its entries that are known to the writer of an entry.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct VectorClock(BTreeMap<Kernel, u64>);

impl VectorClock {
    /// Records a new entry of `writer`.
    pub fn advance(&mut self, writer: Kernel) {
        *self.0.entry(writer).or_default() += 1;
    }

    /// Adds everything that `other` knows.
    pub fn merge(&mut self, other: &Self) {
        for (writer, count) in &other.0 {
            let known = self.0.entry(*writer).or_default();
            *known = (*known).max(*count);
        }
    }

    /// Returns the number of known entries. An entry that depends on another one knows more than that one.
    pub fn known(&self) -> u64 {
        self.0.values().sum()
    }
}

/// An entry of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Entry {
    /// The ID, by which a repeated entry is recognized.
    pub id: u64,
    /// The chain of entries that depend on each other.
    pub chain: u32,
    /// The content.
    pub value: u64,
    /// The entries that the writer knew.
    pub clock: VectorClock,
    /// The time on the clock of the writer, in nanoseconds since 1970.
    pub written_ns: i64,
}

/// A request to the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogRequest {
    /// Adds an entry to its chain.
    Append(Entry),
    /// Returns the values of a chain from this offset.
    Read {
        /// The chain.
        chain: u32,
        /// The first offset.
        from: u64,
    },
}

/// The answer of the log.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LogReply {
    /// The entry is durable. It was added at this offset.
    Offset(u64),
    /// The values in their order.
    Values(Vec<u64>),
}

/// The entries of the log, without input and output.
#[derive(Clone, Debug, Default)]
pub struct Chains {
    chains: BTreeMap<u32, Vec<Entry>>,
    /// The offset of each known ID.
    ids: BTreeMap<u64, u64>,
}

impl Chains {
    /// Returns the offset of an earlier entry with this ID.
    pub fn offset(&self, id: u64) -> Option<u64> {
        self.ids.get(&id).copied()
    }

    /// Adds an entry and returns its offset.
    pub fn append(&mut self, entry: Entry) -> u64 {
        let chain = self.chains.entry(entry.chain).or_default();
        let offset = chain.len() as u64;
        self.ids.entry(entry.id).or_insert(offset);
        chain.push(entry);
        offset
    }

    /// Returns the values of a chain from an offset: in the order of the vector clocks, or in that of the writers'
    /// clocks. Entries that do not depend on each other keep the order of their arrival.
    pub fn read(&self, chain: u32, from: u64, vector_clocks: bool) -> Vec<u64> {
        let mut entries: Vec<&Entry> = self.chains.get(&chain).into_iter().flatten().collect();
        if vector_clocks {
            entries.sort_by_key(|entry| entry.clock.known());
        } else {
            entries.sort_by_key(|entry| entry.written_ns);
        }
        entries.iter().skip(from as usize).map(|entry| entry.value).collect()
    }
}

/// Serves the log.
pub(super) async fn run(policy: Policy) -> io::Result<()> {
    let (mut file, entries) = Durable::open::<Entry>("/log").await?;
    let mut chains = Chains::default();
    for entry in entries {
        chains.append(entry);
    }
    let server = Server::<LogRequest, LogReply>::bind(SERVICE).await?;
    loop {
        let (request, reply) = server.next().await?;
        let answer = match request {
            LogRequest::Read { chain, from } => LogReply::Values(chains.read(chain, from, policy.vector_clocks)),
            LogRequest::Append(entry) => {
                if let Some(offset) = chains.offset(entry.id).filter(|_| policy.deduplicates) {
                    LogReply::Offset(offset)
                } else {
                    file.append(&entry).await?;
                    LogReply::Offset(chains.append(entry))
                }
            }
        };
        reply.send(&answer)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Returns two entries, of which the second one depends on the first one and has an earlier time.
    fn entries() -> [Entry; 2] {
        let mut clock = VectorClock::default();
        clock.advance(Kernel::Scheduler);
        let first = Entry { id: 1, chain: 7, value: 10, clock: clock.clone(), written_ns: 300 };
        let mut next = VectorClock::default();
        next.merge(&clock);
        next.advance(Kernel::AgenticSpine);
        [first, Entry { id: 2, chain: 7, value: 20, clock: next, written_ns: 5 }]
    }

    #[test]
    fn vector_clocks_keep_the_causal_order_despite_skew_and_late_arrival() {
        let [first, second] = entries();
        let mut chains = Chains::default();
        assert_eq!((chains.append(second), chains.append(first)), (0, 1));
        assert_eq!(chains.read(7, 0, true), [10, 20]);
        assert_eq!(chains.read(7, 0, false), [20, 10]);
        assert_eq!((chains.read(7, 1, true), chains.read(8, 0, true)), (vec![20], vec![]));
    }

    #[test]
    fn repeated_entry_has_the_offset_of_the_first_one() {
        let [first, second] = entries();
        let mut chains = Chains::default();
        chains.append(second);
        chains.append(first.clone());
        assert_eq!((chains.offset(first.id), chains.offset(9)), (Some(1), None));
    }
}
