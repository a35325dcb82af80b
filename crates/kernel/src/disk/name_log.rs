//! Pending changes to directories: entries that were created, moved or removed since the last sync of their directory.
//!
//! After a power loss, any of them may be undone; each has its own random draw.
//!
//! The resulting tree must be one that a real file system could leave. If a change is undone, all changes that depend
//! on it are undone too:
//! * Changes to one entry are kept in order, up to the first that is lost.
//! * A move is one change. After it, the file is at its old or at its new place, never at both or neither, and the
//!   replaced file exists only if the move is lost. Journaling file systems commit a rename as one transaction, and
//!   every program that replaces a file by renaming a new one relies on that.
//! * Nothing survives in a directory whose own creation was lost.
//! * Moving or removing a directory, or a file with several names, survives only if every earlier pending change does,
//!   because a journal is ordered. This prevents loops, the loss of a directory before the files that were moved out of
//!   it, and the loss of a file's old name before it has its new one.
//!
//! Programs can survive this because a change is durable once its directory has been synced.

use std::collections::BTreeSet;

use tumult_base::Time;

use super::nodes::NodeId;

/// Maximum number of pending changes. Beyond it, the older half is committed, which bounds the memory for
/// programs that never sync.
pub(super) const CHANGES_MAX: usize = 4096;

/// The place of an entry: its directory and its name.
pub(super) type Place = (NodeId, Box<str>);

/// One change to the tree: a creation or a new hard link (only `to`), a removal (only `from`), or a move (both).
#[derive(Clone, Debug)]
pub(super) struct NameChange {
    pub(super) node: NodeId,
    pub(super) from: Option<Place>,
    pub(super) to: Option<Place>,
    /// The node that the entry at `to` referred to before.
    pub(super) replaced: Option<NodeId>,
    /// Whether that node moves to `from`, instead of losing its name.
    pub(super) is_exchange: bool,
    /// Whether a directory, or a file with other names, is moved, removed or replaced. Such a change depends on every
    /// earlier one, so that a file cannot lose its last name while the change that created another name is lost. On a
    /// disk with ordered names, all changes are barriers.
    pub(super) barrier: bool,
    /// The random draw that decides whether the change survives, keyed by its number in its directory.
    pub(super) fate: u64,
    /// Its position in the journal of ext4.
    pub(super) position: u64,
    /// The trace event of the operation.
    pub(super) event: u32,
    /// The virtual time of the operation.
    pub(super) at: Time,
}

impl NameChange {
    /// Returns a change that replaces nothing. The disk adds its draw and its place in the history.
    pub(super) const fn new(node: NodeId, from: Option<Place>, to: Option<Place>) -> Self {
        let (fate, position, event, at) = (0, 0, 0, Time::ZERO);
        Self { node, from, to, replaced: None, is_exchange: false, barrier: false, fate, position, event, at }
    }

    /// Returns the changed entries, each with its node before and after.
    pub(super) fn entries(&self) -> impl Iterator<Item = (&Place, Option<NodeId>, Option<NodeId>)> {
        let from = self.from.iter().map(|from| (from, Some(self.node), self.replaced.filter(|_| self.is_exchange)));
        from.chain(self.to.iter().map(|to| (to, self.replaced, Some(self.node))))
    }

    fn places(&self) -> impl Iterator<Item = &Place> {
        self.from.iter().chain(&self.to)
    }

    /// Returns every node that must be kept while this change is pending.
    pub(super) fn nodes(&self) -> impl Iterator<Item = NodeId> {
        self.places().map(|(dir, _)| *dir).chain(self.replaced).chain([self.node])
    }
}

/// The pending changes, in order.
#[derive(Debug, Default)]
pub(super) struct NameLog(Vec<NameChange>);

impl NameLog {
    pub(super) fn push(&mut self, change: NameChange) {
        self.0.push(change);
    }

    /// Returns whether a change to an entry of this directory is pending.
    pub(super) fn touches(&self, dir: NodeId) -> bool {
        self.0.iter().any(|change| change.places().any(|place| place.0 == dir))
    }

    pub(super) const fn len(&self) -> usize {
        self.0.len()
    }

    pub(super) fn changes(&self) -> &[NameChange] {
        &self.0
    }

    /// Removes and returns the changes before this position of the journal.
    pub(super) fn take_before(&mut self, end: u64) -> Vec<NameChange> {
        self.0.drain(..self.0.partition_point(|change| change.position < end)).collect()
    }

