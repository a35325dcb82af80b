//! [`Moment`]: most drawn faults begin just after a process has acted.
//!
//! Processes spend most of their time waiting, so a fault at a random time seldom separates two steps that belong
//! together, such as a write and its sync.

use super::budget::span;
use super::draw::whole_ms;
use super::{PlannedFault, When};
use tumult_base::{Key, Time};

/// The number of faults, of 16, that wait for an act. The others find defects that need calls that succeed: a fault
/// that always meets an active process disturbs these calls more often.
const WAITING: u64 = 12;
/// The maximum number of acts that a fault waits for. Small and large numbers are equally frequent.
const ACTS_MAX: f64 = 30.0;

/// When a drawn fault begins, once it is due.
#[derive(Clone, Copy, Debug, PartialEq)]
pub(crate) enum Moment {
    Now,
    /// After the affected processes have been polled `nth` times, but not later than `until`.
    Act {
        nth: u64,
        until: Time,
    },
}

/// Draws the moments of the faults that `is_drawn` accepts.
///
/// No fault meets another one that it would not have met without waiting, so the plan keeps the limits of its profile.
/// Each fault ends before `horizon`.
pub(crate) fn moments(
    faults: &[PlannedFault],
    is_drawn: impl Fn(&PlannedFault) -> bool,
    horizon: Time,
    key: &Key,
) -> Vec<Option<Moment>> {
    let key = key.child("moments");
    let mut begins: Vec<Time> = faults.iter().map(|fault| span(fault).0).collect();
    begins.sort_unstable();
    let moment = |(n, fault): (u64, &PlannedFault)| {
        let When::At(at) = fault.when else { return None };
        if !is_drawn(fault) {
            return None;
        }
        let mut stream = key.numbered(n).stream();
        if stream.below(16) >= WAITING {
            return Some(Moment::Now);
        }
        let end = span(fault).1;
        let next = begins.get(begins.partition_point(|begin| *begin < end)).map_or(horizon, |next| horizon.min(*next));
        let until = at + whole_ms(next.saturating_since(end));
        let nth = libm::pow(ACTS_MAX + 1.0, stream.unit()) as u64;
        Some(if until > at { Moment::Act { nth, until } } else { Moment::Now })
    };
    (0..).zip(faults).map(moment).collect()
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::fault::Plan;
    use tumult_base::Seed;

    fn drawn(plan: &str, seed: u64) -> Vec<Option<Moment>> {
        let plan: Plan = plan.parse().unwrap();
        let faults: Vec<PlannedFault> = plan.iter().cloned().collect();
        let horizon = Time::ZERO + Duration::from_secs(10);
        moments(&faults, |fault| fault.id.starts_with('g'), horizon, &Key::root(Seed(seed)))
    }

    #[test]
    fn faults_wait_at_most_until_the_next_one_begins() {
        let plan = "g1 at 1s kill a for 2s\n\
                    g2 at 2s restart b\n\
                    g3 at 5s kill a for 1s\n\
                    f1 at 6s pause b for 1s\n\
                    g4 at 7.5s pause a for 1s\n\
                    g5 on point x #1 kill c for 1s\n";
        let mut acts = vec![];
        for seed in 0..200 {
            let moments = drawn(plan, seed);
            for (n, latest) in [(0, 3_000), (1, 4_999), (4, 9_000)] {
                match moments[n] {
                    Some(Moment::Act { nth, until }) => {
                        assert_eq!(until.as_nanos() / 1_000_000, latest, "{n}");
                        acts.push(nth);
                    }
                    moment => assert_eq!(moment, Some(Moment::Now)),
                }
            }
            assert_eq!([moments[2], moments[3], moments[5]], [Some(Moment::Now), None, None]);
        }
        assert!((400..500).contains(&acts.len()), "{}", acts.len());
        assert_eq!((acts.iter().min(), acts.iter().max()), (Some(&1), Some(&30)));
    }
}
