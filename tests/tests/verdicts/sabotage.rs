//! No sabotaged test passes silently, and no intact one fails or warns. The timing and the mode are drawn for each case;
//! `TUMULT_TEST_CASES` sets the number of cases for each pair of a test and a sabotage.

use proptest::prelude::*;
use proptest::test_runner::{Config, RngSeed, TestRunner};

use crate::commands::{self, CRASH, EXEC, FILE, MERGE, PLAIN};
use crate::{EXPERIMENT, PREVENT, REPRO, TEST};
use Expected::{Fails, Passes, Warns};

const HISTORY: &str = "counter::history";
const GOODPUT: &str = "counter::goodput";
const LOAD: &str = "counter::load";
const HEALTHY: &[&str] = &[TEST, EXPERIMENT, PREVENT];
const RUST: &[&str] = &[TEST, EXPERIMENT, REPRO, PREVENT];

#[derive(Clone, Copy, Debug)]
enum Expected {
    Passes,
    Fails,
    /// With the name that allows the warning.
    Warns(&'static str),
}

/// Each sabotage, the tests to which it applies, their result, and a part of their output.
const SABOTAGES: &[(&str, &[&str], Expected, &str)] = &[
    (
        "",
        &[TEST, EXPERIMENT, HISTORY, GOODPUT, LOAD, REPRO, PREVENT, FILE, MERGE, PLAIN, EXEC, CRASH],
        Passes,
        "passed",
    ),
    // Broken systems.
    ("lost receipt", RUST, Fails, "still pending (for 100s"),
    ("violation without the trigger", HEALTHY, Fails, "2 runs"),
    ("deadlock", HEALTHY, Fails, "worker has not finished"),
    ("down", &[EXPERIMENT, REPRO, PREVENT], Fails, "(before the faults) it is up"),
    ("outage", &[EXPERIMENT, PREVENT], Fails, "(during the faults) it is up"),
    ("lost data", &[FILE, MERGE], Fails, "LOST_EFFECT"),
    ("lost data", &[CRASH], Fails, "the check exits with 1"),
    ("crash in shutdown", &[FILE], Fails, "db ended by SIGSEGV"),
    ("slow recovery", &[EXPERIMENT, PREVENT], Warns("slow-recoveries"), "`up` did not recover within 1 s"),
    ("bad release", RUST, Warns("crashes"), "server ended by exit(1)"),
    ("bad release", &[FILE], Warns("missing-progress"), "while all servers ran their new release"),
    ("exit code", &[TEST], Warns("crashes"), "tool returned the `ExitCode` of a failure"),
    ("quiet exit", &[FILE], Warns("crashes"), "spare ended by exit(0)"),
    ("crashing child", &[EXEC, CRASH], Warns("crashes"), "ended by SIGSEGV"),
    ("panicking task", RUST, Warns("panics"), "server panicked at tests/tests/verdicts/system.rs:"),
    ("panicking task", &[PLAIN], Warns("panics"), "test panicked at lib.rs:"),
    ("uncaught exception", &[EXEC], Warns("panics"), "printed `Exception in thread"),
    ("stuck restart", &[HISTORY], Warns("missing-progress"), "no `likes read` succeeded after the faults"),
    ("stuck restart", &[LOAD], Warns("slow-recoveries"), "`answers` did not recover within 10 s"),
    ("sparse counter", &[LOAD], Passes, "passed"),
    ("stuck restart, sparse counter", &[LOAD], Warns("slow-recoveries"), "and then 0.000"),
    ("traceback", &[FILE], Warns("panics"), "db printed a traceback"),
    ("livelock", &[PREVENT], Warns("unfinished-clients"), "worker finishes without the guard"),
    // Disconnected declarations.
    ("endless deadline", RUST, Fails, "inconclusive: "),
    ("no bug", &[PREVENT], Fails, "the guard has no effect"),
    ("unchecked", &[REPRO], Fails, "the scenario never checks it"),
    ("unchecked", &[TEST], Warns("idle-checks"), "declared after the end of the run"),
    ("unchecked", &[FILE, MERGE], Warns("idle-checks"), "may not notice a loss"),
    ("unchecked", &[PLAIN], Warns("early-exits"), "before the test had ended"),
    ("unchecked guard", &[PREVENT], Warns("idle-checks"), "never checks INV_001"),
    ("misspelled point", &[REPRO, PREVENT], Fails, "the reached points are `ran`"),
    ("misspelled point", &[TEST, EXPERIMENT], Warns("unused-faults"), "the reached points are `ran`"),
    ("misspelled command", &[EXEC, CRASH], Warns("script-errors"), "not found"),
    ("misspelled filter", &[PLAIN], Warns("unused-filters"), "matches no test"),
    ("other state", HEALTHY, Warns("idle-checks"), "`INV_002` checked nothing"),
    ("no checker", &[HISTORY], Warns("idle-checks"), "nothing checks the history `likes`"),
    ("unused recovery", &[PREVENT], Warns("idle-checks"), "add `recover` to the attribute"),
    ("empty probe", &[EXPERIMENT, PREVENT], Warns("idle-checks"), "`up` never had a value"),
    ("silent replicas", &[TEST], Warns("idle-checks"), "compared nothing"),
    ("late restart", &[TEST], Warns("unused-faults"), "the restart was not tested"),
    ("rare faults", RUST, Warns("rare-faults"), "had no random fault"),
    ("no upgrade", &[TEST, EXPERIMENT, REPRO, PREVENT, FILE, MERGE], Warns("unused-upgrades"), "ran in no seed"),
    ("wrong address", RUST, Warns("failed-operations"), "`job` never succeeded"),
    ("wrong address", &[HISTORY], Warns("failed-operations"), "`likes read` never succeeded"),
    ("wrong link", &[HISTORY], Warns("unused-faults"), "never carried a packet"),
    ("wrong server", &[FILE], Warns("unused-faults"), "faults hit spare, but no other machine"),
    ("unused rule", &[HISTORY], Warns("unused-faults"), "`blackout` was never switched on"),
    ("unused recovery", &[LOAD], Warns("idle-checks"), "only a failure mode runs"),
    ("unmeasured loss", &[LOAD], Warns("idle-checks"), "expects no loss of data"),
    ("other state", &[LOAD], Warns("idle-checks"), "no seed updated `errors`"),
    ("other state", &[CRASH], Warns("idle-checks"), "in no state did the check look"),
    ("missing script", &[EXEC], Warns("script-errors"), "Can't open perl script"),
    ("dead probe", &[EXPERIMENT], Warns("idle-checks"), "a probe that is not always 0"),
    ("no probe", &[LOAD], Warns("idle-checks"), "`recovery_target` measures nothing"),
    ("early fault", &[LOAD], Warns("idle-checks"), "all faults precede DURING"),
    ("no reads", &[HISTORY], Warns("idle-checks"), "record both writes and reads"),
    ("no answers", &[GOODPUT], Warns("slow-recoveries"), "too few requests were made or `done`"),
    ("no time", &[HISTORY], Warns("unused-faults"), "it had nothing to lose"),
    ("gentler trigger", &[PREVENT], Warns("different-triggers"), "differs without the guard"),
    ("unguarded fault", &[PREVENT], Warns("different-triggers"), "without the guard declares `pause`"),
    ("empty suite", &[EXEC], Warns("unused-filters"), "a test runner found no test"),
    ("orphaned pin", &[FILE, PLAIN], Warns("stale-pins"), "__gone.txt"),
    ("failed test", &[EXEC], Warns("script-errors"), "continued after `not ok 1`"),
    ("useless kind", &[TEST], Warns("rare-faults"), "no random `disk-bit-rot` took effect"),
    ("short load", &[LOAD], Warns("missing-progress"), "the faults hit an idle system"),
    ("early violation", &[REPRO], Warns("needless-triggers"), "INV_001 without the trigger"),
    ("needless trigger", &[REPRO], Warns("needless-triggers"), "INV_001 without the trigger"),
];

/// The drawn settings of one case.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Case {
    pub(crate) sabotage: &'static str,
    pub(crate) delay_ms: u32,
    pub(crate) is_strict: bool,
    pub(crate) allowed: &'static str,
}

