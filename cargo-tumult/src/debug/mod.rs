//! `cargo tumult debug`: replays a run up to a moment, and opens it in gdb or writes its state to files.
//!
//! The replay is that of `cargo tumult replay`, with a request for the test (`tumult_runner::search::debug`). The script
//! `commands.py` starts it from within gdb, so that gdb can repeat it, and may attach where only ancestors may.

use std::ffi::OsString;
use std::fs::{self, File};
use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode, Stdio};

use clap::Args;
use serde::Serialize;
use tumult_runner::search::debug::{self, At, Output, Request, State, Stopped};

use crate::args::Origin;
use crate::error::Error;
use crate::handles::RunName;
use crate::output::{line, say};
use crate::replay::{Place, Token};
use crate::text::{shell_words, split_words};

const SCRIPT: &str = include_str!("commands.py");
/// The file with the output of the replay.
const LOG: &str = "output";

/// Options of `cargo tumult debug`.
#[derive(Debug, Args)]
pub(crate) struct Debugging {
    /// Token from the REPLAY line of a report (`tm1:…`), handle from its PIN line, either whole line, or ID of a finding.
    token: RunName,
    /// Stop at the event with this number, at a virtual time such as 1.25s, at the last `power-loss`, or at the
    /// `failure` [default: failure; power-loss for the disk of a `crash` run].
    #[arg(long, value_name = "MOMENT", value_parser = moment)]
    at: Option<String>,
    /// Process to inspect [default: the one that is running or failing at that moment].
    #[arg(long, value_name = "NAME")]
    process: Option<String>,
    /// Instead of starting gdb, write the process's disk to this new directory.
    #[arg(long, value_name = "DIR", conflicts_with_all = ["core", "gdb", "ex"])]
    disk: Option<PathBuf>,
    /// Instead of starting gdb, write a core file of the process, which must be an executable.
    #[arg(long, value_name = "FILE", conflicts_with_all = ["gdb", "ex"])]
    core: Option<PathBuf>,
    /// Command line that starts gdb, for example `rust-gdb`, or "gdb -batch" [default: gdb].
    #[arg(long, value_name = "COMMAND")]
    gdb: Option<String>,
    /// Run this gdb command after stopping; can be repeated.
    #[arg(long, value_name = "COMMAND")]
    ex: Vec<String>,
    #[command(flatten)]
    origin: Origin,
}

#[cfg(all(target_os = "linux", target_env = "gnu"))]
impl Debugging {
    pub(crate) fn starts_gdb(&self) -> bool {
        self.disk.is_none() && self.core.is_none()
    }
}

fn moment(text: &str) -> Result<String, String> {
    text.parse::<At>().map(|_| text.to_owned())
}

