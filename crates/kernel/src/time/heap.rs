//! A heap for events whose cost hardly depends on their number.

use super::{Entry, Pending};
use tumult_base::Time;

/// Number of bits in a digit. The heap treats a time as a number in base 64.
const DIGIT_BITS: u32 = 6;
/// Number of values of a digit, and so of buckets for each place.
const VALUES: usize = 1 << DIGIT_BITS;
/// Number of digits of a time.
const PLACES: usize = u64::BITS.div_ceil(DIGIT_BITS) as usize;
/// Up to this many entries are kept in order. More would be slow to insert.
const NEAR_MAX: usize = 12;
/// Maximum number of entries for which an empty bucket keeps its memory.
const KEPT_CAPACITY_MAX: usize = 1024;

/// Entries, ordered by time and then by sequence number.
///
/// The earliest entries are in order. The others are in a radix heap (Ahuja, Mehlhorn, Orlin & Tarjan 1990, "Faster
/// Algorithms for the Shortest Path Problem", JACM 37), which uses that virtual time never goes back: they are not
/// compared, but move to a lower bucket when their time comes closer.
#[derive(Debug, Default)]
pub(super) struct Heap {
    /// No entry is due before this time.
    not_before: Time,
    /// The earliest entries, in order from `next` on. These are all entries whose times differ from `base` at most in
    /// the lowest `reach` bits, which are whole digits.
    near: Vec<Entry>,
    next: usize,
    base: u64,
    reach: u32,
    /// The later entries, by the highest place at which their time differs from `base`, and then by their digit there.
    later: Vec<Vec<Entry>>,
    /// For each place, one bit for each bucket that has entries.
    filled: [u64; PLACES],
    /// One bit for each place that has entries.
    places: u32,
    len: usize,
}

impl Heap {
    /// Adds an entry.
    pub(super) fn push(&mut self, at: Time, seq: u64, what: Pending) {
        self.len += 1;
        self.not_before = self.not_before.min(at);
        if at.as_nanos() >> self.reach > self.base >> self.reach {
            self.postpone(Entry { at, seq, what });
        } else {
            self.push_near(at, seq, what);
        }
    }

    /// Adds entries that are not due before the last one that was taken. Unlike single ones, many for the same instant may
    /// have any order.
    pub(super) fn extend(&mut self, entries: impl Iterator<Item = Entry>) {
        for entry in entries {
            if self.reach == 0 && entry.at.as_nanos() == self.base {
                (self.len, self.not_before) = (self.len + 1, self.not_before.min(entry.at));
                self.near.push(entry);
            } else {
                self.push(entry.at, entry.seq, entry.what);
            }
        }
        self.near[self.next..].sort_unstable_by_key(Entry::order);
    }

    /// Adds an entry that is due within the range of `near`, or before it.
    #[inline(never)]
    fn push_near(&mut self, at: Time, seq: u64, what: Pending) {
        let entry = Entry { at, seq, what };
        if at.as_nanos() >> self.reach == self.base >> self.reach {
            self.insert(entry);
            if self.near.len() - self.next > NEAR_MAX && self.reach > 0 {
                // The beginning of the range, because further entries may be due before all present ones.
                self.begin_at(Time::from_nanos(self.base >> self.reach << self.reach));
            }
        } else {
            // This happens only after the search for an event has found nothing but cancelled timers.
            self.begin_at(at);
            self.insert(entry);
        }
    }

    /// Adds one of the earliest entries.
    #[inline]
    fn insert(&mut self, entry: Entry) {
        if self.near.len() == self.near.capacity() && self.next * 2 > self.near.len() {
            self.compact();
        }
        // Most events are due after a similar delay, so their place is at the end or close to it.
        self.near.push(entry);
        let waiting = &mut self.near[self.next..];
        let mut place = waiting.len() - 1;
        while place > 0 && entry.order() < waiting[place - 1].order() {
            waiting[place] = waiting[place - 1];
            place -= 1;
        }
        waiting[place] = entry;
    }

    /// Frees the places of the entries that have been taken.
    #[cold]
    fn compact(&mut self) {
        self.near.drain(..self.next);
        self.next = 0;
    }

    /// Adds a later entry to its bucket.
    #[inline]
    fn postpone(&mut self, entry: Entry) {
        debug_assert!(entry.at.as_nanos() > self.base, "the buckets have only later entries");
        let at = entry.at.as_nanos();
        let place = (at ^ self.base).ilog2() / DIGIT_BITS;
        let digit = (at >> (place * DIGIT_BITS)) as usize % VALUES;
        let bucket = place as usize * VALUES + digit;
        self.filled[place as usize] |= 1 << digit;
        self.places |= 1 << place;
        match self.later.get_mut(bucket) {
            Some(entries) if entries.len() < entries.capacity() => entries.push(entry),
            _ => self.grow(bucket, entry.at, entry.seq, entry.what),
        }
    }

    /// Adds an entry to a bucket that does not exist yet, or has no room.
    #[cold]
    fn grow(&mut self, bucket: usize, at: Time, seq: u64, what: Pending) {
        self.later.resize_with(self.later.len().max(bucket + 1), Vec::new);
        self.later[bucket].push(Entry { at, seq, what });
    }

