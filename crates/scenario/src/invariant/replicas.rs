//! [`Replicas`]: compares the states of replicas after each operation, and finds the first operation on which they
//! differ.

use std::fmt;
use std::hash::{Hash, Hasher};

use super::Observed;
use super::recovery::Window;
use tumult_runtime::runtime::{Stuck, with};

/// Replicas that must converge. Returned by [`Sim::replicas_converge`](crate::sim::Sim::replicas_converge); clones refer to
/// the same replicas.
#[derive(Clone, Debug)]
pub struct Replicas {
    logs: Observed<Logs>,
}

/// The operations that the replicas have applied.
#[derive(Debug)]
pub(crate) struct Logs(Vec<Log>);

#[derive(Debug)]
struct Log {
    replica: String,
    /// The operations with their positions, in ascending order.
    applied: Vec<(u64, Applied)>,
}

impl Log {
    /// Returns the number of operations before the position `index`.
    fn count_before(&self, index: u64) -> usize {
        self.applied.partition_point(|(at, _)| *at < index)
    }

    fn applied_at(&self, index: u64) -> Option<&Applied> {
        self.applied.get(self.count_before(index)).filter(|(at, _)| *at == index).map(|(_, applied)| applied)
    }
}

/// An operation and the state after it.
#[derive(Debug, PartialEq, Eq)]
struct Applied {
    operation: String,
    digest: u64,
}

impl Replicas {
    pub(crate) const fn new(logs: Observed<Logs>) -> Self {
        Self { logs }
    }

    /// Records that the current process has applied the operation at `index` of its log, and that `state` is the result.
    /// Operations that it recorded at later positions no longer count: after a restart, a replica can apply its log
    /// again.
    ///
    /// `state` is only hashed. Its hash must not depend on the order of a `HashMap`; use a `BTreeMap`.
    ///
    /// # Panics
    /// Panics if the current process is not one of the replicas.
    #[track_caller]
    pub fn applied(&self, index: u64, operation: impl fmt::Display, state: &(impl Hash + ?Sized)) {
        let current = with(|world| Some(world.processes.get(world.living_actor()?).name.to_string()));
        let Some(process) = current else { return };
        let mut digest = Digest::new();
        state.hash(&mut digest);
        let applied = Applied { operation: operation.to_string(), digest: digest.finish() };
        let known = self.logs.read(|logs| logs.0.iter().any(|log| log.replica == process));
        assert!(known, "`{process}` applied an operation, but is no replica: name it in `replicas_converge`");
        self.logs.update(|logs| logs.apply(&process, index, applied));
    }

    pub(crate) fn have_converged(&self, window: &Window) -> bool {
        self.logs.read(|logs| logs.have_converged(window))
    }

    pub(crate) fn difference(&self, window: &Window) -> (Option<Stuck>, String) {
        self.logs.read(|logs| logs.difference(window))
    }
}

impl Logs {
    pub(crate) fn new(replicas: impl IntoIterator<Item = String>) -> Self {
        Self(replicas.into_iter().map(|replica| Log { replica, applied: vec![] }).collect())
    }

    fn apply(&mut self, process: &str, index: u64, applied: Applied) {
        if let Some(log) = self.0.iter_mut().find(|log| log.replica == process) {
            log.applied.truncate(log.count_before(index));
            log.applied.push((index, applied));
        }
    }

    fn concerned(&self, window: &Window) -> Vec<&Log> {
        self.0.iter().filter(|log| window.concerns(&log.replica)).collect()
    }

    /// Whether all replicas are in the same state, after the same operation.
    fn have_converged(&self, window: &Window) -> bool {
        let logs = self.concerned(window);
        logs.windows(2).all(|pair| pair[0].applied.last() == pair[1].applied.last())
    }

