//! Serializes journals and run records as JSON. Equal values give equal bytes, and reading them back gives the same
//! value.

use std::collections::BTreeMap;

use serde::de::DeserializeOwned;
use serde::{Deserialize, Deserializer, Serialize};
use serde_json::Value;
use serde_json::value::RawValue;

use super::{Journal, RunRecord};
use tumult_base::{Error, Kind};

impl Journal {
    /// Returns the journal as indented JSON with a final newline. Equal journals give equal bytes.
    ///
    /// # Errors
    /// Returns an error if the journal contains a number that is not finite, since JSON cannot represent it.
    pub fn to_json(&self) -> Result<String, Error> {
        print(self, "journal")
    }

    /// Parses a journal from the output of [`to_json`](Self::to_json), of this version or an older one. Fields that the
    /// older version did not have are absent.
    ///
    /// # Errors
    /// Returns an error that names the field and the line if `json` is malformed or has a newer schema version.
    pub fn from_json(json: &str) -> Result<Self, Error> {
        parse(json, "journal")
    }
}

impl RunRecord {
    /// Returns the record as indented JSON with a final newline.
    ///
    /// # Errors
    /// Returns an error if the recovery time is not finite.
    pub fn to_json(&self) -> Result<String, Error> {
        print(self, "run record")
    }

    /// Parses a record from the output of [`to_json`](Self::to_json).
    ///
    /// # Errors
    /// Returns an error that names the field and the line if `json` is malformed or has a different schema version.
    pub fn from_json(json: &str) -> Result<Self, Error> {
        parse(json, "run record")
    }
}

fn print<T: Serialize + DeserializeOwned + PartialEq>(value: &T, what: &str) -> Result<String, Error> {
    let fail = |why: String| Error::new(Kind::Journal, format!("write the {what} as JSON: {why}"));
    let mut json = serde_json::to_string_pretty(value).map_err(|e| fail(e.to_string()))?;
    json.push('\n');
    // JSON replaces an infinity or NaN by null, so reading the value back reveals it.
    match serde_json::to_value(value).map(deserialize::<T>) {
        Ok(Ok(back)) if back == *value => Ok(json),
        _ => Err(fail("it contains a number that is not finite".to_owned())),
    }
}

/// The field that identifies the schema version of a file.
#[derive(Deserialize)]
pub(super) struct Version {
    schema_version: Option<u32>,
}

/// A type with a versioned schema. Later versions only added fields, so one parser reads all of them; fields that an
/// older version does not have are absent.
pub(super) trait Versioned: DeserializeOwned {
    /// The version that is written.
    const WRITTEN: u32;
    /// The oldest version that can be read.
    const OLDEST: u32 = 1;

    /// Returns the value with its version set to the one that is written.
    fn with_current_version(self) -> Self;
}

impl Versioned for Journal {
    const WRITTEN: u32 = Self::SCHEMA_VERSION;

    fn with_current_version(self) -> Self {
        Self { schema_version: Self::WRITTEN, ..self }
    }
}

impl Versioned for RunRecord {
    const WRITTEN: u32 = Self::SCHEMA_VERSION;

    fn with_current_version(self) -> Self {
        Self { schema_version: Self::WRITTEN, ..self }
    }
}

impl Version {
    /// Checks that a `T` of this version can be read, or returns the reason why not.
    pub(super) fn check<T: Versioned>(&self) -> Result<(), String> {
        match self.schema_version {
            Some(known) if (T::OLDEST..=T::WRITTEN).contains(&known) => Ok(()),
            Some(other) => Err(format!(
                "it has schema version {other}, but this version reads only up to {}; use the version of tumult that \
                 wrote it",
                T::WRITTEN
            )),
            None => Err("it has no `schema_version`; is it the right file?".to_owned()),
        }
    }
}

/// Parses a value. Error messages call it `what`, such as `journal` or ``journal `a/b.json` ``.
pub(super) fn parse<T: Versioned>(json: &str, what: &str) -> Result<T, Error> {
    let fail = |why: String| Error::new(Kind::Journal, format!("read the {what}: {why}"));
    let damaged = |error: serde_json::Error| fail(format!("it is damaged: {error}"));
    let version: Version = serde_json::from_str(json).map_err(damaged)?;
    version.check::<T>().map_err(fail)?;
    // Only the text gives an error its line, and only a `Value` can get exact numbers.
    let mut parsed: T = deserialize(&mut serde_json::Deserializer::from_str(json)).map_err(fail)?;
    if has_misread_float(json) {
        let mut value: Value = serde_json::from_str(json).map_err(damaged)?;
        restore_floats(&mut value, json).map_err(damaged)?;
        parsed = deserialize(value).map_err(fail)?;
    }
    Ok(parsed.with_current_version())
}

/// Returns whether `serde_json` gets the last digit of a number in `json` wrong. Numbers within strings may count too.
///
/// Its feature `float_roundtrip` prevents that, but would also change the program under test.
fn has_misread_float(json: &str) -> bool {
    let words = json.split(|c: char| c.is_ascii_whitespace() || matches!(c, ',' | ':' | '[' | ']' | '}'));
    let mut numbers = words.filter(|word| word.ends_with(|c: char| c.is_ascii_digit()));
    numbers.any(|number| serde_json::from_str::<f64>(number).is_ok_and(|read| number.parse() != Ok(read)))
}

