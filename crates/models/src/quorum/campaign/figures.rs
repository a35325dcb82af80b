//! The figures of a fault class, and the rules by which the class passes.

use super::cycle::Cycle;
use super::{FaultClass, causes};

/// Availability from which a class passes.
pub const AVAILABLE: f64 = 0.995;
/// Availability from which a class fails softly.
pub const NEARLY_AVAILABLE: f64 = 0.98;
/// Share of the cycles in which a write must have been in flight during the fault.
pub const OVERLAPPING: f64 = 0.95;
/// Maximum difference between the record count of a node and the number of accepted writes.
pub const COUNT_DIFFERENCE: f64 = 0.01;

/// The result of a fault class.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Status {
    /// All rules hold.
    Pass,
    /// Only the availability is too low, and it is at least [`NEARLY_AVAILABLE`].
    SoftFail,
    /// A rule is broken.
    Fail,
}

impl Status {
    /// Returns the status as it appears in the table.
    pub const fn as_str(self) -> &'static str {
        match self {
            Self::Pass => "pass",
            Self::SoftFail => "soft_fail",
            Self::Fail => "FAIL",
        }
    }
}

/// The cycles of one fault class.
#[derive(Clone, Debug)]
pub struct ClassResult {
    /// The class.
    pub class: FaultClass,
    /// The number of nodes, N, and the write quorum, W.
    pub nodes: (usize, usize),
    /// The cycles with their seeds.
    pub cycles: Vec<(u64, Cycle)>,
    /// The same cycles with clients that send each write once, to node 0: accepted writes and all writes.
    pub without_retries: (u64, u64),
}

impl ClassResult {
    fn sum(&self, of: impl Fn(&Cycle) -> u64) -> u64 {
        self.cycles.iter().map(|(_, cycle)| of(cycle)).sum()
    }

    /// Returns the number of writes.
    pub fn writes(&self) -> u64 {
        self.sum(|c| c.writes)
    }

    /// Returns the number of accepted writes.
    pub fn accepted(&self) -> u64 {
        self.sum(|c| c.ok)
    }

    /// Returns the share of the writes that were accepted.
    pub fn availability(&self) -> f64 {
        share(self.accepted(), self.writes())
    }

    /// Returns the availability for clients that send each write once, to node 0.
    pub fn availability_without_retries(&self) -> f64 {
        share(self.without_retries.0, self.without_retries.1)
    }

    /// Returns the share of the accepted writes that all live nodes have after the convergence time.
    pub fn convergence(&self) -> f64 {
        share(self.sum(|c| c.converged), self.accepted())
    }

    /// Returns the number of accepted writes that no node has at the end.
    pub fn lost(&self) -> u64 {
        self.sum(|c| c.lost)
    }

    /// Returns the share of the cycles in which a write was in flight during the fault.
    pub fn overlap(&self) -> f64 {
        share(self.sum(|c| u64::from(c.fault_overlap > 0)), self.cycles.len() as u64)
    }

    /// Returns the status and the broken rules, each with its cause if it is known.
    pub fn judge(&self) -> (Status, Vec<String>) {
        let mut broken = vec![];
        let unfinished = self.cycles.iter().filter_map(|(seed, c)| Some((seed, c.unfinished.as_ref()?)));
        if let Some((seed, why)) = unfinished.clone().next() {
            broken.push(format!("{} cycles did not finish; seed {seed}: {why}", unfinished.count()));
        }
        if self.accepted() == 0 {
            broken.push("no write was accepted".to_owned());
        }
        if self.lost() > 0 {
            broken.push(format!("{} acknowledged writes are lost", self.lost()));
        }
        if self.overlap() < OVERLAPPING {
            let (share, least) = (self.overlap() * 100.0, OVERLAPPING * 100.0);
            broken.push(format!(
                "a write was in flight during the fault in {share:.1} % of the cycles: at least {least} % are required"
            ));
        }
        broken.extend(self.differing_counts());
        let differing = self.sum(|c| u64::from(!c.identical));
        if differing > 0 {
            broken.push(format!("the nodes differ after the convergence time in {differing} cycles"));
        }
        let mut violations: Vec<&String> = self.cycles.iter().flat_map(|(_, c)| &c.violations).collect();
        violations.sort_by_key(|violation| violation.split(':').next());
        violations.dedup_by_key(|violation| violation.split(':').next());
        broken.extend(violations.into_iter().cloned());
        broken.extend(causes::of(self));
        let mut status = if broken.is_empty() { Status::Pass } else { Status::Fail };
        if self.availability() < AVAILABLE {
            broken.push(format!("availability is {:.4}: at least {AVAILABLE} is required", self.availability()));
            status = status.max(if self.availability() < NEARLY_AVAILABLE { Status::Fail } else { Status::SoftFail });
        }
        (status, broken)
    }

