//! Finds programs on the real machine, for experiment files, `test`, `exec` and `crash`. `shims` asks version managers,
//! `cargo` builds the binaries of a crate, and `code` finds the scripts in their arguments.

pub(crate) mod cargo;
pub(crate) mod code;
mod shims;

use std::fs::File;
use std::io::{self, Read as _};
use std::path::{Path, PathBuf};

use tumult_executables::installed_with;
use tumult_sim::process::Command;

use shims::Manager;

/// The `PATH` of each simulated machine.
pub(crate) const STANDARD: [&str; 3] = ["/usr/local/bin", "/usr/bin", "/bin"];
const PACKAGES: &str = "node_modules";
/// The number of bytes in which Linux looks for the `#!` line.
const HEAD_LEN: u64 = 256;

/// Returns the absolute path of the program that the user's shell would run in `directory`.
pub(crate) fn find(name: &Path, directory: &Path) -> Result<PathBuf, String> {
    let found = if name.to_string_lossy().contains('/') {
        directory.join(name)
    } else {
        let mut candidates = users_path().into_iter().map(|folder| folder.join(name));
        candidates.find(|path| is_executable(path)).ok_or_else(|| not_in_path(name, directory))?
    };
    let real = match found.parent().and_then(Manager::of) {
        Some(manager) => manager.program_behind(&found, directory)?,
        None => found,
    };
    absolute(&real)
        .map_err(|error| format!("cannot use `{}`: {error}; build or install it, or correct the path", real.display()))
}

/// The parts of the real machine that a program needs, besides those that each executable gets.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(crate) struct Needs {
    pub(crate) readable: Vec<PathBuf>,
    /// The `PATH` in which `#!/usr/bin/env` finds the interpreter, if the standard one does not do.
    pub(crate) path: Option<String>,
}

impl Needs {
    /// Returns the needs of a program that [`find`] has returned.
    pub(crate) fn of(program: &Path, directory: &Path) -> Self {
        let mut readable = packages_around(program);
        // pnpm writes shell scripts that start Node.
        let is_wrapper = program.parent().is_some_and(|folder| folder.ends_with("node_modules/.bin"));
        let node = || is_wrapper.then(|| find(Path::new("node"), directory).ok())?;
        let interpreter = users_interpreter(program, directory).or_else(node);
        let folder = interpreter.as_deref().and_then(Path::parent).filter(|folder| !is_standard(folder));
        readable.extend(folder.into_iter().flat_map(installation));
        Self { readable, path: folder.map(|folder| format!("{}:{}", folder.display(), STANDARD.join(":"))) }
    }

    /// Leaves out the paths in a folder that the machine has already.
    pub(crate) fn omit_below(&mut self, folder: &Path) {
        self.readable.retain(|path| !path.starts_with(folder));
    }

    /// Gives a command these needs. A later `PATH` replaces this one.
    pub(crate) fn apply(&self, command: Command) -> Command {
        self.readable.iter().fold(command, Command::read_only).envs(self.path.iter().map(|path| ("PATH", path)))
    }
}

/// Returns the interpreter of a script in the user's `PATH`, unless the one in the standard `PATH` will do.
pub(crate) fn users_interpreter(script: &Path, directory: &Path) -> Option<PathBuf> {
    let is_in_system = |name: &Path| STANDARD.iter().any(|folder| Path::new(folder).join(name).exists());
    // Packages are built for the interpreter that has installed them.
    let name = interpreter_name(script).filter(|name| !packages_around(script).is_empty() || !is_in_system(name))?;
    find(&name, directory).ok()
}

/// Returns the folders of the `PATH` of this process.
pub(crate) fn users_path() -> Vec<PathBuf> {
    std::env::split_paths(&std::env::var_os("PATH").unwrap_or_default()).collect()
}

/// Replaces each folder of shims by the folders of the programs that they start in `directory`. The answers of version
/// managers are kept in the folder `cache`.
pub(crate) fn without_shims(folders: &[PathBuf], directory: &Path, cache: Option<&Path>) -> Vec<PathBuf> {
    let behind = |folder: &Path| Manager::of(folder)?.folders(directory, cache);
    folders.iter().flat_map(|folder| behind(folder).unwrap_or_else(|| vec![folder.clone()])).collect()
}

/// Returns a folder of programs, and the existing paths that these programs need.
pub(crate) fn installation(folder: &Path) -> Vec<PathBuf> {
    let mut paths = [installed_with(folder), packages_around(folder), vec![folder.to_owned()]].concat();
    paths.retain(|path| path.exists());
    paths
}

/// Returns the folders in which Node looks for the packages of `path`, if `path` belongs to a package itself.
pub(crate) fn packages_around(path: &Path) -> Vec<PathBuf> {
    if !path.iter().any(|part| part == PACKAGES) {
        return vec![];
    }
    path.ancestors().map(|folder| folder.join(PACKAGES)).filter(|folder| folder.is_dir()).collect()
}

pub(crate) fn is_standard(folder: &Path) -> bool {
    STANDARD.iter().any(|it| folder == Path::new(it))
}

/// Returns the absolute form of an existing path. A link at its end stays, because some programs act by their name.
pub(crate) fn absolute(path: &Path) -> io::Result<PathBuf> {
    path.metadata()?;
    match path.parent().zip(path.file_name()) {
        Some((folder, name)) => Ok(Path::new(".").join(folder).canonicalize()?.join(name)),
        None => path.canonicalize(),
    }
}

fn not_in_path(name: &Path, directory: &Path) -> String {
    let nearby = [".", "node_modules/.bin", ".venv/bin", "venv/bin"].map(|folder| Path::new(folder).join(name));
    let nearby = nearby.iter().find(|path| is_executable(&directory.join(path)));
    let fix =
        nearby.map_or_else(|| "install it, or write its path".into(), |path| format!("write `{}`", path.display()));
    format!("cannot find the program `{}` in PATH; {fix}", name.display())
}

#[cfg(unix)]
fn is_executable(path: &Path) -> bool {
    use std::os::unix::fs::PermissionsExt as _;
    path.metadata().is_ok_and(|it| it.is_file() && it.permissions().mode() & 0o111 != 0)
}

#[cfg(not(unix))]
fn is_executable(path: &Path) -> bool {
    path.is_file()
}

/// Returns the name of the interpreter that a script looks for in `PATH`.
fn interpreter_name(script: &Path) -> Option<PathBuf> {
    let mut head = vec![];
    File::open(is_executable(script).then_some(script)?).ok()?.take(HEAD_LEN).read_to_end(&mut head).ok()?;
    let head = String::from_utf8_lossy(&head);
    let mut words = head.strip_prefix("#!")?.lines().next()?.split_whitespace();
    words.next().filter(|first| first.ends_with("/env"))?;
    words.find(|word| !word.starts_with('-') && !word.contains('=')).map(PathBuf::from)
}
