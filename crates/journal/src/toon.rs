//! Serializes journals as TOON, a compact text form of JSON's data model.
//!
//! The `serde_toon` crate is tested with the fixtures of the format's specification. In addition, each journal is read
//! back after it was serialized, and rejected if it differs.

use serde::Deserialize as _;
use serde_json::Value;
use serde_toon::DecodeOptions;

use super::Journal;
use super::json::{Version, Versioned as _, deserialize};
use tumult_base::{Error, Kind};

impl Journal {
    /// Returns the journal as TOON. Equal journals give equal bytes.
    ///
    /// # Errors
    /// Returns an error if the journal contains a number that is not finite, since TOON cannot represent it.
    pub fn to_toon(&self) -> Result<String, Error> {
        let fail = |why: String| Error::new(Kind::Journal, format!("write the journal as TOON: {why}"));
        let value = serde_toon::to_value(self).map_err(|e| fail(e.to_string()))?;
        let toon = serde_toon::to_string(&with_marks(value)).map_err(|e| fail(e.to_string()))?.replace(MARK, "");
        match Self::from_toon(&toon) {
            Ok(back) if back == *self => Ok(toon),
            Ok(_) => Err(fail("it contains a number that is not finite".to_owned())),
            Err(error) => Err(fail(format!("it would not read back: {error}"))),
        }
    }

    /// Parses a journal from the output of [`to_toon`](Self::to_toon), of this version or an older one. Fields that the
    /// older version did not have are absent.
    ///
    /// # Errors
    /// Returns an error that names the field or the line if `toon` is malformed or has a newer schema version.
    pub fn from_toon(toon: &str) -> Result<Self, Error> {
        let fail = |why: String| Error::new(Kind::Journal, format!("read the journal: {why}"));
        check_toon_nesting(toon).map_err(|(line, why)| fail(format!("it is damaged in line {line}: {why}")))?;
        // Convert to JSON first: the fields of a TOON table are known only after the whole table was read.
        let value: Value = serde_toon::from_str_with_options(toon, DecodeOptions::strict())
            .map_err(|e| fail(format!("it is damaged: {e}")))?;
        let version = Version::deserialize(&value).map_err(|e| fail(format!("it is damaged: {e}")))?;
        version.check::<Self>().map_err(fail)?;
        deserialize(value).map(Self::with_current_version).map_err(fail)
    }
}

/// Makes the encoder put a string in quotes. Unicode reserves the second character for such internal uses.
const MARK: &str = ":\u{10ffff}";

/// Marks the strings that resemble numbers, such as `11.4.1` and `09f1`. TOON needs no quotes for them, but journals have
/// them, and their bytes are stable.
fn with_marks(value: serde_toon::Value) -> serde_toon::Value {
    use serde_toon::Value::{Array, Object, String};
    match value {
        Array(items) => Array(items.into_iter().map(with_marks).collect()),
        Object(fields) => Object(fields.into_iter().map(|(name, field)| (escape(&name), with_marks(field))).collect()),
        String(text) if resembles_a_number(&text) => String(text + MARK),
        String(text) => String(escape(&text)),
        other => other,
    }
}

/// Protects the marks that `text` itself contains. Each gets a second mark in its middle, whose removal restores it.
fn escape(text: &str) -> String {
    let (start, end) = MARK.split_at(1);
    text.replace(MARK, &[start, MARK, end].concat())
}

fn resembles_a_number(text: &str) -> bool {
    match text.as_bytes() {
        [b'0', b'0'..=b'9', ..] => true,
        [b'0'..=b'9', rest @ ..] | [b'+', b'0'..=b'9', rest @ ..] => {
            rest.iter().all(|c| b"0123456789.eE+-".contains(c))
        }
        _ => false,
    }
}

