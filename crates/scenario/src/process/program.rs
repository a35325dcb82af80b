//! Process functions that run unmodified programs, on real threads.

use std::any::Any;
use std::ffi::CString;
use std::fmt::Debug;
use std::path::PathBuf;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use super::{FileSource, InitialFile, ProcessFunction, Readiness, error_of};
use crate::linux;
use tumult_base::OrPanic as _;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::{BoxFuture, current};

/// Runs the plain function `main` as a process. The code is unmodified: it uses the threads, sockets, files and clocks
/// of std, or a runtime that it creates itself. The process ends when the function returns, and its other threads end
/// with it.
///
/// The process has its own statics, which are reset to their initial values at each restart. Several processes can
/// therefore each install a logger or register metrics. A reference to one of these statics must not leave the process,
/// because a restart makes it invalid. `docs/reference/isolation.md` lists the other limits.
///
/// ```
/// use std::sync::atomic::{AtomicU32, Ordering};
/// use tumult_sim::{Sim, process::program};
///
/// static STARTS: AtomicU32 = AtomicU32::new(0);
///
/// let mut sim = Sim::new(1);
/// for name in ["a", "b", "c"] {
///     sim.client(name, program(|| assert_eq!(STARTS.fetch_add(1, Ordering::Relaxed), 0)));
/// }
/// sim.run();
/// assert_eq!(STARTS.load(Ordering::Relaxed), 0);
/// ```
///
/// Requires the `programs` feature, on Linux with glibc. Otherwise the declaration of the process panics with an
/// explanation.
pub const fn program<F, T>(main: F) -> Program<F>
where
    F: Fn() -> T + 'static,
    T: Debug + 'static,
{
    let error_of: ErrorOf = |output| output.downcast_ref::<T>().and_then(error_of);
    Program {
        main,
        arguments: Vec::new(),
        environment: Vec::new(),
        files: Vec::new(),
        #[cfg(feature = "executables")]
        executables: Vec::new(),
        readiness: None,
        shares_statics: false,
        has_one_tokio_thread: false,
        error_of,
    }
}

/// Returns the text of the error if an output is an `Err`.
pub(crate) type ErrorOf = fn(&dyn Any) -> Option<String>;

/// A process function created by [`program`].
#[derive(Clone, Debug)]
pub struct Program<F> {
    main: F,
    arguments: Vec<CString>,
    environment: Vec<(String, String)>,
    files: Vec<InitialFile>,
    /// The real executables that the program can start, besides those of the system.
    #[cfg(feature = "executables")]
    executables: Vec<PathBuf>,
    readiness: Option<Box<Readiness>>,
    shares_statics: bool,
    /// Whether a pass must say that the tasks of the program never ran in parallel.
    has_one_tokio_thread: bool,
    error_of: ErrorOf,
}

impl<F> Program<F> {
    /// Adds an argument, which `std::env::args` returns after the path of the test program. The process must have its own
    /// statics.
    ///
    /// # Panics
    /// Panics if the argument contains a zero byte.
    #[track_caller]
    pub fn arg(mut self, argument: impl Into<String>) -> Self {
        let argument = argument.into();
        let Ok(text) = CString::new(&*argument) else {
            panic!("invalid argument {argument:?}: it contains a zero byte; remove it");
        };
        self.arguments.push(text);
        self
    }

    /// Adds several arguments, like [`arg`](Self::arg).
    pub fn args(self, arguments: impl IntoIterator<Item = impl Into<String>>) -> Self {
        arguments.into_iter().fold(self, Self::arg)
    }

    /// Sets an environment variable of the process. The process sees only these and a few fixed variables; it does not
    /// inherit the real environment.
    pub fn env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.environment.push((name.into(), value.into()));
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

    /// Sets the virtual time within which the process must become ready after its start. Default: 60 s.
    pub fn ready_within(mut self, limit: Duration) -> Self {
        self.readiness.get_or_insert_default().limit = Some(limit);
        self
    }

    /// Lets the program start this real executable by its absolute path, with [`std::process::Command`]. Its libraries become
    /// readable as for `command`. The declaration panics if it is missing.
    #[cfg(feature = "executables")]
    pub fn executable(mut self, path: impl Into<PathBuf>) -> Self {
        self.executables.push(path.into());
        self
    }

    /// Gives the process its own statics. This is the default, except in the deprecated module `body`.
    pub const fn own_statics(mut self) -> Self {
        self.shares_statics = false;
        self
    }

    /// Lets the process share the statics of the test, and of the other processes that do so. They keep their values
    /// when the process restarts.
    pub const fn shares_statics(mut self) -> Self {
        self.shares_statics = true;
        self
    }
}

