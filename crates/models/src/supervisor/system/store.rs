//! The kernel `memory_fusion`: transactions on lists, with optimistic concurrency control.
//!
//! A transaction reads lists, and then commits its appends together with the lengths that it has read. The commit fails
//! if one of the lists has grown. Each check prevents one anomaly ([`Isolation`]).

use std::collections::BTreeMap;
use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_sim::net::rpc::Server;
use tumult_sim::process::random_duration;
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;

use super::durable::Durable;
use super::messages::SERVICE;
use super::{Isolation, Policy};

/// The first key of the indexes. An index lists the members of a range, so a transaction that reads a range reads its
/// index, and one that inserts into the range appends to the index.
pub const INDEXES: u64 = 1 << 32;

/// The maximum time between two writes of a commit that is not atomic.
const BETWEEN_WRITES: Duration = Duration::from_millis(20);

/// The second part of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Commit {
    /// The ID, by which a repeated request is recognized.
    pub id: u64,
    /// The lists that the transaction has read, with their lengths.
    pub reads: Vec<(u64, u64)>,
    /// The values to append, each with its list.
    pub appends: Vec<(u64, u64)>,
}

/// A request to the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoreRequest {
    /// Returns these lists, all at the same time.
    Read(Vec<u64>),
    /// Commits a transaction.
    Commit(Commit),
}

/// The answer of the store.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum StoreReply {
    /// The lists in the order of the request.
    Lists(Vec<Vec<u64>>),
    /// The transaction is durable.
    Committed,
    /// The transaction has had no effect, because another one has changed a list.
    Conflict,
}

/// The lists, without input and output.
#[derive(Clone, Debug, Default)]
pub struct Lists {
    lists: BTreeMap<u64, Vec<u64>>,
    /// The results of all transactions.
    results: BTreeMap<u64, bool>,
}

impl Lists {
    /// Returns a list.
    pub fn get(&self, key: u64) -> Vec<u64> {
        self.lists.get(&key).cloned().unwrap_or_default()
    }

    /// Returns whether a transaction may commit.
    pub fn permits(&self, commit: &Commit, isolation: Isolation) -> bool {
        let is_checked = |key: u64| match key {
            key if commit.appends.iter().any(|(to, _)| *to == key) => isolation.updates,
            INDEXES.. => isolation.ranges,
            _ => isolation.reads,
        };
        let length = |key: u64| self.lists.get(&key).map_or(0, Vec::len) as u64;
        commit.reads.iter().all(|(key, read)| !is_checked(*key) || length(*key) == *read)
    }

    fn append(&mut self, (key, value): (u64, u64)) {
        self.lists.entry(key).or_default().push(value);
    }

    fn apply(&mut self, commit: &Commit) {
        commit.appends.iter().for_each(|append| self.append(*append));
        self.results.insert(commit.id, true);
    }
}

/// Serves the store.
pub(super) async fn run(policy: Policy) -> io::Result<()> {
    let (mut file, commits) = Durable::open::<Commit>("/store").await?;
    let lists = Rc::new(std::cell::RefCell::new(Lists::default()));
    for commit in &commits {
        lists.borrow_mut().apply(commit);
    }
    let server = Server::<StoreRequest, StoreReply>::bind(SERVICE).await?;
    loop {
        let (request, reply) = server.next().await?;
        let answer = match request {
            StoreRequest::Read(keys) => {
                let lists = lists.borrow();
                StoreReply::Lists(keys.iter().map(|key| lists.get(*key)).collect())
            }
            StoreRequest::Commit(commit) => {
                let earlier = lists.borrow().results.get(&commit.id).copied();
                let permitted = earlier.unwrap_or_else(|| lists.borrow().permits(&commit, policy.isolation));
                if earlier.is_none() && permitted && !policy.isolation.atomic {
                    lists.borrow_mut().results.insert(commit.id, true);
                    let lists = Rc::clone(&lists);
                    spawn(async move {
                        for append in commit.appends {
                            sleep(random_duration(Duration::ZERO, BETWEEN_WRITES)).await;
                            lists.borrow_mut().append(append);
                        }
                        reply.send(&StoreReply::Committed)
                    });
                    continue;
                }
                if earlier.is_none() && permitted {
                    file.append(&commit).await?;
                    lists.borrow_mut().apply(&commit);
                } else if earlier.is_none() {
                    lists.borrow_mut().results.insert(commit.id, false);
                }
                if permitted { StoreReply::Committed } else { StoreReply::Conflict }
            }
        };
        reply.send(&answer)?;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_check_protects_its_kind_of_list() {
        let mut lists = Lists::default();
        for key in [1, 2, INDEXES] {
            lists.append((key, 5));
        }
        let stale = |key| Commit { id: 1, reads: vec![(key, 0)], appends: vec![(1, 6)] };
        let without = [
            (1, Isolation { updates: false, ..Isolation::FULL }),
            (2, Isolation { reads: false, ..Isolation::FULL }),
            (INDEXES, Isolation { ranges: false, ..Isolation::FULL }),
        ];
        for (key, isolation) in without {
            assert!(!lists.permits(&stale(key), Isolation::FULL), "{key}");
            for (other, _) in without {
                assert_eq!(lists.permits(&stale(other), isolation), other == key, "{key}, {other}");
            }
        }
        assert!(lists.permits(&Commit { id: 2, reads: vec![(1, 1), (9, 0)], appends: vec![] }, Isolation::FULL));
    }
}
