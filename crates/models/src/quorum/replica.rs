//! The state of one node: the records that it shows, and the log of all records that it has stored.

use std::collections::{BTreeMap, BTreeSet};

use tumult_invariants::RecordId;

use super::{Merge, Record};

/// The records of one node. It is plain state: the node's program decides when a record is durable and then adds it.
#[derive(Clone, Debug, Default)]
pub struct Replica {
    merge: Merge,
    titles: BTreeMap<(String, String), Record>,
    log: Vec<Record>,
    versions: BTreeSet<(RecordId, u64)>,
}

impl Replica {
    /// Creates a replica without records.
    pub fn new(merge: Merge) -> Self {
        Self { merge, ..Self::default() }
    }

    /// Adds a record that has been stored, and returns the record that the replica now shows for its title. Adding the
    /// same record again changes nothing.
    pub fn add(&mut self, record: Record) -> &Record {
        let key = (record.namespace.clone(), record.title.clone());
        let is_new = self.versions.insert((record.id, record.updated_at));
        match self.titles.get_mut(&key) {
            Some(present) => *present = self.merge.merge(present, &record),
            None => drop(self.titles.insert(key.clone(), record.clone())),
        }
        if is_new {
            self.log.push(record);
        }
        &self.titles[&key]
    }

    /// Returns whether the replica has stored this record.
    pub fn has(&self, record: &Record) -> bool {
        self.versions.contains(&(record.id, record.updated_at))
    }

    /// Returns the stored record with this ID, for a retry of its write.
    pub fn stored(&self, id: RecordId) -> Option<&Record> {
        self.versions.range((id, 0)..=(id, u64::MAX)).next_back()?;
        self.log.iter().rev().find(|record| record.id == id)
    }

    /// Returns the record that the replica shows for a title.
    pub fn get(&self, namespace: &str, title: &str) -> Option<&Record> {
        self.titles.get(&(namespace.to_owned(), title.to_owned()))
    }

    /// Returns the records that the replica shows in a namespace.
    pub fn list<'a>(&'a self, namespace: &'a str) -> impl Iterator<Item = &'a Record> {
        let from = (namespace.to_owned(), String::new());
        self.titles.range(from..).map(|(_, record)| record).take_while(move |record| record.namespace == namespace)
    }

    /// Returns at most `limit` stored records from the position `from` of the log.
    pub fn page(&self, from: usize, limit: usize) -> &[Record] {
        let from = from.min(self.log.len());
        &self.log[from..self.log.len().min(from.saturating_add(limit))]
    }
}

/// Maximum size of the records in one message, in bytes. A datagram has at most 65,507.
const MESSAGE: usize = 48 * 1024;

/// Returns the first records that fit into one message, at most `limit`, and whether these are all.
pub(super) fn message<'a>(records: impl IntoIterator<Item = &'a Record>, limit: usize) -> (Vec<Record>, bool) {
    let mut records = records.into_iter().peekable();
    let (mut taken, mut bytes): (Vec<Record>, usize) = (vec![], 0);
    let size = |record: &Record| 64 + record.namespace.len() + record.title.len() + record.content.len();
    while let Some(record) =
        records.next_if(|r| taken.is_empty() || (taken.len() < limit && bytes + size(r) <= MESSAGE))
    {
        bytes += size(record);
        taken.push(record.clone());
    }
    (taken, records.peek().is_none())
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::NewRecord;

    fn record(id: u64, title: &str, updated_at: u64) -> Record {
        let new = NewRecord { id: RecordId(id), namespace: "n".into(), title: title.into(), content: String::new() };
        Record::new(new, updated_at)
    }

    #[test]
    fn message_contains_the_records_that_fit() {
        let records: Vec<Record> =
            (0..100).map(|n| Record { content: "x".repeat(1500), ..record(n, "a", 1) }).collect();
        let (first, is_all) = message(&records, 200);
        assert!((20..40).contains(&first.len()) && !is_all, "{}", first.len());
        assert_eq!(message(&records[..5], 200), (records[..5].to_vec(), true));
        assert_eq!(message(&records, 20).0.len(), 20);
    }

    #[test]
    fn records_with_one_title_are_merged_and_all_are_logged() {
        let mut replica = Replica::new(Merge::Newest);
        replica.add(record(2, "a", 20));
        assert_eq!(replica.add(record(1, "a", 10)).id, RecordId(2));
        replica.add(record(1, "a", 10));
        replica.add(record(3, "b", 5));
        assert_eq!(replica.list("n").map(|r| r.id.0).collect::<Vec<_>>(), [2, 3]);
        assert_eq!(replica.list("m").count(), 0);
        assert_eq!(replica.page(1, 10).iter().map(|r| r.id.0).collect::<Vec<_>>(), [1, 3]);
        assert_eq!((replica.page(0, 2).len(), replica.page(9, 2).len()), (2, 0));
        assert!(replica.has(&record(1, "a", 10)) && !replica.has(&record(1, "a", 11)));
        assert_eq!(replica.stored(RecordId(1)).unwrap().updated_at, 10);
        assert_eq!(replica.stored(RecordId(4)), None);
    }
}
