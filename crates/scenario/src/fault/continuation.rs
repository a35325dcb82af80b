//! Continues the plan of another run: keeps its faults up to a time, and draws the later ones again.
//!
//! *Must never* produce a plan that the profile could not have drawn: a failure outside the profile would be no defect.

use std::time::Duration;

use super::budget::span;
use super::draw::log_uniform;
use super::style::Style;
use super::{Plan, PlannedFault, Profile, When};
use tumult_base::{Error, Key, OrderBy, Stream, Time};

/// The factors by which the later faults are more frequent than in the profile. With 0, the run settles, which many
/// failures need to show.
const RATES: [u32; 3] = [0, 2, 8];
/// The factor for the plan from which the next fault is taken. It is high, so that this plan is seldom empty.
const RATE_OF_NEXT: u32 = 16;
/// The least delay of a new fault.
const SOON: Duration = Duration::from_micros(1);

impl Profile {
    /// Returns a plan within this profile that has the faults of `parent` that begin until `from`. In three of four cases,
    /// the next fault follows soon, because the state that the run has reached may not last.
    ///
    /// # Errors
    /// See [`Profile::draw`].
    pub(crate) fn draw_continued(
        &self,
        (parent, from): (Vec<PlannedFault>, Time),
        key: &Key,
        processes: &[impl AsRef<str>],
        horizon: Duration,
    ) -> Result<Plan, Error> {
        let mut stream = key.child("continuation").stream();
        let draw = |name: &str, times: u32| {
            let plan = if times == 0 {
                Plan::new()
            } else {
                self.draw_as(&Style::Dense(times), &key.child(name), processes, horizon)?
            };
            Ok::<Vec<PlannedFault>, Error>(plan.iter().filter(|fault| is_independent(fault)).cloned().collect())
        };
        let mut faults = parent;
        faults.retain(|fault| span(fault).0 <= from || !is_independent(fault));
        // A longer fault could overlap a later step of an upgrade.
        if stream.below(2) == 0 && !faults.iter().any(|fault| fault.what.kind().changes_release()) {
            for fault in &mut faults {
                self.redraw_end(fault, from, &mut stream);
            }
        }
        let mut later = draw("later", RATES[stream.below(RATES.len() as u64) as usize])?;
        later.retain(|fault| span(fault).0 > from);
        if stream.below(4) > 0
            && let Some(next) = stream.choose(&draw("next", RATE_OF_NEXT)?)
        {
            let delay = if stream.below(2) == 0 { SOON } else { log_uniform(&mut stream, SOON, self.every.max(SOON)) };
            later.insert(0, PlannedFault { when: When::At(from + delay), ..next.clone() });
        }
        for fault in later {
            if self.budget.allows_beside(&faults, &fault) {
                faults.push(fault);
            }
        }
        Ok(self.within(faults, horizon))
    }

    /// Draws the duration of a fault that is active at `from` again, unless the fault would then end before.
    fn redraw_end(&self, fault: &mut PlannedFault, from: Time, stream: &mut Stream) {
        let ((begin, end), lasts) = (span(fault), log_uniform(stream, self.lasts.0, self.lasts.1));
        if is_independent(fault) && end.min(begin + lasts) > from {
            fault.lasts = fault.lasts.map(|_| lasts);
        }
    }

    /// Returns the faults that the profile allows, ordered by time.
    fn within(&self, mut faults: Vec<PlannedFault>, horizon: Duration) -> Plan {
        let end = Time::ZERO + horizon;
        faults.retain(|fault| span(fault).0 < end);
        faults.order_by(|fault| span(fault).0);
        let mut plan = Plan::new();
        for (n, fault) in (1..).zip(faults) {
            let at = span(&fault).0;
            let lasts = fault.lasts.map(|lasts| lasts.min(end - at));
            let fault = PlannedFault { id: format!("f{n}"), lasts, ..fault };
            if fault.what.kind().changes_release() || self.allows(&plan, &fault, at) {
                // `push` rejects a fault that its new duration has made invalid.
                drop(plan.push(fault));
            }
        }
        plan
    }
}

/// Returns whether a fault may be combined with those of another draw. The steps of an upgrade belong together, and so do
/// the corruptions that spare one replica.
fn is_independent(fault: &PlannedFault) -> bool {
    fault.what.kind().latent().is_none() && !fault.what.kind().changes_release()
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::fault::{Budget, FaultKind};
    use tumult_base::Seed;

    const NAMES: [&str; 5] = ["n1", "n2", "n3", "client", "store"];
    const HORIZON: Duration = Duration::from_secs(60);

    fn continued(profile: &Profile, plan: &Plan, from: Time, key: &Key) -> Plan {
        profile.draw_continued((plan.clone().into(), from), key, &NAMES, HORIZON).unwrap()
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(64))]

        #[test]
        fn continued_plan_keeps_the_past_and_stays_within_the_profile(seed: u64, steps in 1..6_u64) {
            let budget = Budget::new().max_dead(1).quorum(["n1", "n2", "n3"]);
            let profile = Profile::swarm()
                .every(Duration::from_secs(4))
                .only([FaultKind::Kill, FaultKind::Pause, FaultKind::Partition, FaultKind::Cut, FaultKind::Clock])
                .spare("client")
                .budget(budget.clone());
            let mut plan = profile.draw(&Key::root(Seed(seed)), &NAMES, HORIZON).unwrap();
            for n in 1..=steps {
                let from = Time::ZERO + Duration::from_secs(11 * n);
                let past = |plan: &Plan| {
                    let begun = plan.iter().filter(|fault| span(fault).0 <= from);
                    begun.map(|fault| (fault.what.clone(), span(fault).0, span(fault).1.min(from))).collect::<Vec<_>>()
                };
                let before = past(&plan);
                plan = continued(&profile, &plan, from, &Key::root(Seed(seed)).numbered(n));
                prop_assert_eq!(past(&plan), before);
                budget.check(&plan, &NAMES).unwrap();
                for fault in &plan {
                    let lasts = fault.lasts.unwrap_or_default();
                    prop_assert!(span(fault).0 + lasts <= Time::ZERO + HORIZON, "{fault}");
                    prop_assert!(lasts <= Duration::from_secs(10), "{fault}");
                    let spared = matches!(fault.what.kind(), FaultKind::Kill | FaultKind::Pause | FaultKind::Clock);
                    prop_assert!(!spared || fault.what.processes() != ["client"], "{fault}");
                }
            }
        }
    }

    #[test]
    fn each_key_draws_another_future() {
        let profile = Profile::default().every(Duration::from_secs(4));
        let plan = profile.draw(&Key::root(Seed(1)), &NAMES, HORIZON).unwrap();
        let future = |n| continued(&profile, &plan, Time::ZERO + HORIZON / 2, &Key::root(Seed(n))).to_string();
        let futures: std::collections::BTreeSet<String> = (0..40).map(future).collect();
        assert!(futures.len() > 30, "{}", futures.len());
        assert_eq!(future(7), future(7));
    }
}
