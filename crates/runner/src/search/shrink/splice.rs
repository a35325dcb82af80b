//! Cuts detours out of a run that a guided search has put together.
//!
//! Each fault of such a run hits a short state that the one before it has caused. If a fault is only left out, the later ones
//! miss their moments, and another seed loses the rare steps before it.

use std::time::Duration;

use super::{REPLAYS, Shrinker, with};
use tumult_base::{OrderBy, Redraw, Time};
use tumult_scenario::fault::{PlannedFault, When};
use tumult_scenario::sim::{DRAWN, SimConfig};

/// Number of times that the decisions after a cut are drawn.
const SALTS: u64 = 32;
/// Maximum number of faults in one cut.
const CUT_LEN_MAX: usize = 4;

/// A plan with fewer faults, and the time until which it equals the whole one.
struct Cut {
    at: Time,
    faults: Vec<PlannedFault>,
}

impl Shrinker<'_> {
    /// Makes cuts while the run still fails, with at most half of the runs and of the time.
    pub(super) fn splice(&mut self) {
        let reserve = self.limit.left_for_shrinking() / 2;
        // Faults that have moved may overlap beyond the fault budget; such a run does not count.
        self.best.search.budgeted = true;
        while self.make_one_cut(reserve) {}
        self.best.search.budgeted = false;
    }

    fn make_one_cut(&mut self, reserve: Duration) -> bool {
        let cuts = cuts(&self.plan().iter().cloned().collect::<Vec<_>>());
        for (salt, cut) in (0..SALTS).flat_map(|salt| cuts.iter().map(move |cut| (salt, cut))) {
            if self.replays >= REPLAYS / 2 || self.limit.left_for_shrinking() <= reserve {
                break;
            }
            if self.keep(cut.apply(&self.best, salt)) {
                return true;
            }
        }
        false
    }
}

impl Cut {
    fn apply(&self, config: &SimConfig, salt: u64) -> SimConfig {
        let mut config = with(config, &self.faults);
        config.search.redraws.retain(|redraw| redraw.time() <= Some(self.at));
        config.search.redraws.push(Redraw { at: self.at, salt });
        config
    }
}

/// Returns the plans without some consecutive faults, the longest cuts first. The later faults stay, or they move up: to the
/// beginning of the cut, or to their former distance from the end of their predecessor.
fn cuts(faults: &[PlannedFault]) -> Vec<Cut> {
    let mut spans: Vec<(Time, Time)> = faults.iter().filter_map(span).collect();
    spans.order();
    let mut cuts = vec![];
    for len in (1..=CUT_LEN_MAX).rev() {
        for (n, removed) in spans.windows(len).enumerate() {
            let ((first, _), (last, end)) = (removed[0], removed[len - 1]);
            let mut shifts = vec![Duration::ZERO];
            if let Some((next, _)) = spans.get(n + len) {
                shifts.push(*next - first);
                let kept =
                    spans[..n].last().map(|(begin, kept_end)| end.saturating_since(*kept_end).min(*next - *begin));
                shifts.extend(kept);
            }
            cuts.extend(
                shifts.into_iter().map(|shift| Cut { at: first, faults: spliced(faults, (first, last), shift) }),
            );
        }
    }
    cuts
}

/// Leaves out the faults that begin from `first` to `last`, and lets the later ones begin earlier.
fn spliced(faults: &[PlannedFault], (first, last): (Time, Time), shift: Duration) -> Vec<PlannedFault> {
    let kept = |fault: &PlannedFault| match span(fault) {
        Some((at, _)) if at > last => {
            Some(PlannedFault { when: When::At(Time::ZERO + at.since_start().saturating_sub(shift)), ..fault.clone() })
        }
        Some((at, _)) if at >= first => None,
        _ => Some(fault.clone()),
    };
    faults.iter().filter_map(kept).collect()
}

/// Returns the beginning and the end of a drawn fault that waits for no condition.
fn span(fault: &PlannedFault) -> Option<(Time, Time)> {
    let When::At(at) = fault.when else { return None };
    fault.id.starts_with(DRAWN).then(|| (at, at + fault.lasts.unwrap_or_default()))
}
