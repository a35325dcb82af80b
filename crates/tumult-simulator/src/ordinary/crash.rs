//! The runs of `tumult crash`. One machine boots into the setup, then into the program, and after each power loss into the
//! check.
//!
//! *Must never* call a mistake in the scripts a finding: they must all succeed without a fault.

use std::cell::{Cell, RefCell};
use std::collections::BTreeSet;
use std::os::unix::process::ExitStatusExt as _;
use std::path::{Path, PathBuf};
use std::process::ExitStatus;
use std::rc::Rc;
use std::time::Duration;

use tumult_base::judge::Obligation;
use tumult_base::{Effect, ProcessId};
use tumult_kernel::process::{Exit, State};
use tumult_kernel::world::World;
use tumult_runner::command::{CrashSearch, Request};
use tumult_runner::search::{CauseOptions, search_causes};
use tumult_runtime::runtime::{self, Factory};
use tumult_scenario::sim::{SimInternals as _, write_file};
use tumult_sim::disk::{DiskChange, DiskConfig, DiskModel};
use tumult_sim::process::{self, Command, ProcessFunction};
use tumult_sim::{Cause, Sim};

use super::changes::Changes;
use super::request::declaration;
use super::simulation;
use crate::programs::{self, Needs};

/// The only process of a run.
const MACHINE: ProcessId = ProcessId(0);
/// The files with the output and the exit status of the program.
pub(super) const PRINTED: &str = "/run/printed";
const STATUS: &str = "/run/status";
const BASH: &str = "/bin/bash";
const TRAP: &str = r#"trap 'echo "failed: $BASH_COMMAND" >&2' ERR; "#;
/// The default limit of virtual time.
const TIME_LIMIT: Duration = Duration::from_secs(3600);
/// The time from a boot to the start of its stage.
const BOOT: Duration = Duration::from_micros(1);
/// The time for which a run continues after the end of a stage, so that its last crash point can follow, and an error ends.
const AFTER_END: Duration = Duration::from_nanos(2);
/// Number of lines of a failing stage that are shown, and of characters in each.
const LINES_MAX: usize = 6;
const LINE_LEN_MAX: usize = 200;

