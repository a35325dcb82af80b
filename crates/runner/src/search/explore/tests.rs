//! Tests of the order and the limits of the search loop.

use super::*;
use crate::search::seeds::{Cases, Shard};
use crate::search::{Check, Search};
use std::thread;
use tumult_base::Seed;
use tumult_runtime::runtime::Cause;
use tumult_scenario::sim::{Sim, SimInternals as _};

fn cases(total: u64) -> Cases {
    Cases::Numbered { test: "runner".into(), total, shard: Shard::WHOLE }
}

fn run<T: Send + 'static>(runner: &Runner<'_>, cases: &Cases, keep: fn(RunOutcome) -> T) -> Vec<(u64, T)> {
    runner.run_each(0..cases.len(), &|n| (n, runner.config_of(cases.get(n).1)), &|_, outcome| keep(outcome))
}

fn outcomes(runner: &Runner<'_>, seeds: &[Seed]) -> Vec<RunOutcome> {
    let cases = Cases::Given(seeds.to_vec());
    run(runner, &cases, |outcome| outcome).into_iter().map(|(_, outcome)| outcome).collect()
}

fn seed_of(case: u64) -> Seed {
    cases(1).get(case).1
}

#[test]
fn outcomes_have_the_order_of_the_seeds() {
    let test = |sim: &mut Sim| {
        sim.run();
    };
    let seeds: Vec<Seed> = (0..50).map(seed_of).collect();
    for jobs in [1, 2, 7] {
        let outcomes = outcomes(&Runner::new(&test, SimConfig::default(), jobs), &seeds);
        assert_eq!(outcomes.iter().map(|o| o.seed).collect::<Vec<_>>(), seeds);
    }
}

#[test]
fn lowest_failing_case_is_kept_if_a_later_one_fails_first() {
    // Case 2 fails only after case 3 is about to fail, regardless of thread speed.
    let (low, high) = (seed_of(2), seed_of(3));
    let later_fails = AtomicU64::new(0);
    let test = |sim: &mut Sim| {
        if sim.seed() == high {
            later_fails.store(1, Ordering::Release);
            panic!("the later one");
        }
        if sim.seed() == low {
            while later_fails.load(Ordering::Acquire) == 0 {
                thread::yield_now();
            }
            panic!("the earlier one");
        }
        sim.run();
    };
    let mut runner = Runner::new(&test, SimConfig::default(), 2);
    runner.stops_at_failure = true;
    let kept = run(&runner, &cases(100), |outcome| outcome.failure.is_some());
    assert_eq!(kept, [(0, false), (1, false), (2, true)]);
}

#[test]
fn unsupported_run_does_not_hide_a_later_failure() {
    for is_portfolio in [false, true] {
        let search = |failing: u64| {
            Search::new("runner").seeds(20).portfolio(is_portfolio).check(Check::Off).run(|sim| {
                assert!(sim.seed() != seed_of(failing), "it is planted");
                sim.inner().fail(Cause::Unsupported { message: "it needs an executable".into() }, None);
                sim.run();
            })
        };
        assert!(search(9).failure().unwrap().to_string().contains("it is planted"));
        assert!(search(99).failure().unwrap().is_unsupported());
    }
}

#[test]
fn without_stopping_every_case_runs() {
    let test = |_: &mut Sim| panic!("always");
    let runner = Runner::new(&test, SimConfig::default(), 2);
    assert_eq!(run(&runner, &cases(20), |outcome| outcome.failure.is_some()).len(), 20);
}

#[test]
fn after_the_deadline_only_the_first_case_runs() {
    let test = |sim: &mut Sim| {
        sim.run();
    };
    let mut runner = Runner::new(&test, SimConfig::default(), 1);
    runner.deadline = Some(Instant::now());
    assert_eq!(run(&runner, &cases(20), |_| ()).len(), 1);
}

#[test]
fn each_run_has_a_thread_of_its_own() {
    thread_local!(static RUNS: std::cell::Cell<u32> = const { std::cell::Cell::new(0) });
    let test = |sim: &mut Sim| {
        assert_eq!(RUNS.replace(1), 0);
        assert!(thread::current().name().is_some_and(|n| n == format!("seed {}", sim.seed())));
        sim.run();
    };
    let runner = Runner::new(&test, SimConfig::default(), 2);
    assert!(outcomes(&runner, &[Seed(1), Seed(2), Seed(3)]).iter().all(|o| o.failure.is_none()));
}

/// Returns the cases that an observer sees if it breaks at the `last` one. The test fails for the case 3.
fn observed(runner: impl Fn(Runner<'_>) -> Runner<'_>, limits: Limits, last: u64) -> Vec<u64> {
    let test = |sim: &mut Sim| assert!(sim.seed() != Seed(3) && sim.try_run().is_ok());
    let (runner, mut seen) = (runner(Runner::new(&test, SimConfig::default(), 1)), vec![]);
    let observe = &mut |case: u64, seed: Seed| {
        assert_eq!(seed, Seed(case));
        seen.push(case);
        if case == last { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
    };
    let case = &|n| (n, runner.config_of(Seed(n)));
    runner.explore(Round { numbers: 2..60, case, digest: &|_, _, outcome| outcome.seed, observe }, limits);
    seen
}

#[test]
fn observer_sees_the_cases_in_order_until_it_breaks() {
    for jobs in [1, 2, 7] {
        assert_eq!(observed(|runner| Runner { jobs, ..runner }, Limits::default(), 40), Vec::from_iter(2..=40));
    }
}

#[test]
fn exempt_cases_run_after_the_deadline() {
    let limits = Limits { exempt: 5, ..Limits::default() };
    assert_eq!(observed(|runner| Runner { jobs: 4, ..runner.without_stopping(Instant::now()) }, limits, 40), [2, 3, 4]);
}

#[test]
fn failure_starts_the_time_for_further_cases() {
    let after = |time| observed(|runner| runner, Limits { after_failure: Some(time), ..Limits::default() }, 5);
    assert_eq!([after(Duration::ZERO), after(Duration::from_hours(1))], [&[2, 3][..], &[2, 3, 4, 5]]);
}
