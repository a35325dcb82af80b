//! The recoverability budget limits the processes that a plan may disable at one instant.
//!
//! A system claims to tolerate a certain number of faults, and a run that exceeds this number proves nothing about it.
//! Generated plans therefore stay within the budget, and the report of a hand-written plan says whether it does.
//!
//! The check is conservative. These count as a process that is down: a requested shutdown from its first moment, a
//! pause, the instant of a restart, and memory pressure, which may kill the process. A member of a quorum also counts
//! as down if its disk is full, stalled, or fails at least half of its operations, or if all of its CPU time is taken.
//! A link that loses or damages at least half of its packets counts as cut, and so does a flapping link. A fault of a
//! name cuts the links to the processes that the name stands for. The effects of rules are not counted. A fault that
//! waits for a condition may occur at any time, so it counts as active for the whole run. Disk corruption is permanent,
//! so it is counted over the whole plan.

use std::time::Duration;

use super::harm::Harm;
use super::quorum::{Names, Quorum};
use super::replicas::Replicas;
use super::{Plan, PlannedFault, What, When};
use tumult_base::{Bytes, Error, Kind, Time, VecMap, nanos};

/// Limits how much a plan may disable at one instant. The default has no limits.
///
/// ```
/// use tumult_sim::fault::{Budget, Plan};
/// let budget = Budget::new().quorum(["a", "b", "c"]);
/// let one: Plan = "f1 at 1s kill a for 2s".parse().unwrap();
/// assert!(budget.check(&one, &["a", "b", "c"]).is_ok());
/// let two: Plan = "f1 at 1s kill a for 2s\nf2 at 2s isolate b for 1s".parse().unwrap();
/// let error = budget.check(&two, &["a", "b", "c"]).unwrap_err().to_string();
/// assert!(error.contains("at 2.000s no member of {a,b,c} reaches a majority of it"), "{error}");
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Budget {
    max_dead: Option<usize>,
    quorums: Vec<Quorum>,
    pub(super) replicas: Vec<Replicas>,
    domains: Vec<Vec<String>>,
    /// The processes that each declared name of the simulation stands for.
    names: Names,
}

impl Budget {
    /// Creates a budget without limits.
    pub fn new() -> Self {
        Self::default()
    }

    /// Limits the number of processes that may be down at once. The processes of a [`domain`](Self::domain) count as
    /// one.
    pub fn max_dead(self, processes: usize) -> Self {
        Self { max_dead: Some(processes), ..self }
    }

    /// Requires a working majority among `members`: at least one member that is up must reach a majority of members
    /// that are up, itself included, in both directions. Each call adds a group.
    pub fn quorum<S: Into<String>>(mut self, members: impl IntoIterator<Item = S>) -> Self {
        self.quorums.push(Quorum::majority(members));
        self
    }

    /// Like [`quorum`](Self::quorum), for systems that need `size` members instead of a majority.
    ///
    /// # Panics
    /// Panics if `size` is 0 or more than the number of members.
    #[track_caller]
    pub fn quorum_of<S: Into<String>>(mut self, size: usize, members: impl IntoIterator<Item = S>) -> Self {
        let quorum = Quorum::of(size, members);
        let members = quorum.members().len();
        assert!(
            (1..=members).contains(&size),
            "invalid quorum of {size} among {members} members: expected 1 to {members}"
        );
        self.quorums.push(quorum);
        self
    }

    /// Declares a failure domain: processes that fail together, such as those of one rack. They count as one process
    /// for [`max_dead`](Self::max_dead).
    pub fn domain<S: Into<String>>(mut self, processes: impl IntoIterator<Item = S>) -> Self {
        self.domains.push(processes.into_iter().map(Into::into).collect());
        self
    }

