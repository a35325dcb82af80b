//! [`Document`]: changes the top-level keys of an experiment file, and leaves its comments and its layout alone.

use std::collections::BTreeMap;
use std::ops::Range;
use std::path::Path;

use serde_json::json;
use tumult_journal::input::{self, Limit};

use super::{Number, failed};
use crate::error::Error;

/// The text of an experiment file.
#[derive(Debug)]
pub(super) struct Document {
    text: String,
    is_toon: bool,
    /// The bytes of each top-level key with its value. For a table, they cover only a part.
    keys: BTreeMap<String, Range<usize>>,
}

/// The values that make a file an open failure mode.
pub(super) struct ModeKeys<'a> {
    pub(super) id: Number,
    pub(super) title: &'a str,
    pub(super) symptom: &'a str,
    /// The search that replaces the declared one.
    pub(super) search: Option<&'a str>,
}

impl Document {
    pub(super) fn read(file: &Path) -> Result<Self, Error> {
        let text = input::read_text(file, Limit::EXPERIMENT).map_err(|e| failed("read", file, &e))?;
        let is_toon = file.extension().is_some_and(|it| it.eq_ignore_ascii_case("toon"));
        let conflict = input::conflict_line(&text).map(|line| format!("line {line}: {}", input::CONFLICT));
        Self::parse(text, is_toon).map_err(|e| {
            let why = conflict.unwrap_or_else(|| format!("{}; correct it", e.message()));
            Error::new(format!("read {}: {why}", file.display()))
        })
    }

    fn parse(text: String, is_toon: bool) -> Result<Self, toml::de::Error> {
        let mut keys = BTreeMap::new();
        if is_toon {
            let mut start = 0;
            for line in text.split('\n') {
                // The name of a nested key keeps its indentation.
                keys.extend(line.split_once(':').map(|(key, _)| (key.replace('"', ""), start..start + line.len())));
                start += line.len() + 1;
            }
        } else {
            for (key, value) in toml::de::DeTable::parse(&text)?.get_ref() {
                keys.insert(key.get_ref().to_string(), key.span().start..value.span().end);
            }
        }
        Ok(Self { text, is_toon, keys })
    }

    pub(super) fn has(&self, key: &str) -> bool {
        self.keys.contains_key(key)
    }

    /// Returns the ID of its failure mode.
    pub(super) fn mode(&self) -> Option<Number> {
        if self.is_toon {
            let mut below = self.text[self.keys.get("failure_mode")?.end..].lines();
            return below.find_map(|line| line.trim().strip_prefix("id:"))?.trim_matches([' ', '"']).parse().ok();
        }
        self.text.parse::<toml::Table>().ok()?.get("failure_mode")?.get("id")?.as_str()?.parse().ok()
    }

    /// Returns the text of the failure mode; `None` if the file has no title.
    pub(super) fn as_mode(&self, mode: &ModeKeys<'_>) -> Option<String> {
        // Both formats read the strings of JSON.
        let (id, symptom) = (mode.id, json!(mode.symptom));
        let pair = |key: &str, value: &str| format!("{key}{} {}", if self.is_toon { ":" } else { " =" }, json!(value));
        let search = mode.search.map_or_default(|search| format!("\n{}", pair("search", search)));
        let added = if self.is_toon {
            format!("{search}\nfailure_mode:\n  id: {id}\n  open: true\n  symptom: {symptom}")
        } else {
            format!("{search}\nfailure_mode = {{ id = \"{id}\", open = true, symptom = {symptom} }}")
        };
        let title = self.keys.get("title")?.clone();
        let line_end = self.text[title.end..].find('\n').map_or(self.text.len(), |len| title.end + len);
        let mut edits = vec![(title, pair("title", mode.title)), (line_end..line_end, added)];
        for key in ["search", "max_faults", "crash_states"].into_iter().filter(|_| mode.search.is_some()) {
            let line = |it: &Range<usize>| it.start..it.end + usize::from(self.text[it.end..].starts_with('\n'));
            edits.extend(self.keys.get(key).map(|range| (line(range), String::new())));
        }
        edits.sort_by_key(|(range, _)| range.start);
        let mut text = self.text.clone();
        for (range, new) in edits.into_iter().rev() {
            text.replace_range(range, &new);
        }
        Some(text)
    }
}
