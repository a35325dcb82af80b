//! Decides in which runs the work of unmodified programs overlaps. `net/overlap.rs` has the mechanism.

use super::World;
use crate::net::Overlap;
use crate::task::Schedule;
use tumult_base::{OVERLAP, scale_draw};

/// One run in this many keeps independent latencies and exact timers, which some failures need.
const ODDS_AGAINST: u64 = 4;

impl World {
    /// Returns whether the seed is one of those that let work overlap.
    pub fn seeks_overlap(&self) -> bool {
        self.config.schedule != Schedule::Fifo
            && scale_draw(self.key.child(OVERLAP).counter().draw(0, 0), ODDS_AGAINST) > 0
    }

    /// Lets work overlap from now on, if the seed says so and the run is not shrunk without it.
    pub fn draw_overlap(&mut self) {
        let is_possible = self.net.overlap.is_none() && self.processes.len() > 1;
        if is_possible && self.seeks_overlap() && self.sites.allows(OVERLAP, "", 0) {
            self.net.overlap = Some(Overlap::new(self.key.child(OVERLAP).counter().below(0)));
        }
    }
}