    pub(super) fn take(&mut self) -> Vec<NameChange> {
        std::mem::take(&mut self.0)
    }

    /// Removes and returns the changes that a sync of `dir` makes durable: every change to an entry of `dir`, and the
    /// changes that these depend on. The creation of `dir` itself is an entry of its parent and stays pending. If
    /// something was moved into `dir`, its creation becomes durable too: otherwise, a power loss could remove a file
    /// that was durable before.
    pub(super) fn sync(&mut self, dir: NodeId) -> Vec<NameChange> {
        let mut places = BTreeSet::new();
        let mut homes = BTreeSet::new();
        let mut all = false;
        let mut taken = Vec::with_capacity(self.0.len());
        for change in self.0.iter().rev() {
            let take = all
                || change.places().any(|place| place.0 == dir || places.contains(place))
                || (change.to.is_some() && homes.contains(&change.node));
            if take {
                places.extend(change.places());
                all |= change.barrier;
                if let Some((home, _)) = &change.to
                    && (change.from.is_some() || homes.contains(&change.node))
                {
                    homes.insert(*home);
                }
            }
            taken.push(take);
        }
        let mut taken = taken.into_iter().rev();
        self.0.extract_if(.., |_| taken.next().unwrap_or(false)).collect()
    }
}

/// Returns for each change whether it survives a power loss. `keeps` decides about each change by itself, in order.
pub(super) fn survivors(changes: &[NameChange], mut keeps: impl FnMut(&NameChange) -> bool) -> Vec<bool> {
    let mut lost_places = BTreeSet::new();
    let mut lost_homes = BTreeSet::new();
    let mut any_lost = false;
    changes
        .iter()
        .map(|change| {
            let stands = change.places().all(|place| !lost_places.contains(place) && !lost_homes.contains(&place.0));
            let kept = keeps(change) && stands && !(change.barrier && any_lost);
            if !kept {
                any_lost = true;
                lost_places.extend(change.places());
                if change.from.is_none() {
                    lost_homes.insert(change.node);
                }
            }
            kept
        })
        .collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    const KEPT: u64 = 0;
    const LOST: u64 = u64::MAX;

    fn change(node: u32, from: Option<(u32, &str)>, to: Option<(u32, &str)>, fate: u64) -> NameChange {
        let place = |(dir, name): (u32, &str)| (NodeId(dir), name.into());
        let (from, to) = (from.map(place), to.map(place));
        NameChange { fate, ..NameChange::new(NodeId(node), from, to) }
    }

    fn kept(changes: &[NameChange]) -> Vec<bool> {
        survivors(changes, |change| change.fate == KEPT)
    }

    #[test]
    fn changes_that_depend_on_a_lost_change_are_lost() {
        let dir_lost = [change(1, None, Some((0, "d")), LOST), change(2, None, Some((1, "f")), KEPT)];
        assert_eq!(kept(&dir_lost), [false, false]);
        let same_entry = [change(1, None, Some((0, "t")), LOST), change(1, Some((0, "t")), Some((0, "f")), KEPT)];
        assert_eq!(kept(&same_entry), [false, false]);
        let other = [change(1, None, Some((0, "a")), LOST), change(2, None, Some((0, "b")), KEPT)];
        assert_eq!(kept(&other), [false, true]);
        let mut barrier = other;
        barrier[1].barrier = true;
        assert_eq!(kept(&barrier), [false, false]);
    }

    #[test]
    fn directory_sync_includes_the_changes_it_depends_on() {
        let mut log = NameLog::default();
        log.push(change(1, None, Some((0, "d")), LOST)); // create the directory d
        log.push(change(2, None, Some((0, "t")), LOST)); // create t
        log.push(change(3, None, Some((0, "u")), LOST)); // create u
        log.push(change(4, None, Some((1, "n")), LOST)); // create d/n
        assert_eq!(log.sync(NodeId(1)).len(), 1, "the creation of d is a change to its parent");
        log.push(change(2, Some((0, "t")), Some((1, "t")), LOST)); // move t into d
        let taken: Vec<_> = log.sync(NodeId(1)).iter().map(|c| c.node.0).collect();
        assert_eq!(taken, [1, 2, 2], "d contains a moved file, so its creation is synced too");
        assert_eq!(log.len(), 1);
    }
}
