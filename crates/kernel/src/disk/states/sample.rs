//! Proposes the states that most often reveal defects. The work for each depends on the operations, but not on their sizes.

use std::ops::Range;

use tumult_base::{Key, Seed, Stream};

use super::super::memory::Memory;
use super::super::parts::Operation;
use super::{Lost, merged};

/// A random state damages about this many operations at most, and tears each into this many pieces.
const DAMAGED_MAX: u64 = 32;
const PIECES: u32 = 16;

/// Returns an endless series: the loss of everything, of nothing and of one kind of part; a prefix and none of the longest
/// write; and then in turn the states of a single operation, and a random one.
pub(super) fn candidates<'a>(memory: &'a Memory, all: &'a [Operation<'a>]) -> impl Iterator<Item = Lost> {
    const SAMPLES: u64 = u64::MAX - 3;
    let kinds: [fn(&Operation<'a>) -> Range<u32>; 6] = [
        Operation::all,
        |_| 0..0,
        |it| it.lengths.clone(),
        |it| it.names.clone(),
        |it| it.sectors.clone(),
        |it| if it.is_entry() { 0..0 } else { it.all() },
    ];
    let longest = all.iter().filter(|it| !it.is_entry()).max_by_key(|it| (it.lengths.len(), it.sectors.len()));
    let first = kinds.into_iter().map(|kind| merged(all.iter().map(kind)));
    let events = all.iter().map(|it| u64::from(it.event) + it.position).sum();
    let mut stream = Key::root(Seed(memory.at(Memory::ROOT).key.below(SAMPLES).draw(events, 0))).stream();
    let rounds = (0..).flat_map(move |round: usize| {
        // The last operation is often a commit record, and the first one its prerequisite.
        let one = if round.is_multiple_of(2) { all.iter().nth_back(round / 2) } else { all.get(round / 2) };
        let singles = one.filter(|_| round < all.len()).map(|one| of_single(all, one));
        singles.into_iter().flatten().chain([random(memory, all, &mut stream)])
    });
    let earliest = all.iter().find(|it| !it.is_entry() && longest.is_some_and(|longest| it.file() == longest.file()));
    let short = [longest.map(|it| interrupted(all, it, 1)), earliest.map(|it| interrupted(all, it, 0))];
    first.chain(short.into_iter().flatten()).chain(rounds)
}

/// Returns the states in which only one operation is kept, lost, torn or interrupted.
fn of_single(all: &[Operation<'_>], one: &Operation<'_>) -> [Lost; 5] {
    // A kept write shows only in a file that has kept its name.
    let others = all.iter().filter(|it| it.all() != one.all()).map(|it| it.sectors.start..it.lengths.end);
    let (start, end) = (one.sectors.start, one.sectors.end);
    let [head, tail] = [start..start.midpoint(end), start.midpoint(end)..end].map(|half| merged([half]));
    [merged(others), merged([one.all()]), tail, interrupted(all, one, 1), head]
}

/// Returns the state in which an operation has only `kept` its first steps, and which lacks the later entries and changes of its file.
fn interrupted(all: &[Operation<'_>], one: &Operation<'_>, kept: u32) -> Lost {
    let is_later = |it: &&Operation<'_>| {
        it.is_entry() && it.position >= one.position || it.file() == one.file() && it.all().start > one.all().start
    };
    let rest = if one.lengths.is_empty() { &one.sectors } else { &one.lengths };
    merged(all.iter().filter(is_later).map(Operation::all).chain(std::iter::once(rest.start + kept..rest.end)))
}

/// Draws a state. Whatever has an order ends at a uniform place, because independent losses would hardly ever cut it there.
fn random(memory: &Memory, all: &[Operation<'_>], stream: &mut Stream) -> Lost {
    let mut lost = vec![];
    for of_file in all.chunk_by(|a, b| a.file() == b.file()) {
        let has_order = of_file[0].edit.is_some() || memory.has_ordered_names();
        let steps = || of_file.iter().map(|it| it.lengths.start..it.names.end);
        if has_order && stream.below(4) > 0 {
            let mut kept = stream.below(steps().map(|it| it.len() as u64).sum::<u64>() + 1) as u32;
            for steps in steps() {
                lost.push(steps.start + kept..steps.end);
                kept = kept.saturating_sub(steps.len() as u32);
            }
        }
        for operation in of_file.iter().filter(|it| it.edit.is_some() || !has_order) {
            let parts = if operation.is_entry() { operation.all() } else { operation.sectors.clone() };
            match stream.below(4 * (all.len() as u64).div_ceil(DAMAGED_MAX)) {
                0 => lost.push(parts),
                1 | 2 => lost.extend(pieces(parts).filter(|_| stream.below(2) == 0)),
                _ => {}
            }
        }
    }
    merged(lost)
}

fn pieces(parts: Range<u32>) -> impl Iterator<Item = Range<u32>> {
    let (len, end) = ((parts.len() as u32).div_ceil(PIECES).max(1), parts.end);
    parts.step_by(len as usize).map(move |start| start..end.min(start + len))
}
