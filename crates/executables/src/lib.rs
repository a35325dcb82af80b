//! Linux executables as processes of a simulation.
//!
//! Each process is one real process under ptrace, whose seccomp filter stops it at each system call. The call is never
//! executed: a proxy thread passes it to the handlers of `tumult_linux`. Only one thread of a simulation runs at a time, so
//! the real process has a single real thread, and a thread of the program is a set of saved registers.
//!
//! - `platform`: all that needs x86-64 Linux; `unsupported.rs` replaces it elsewhere
//! - `real_files`: the real files that a preparation has used, for its cache
//!
//! This crate is a part of [tumult-sim](https://docs.rs/tumult-sim), and has no stable interface of its own.

use std::ffi::OsString;
use std::path::{Path, PathBuf};

#[cfg_attr(not(all(answers_libc, target_arch = "x86_64")), path = "unsupported.rs")]
mod platform;
pub mod real_files;

// Within this crate, it also provides the modules of the platform.
pub use platform::*;

/// Whether this build can run executables.
pub const IS_AVAILABLE: bool = cfg!(all(answers_libc, target_arch = "x86_64"));

/// The folders of an installation, next to the `bin` or `sbin` with its executables.
const INSTALLED: [&str; 6] = ["bin", "sbin", "lib", "lib64", "libexec", "share"];

/// Returns the folders of the installation that `folder` belongs to, if it is a `bin` or `sbin`. They need not exist.
pub fn installed_with(folder: &Path) -> Vec<PathBuf> {
    let prefix = folder.parent().filter(|_| folder.ends_with("bin") || folder.ends_with("sbin"));
    let of = |prefix: &Path| INSTALLED.map(|name| prefix.join(name)).into_iter().chain(python_environment(prefix));
    prefix.into_iter().flat_map(of).collect()
}

/// Returns the settings of a virtual environment of Python, and the installation that its interpreter links to.
fn python_environment(prefix: &Path) -> Vec<PathBuf> {
    let settings = prefix.join("pyvenv.cfg");
    let Ok(text) = std::fs::read_to_string(&settings) else { return vec![] };
    let home = text.lines().find_map(|line| Path::new(line.strip_prefix("home = ")?).parent());
    let bases = home.into_iter().flat_map(|home| home.canonicalize().into_iter().chain([home.to_owned()]));
    bases.flat_map(|base| INSTALLED.map(|name| base.join(name))).chain([settings]).collect()
}

/// An executable and its inputs, as a test declares them.
#[derive(Clone, Debug, Default)]
pub struct Invocation {
    /// A real path, or a name to look for in the real `PATH`.
    pub program: OsString,
    /// The other arguments.
    pub arguments: Vec<OsString>,
    /// The variables that the process has besides the fixed ones.
    pub environment: Vec<(String, String)>,
    /// The working directory on the simulated disk.
    pub directory: Option<String>,
    /// Real files and directories that the process can read, besides its libraries.
    pub read_only: Vec<PathBuf>,
    /// The name or the ID of the user, if it is not the default one.
    pub user: Option<String>,
    /// Whether `cpuid` describes a fixed processor.
    pub has_fixed_cpuid: bool,
    /// The account, if the machine runs a container image. The program is then a file of that image, the environment is
    /// complete, and `user` and `read_only` do not count.
    pub in_image: Option<Account>,
}

impl Invocation {
    /// Returns the absolute forms of the paths in `read_only`.
    ///
    /// # Errors
    /// Returns a message if one of them does not exist.
    pub fn absolute_read_only(&self) -> Result<Vec<PathBuf>, String> {
        let absolute = |real: &PathBuf| {
            real.metadata().and_then(|_| std::path::absolute(real)).map_err(|error| {
                format!("cannot read `{}`: {error}; pass an existing path to `read_only`", real.display())
            })
        };
        self.read_only.iter().map(absolute).collect()
    }
}

/// The IDs with which a process of a container image starts.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Account {
    /// The user and its group.
    pub owner: (u32, u32),
    /// Its supplementary groups.
    pub groups: Vec<u32>,
}
