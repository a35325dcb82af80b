//! Finds an executable and the real files that it needs, and starts its incarnations.

use std::io;
use std::os::unix::ffi::OsStrExt as _;
use std::os::unix::fs::PermissionsExt as _;
use std::path::{Component, Path, PathBuf};
use std::process::ExitStatus;
use std::rc::Rc;

use tumult_base::{Error, Kind};
use tumult_interpose::outside;
use tumult_linux::remote::{self, Proxy};
use tumult_runtime::runtime::BoxFuture;

use crate::elf::Elf;
use crate::process::Process;
use crate::thread::Thread;
use crate::{Invocation, confinement, loader};

/// The real paths in which dynamic linkers look for libraries.
const LIBRARIES: [&str; 7] =
    ["/etc/ld.so.cache", "/etc/ld-musl-x86_64.path", "/lib", "/lib64", "/usr/lib", "/usr/lib64", "/usr/local/lib"];

/// Maximum length of the arguments and the environment together, in bytes: a quarter of the stack, as on Linux.
const INPUTS_LEN_MAX: usize = loader::STACK_LEN / 4;

/// An executable that was found, and can be started any number of times.
#[derive(Debug)]
pub struct Executable(Rc<Program>);

/// The facts that all incarnations of an executable share.
#[derive(Debug)]
pub(crate) struct Program {
    pub(crate) invocation: Invocation,
    /// The absolute real path, without links.
    pub(crate) path: String,
    pub(crate) elf: Elf,
    /// The dynamic linker, unless the executable is static.
    pub(crate) linker: Option<Elf>,
    /// The real files and folders that the program can read.
    pub(crate) readable: Vec<PathBuf>,
}

impl Executable {
    /// Finds the executable, and checks it and its inputs.
    ///
    /// # Errors
    /// Says why it cannot run.
    pub fn find(invocation: Invocation) -> Result<Self, Error> {
        let name = invocation.program.display().to_string();
        let program = outside(|| Program::find(invocation));
        program
            .map(|program| Self(Rc::new(program)))
            .map_err(|why| Error::new(Kind::Config, format!("run `{name}`: {why}")))
    }

    /// Returns the real path of the executable.
    pub fn path(&self) -> &str {
        &self.0.path
    }

    /// Starts an incarnation of the current process, and returns the future of its main task. Dropping the future kills the
    /// real process. `finished` gets the exit status, unless a fault kills the incarnation.
    ///
    /// # Errors
    /// Says why the real process cannot be started or traced.
    pub fn start(&self, finished: Rc<dyn Fn(ExitStatus)>) -> Result<BoxFuture, Error> {
        let program = Rc::clone(&self.0);
        crate::real_files::note_use(&program.path);
        let tracee = outside(|| confinement::start(&program.path));
        let tracee = tracee.map_err(|why| Error::new(Kind::Environment, format!("run `{}`: {why}", program.path)))?;
        let process = Rc::new(Process::new(program, tracee, finished));
        let guard = KillOnDrop(Rc::clone(&process));
        let main = move |proxy: Proxy| match loader::load(&process, &proxy) {
            Ok(context) => Thread::new(process, proxy, context).run(),
            Err(error) => proxy.fail(format!("failed to load `{}`: {error}", process.program.path)),
        };
        let main = remote::start(Rc::clone(&guard.0) as _, &self.0.invocation.environment, Box::new(main))?;
        Ok(Box::pin(async move {
            let _guard = guard;
            main.await;
        }))
    }
}

/// Ends the real process with its incarnation. The proxies keep their references forever, as their stacks never unwind.
struct KillOnDrop(Rc<Process>);

impl Drop for KillOnDrop {
    fn drop(&mut self) {
        outside(|| self.0.tracee.kill());
    }
}

impl Program {
    fn find(invocation: Invocation) -> Result<Self, String> {
        check_inputs(&invocation)?;
        let found = search(Path::new(&invocation.program))?;
        let path = found.to_str().ok_or("its path is not UTF-8; move it")?.to_owned();
        let elf = Elf::open(&found).map_err(|error| error.to_string())?;
        let open_linker = |path: &Path| {
            Elf::open(path).map_err(|error| {
                format!("cannot read its dynamic linker `{}`: {error}; install its C library", path.display())
            })
        };
        let linker = elf.linker.as_deref().map(open_linker).transpose()?;

        let origin = path.rsplit_once('/').map_or("", |(folder, _)| folder);
        let own = elf.library_path.replace("${ORIGIN}", origin).replace("$ORIGIN", origin);
        let own = own.split(':').filter(|folder| folder.starts_with('/'));
        let mut readable: Vec<_> = LIBRARIES.into_iter().chain(own).map(|path| without_dots(Path::new(path))).collect();
        for real in &invocation.read_only {
            let absolute = real.metadata().and_then(|_| std::path::absolute(real));
            let absolute = absolute.map_err(|error| {
                format!("cannot read `{}`: {error}; pass an existing path to `read_only`", real.display())
            })?;
            readable.push(without_dots(&absolute));
        }
        readable.push(found);
        Ok(Self { invocation, path, elf, linker, readable })
    }
}

/// Checks that the arguments and the environment can be passed as C strings.
fn check_inputs(invocation: &Invocation) -> Result<(), String> {
    let names = invocation.environment.iter().map(|(name, _)| name);
    if let Some(name) = names.clone().find(|name| name.is_empty() || name.contains('=')) {
        return Err(format!("invalid name `{name}` of an environment variable: expected a word without `=`"));
    }
    let texts = names.chain(invocation.environment.iter().map(|(_, value)| value)).chain(&invocation.directory);
    let mut len = 0;
    for text in invocation.arguments.iter().map(|text| text.as_bytes()).chain(texts.map(String::as_bytes)) {
        if text.contains(&0) {
            return Err(format!("`{}` contains a zero byte; remove it", text.escape_ascii()));
        }
        len += text.len() + 1 + size_of::<usize>();
    }
    if len > INPUTS_LEN_MAX {
        return Err(format!("its arguments and environment exceed {INPUTS_LEN_MAX} bytes; pass the data in a file"));
    }
    Ok(())
}

/// Returns the real file that a shell would run for `program`.
fn search(program: &Path) -> Result<PathBuf, String> {
    let is_executable =
        |path: &PathBuf| path.metadata().is_ok_and(|m| m.is_file() && m.permissions().mode() & 0o111 != 0);
    let unreadable = |error: io::Error| format!("{error}; build or install it, or correct the path");
    if program.as_os_str().as_bytes().contains(&b'/') {
        let path = program.canonicalize().map_err(unreadable)?;
        return Some(path)
            .filter(is_executable)
            .ok_or_else(|| "it is no executable file; check its permissions".into());
    }
    #[expect(clippy::disallowed_methods, reason = "it only decides where the executable is installed")]
    let folders = std::env::var_os("PATH").unwrap_or_default();
    let found = std::env::split_paths(&folders).map(|folder| folder.join(program)).find(is_executable);
    found
        .ok_or("no folder of PATH has this executable; install it, or pass its path")?
        .canonicalize()
        .map_err(unreadable)
}

/// Removes `.` and `..` from an absolute path, as the simulation does with the paths that a program opens.
fn without_dots(path: &Path) -> PathBuf {
    let mut plain = PathBuf::new();
    for name in path.components() {
        if name == Component::ParentDir {
            plain.pop();
        } else {
            plain.push(name);
        }
    }
    plain
}
