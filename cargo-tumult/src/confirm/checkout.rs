//! [`Checkout`]: a copy of a workspace or a project that has a fixed bug again.

use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};
use std::process::Command;

use tumult_journal::atomic_file;
use tumult_runner::search::BugSource;

use super::{Dependencies, manifests};
use crate::error::Error;
use crate::workspace::Workspace;

/// The files that stay as they are today if the others return to a revision, besides the scenario.
const KEPT: [&str; 5] = ["**/tests/**", "**/tumult-regressions/**", "**/Cargo.toml", "**/Cargo.lock", "**/*.md"];

/// The copy. It has its own build directory, because cargo would take its packages for those of the workspace.
#[derive(Debug)]
pub(super) struct Checkout {
    folder: PathBuf,
    /// Makes another command wait until this one has finished with the copy.
    _lock: File,
}

impl Checkout {
    /// The name of its directory.
    pub(super) const FOLDER: &str = "tumult-confirm";

    /// Copies the workspace, and applies the revision, the patch and the versions in this order. `scenario` is the path of the
    /// failure mode's file within the workspace.
    pub(super) fn with_bug(
        workspace: &Workspace,
        dependencies: &Dependencies,
        scenario: &Path,
        bug: &BugSource,
    ) -> Result<Self, Error> {
        let (root, folder) = (workspace.root(), workspace.target_folder().join(Self::FOLDER));
        let failed = |e: io::Error| Error::new(format!("copy the workspace to {}: {e}", folder.display()));
        let checkout = Self::empty(&folder).map_err(failed)?;
        copy(&root, &checkout.source(), workspace).map_err(failed)?;
        checkout.bring_back(bug, &root, scenario, &KEPT)?;
        manifests::adapt(workspace, &checkout.source(), &bug.versions)?;
        dependencies.copy_to(&checkout.target()).map_err(failed)?;
        Ok(checkout)
    }

    /// Locks the directory, and removes an earlier copy.
    pub(super) fn empty(folder: &Path) -> io::Result<Self> {
        let lock = fs::create_dir_all(folder).and_then(|()| File::create(folder.join("lock")))?;
        lock.lock()?;
        let checkout = Self { folder: folder.to_owned(), _lock: lock };
        _ = fs::remove_dir_all(checkout.source());
        Ok(checkout)
    }

    /// Applies the revision and the patch to the copy of `root`. The revision spares the scenario and the `kept` patterns.
    pub(super) fn bring_back(&self, bug: &BugSource, root: &Path, scenario: &Path, kept: &[&str]) -> Result<(), Error> {
        if let Some(revision) = &bug.revision {
            let patch = self.folder.join("revision.patch");
            atomic_file::replace(&patch, &changes_since(root, revision, scenario, kept)?)?;
            self.apply(&patch)?;
        }
        bug.patch.iter().try_for_each(|patch| self.apply(&root.join(scenario).with_file_name(patch)))
    }

    pub(super) fn source(&self) -> PathBuf {
        self.folder.join("source")
    }

    pub(super) fn target(&self) -> PathBuf {
        self.folder.join("target")
    }

    /// Returns the folder of artifacts.
    pub(super) fn out(&self) -> PathBuf {
        self.folder.join("results")
    }

    /// Returns the options with which cargo builds the copy.
    pub(super) fn options(&self) -> Vec<String> {
        vec![
            format!("--manifest-path={}", self.source().join("Cargo.toml").display()),
            format!("--target-dir={}", self.target().display()),
        ]
    }

    /// Reverts a patch with the fix, or else applies one with the bug.
    fn apply(&self, patch: &Path) -> Result<(), Error> {
        let apply = |options: &[&str]| {
            // Within the user's repository, git would skip the paths of the patch.
            let mut command = Command::new("git");
            command
                .current_dir(self.source())
                .env("GIT_CEILING_DIRECTORIES", &self.folder)
                .env_remove("GIT_DIR")
                .env_remove("GIT_WORK_TREE");
            output(command.args(["apply", "--ignore-whitespace"]).args(options).arg(patch))
        };
        let fix = "regenerate it with `git diff --relative` in the workspace root";
        apply(&["--reverse"])
            .or_else(|_| apply(&[]))
            .map(drop)
            .map_err(|why| Error::new(format!("apply {}: {why}; {fix}", patch.display())))
    }
}

/// Returns the patch from a revision to the current files, without the tests.
fn changes_since(root: &Path, revision: &str, scenario: &Path, kept: &[&str]) -> Result<Vec<u8>, Error> {
    let failed = |why: &str| Error::new(format!("restore revision `{revision}`: {why}"));
    let mut command = Command::new("git");
    command.current_dir(root).args(["diff-index", "--binary", "--relative", "--end-of-options", revision, "--", "."]);
    command
        .args(kept.iter().map(|pattern| format!(":(exclude,glob){pattern}")))
        .arg(format!(":(exclude){}", scenario.display()));
    let patch = output(&mut command)
        .map_err(|why| failed(&format!("{why}; correct it, or fetch it if this clone is shallow")))?;
    if patch.is_empty() {
        return Err(failed("it differs only in tests and manifests; use `bug_version` or `bug_patch`"));
    }
    Ok(patch)
}

/// Returns the output of git, or its complaint.
pub(super) fn output(git: &mut Command) -> Result<Vec<u8>, String> {
    let output = git.output().map_err(|e| format!("git did not start ({e})"))?;
    let complaint = || String::from_utf8_lossy(&output.stderr).lines().next().unwrap_or_default().to_owned();
    output.status.success().then(|| output.stdout.clone()).ok_or_else(complaint)
}

/// Copies a folder without repositories and build directories. The files get the current time, so that cargo rebuilds them.
fn copy(from: &Path, to: &Path, workspace: &Workspace) -> io::Result<()> {
    fs::create_dir(to)?;
    for entry in fs::read_dir(from)? {
        let entry = entry?;
        let (old, new) = (entry.path(), to.join(entry.file_name()));
        // A dangling link has nothing to copy.
        let Ok(real) = old.canonicalize() else { continue };
        if entry.file_name() == ".git" || old == workspace.target_folder() || old.join("CACHEDIR.TAG").exists() {
            continue;
        }
        if real.is_file() {
            io::copy(&mut File::open(&real)?, &mut File::create(&new)?)?;
            fs::set_permissions(&new, real.metadata()?.permissions())?;
        } else if entry.file_type()?.is_dir() {
            copy(&old, &new, workspace)?;
        } else {
            #[cfg(unix)]
            std::os::unix::fs::symlink(
                if old.is_symlink() && real.starts_with(workspace.root()) { old.read_link()? } else { real },
                new,
            )?;
        }
    }
    Ok(())
}
