//! Runs the code of the real arm, with unmodified tokio and std, as a program inside the simulation.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::process::Command;

use tumult_sim::Sim;
use tumult_sim::process::program;

use crate::log::Log;
use crate::{Stage as _, difference, executable, real};

pub(crate) mod arm {
    pub(crate) use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};

    pub(crate) use super::super::real::arm::{
        Duration, Instant, JoinError, TcpListener, TcpSocket, TcpStream, UdpSocket, fs, interval, select, shut, sleep,
        sleep_until, spawn, timeout, yield_now,
    };

    /// Longer than the latency of any link and the delay of an acknowledgement.
    pub(crate) const SETTLE: Duration = Duration::from_millis(500);
}

#[path = "cases/files.rs"]
pub(crate) mod files;
#[path = "cases/hard_links.rs"]
pub(crate) mod hard_links;
#[path = "cases/names.rs"]
pub(crate) mod names;
#[path = "rig.rs"]
pub(crate) mod rig;
#[path = "cases/tasks.rs"]
pub(crate) mod tasks;
#[path = "cases/tcp.rs"]
pub(crate) mod tcp;
#[path = "cases/tcp_addresses.rs"]
pub(crate) mod tcp_addresses;
#[path = "cases/tcp_ends.rs"]
pub(crate) mod tcp_ends;
#[path = "cases/tcp_resets.rs"]
pub(crate) mod tcp_resets;
#[path = "cases/timers.rs"]
pub(crate) mod timers;
#[path = "cases/traits.rs"]
pub(crate) mod traits;
#[path = "cases/udp.rs"]
pub(crate) mod udp;

/// Runs a case and its peer on one thread, as the real arm does.
fn log_of(case: &rig::Case, directory: &str) -> Log {
    let (rig, runtime) = (rig::Rig::new(directory), tokio::runtime::Builder::new_current_thread().enable_all().build());
    tokio::task::LocalSet::new().block_on(&runtime.unwrap(), async {
        tokio::task::spawn_local(rig.clone().serve());
        (case.body)(rig).await
    })
}

/// Environment variables for the child process: the group of cases to run, and the file for their logs.
const GROUP: &str = "TUMULT_CONFORMANCE_GROUP";
const ANSWER: &str = "TUMULT_CONFORMANCE_ANSWER";

/// Describes each case of a group whose log in the simulation differs from that of the real arm, for any seed.
/// The cases also run in an executable.
pub(crate) fn compare(group: &str, real: &[real::rig::Case], own: &[rig::Case]) -> Vec<String> {
    let in_an_executable = || {
        let run =
            |case: &rig::Case| (case.name, Ok(log_of(case, tempfile::tempdir().unwrap().path().to_str().unwrap())));
        own.iter().map(run).collect()
    };
    let expected: Vec<_> =
        executable::agrees(in_an_executable, || real.iter().map(|case| (case.name, real::run(case))).collect());
    let file = tempfile::NamedTempFile::new().unwrap();
    let mut child = Command::new(std::env::current_exe().unwrap());
    child
        .args(["--exact", "unmodified::cases_match_in_a_child_process", "--ignored", "--nocapture", "--test-threads=1"])
        .envs([(GROUP, group.as_ref()), (ANSWER, file.path().as_os_str())]);
    let child = executable::with_new_process(|| child.output()).unwrap();
    assert!(child.status.success(), "{}", String::from_utf8_lossy(&child.stderr));
    let observed: Vec<Vec<Result<Log, String>>> = serde_json::from_reader(file.reopen().unwrap()).unwrap();
    assert_eq!(observed.len(), real.len());
    let differs = |((name, expected), seeds): (&(&str, Result<Log, String>), &Vec<_>)| {
        assert!(expected.is_ok() && seeds.len() == SEEDS as usize, "{name}: {expected:?}");
        let found = seeds.iter().enumerate().find_map(|(n, log)| Some((n, difference(expected, log)?)));
        found.map(|(seed, difference)| format!("  {name} (seed {seed})\n{difference}"))
    };
    expected.iter().zip(&observed).filter_map(differs).collect()
}

/// Runs `cases` in the child process, if `group` was requested, and writes their logs.
pub(crate) fn answer(group: &str, cases: &[rig::Case]) {
    if std::env::var(GROUP).is_ok_and(|asked| asked == group) {
        let observed: Vec<Vec<_>> = cases.iter().map(|case| (0..SEEDS).map(|seed| run(case, seed)).collect()).collect();
        std::fs::write(std::env::var_os(ANSWER).unwrap(), serde_json::to_vec(&observed).unwrap()).unwrap();
    }
}

/// Number of seeds for this arm.
const SEEDS: u64 = 3;

/// Returns the log of a case with this seed.
fn run(case: &rig::Case, seed: u64) -> Result<Log, String> {
    let case = rig::Case { name: case.name, body: case.body };
    let work = move || {
        let mut sim = Sim::new(seed);
        let here = sim.client(
            "here",
            program(move || {
                std::fs::create_dir("/dir").unwrap();
                log_of(&case, "/dir")
            }),
        );
        sim.survives_panic(here);
        sim.time_limit(arm::Duration::from_secs(120));
        sim.run().output::<Log>(here).cloned()
    };
    match catch_unwind(AssertUnwindSafe(work)) {
        Ok(Some(log)) => Ok(log),
        Ok(None) => Err("it ended without a result".into()),
        Err(_) => Err("it panicked".into()),
    }
}
