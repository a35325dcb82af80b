//! Records what became of each declaration of a run, for the [judge](tumult_base::judge).

use super::faults::Origin;
use super::{PlannedFaultInternals as _, Sim};
use crate::fault::{Category, FaultKind, LIFTED, Outcome, What, When};
use crate::verdict::RESTART;
use tumult_base::judge::{Allowance, Ledger, Obligation};
use tumult_base::{Seed, Time};
use tumult_runtime::runtime::{Cause, Failure, Successes};

/// Maximum number of chances that one run gives a kind of random fault, since a seed can leave out whole kinds.
const CHANCES_MAX: u64 = 3;

impl Sim {
    /// Records a failure after which the run has continued. Unless the test allows it, the first one fails the run at its end.
    pub(crate) fn breach(&mut self, obligation: Obligation, at: Time, cause: Cause) {
        self.results.breaches.push((obligation, Failure { cause, at, process: None }));
    }

    fn unexpected_violations(&self) -> Vec<Failure> {
        let unexpected =
            self.hooks.checks.found().into_iter().filter(|it| !self.results.expected.contains(&it.invariant.id));
        unexpected.map(|it| Failure::from(&it)).collect()
    }

    /// Returns whether a collected violation will fail the run.
    pub(super) fn has_forbidden_violation(&self) -> bool {
        let is_allowed = |it: &Failure| self.run.allows(Obligation::Invariant, &it.to_string());
        !self.unexpected_violations().iter().all(is_allowed)
    }

    /// Returns the first violation or other breach that the test neither expects nor allows.
    pub(super) fn first_breach(&mut self) -> Option<Failure> {
        let violations = self.unexpected_violations().into_iter();
        let mut all = violations.map(|failure| (Obligation::Invariant, failure)).chain(self.results.breaches.drain(..));
        self.run.with_ledger(|ledger| {
            all.find_map(|(obligation, failure)| {
                ledger.miss(obligation, &failure.signature(), &|| failure.to_string());
                (!ledger.allows(obligation, &failure.to_string())).then_some(failure)
            })
        })
    }

    /// Returns the records of a run that has passed with these `faults`.
    pub(super) fn take_ledger(&self, seed: Seed, faults: &[Outcome]) -> Ledger {
        // The test may have used another simulation since, and the checks read observed state.
        self.guard.resume();
        let mut ledger = self.run.with_ledger(std::mem::take);
        // The pattern has no `..`, so a new kind of declaration does not compile until it has a line here.
        let Self {
            hooks,
            liveness,
            histories,
            samplings,
            faults: _,       // see `record_faults`
            flows: _,        // each pass records its result
            results: _,      // see `first_breach`
            slow_threads: _, // fails the run if it has no effect
            startup: _,      // fails the run unless each process becomes ready
            // These require nothing.
            run: _,
            config: _,
            extras: _,
            audit: _,
            test_properties: _,
            observed: _,
            zones: _,
            snapshots: _,
            initial_files: _,
            started: _,
            finished: _,
            has_programs: _,
            isolation: _,
            workloads: _,
            symmetric: _,
            inspector: _,
            declared_first: _,
            guard: _,
        } = self;
        hooks.checks.record(&mut ledger);
        liveness.record(&mut ledger);
        for sampling in samplings {
            sampling.record(&mut ledger);
        }
        for history in histories {
            history.record_checker(&mut ledger);
            let kinds = history.record_operations(&mut ledger, &|at| faults.iter().any(|it| covers(it, at)));
            record_risk(&mut ledger, faults, kinds.values().map(|it| it.first).min(), "operation");
            record_last_read(&mut ledger, faults, &|| history.last_read());
            for (name, successes) in kinds {
                record_resumption(&mut ledger, faults, successes, &format!("`{name}`"));
            }
        }
        self.record_faults(&mut ledger, faults);
        self.record_restarts(&mut ledger, faults);
        self.record_network(&mut ledger, faults);
        self.record_upgrades(&mut ledger, faults);
        if let Some(writes) = self.run.writes.get() {
            record_risk(&mut ledger, faults, Some(writes.first), "write");
            record_resumption(&mut ledger, faults, writes, "write");
        }
        self.record_incidents(&mut ledger, faults);
        self.record_refusals(&mut ledger, faults);
        if self.run.world.borrow().sites.skipped_buggify > 0 {
            ledger.meet(Obligation::Omissions, "`buggify!`, which needs `sim.buggify(true)`", 1);
        }
        ledger.close_run(seed);
        ledger
    }

