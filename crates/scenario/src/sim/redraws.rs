//! Gives a run that continues another one its own random keys.

use super::{RunHooks, SearchOptions};
use tumult_base::Redraw;
use tumult_runtime::runtime::{self, Run};

impl SearchOptions {
    /// Returns the redraws that are scheduled at the beginning of the run, and those that wait for the end of its start-up.
    pub(super) fn split_redraws(&self) -> (&[Redraw], &[Redraw]) {
        self.redraws.split_at(self.redraws.iter().map_while(Redraw::time).count())
    }
}

/// Schedules a redraw. One without a time happens now, and also replaces what was drawn once for the whole run.
pub(super) fn schedule(run: &Run, hooks: &RunHooks, redraw: Redraw) {
    let (mut world, salt) = (run.world.borrow_mut(), redraw.salt);
    if let Some(at) = redraw.time() {
        world.cue_at(at, hooks.on_cue(move || runtime::with(|w| w.replace_keys(salt))));
    } else {
        world.replace_keys(salt);
        world.sites.redraw(salt);
        drop(world);
        run.programs.borrow().iter().for_each(|programs| programs.redraw(salt));
    }
}
