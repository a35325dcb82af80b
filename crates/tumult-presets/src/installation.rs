//! Finds the executable of a server on the real machine.

use std::path::{Path, PathBuf};

/// The ways to find and to install a server.
pub(crate) struct Package {
    pub(crate) program: &'static str,
    /// Returns the folders in which distributions put the program, although `PATH` may lack them.
    pub(crate) folders: fn() -> Vec<PathBuf>,
    /// Completes the sentence "install it with".
    pub(crate) install: &'static str,
}

impl Package {
    /// Returns the executable that the user has chosen, or else the installed one.
    #[track_caller]
    pub(crate) fn find(&self, chosen: Option<&Path>) -> PathBuf {
        tumult_scenario::process::require_executables();
        let Self { program, install, .. } = self;
        let wanted = chosen.unwrap_or(Path::new(program));
        let Some(found) = search(wanted, self.folders) else {
            let reason = if wanted.components().count() > 1 { "there is no such file" } else { "it is not in PATH" };
            panic!(
                "failed to find `{}`: {reason}; install it with {install}, or pass the path of `{program}` to `executable`",
                wanted.display()
            );
        };
        found
    }
}

/// Returns the absolute or relative path `wanted` if it is a file, or looks for that name in `PATH` and then in `folders`.
pub(crate) fn search(wanted: &Path, folders: fn() -> Vec<PathBuf>) -> Option<PathBuf> {
    if wanted.components().count() > 1 {
        return wanted.is_file().then(|| wanted.to_owned());
    }
    #[expect(clippy::disallowed_methods, reason = "it only decides where the program is installed")]
    let path = std::env::var_os("PATH").unwrap_or_default();
    let folders = std::env::split_paths(&path).chain(std::iter::once_with(folders).flatten());
    folders.map(|folder| folder.join(wanted)).find(|file| file.is_file())
}
