//! The workload `register` finds a wrong comparison, even with one client and without faults.

use std::collections::BTreeMap;
use std::time::Duration;

use tumult_servers::clients::Error;
use tumult_servers::workloads::RegisterClient;

use super::*;

type Comparison = fn(&u64, &u64) -> bool;

/// Registers in memory that all connections share.
struct Registers {
    values: tumult_sim::Observed<BTreeMap<u64, u64>>,
    matches: Comparison,
    accepts_writes: bool,
}

impl RegisterClient for Registers {
    fn read(&mut self, key: u64) -> Result<u64, Error> {
        Ok(self.values.read(|values| values.get(&key).copied().unwrap_or(0)))
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        if !self.accepts_writes {
            return Err(Error::Aborted("planted".into()));
        }
        self.values.update(|values| _ = values.insert(key, value));
        Ok(())
    }

    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error> {
        if (self.matches)(&self.read(key)?, &expected) { self.write(key, value).map(|()| true) } else { Ok(false) }
    }
}

fn declare(sim: &mut Sim, matches: Comparison, accepts_writes: bool) {
    let values = sim.observe("values", BTreeMap::new());
    let connect = move |_: &str, _: Duration| Ok(Registers { values: values.clone(), matches, accepts_writes });
    Workload::register().clients(1).recovery(SECOND).declare(sim, Target::register(["unused:1"], connect));
}

#[tumult_sim::test(seeds = 10)]
fn comparison_for_equality_passes(sim: &mut Sim) {
    declare(sim, u64::eq, true);
    sim.run();
}

#[test]
fn each_wrong_comparison_is_found() {
    let ignores_missing_key: Comparison = |found, expected| *found == 0 || found == expected;
    let comparisons: [Comparison; 5] = [|_, _| true, |_, _| false, u64::le, u64::ge, ignores_missing_key];
    for matches in comparisons {
        assert_contains(&first_failure(|sim| declare(sim, matches, true)), &[violation_of(Kind::Register)]);
    }
}

#[test]
fn failed_comparisons_do_not_count_as_writes() {
    assert_contains(&first_failure(|sim| declare(sim, u64::eq, false)), &["only 0 of 10 required writes succeeded"]);
}

/// A server that lacks the operation.
struct WithoutComparison(Registers);

impl RegisterClient for WithoutComparison {
    fn read(&mut self, key: u64) -> Result<u64, Error> {
        self.0.read(key)
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        self.0.write(key, value)
    }

    fn compare_and_set(&mut self, _: u64, _: u64, _: u64) -> Result<bool, Error> {
        Err(Error::Unknown("status 404".into()))
    }
}

#[test]
fn operation_that_never_succeeds_is_a_warning() {
    let search = tumult_sim::search::Search::new("comparisons").seeds(2);
    let found = search.run(|sim: &mut Sim| {
        let values = sim.observe("values", BTreeMap::new());
        let connect = move |_: &str, _: Duration| {
            Ok(WithoutComparison(Registers { values: values.clone(), matches: u64::eq, accepts_writes: true }))
        };
        Workload::register().clients(1).declare(sim, Target::register(["unused:1"], connect));
        sim.run();
    });
    assert_contains(&found.warnings().concat(), &["`register compare-and-set` never succeeded", "status 404"]);
    let found = search.run(|sim: &mut Sim| {
        declare(sim, u64::eq, true);
        sim.run();
    });
    assert!(found.failure().is_none() && found.warnings().is_empty(), "{found:?}");
}
