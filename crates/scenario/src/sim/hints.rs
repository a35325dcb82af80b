//! The hints of a failing run as text: what the simulation did that a user may not expect.

use super::{RunOutcome, Sim};
use tumult_base::{EARLY_WAKE, Fired};

impl RunOutcome {
    /// Describes the hints of a recorded run.
    pub fn hints(&self) -> Vec<String> {
        let recorded = self.recording.iter().flat_map(|recording| recording.hints(&self.process_names));
        recorded.chain(spurious_wakeups(&self.fired)).collect()
    }
}

impl Sim {
    /// Returns the hints as further lines of a panic message, for a run that fails outside of a search.
    pub(super) fn hint_lines(&self) -> String {
        let (names, world) = (self.process_names(), self.run.world.borrow());
        let hints = world.core.trace.hints().describe(&names, &[]).into_iter();
        hints.chain(spurious_wakeups(&world.sites.fired)).flat_map(|hint| ["\nhint: ".to_owned(), hint]).collect()
    }
}

/// Describes the spurious wake-ups of a run, if it had any.
fn spurious_wakeups(fired: &[Fired]) -> Option<String> {
    let wakeups = || fired.iter().filter(|fired| fired.site == EARLY_WAKE);
    let process = &wakeups().next_back()?.process;
    let times = match wakeups().count() {
        1 => String::new(),
        count => format!(" (the last of {count} such events in the run)"),
    };
    Some(format!(
        "a wait of {process} on a condition or in `thread::park` returned without a cause{times}\n  real systems have \
         such spurious wake-ups too; `sim.spurious_wakeups(0.0)` turns them off"
    ))
}