    /// Returns the nodes whose record counts differ too much from the number of accepted writes.
    fn differing_counts(&self) -> Vec<String> {
        let accepted = self.accepted();
        let of_node = |n: usize| {
            // A node that did not answer the final query has no count, so its cycles are left out on both sides.
            let counted = self.cycles.iter().filter_map(|(_, c)| Some((c.counts.get(n).copied()??, c.ok)));
            let (count, expected) = counted.fold((0, 0), |sum, (count, ok)| (sum.0 + count, sum.1 + ok));
            let difference = share(count.abs_diff(expected), expected);
            (difference > COUNT_DIFFERENCE || (expected == 0 && accepted > 0))
                .then(|| format!("node {n} has {count} records for {expected} accepted writes"))
        };
        (0..self.nodes.0).filter_map(of_node).collect()
    }
}

/// Returns the share of `part` in `all`, or 0 if `all` is 0.
pub(super) fn share(part: u64, all: u64) -> f64 {
    if all == 0 { 0.0 } else { part as f64 / all as f64 }
}

#[cfg(test)]
pub(super) mod tests {
    use super::*;

    pub(in super::super) fn cycle() -> Cycle {
        Cycle {
            writes: 100,
            ok: 100,
            fault_overlap: 7,
            counts: vec![Some(100); 3],
            converged: 100,
            identical: true,
            ..Cycle::default()
        }
    }

    pub(in super::super) fn class(cycles: Vec<Cycle>) -> ClassResult {
        let cycles = (1..).zip(cycles).collect();
        ClassResult { class: FaultClass::SlowDisk, nodes: (3, 2), cycles, without_retries: (90, 100) }
    }

    fn judge(change: impl Fn(&mut Cycle)) -> (Status, String) {
        let mut cycles = vec![cycle(); 10];
        cycles.iter_mut().for_each(change);
        let (status, broken) = class(cycles).judge();
        (status, broken.join("; "))
    }

    #[test]
    fn class_without_flaws_passes() {
        assert_eq!(judge(|_| ()), (Status::Pass, String::new()));
    }

    #[test]
    fn low_availability_fails_softly_and_a_lower_one_fails() {
        let accepts = |ok| judge(move |c| (c.ok, c.converged, c.counts) = (ok, ok, vec![Some(ok); 3]));
        let (status, why) = accepts(99);
        assert_eq!((status, &*why), (Status::SoftFail, "availability is 0.9900: at least 0.995 is required"));
        assert_eq!(accepts(97).0, Status::Fail);
    }

    #[test]
    fn class_without_an_accepted_write_fails() {
        let (status, why) = judge(|c| (c.ok, c.converged, c.counts) = (0, 0, vec![Some(0); 3]));
        assert!(status == Status::Fail && why.starts_with("no write was accepted"), "{why}");
    }

    #[test]
    fn class_whose_faults_hit_no_write_fails() {
        let (status, why) = judge(|c| c.fault_overlap = 0);
        assert_eq!(status, Status::Fail);
        assert!(why.starts_with("a write was in flight during the fault in 0.0 % of the cycles"), "{why}");
    }

    #[test]
    fn class_that_ran_out_of_time_fails() {
        let (status, why) = judge(|c| c.unfinished = Some("time ran out".into()));
        assert_eq!((status, &*why), (Status::Fail, "10 cycles did not finish; seed 1: time ran out"));
    }

    #[test]
    fn lost_writes_and_differing_nodes_fail() {
        let (status, why) = judge(|c| (c.lost, c.identical, c.counts[1]) = (1, false, Some(98)));
        assert_eq!(status, Status::Fail);
        let expected = "10 acknowledged writes are lost; node 1 has 980 records for 1000 accepted writes; the nodes \
                        differ after the convergence time in 10 cycles";
        assert_eq!(why, expected);
    }
}
