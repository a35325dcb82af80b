//! A further arm for the cases that compare the simulation with the real system: the test program runs itself, with only
//! the current test, as an executable in a simulation.
//!
//! The arm needs `ptrace`, so it runs only if `TUMULT_CONFORMANCE_EXECUTABLES` is set, as in CI.

use std::cell::Cell;
use std::fmt::Debug;
use std::sync::{PoisonError, RwLock};

const ENABLED: &str = "TUMULT_CONFORMANCE_EXECUTABLES";
/// Set in the executable: the number of cases that its test runs before the one that is compared.
const POSITION: &str = "CONFORMANCE_POSITION";
/// The file on the simulated disk that gets the result of that case.
const RESULT: &str = "/result";

/// Keeps new processes apart from the cases on the real system. Until its `execve`, a new real process has copies of all
/// descriptors of the test program, so a file that such a case closes would stay open.
static REAL_DESCRIPTORS: RwLock<()> = RwLock::new(());

thread_local! {
    /// Number of cases that the test of this thread has begun.
    static BEGUN: Cell<usize> = const { Cell::new(0) };
}

/// Returns the result of `other_arms`, and asserts that `case` has the same result in an executable. Only the thread of a
/// test may call it, and that test must run no simulation of its own before its last call.
#[track_caller]
pub(crate) fn agrees<T: Debug>(case: impl FnOnce() -> T, other_arms: impl FnOnce() -> T) -> T {
    let position = BEGUN.replace(BEGUN.get() + 1).to_string();
    if let Ok(compared) = std::env::var(POSITION) {
        let result = case();
        if position == compared {
            std::fs::write(RESULT, format!("{result:#?}")).unwrap();
            std::process::exit(0);
        }
        return result;
    }
    let expected = on_real_system(other_arms);
    if is_enabled() {
        let (real, simulated) = (format!("{expected:#?}"), run(&position));
        let different: Vec<_> = real.lines().zip(simulated.lines()).filter(|(a, b)| a != b).take(10).collect();
        assert!(real == simulated, "the executable differs from the real system (real, simulated): {different:#?}");
    }
    expected
}

/// Runs a `case` while no process starts.
pub(crate) fn on_real_system<T>(case: impl FnOnce() -> T) -> T {
    let _shared = REAL_DESCRIPTORS.read().unwrap_or_else(PoisonError::into_inner);
    case()
}

/// Does some `work` that starts a real process, while no case runs on the real system.
pub(crate) fn with_new_process<T>(work: impl FnOnce() -> T) -> T {
    let _exclusive = REAL_DESCRIPTORS.write().unwrap_or_else(PoisonError::into_inner);
    work()
}

fn is_enabled() -> bool {
    std::env::var_os(ENABLED).is_some()
}

/// Runs the current test in an executable, and returns the result of its case at `position`.
fn run(position: &str) -> String {
    let test = std::thread::current().name().expect("the thread of a test has its name").to_owned();
    let program = tumult_sim::process::command(std::env::current_exe().unwrap());
    // The declaration of a command already waits for the simulations of other cases, so it needs the lock too.
    with_new_process(|| {
        let mut sim = tumult_sim::Sim::new(7);
        let main = sim.client("main", program.args(["--exact", &test, "--nocapture"]).env(POSITION, position));
        sim.run();
        String::from_utf8_lossy(sim.snapshot_disk(main).read(RESULT).expect("the test has reached the case"))
            .into_owned()
    })
}

#[test]
fn result_that_differs_in_the_executable_is_reported() {
    agrees(|| 1, || 1);
    assert_eq!(std::panic::catch_unwind(|| agrees(|| 2, || 3)).is_err(), is_enabled());
}