    /// Declares that these processes store copies of the same data: fewer than half of their disks may ever be
    /// corrupted.
    ///
    /// Generated plans corrupt disks only if replicas are declared, and only within this limit. The exception is an
    /// explicit [`Profile::weight`](super::Profile::weight) for such a fault, which also allows it on processes outside
    /// these sets.
    pub fn replicas<S: Into<String>>(mut self, members: impl IntoIterator<Item = S>) -> Self {
        self.replicas.push(Replicas::new(members, None));
        self
    }

    /// Like [`replicas`](Self::replicas), for disks that store the same data at the same offsets. Each block of `block`
    /// bytes may be corrupted on fewer than half of the disks, so every disk may be corrupted, each in different
    /// blocks.
    ///
    /// # Panics
    /// Panics if `block` is not a multiple of 512 bytes.
    #[track_caller]
    pub fn replicas_by_block<S: Into<String>>(mut self, members: impl IntoIterator<Item = S>, block: Bytes) -> Self {
        assert!(
            block.0 > 0 && block.0.is_multiple_of(512),
            "invalid block size {}B: expected a multiple of 512 bytes, such as 4096B",
            block.0
        );
        self.replicas.push(Replicas::new(members, Some(block)));
        self
    }

    /// Checks that a plan stays within the budget at every instant.
    ///
    /// # Errors
    /// Returns an error if the plan exceeds the budget: the error names the instant, the limit, and the faults
    /// responsible. Also fails if a quorum or a set of replicas contains a process that is not among `processes`.
    pub fn check(&self, plan: &Plan, processes: &[impl AsRef<str>]) -> Result<(), Error> {
        self.check_names(processes)?;
        let faults: Vec<&PlannedFault> = plan.iter().collect();
        self.excess(&faults)
            .map_or(Ok(()), |excess| Err(Error::new(Kind::Plan, format!("keep the plan within its budget: {excess}"))))
    }

    /// Returns how `faults` exceed the budget, at any instant.
    pub(crate) fn excess(&self, faults: &[&PlannedFault]) -> Option<String> {
        if let Some(excess) = self.replicas.iter().find_map(|set| set.exceeded(faults)) {
            return Some(excess);
        }
        let mut instants: Vec<Time> = faults.iter().map(|f| span(f).0).collect();
        instants.sort_unstable();
        instants.dedup();
        instants.into_iter().find_map(|at| {
            let active: Vec<&PlannedFault> = faults.iter().copied().filter(|f| is_active(f, at)).collect();
            self.exceeded(&active).map(|excess| format!("at {at} {excess}"))
        })
    }

    /// Whether `fault` can be added to `others` without exceeding the budget.
    pub(crate) fn allows_beside(&self, others: &[PlannedFault], fault: &PlannedFault) -> bool {
        let (from, to) = span(fault);
        let permanent = |f: &PlannedFault| matches!(f.what, What::DiskLatent(..));
        let together = |f: &&PlannedFault| {
            let (begins, ends) = span(f);
            (begins < to && from < ends) || (permanent(fault) && permanent(f))
        };
        let faults: Vec<&PlannedFault> = others.iter().filter(together).chain([fault]).collect();
        self.excess(&faults).is_none()
    }

    /// Returns the limits of both budgets together.
    pub(super) fn and(mut self, other: &Self) -> Self {
        self.max_dead = self.max_dead.into_iter().chain(other.max_dead).min();
        self.quorums.extend(other.quorums.iter().cloned());
        self.replicas.extend(other.replicas.iter().cloned());
        self.domains.extend(other.domains.iter().cloned());
        for (name, stands_for) in other.names.entries() {
            self.names.insert(name.clone(), stands_for.clone());
        }
        self
    }

    /// Declares the processes that a name stands for. Without this, a fault of the name counts as a fault of the links
    /// to all processes.
    pub(crate) fn name(mut self, name: &str, stands_for: Vec<String>) -> Self {
        self.names.insert(name.to_owned(), stands_for);
        self
    }

    /// Returns the declared quorums.
    pub(crate) fn quorums(&self) -> &[Quorum] {
        &self.quorums
    }