    /// Records the kinds of trouble that the test declares. A run that has failed needs these too, as it may show a symptom.
    pub(super) fn record_disturbances(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        let declared = faults.iter().filter(|it| matches!(self.faults.origin(&it.fault), Origin::Test));
        let link = self.run.world.borrow().net.links.has_explicit_settings().then_some("link");
        let random = self.faults.has_random().then_some("draw_faults");
        for kind in declared.map(|it| it.fault.what.kind().verb()).chain(link).chain(random) {
            ledger.meet(Obligation::Disturbances, kind, 1);
        }
    }

    fn record_faults(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        let (mut drawn, mut has_hit) = (0, false);
        for outcome @ Outcome { fault, .. } in faults {
            if outcome.is_met() {
                ledger.meet(Obligation::Effects, fault.what.kind().verb(), 1);
            }
            match self.faults.origin(fault) {
                Origin::Test => self.record_declared_fault(ledger, outcome),
                Origin::Seed => (drawn, has_hit) = (drawn + 1, has_hit || outcome.is_met()),
                Origin::Tumult => {}
            }
        }
        self.record_random_kinds(ledger, faults, drawn);
        // A given plan replaces the random faults.
        if self.faults.has_random()
            && (has_hit || self.given_plan().is_none() && !self.config.search.skips_random_faults)
        {
            ledger.record(Obligation::RandomFaults, "", has_hit, &|| {
                let why = match drawn {
                    0 => "none was drawn; choose a shorter `every`, or let more processes fail",
                    _ => "they hit nothing, or the run ended before them; let the workload last longer",
                };
                format!("most seeds had no random fault that took effect: {why}")
            });
        }
    }

    /// Records whether each named kind took effect. A kind had as many chances as its share of the `drawn` faults.
    fn record_random_kinds(&self, ledger: &mut Ledger, faults: &[Outcome], drawn: u64) {
        for (kind, one_in) in &self.faults.named_kinds {
            let is_met = faults.iter().any(|it| it.is_met() && it.fault.what.kind() == *kind);
            for _ in 0..if is_met { 1 } else { (drawn / one_in).min(CHANCES_MAX) } {
                ledger.record(Obligation::RandomKind, kind.verb(), is_met, &|| {
                    format!(
                        "no random `{kind}` took effect: it has no weight or no target, or affects nothing that is used"
                    )
                });
            }
        }
    }

    fn record_declared_fault(&self, ledger: &mut Ledger, outcome @ Outcome { fault, .. }: &Outcome) {
        let group = match &fault.when {
            When::At(_) => fault.what.kind().verb(),
            When::On(point) => point.name(),
        };
        let why =
            || format!("the fault `{}` ({}) took effect in no seed: {}", fault.what, fault.id, self.why_unmet(outcome));
        if matches!(fault.what.kind(), FaultKind::Duplicate | FaultKind::Reorder) && outcome.is_met() {
            let has_datagrams = !self.run.world.borrow().net.udp_sockets.is_unused();
            ledger.record(Obligation::FaultGroup, "datagrams", has_datagrams, &|| {
                format!(
                    "TCP hides `{}` from its users, and nothing uses UDP; a partition makes clients retry",
                    fault.what
                )
            });
        }
        if self.faults.may_be_skipped && self.why_skipped(outcome).is_some() {
            ledger.allow(Allowance::new(Obligation::Fault, &why()));
        }
        ledger.record(Obligation::Fault, &fault.id, outcome.is_met(), &why);
        ledger.record(Obligation::FaultGroup, group, outcome.is_met(), &why);
        if let (What::PowerLoss(process), Some(at)) = (&fault.what, outcome.injected_at) {
            ledger.record(Obligation::FaultGroup, "power loss", at > Time::ZERO, &|| {
                format!("{process} lost power at the start of the run, when it had nothing to lose; add `.at(…)`")
            });
        }
    }

