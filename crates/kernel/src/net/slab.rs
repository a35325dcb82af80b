//! A table whose slots are reused, for sockets, connections, listeners and pipes.

use std::ops::{Index, IndexMut};

/// The id of a value: its slot, and a generation that distinguishes successive values in the same slot.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) struct Id {
    pub(super) slot: u32,
    pub(super) generation: u32,
}

#[derive(Debug)]
pub(super) struct Slab<T> {
    /// Each value with its generation, which is odd while the slot is in use.
    slots: Vec<(u32, T)>,
    free: Vec<u32>,
}

impl<T> Default for Slab<T> {
    fn default() -> Self {
        Self { slots: vec![], free: vec![] }
    }
}

impl<T> Slab<T> {
    /// Stores a value in the slot that became free last.
    pub(super) fn insert(&mut self, value: T) -> Id {
        debug_assert!(
            self.free.last().is_none_or(|slot| self.id(*slot).is_none()),
            "the free list has only free slots"
        );
        let slot = self.free.pop().unwrap_or(self.slots.len() as u32);
        match self.slots.get_mut(slot as usize) {
            Some(old) => *old = (old.0 + 1, value),
            None => self.slots.push((1, value)),
        }
        Id { slot, generation: self.slots[slot as usize].0 }
    }

    /// Stores a value in the lowest free slot.
    pub(super) fn insert_lowest(&mut self, value: T) -> Id {
        self.free.sort_by(|a, b| b.cmp(a));
        self.insert(value)
    }

    /// Frees a slot that is in use. Its value stays until the slot is reused, so the caller must empty it.
    pub(super) fn remove(&mut self, slot: u32) -> &mut T {
        debug_assert!(self.id(slot).is_some(), "the slot is in use");
        self.free.push(slot);
        let (generation, value) = &mut self.slots[slot as usize];
        *generation += 1;
        value
    }

    #[inline]
    pub(super) fn get(&self, id: Id) -> Option<&T> {
        self.slots.get(id.slot as usize).filter(|s| s.0 == id.generation).map(|s| &s.1)
    }

    #[inline]
    pub(super) fn get_mut(&mut self, id: Id) -> Option<&mut T> {
        self.slots.get_mut(id.slot as usize).filter(|s| s.0 == id.generation).map(|s| &mut s.1)
    }

    /// Returns the id of the value in a slot, or `None` if the slot is free.
    pub(super) fn id(&self, slot: u32) -> Option<Id> {
        self.slots.get(slot as usize).map(|s| Id { slot, generation: s.0 }).filter(|id| id.generation % 2 == 1)
    }

    /// Returns the ids of the values that match `which`, by slot.
    pub(super) fn find(&self, which: impl Fn(&T) -> bool) -> Vec<Id> {
        (0..self.slots.len() as u32).filter_map(|slot| self.id(slot)).filter(|id| which(&self[id.slot])).collect()
    }
}

impl<T> Index<u32> for Slab<T> {
    type Output = T;

    #[inline]
    fn index(&self, slot: u32) -> &T {
        &self.slots[slot as usize].1
    }
}

impl<T> IndexMut<u32> for Slab<T> {
    #[inline]
    fn index_mut(&mut self, slot: u32) -> &mut T {
        &mut self.slots[slot as usize].1
    }
}