/// The commands of all stages.
#[derive(Clone)]
struct Commands {
    setup: Option<Command>,
    program: Command,
    check: Command,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Stage {
    Setup,
    Program,
    Check,
    /// The token of other scripts has cut the power during the setup. Such a run shows nothing.
    Void,
}

/// The state that outlasts the boots of the machine.
#[derive(Default)]
struct Boots {
    /// `None` before the first boot.
    stage: Cell<Option<Stage>>,
    count: Cell<u32>,
    /// The result of the current stage.
    status: Cell<Option<ExitStatus>>,
    changes: RefCell<Changes>,
}

/// Runs the search, prints its result, and returns whether it has passed; `None` if it is incomplete.
pub(super) fn search(
    search: &CrashSearch,
    request: &Request,
    machine: &simulation::Machine,
) -> Result<Option<bool>, String> {
    let commands = Commands::of(search, request, &machine.needs);
    let test = |sim: &mut Sim| {
        let boots = Rc::new(Boots::default());
        let process = sim.process("machine", Machine(commands.clone(), Rc::clone(&boots)));
        simulation::set_up(sim, process, request, &machine.ordinary);
        sim.disk(process, DiskConfig::default().model(DiskModel::Ext4));
        sim.time_limit(request.timeout.unwrap_or(TIME_LIMIT));
        sim.inner().with_ledger(|ledger| ledger.add(request.ledger()));
        for name in misspelled_variables(&search.check).filter(|name| request.variables.iter().all(|it| it.0 != *name))
        {
            let why = || format!("the check reads ${name}, which nothing sets; it gets $STATUS and $PRINTED");
            sim.inner().with_ledger(|ledger| ledger.miss(Obligation::Command, name, &why));
        }
        if compares_nothing(&search.check) {
            let why = || {
                "the check compares an empty text with 0; put it in single quotes, so that your shell leaves $STATUS alone".into()
            };
            sim.inner().with_ledger(|ledger| ledger.miss(Obligation::Command, "", &why));
        }
        // The exit status of the check decides, however the program has ended.
        sim.inner().executables.borrow_mut().incidents.supervised = Some(process);
        Run { sim, boots }.run(search);
    };
    let options = CauseOptions { twice: search.twice, errors: search.errors };
    // The library reports invalid pinned runs by a panic.
    let run = std::panic::AssertUnwindSafe(|| search_causes(declaration(request), search.states, options, &test));
    std::panic::catch_unwind(run).map_err(|_| "the search could not start")?
}

/// Returns the variables that a check reads but never sets, and that resemble the two which it gets.
fn misspelled_variables(check: &str) -> impl Iterator<Item = &str> {
    let uses = check.split('$').skip(1).map(|rest| rest.trim_start_matches('{'));
    let names = uses.filter_map(|rest| rest.split(|c: char| !c.is_ascii_alphanumeric() && c != '_').next());
    names.filter(|name| {
        ["STAT", "EXIT", "PRINT"].iter().any(|part| name.contains(part))
            && !["STATUS", "PRINTED", "PIPESTATUS"].contains(name)
            && check.match_indices(name).all(|(at, _)| check[..at].ends_with(['$', '{']))
    })
}

/// Returns whether a check has a comparison such as `"" = 0`.
fn compares_nothing(check: &str) -> bool {
    let words: Vec<&str> = check.split([' ', ';', '\n']).collect();
    words.windows(3).any(|it| matches!(it, ["''" | "\"\"", "=" | "==" | "!=", "0" | "'0'" | "\"0\""]))
}

impl Commands {
    fn of(search: &CrashSearch, request: &Request, needs: &Needs) -> Self {
        // The scripts find the same programs as the user's shell.
        let given = request.variables.iter().rfind(|(name, _)| name == "PATH");
        let folders = given.map_or_else(programs::users_path, |(_, path)| std::env::split_paths(path).collect());
        let folders = programs::without_shims(&folders, &request.directory, None);
        let path = &folders.iter().map(|folder| folder.to_string_lossy()).collect::<Vec<_>>().join(":");
        let readable: BTreeSet<PathBuf> =
            folders.iter().filter(|it| it.is_absolute()).flat_map(|it| programs::installation(it)).collect();
        let complete = |command: Command| {
            let command = request.user.iter().fold(command.env("PATH", path), Command::user);
            readable.iter().fold(command, Command::read_only)
        };
        let variables = format!("read -r STATUS <{STATUS}; export STATUS PRINTED={PRINTED}; ");
        Self {
            setup: search.setup.as_ref().map(|setup| complete(shell("setup", "", setup))),
            program: complete(needs.apply(process::command(&request.program)).args(&request.arguments)),
            check: complete(shell("check", &variables, &search.check)),
        }
    }
}

/// Returns the command that runs `first` and then a script up to its first failure. Only bash can name the failing command.
fn shell(name: &str, first: &str, script: &str) -> Command {
    let (shell, trap) = if Path::new(BASH).exists() { (BASH, TRAP) } else { ("/bin/sh", "") };
    process::command(shell).args(["-ec", &format!("{first}{trap}{script}"), name])
}

/// The process function, which starts the next stage at each boot.
struct Machine(Commands, Rc<Boots>);

impl ProcessFunction<()> for Machine {
    fn is_hosted(&self) -> bool {
        true
    }

    fn into_factory(self, _: impl Fn(()) + 'static) -> Factory {
        let Self(Commands { setup, program, check }, boots) = self;
        let factory = |command: Command| {
            let boots = Rc::clone(&boots);
            command.into_factory(move |status| boots.status.set(Some(status)))
        };
        let (setup, program, check) = (setup.map(factory), factory(program), factory(check));
        Rc::new(move || {
            let (former, status) = (boots.stage.get(), boots.status.take());
            boots.count.update(|count| count + 1);
            let printed = runtime::with(take_output);
            let (stage, start) = match (former, &setup) {
                (None, Some(setup)) => (Stage::Setup, setup),
                (Some(Stage::Setup | Stage::Void), _) if status.is_none() => {
                    boots.stage.set(Some(Stage::Void));
                    return Box::pin(async {});
                }
                (None | Some(Stage::Setup | Stage::Void), _) => (Stage::Program, &program),
                (Some(Stage::Program | Stage::Check), _) => (Stage::Check, &check),
            };
            if stage == Stage::Program {
                boots.changes.borrow_mut().begin_program(runtime::current());
            }
            if former == Some(Stage::Program) {
                boots.changes.borrow_mut().end_program(runtime::current(), MACHINE, &printed);
                let status = status.map_or_default(|it| exit_code(it).to_string()) + "\n";
                for (path, bytes) in [(PRINTED, &printed[..]), (STATUS, status.as_bytes())] {
                    runtime::with(|world| write_file(world, MACHINE, path, bytes))
                        .expect("no fault outlasts the program");
                }
            }
            boots.stage.set(Some(stage));
            let start = Rc::clone(start);
            Box::pin(async move {
                // A run that only needs the fingerprint ends meanwhile, and saves the start of a real process.
                tumult_sim::time::sleep(BOOT).await;
                start().await;
            })
        })
    }
}

/// Returns the lines that the machine has printed since the last call.
fn take_output(world: &mut World) -> Vec<u8> {
    world.processes.get_mut(MACHINE).output.get_or_insert_default().transcript.replace(vec![]).unwrap_or_default()
}

/// Returns an exit status as a shell has it.
fn exit_code(status: ExitStatus) -> i32 {
    status.code().unwrap_or(128 + status.signal().unwrap_or_default())
}

/// One run.
struct Run<'a> {
    sim: &'a mut Sim,
    boots: Rc<Boots>,
}

