//! The work of a run at its stop. It happens in the process of the run.

use std::panic::{AssertUnwindSafe, catch_unwind, resume_unwind};
use std::path::{Path, PathBuf};
use std::sync::OnceLock;
use std::time::Duration;

use super::{Output, PLAN, Plan, State, answer, disk, read};
use crate::search::runner::Test;
use tumult_base::ProcessId;
use tumult_interpose::outside;
use tumult_runtime::runtime::{Moment, current};
use tumult_scenario::linux;
use tumult_scenario::sim::{Sim, SimInternals as _};

/// The file by which the debugger lets the run continue.
const ATTACHED: &str = "attached";
/// The core file that the debugger opens.
const CORE: &str = "core";

static FOLDER: OnceLock<PathBuf> = OnceLock::new();

/// Calls the test function, and stops its run at `moment`, or else at its end.
pub(in crate::search) fn run_until(moment: Moment, sim: &mut Sim, test: Test<'_>) {
    current().stop_at(moment, if moment == Moment::Failure { || stop(true) } else { || stop(false) });
    let result = catch_unwind(AssertUnwindSafe(|| test(sim)));
    current().stop_if(|_| true);
    // Only now can the disks be borrowed.
    if let Some((folder, Plan { position, output: Output::Disk(to) })) = outside(plan) {
        let snapshot = position.process.clone().map(|(process, name)| {
            linux::import_working_directory(sim.inner(), ProcessId(process));
            (sim.snapshot_disk(ProcessId(process)), name)
        });
        outside(|| {
            let written = snapshot.ok_or_else(|| no_process("disk")).and_then(|(snapshot, name)| {
                disk::write(&snapshot, &to).map_err(|error| format!("write the disk to {}: {error}", to.display()))?;
                Ok(State::Disk(name))
            });
            answer(&folder, position, written.unwrap_or_else(State::Error));
        });
    }
    result.unwrap_or_else(|payload| resume_unwind(payload));
}

/// Tells the runs of this process the folder of the request. They see other variables than the process has.
pub(in crate::search) fn use_folder(folder: &Path) {
    FOLDER.get_or_init(|| folder.to_owned());
}

fn plan() -> Option<(PathBuf, Plan)> {
    let folder = FOLDER.get()?.clone();
    read(&folder.join(PLAN)).ok().map(|plan| (folder, plan))
}

/// Handles the stop. At the detection of a failure, the simulator runs, and no thread of a program.
fn stop(is_in_simulator: bool) {
    let Some((folder, Plan { position, output })) = plan() else { return };
    let programs = current().programs.try_borrow().ok().and_then(|programs| programs.clone());
    let process = position.process.as_ref().map(|(process, _)| ProcessId(*process));
    let core = |to: PathBuf| {
        Some(match programs.as_ref()?.write_core(process?, &to)? {
            Ok(executable) => State::Core(executable.into(), to),
            Err(error) => State::Error(format!("write the core file {}: {error}", to.display())),
        })
    };
    let state = match output {
        Output::Disk(_) => return current().interrupt(),
        Output::Core(to) => core(to).unwrap_or_else(|| {
            State::Error(position.process.as_ref().map_or_else(
                || no_process("core file"),
                |(_, name)| {
                    format!(
                        "write a core file: {name} is not running an executable at that moment; choose with \
                        `--process` and `--at`"
                    )
                },
            ))
        }),
        Output::Debugger => core(folder.join(CORE)).unwrap_or_else(|| {
            let main = programs.as_ref().zip(process).and_then(|(programs, process)| programs.kernel_thread(process));
            waiting(main.filter(|_| is_in_simulator).map(i32::cast_unsigned))
        }),
    };
    let waits = matches!(state, State::Waiting(..));
    answer(&folder, position, state);
    if waits { wait_for_debugger(&folder) } else { current().interrupt() }
}

fn no_process(subject: &str) -> String {
    format!("choose a {subject}: no process runs or fails at that moment; name one with `--process`")
}

/// Returns the IDs of this process and of `thread`, by default the calling one.
fn waiting(thread: Option<u32>) -> State {
    // The link is `PROCESS/task/THREAD`.
    let own = std::fs::read_link("/proc/thread-self").ok().and_then(|link| link.file_name()?.to_str()?.parse().ok());
    match thread.or(own) {
        Some(thread) => State::Waiting(std::process::id(), thread),
        None => State::Error("attach a debugger: this needs Linux with /proc".into()),
    }
}

/// Waits until the debugger has attached, or the command has ended and removed its folder.
fn wait_for_debugger(folder: &Path) {
    while folder.exists() && !folder.join(ATTACHED).exists() {
        std::thread::sleep(Duration::from_millis(10));
    }
}