impl<F, T> ProcessFunction<T> for Program<F>
where
    F: Fn() -> T + 'static,
    T: 'static,
{
    fn is_hosted(&self) -> bool {
        true
    }

    fn error_of(&self) -> Option<ErrorOf> {
        Some(self.error_of)
    }

    fn files(&self) -> &[InitialFile] {
        &self.files
    }

    fn readiness(&self) -> Option<Readiness> {
        self.readiness.as_deref().cloned()
    }

    fn into_factory(self, finished: impl Fn(T) + 'static) -> Rc<dyn Fn() -> Pin<Box<dyn Future<Output = ()>>>> {
        super::require_programs();
        #[cfg(feature = "executables")]
        tumult_executables::allow_children();
        let Self { main, arguments, environment, shares_statics, has_one_tokio_thread, .. } = self;
        #[cfg(feature = "executables")]
        let executables = super::command::find_all(self.executables);
        assert!(
            arguments.is_empty() || !shares_statics,
            "failed to pass arguments to a program: std keeps them in a static; remove `.shares_statics()`"
        );
        let body = Rc::new((linux::Main::new(main), finished));
        Rc::new(move || -> BoxFuture {
            if has_one_tokio_thread {
                current().with_ledger(|ledger| ledger.meet(Obligation::SingleThreads, &super::name(), 1));
            }
            let body = Rc::clone(&body);
            #[cfg(feature = "executables")]
            let executables = executables.clone();
            let main = move || {
                #[cfg(feature = "executables")]
                executables.iter().for_each(tumult_executables::Executable::mount);
                let output = body.0.call();
                body.1(output);
            };
            Box::pin(linux::start_main(Box::new(main), &arguments, &environment, shares_statics).or_panic())
        })
    }
}

/// Runs an async closure on a regular tokio runtime, so the async code is unmodified. The runtime is a current-thread
/// one with all drivers enabled. Its tasks never run in parallel, and tokio alone decides their order. For a service that
/// has worker threads in production, use [`tokio_multi_thread`].
///
/// The code can also await everything that the simulation offers, such as [`time::sleep`](tumult_runtime::time::sleep),
/// [`Mailbox`](tumult_runtime::net::Mailbox) or [`Phases`](crate::experiments::Phases). A task of
/// [`task::spawn`](tumult_runtime::task::spawn) runs on the simulation's executor and cannot use tokio; one of
/// `tokio::spawn` can use both.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, net::Mailbox, process, time::timeout};
///
/// let mut sim = Sim::new(1);
/// sim.process("sender", || async {
///     Mailbox::bind(0).await.unwrap().send("receiver:9", &7_u64).unwrap();
/// });
/// let receiver = sim.client("receiver", process::tokio(async || {
///     let mailbox = Mailbox::<u64>::bind(9).await.unwrap();
///     timeout(Duration::from_secs(1), mailbox.recv()).await.unwrap().unwrap().0
/// }));
/// assert_eq!(sim.run().output::<u64>(receiver), Some(&7));
/// ```
///
/// Has the same requirements as [`program`].
#[cfg(feature = "tokio")]
pub fn tokio<F, T>(main: F) -> Program<impl Fn() -> T + 'static>
where
    F: AsyncFn() -> T + 'static,
    T: Debug + 'static,
{
    Program { has_one_tokio_thread: true, ..program(move || current_thread_runtime().block_on(main())) }
}

/// Runs an async closure like [`tokio()`], but on the multi-threaded runtime of `#[tokio::main]`. Its tasks run in parallel,
/// so a search finds the races between them.
///
/// The runtime has one worker thread for each core of the simulated machine, four by default.
///
/// ```
/// use tumult_sim::{Sim, process};
///
/// let mut sim = Sim::new(1);
/// let app = sim.client("app", process::tokio_multi_thread(async || tokio::spawn(async { 7 }).await.unwrap()));
/// assert_eq!(sim.run().output::<i32>(app), Some(&7));
/// ```
///
/// Has the same requirements as [`program`].
#[cfg(feature = "tokio")]
pub fn tokio_multi_thread<F, T>(main: F) -> Program<impl Fn() -> T + 'static>
where
    F: AsyncFn() -> T + 'static,
    T: Debug + 'static,
{
    program(move || start(::tokio::runtime::Builder::new_multi_thread()).block_on(main()))
}

/// Runs a future on a regular tokio runtime. Unlike the function of [`tokio()`], a future can own a value such as the
/// receiver of a channel, but it runs only once: if a fault restarts the process, the run fails and says why.
///
/// Has the same requirements as [`program`].
#[cfg(feature = "tokio")]
pub fn tokio_once<F>(main: F) -> Program<impl Fn() -> F::Output + 'static>
where
    F: Future<Output: Debug> + 'static,
{
    Program { has_one_tokio_thread: true, ..program(super::once(move || current_thread_runtime().block_on(main))) }
}

#[cfg(feature = "tokio")]
pub(crate) fn current_thread_runtime() -> ::tokio::runtime::Runtime {
    start(::tokio::runtime::Builder::new_current_thread())
}

#[cfg(feature = "tokio")]
fn start(mut builder: ::tokio::runtime::Builder) -> ::tokio::runtime::Runtime {
    builder.enable_all().build().expect("failed to create a tokio runtime for the process")
}
