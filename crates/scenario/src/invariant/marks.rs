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
            record_visit(&mut run.world.borrow_mut(), index_of(site), site, condition);
        }
    }

    fn refuse(&self, site: &'static SiteInfo) {
        if let Some(run) = active_run() {
            refuse(run, index_of(site), site);
        }
    }

    fn fires(&self, site: &'static SiteInfo, probability: f64) -> bool {
        let Some(run) = active_run() else { return false };
        let probability = Probability::new(probability).or_panic();
        draw_buggify(&mut run.world.borrow_mut(), index_of(site), site, probability)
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

/// Reaches a named point, and returns whether the task must yield to a fault.
pub(crate) fn reach_point(name: &str) -> bool {
    CurrentRun.reach_point(name)
}

/// Returns the run of this thread, except in the destructors of a process that has ended, which must have no effect.
fn active_run() -> Option<&'static Run> {
    try_current().filter(|run| !run.is_inert())
}

/// Returns the index in the catalogue. The site is an element of that slice, so its address determines the index.
fn index_of(site: &SiteInfo) -> usize {
    (std::ptr::from_ref(site).addr() - CATALOGUE.as_ptr().addr()) / size_of::<SiteInfo>()
}

/// Fails the run, because it has reached the site with this index.
pub(super) fn refuse(run: &Run, index: usize, site: &'static SiteInfo) {
    record_visit(&mut run.world.borrow_mut(), index, site, true);
    let process = run.world.borrow().living_actor();
    run.fail(Cause::Unreachable { name: site.name(), site: format!("{}:{}", site.file(), site.line()) }, process);
}

/// Counts a visit of a `buggify!` site, and returns whether it fires.
pub(super) fn draw_buggify(world: &mut World, index: usize, site: &SiteInfo, probability: Probability) -> bool {
    let by = world.living_actor().map(|id| (id, &*world.processes.get(id).name));
    let fires = world.sites.draw_buggify(index, site.name(), probability, by);
    record_visit(world, index, site, fires);
    fires
}

/// Counts a visit, and writes it to the trace if the condition holds.
pub(super) fn record_visit(world: &mut World, index: usize, site: &SiteInfo, condition: bool) {
    let Some(before) = world.sites.reach(index, || CATALOGUE.len(), condition) else { return };
    let process = world.living_actor().map_or(u32::MAX, |process| process.0);
    let word = world.core.pair(process, before as u32 + 1);
    let name = if before == 0 { site.name().as_bytes() } else { &[] };
    world.core.trace.note(world.core.now, Kind::Site, word, site.name_hash(), name);
}
