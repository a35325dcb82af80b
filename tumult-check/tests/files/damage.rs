//! Damages valid histories at random. The result is the verdict on the events that are left, or a refusal.

use serde_json::{Value, json};
use tumult_check::history::{self, Call};
use tumult_check::linearizability::Limits;
use tumult_check::{History, ModelName, Operation, Outcome, check_recorded};

use crate::{checker, judge};

#[path = "../linearizability/recording.rs"]
mod recording;
use recording::{Load, Random, record};

const SEEDS: u64 = 150;
const FIELDS: [&str; 4] = ["process", "type", "f", "value"];

/// The events of a register with three clients. In half of the histories, the last read is wrong.
fn events(random: &mut Random) -> Vec<Value> {
    let mut value = Value::Null;
    let input = |random: &mut Random, _| match random.below(2) {
        0 => Call { f: "write".to_owned(), value: random.below(3).into(), ..Call::default() },
        _ => Call { f: "read".to_owned(), ..Call::default() },
    };
    let apply = |call: &Call| {
        if call.f == "write" {
            value = call.value.clone();
        }
        value.clone()
    };
    let mut history = record(random, Load { clients: 3, operations: 8, timeouts: 10 }, input, apply);
    let read = history.operations.iter_mut().rfind(|it| it.input.f == "read" && it.outcome != Outcome::Unknown);
    if let Some(read) = read.filter(|_| random.below(2) == 0) {
        read.outcome = Outcome::Ok(json!(7));
    }
    history::write(&history).lines().map(|line| serde_json::from_str(line).unwrap()).collect()
}

/// Returns the exit status that intact events deserve, without the reader under test.
fn status(events: &[Value]) -> u8 {
    let mut operations: Vec<Operation<Call, Value>> = vec![];
    for (event, time) in events.iter().zip(0..) {
        let (client, f) = (event["process"].as_u64().unwrap(), event["f"].as_str().unwrap().to_owned());
        let pending = operations.iter_mut().find(|it| it.client == client && it.completed.is_none());
        match (event["type"].as_str().unwrap(), pending) {
            ("invoke", None) => {
                let input = Call { f, value: event["value"].clone(), ..Call::default() };
                operations.push(Operation { client, input, outcome: Outcome::Unknown, invoked: time, completed: None });
            }
            ("ok", Some(it)) if it.input.f == f => {
                (it.outcome, it.completed) = (Outcome::Ok(event["value"].clone()), Some(time));
            }
            ("info", Some(it)) => it.completed = Some(time),
            _ => return 2,
        }
    }
    if operations.iter().all(|it| it.outcome == Outcome::Unknown) {
        return 2;
    }
    let report = check_recorded(&History { operations }, ModelName::Register, Limits::default()).unwrap();
    u8::from(report.verdict.is_violation())
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Format {
    JsonLines,
    JsonArray,
    Edn,
    EdnVector,
    Text,
    Log,
}

const FORMATS: [Format; 6] =
    [Format::JsonLines, Format::JsonArray, Format::Edn, Format::EdnVector, Format::Text, Format::Log];

impl Format {
    fn line(self, event: &Value) -> String {
        let field = |name: &&str| {
            let value = event.get(name)?;
            let edn =
                value.as_str().map_or_else(|| value.to_string().replace("null", "nil"), |name| format!(":{name}"));
            Some(match self {
                Self::JsonLines | Self::JsonArray => format!("\"{name}\":{value}"),
                Self::Edn | Self::EdnVector => format!(":{name} {edn}"),
                Self::Text | Self::Log => edn,
            })
        };
        let fields: Vec<_> = FIELDS.iter().filter_map(field).collect();
        match self {
            Self::Text => fields.join("\t"),
            Self::Log => format!("INFO [2025-03-04 05:06:07,008] jepsen worker 0 - jepsen.util {}", fields.join("\t")),
            _ => format!("{{{}}}", fields.join(", ")),
        }
    }

    fn text(self, events: &[Value]) -> String {
        let lines: Vec<_> = events.iter().map(|event| self.line(event)).collect();
        match self {
            Self::JsonArray | Self::EdnVector => format!("[{}]", lines.join(",\n")),
            _ => lines.join("\n"),
        }
    }
}

/// Calls `damage` for each seed and format. It returns a file, and the status that the file may have besides 2.
fn verify(damage: impl Fn(&mut Random, Format, Vec<Value>) -> (String, u8)) -> [u32; 3] {
    let mut counts = [0; 3];
    for (seed, format) in (0..SEEDS).flat_map(|seed| FORMATS.map(|format| (seed, format))) {
        let mut random = Random(seed);
        let events = events(&mut random);
        let (text, expected) = damage(&mut random, format, events);
        let (found, result) = judge(&checker("register"), &text);
        assert!(found == expected || found == 2, "seed {seed}: expected {expected} for\n{text}\nfound {result}");
        counts[usize::from(found)] += 1;
    }
    counts
}

fn position(random: &mut Random, len: usize) -> usize {
    random.below(len as u64) as usize
}

#[test]
fn intact_histories_get_their_verdict_in_each_format() {
    let [passed, violated, refused] = verify(|_, format, events| (format.text(&events), status(&events)));
    assert!(passed > 0 && violated > 0 && refused == 0);
}

#[test]
fn cut_file_gets_the_verdict_of_its_whole_events() {
    let counts = verify(|random, format, events| {
        let text = format.text(&events);
        let cut = &text[..position(random, text.len())];
        let whole = (0..=events.len()).rfind(|len| cut.starts_with(&format.text(&events[..*len]))).unwrap_or(0);
        let is_closed = !matches!(format, Format::JsonArray | Format::EdnVector);
        // An `info` event that lacks its value leaves the outcome unknown, like no event at all.
        (cut.to_owned(), if is_closed { status(&events[..whole]) } else { 2 })
    });
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn event_without_a_field_is_refused_unless_the_field_says_nothing() {
    let counts = verify(|random, format, mut events| {
        let expected = status(&events);
        let at = position(random, events.len());
        events[at].as_object_mut().unwrap().remove(FIELDS[position(random, FIELDS.len())]);
        (format.text(&events), expected)
    });
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn swapped_dropped_and_repeated_lines_get_the_verdict_of_the_new_order() {
    let counts = verify(|random, format, mut events| {
        let (a, b) = (position(random, events.len()), position(random, events.len()));
        match random.below(4) {
            0 => _ = events.remove(a),
            1 => events.insert(b, events[a].clone()),
            2 => events.swap(a, b),
            _ => events.swap(a, a.saturating_sub(1)),
        }
        (format.text(&events), status(&events))
    });
    assert!(!counts.contains(&0), "{counts:?}");
}

#[test]
fn no_model_panics_on_a_file_with_stray_characters() {
    let strays: Vec<_> = "[ ] { } ( \" \\ # #_ ^ : - é \u{1b} \\u 1e999 nil \n".split(' ').collect();
    for seed in 0..SEEDS {
        let mut random = Random(seed);
        let mut text = FORMATS[position(&mut random, FORMATS.len())].text(&events(&mut random));
        text.insert_str(position(&mut random, text.len()), strays[position(&mut random, strays.len())]);
        for kind in tumult_check::checker::Kind::all() {
            let (status, result) = judge(&checker(kind.name()), &text);
            // Only registers have the operation `write` with a number.
            assert!(status == 2 || kind.name().ends_with("register") || !text.contains("write"), "{kind}: {result}");
        }
    }
}
