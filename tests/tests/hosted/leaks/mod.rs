//! Leaks of the real machine into a simulated program. For each possible source, an unmodified program notes what it
//! observes. Its run must be the same everywhere: twice in one worker, in several workers, in new processes, and in a
//! process with another environment, directory, umask, cores, limits, session, descriptors, signals and addresses.
//!
//! `docs/reference/isolation.md` lists the properties, and `tests/tests/tidy/data/linux.toml` the test of each.

mod elsewhere;
mod identity;
mod machine;
mod memory;
mod time;
mod traces;

use std::collections::BTreeSet;
use std::fmt::Debug;
use std::fs::OpenOptions;
use std::io::Write as _;
use std::process::Command;

use tumult_sim::Sim;
use tumult_sim::process::program;
use tumult_sim::search::{Check, Isolation, Search};

/// Names the file into which a child process writes the observations of its runs.
const ANSWERS: &str = "TUMULT_LEAKS_ANSWERS";
const SEEDS: u64 = 2;

/// The observations of a program, one per line.
#[derive(Default)]
pub(crate) struct Seen(String);

impl Seen {
    pub(crate) fn note(&mut self, what: impl std::fmt::Display, value: impl Debug) {
        use std::fmt::Write as _;
        writeln!(self.0, "{what}: {value:?}").unwrap();
    }
}

/// The runs in which a program observes the same.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Where {
    /// All runs.
    Anywhere,
    /// Only isolated runs, because the observations concern state of the operating system process.
    Isolated,
}

/// Asserts that all runs of the same seed have the same observations and the same trace.
#[track_caller]
fn same(place: Where, look: fn(&mut Seen)) {
    if let Some(file) = std::env::var_os(ANSWERS) {
        return answer(&file, place, look);
    }
    let here = ask(&mut child(None));
    assert_eq!(here.len(), SEEDS as usize, "runs of one seed differ:\n{}", here.join("\n"));
    let mut others = vec![("in a new process", ask(&mut child(None)))];
    others.push(("elsewhere", ask(elsewhere::prepare(&mut child(None)))));
    if place == Where::Anywhere {
        others.push(("without isolation", ask(&mut child(Some("none")))));
        others.push(("elsewhere, without isolation", ask(elsewhere::prepare(&mut child(Some("none"))))));
    }
    for (how, other) in others {
        assert!(other == here, "the result {how} is\n{}\ninstead of\n{}", other.join("\n"), here.join("\n"));
    }
}

/// Returns a command that runs this test again in a child process.
fn child(isolation: Option<&str>) -> Command {
    let mut command = Command::new(std::env::current_exe().unwrap());
    // The test harness names the thread of each test after the test.
    command.args(["--exact", std::thread::current().name().unwrap(), "--nocapture", "--test-threads=1"]);
    for name in ["TUMULT_SEED", "TUMULT_SEEDS", "TUMULT_REPLAY", "TUMULT_SHARD", "TUMULT_CHECK", "TUMULT_ISOLATION"] {
        command.env_remove(name);
    }
    command.envs(isolation.map(|value| ("TUMULT_ISOLATION", value)));
    command
}

/// Runs a child process and returns the distinct observations of its runs.
fn ask(child: &mut Command) -> Vec<String> {
    let file = tempfile::NamedTempFile::new().unwrap();
    let output = child.env(ANSWERS, file.path()).output().unwrap();
    let said = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    let answers = std::fs::read_to_string(file.path()).unwrap();
    assert!(output.status.success(), "{said}\n{answers}");
    let lines: BTreeSet<String> = answers.lines().map(str::to_owned).collect();
    lines.into_iter().collect()
}

/// Runs the search in the child process and writes the observations of each run to `file`.
fn answer(file: &std::ffi::OsStr, place: Where, look: fn(&mut Seen)) {
    let run = |sim: &mut Sim| {
        let seed = sim.seed();
        let body = move || {
            let mut seen = Seen::default();
            look(&mut seen);
            // Printed output becomes part of the trace.
            print!("{}", seen.0);
            seen.0
        };
        let body = program(body);
        let has_own_statics = seed.0.is_multiple_of(2);
        if place == Where::Anywhere {
            // Without isolation, that is not the default, and needs statics of its own.
            sim.preempt_at_atomics(has_own_statics);
        }
        let main = sim.client("main", if has_own_statics { body } else { body.shares_statics() });
        sim.survives_panic(main);
        let report = sim.run();
        let seen = report.output::<String>(main);
        let line = format!("seed {seed} trace {} {seen:?}\n", report.trace());
        let mut file = OpenOptions::new().append(true).create(true).open(file).unwrap();
        file.write_all(line.as_bytes()).unwrap();
    };
    let none = std::env::var("TUMULT_ISOLATION").is_ok_and(|value| value == "none");
    let isolation = if none { Isolation::None } else { Isolation::Process };
    Search::new("leaks").seeds(SEEDS).jobs(2).check(Check::All).isolation(isolation).run(run).assert_held();
}