impl Run<'_> {
    fn run(mut self, search: &CrashSearch) {
        // In /run, only the files that precede the first boot survive a second power loss.
        for path in [PRINTED, STATUS] {
            self.change(|world| write_file(world, MACHINE, path, &[]).expect("the disk has no fault yet"));
        }
        self.sim.run_for(Duration::ZERO);
        if search.setup.is_some() {
            self.await_end();
        }
        self.change(|world| world.disks.begin_crash_points());
        if self.boots.stage.get() == Some(Stage::Setup) {
            self.require("the setup", "correct it");
            self.change(|world| {
                // Only the token of other scripts lets a sync fail here.
                _ = world.disks.get_mut(MACHINE).sync_disk();
                world.apply(&Effect::Restart(MACHINE));
            });
        }
        self.await_end();
        if self.boots.stage.get() == Some(Stage::Program) {
            if !self.has_faults() {
                self.require("the program", "it must exit with 0");
                self.record_orphans();
            }
            // This loses only the data of failed syncs.
            self.change(|world| {
                let now = world.now();
                world.disks.end_crash_points(now);
                // A user would make room on a full disk before the recovery.
                world.disks.get_mut(MACHINE).apply(DiskChange::Capacity(None));
                // A power cycle passes over a process that has failed.
                world.processes.get_mut(MACHINE).state = State::Ended(Exit::Finished);
                world.apply(&Effect::PowerCycle(MACHINE, vec![]));
            });
            self.await_end();
        }
        if !self.has_faults() {
            self.require("the check", "it must pass after the program has run to its end");
        } else if let Some(what) = self.failure("the check") {
            let (id, title) = tumult_runtime::runtime::plain_checks::FAILED_CHECK;
            self.sim.fail_at(self.sim.now(), Cause::Violation { id, title, what, site: String::new() });
        }
        self.boots.changes.borrow().end_check(self.sim.inner(), search.check.contains("PRINTED"));
        self.sim.run();
    }

    fn has_faults(&self) -> bool {
        self.sim.plan().iter().next().is_some()
    }

    fn change(&self, change: impl FnOnce(&mut World)) {
        change(&mut self.sim.inner().world.borrow_mut());
    }

    /// Runs until a stage has ended, and no power cycle follows.
    fn await_end(&mut self) {
        let (run, boots) = (Rc::clone(self.sim.inner()), Rc::clone(&self.boots));
        let has_ended = || !run.world.borrow().processes.get(MACHINE).is_alive();
        while !has_ended() {
            let count = boots.count.get();
            self.sim.run_until(|| has_ended() || boots.count.get() > count);
            if has_ended() {
                self.sim.run_for(AFTER_END);
            }
            if boots.stage.get() == Some(Stage::Check) && self.sim.offer_fingerprint(MACHINE) {
                self.change(|world| _ = world.apply(&Effect::Kill(MACHINE)));
            }
        }
    }

    /// Records the children that have ended with the program, so that the search never sees the rest of their work.
    fn record_orphans(&self) {
        let run = self.sim.inner();
        for command in &run.executables.borrow().processes.orphans {
            let why = || {
                format!("`{command}` was still running when the program ended, so its work was not tested; wait for it")
            };
            run.with_ledger(|ledger| ledger.miss(Obligation::Child, command, &why));
        }
    }

    /// Describes the failure of the current stage, if it has failed.
    fn failure(&self, stage: &str) -> Option<String> {
        let status = self.boots.status.get().filter(|status| !status.success())?;
        let output = take_output(&mut self.sim.inner().world.borrow_mut());
        let output = String::from_utf8_lossy(&output);
        let lines: Vec<&str> = output.lines().filter(|line| !line.trim().is_empty()).collect();
        let last = lines[lines.len().saturating_sub(LINES_MAX)..].iter();
        let last: String =
            last.flat_map(|line| ["\n".to_owned(), tumult_base::shortened(line, LINE_LEN_MAX)]).collect();
        Some(format!("{stage} exits with {}{last}", exit_code(status)))
    }

    /// Ends the search if the current stage has failed without a fault.
    fn require(&self, stage: &str, fix: &str) {
        if let Some(failure) = self.failure(stage) {
            let (first, output) = failure.split_at(failure.find('\n').unwrap_or(failure.len()));
            let message = format!("without any power loss, {first}; {fix}{}", output.replace('\n', "\n  "));
            self.sim.fail_at(self.sim.now(), Cause::Setup { message });
        }
    }
}
