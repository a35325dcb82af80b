//! [`Known`]: the findings that a team has kept or accepted, in a file beside the pins of their test.
//!
//! *Must never* hide a finding by an entry that it has not understood, or whose failure mode is no longer open.

use std::cell::LazyCell;
use std::fs;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::{FaultClass, Key, Standing, Stop, modes};
use crate::search::artifacts::shown;
use crate::search::former_names::was_listed_as;
use crate::search::pins::file_name;
use crate::search::subject::Subject;
use tumult_base::{Error, Kind};
use tumult_journal::input::{self, Limit};
use tumult_journal::{Lock, atomic_file};
use tumult_scenario::defect::Defect;

/// The version of the file's format. An entry of version 1 has no `defect` and no `class`, and stays valid.
const VERSION: u32 = 2;
/// The end of the file's name.
pub(in crate::search) const EXTENSION: &str = "findings.json";

/// The known findings of one test.
#[derive(Clone, Debug, Default)]
pub struct Known {
    path: PathBuf,
    entries: Vec<Entry>,
    /// The entries whose failure modes are fixed or gone.
    lapsed: Vec<Entry>,
    /// For a failure mode, the entries of the test from which it was kept.
    inherited: Vec<Entry>,
}

#[derive(Deserialize)]
#[serde(expecting = "an object with `version` and `findings`")]
struct Version {
    version: Option<u64>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `version` and `findings`")]
struct Stored {
    version: u32,
    findings: Vec<Entry>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields, expecting = "an object with `symptom`, `stop`, and `open` or `accepted`")]
struct Entry {
    symptom: String,
    #[serde(skip_serializing_if = "Option::is_none")]
    defect: Option<Defect>,
    #[serde(skip_serializing_if = "Option::is_none")]
    work: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    class: Option<FaultClass>,
    stop: Stop,
    #[serde(skip_serializing_if = "Option::is_none")]
    open: Option<String>,
    #[serde(skip_serializing_if = "Option::is_none")]
    accepted: Option<String>,
}

impl Entry {
    fn of(key: &Key) -> Self {
        let Key { symptom, defect, work, class, stop } = key.clone();
        Self { symptom, defect, work, class, stop, open: None, accepted: None }
    }

    fn key(&self) -> Key {
        let Self { symptom, defect, work, class, stop, .. } = self.clone();
        Key { symptom, defect, work, class, stop }
    }

    fn hides(&self, key: &Key) -> bool {
        let own = self.key();
        own.covers(key) && !own.is_much_smaller_than(key) || own.stop <= key.stop && was_listed_as(key, &own.symptom)
    }

    /// Returns `None` if the entry is invalid.
    fn standing(&self) -> Option<Standing> {
        match (&self.open, &self.accepted) {
            (Some(id), None) if modes::number(id).is_some() => Some(Standing::Open(id.clone())),
            (None, Some(reason)) if !reason.trim().is_empty() => Some(Standing::Accepted(reason.clone())),
            _ => None,
        }
    }
}

impl Known {
    /// Reads the known findings of a test from the `folder` of its pins.
    ///
    /// # Errors
    /// Returns an error with the path if the file exists, but cannot be read.
    pub fn read(folder: &Path, test: &str) -> Result<Self, Error> {
        Self::read_file(folder.join(file_name(test)).with_extension(EXTENSION))
    }

    fn read_file(path: PathBuf) -> Result<Self, Error> {
        let entries = match input::read_optional(&path, Limit::FINDINGS) {
            Ok(text) => text.map_or(Ok(vec![]), |text| parse(&text)),
            Err(e) => Err(e.to_string()),
        };
        let error = |why: String| Error::new(Kind::Io, format!("read the known findings in `{}`: {why}", shown(&path)));
        Ok(Self { entries: entries.map_err(error)?, path, ..Self::default() })
    }

    /// Does the same for a search, for which a kept finding is known only while its failure mode is open.
    pub(in crate::search) fn in_force(folder: &Path, subject: &Subject) -> Result<Self, Error> {
        let all = Self::read(folder, &subject.id)?;
        let (entries, lapsed) = split_lapsed(all.entries, subject)?;
        Ok(Self { entries, lapsed, ..all })
    }

    /// Adds the known findings of the test in the same directory that has kept the failure mode `id`.
    pub(in crate::search) fn inherit(&mut self, id: &str, subject: &Subject) -> Result<(), Error> {
        let Some(Ok(files)) = self.path.parent().map(fs::read_dir) else { return Ok(()) };
        // Editors and macOS leave hidden copies.
        let is_list = |name: &str| name.ends_with(EXTENSION) && !name.starts_with('.');
        let paths = files.flatten().filter(|file| is_list(&file.file_name().to_string_lossy())).map(|file| file.path());
        let mut tests: Vec<Self> = paths.map(Self::read_file).collect::<Result<_, _>>()?;
        tests.retain(|test| test.entries.iter().any(|entry| entry.open.as_deref() == Some(id)));
        (self.inherited, _) = split_lapsed(tests.into_iter().flat_map(|test| test.entries).collect(), subject)?;
        Ok(())
    }

