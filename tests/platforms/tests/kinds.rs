//! One test of each kind, as a user's crate has them. It compiles on every platform, and `scripts/platforms/skips.sh` checks which of
//! them are skipped. The name of each module says what its tests need.

use std::time::Duration;

use tumult_sim::{Experiment, Sim, experiment, failure_mode, process};

mod models {
    use super::*;

    #[tumult_sim::test(seeds = 2)]
    fn sleeps(sim: &mut Sim) {
        sim.client("client", async || tumult_sim::time::sleep(Duration::from_secs(1)).await);
        sim.run();
    }

    /// Where it cannot be simulated, it runs like any other test.
    #[tumult_sim::test(seeds = 2)]
    fn ordinary() {
        assert_eq!(std::thread::spawn(|| 7).join().unwrap(), 7);
    }
}

mod programs {
    use super::*;

    #[tumult_sim::test(seeds = 2)]
    fn threads(sim: &mut Sim) {
        sim.client("client", process::program(|| std::thread::sleep(Duration::from_secs(1))));
        sim.run();
    }

    #[tumult_sim::test(seeds = 2)]
    #[should_panic(expected = "it is planted")]
    fn expected_failure(sim: &mut Sim) {
        sim.client("client", process::tokio(async || assert!(std::hint::black_box(false), "it is planted")));
        sim.run();
    }

    #[tumult_sim::test(search = "auto")]
    fn auto(sim: &mut Sim) {
        tumult_sim::verdict::allow("incomplete-searches");
        sim.client("client", process::program(|| ()));
        sim.run();
    }

    #[experiment(seeds = 2)]
    fn phases(x: &mut Experiment) {
        x.client("client", process::program(|| ()));
    }

    /// The client panics.
    #[failure_mode(id = "FM_001", open, symptom = "it is planted", seeds = 2)]
    fn planted_panic(x: &mut Experiment) {
        x.client("client", process::program(|| assert!(std::hint::black_box(false), "it is planted")));
    }
}

mod executables {
    use super::*;

    #[tumult_sim::test(seeds = 2)]
    fn command(sim: &mut Sim) {
        sim.client("client", process::command("true"));
        sim.run();
    }

    #[tumult_sim::test(seeds = 2)]
    fn required_by_a_process(sim: &mut Sim) {
        sim.client("client", async || process::require_executables());
        sim.run();
    }

    #[tumult_sim::test(seeds = 2)]
    fn child_of_a_program(sim: &mut Sim) {
        sim.client("client", process::program(|| drop(std::process::Command::new("true").status())));
        sim.run();
    }

    #[tumult_sim::test(seeds = 2)]
    fn server(sim: &mut Sim) {
        tumult_servers::Redis::new("db").declare(sim);
        sim.client("client", async || ());
        sim.run();
    }
}