    /// Describes the first operation on which two replicas differ, or else the replica that lags most.
    fn difference(&self, window: &Window) -> (Option<Stuck>, String) {
        let logs = self.concerned(window);
        let mut positions: Vec<u64> = logs.iter().flat_map(|log| &log.applied).map(|(at, _)| *at).collect();
        positions.sort_unstable();
        positions.dedup();
        for at in positions {
            let mut there = logs.iter().filter_map(|log| Some((log, log.applied_at(at)?)));
            let Some((one, first)) = there.next() else { continue };
            let Some((other, second)) = there.find(|(_, applied)| *applied != first) else { continue };
            let (one, other) = (&one.replica, &other.replica);
            let what = if first.operation == second.operation {
                format!("`{}` leads to different states on {one} and {other}", first.operation)
            } else {
                format!("{one} applied `{}`, and {other} applied `{}`", first.operation, second.operation)
            };
            return (Some(Stuck::Diverged), format!("the replicas differ from operation {at} on: {what}"));
        }
        let last = |log: &&&Log| log.applied.last().map(|(at, _)| *at);
        let (Some(behind), Some(ahead)) = (logs.iter().min_by_key(last), logs.iter().max_by_key(last)) else {
            return (None, "there are no replicas".into());
        };
        let reached = |log: &Log| match log.applied.last() {
            Some((at, applied)) => format!("{} has applied operation {at}, `{}`", log.replica, applied.operation),
            None => format!("{} has applied none", log.replica),
        };
        (None, format!("the replicas have not converged: {}, but {}", reached(ahead), reached(behind)))
    }
}

/// The FNV-1a hash, which is the same in every process.
struct Digest(u64);

impl Digest {
    const fn new() -> Self {
        Self(0xcbf2_9ce4_8422_2325)
    }
}

impl Hasher for Digest {
    fn write(&mut self, bytes: &[u8]) {
        for byte in bytes {
            self.0 = (self.0 ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3);
        }
    }

    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::Time;

    /// Returns whether the replicas a, b and c have converged, and their difference.
    fn judge(core: Option<&[&str]>, applied: &[(usize, u64, &str, u64)]) -> (bool, Option<Stuck>, String) {
        let names = ["a", "b", "c"];
        let mut logs = Logs::new(names.map(str::to_owned));
        for (process, index, operation, digest) in applied {
            logs.apply(names[*process], *index, Applied { operation: (*operation).into(), digest: *digest });
        }
        let core = core.map(|core| core.iter().map(|p| (*p).to_owned()).collect());
        let window = Window { trigger: None, since: Time::ZERO, until: Time::MAX, core };
        let (stuck, difference) = logs.difference(&window);
        (logs.have_converged(&window), stuck, difference)
    }

    #[test]
    fn equal_logs_have_converged() {
        assert!(judge(None, &[]).0);
        assert!(judge(None, &[(0, 1, "x", 7), (1, 1, "x", 7), (2, 1, "x", 7)]).0);
        let snapshot = [(0, 1, "x", 7), (0, 2, "y", 8), (1, 1, "x", 7), (1, 2, "y", 8), (2, 2, "y", 8)];
        assert!(judge(None, &snapshot).0, "c received a snapshot");
        let again = [(0, 1, "x", 7), (1, 1, "x", 7), (2, 1, "x", 7), (2, 2, "lost", 9), (2, 1, "x", 7)];
        assert!(judge(None, &again).0, "c restarted and applied its log again");
    }

    #[test]
    fn first_difference_names_the_operation() {
        let same = [(0, 1, "x", 7), (1, 1, "x", 7), (2, 1, "x", 7)];
        let states = [&same[..], &[(0, 2, "y", 8), (1, 2, "y", 9), (0, 3, "z", 1), (1, 3, "z", 2)]].concat();
        let (converged, stuck, difference) = judge(None, &states);
        assert_eq!((converged, stuck), (false, Some(Stuck::Diverged)));
        assert_eq!(difference, "the replicas differ from operation 2 on: `y` leads to different states on a and b");
        let operations = [&same[..], &[(1, 2, "y", 8), (2, 2, "z", 8)]].concat();
        assert!(judge(None, &operations).2.ends_with("on: b applied `y`, and c applied `z`"));
    }

    #[test]
    fn replica_that_lags_has_not_diverged() {
        let lags = [(0, 1, "x", 7), (0, 2, "y", 8), (1, 1, "x", 7), (1, 2, "y", 8)];
        let (converged, stuck, difference) = judge(None, &lags);
        assert_eq!((converged, stuck), (false, None));
        assert!(difference.ends_with("b has applied operation 2, `y`, but c has applied none"), "{difference}");
        assert!(judge(Some(&["a", "b"]), &lags).0, "c does not belong to the core");
    }
}
