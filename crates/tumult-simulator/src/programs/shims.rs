//! Asks version managers, such as pyenv, asdf and mise, for the programs behind their shims.
//!
//! A shim cannot run in the simulation, which lacks the user's settings and the installed versions.

use std::fs;
use std::io;
use std::path::{Path, PathBuf};
use std::process::{Command, Output};

/// The owner of a folder such as `~/.pyenv/shims`.
pub(super) struct Manager<'a> {
    root: &'a Path,
    name: &'a str,
}

impl<'a> Manager<'a> {
    pub(super) fn of(folder: &'a Path) -> Option<Self> {
        let root = folder.parent().filter(|_| folder.ends_with("shims"))?;
        Some(Self { root, name: root.file_name()?.to_str()?.trim_start_matches('.') })
    }

    /// Returns the program that a shim starts in `directory`, or the shim itself if no known manager answers.
    pub(super) fn program_behind(&self, shim: &Path, directory: &Path) -> Result<PathBuf, String> {
        let program = shim.file_name().unwrap_or_default().to_string_lossy();
        let Ok(output) = self.run(&["which", &program], directory) else { return Ok(shim.to_owned()) };
        if !output.status.success() && self.is_known() {
            let said = String::from_utf8_lossy(if output.stderr.is_empty() { &output.stdout } else { &output.stderr });
            return Err(format!(
                "cannot find the program behind the shim `{}`: {}; select a version that has it, or write its path",
                shim.display(),
                said.lines().next().unwrap_or("its version manager has failed"),
            ));
        }
        let answer = PathBuf::from(String::from_utf8_lossy(&output.stdout).trim_end());
        Ok(if answer.is_file() { answer } else { shim.to_owned() })
    }

    /// Returns the folders with the programs of the versions that are selected in `directory`.
    pub(super) fn folders(&self, directory: &Path, cache: Option<&Path>) -> Option<Vec<PathBuf>> {
        // A manager can take longer to answer than a test takes to run.
        let key = tumult_base::stable_hash(format!("{}:{}", self.root.display(), directory.display()).as_bytes());
        let file = cache.map(|folder| folder.join(format!("shims-{key:016x}.json")));
        if let Some(known) = file.as_ref().and_then(|file| serde_json::from_slice(&fs::read(file).ok()?).ok()) {
            return known;
        }
        let folders = self.ask_for_folders(directory);
        if let Some((file, json)) = file.zip(serde_json::to_vec(&folders).ok()) {
            // If the file is missing or incomplete, the next test asks again.
            _ = fs::write(file, json);
        }
        folders
    }

    fn ask_for_folders(&self, directory: &Path) -> Option<Vec<PathBuf>> {
        let ask = |arguments: &[&str]| {
            String::from_utf8(self.run(arguments, directory).ok().filter(|it| it.status.success())?.stdout).ok()
        };
        let bin = |prefix: &str| Path::new(prefix.trim_end()).join("bin");
        let mut folders: Vec<PathBuf> = match self.name {
            "mise" => ask(&["bin-paths"])?.lines().map(PathBuf::from).collect(),
            "asdf" => ask(&["plugin", "list"])?.lines().filter_map(|tool| Some(bin(&ask(&["where", tool])?))).collect(),
            _ if self.is_known() => ask(&["prefix"])?.split(':').map(bin).collect(),
            _ => return None,
        };
        // The version `system` is further back in `PATH` already.
        folders.retain(|folder| folder.is_dir() && !super::is_standard(folder));
        Some(folders)
    }

    /// Returns whether it is mise, asdf, or one of the family of rbenv and pyenv. Their plugins have shims too.
    fn is_known(&self) -> bool {
        matches!(self.name, "mise" | "asdf") || self.name.ends_with("env") && self.root.join("versions").is_dir()
    }

    fn run(&self, arguments: &[&str], directory: &Path) -> io::Result<Output> {
        let own = self.root.join("bin").join(self.name);
        let program = if own.is_file() { own } else { self.name.into() };
        Command::new(program).args(arguments).current_dir(directory).output()
    }
}