/// Gives the floats of `value`, which was parsed from `json`, their exact values.
fn restore_floats(value: &mut Value, json: &str) -> serde_json::Result<()> {
    match value {
        Value::Array(items) => {
            let texts: Vec<&RawValue> = serde_json::from_str(json)?;
            items.iter_mut().zip(texts).try_for_each(|(item, text)| restore_floats(item, text.get()))?;
        }
        Value::Object(fields) => {
            let texts: BTreeMap<String, &RawValue> = serde_json::from_str(json)?;
            for (name, text) in texts {
                fields.get_mut(&name).map_or(Ok(()), |field| restore_floats(field, text.get()))?;
            }
        }
        float if float.is_f64() => *float = json.parse::<f64>().ok().into(),
        _ => {}
    }
    Ok(())
}

/// Deserializes a value of any schema version. The error names the field and the reason.
pub(super) fn deserialize<'de, T: Deserialize<'de>>(source: impl Deserializer<'de>) -> Result<T, String> {
    serde_path_to_error::deserialize(source).map_err(|error| format!("at `{}`: {}", error.path(), error.inner()))
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::JournalInternals as _;
    use crate::example::{full, run};
    use tumult_base::Seed;

    #[test]
    fn json_round_trips() {
        for journal in [full(), Journal::begin("bare", Seed(u64::MAX), i64::MIN)] {
            assert_eq!(Journal::from_json(&journal.to_json().unwrap()).unwrap(), journal);
        }
        assert_eq!(RunRecord::from_json(&run().to_json().unwrap()).unwrap(), run());
    }

    #[test]
    fn equal_journals_give_equal_bytes() {
        let (a, b) = (full().to_json().unwrap(), full().to_json().unwrap());
        assert_eq!(a, b);
        assert!(a.ends_with("}\n"), "{a}");
        let mut other = full();
        other.tags.insert("team".into(), "search".into());
        assert_ne!(a, other.to_json().unwrap());
    }

    #[test]
    fn missing_estimate_is_serialized_as_none() {
        let json = Journal::begin("bare", Seed(0x5eed), 0).to_json().unwrap();
        assert!(json.contains(r#""estimate": "none""#), "{json}");
        assert!(json.contains(r#""seed": "0x5eed""#), "{json}");
    }

    #[test]
    fn journal_has_no_field_of_the_run_record() {
        let json = full().to_json().unwrap();
        for word in ["trend", "run_number", "host", "\"started_at\""] {
            assert!(!json.contains(word), "{word} in {json}");
        }
    }

    #[test]
    fn error_of_a_malformed_journal_names_field_and_line() {
        let good = full().to_json().unwrap();
        for (from, to, expected) in [
            (r#""shape": "graceful""#, r#""shape": "wavy""#, &["`during.probes[0].shape`", "`wavy`", "line"][..]),
            (r#""confidence": 0.7"#, r#""confidence": "sure""#, &["`estimate.confidence`", "f64"]),
            (r#""status": "deviated""#, r#""state": "deviated""#, &["`state`"]),
            (r#""seed": "0x5eed1f3a""#, r#""seed": "five""#, &["`seed`", "parse the seed `five`"]),
            (r#""schema_version": 2,"#, r#""schema_version": 7,"#, &["schema version 7", "use the version"]),
            (r#""schema_version": 2,"#, "", &["no `schema_version`"]),
            (r#""peak_value": 198.4"#, r#""peak_value": 198.4.1"#, &["damaged", "line"]),
            ("}\n", "", &["damaged", "EOF"]),
            ("}\n", "}\n{}", &["damaged", "trailing"]),
        ] {
            let at = good.rfind(from).unwrap_or_else(|| panic!("{from} is not in {good}"));
            let bad = format!("{}{to}{}", &good[..at], &good[at + from.len()..]);
            let error = Journal::from_json(&bad).unwrap_err();
            let message = error.to_string();
            assert!(error.is_journal() && message.starts_with("failed to read the journal: "), "{message}");
            for word in expected {
                assert!(message.contains(word), "`{word}` is not in: {message}");
            }
        }
        let message = Journal::from_json(
            &good.replace("{\n    \"expected_outcome\": \"no_impact\"", "\"some\", \"x\": {\n \"y\": 1"),
        )
        .unwrap_err()
        .to_string();
        assert!(message.contains("`estimate`") && message.contains("the word `none`"), "{message}");
    }

    #[test]
    fn journal_with_a_non_finite_number_has_no_json() {
        for bad in [f64::NAN, f64::INFINITY] {
            let mut journal = full();
            journal.during.as_mut().unwrap().probes[0].peak_value = Some(bad);
            assert!(journal.to_json().unwrap_err().to_string().contains("not finite"));
            let mut journal = full();
            journal.duration_s = bad;
            assert!(journal.to_json().unwrap_err().to_string().contains("not finite"));
        }
    }

    proptest! {
        /// JSON uses the shortest exact representation, so no finite number changes.
        #[test]
        fn finite_numbers_round_trip_through_json(
            x in proptest::num::f64::NORMAL | proptest::num::f64::SUBNORMAL | proptest::num::f64::ZERO,
            ns: i64, seed: u64, text: String,
        ) {
            let mut journal = Journal::begin(text, Seed(seed), ns);
            journal.duration_s = x;
            let json = journal.to_json().unwrap();
            let back = Journal::from_json(&json).unwrap();
            prop_assert_eq!(back.duration_s.to_bits(), x.to_bits());
            prop_assert_eq!(&back, &journal);
            prop_assert_eq!(Journal::from_json(&serde_json::to_string(&journal).unwrap()).unwrap(), journal);
        }
    }
}
