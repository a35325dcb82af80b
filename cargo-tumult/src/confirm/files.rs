//! Confirms the failure modes of experiment files, in a copy of their repository.

use std::path::{Path, PathBuf};
use std::process::{Command, ExitCode};
use std::{fs, io};

use tumult_runner::search::BugSource;

use super::checkout::{Checkout, output};
use super::{symptom_in, try_each, variables, variables_with_bug};
use crate::args::Confirm;
use crate::error::Error;
use crate::record::Record;
use crate::summaries::{Since, Summaries};
use crate::{files, workspace};

/// The files that stay as they are today if the others return to a revision, besides the experiment file.
const KEPT: [&str; 1] = ["**/tumult-regressions/**"];

/// Runs the files as they are, and the fixed failure modes again with their bugs.
pub(super) fn confirm(args: &Confirm, first: &Path) -> Result<ExitCode, Error> {
    if !args.packages.is_empty() || !args.features.options().is_empty() {
        return Err(Error::new(
            "confirm an experiment file: packages and features apply to tests; remove these options",
        ));
    }
    let all: Vec<&Path> = [first].into_iter().chain(args.files.iter().map(PathBuf::as_path)).collect();
    let out = workspace::artifacts_of_files();
    let since = Since::now(&out)?;
    files::check(&all, &[])?;
    for file in all {
        if !files::run(file, &variables(&out))? {
            let file = file.display();
            return Err(Error::new(format!(
                "confirm: `{file}` does not pass with the current code; see the output above, and replace `open` by \
                 `fixed` if the bug is gone"
            )));
        }
    }
    let today = Summaries::worst(&out, &[files::PACKAGE.to_owned()], since).read;
    try_each(&today, "`bug_revision` or `bug_patch`", |record, declaration, bug| {
        run_with_bug(args.build.as_deref(), &out, record, Path::new(&declaration.file), bug)
    })
}

/// Runs a file in a copy that has the bug, and returns its symptom.
fn run_with_bug(
    build: Option<&str>,
    out: &Path,
    today: &Record,
    file: &Path,
    bug: &BugSource,
) -> Result<String, Error> {
    let failed = |e: io::Error| Error::new(format!("copy the project of `{}`: {e}", file.display()));
    let (folder, out) = (file.with_file_name(".").canonicalize().map_err(failed)?, out.canonicalize().map_err(failed)?);
    let root = project_root(&folder);
    let scenario =
        folder.strip_prefix(root).expect("the root is an ancestor").join(file.file_name().unwrap_or_default());
    let own = out.with_file_name(Checkout::FOLDER);
    let checkout = Checkout::empty(&own).map_err(failed)?;
    let project = Project { root, copy: &checkout.source(), results: [&out, &own], is_rebuilt: build.is_some() };
    project.copy(Path::new("")).map_err(failed)?;
    checkout.bring_back(bug, root, &scenario, &KEPT)?;
    if let Some(script) = build {
        run_build(script, project.copy)?;
    }
    let since = Since::now(&checkout.out())?;
    files::run(&project.copy.join(scenario), &variables_with_bug(&checkout.out()))?;
    let advice = "choose a version that has the bug, name the project's files by relative paths, and pass `--build` if \
                  they are compiled";
    symptom_in(&checkout.out(), today, since, advice)
}

/// Returns the root of the repository that tracks files of a folder, or else the folder itself.
fn project_root(folder: &Path) -> &Path {
    let git = |arguments: &[&str]| output(Command::new("git").current_dir(folder).args(arguments));
    let root = folder.ancestors().find(|it| it.join(".git").exists());
    root.filter(|root| *root == folder || git(&["check-ignore", "."]).is_err()).unwrap_or(folder)
}

fn run_build(script: &str, copy: &Path) -> Result<(), Error> {
    let mut shell = Command::new("sh");
    // The user's settings could direct cargo to the user's own build.
    shell.envs(["CARGO_TARGET_DIR", "CARGO_BUILD_BUILD_DIR"].map(|name| (name, copy.join("target"))));
    let status = shell.args(["-c", script]).current_dir(copy).stdout(io::stderr()).status();
    let failed = || Error::new(format!("build the code with the bug in {}: see the output above", copy.display()));
    status.is_ok_and(|it| it.success()).then_some(()).ok_or_else(failed)
}

/// The user's files, tracked or not.
struct Project<'a> {
    root: &'a Path,
    copy: &'a Path,
    /// The directories that this command writes.
    results: [&'a Path; 2],
    is_rebuilt: bool,
}

impl Project<'_> {
    /// Copies a folder, whose path is relative to the root.
    fn copy(&self, folder: &Path) -> io::Result<()> {
        fs::create_dir(self.copy.join(folder))?;
        for entry in fs::read_dir(self.root.join(folder))? {
            let path = folder.join(entry?.file_name());
            let (old, new) = (self.root.join(&path), self.copy.join(&path));
            // Build directories are large, and a virtual environment works only in its own place.
            let is_generated = ["CACHEDIR.TAG", "pyvenv.cfg"].iter().any(|mark| old.join(mark).exists());
            match old.canonicalize() {
                _ if path.ends_with(".git") || self.results.contains(&&*old) => {}
                // A build would write through the link.
                _ if is_generated && self.is_rebuilt => {}
                Ok(real) if old.is_symlink() => match real.strip_prefix(self.root) {
                    Ok(within) => link(&folder.iter().map(|_| "..").collect::<PathBuf>().join(".").join(within), &new)?,
                    Err(_) => link(&real, &new)?,
                },
                Ok(real) if is_generated => link(&real, &new)?,
                Ok(real) if real.is_dir() => self.copy(&path)?,
                Ok(real) if real.is_file() => _ = fs::copy(&real, &new)?,
                // Sockets and dangling links have nothing to copy.
                _ => {}
            }
        }
        Ok(())
    }
}

#[cfg(unix)]
fn link(target: &Path, name: &Path) -> io::Result<()> {
    std::os::unix::fs::symlink(target, name)
}

#[cfg(not(unix))]
fn link(_: &Path, _: &Path) -> io::Result<()> {
    Err(io::ErrorKind::Unsupported.into())
}