    /// Whether the data of a process is replicated in blocks, so that it survives damage of this process's disk.
    pub(crate) fn has_copies_by_block(&self, process: &str) -> bool {
        self.replicas.iter().any(|set| set.is_by_block() && set.members().any(|p| p == process))
    }

    /// Returns the failure domains.
    pub(super) fn domains(&self) -> &[Vec<String>] {
        &self.domains
    }

    pub(crate) fn check_names(&self, processes: &[impl AsRef<str>]) -> Result<(), Error> {
        let quorums = self.quorums.iter().flat_map(Quorum::members).map(|name| ("quorum", name));
        let replicas = self.replicas.iter().flat_map(Replicas::members).map(|name| ("set of replicas", name));
        let domains = self.domains.iter().flatten().map(|name| ("failure domain", name));
        let unknown =
            quorums.chain(replicas).chain(domains).find(|(_, name)| processes.iter().all(|p| p.as_ref() != **name));
        unknown.map_or(Ok(()), |(set, name)| {
            let known: Vec<&str> = processes.iter().map(AsRef::as_ref).collect();
            let message = format!("use the budget: its {set} contains the unknown process `{name}`");
            Err(Error::new(Kind::Config, format!("{message}; expected one of {}", known.join(", "))))
        })
    }

    /// Returns how the faults in `active`, all of them active at once, exceed the budget.
    pub(crate) fn exceeded(&self, active: &[&PlannedFault]) -> Option<String> {
        let mut dead: VecMap<&str, &str> = VecMap::new();
        let mut useless = VecMap::new();
        for fault in active {
            if let Some((process, is_dead)) = disabled_process(&fault.what) {
                useless.get_or_insert(process, &*fault.id);
                if is_dead {
                    dead.get_or_insert(process, &fault.id);
                }
            }
        }
        let domain = |process: &str| self.domains.iter().position(|domain| domain.iter().any(|p| p == process));
        let dead = dead.entries();
        let shares_domain =
            |n: usize| domain(dead[n].0).is_some_and(|own| dead[..n].iter().any(|(p, _)| domain(p) == Some(own)));
        let units = (0..dead.len()).filter(|n| !shares_domain(*n)).count();
        if let Some(max) = self.max_dead.filter(|max| units > *max) {
            let who: Vec<String> = dead.iter().map(|(p, f)| format!("{p} by {f}")).collect();
            let (n, who) = (dead.len(), who.join(", "));
            return Some(format!("{n} processes are down ({who}), the budget allows {max}; end one of these earlier"));
        }
        self.quorums.iter().find(|quorum| !quorum.holds(&useless, active, &self.names)).map(|quorum| {
            let blamed: Vec<&str> = active.iter().filter(|f| f.what.harm() != Harm::None).map(|f| &*f.id).collect();
            format!("no member of {quorum}; end one of {} earlier", blamed.join(", "))
        })
    }
}

/// Returns the time in which a fault is active; the end is exclusive.
pub(super) fn span(fault: &PlannedFault) -> (Time, Time) {
    const INSTANT: Duration = Duration::from_nanos(1);
    match (&fault.when, fault.lasts) {
        (When::On(_), _) => (Time::ZERO, Time::MAX),
        (When::At(at), Some(lasts)) => (*at, *at + lasts.max(INSTANT)),
        (When::At(at), None) if fault.what.kind().is_instant() || fault.what.kind().changes_release() => {
            (*at, *at + INSTANT)
        }
        (When::At(at), None) => (*at, Time::MAX),
    }
}

/// Whether a fault is active at `at`.
pub(super) fn is_active(fault: &PlannedFault, at: Time) -> bool {
    let (from, to) = span(fault);
    from <= at && at < to
}

