//! The programs that a test finds under `cargo test`: the toolchain, cargo's home, and the folders of the user's `PATH`.
//!
//! *Must never* make cargo's credentials readable.

use std::env;
use std::path::{Path, PathBuf};

use super::cargo_config;
use crate::programs::{self, STANDARD, is_standard};

/// The parts of cargo's home that a build reads.
const OF_HOME: [&str; 3] = ["bin", "git", "registry"];
/// The beginnings of the variables without which a test's own cargo would build everything again.
const OF_BUILDS: [&str; 5] = ["CARGO_TARGET_DIR", "CARGO_BUILD_", "CARGO_PROFILE_", "CARGO_INCREMENTAL", "RUSTFLAGS"];

/// The real paths that a test can read, and the variables that lead to them.
#[derive(Debug, Default)]
pub(super) struct Tools {
    pub(super) readable: Vec<PathBuf>,
    pub(super) variables: Vec<(String, String)>,
}

impl Tools {
    /// Finds the tools that belong to this executable of cargo, for a test in `directory`. Tests share the `cache`.
    pub(super) fn beside(cargo: &Path, directory: &Path, cache: Option<&Path>) -> Self {
        let (home, own) = (cargo_config::home().unwrap_or_default(), cargo.parent());
        let is_safe = |path: &PathBuf| {
            let real_home = home.canonicalize().unwrap_or_default();
            path.is_absolute() && path.canonicalize().is_ok_and(|real| !real_home.starts_with(real))
        };
        let toolchain = own.and_then(Path::parent).filter(|folder| folder.join("lib/rustlib").is_dir());
        let with_shims = programs::users_path();
        let of_user = programs::without_shims(&with_shims, directory, cache);
        // Next to a folder such as `~/.local/bin` is the user's own data, which a test does not get.
        let needs = |folder: &PathBuf| {
            if with_shims.contains(folder) { programs::packages_around(folder) } else { programs::installation(folder) }
        };
        let needed: Vec<PathBuf> = of_user.iter().flat_map(needs).collect();
        // The proxies of rustup would need its settings.
        let first = own.filter(|own| !is_standard(own)).map(Path::to_owned);
        let folders: Vec<PathBuf> = first.into_iter().chain(of_user).filter(is_safe).collect();
        let configs = cargo_config::files().into_iter().filter(|file| !cargo_config::has_credentials(file));
        let others =
            toolchain.map(Path::to_owned).into_iter().chain(OF_HOME.map(|name| home.join(name))).chain(configs);
        let variables = [
            ("PATH", search_path(&folders)),
            ("CARGO_HOME", home.display().to_string()),
            ("CARGO_NET_OFFLINE", "true".into()),
        ];
        let of_builds = variables_of_shell().filter(|(name, _)| OF_BUILDS.iter().any(|start| name.starts_with(start)));
        Self {
            readable: others.chain(needed).filter(is_safe).chain(folders).collect(),
            variables: variables.map(|(name, value)| (name.to_owned(), value)).into_iter().chain(of_builds).collect(),
        }
    }
}

/// Returns the variables of this process that are text.
pub(super) fn variables_of_shell() -> impl Iterator<Item = (String, String)> {
    env::vars_os().filter_map(|(name, value)| name.into_string().ok().zip(value.into_string().ok()))
}

/// Returns a `PATH` that finds the same programs as these folders. The standard ones come as early as possible: each folder in
/// which a search fails is an event of the run, and a token should replay in another shell.
fn search_path(folders: &[PathBuf]) -> String {
    let before = folders.iter().position(|folder| folder == Path::new("/usr/bin")).unwrap_or(folders.len());
    let hides_standard = |folder: &PathBuf| {
        let mut names = folder.read_dir().into_iter().flatten().flatten().map(|entry| entry.file_name());
        let is_of_system = is_standard(folder) || folder.ends_with("sbin");
        !is_of_system && names.any(|name| STANDARD.iter().any(|it| Path::new(it).join(&name).exists()))
    };
    let (early, late) = folders.split_at(folders[..before].iter().rposition(hides_standard).map_or(0, |last| last + 1));
    let mut all: Vec<&str> = vec![];
    for folder in
        early.iter().filter_map(|it| it.to_str()).chain(STANDARD).chain(late.iter().filter_map(|it| it.to_str()))
    {
        if !all.contains(&folder) {
            all.push(folder);
        }
    }
    all.join(":")
}
