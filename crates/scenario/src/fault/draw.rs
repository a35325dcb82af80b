//! Draws a plan of random faults from a profile.
//!
//! Each fault has its own random stream, so that rejecting or removing one fault does not change the others. Each fault
//! draws its values in a fixed order: time, kind, duration, targets, amount.

use std::time::Duration;

use super::budget::{disabled_process, is_active, span, within};
use super::replicas::Atlas;
use super::style::Style;
use super::{Between, FaultKind, Plan, PlannedFault, Profile, What, When};
use tumult_base::{Error, Key, Kind, OrderBy, Probability, Stream, Time, saturating_secs};

/// Maximum number of faults in a plan. A profile that exceeds it has the wrong rate.
const FAULTS_MAX: u64 = 10_000;
/// A search raises the rate only as far as it gives this many faults.
const DENSE_MAX: u32 = 2_000;
/// Gaps are cut to whole milliseconds, so most gaps with a lower mean would be zero.
const DENSE_GAP_MIN: Duration = Duration::from_millis(2);

impl Profile {
    /// Generates a plan for `processes`. All faults begin and are healed between the start of the run and `horizon`.
    ///
    /// `key` is the root key of the run; the same key generates the same plan. A fault that would exceed the budget or
    /// the maximum number of active faults is left out, and its ID (f1, f2, …) is not reused.
    ///
    /// # Errors
    /// Returns an error if the budget or the list of spared processes contains an unknown process.
    pub fn draw(&self, key: &Key, processes: &[impl AsRef<str>], horizon: Duration) -> Result<Plan, Error> {
        self.draw_as(&Style::AsIs, key, processes, horizon)
    }

    /// Like [`draw`](Self::draw), in the given style.
    pub(crate) fn draw_as(
        &self,
        style: &Style,
        key: &Key,
        processes: &[impl AsRef<str>],
        horizon: Duration,
    ) -> Result<Plan, Error> {
        self.budget.check_names(processes)?;
        let all: Vec<&str> = processes.iter().map(AsRef::as_ref).collect();
        if let Some(name) = self.spared.iter().find(|name| !all.contains(&name.as_str())) {
            let message = format!("spare `{name}`: unknown process; expected one of {}", all.join(", "));
            return Err(Error::new(Kind::Config, message));
        }
        let targets: Vec<&str> = all.iter().copied().filter(|p| !self.spared.iter().any(|s| s == p)).collect();
        let key = key.child("plan");
        // A long run has many faults anyway, and more would reach the maximum before its horizon.
        let every = (self.every / style.times()).max(horizon / DENSE_MAX).max(DENSE_GAP_MIN).min(self.every);
        let mut weights = self.weights_for(&mut key.child("swarm").stream());
        weights.retain(|(kind, _)| self.can_draw(*kind, all.len(), !targets.is_empty()));
        let atlas = Atlas::new(&self.budget.replicas, &key);
        let total: u64 = weights.iter().map(|(_, w)| u64::from(*w)).sum();
        let upgrade = self.draw_rolling_upgrade(&key, &all, horizon)?;
        let (mut plan, mut at, end) = (Plan::new(), Time::ZERO, Time::ZERO + horizon);
        for n in 1..=FAULTS_MAX {
            if total == 0 {
                break;
            }
            let mut stream = key.numbered(n).stream();
            at += whole_ms(saturating_secs(every.as_secs_f64() * -libm::log(1.0 - stream.unit())));
            if at >= end {
                break;
            }
            let kind = weighted(&weights, stream.below(total));
            let mut lasts = within(end, at, log_uniform(&mut stream, self.lasts.0, self.lasts.1));
            let mut drawn = FaultDraw { kind, lasts, stream: &mut stream, all: &all, targets: &targets, profile: self };
            let mut what = kind.draw(&mut drawn);
            if let What::DiskLatent(process, .., zone) = &mut what {
                let Some(allowed) = atlas.zone(process, self.weights.contains_key(&kind)) else { continue };
                *zone = allowed;
            }
            if let (What::Shutdown(_, grace) | What::ShutdownAll(_, grace), Some(period)) = (&mut what, self.grace) {
                (*grace, lasts) = (period, within(end, at, lasts.saturating_add(period)));
                if lasts < period {
                    continue;
                }
            }
            let lasts = (!kind.is_instant()).then_some(lasts);
            let fault = PlannedFault { id: format!("f{n}"), when: When::At(at), what, lasts };
            let leaves_room = || {
                let others: Vec<PlannedFault> = upgrade.iter().chain(&plan).cloned().collect();
                self.budget.allows_beside(&others, &fault)
            };
            if self.allows(&plan, &fault, at) && (upgrade.is_empty() || leaves_room()) {
                plan.push(fault).expect("a drawn fault is valid and its ID is new");
            }
        }
        if upgrade.is_empty() {
            return Ok(plan);
        }
        let mut faults: Vec<PlannedFault> = upgrade.iter().chain(&plan).cloned().collect();
        faults.order_by(|fault| span(fault).0);
        faults.try_into()
    }

