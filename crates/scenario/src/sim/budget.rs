//! [`Sim::budget`]: declares once which faults the system claims to tolerate.

use super::Sim;
use crate::fault::{Budget, PlannedFault, When};

impl Sim {
    /// Declares what the system claims to tolerate: its quorums, the replicas of its data, and its failure domains.
    ///
    /// - [`draw_faults`](Self::draw_faults) keeps within the budget, also together with the faults that the test
    ///   declares. The budget replaces the default of a profile; a budget of the profile itself applies in addition.
    /// - The report of a failing run says whether its faults stayed within the budget, and so does
    ///   [`Report::over_budget`](super::Report::over_budget).
    /// - [`heal_core`](Self::heal_core) chooses a quorum of it.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Fault, Sim, fault::{Budget, Profile}, time::sleep};
    ///
    /// let mut sim = Sim::new(1);
    /// let n1 = sim.process("n1", || async {});
    /// for name in ["n2", "n3"] {
    ///     sim.process(name, || async {});
    /// }
    /// sim.client("client", || sleep(Duration::from_secs(60)));
    /// sim.budget(Budget::new().quorum(["n1", "n2", "n3"]).domain(["n2", "n3"]));
    /// sim.fault(Fault::isolate(n1).at(Duration::from_secs(5)));
    /// sim.draw_faults(Profile::default().spare("client"), Duration::from_secs(60));
    /// assert_eq!(sim.run().over_budget(), None);
    /// ```
    ///
    /// # Panics
    /// Panics if the simulation has started, or if it already has a budget.
    #[track_caller]
    pub fn budget(&mut self, budget: Budget) {
        assert!(!self.started, "failed to set the budget: the simulation has started; call `budget` before the run");
        assert!(
            self.faults.budget.replace(budget).is_none(),
            "failed to set the budget: the simulation already has one; declare all its limits at once"
        );
    }

    /// Returns the declared budget with the names of the simulation.
    pub(super) fn complete_budget(&self) -> Option<Budget> {
        let budget = self.faults.budget.clone()?;
        Some(self.named_processes().into_iter().fold(budget, |budget, (name, of)| budget.name(&name, of)))
    }

    /// Returns how the faults that occurred exceeded the declared budget.
    pub(super) fn budget_excess(&self) -> Option<String> {
        self.excess_over(&self.complete_budget()?)
    }

    pub(super) fn excess_over(&self, budget: &Budget) -> Option<String> {
        let outcomes = self.fault_outcomes();
        // A fault lasts as long as it was active in this run.
        let occurred = outcomes.iter().filter_map(|o| {
            let at = o.injected_at?;
            let lasts = o.healed_at.map(|healed| healed.saturating_since(at)).filter(|lasts| !lasts.is_zero());
            Some(PlannedFault { when: When::At(at), lasts, ..o.fault.clone() })
        });
        let occurred: Vec<PlannedFault> = occurred.collect();
        budget.excess(&occurred.iter().collect::<Vec<_>>())
    }

    /// Returns whether the faults stayed within the declared budget, in words.
    pub(super) fn budget_verdict(&self) -> Option<String> {
        self.faults.budget.as_ref()?;
        Some(match self.budget_excess() {
            None => "the faults stayed within the declared budget".into(),
            Some(excess) => format!("exceeded, so the faults and not the system may be the cause: {excess}"),
        })
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::fault::{Fault, FaultKind, Profile};
    use tumult_runtime::time::sleep;

    const SECOND: Duration = Duration::from_secs(1);

    fn nodes(seed: u64) -> Sim {
        let mut sim = Sim::new(seed);
        for name in ["n1", "n2", "n3"] {
            sim.process(name, std::future::pending::<()>);
        }
        sim.client("client", || sleep(100 * SECOND));
        sim
    }

    #[test]
    fn drawn_faults_keep_the_budget_together_with_declared_ones() {
        for seed in 0..20 {
            for declares in [true, false] {
                let mut sim = nodes(seed);
                if declares {
                    sim.budget(Budget::new().quorum(["n1", "n2", "n3"]));
                }
                let n1 = sim.process_named("n1");
                sim.fault(Fault::kill(n1).at(20 * SECOND));
                let often = Profile::none().weight(FaultKind::Kill, 1).every(SECOND).spare("client").max_active(9);
                sim.draw_faults(often.clone(), 100 * SECOND);
                sim.draw_faults(often, 100 * SECOND);
                let report = sim.run();
                assert!(sim.plan().len() > 2, "{}", sim.plan());
                assert_eq!(report.over_budget(), None);
                let budget = Budget::new().quorum(["n1", "n2", "n3"]);
                let kept = budget.check(sim.plan(), &["n1", "n2", "n3", "client"]).is_ok();
                assert_eq!(kept, declares, "{}", sim.plan());
            }
        }
    }

    #[test]
    fn report_says_how_declared_faults_exceed_the_budget() {
        let mut sim = nodes(1);
        sim.budget(Budget::new().quorum(["n1", "n2", "n3"]));
        let [n1, n2] = ["n1", "n2"].map(|name| sim.process_named(name));
        sim.fault(Fault::kill(n1).at(SECOND).lasting(5 * SECOND));
        sim.fault(Fault::isolate(n2).at(3 * SECOND).lasting(SECOND));
        let report = sim.run();
        let excess = report.over_budget().unwrap();
        assert_eq!(excess, "at 3.000s no member of {n1,n2,n3} reaches a majority of it; end one of f1, f2 earlier");
    }

    #[test]
    #[should_panic(expected = "its quorum contains the unknown process `n4`; expected one of n1, n2, n3, client")]
    fn budget_with_an_unknown_process_is_rejected() {
        let mut sim = nodes(1);
        sim.budget(Budget::new().quorum(["n1", "n4"]));
        sim.run();
    }
}
