//! Process functions that run Linux executables.

use std::ffi::OsStr;
use std::path::PathBuf;
use std::process::ExitStatus;
use std::rc::Rc;
use std::time::Duration;

use super::{FileSource, InitialFile, ProcessFunction, Readiness};
use crate::linux;
use tumult_base::OrPanic as _;
use tumult_executables::{Executable, Invocation};
use tumult_runtime::runtime::Factory;

/// Runs an executable as a process, with the simulated network, disk and clocks. Like [`std::process::Command::new`], it
/// looks for a `program` without a `/` in the real `PATH`.
///
/// The lines that the executable prints go into the trace. The output of the process is its [`ExitStatus`], and a client
/// fails the run unless it exits with 0. `docs/reference/limits.md` lists the limits.
///
/// ```
/// # #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))] {
/// use std::process::ExitStatus;
/// use tumult_sim::{Sim, process};
///
/// let mut sim = Sim::new(1);
/// let sleeper = sim.client("sleeper", process::command("sleep").arg("3600"));
/// let report = sim.run();
/// assert!(report.output::<ExitStatus>(sleeper).unwrap().success());
/// assert!(report.ended_at().as_secs_f64() >= 3600.0);
/// # }
/// ```
///
/// Requires the `executables` feature, on x86-64 Linux with glibc. Elsewhere, or if the executable is missing, the
/// declaration of the process panics with an explanation.
pub fn command(program: impl AsRef<OsStr>) -> Command {
    let invocation = Invocation { program: program.as_ref().into(), ..Invocation::default() };
    Command {
        invocation,
        files: vec![],
        readiness: None,
        preparation: vec![],
        #[cfg(feature = "images")]
        container: None,
    }
}

/// A process function created by [`command`] or by `image`.
#[derive(Clone, Debug)]
pub struct Command {
    pub(crate) invocation: Invocation,
    files: Vec<InitialFile>,
    readiness: Option<Box<Readiness>>,
    preparation: Vec<Self>,
    #[cfg(feature = "images")]
    pub(crate) container: Option<super::container::Container>,
}

impl Command {
    /// Returns its arguments, and the values of its variables.
    pub(crate) fn settings(&self) -> Vec<String> {
        let arguments = self.invocation.arguments.iter().map(|argument| argument.to_string_lossy().into_owned());
        arguments.chain(self.invocation.environment.iter().map(|(_, value)| value.clone())).collect()
    }

    /// Adds an argument.
    pub fn arg(mut self, argument: impl AsRef<OsStr>) -> Self {
        self.invocation.arguments.push(argument.as_ref().into());
        self
    }

    /// Adds several arguments.
    pub fn args(self, arguments: impl IntoIterator<Item = impl AsRef<OsStr>>) -> Self {
        arguments.into_iter().fold(self, Self::arg)
    }