    /// Whether the prerequisites of a kind exist: enough processes, a process that is not spared, a rule, or a name.
    fn can_draw(&self, kind: FaultKind, processes: usize, targets: bool) -> bool {
        match kind.needs() {
            Needs::Target => targets,
            Needs::TargetAndPeer => processes >= 2 && targets,
            Needs::Processes(count) => processes >= count,
            Needs::Name => !self.names.is_empty(),
            Needs::NameAndProcess => !self.names.is_empty() && processes > 0,
            Needs::Rule => !self.rules.is_empty(),
        }
    }

    /// Whether `fault` can be added to `plan`. It must not begin earlier than the faults of the plan.
    pub(super) fn allows(&self, plan: &Plan, fault: &PlannedFault, at: Time) -> bool {
        let mut active: Vec<&PlannedFault> = plan.iter().filter(|f| is_active(f, at)).collect();
        let dead = |f: &PlannedFault| disabled_process(&f.what).filter(|taken| taken.1).map(|taken| taken.0.to_owned());
        let target = dead(fault);
        // The fault would be skipped, because its process is already down.
        if target.is_some() && active.iter().any(|f| dead(f) == target) {
            return false;
        }
        active.push(fault);
        active.len() <= self.max_active && self.budget.exceeded(&active).is_none()
    }
}

fn weighted(weights: &[(FaultKind, u32)], mut draw: u64) -> FaultKind {
    for (kind, weight) in weights {
        match draw.checked_sub(u64::from(*weight)) {
            Some(rest) => draw = rest,
            None => return *kind,
        }
    }
    unreachable!("the draw is below the sum of the weights")
}

/// Rounds down to whole milliseconds, because people read and edit drawn plans.
pub(super) fn whole_ms(d: Duration) -> Duration {
    Duration::new(d.as_secs(), d.subsec_millis() * 1_000_000)
}

/// Draws a duration, uniform in its logarithm, so that short and long durations are equally frequent.
pub(super) fn log_uniform(stream: &mut Stream, low: Duration, high: Duration) -> Duration {
    let low_s = low.as_secs_f64().max(1e-3);
    let ratio = (high.as_secs_f64() / low_s).max(1.0);
    let drawn = whole_ms(saturating_secs(low_s * libm::pow(ratio, stream.unit())));
    drawn.clamp(low, high)
}

/// The prerequisites for drawing a kind of fault.
pub(super) enum Needs {
    /// A process that is not spared.
    Target,
    /// A process that is not spared, and any other process.
    TargetAndPeer,
    /// At least this number of processes, spared or not.
    Processes(usize),
    /// A name in the profile.
    Name,
    /// A name in the profile, and any process.
    NameAndProcess,
    /// A rule in the profile.
    Rule,
}