    /// Returns the earliest entry if it is due at `until` or before. New entries should not be due before both, because
    /// they would be slow to add.
    #[inline]
    pub(super) fn first(&mut self, until: Time) -> Option<&Entry> {
        if until < self.not_before || (self.next == self.near.len() && !self.find_first(until)) {
            return None;
        }
        let first = &self.near[self.next];
        self.not_before = first.at;
        Some(first).filter(|first| first.at <= until)
    }

    /// Returns the entries that are in order, and those of the next buckets as long as they are at most `most` in all.
    pub(super) fn coming(&self, most: usize) -> impl Iterator<Item = &Entry> {
        let near = &self.near[self.next..];
        let buckets =
            ones(self.places.into()).flat_map(|place| ones(self.filled[place]).map(move |n| place * VALUES + n));
        let mut count = near.len();
        let fits = move |bucket: &&Vec<Entry>| {
            count += bucket.len();
            count <= most
        };
        near.iter().chain(buckets.map(|bucket| &self.later[bucket]).take_while(fits).flatten())
    }

    /// Returns a time before which no entry is due.
    #[inline]
    pub(super) const fn not_before(&self) -> Time {
        self.not_before
    }

    /// Removes the entry that [`first`](Self::first) returned, which is due at `at`.
    #[inline]
    pub(super) fn remove_first(&mut self, at: Time) {
        debug_assert_eq!(self.near[self.next].at, at);
        self.next += 1;
        self.len -= 1;
        // All entries of an instant are in order together.
        let later = Time::from_nanos(at.as_nanos().saturating_add(1));
        self.not_before = self.near.get(self.next).map_or(later, |next| next.at);
    }

    /// Takes the earliest entries from the lowest buckets that begin at `until` or before. Returns whether there are any.
    fn find_first(&mut self, until: Time) -> bool {
        self.near.clear();
        self.next = 0;
        debug_assert_eq!(self.places == 0, self.len == 0, "all remaining entries are in buckets");
        while self.near.is_empty() {
            let place = self.places.trailing_zeros();
            let Some(filled) = self.filled.get_mut(place as usize) else {
                self.not_before = Time::MAX;
                return false;
            };
            let (digit, shift) = (filled.trailing_zeros(), place * DIGIT_BITS);
            let begin = (self.base >> shift >> DIGIT_BITS << DIGIT_BITS | u64::from(digit)) << shift;
            self.not_before = Time::from_nanos(begin);
            if until < self.not_before {
                return false;
            }
            *filled &= *filled - 1;
            self.places &= !(u32::from(*filled == 0) << place);
            let bucket = place as usize * VALUES + digit as usize;
            if self.later[bucket].len() <= NEAR_MAX {
                (self.base, self.reach) = (begin, shift);
                std::mem::swap(&mut self.near, &mut self.later[bucket]);
            } else {
                let mut entries = std::mem::take(&mut self.later[bucket]);
                self.spread(entries.iter().map(|entry| entry.at).fold(until, Time::min), &mut entries);
                if entries.capacity() <= KEPT_CAPACITY_MAX {
                    self.later[bucket] = entries;
                }
            }
        }
        self.near.sort_unstable_by_key(Entry::order);
        true
    }

    /// Makes `at` the base, and moves entries that are not due before it to their buckets. Those for `at` itself are
    /// appended to `near`.
    #[inline(never)]
    fn spread(&mut self, at: Time, entries: &mut Vec<Entry>) {
        (self.base, self.reach) = (at.as_nanos(), 0);
        for &entry in &*entries {
            if entry.at == at { self.near.push(entry) } else { self.postpone(entry) }
        }
        entries.clear();
    }

    /// Keeps only the entries for the time `at` in order. No other entry is due before it.
    #[cold]
    fn begin_at(&mut self, at: Time) {
        let mut all: Vec<Entry> = self.near.drain(..).skip(self.next).collect();
        self.next = 0;
        // The buckets above `reach` stay as they are, unless `at` is earlier than the entries that were in order.
        if at.as_nanos() >> self.reach != self.base >> self.reach {
            self.later.iter_mut().for_each(|bucket| all.append(bucket));
            (self.filled, self.places) = ([0; PLACES], 0);
        }
        self.spread(at, &mut all);
    }

    /// Removes the entries for which `keep` returns `false`.
    pub(super) fn retain(&mut self, mut keep: impl FnMut(&Entry) -> bool) {
        self.compact();
        self.near.retain(&mut keep);
        (self.len, self.filled, self.places) = (self.near.len(), [0; PLACES], 0);
        for (n, bucket) in self.later.iter_mut().enumerate() {
            bucket.retain(&mut keep);
            self.len += bucket.len();
            self.filled[n / VALUES] |= u64::from(!bucket.is_empty()) << (n % VALUES);
            self.places |= u32::from(!bucket.is_empty()) << (n / VALUES);
        }
    }

    pub(super) const fn len(&self) -> usize {
        self.len
    }
}

/// Returns the positions of the bits that are set, lowest first.
fn ones(bits: u64) -> impl Iterator<Item = usize> {
    let rests = std::iter::successors(Some(bits), |rest| Some(rest & rest.wrapping_sub(1)));
    rests.take_while(|rest| *rest != 0).map(|rest| rest.trailing_zeros() as usize)
}
