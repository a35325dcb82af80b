//! [`ProcessFunction`]: the trait of everything that a process can run, and native process functions.

use std::path::PathBuf;
use std::pin::Pin;
use std::rc::Rc;

use super::Readiness;
use super::program::ErrorOf;
use tumult_runtime::runtime::{BoxFuture, Factory};

/// A simulated path, and the source of the file or folder that is created there.
pub(crate) type InitialFile = (String, FileSource);

/// The content with which a file or folder of a simulated disk begins.
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum FileSource {
    /// An empty directory.
    Directory,
    /// A real file or folder.
    Real(PathBuf),
    /// A file with these bytes.
    Bytes(Vec<u8>),
}

/// Marks process functions that can be called again after a restart: closures and [`Program`](super::Program)s.
#[derive(Debug)]
pub enum Restarts {}

/// Marks process functions that run only once: futures.
#[derive(Debug)]
pub enum RunsOnce {}

/// A function that a process runs: any async closure, with any output, or an unmodified program.
///
/// An output that is an `Err` fails the run, which reports the process and the error.
#[diagnostic::on_unimplemented(
    message = "`{Self}` is not a process function",
    label = "expected a closure that can be called at each restart, such as `|| async {{ … }}`",
    note = "if this closure consumes a captured value, clone it in each call: `move || serve(name.clone())`",
    note = "if this is a future, pass a closure that returns it",
    note = "for code that uses tokio, write `tumult_sim::process::tokio(|| async {{ … }})` (feature `tokio`)",
    note = "for a plain function that uses threads or blocking calls, write `tumult_sim::process::program(main)`"
)]
pub trait ProcessFunction<T, Kind = Restarts>: 'static {
    /// Returns whether this is an unmodified program. It may keep state in statics or end its operating system process,
    /// so a search runs it in a separate one.
    #[doc(hidden)]
    fn is_hosted(&self) -> bool {
        false
    }

    /// Returns the function that prints an output that is an `Err`, if the type of the output is known to allow that.
    #[doc(hidden)]
    fn error_of(&self) -> Option<ErrorOf> {
        None
    }

    /// Returns the files and directories with which the disk of the process begins.
    #[doc(hidden)]
    fn files(&self) -> &[InitialFile] {
        &[]
    }

    /// Returns the commands that prepare the disk of the process.
    #[cfg(feature = "executables")]
    #[doc(hidden)]
    fn preparation(&self) -> &[super::Command] {
        &[]
    }

    /// Returns the function if it is a command, which may have an image.
    #[cfg(feature = "executables")]
    #[doc(hidden)]
    fn as_command(&self) -> Option<&super::Command> {
        None
    }

    /// Returns the conditions with which the process says that it is ready.
    #[doc(hidden)]
    fn readiness(&self) -> Option<Readiness> {
        None
    }

    /// Returns the function that starts an incarnation. `finished` receives the output of each incarnation.
    #[doc(hidden)]
    fn into_factory(self, finished: impl Fn(T) + 'static) -> Rc<dyn Fn() -> Pin<Box<dyn Future<Output = ()>>>>;
}

// Without this attribute, the compiler reports that a future is not an `AsyncFn`, and not the message of the trait.
#[diagnostic::do_not_recommend]
impl<F, T> ProcessFunction<T> for F
where
    F: AsyncFn() -> T + 'static,
    T: 'static,
{
    fn into_factory(self, finished: impl Fn(T) + 'static) -> Factory {
        let shared = Rc::new((self, finished));
        Rc::new(move || -> BoxFuture {
            let shared = Rc::clone(&shared);
            Box::pin(async move {
                let output = shared.0().await;
                shared.1(output);
            })
        })
    }
}

impl<F> ProcessFunction<F::Output, RunsOnce> for F
where
    F: Future + 'static,
{
    fn into_factory(self, finished: impl Fn(F::Output) + 'static) -> Factory {
        let once = super::once(move || async move { finished(self.await) });
        Rc::new(move || -> BoxFuture { Box::pin(once()) })
    }
}