#[test]
fn thread_locals_are_the_same_in_every_run() {
    same(Where::Isolated, memory::thread_locals);
}

#[test]
fn statics_are_the_same_in_every_run() {
    same(Where::Isolated, memory::statics);
}

#[test]
fn map_order_is_the_same_in_every_run() {
    same(Where::Anywhere, memory::order_of_maps);
}

#[test]
fn addresses_are_the_same_in_every_run() {
    same(Where::Isolated, memory::addresses);
}

#[test]
fn auxiliary_vector_is_the_same_in_every_run() {
    same(Where::Anywhere, memory::auxiliary_vector);
}

#[test]
fn thread_order_is_the_same_in_every_run() {
    same(Where::Anywhere, memory::order_of_threads);
}

#[test]
fn clocks_are_the_same_in_every_run() {
    same(Where::Anywhere, time::clocks);
}

#[test]
fn cpu_time_is_the_same_in_every_run() {
    same(Where::Anywhere, time::clocks_of_cpu_time);
}

#[cfg(target_arch = "x86_64")]
#[test]
fn time_stamp_counter_is_the_same_in_every_run() {
    same(Where::Anywhere, time::counter_of_the_processor);
}

#[test]
fn time_zone_is_the_same_in_every_run() {
    same(Where::Anywhere, time::time_zone);
}

#[test]
fn locale_is_the_same_in_every_run() {
    same(Where::Anywhere, time::locale);
}

#[test]
fn proc_and_sys_files_are_the_same_in_every_run() {
    same(Where::Anywhere, machine::proc_and_sys);
}

#[test]
fn core_count_and_memory_are_the_same_in_every_run() {
    same(Where::Anywhere, machine::cores_and_memory);
}

#[test]
fn randomness_is_the_same_in_every_run() {
    same(Where::Anywhere, machine::entropy);
}

#[test]
fn temporary_file_names_are_the_same_in_every_run() {
    same(Where::Isolated, machine::names_of_temporary_files);
}

#[test]
fn directory_order_is_the_same_in_every_run() {
    same(Where::Anywhere, machine::order_of_directories);
}

#[test]
fn file_metadata_is_the_same_in_every_run() {
    same(Where::Anywhere, machine::numbers_and_times_of_files);
}

#[test]
fn file_mode_mask_is_the_same_in_every_run() {
    same(Where::Anywhere, machine::masks_of_files);
}

#[test]
fn current_directory_is_the_same_in_every_run() {
    same(Where::Anywhere, machine::current_directory);
}

#[test]
fn interfaces_and_ports_are_the_same_in_every_run() {
    same(Where::Anywhere, machine::interfaces_and_ports);
}

#[test]
fn process_and_thread_ids_are_the_same_in_every_run() {
    same(Where::Anywhere, identity::numbers_of_processes);
}

#[test]
fn environment_variables_are_the_same_in_every_run() {
    same(Where::Anywhere, identity::environment);
}

#[test]
fn environ_is_the_same_in_every_run() {
    same(Where::Isolated, identity::whole_environment);
}

#[test]
fn host_name_is_the_same_in_every_run() {
    same(Where::Anywhere, identity::names_of_the_machine);
}

#[test]
fn users_and_groups_are_the_same_in_every_run() {
    same(Where::Anywhere, identity::users);
}

#[test]
fn limits_and_priorities_are_the_same_in_every_run() {
    same(Where::Isolated, identity::limits_and_priorities);
}

#[test]
fn thread_names_are_the_same_in_every_run() {
    same(Where::Anywhere, identity::names_of_threads);
}

#[test]
fn descriptors_are_the_same_in_every_run() {
    same(Where::Anywhere, traces::descriptors);
}

#[test]
fn signal_state_is_the_same_in_every_run() {
    same(Where::Anywhere, traces::signals);
}

#[test]
fn panic_output_is_the_same_in_every_run() {
    same(Where::Isolated, traces::panic_hook);
}

#[test]
fn standard_streams_are_the_same_in_every_run() {
    same(Where::Anywhere, traces::standard_streams);
}

/// Planted leaks, which the comparison must detect.
mod planted {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::{ANSWERS, Seen, Where, same};

    /// Asserts that a difference between the runs of `look` is detected.
    fn found(look: fn(&mut Seen)) {
        if std::env::var_os(ANSWERS).is_some() {
            return same(Where::Anywhere, look);
        }
        assert!(
            catch_unwind(AssertUnwindSafe(|| same(Where::Anywhere, look))).is_err(),
            "the difference was not detected"
        );
    }

    #[test]
    fn heap_address_is_detected() {
        found(|seen| seen.note("the heap", std::ptr::from_ref(&*Box::new(7_u8)).addr()));
    }

    #[test]
    fn program_wide_thread_id_is_detected() {
        found(|seen| seen.note("thread", std::thread::current().id()));
    }
}