    /// Records whether the run has lasted until the restarts that the test has planned. A healed core leaves them out on purpose.
    fn record_restarts(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        for outcome @ Outcome { fault, .. } in faults.iter().filter(|_| self.liveness.heals_core_at.is_none()) {
            let restarts = fault.lasts.is_some() && matches!(fault.what.kind().category(), Category::Termination);
            if restarts && outcome.is_met() && matches!(self.faults.origin(fault), Origin::Test) {
                let why =
                    || format!("each run ended during `{}` ({}), so the restart was not tested", fault.what, fault.id);
                ledger.record(Obligation::Fault, &format!("end of {}", fault.id), !outcome.is_active(), &why);
                ledger.record(Obligation::FaultGroup, &fault.what.to_string(), !outcome.is_active(), &why);
            }
        }
    }

    /// Returns why a fault was skipped, unless it has only waited in vain for its request or its point.
    fn why_skipped<'a>(&self, outcome: &'a Outcome) -> Option<&'a str> {
        outcome.skipped.as_deref().filter(|why| match &outcome.fault.when {
            _ if outcome.injected_at.is_some() => false,
            when if when.pattern().is_some() => *why != LIFTED,
            When::On(point) => self.run.world.borrow().reached_points().iter().any(|name| name == point.name()),
            When::At(_) => true,
        })
    }

    fn why_unmet(&self, outcome: &Outcome) -> String {
        if let Some(why) = self.why_skipped(outcome) {
            return format!("it was skipped: {why}");
        }
        if let Some(pattern) = outcome.fault.when.pattern().filter(|_| outcome.injected_at.is_none()) {
            return self.why_no_request(&pattern);
        }
        let world = self.run.world.borrow();
        match &outcome.fault.when {
            _ if outcome.injected_at.is_some() => {
                "nothing that it affects was used while it lasted, or its limit was not reached".into()
            }
            When::On(point) if world.reached_points().iter().all(|name| name != point.name()) => {
                let reached = match world.reached_points() {
                    [] => "no point was reached".to_owned(),
                    names => format!("the reached points are `{}`", names.join("`, `")),
                };
                format!("no process reached the point `{}` while the fault waited; {reached}", point.name())
            }
            When::On(point) => {
                format!("the point `{}` was reached too rarely, or by other processes", point.name())
            }
            When::At(at) => format!("it is planned for {at}, but the run ended at {}", world.now()),
        }
    }

    fn record_upgrades(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        for name in self.upgradable() {
            let installs =
                |it: &Outcome| it.is_met() && matches!(&it.fault.what, What::Upgrade(process, ..) if *process == name);
            let is_deployed = self.hooks.platform.borrow().record.starts.contains_key(&self.process_named(&name).0);
            ledger.record(Obligation::Upgrade, &name, is_deployed || faults.iter().any(installs), &|| {
                let other = if self.config.search.audit.is_some() {
                    "let `auto` finish its deploys"
                } else {
                    "search with `auto`"
                };
                format!("the new release of {name} ran in no seed: add the fault `upgrade {name}`, or {other}")
            });
        }
    }

    /// Records whether the rules, the settings of single links, and the servers that faults have hit, had anything to do.
    fn record_network(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        let net = &self.run.world.borrow().net;
        for name in net.rules.names() {
            let is_used = faults.iter().any(|it| matches!(&it.fault.what, What::Rule(rule) if rule == name));
            ledger.record(Obligation::FaultGroup, &format!("rule {name}"), is_used, &|| {
                format!("the rule `{name}` was never switched on; add `Fault::rule({name:?})`")
            });
        }
        if !net.links.has_explicit_settings() && self.startup.listeners.is_empty() {
            return;
        }
        let mut links = net.links.usage();
        for (link, settings) in links.iter().filter_map(|link| Some((link, link.explicit_settings?))) {
            ledger.record(Obligation::FaultGroup, &format!("link {settings}"), link.was_used, &|| {
                let [from, to] = link.ends.map(|end| self.name(end));
                format!("the link from {from} to {to} has settings of its own, but never carried a packet")
            });
        }
        links.retain(|link| link.was_used);
        for server in self.startup.listeners.iter().filter(|_| !links.is_empty()) {
            let name = self.name(*server);
            if faults.iter().any(|it| it.is_met() && it.fault.what.processes() == [&name]) {
                ledger.record(Obligation::FaultGroup, &format!("server {name}"), links.iter().any(|link| link.ends.contains(server)), &|| {
                    format!("faults hit {name}, but no other machine ever talked to it; check the address of the workload")
                });
            }
        }
    }

    /// Records the calls that the simulation has refused. Another way to write a file matters only at a power loss.
    fn record_refusals(&self, ledger: &mut Ledger, faults: &[Outcome]) {
        for (_, what) in self.run.world.borrow().core.trace.hints().refusals() {
            ledger.meet(Obligation::Refusals, what, 1);
        }
        let cuts_power =
            |it: &Outcome| it.is_met() && matches!(it.fault.what, What::PowerLoss(..) | What::PowerCycle(..));
        for what in self.run.executables.borrow().file_use.fallbacks.iter().filter(|_| faults.iter().any(cuts_power)) {
            ledger.miss(Obligation::Call, what, &|| {
                format!("the simulation refused {what}, so it tested a fallback that the program does not use on Linux")
            });
        }
    }
}