    /// Returns whether the test from which a failure mode was kept knows a finding.
    pub(in crate::search) fn is_inherited(&self, key: &Key) -> bool {
        self.inherited.iter().any(|entry| entry.hides(key))
    }

    /// Returns the path of the file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Returns the standing of a finding, if it is known.
    pub fn standing_of(&self, key: &Key) -> Option<Standing> {
        self.entries.iter().find(|entry| entry.hides(key))?.standing()
    }

    /// Says why a finding is new although the file has an entry for it.
    pub(super) fn why_new(&self, key: &Key) -> Option<String> {
        if let Some(id) = self.lapsed.iter().find(|entry| entry.key().covers(key)).and_then(|it| it.open.as_ref()) {
            return Some(format!("it was kept as {id}, which is no longer an open failure mode"));
        }
        if let Some(smaller) = self.entries.iter().find(|entry| entry.key().covers(key)) {
            return Some(format!("it was {} only for a much smaller loss than in this search", smaller.standing()?));
        }
        let harsher = self.entries.iter().find(|entry| Key { stop: key.stop, ..entry.key() }.covers(key))?;
        Some(format!("it was {} only for a harsher way to stop a machine than in this run", harsher.standing()?))
    }

    /// Records that a finding is kept as the failure mode `id`.
    ///
    /// # Errors
    /// Returns an error if the file cannot be read or written.
    pub fn keep(&mut self, key: &Key, id: &str) -> Result<(), Error> {
        self.write(Entry { open: Some(id.to_owned()), ..Entry::of(key) })
    }

    /// Records that a finding is accepted.
    ///
    /// # Errors
    /// Returns an error if the file cannot be read or written.
    pub fn accept(&mut self, key: &Key, reason: &str) -> Result<(), Error> {
        self.write(Entry { accepted: Some(reason.to_owned()), ..Entry::of(key) })
    }

    fn write(&mut self, entry: Entry) -> Result<(), Error> {
        // Another process may have added an entry since the file was read.
        let _lock = Lock::acquire(&self.path)?;
        let (key, mut findings) = (entry.key(), Self::read_file(self.path.clone())?.entries);
        match findings.iter_mut().find(|earlier| earlier.key().covers(&key) && key.covers(&earlier.key())) {
            Some(earlier) => *earlier = entry,
            None => findings.push(entry),
        }
        let stored = Stored { version: VERSION, findings };
        let json = serde_json::to_string_pretty(&stored).expect("entries are serializable") + "\n";
        let too_large = |e| Error::new(Kind::Io, format!("write `{}`: with this finding, {e}", shown(&self.path)));
        Limit::FINDINGS.check(json.len() as u64).map_err(too_large)?;
        atomic_file::replace(&self.path, json.as_bytes())?;
        self.entries = stored.findings;
        Ok(())
    }
}

/// Returns the entries that apply, and those whose failure modes are fixed or gone.
fn split_lapsed(entries: Vec<Entry>, subject: &Subject) -> Result<(Vec<Entry>, Vec<Entry>), Error> {
    let modes = LazyCell::new(|| modes::beside(subject));
    let missing = entries.iter().filter_map(|entry| entry.open.as_ref()).find(|id| !modes.is_open.contains_key(*id));
    if let Some(id) = missing
        && let Some(invalid) = &modes.first_error
    {
        return Err(Error::new(Kind::Io, format!("find {id} of the known findings: {invalid}")));
    }
    Ok(entries.into_iter().partition(|entry| entry.open.as_ref().is_none_or(|id| modes.is_open.get(id) == Some(&true))))
}

/// Returns the entries of a file, or its mistake with the fix.
fn parse(text: &str) -> Result<Vec<Entry>, String> {
    let invalid = |e: serde_json::Error| format!("{e}; correct the file, as in docs/reference/findings.md");
    if let Some(line) = input::conflict_line(text) {
        return Err(format!("line {line}: {}", input::CONFLICT));
    }
    // Another version may have any other keys.
    let Version { version } = serde_json::from_str(text).map_err(invalid)?;
    if let Some(other) = version.filter(|version| !(1..=u64::from(VERSION)).contains(version)) {
        return Err(format!("it has version {other}, but this tumult reads versions 1 to {VERSION}; update tumult"));
    }
    let Stored { findings, .. } = serde_json::from_str(text).map_err(invalid)?;
    match findings.iter().find(|entry| entry.standing().is_none()) {
        Some(Entry { symptom, .. }) => Err(format!(
            "the entry `{symptom}` is invalid; give it either `open` with an ID such as `FM_001`, or `accepted` with a reason"
        )),
        None => Ok(findings),
    }
}
