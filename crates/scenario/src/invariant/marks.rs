//! The effects that the marks of `tumult-marks` have on a run.

use tumult_base::{OrPanic, Probability};
use tumult_interpose as interpose;
use tumult_kernel::trace::Kind;
use tumult_kernel::world::World;
use tumult_marks::site::{CATALOGUE, SIMULATOR, Simulator, SiteInfo};
use tumult_runtime::runtime::{Cause, Run, try_current};

/// Applies marks to the run of the calling thread.
struct CurrentRun;

#[linkme::distributed_slice(SIMULATOR)]
static CURRENT_RUN: &dyn Simulator = &CurrentRun;

impl Simulator for CurrentRun {
    fn reach(&self, site: &'static SiteInfo, condition: bool) {
        if let Some(run) = active_run() {
            record_visit(&mut run.world.borrow_mut(), site, condition);
        }
    }

    fn refuse(&self, site: &'static SiteInfo) {
        let Some(run) = active_run() else { return };
        record_visit(&mut run.world.borrow_mut(), site, true);
        let process = run.world.borrow().living_actor();
        run.fail(Cause::Unreachable { name: site.name(), site: format!("{}:{}", site.file(), site.line()) }, process);
    }

    fn fires(&self, site: &'static SiteInfo, probability: f64) -> bool {
        let Some(run) = active_run() else { return false };
        let probability = Probability::new(probability).or_panic();
        let world = &mut *run.world.borrow_mut();
        let by = world.living_actor().map(|id| (id, &*world.processes.get(id).name));
        let fires = world.sites.draw_buggify(index_of(site), site.name(), probability, by);
        record_visit(world, site, fires);
        fires
    }

    fn reach_point(&self, name: &str) -> bool {
        let Some(run) = active_run() else { return false };
        let waited_for = run.world.borrow_mut().point(name);
        if waited_for && interpose::is_hosting() {
            // A runtime such as tokio's would continue with this task before the executor can handle the fault.
            let yields = run.programs.borrow().as_ref().map(|guests| guests.yields());
            if let Some(yields) = yields {
                yields();
            }
            return false;
        }
        // The executor handles the fault before it polls another task.
        waited_for
    }
}

/// Returns the run of this thread, except in the destructors of a process that has ended, which must have no effect.
fn active_run() -> Option<&'static Run> {
    try_current().filter(|run| !run.is_inert())
}

/// Returns the index in the catalogue. The site is an element of that slice, so its address determines the index.
fn index_of(site: &SiteInfo) -> usize {
    (std::ptr::from_ref(site).addr() - CATALOGUE.as_ptr().addr()) / size_of::<SiteInfo>()
}

/// Counts a visit, and writes it to the trace if the condition holds.
fn record_visit(world: &mut World, site: &SiteInfo, condition: bool) {
    let Some(before) = world.sites.reach(index_of(site), || CATALOGUE.len(), condition) else { return };
    let process = world.living_actor().map_or(u32::MAX, |process| process.0);
    let word = world.core.pair(process, before as u32 + 1);
    let name = if before == 0 { site.name().as_bytes() } else { &[] };
    world.core.trace.note(world.core.now, Kind::Site, word, site.name_hash(), name);
}