/// Returns the process that a fault disables, and whether the process is down (`true`) or only useless to a quorum
/// (`false`).
pub(super) fn disabled_process(what: &What) -> Option<(&str, bool)> {
    match what.harm() {
        Harm::Down(process) => Some((process, true)),
        Harm::Useless(process) => Some((process, false)),
        _ => None,
    }
}

/// Returns `lasts`, shortened so that the fault ends by `horizon`.
pub(super) fn within(horizon: Time, at: Time, lasts: Duration) -> Duration {
    Duration::from_nanos(nanos(lasts).min(nanos(horizon - at)))
}

#[cfg(test)]
mod tests {
    use super::*;

    const ABC: [&str; 3] = ["a", "b", "c"];

    fn check(budget: &Budget, text: &str) -> Result<(), String> {
        budget.check(&text.parse().unwrap(), &ABC).map_err(|e| e.to_string())
    }

    #[test]
    fn processes_down_are_limited_at_each_instant() {
        let budget = Budget::new().max_dead(1);
        assert_eq!(check(&budget, "f1 at 1s kill a for 1s\nf2 at 2s pause b for 1s"), Ok(()), "one after the other");
        assert_eq!(check(&budget, "f1 at 1s kill a\nf2 at 2s pause a for 1s"), Ok(()), "the same process");
        assert_eq!(check(&budget, "f1 at 1s kill a\nf2 at 2s disk-stall b"), Ok(()), "a is down, b is not");
        for (text, says) in [
            ("f1 at 1s kill a for 1.000000001s\nf2 at 2s pause b", "at 2.000s 2 processes are down (a by f1, b by f2)"),
            ("f1 at 1s kill a\nf2 at 9s restart b", "at 9.000s"),
            ("f1 at 5s power-loss a for 1s\nf2 on point x #1 kill b for 1s", "at 5.000s"),
            ("f1 at 5s shutdown a grace 1s for 2s\nf2 at 5.5s kill b", "at 5.500s"),
        ] {
            let error = check(&budget, text).unwrap_err();
            assert!(error.contains(says) && error.contains("allows 1; end one of these earlier"), "{text}: {error}");
        }
    }

    #[test]
    fn a_quorum_needs_a_member_that_reaches_a_majority_both_ways() {
        let budget = Budget::new().quorum(ABC);
        for kept in [
            "f1 at 1s kill a",
            "f1 at 1s partition {a} | {b,c}",
            "f1 at 1s cut a -> b",
            "f1 at 1s cut a -> b\nf2 at 1s cut c -> a", // b and c still reach each other
            "f1 at 1s loss everyone 0.49",
            "f1 at 1s disk-stall a\nf2 at 1s cut a -> b",
            "f1 at 1s isolate a for 1s\nf2 at 2s isolate b for 1s",
            "f1 at 1s clock a -10s\nf2 at 1s clock b +10s",
            "f1 at 1s bridge a {b} | {c}",
            "f1 at 1s swizzle {a} back {a} every 1s",
            "f1 at 1s corrupt everyone 0.4\nf2 at 1s throttle everyone 1B/s\nf3 at 1s rule x",
            "f1 at 1s burst-loss everyone enter 0.1 leave 0.2",
        ] {
            assert_eq!(check(&budget, kept), Ok(()), "{kept}");
        }
        for lost in [
            "f1 at 1s kill a\nf2 at 1s kill b",
            "f1 at 1s partition {a} | {b} | {c}",
            "f1 at 1s kill a\nf2 at 2s cut b -> c",
            "f1 at 1s loss everyone 0.5",
            "f1 at 1s swizzle {a,b} back {a,b} every 1s",
            "f1 at 1s kill a\nf2 at 1s bridge a {b} | {c}",
            "f1 at 1s flap everyone down 1s up 9s",
            "f1 at 1s corrupt everyone 0.5",
            "f1 at 1s corrupt-header everyone 0.6",
            "f1 at 1s burst-loss everyone enter 0.2 leave 0.2",
            "f1 at 1s hold everyone for 1ms",
            "f1 at 1s disk-stall a\nf2 at 1s disk-full b 0B",
            "f1 at 1s isolate a for 1s\nf2 at 1.5s isolate b for 1s",
            "f1 on point x #1 kill a for 1ms\nf2 at 900s disk-sync-errors c 1",
        ] {
            let error = check(&budget, lost).unwrap_err();
            assert!(error.contains("no member of {a,b,c} reaches a majority"), "{lost}: {error}");
            assert!(error.contains("end one of f1"), "{lost}: {error}");
        }
    }