impl Case {
    fn run(self, test: &str) -> (bool, String) {
        if test.contains("tumult ") {
            return commands::run(test, self);
        }
        let (delay, strict) = (self.delay_ms.to_string(), if self.is_strict { "1" } else { "0" });
        crate::run(test, self.sabotage, &[("DELAY_MS", &delay), ("TUMULT_STRICT", strict), ("ALLOW", self.allowed)])
    }

    fn check(self, test: &str, expected: Expected, message: &str) -> Result<(), TestCaseError> {
        let (passes, text) = self.run(test);
        let warns = text.contains("warning: ");
        let is_right = match expected {
            Passes => passes && !warns,
            Fails => !passes,
            Warns(_) => warns && passes != self.is_strict,
        };
        prop_assert!(is_right && text.contains(message), "{text}");
        if let (Warns(allowed), true) = (expected, self.is_strict) {
            Self { allowed, ..self }.check(test, Passes, "")?;
        }
        Ok(())
    }
}

#[test]
fn only_intact_tests_pass_silently() {
    let cases = std::env::var("TUMULT_TEST_CASES").map_or(1, |count| count.parse().unwrap());
    let pairs = SABOTAGES.iter().flat_map(|row| row.1.iter().map(move |test| (*test, *row)));
    let mut wrong = vec![];
    for (seed, (test, (sabotage, _, expected, message))) in (1..).zip(pairs) {
        let rng_seed = RngSeed::Fixed(seed);
        let config = Config { cases, rng_seed, max_shrink_iters: 0, failure_persistence: None, ..Config::default() };
        let result = TestRunner::new(config).run(&(50..950_u32, any::<bool>()), |(delay_ms, is_strict)| {
            Case { sabotage, delay_ms, is_strict, allowed: "long-runs" }.check(test, expected, message)
        });
        wrong.extend(result.err().map(|error| format!("{test} with `{sabotage}`, expected {expected:?}: {error}")));
    }
    assert!(wrong.is_empty(), "{}", wrong.join("\n"));
}