/// Checks that a TOON text is not nested so deeply that the decoder would overflow the stack.
///
/// # Errors
/// Returns the number of the first line that is too deep, and the reason.
pub fn check_toon_nesting(toon: &str) -> Result<(), (usize, String)> {
    const LEVELS_MAX: usize = 64;
    let mut indents: Vec<usize> = vec![];
    for (number, line) in (1..).zip(toon.lines()) {
        let content = line.trim_start();
        if content.is_empty() || content.starts_with('#') {
            continue;
        }
        let indent = line.len() - content.len();
        indents.retain(|outer| *outer < indent);
        indents.push(indent);
        // The header of a table can nest its keys in braces.
        let braces = content.split_once("]{").map_or(0, |(_, keys)| keys.matches('{').count());
        if indents.len() + braces > LEVELS_MAX {
            return Err((number, format!("it is nested too deeply: expected at most {LEVELS_MAX} levels")));
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::example::full;
    use crate::{
        ActionRecord, ActionRecordInternals as _, Bounds, Epoch, EstimateRecord, HypothesisCheck, HypothesisRecord,
        JournalInternals as _, Outcome, ProbeMode, ProbeSamples, ProbeSamplesInternals as _, ScoreTerm, Status,
        estimate_of,
    };
    use tumult_base::{Seed, Time};

    #[test]
    fn toon_round_trips() {
        for journal in [full(), Journal::begin("bare", Seed(u64::MAX), i64::MIN)] {
            assert_eq!(Journal::from_toon(&journal.to_toon().unwrap()).unwrap(), journal);
        }
    }

    #[test]
    fn journal_is_serialized_as_toon() {
        let toon = full().to_toon().unwrap();
        for line in ["schema_version: 2", "status: deviated", "seed: \"0x5eed1f3a\"", "target: replicated log"] {
            let bare = line.replace('"', "");
            assert!(toon.lines().any(|l| l == line || l == bare), "{line} is not in {toon}");
        }
        assert_eq!(full().to_toon().unwrap(), toon, "equal journals give equal bytes");
    }

    #[test]
    fn damaged_or_unknown_toon_is_rejected() {
        let good = full().to_toon().unwrap();
        for (from, to, expected) in [
            ("schema_version: 2\n", "schema_version: 7\n", "schema version 7"),
            ("schema_version: 2\n", "", "no `schema_version`"),
            ("status: deviated", "status: wavy", "`status`"),
            ("status: deviated", "status: deviated\nstate: x", "`state`"),
            ("status: deviated", "status: \"deviated", "damaged"),
        ] {
            assert!(good.contains(from), "{from} is not in {good}");
            let error = Journal::from_toon(&good.replacen(from, to, 1)).unwrap_err();
            assert!(error.is_journal() && error.to_string().contains(expected), "{expected}: {error}");
        }
    }

    #[test]
    fn journal_with_a_non_finite_number_has_no_toon() {
        for bad in [f64::NAN, f64::INFINITY] {
            let mut journal = full();
            journal.during.as_mut().unwrap().probes[0].peak_value = Some(bad);
            assert!(journal.to_toon().unwrap_err().to_string().contains("as TOON"));
        }
    }

    /// Strings with a special meaning in TOON, and arbitrary ones.
    fn awkward() -> impl Strategy<Value = String> {
        let known = [
            "",
            " ",
            "null",
            "true",
            "-",
            "- x",
            "#",
            "# x",
            "[3]:",
            "a[2]{x,y}:",
            "{",
            "1",
            "1e5",
            "-0",
            "05",
            "0x1",
            "a: b",
            "a,b",
            "a|b",
            "\t",
            "\n",
            "\r\n",
            "\\",
            "\"",
            "\\\"",
            "none",
            "\u{feff}x",
            "\u{0}",
            "\u{7f}",
            "\u{2028}",
            MARK,
            "é",
            "🦀",
        ];
        prop_oneof![prop::sample::select(known.to_vec()).prop_map(str::to_owned), any::<String>(), "[ -~]{0,12}"]
    }

    fn number() -> impl Strategy<Value = f64> {
        use proptest::num::f64::{NEGATIVE, NORMAL, POSITIVE, SUBNORMAL, ZERO};
        prop_oneof![
            NORMAL | SUBNORMAL | ZERO | POSITIVE | NEGATIVE,
            (-5..5_i8).prop_map(f64::from),
            Just(45.2),
            Just(1e100),
            Just(9_007_199_254_740_993.0),
        ]
        .prop_map(|x| if x.is_finite() { x } else { 1.0 })
    }

    fn maybe() -> impl Strategy<Value = Option<f64>> {
        prop::option::of(number())
    }

    prop_compose! {
        fn checks()(
            all in prop::collection::vec((any::<i64>(), maybe(), prop::option::of(awkward()), any::<bool>()), 0..4),
        ) -> Vec<HypothesisCheck> {
            let check = |(epoch_ns, value, text, held)| {
                HypothesisCheck { mode: ProbeMode::Continuous, epoch_ns, value, text, held, _non_exhaustive: () }
            };
            all.into_iter().map(check).collect()
        }
    }

    prop_compose! {
        fn journals()(
            (title, target) in (awkward(), prop::option::of(awkward())),
            tags in prop::collection::btree_map(awkward(), awkward(), 0..4),
            rationale in prop::option::of(prop::option::of(awkward())),
            (seed, ns, end) in (any::<u64>(), any::<i64>(), any::<i64>()),
            (a, b, c) in (maybe(), maybe(), number()),
            checks in checks(),
            samples in prop::option::of(prop::collection::vec(maybe(), 0..6)),
            terms in prop::collection::vec((awkward(), number(), maybe()), 0..4),
            actions in prop::collection::vec((awkward(), prop::option::of(awkward())), 0..4),
            bare in any::<bool>(),
        ) -> Journal {
            let mut journal = if bare { Journal::begin(title.clone(), Seed(seed), ns) } else { full() };
            (journal.experiment_title, journal.target, journal.tags) = (title.clone(), target, tags);
            journal.seed = Seed(seed);
            journal.estimate = rationale.map(|rationale| EstimateRecord {
                rationale, expected_recovery_s: a, ..estimate_of(Outcome::Degraded)
            });
            journal.hypotheses = vec![HypothesisRecord { title: title.clone(), tolerance: title, checks, _non_exhaustive: () }];
            journal.samples = samples.map(|values| {
                let times = (0..).map(Time::from_nanos);
                vec![ProbeSamples::new("p", Epoch::from_nanos(ns), times.zip(values)); 2]
            });
            if let Some(probe) = journal.baseline.as_mut().and_then(|all| all.probes.first_mut()) {
                (probe.bounds, probe.mean) = (Bounds { lower: a, upper: b }, b);
            }
            if let Some(analysis) = journal.analysis.as_mut() {
                let term = |(term, weight, value)| ScoreTerm { term, weight, value, _non_exhaustive: () };
                analysis.score_terms = terms.into_iter().map(term).collect();
            }
            let action = |(name, error): (String, Option<String>)| ActionRecord::new(name, error.map_or(Ok(None), Err), ns, end);
            journal.method_results = actions.into_iter().map(action).collect();
            journal.end(Status::Completed, end);
            journal.duration_s = c;
            journal
        }
    }

    proptest! {
        /// Journals with arbitrary contents, as TOON and as JSON.
        #[test]
        fn arbitrary_journals_round_trip(journal in journals()) {
            let toon = journal.to_toon().unwrap();
            let back = Journal::from_toon(&toon).unwrap();
            prop_assert_eq!(&back, &journal);
            prop_assert_eq!(back.duration_s.to_bits(), (journal.duration_s + 0.0).to_bits());
            prop_assert_eq!(Journal::from_json(&journal.to_json().unwrap()).unwrap(), journal);
        }
    }
}