/// The way to replay the run. The script reads it as JSON.
#[derive(Debug, Serialize)]
struct Replaying {
    /// The command line.
    command: Vec<String>,
    variables: Vec<(&'static str, String)>,
    request: Request,
    /// Whether this build has the role of the keeper.
    has_keeper: bool,
}

/// A temporary folder, which is removed when this value is dropped.
struct Folder(PathBuf);

impl Drop for Folder {
    fn drop(&mut self) {
        let _ = fs::remove_dir_all(&self.0);
    }
}

/// Replays the run up to the moment, and shows or writes its state.
pub(crate) fn debug(args: &Debugging) -> Result<ExitCode, Error> {
    let run = args.token.resolve(&args.origin)?;
    let place = Place::of(&run.token, run.origin())?;
    let output = output(args, &run.token)?;
    let folder = Folder(place.out()?.join(format!(".debug-{}", std::process::id())));
    let failed = |e| Error::new(format!("create {}: {e}", folder.0.display()));
    fs::create_dir_all(&folder.0).map_err(failed)?;
    let path = std::path::absolute(&folder.0).map_err(failed)?;

    let this = std::env::current_exe().map_err(|e| Error::new(format!("find this command: {e}")))?;
    let command = [this.to_string_lossy().into_owned(), "replay".into(), run.token.text.clone()];
    // A run that waits for the user must not be ended. The results of the last search stay.
    let mut variables = vec![
        ("TUMULT_PATIENCE", "1000h".to_owned()),
        ("TUMULT_WATCHDOG", "3600000,3600000".to_owned()),
        ("TUMULT_OUT", path.join("out").to_string_lossy().into_owned()),
    ];
    // Then gdb lists all simulated threads.
    let is_in_one_process = matches!(place, Place::Workspace(..)) && !run.token.contents.has_executables;
    if output == Output::Debugger && is_in_one_process && std::env::var_os("TUMULT_HANDOVER").is_none() {
        variables.push(("TUMULT_HANDOVER", "futex".to_owned()));
    }
    // The check of `crash` may repair the disk.
    let default = if args.disk.is_some() && run.origin().check.is_some() { "power-loss" } else { "failure" };
    let request =
        Request { at: args.at.as_deref().unwrap_or(default).to_owned(), process: args.process.clone(), output };
    let has_keeper = cfg!(all(target_os = "linux", target_env = "gnu"));
    let replaying =
        Replaying { command: [&command[..], &run.origin().options()].concat(), variables, request, has_keeper };
    match &replaying.request.output {
        Output::Debugger => start_gdb(args, &replaying, &path),
        Output::Core(to) | Output::Disk(to) => write_state(&replaying, &path, to).map(|()| ExitCode::SUCCESS),
    }
}

fn output(args: &Debugging, token: &Token) -> Result<Output, Error> {
    let absolute =
        |path: &Path| std::path::absolute(path).map_err(|e| Error::new(format!("use `{}`: {e}", path.display())));
    match (&args.disk, &args.core) {
        (Some(to), _) if fs::read_dir(to).map_or(to.exists(), |mut entries| entries.next().is_some()) => {
            Err(Error::new(format!("write the disk to `{}`: it exists; name a new or empty directory", to.display())))
        }
        (Some(to), _) => absolute(to).map(Output::Disk),
        (_, Some(_)) if !token.contents.has_executables => {
            Err(Error::new("use `--core`: only an executable has a core file, and this token names none; remove it"))
        }
        (_, Some(to)) => absolute(to).map(Output::Core),
        _ if cfg!(target_os = "linux") => Ok(Output::Debugger),
        _ => Err(Error::new("start a debugger: this needs Linux; `--disk` works on every platform")),
    }
}

fn start_gdb(args: &Debugging, replaying: &Replaying, folder: &Path) -> Result<ExitCode, Error> {
    let script = folder.join("commands.py");
    debug::write(&folder.join("replaying.json"), replaying).map_err(Error::new)?;
    fs::write(&script, SCRIPT).map_err(|e| Error::new(format!("write {}: {e}", script.display())))?;
    let words = split_words(args.gdb.as_deref().unwrap_or("gdb"));
    let (program, options) =
        words.split_first().ok_or_else(|| Error::new("use `--gdb`: the value is empty; name a program"))?;
    let mut gdb = Command::new(program);
    gdb.args(options).args(["-quiet", "-x"]).arg(&script).env(debug::FOLDER, folder);
    gdb.args(args.ex.iter().flat_map(|command| [OsString::from("-ex"), command.into()]));
    let not_started =
        |e| Error::new(format!("start `{program}`: {e}; install gdb with Python, or name it with `--gdb`"));
    // Ctrl-C belongs to gdb, so it replaces this process. The script removes the folder.
    #[cfg(unix)]
    return Err(not_started(std::os::unix::process::CommandExt::exec(&mut gdb)));
    #[cfg(not(unix))]
    Err(not_started(std::io::ErrorKind::Unsupported.into()))
}

fn write_state(replaying: &Replaying, folder: &Path, to: &Path) -> Result<(), Error> {
    debug::write(&folder.join(debug::REQUEST), &replaying.request).map_err(Error::new)?;
    let log = folder.join(LOG);
    let replay = || {
        let log = File::create(&log)?;
        let mut command = Command::new(&replaying.command[0]);
        command.args(&replaying.command[1..]).envs(replaying.variables.iter().cloned()).env(debug::FOLDER, folder);
        command.stdin(Stdio::null()).stdout(log.try_clone()?).stderr(log).status()
    };
    replay().map_err(|e| Error::new(format!("start the replay: {e}")))?;
    let Ok(Stopped { position, state }) = debug::read(&folder.join(debug::STOPPED)) else {
        say(fs::read_to_string(&log).unwrap_or_default());
        return Err(Error::new("stop the run: see the output above"));
    };
    for warning in &position.warnings {
        say(format_args!("note: {warning}"));
    }
    let (to, moment) = (to.display(), position.text);
    match state {
        State::Disk(process) => line(format_args!("wrote the disk of {process} to {to}, after {moment}")),
        State::Core(executable, _) => line(format_args!(
            "stopped at {moment}\ngdb {}",
            shell_words([executable.display().to_string(), to.to_string()])
        )),
        State::Error(error) => Err(Error::new(error)),
        State::Waiting(..) => unreachable!("a run waits only for a debugger"),
    }
}