/// Returns whether a fault was active at a time.
fn covers(fault: &Outcome, at: Time) -> bool {
    fault.injected_at.is_some_and(|start| start <= at) && fault.healed_at.is_none_or(|end| at < end)
}

/// Returns the end of the last fault that took effect after the startup.
fn end_of(faults: &[Outcome]) -> Option<Time> {
    faults
        .iter()
        .filter(|it| it.is_met() && !it.fault.is_of_startup())
        .map(|it| it.healed_at.unwrap_or(Time::MAX))
        .max()
}

/// Records whether the `first` success of a workload came before the end of the faults. `noun` names one attempt.
fn record_risk(ledger: &mut Ledger, faults: &[Outcome], first: Option<Time>, noun: &str) {
    let Some((first, end)) = first.zip(end_of(faults)) else { return };
    ledger.record(Obligation::Progress, "before", first <= end, &|| {
        let fix = "plan later faults, or check that the clients reach the leader";
        format!("the faults put no data at risk: they ended at {end}, and the first {noun} succeeded at {first}; {fix}")
    });
}

/// Records whether a history has read anything that a fault could have damaged.
fn record_last_read(ledger: &mut Ledger, faults: &[Outcome], last_read: &dyn Fn() -> Option<Time>) {
    let Some(start) = faults.iter().filter(|it| it.is_met()).filter_map(|it| it.injected_at).min() else { return };
    let Some(last) = last_read() else { return };
    ledger.record(Obligation::Progress, "reads", last >= start, &|| {
        format!("nothing was read after the first fault, at {start}, so a loss would go unnoticed; read once more at the end")
    });
}

/// Records whether an attempt has succeeded after the faults, if the workload kept trying.
fn record_resumption(
    ledger: &mut Ledger,
    faults: &[Outcome],
    Successes { last, last_attempt, .. }: Successes,
    noun: &str,
) {
    let Some(end) = end_of(faults) else { return };
    if last > end || last_attempt.saturating_since(end) > RESTART {
        ledger.record(Obligation::Progress, noun, last > end, &|| {
            format!("no {noun} succeeded after the faults, from {end} to {last_attempt}; the system is stuck, or needs longer")
        });
    }
}