/// The state for drawing one fault.
pub(super) struct FaultDraw<'a> {
    pub(super) kind: FaultKind,
    /// The duration of the fault.
    pub(super) lasts: Duration,
    pub(super) stream: &'a mut Stream,
    /// All processes.
    pub(super) all: &'a [&'a str],
    /// The processes that are not spared.
    pub(super) targets: &'a [&'a str],
    pub(super) profile: &'a Profile,
}

impl FaultDraw<'_> {
    /// Draws a number below `limit`.
    pub(super) fn below(&mut self, limit: u64) -> u64 {
        self.stream.below(limit)
    }

    /// Draws one of `items`.
    pub(super) fn one_of<T: Clone>(&mut self, items: &[T]) -> T {
        self.stream.choose(items).expect("a kind is drawn only if its `needs` are met").clone()
    }

    /// Draws a duration from `low` to `high` milliseconds, uniform in its logarithm.
    pub(super) fn millis(&mut self, low: u64, high: u64) -> Duration {
        log_uniform(self.stream, Duration::from_millis(low), Duration::from_millis(high))
    }

    /// Draws a probability from 0.01 to `percent` hundredths.
    pub(super) fn up_to(&mut self, percent: u64) -> Probability {
        Probability::new((1 + self.stream.below(percent)) as f64 / 100.0).expect("at most 100 hundredths")
    }

    /// Draws a process that is not spared.
    pub(super) fn target(&mut self) -> String {
        self.one_of(self.targets).to_owned()
    }

    /// Draws a process that is not spared and has a new release. If none has, the run rejects the fault and says so.
    pub(super) fn upgradable(&mut self) -> String {
        let mut targets = self.targets.to_vec();
        targets.retain(|target| self.profile.upgradable.iter().any(|name| name == target));
        if targets.is_empty() { self.target() } else { self.one_of(&targets).to_owned() }
    }

    /// Draws a name of the profile.
    pub(super) fn name(&mut self) -> String {
        self.one_of(&self.profile.names)
    }

    /// Draws two different processes.
    pub(super) fn two(&mut self) -> (String, String) {
        let (first, second) = (self.stream.below(self.all.len() as u64), self.stream.below(self.all.len() as u64 - 1));
        let second = second + u64::from(second >= first);
        (self.all[first as usize].to_owned(), self.all[second as usize].to_owned())
    }

    /// Draws two processes, or all processes in one of four cases.
    pub(super) fn between(&mut self) -> Between {
        let (everyone, (a, b)) = (self.stream.below(4) == 0, self.two());
        if everyone { Between::Everyone } else { Between::Two(a, b) }
    }

    pub(super) fn shuffled(&mut self, names: &[&str]) -> Vec<String> {
        let mut names: Vec<String> = names.iter().map(|p| (*p).to_owned()).collect();
        self.stream.shuffle(&mut names);
        names
    }

    /// Splits the processes into two non-empty groups.
    pub(super) fn halves(&mut self, mut names: Vec<String>) -> Vec<Vec<String>> {
        let mut other = names.split_off(1 + self.stream.below(names.len() as u64 - 1) as usize);
        names.sort_unstable();
        other.sort_unstable();
        vec![names, other]
    }

    /// Separates a domain from the rest in half of the cases, if there are domains.
    pub(super) fn domain(&mut self) -> Option<Vec<Vec<String>>> {
        let domain = self.stream.choose(&self.profile.domains)?;
        let (inside, outside): (Vec<&str>, Vec<&str>) =
            self.all.iter().copied().partition(|p| domain.iter().any(|d| d == p));
        let real = !inside.is_empty() && !outside.is_empty() && self.stream.below(2) == 0;
        real.then(|| [inside, outside].map(|side| side.into_iter().map(str::to_owned).collect()).into())
    }

    pub(super) fn sign(&mut self) -> i64 {
        if self.stream.below(2) == 0 { -1 } else { 1 }
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::fault::Budget;
    use tumult_base::Seed;

    const NAMES: [&str; 5] = ["n1", "n2", "n3", "client", "store"];
    const HOUR: Duration = Duration::from_secs(3600);

    fn draw(profile: &Profile, seed: u64) -> Plan {
        profile.draw(&Key::root(Seed(seed)), &NAMES, HOUR).unwrap()
    }

    #[test]
    fn drawn_plan_does_not_change_between_versions() {
        // A change here changes the plan of every seed, and so must be listed in the changelog.
        let profile = Profile::default().every(Duration::from_secs(2));
        let plan = profile.draw(&Key::root(Seed(1)), &NAMES, Duration::from_secs(10)).unwrap();
        let text = "\
f1 at 2.262s disk-slow n1 19ms for 102ms
f2 at 4.387s reset n2
f3 at 4.930s clock n2 +5.685s for 548ms
f4 at 4.990s memory-pressure client 0.81 for 186ms
f5 at 8.533s loss store <-> n2 0.56 for 244ms
f6 at 9.784s pause n2 for 216ms
";
        assert_eq!(plan.to_string(), text);
    }

    #[test]
    fn swarms_differ_in_kinds_from_seed_to_seed() {
        let kinds = |plan: &Plan| {
            let mut kinds: Vec<FaultKind> = plan.iter().map(|f| f.what.kind()).collect();
            kinds.sort_unstable();
            kinds.dedup();
            kinds
        };
        let drawn: Vec<_> = (0..20).map(|seed| kinds(&draw(&Profile::swarm(), seed))).collect();
        let sizes: Vec<usize> = drawn.iter().map(Vec::len).collect();
        assert!(sizes.iter().all(|n| (1..FaultKind::ALL.len()).contains(n)), "a swarm leaves kinds out: {sizes:?}");
        let anywhere = |kind| Profile::none().can_draw(kind, NAMES.len(), true);
        let asked_for = |kind: FaultKind| {
            use FaultKind::{KillChild, LoseMessage, PowerCycle, Rollback, Signal, SignalChild, SlowThreads, Upgrade};
            matches!(
                kind,
                Signal | LoseMessage | Upgrade | Rollback | KillChild | SignalChild | SlowThreads | PowerCycle
            ) || [FaultKind::Disconnect, FaultKind::Reject, FaultKind::Cancel, FaultKind::Withhold, FaultKind::Race]
                .contains(&kind)
                || [
                    FaultKind::Surge,
                    FaultKind::ShutdownAll,
                    FaultKind::Deploy,
                    FaultKind::Failover,
                    FaultKind::KeepBusy,
                ]
                .contains(&kind)
        };
        let of_itself =
            || FaultKind::ALL.into_iter().filter(|k| anywhere(*k) && k.latent().is_none() && !asked_for(*k));
        assert!(of_itself().all(|kind| drawn.iter().any(|d| d.contains(&kind))), "every kind occurs in some plan");
        let all = Profile::default().every(Duration::from_secs(5));
        assert_eq!(kinds(&draw(&all, 1)).len(), of_itself().count(), "without swarm, all kinds occur");
        assert!(
            kinds(&draw(&all.clone().rule("lose acks"), 1)).contains(&FaultKind::Rule),
            "rules occur if they are named"
        );
        let named = kinds(&draw(&all.name("db"), 1));
        let of_names = [FaultKind::NameFailure, FaultKind::StaleName, FaultKind::NameChange];
        assert!(of_names.iter().all(|k| named.contains(k)), "{named:?}");
        let replicas = Profile::default().budget(Budget::new().replicas(["n1", "n2", "n3"])).max_active(100);
        let dense = replicas.every(Duration::from_secs(1));
        let but_rules: Vec<_> =
            FaultKind::ALL.into_iter().filter(|kind| anywhere(*kind) && !asked_for(*kind)).collect();
        assert_eq!(kinds(&draw(&dense, 1)), but_rules, "with replicas, disk corruption occurs too");
        let signals = Profile::none().weight(FaultKind::Signal, 1);
        assert_eq!(kinds(&draw(&signals, 1)), [FaultKind::Signal], "signals occur with an explicit weight");
    }

    #[test]
    fn half_of_the_partitions_separate_a_domain() {
        let profile = Profile::none().weight(FaultKind::Partition, 1).max_active(100);
        let zoned = draw(&profile.clone().domain(["n1", "store"]).domain(["ghost"]), 3);
        let along = |plan: &Plan| {
            let sides = |f: &PlannedFault| f.what.to_string() == "partition {n1,store} | {n2,n3,client}";
            plan.iter().filter(|f| sides(f)).count()
        };
        let (along, all, by_chance) = (along(&zoned), zoned.len(), along(&draw(&profile, 3)));
        assert!(all / 5 < along && along < all / 3 && by_chance < all / 20, "{along} and {by_chance} of {all}");
    }

    #[test]
    fn rejected_fault_does_not_change_the_others() {
        let few = Profile::default().max_active(1);
        let many = Profile::default().max_active(100).budget(Budget::new());
        let (few, many) = (draw(&few, 7), draw(&many, 7));
        assert!(few.len() < many.len() && few.len() > 10, "{} {}", few.len(), many.len());
        for fault in &few {
            assert_eq!(many.get(&fault.id), Some(fault));
        }
    }

    #[test]
    fn plan_is_empty_without_kinds_or_processes() {
        assert!(draw(&Profile::none(), 1).is_empty());
        let lonely = Profile::none().weight(FaultKind::Cut, 1).draw(&Key::root(Seed(1)), &["a"], HOUR);
        assert!(lonely.unwrap().is_empty(), "one process has no links");
        let nobody: [&str; 0] = [];
        assert!(Profile::default().draw(&Key::root(Seed(1)), &nobody, HOUR).unwrap().is_empty());
    }

    #[test]
    fn sparing_an_unknown_process_fails() {
        let error = Profile::default().spare("ghost").draw(&Key::root(Seed(1)), &NAMES, HOUR).unwrap_err();
        assert!(error.to_string().contains("spare `ghost`: unknown process; expected one of n1, "), "{error}");
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn same_key_draws_the_same_plan(seed: u64) {
            let plan = draw(&Profile::swarm(), seed);
            prop_assert!(!plan.is_empty());
            prop_assert_eq!(&plan, &draw(&Profile::swarm(), seed));
            prop_assert_ne!(&plan, &draw(&Profile::swarm(), seed.wrapping_add(1)));
        }

        #[test]
        fn drawn_plans_respect_the_profile_and_the_budget(seed: u64, active in 1usize..6, dead in 0usize..3) {
            let budget = Budget::new().max_dead(dead).quorum(["n1", "n2", "n3"]);
            let profile = Profile::default().max_active(active).every(Duration::from_secs(2)).spare("client")
                .budget(budget.clone());
            let plan = draw(&profile, seed);
            prop_assert_eq!(budget.check(&plan, &NAMES).map_err(|e| e.to_string()), Ok(()));
            for fault in &plan {
                let When::At(at) = fault.when else { panic!("{fault}") };
                let together = plan.iter().filter(|f| is_active(f, at)).count();
                prop_assert!(together <= active, "{}", fault);
                prop_assert!(at + fault.lasts.unwrap_or_default() <= Time::ZERO + HOUR, "{}", fault);
                prop_assert!(disabled_process(&fault.what).is_none_or(|taken| taken.0 != "client"), "{}", fault);
            }
        }

        #[test]
        fn plans_drawn_without_a_budget_exceed_it(seed: u64) {
            // The same draws without a budget exceed it, which shows that the test above can fail.
            let wild = Profile::default().max_active(100).every(Duration::from_secs(2)).budget(Budget::new());
            let budget = Budget::new().max_dead(1).quorum(["n1", "n2", "n3"]);
            prop_assert!(budget.check(&draw(&wild, seed), &NAMES).is_err());
        }
    }
}
