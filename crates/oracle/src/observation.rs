//! [`Observation`]: the replies, the stored data and the calls at the end of a run, all as items with fields.

use std::collections::{BTreeMap, BTreeSet};

use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::Operation;
use crate::noise::Field;

/// The field of a reply that has its [`Answer`]. No other path is empty.
pub(crate) const STATUS: &str = "";
/// The field of an item that has the whole name of its key.
pub(crate) const KEY: &str = "key";
/// The field that a key has if it expires.
pub(crate) const EXPIRES: &str = ".expires";
/// The characters between the words of a text. Times, addresses and random tokens stay whole.
const SEPARATORS: &str = "\"'<>,;()[]{}&";

/// The kinds of places at which a write can show.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Source {
    /// The replies to a step.
    Reply(Operation),
    /// A column, an index or another object of a schema.
    Schema,
    /// A table of the server with this number.
    Table(u32),
    /// A list or a stream of a server that may be a cache.
    Queue(u32),
    /// The calls of one service to another.
    Call,
    /// Any other key of a server that may be a cache.
    Key(u32),
}

impl Source {
    /// Returns the number of the server that stores it.
    pub const fn server(self) -> Option<u32> {
        match self {
            Self::Table(server) | Self::Queue(server) | Self::Key(server) => Some(server),
            Self::Reply(_) | Self::Schema | Self::Call => None,
        }
    }

    pub(crate) const fn is_table(self) -> bool {
        matches!(self, Self::Table(_))
    }

    pub(crate) const fn is_key(self) -> bool {
        matches!(self, Self::Key(_))
    }

    /// Returns whether it is the reply to a step.
    pub const fn is_reply(self) -> bool {
        matches!(self, Self::Reply(_))
    }
}

/// A collection of items.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Place {
    /// Its kind.
    pub source: Source,
    /// The name of the table, the key or the call, or the path of a list within a reply.
    pub name: String,
}

/// A request with which a client looks at the system at the end of a run.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub struct Question {
    /// The step that it repeats.
    pub operation: Operation,
    /// The pass whose data it names; `None` if all passes would send the same request.
    pub pass: Option<u64>,
    /// Its time.
    pub round: Round,
}

/// The rounds of questions, in their order.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub enum Round {
    /// The reads are repeated.
    Read,
    /// Failed writes are repeated.
    Retry,
    /// The reads are repeated again.
    Reread,
}

/// The kinds of replies.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The request has succeeded.
    Success,
    /// The data that it names does not exist.
    Absent,
    /// Other data stands in its way.
    Conflict,
    /// It is refused for another reason.
    Refusal,
    /// The service has failed.
    Error,
}

impl Answer {
    /// Returns the value of [`STATUS`].
    pub(crate) const fn code(self) -> &'static str {
        ["0", "1", "2", "3", "4"][self as usize]
    }

    /// Returns the answer that a field of a reply has, if it is that of the answer.
    pub fn of_field((path, value): &(String, crate::Value)) -> Option<Self> {
        let all = [Self::Success, Self::Absent, Self::Conflict, Self::Refusal, Self::Error];
        all.into_iter().find(|answer| path == STATUS && value.text() == Some(answer.code()))
    }
}

/// A row, an element of a key or of a list, a call, or a reply without its lists.
#[derive(Clone, Debug)]
pub(crate) struct Item {
    pub(crate) place: Place,
    pub(crate) question: Option<Question>,
    /// Each path with its value. A path can occur several times.
    pub(crate) fields: Vec<(String, String)>,
    /// Whether it may or may not exist, like a call without a reply.
    pub(crate) is_doubtful: bool,
}

/// All that a run shows at its end.
#[derive(Clone, Debug, Default)]
pub struct Observation {
    pub(crate) items: Vec<Item>,
    /// The questions that have an answer.
    pub(crate) answered: BTreeSet<Question>,
    /// The servers whose data is unknown.
    pub(crate) unread: BTreeSet<u32>,
    /// For each receiver, the number of calls whose meaning is unknown.
    pub(crate) unreadable: BTreeMap<u32, usize>,
    /// The columns that their server counts up, and those that refer to them.
    pub(crate) serials: BTreeMap<Place, BTreeSet<String>>,
    /// Each column that refers to another one, with that one.
    pub(crate) links: BTreeMap<Field, Field>,
    /// The Unix time at which its run has begun.
    pub(crate) date: i64,
}

impl Observation {
    /// Creates the empty observation of a run that has begun at this Unix time, in seconds.
    pub fn new(date: i64) -> Self {
        Self { date, ..Self::default() }
    }

    /// Returns whether the run has shown nothing.
    pub const fn is_empty(&self) -> bool {
        self.items.is_empty()
    }

