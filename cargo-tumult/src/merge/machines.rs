//! Finds the folders of the machines and reads their results.

use std::collections::BTreeSet;
use std::fs;
use std::io;
use std::path::{Path, PathBuf};

use crate::error::Error;
use crate::record::Record;
use crate::summaries::{Since, Summaries};
use crate::unfinished::Unfinished;

/// The results of one machine.
#[derive(Debug, Default)]
pub(crate) struct Machine {
    /// The name of its folder.
    pub(super) name: String,
    pub(super) folder: PathBuf,
    pub(super) records: Vec<Record>,
    /// An error message for each summary that could not be read, and for a command that did not finish.
    pub(super) damaged: Vec<String>,
}

impl Machine {
    fn read(folder: &Path) -> Self {
        let name_of = |path: PathBuf| Some(path.file_name()?.to_str()?.to_owned());
        let packages: Vec<String> = subfolders(folder).into_iter().flatten().filter_map(name_of).collect();
        let Summaries { read: records, skipped: mut damaged, .. } = Summaries::worst(folder, &packages, Since::EVER);
        damaged.extend(Unfinished::message(folder));
        let whole = folder.canonicalize().unwrap_or_else(|_| folder.to_owned());
        let name = whole.file_name().unwrap_or_default().to_string_lossy().into_owned();
        Self { name, folder: folder.to_owned(), records, damaged }
    }

    fn is_empty(&self) -> bool {
        self.records.is_empty() && self.damaged.is_empty()
    }
}

/// Reads the results of all machines. A folder contains either the packages of one machine, or a folder for each machine.
/// Also returns a message for each folder without results.
///
/// # Errors
/// Fails if no folder has results.
pub(super) fn read(folders: &[PathBuf]) -> Result<(Vec<Machine>, Vec<String>), Error> {
    let (mut all, mut errors) = (vec![], vec![]);
    for folder in folders {
        match in_folder(folder) {
            Ok(found) => all.extend(found),
            Err(error) => errors.push(error),
        }
    }
    if all.is_empty() {
        return Err(errors.into_iter().next().expect("the command requires a folder"));
    }
    // A folder may be named twice, as in `merge machines machines/1`.
    let mut folders = BTreeSet::new();
    all.retain(|machine| folders.insert(machine.folder.canonicalize().unwrap_or_else(|_| machine.folder.clone())));
    let mut names = BTreeSet::new();
    for machine in &mut all {
        // `a/tumult` and `b/tumult` are different machines.
        if !names.insert(machine.name.clone()) {
            machine.name = machine.folder.display().to_string();
        }
    }
    errors.extend(all.extract_if(.., |machine| machine.is_empty()).map(|empty| {
        Error::new(format!(
            "find the results of the machine `{}`: its directory has none, so its shard is missing; rerun its job, \
             or delete the directory",
            empty.name
        ))
    }));
    Ok((all, errors.iter().map(ToString::to_string).collect()))
}

/// Returns the machines in a folder, of which at least one has results.
fn in_folder(folder: &Path) -> Result<Vec<Machine>, Error> {
    let below = subfolders(folder).map_err(|e| Error::new(format!("read {}: {e}", folder.display())))?;
    let own = Machine::read(folder);
    let found = if own.is_empty() { below.iter().map(|path| Machine::read(path)).collect() } else { vec![own] };
    if found.iter().all(Machine::is_empty) {
        return Err(Error::new(format!(
            "find test results in {}: expected a machine's `target/tumult` directory, or a directory with several of \
             them",
            folder.display()
        )));
    }
    Ok(found)
}

fn subfolders(folder: &Path) -> io::Result<Vec<PathBuf>> {
    let mut all: Vec<PathBuf> = fs::read_dir(folder)?.flatten().map(|entry| entry.path()).collect();
    all.retain(|path| path.is_dir());
    all.sort();
    Ok(all)
}
