//! The search of requests finds each of the ten defects, and its triggers hold them.

use tumult_defects::requests::{Bug, WORKLOAD};
use tumult_sim::fault::Profile;
use tumult_sim::search::{Found, Search};
use tumult_sim::{Fault, Sim};

fn search(bug: Bug, is_fixed: bool) -> Found {
    Search::new("requests").requests().run(|sim: &mut Sim| {
        bug.install(sim, is_fixed);
        sim.run();
    })
}

#[test]
fn each_defect_is_found_and_its_trigger_holds_with_other_latencies() {
    for bug in Bug::ALL {
        let plan = search(bug, false).plan().unwrap_or_else(|| panic!("{bug:?} was not found"));
        assert_eq!(plan.len(), 1, "{bug:?}");
        for seed in 0..10 {
            let mut sim = Sim::new(seed);
            bug.install(&mut sim, false);
            sim.fault(Fault::from_planned(plan.iter().next().unwrap(), |name| sim.process_named(name)));
            assert!(
                sim.try_run().is_err_and(|it| it.to_string().contains("each job is done once")),
                "{bug:?} {seed} {plan}"
            );
        }
    }
}

#[test]
fn each_fix_passes_the_search_and_random_faults() {
    for bug in Bug::ALL {
        search(bug, true).assert_held();
        let random = Search::new("random").varied_rates().seeds(50).run(|sim: &mut Sim| {
            bug.install(sim, true);
            sim.draw_faults(Profile::default().spare("judge"), WORKLOAD);
            sim.run();
        });
        assert_eq!(random.report(), None, "{bug:?}");
    }
}
