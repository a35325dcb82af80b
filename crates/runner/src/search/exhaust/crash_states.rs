//! The states that a search tries at one crash point: all of them, or a sample. A state is the list of its lost parts.

use std::collections::BTreeSet;
use std::ops::{Range, RangeInclusive};

use tumult_base::Stream;
use tumult_kernel::disk::{PendingOperation, PendingParts};

/// The lost parts of a state, as ascending ranges with gaps between them.
pub(super) type Lost = Vec<RangeInclusive<u32>>;

/// A sample ends after this many rounds for each state, in case that it finds too few different ones.
const ROUNDS_PER_STATE: usize = 8;

/// The numbers of the parts of an operation.
#[derive(Clone, Debug)]
struct Operation {
    sectors: Range<u32>,
    lengths: Range<u32>,
    names: Range<u32>,
}

impl Operation {
    const fn all(&self) -> Range<u32> {
        self.sectors.start..self.names.end
    }

    const fn second_half(&self) -> Range<u32> {
        self.sectors.start.midpoint(self.sectors.end)..self.sectors.end
    }
}

fn operations(pending: &PendingParts) -> Vec<Operation> {
    let split = |(of, parts): (PendingOperation, Range<u32>)| {
        let (lengths, names) = (parts.start + of.sectors, parts.end - of.names);
        Operation { sectors: parts.start..lengths, lengths: lengths..names, names: names..parts.end }
    };
    pending.numbered().map(split).collect()
}

/// Returns all states if `pending` lists its versions, and otherwise a sample of at most `limit`.
pub(super) fn states(pending: &PendingParts, limit: u32, stream: &mut Stream) -> Vec<Lost> {
    match &pending.versions {
        Some(versions) => all_states(versions),
        None => sample(&operations(pending), limit as usize, stream),
    }
}

fn all_states(versions: &[Vec<u32>]) -> Vec<Lost> {
    let mut states: Vec<Vec<u32>> = vec![vec![]];
    for parts in versions {
        let longer = (0..=parts.len()).flat_map(|kept| states.iter().map(move |lost| [lost, &parts[kept..]].concat()));
        states = longer.collect();
    }
    states.into_iter().map(|lost| merged(lost.into_iter().map(|part| part..part + 1))).collect()
}

/// Returns the states that most often reveal defects: the loss of everything, of nothing and of one kind of part, and then
/// in turn a single kept, lost and torn operation, and a random state.
fn sample(operations: &[Operation], limit: usize, stream: &mut Stream) -> Vec<Lost> {
    let (mut states, mut known) = (vec![], BTreeSet::new());
    let mut add = |lost: Lost| {
        if states.len() < limit && known.insert(lost.iter().map(|r| (*r.start(), *r.end())).collect::<Vec<_>>()) {
            states.push(lost);
        }
        states.len() < limit
    };
    let kinds: [fn(&Operation) -> Range<u32>; 5] =
        [Operation::all, |_| 0..0, |o| o.lengths.clone(), |o| o.names.clone(), |o| o.sectors.clone()];
    for kind in kinds {
        add(merged(operations.iter().map(kind)));
    }
    let count = operations.len();
    for round in 0..limit.saturating_mul(ROUNDS_PER_STATE) {
        if round < count {
            // The last operation is often a commit record, and the first one its prerequisite.
            let n = if round % 2 == 0 { count - 1 - round / 2 } else { round / 2 };
            let (one, others) = (&operations[n], operations[..n].iter().chain(&operations[n + 1..]));
            // A kept write shows only in a file that has kept its name.
            add(merged(others.map(|other| other.sectors.start..other.lengths.end)));
            add(merged([one.all()]));
            add(merged([one.second_half()]));
        }
        if !add(random_state(operations, stream)) {
            break;
        }
    }
    states
}

/// Draws a state in which half of the operations are torn, as in a random power loss.
fn random_state(operations: &[Operation], stream: &mut Stream) -> Lost {
    let mut lost = vec![];
    for operation in operations {
        match stream.below(4) {
            0 => {}
            1 => lost.push(operation.all()),
            _ => lost.extend(operation.all().filter(|_| stream.below(2) == 0).map(|part| part..part + 1)),
        }
    }
    merged(lost)
}

/// Splits the lost parts of a state into a list for each operation that has any.
pub(super) fn by_operation(pending: &PendingParts, lost: &Lost) -> Vec<Vec<u32>> {
    let mut parts = lost.iter().cloned().flatten().peekable();
    let of = |operation: Operation| std::iter::from_fn(|| parts.next_if(|part| *part < operation.all().end)).collect();
    operations(pending).into_iter().map(of).filter(|parts: &Vec<u32>| !parts.is_empty()).collect()
}

/// Returns the state that loses these ranges, which do not overlap.
pub(super) fn merged(ranges: impl IntoIterator<Item = Range<u32>>) -> Lost {
    let mut ranges: Vec<_> = ranges.into_iter().filter(|range| !range.is_empty()).collect();
    ranges.sort_by_key(|range| range.start);
    ranges.chunk_by(|a, b| a.end == b.start).map(|run| run[0].start..=run[run.len() - 1].end - 1).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{Key, Seed};

    /// A longer file (part 1), two writes of eight sectors (2 to 17), and a rename (18).
    fn pending() -> PendingParts {
        let of = |(sectors, lengths, names)| PendingOperation { sectors, lengths, names, event: 0 };
        PendingParts {
            operations: [(0, 1, 0), (8, 0, 0), (8, 0, 0), (0, 0, 1)].map(of).into(),
            ..PendingParts::default()
        }
    }

    #[test]
    fn all_states_keep_the_first_versions_of_each_list() {
        let all = all_states(&[vec![1, 3], vec![2]]);
        assert_eq!(all, [vec![1..=3], vec![2..=3], vec![2..=2], vec![1..=1, 3..=3], vec![3..=3], vec![]]);
    }

    #[test]
    fn sample_has_different_states_and_begins_with_the_extremes() {
        let sample = states(&pending(), 40, &mut Key::root(Seed(1)).stream());
        assert_eq!(sample[..5], [vec![1..=18], vec![], vec![1..=1], vec![18..=18], vec![2..=17]]);
        for state in [vec![1..=9], vec![10..=17], vec![14..=17]] {
            assert!(sample.contains(&state), "{state:?}");
        }
        assert!(sample.len() == 40 && (0..40).all(|n| !sample[..n].contains(&sample[n])));
        assert_eq!(states(&pending(), 1, &mut Key::root(Seed(1)).stream()), [[1..=18]]);
    }

    #[test]
    fn lost_parts_are_split_by_operation() {
        assert_eq!(by_operation(&pending(), &vec![1..=3, 18..=18]), [vec![1], vec![2, 3], vec![18]]);
    }
}