    /// Sets an environment variable of the process. The process sees only these and a few fixed variables; it does not
    /// inherit the real environment.
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.invocation.environment.push((name.into(), value.into()));
        self
    }

    /// Sets several environment variables.
    pub fn envs(self, variables: impl IntoIterator<Item = (impl Into<String>, impl Into<String>)>) -> Self {
        variables.into_iter().fold(self, |command, (name, value)| command.env(name, value))
    }

    /// Sets the working directory, an absolute path on the simulated disk, and creates it there. Default: `/`.
    pub fn current_dir(mut self, directory: impl Into<String>) -> Self {
        let directory = directory.into();
        self.files.push((directory.clone(), FileSource::Directory));
        self.invocation.directory = Some(directory);
        self
    }

    /// Copies the real file or directory `real` to the absolute path `simulated` on the process's disk, once, when
    /// the process is declared. The declaration panics if that fails.
    pub fn file(mut self, simulated: impl Into<String>, real: impl Into<PathBuf>) -> Self {
        self.files.push((simulated.into(), FileSource::Real(real.into())));
        self
    }

    /// Creates a file with these contents at the absolute path `simulated`, as [`file`](Self::file) does.
    pub fn file_with(mut self, simulated: impl Into<String>, contents: impl Into<Vec<u8>>) -> Self {
        self.files.push((simulated.into(), FileSource::Bytes(contents.into())));
        self
    }

    /// Lets the process read a real file or directory at its own absolute path, such as a directory of libraries.
    /// Nothing is copied, the process cannot change it, and disk faults do not affect it.
    pub fn read_only(mut self, real: impl Into<PathBuf>) -> Self {
        self.invocation.read_only.push(real.into());
        self
    }

    /// Runs the process as a user other than `user`, whose ID is 1000: `root`, `daemon`, `www-data`, `nobody`, or a
    /// number. The files of its disk belong to that user. As in a container, root can change owners and users, but not
    /// the machine. In an image, the names are those of its `/etc/passwd`, and a colon and a group can follow.
    pub fn user(mut self, user: impl Into<String>) -> Self {
        self.invocation.user = Some(user.into());
        self
    }

    /// Makes the `cpuid` instruction report a fixed processor to the executable and its children: x86-64-v2 with AES,
    /// and without AVX and `rdrand`. Programs then select the same code everywhere, so a run replays on another
    /// processor. Each system call gets slower.
    ///
    /// The run fails with an explanation on a machine that cannot trap the instruction: one without the `cpuid_fault`
    /// flag in `/proc/cpuinfo`.
    pub fn fixed_cpuid(mut self) -> Self {
        self.invocation.has_fixed_cpuid = true;
        self
    }

    /// Marks the process as ready once it listens on this TCP port. Clients and faults wait for that, and so do the
    /// processes that are declared later; see [`Sim::ready_on_port`](crate::sim::Sim::ready_on_port).
    #[track_caller]
    pub fn ready_on_port(mut self, port: u16) -> Self {
        self.readiness.get_or_insert_default().add_port(port);
        self
    }

    /// Marks the process as ready once it has printed a line that contains `text`, to either stream. If there are several
    /// conditions, all must hold.
    #[track_caller]
    pub fn ready_on_output(mut self, text: impl Into<String>) -> Self {
        self.readiness.get_or_insert_default().add_text(text.into());
        self
    }

    /// Marks the process as ready once `probe`, such as `pg_isready`, has exited with 0. The probe runs on the machine
    /// of the process, and in its image if it has one, every 100 ms after the other conditions have held.
    ///
    /// # Panics
    /// Panics if `probe` has a preparation or a readiness condition of its own.
    #[track_caller]
    pub fn ready_on_command(mut self, probe: Self) -> Self {
        probe.assert_plain("ready_on_command");
        self.readiness.get_or_insert_default().commands.push(probe);
        self
    }

    /// Sets the virtual time within which the process must become ready after its start. Default: 60 s.
    pub fn ready_within(mut self, limit: Duration) -> Self {
        self.readiness.get_or_insert_default().limit = Some(limit);
        self
    }

    /// Adds a step that prepares the disk of the process, such as `initdb`. The steps run in order, each alone on a
    /// simulated machine, and must exit with 0. A step inherits only the disk; the files of this command are added after
    /// the last one.
    ///
    /// A step runs only once: its disk is cached in the target directory until one of its inputs changes.
    /// `docs/reference/executables.md` has the details.
    ///
    /// # Panics
    /// Panics if `step` has a preparation or a readiness condition of its own.
    #[track_caller]
    pub fn prepare(mut self, step: Self) -> Self {
        step.assert_plain("prepare");
        #[cfg(feature = "images")]
        assert!(step.container.is_none(), "invalid command for `prepare`: it has an image; use `process::command`");
        self.preparation.push(step);
        self
    }

    /// Returns the invocation with the settings of its image, if it has one.
    #[track_caller]
    pub(crate) fn complete_invocation(&self) -> Invocation {
        #[cfg(feature = "images")]
        if let Some(container) = &self.container {
            return container.complete(&self.invocation);
        }
        self.invocation.clone()
    }

    #[track_caller]
    fn assert_plain(&self, method: &str) {
        assert!(
            self.preparation.is_empty() && self.readiness.is_none(),
            "invalid command `{}` for `{method}`: it has `prepare` or `ready_…` itself; call these on the server",
            self.invocation.program.display()
        );
    }
}

impl ProcessFunction<ExitStatus> for Command {
    fn is_hosted(&self) -> bool {
        true
    }

    fn files(&self) -> &[InitialFile] {
        &self.files
    }

    fn preparation(&self) -> &[Self] {
        &self.preparation
    }

    fn readiness(&self) -> Option<Readiness> {
        let readiness = self.readiness.as_deref()?.clone();
        #[cfg(feature = "images")]
        let readiness = Readiness {
            commands: readiness.commands.into_iter().map(|probe| self.in_own_image(probe)).collect(),
            ..readiness
        };
        Some(readiness)
    }

    fn as_command(&self) -> Option<&Self> {
        Some(self)
    }

    fn into_factory(self, finished: impl Fn(ExitStatus) + 'static) -> Factory {
        factory(self.complete_invocation(), Rc::new(finished))
    }
}

fn factory(invocation: Invocation, finished: Rc<dyn Fn(ExitStatus)>) -> Factory {
    super::require_executables();
    tumult_runtime::runtime::current()
        .executables
        .borrow_mut()
        .file_use
        .inputs
        .extend_from_slice(&invocation.read_only);
    let executable = Executable::find(invocation).or_panic();
    linux::check().or_panic();
    Rc::new(move || executable.start(Rc::clone(&finished)).or_panic())
}

/// Finds real executables, and panics if one of them cannot run.
pub(super) fn find_all(paths: Vec<PathBuf>) -> Vec<Executable> {
    let find = |path: PathBuf| {
        super::require_executables();
        Executable::find(Invocation { program: path.into(), ..Invocation::default() }).or_panic()
    };
    paths.into_iter().map(find).collect()
}