    /// Adds the reply to a question. Each element of a list in JSON is an item of its own.
    pub fn add_reply(&mut self, question: Question, answer: Answer, body: &str) {
        self.answered.insert(question);
        let (mut fields, elements) = parts_of(body);
        fields.push((STATUS.into(), answer.code().into()));
        for (name, fields) in [(String::new(), fields)].into_iter().chain(elements) {
            let place = Place { source: Source::Reply(question.operation), name };
            self.items.push(Item { place, question: Some(question), fields, is_doubtful: false });
        }
    }

    /// Adds a row, whose columns are each `name=value`, or only a value. A server has counted up its `serials`.
    pub fn add_row(&mut self, source: Source, name: &str, columns: &[String], serials: &[String]) {
        let (place, mut fields) = (Place { source, name: name.into() }, vec![]);
        for column in columns.iter().chain(serials) {
            let (path, text) = split_column(column);
            flatten(&path, document(text).unwrap_or_else(|| text.into()), &mut fields, &mut None);
        }
        if !matches!(source, Source::Table(_)) {
            fields.push((KEY.into(), name.into()));
        }
        self.serials.entry(place.clone()).or_default().extend(serials.iter().map(|column| split_column(column).0));
        self.items.push(Item { place, question: None, fields, is_doubtful: false });
    }

    /// Adds the description of an object of a schema.
    pub fn add_object(&mut self, description: &str) {
        let place = Place { source: Source::Schema, name: description.into() };
        self.items.push(Item { place, question: None, fields: vec![], is_doubtful: false });
    }

    /// Notes that a column of a server refers to another one. Each is given with its table.
    pub fn add_foreign_key(&mut self, server: u32, columns: &[(String, String); 2]) {
        let [from, to] = columns.each_ref().map(|(table, column)| {
            (Place { source: Source::Table(server), name: table.clone() }, format!(".{column}"))
        });
        self.links.insert(from, to);
    }

    /// Notes that the data of a server could not be read.
    pub fn add_unread(&mut self, server: u32) {
        self.unread.insert(server);
    }

    /// Counts a call whose meaning is unknown, and whose `receiver` shows its effect nowhere.
    pub fn add_unreadable_call(&mut self, receiver: u32) {
        *self.unreadable.entry(receiver).or_default() += 1;
    }

    /// Adds a call to another service. A backlog can travel in one call, so each line or element of its `body` counts alone.
    pub fn add_call(&mut self, name: &str, target: &str, body: &str, is_doubtful: bool) {
        let documents = if document(body).is_some() || body.is_empty() { vec![body] } else { body.lines().collect() };
        for (fields, elements) in documents.into_iter().map(parts_of) {
            let elements: Vec<_> = elements.into_iter().map(|(_, fields)| fields).collect();
            for mut fields in if elements.is_empty() { vec![fields] } else { elements } {
                fields.push((KEY.into(), target.into()));
                let place = Place { source: Source::Call, name: name.into() };
                self.items.push(Item { place, question: None, fields, is_doubtful });
            }
        }
    }
}

type Fields = Vec<(String, String)>;

/// Returns the path and the value of a column. In JSON, an equals sign belongs to a value.
fn split_column(column: &str) -> (String, &str) {
    let named = column.split_once('=').filter(|_| !column.starts_with(['{', '[']));
    named.map_or((".".into(), column), |(name, text)| (format!(".{name}"), text))
}

pub(crate) fn document(text: &str) -> Option<Value> {
    text.trim_start().starts_with(['{', '[']).then(|| serde_json::from_str(text).ok()).flatten()
}

/// Returns the fields of a body, and those of the elements of its lists. In a text, the path of a word is the word before it
/// and the word itself, from which the noise later removes the values.
pub(crate) fn parts_of(body: &str) -> (Fields, Vec<(String, Fields)>) {
    let (mut fields, mut elements) = (vec![], Some(vec![]));
    if let Some(value) = document(body) {
        flatten("", value, &mut fields, &mut elements);
    } else {
        let words = body.split(|c: char| c.is_whitespace() || SEPARATORS.contains(c)).filter(|word| !word.is_empty());
        let pairs = [""].into_iter().chain(words.clone()).zip(words);
        fields.extend(pairs.map(|(previous, word)| (format!("{previous} {word}"), word.to_owned())));
    }
    (fields, elements.unwrap_or_default())
}

/// Collects the leaves of a value. Without a list for `elements`, those of an array share its path.
fn flatten(path: &str, value: Value, fields: &mut Fields, elements: &mut Option<Vec<(String, Fields)>>) {
    match value {
        Value::Object(entries) => {
            entries.into_iter().for_each(|(key, value)| flatten(&format!("{path}.{key}"), value, fields, elements));
        }
        Value::Array(values) if elements.is_none() => {
            for value in values {
                flatten(path, value, fields, elements);
            }
        }
        Value::Array(values) => {
            let list = format!("{path}.[]");
            for value in values {
                let mut own = vec![];
                flatten(&list, value, &mut own, elements);
                elements.get_or_insert_default().push((list.clone(), own));
            }
        }
        Value::String(text) => fields.push((path.into(), text)),
        other => fields.push((path.into(), other.to_string())),
    }
}