    #[test]
    fn name_faults_cut_the_processes_that_the_name_stands_for() {
        let budget = Budget::new().quorum(ABC).name("db", vec!["a".into()]).name("all", ABC.map(str::to_owned).into());
        for kept in [
            "f1 at 1s name-failure db timeout",
            "f1 at 1s name-failure b timeout",
            "f1 at 1s name-failure b timeout for 1s\nf2 at 2s stale-name c",
            "f1 at 1s name-change all {a,b}",
        ] {
            assert_eq!(check(&budget, kept), Ok(()), "{kept}");
        }
        for lost in [
            "f1 at 1s name-failure all timeout",
            "f1 at 1s name-failure a timeout\nf2 at 1s name-failure b timeout\nf3 at 1s name-failure c timeout",
            "f1 at 1s name-failure db timeout\nf2 at 1s stale-name c",
            "f1 at 1s name-change all {a}\nf2 at 1s kill a",
            "f1 at 1s name-failure unknown timeout",
        ] {
            let error = check(&budget, lost).unwrap_err();
            assert!(error.contains("no member of {a,b,c} reaches a majority of it; end one of f1"), "{lost}: {error}");
        }
    }

    #[test]
    fn processes_of_a_failure_domain_count_as_one() {
        let budget = Budget::new().max_dead(1).domain(["a", "b"]);
        assert_eq!(check(&budget, "f1 at 1s kill a\nf2 at 1s kill b"), Ok(()));
        let error = check(&budget, "f1 at 1s kill a\nf2 at 1s kill c").unwrap_err();
        assert!(error.contains("at 1.000s 2 processes are down"), "{error}");
    }

    #[test]
    fn quorum_of_a_given_size_needs_that_many_members() {
        let two_of_three = "f1 at 1s kill a";
        assert_eq!(check(&Budget::new().quorum_of(2, ABC), two_of_three), Ok(()));
        let error = check(&Budget::new().quorum_of(3, ABC), two_of_three).unwrap_err();
        assert!(error.contains("at 1.000s no member of {a,b,c} reaches 3 of its members; end one of f1"), "{error}");
    }

    #[test]
    #[should_panic(expected = "invalid quorum of 4 among 3 members: expected 1 to 3")]
    fn quorum_of_more_than_all_members_is_rejected() {
        drop(Budget::new().quorum_of(4, ABC));
    }

    #[test]
    fn fault_is_checked_together_with_those_that_it_overlaps() {
        let budget = Budget::new().quorum(ABC);
        let declared: Plan = "f1 at 5s kill a for 5s".parse().unwrap();
        let declared: Vec<PlannedFault> = declared.iter().cloned().collect();
        let allows = |line: &str| budget.allows_beside(&declared, &line.parse().unwrap());
        assert!(allows("g1 at 1s kill b for 4s") && allows("g1 at 10s kill b") && allows("g1 at 6s kill a for 1s"));
        assert!(!allows("g1 at 1s kill b for 5s") && !allows("g1 at 9s kill b") && !allows("g1 at 1s kill b"));
    }

    #[test]
    fn quorum_with_an_unknown_process_fails() {
        let error = Budget::new().quorum(["a", "z"]).check(&Plan::new(), &ABC).unwrap_err();
        assert!(error.is_config());
        assert!(error.to_string().contains("the unknown process `z`; expected one of a, b, c"), "{error}");
    }
}
