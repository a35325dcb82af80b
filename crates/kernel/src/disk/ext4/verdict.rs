//! Decides under which models a power loss can leave the state that it has left.
//!
//! The verdict compares the names and the bytes with all states of ext4, at each cut of the journal. It says nothing
//! about other states, in which the program may fail too.

use std::collections::BTreeSet;
use std::fmt;

use super::super::content::Dirty;
use super::super::memory::Memory;
use super::super::name_log::{NameChange, Place};
use super::super::nodes::{Kind, NodeId};
use super::super::{Disk, DiskModel};
use super::Journal;
use super::file::{can_leave, open_flush};

/// Maximum number of pending changes and pages that a verdict examines, over all cuts.
const EFFORT_MAX: usize = 1 << 21;

/// The unsynced changes of a disk just before a power loss.
#[derive(Debug)]
pub(crate) struct Unsynced {
    journal: Journal,
    names: Vec<NameChange>,
    files: Vec<(NodeId, Dirty)>,
}

/// The models that can leave a state.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Models {
    Both,
    OnlyPosix,
    Undecided,
}

impl fmt::Display for Models {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Both => "possible on ext4 and posix",
            Self::OnlyPosix => "this state only on posix; TUMULT_DISK=ext4 searches those of ext4",
            Self::Undecided => "possible on posix, undecided for ext4; search with TUMULT_DISK=ext4",
        })
    }
}

impl Disk {
    /// Returns the input of [`Disk::models`].
    pub(crate) fn unsynced(&mut self) -> Unsynced {
        let memory = self.device().below();
        let files = memory.dirty_files().map(|(id, dirty)| (id, dirty.clone())).collect();
        Unsynced { journal: memory.journal, names: memory.names.changes().to_vec(), files }
    }

    /// Returns the models under which a power loss can turn `before` into the current state.
    pub(crate) fn models(&mut self, before: &Unsynced) -> Models {
        match self.config.model {
            DiskModel::Ext4 => Models::Both,
            DiskModel::Posix => before.judge(self.device().below()),
        }
    }
}

impl Unsynced {
    fn judge(&self, after: &Memory) -> Models {
        let mut wrong = WrongNames { after, places: BTreeSet::new() };
        for change in self.names.iter().rev() {
            change.entries().for_each(|(place, before, _)| wrong.set(place, before));
        }
        let (mut names, mut effort) = (self.names.iter().peekable(), 0);
        for cut in self.journal.committed..=self.journal.next {
            while let Some(change) = names.next_if(|change| change.position < cut) {
                change.entries().for_each(|(place, _, after)| wrong.set(place, after));
            }
            let fits = |(id, dirty): &(NodeId, Dirty)| {
                effort += dirty.changes.len() + dirty.pages.len();
                let Some(Kind::File(content)) = survivor(after, *id) else { return true };
                let unwritten = open_flush(dirty, self.journal.settled..cut);
                can_leave(dirty, cut, None, content) || unwritten.is_some() && can_leave(dirty, cut, unwritten, content)
            };
            if wrong.places.is_empty() && self.files.iter().all(fits) {
                return Models::Both;
            }
            if effort > EFFORT_MAX {
                return Models::Undecided;
            }
        }
        Models::OnlyPosix
    }
}

/// The places at which a tree differs from the directories of `after`.
struct WrongNames<'a> {
    after: &'a Memory,
    places: BTreeSet<&'a Place>,
}

impl<'a> WrongNames<'a> {
    fn set(&mut self, place: &'a Place, node: Option<NodeId>) {
        let Some(Kind::Dir(dir)) = survivor(self.after, place.0) else { return };
        if dir.entries.get(&place.1).copied() == node {
            self.places.remove(place);
        } else {
            self.places.insert(place);
        }
    }
}

fn survivor(after: &Memory, id: NodeId) -> Option<&Kind> {
    after.nodes[id.0 as usize].as_ref().map(|node| &node.kind)
}
