//! [`Known`]: the findings that a team has kept or accepted, in a file beside the pins of their test.

use std::path::Path;
use std::{fs, io};

use serde::{Deserialize, Serialize};

use super::{Key, Standing};
use crate::search::artifacts::shown;
use crate::search::pins::{decoded, file_name};
use tumult_base::{Error, Kind};

/// The known findings of one test.
#[derive(Clone, Debug, Default)]
pub struct Known(Vec<Entry>);

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Entry {
    #[serde(flatten)]
    key: Key,
    #[serde(flatten)]
    standing: Standing,
}

impl Known {
    /// Reads the known findings of a test from the `folder` of its pins.
    ///
    /// # Errors
    /// Returns an error with the path if the file exists, but cannot be read.
    pub fn read(folder: &Path, test: &str) -> Result<Self, Error> {
        let path = folder.join(file_name(test)).with_extension("findings.json");
        let error = |why: String| Error::new(Kind::Io, format!("read the known findings in `{}`: {why}", shown(&path)));
        match fs::read(&path).and_then(|bytes| decoded(&bytes)) {
            Ok(text) => serde_json::from_str(&text).map(Self).map_err(|e| error(e.to_string())),
            Err(e) if matches!(e.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(Self::default()),
            Err(e) => Err(error(e.to_string())),
        }
    }

    /// Returns the standing of a finding, if it is known.
    pub fn standing_of(&self, key: &Key) -> Option<Standing> {
        self.0.iter().find(|entry| entry.key.covers(key)).map(|entry| entry.standing.clone())
    }
}
