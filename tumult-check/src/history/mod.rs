//! Recorded client operations, and the files that contain them.
//!
//! A [`History`] is typed: a program that records operations fills it directly. [`read`] and [`write()`] convert between
//! text and a [`RecordedHistory`], in which operations are names with JSON values. [`read`] accepts three formats and
//! recognises them by the first character.
//!
//! # JSON lines
//!
//! One event per line. [`write()`] produces this format. [`read`] also accepts an array of events, events on several
//! lines, and lines with comments that begin with `//` or `# `.
//!
//! ```json
//! {"process":0,"type":"invoke","f":"write","value":3,"key":"x","time":1200}
//! {"process":0,"type":"ok","f":"write","value":3,"key":"x","time":5100}
//! ```
//!
//! | field | meaning |
//! |---|---|
//! | `process` | number of the client, which performs one operation at a time; 0 if missing |
//! | `type` | `invoke`, then `ok` (took effect), `fail` (had no effect) or `info` (outcome unknown) |
//! | `f` | name of the operation; `txn` if missing |
//! | `value` | arguments in an `invoke` event, the reply in an `ok` event |
//! | `key` | optional: the part of the object that the operation uses |
//! | `time` | optional: nanoseconds since the start of the history; -1 stands for none |
//!
//! Other fields are ignored, and so are events of the process `nemesis`. An operation without a completion has an
//! unknown outcome. If any event has no `time`, the order of the lines is the time.
//!
//! Numbers are never rounded: one that has too many digits for 64 bits becomes a string. `1.0` equals `1`.
//!
//! # EDN
//!
//! The same fields as maps, one after the other or in one vector or list, as Jepsen, Knossos and Elle write them:
//!
//! ```text
//! {:process 0, :type :invoke, :f :write, :value 3}
//! {:process 0, :type :ok, :f :write, :value 3}
//! ```
//!
//! Lists become arrays, sets become sorted arrays, and the tags of tagged literals are dropped. Keywords become strings,
//! and keep their colon only if the values also contain the string with their name. Collections may be nested 100 levels
//! deep, and maps in the keys of maps 4 levels.
//!
//! # Jepsen's text log
//!
//! Process, type, operation and value, separated by white space: `0 :invoke :write 3`. An error may follow, also on
//! several lines. In `jepsen.log` and in the output of Jepsen and Maelstrom, the prefixes of the logger and all other
//! messages are skipped.

mod edn;
mod event;
mod fields;
mod file;
mod json;
mod log;
mod value;

pub use event::{Call, ReadError, RecordedHistory};
pub(crate) use fields::{Recording, WithoutValue};
pub(crate) use file::read_recording;
pub use file::{read, write};
pub(crate) use json::parse_exactly;

/// A client that performs one operation at a time: a thread, a connection or a session.
pub type ClientId = u64;

/// The operations of all clients of one object, in the order of their invocation.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct History<I, O> {
    /// The operations, by ascending [`Operation::invoked`].
    pub operations: Vec<Operation<I, O>>,
}

impl<I, O> History<I, O> {
    /// Converts the requested operations and the replies.
    pub fn map<J, P>(&self, input: impl Fn(&I) -> J, output: impl Fn(&O) -> P) -> History<J, P> {
        let convert =
            |operation: &Operation<I, O>| operation.with(input(&operation.input), operation.outcome.map(&output));
        History { operations: self.operations.iter().map(convert).collect() }
    }
}

/// A single call by a client.
///
/// Operations of different clients count as concurrent if one completes exactly when the other is invoked. A recorder
/// that knows the order of all events should therefore give each event a distinct time. Operations of one client that
/// have the same times took effect in the order of the history.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Operation<I, O> {
    /// The client that called.
    pub client: ClientId,
    /// The requested operation, with its arguments.
    pub input: I,
    /// The outcome, as far as the client learned it.
    pub outcome: Outcome<O>,
    /// Time of the invocation, in nanoseconds since the start of the history.
    pub invoked: u64,
    /// Time of the completion. `None` where the client never learned of one.
    pub completed: Option<u64>,
}

impl<I, O> Operation<I, O> {
    /// Returns an operation of the same client at the same time.
    pub(crate) fn with<J, P>(&self, input: J, outcome: Outcome<P>) -> Operation<J, P> {
        Operation { client: self.client, input, outcome, invoked: self.invoked, completed: self.completed }
    }
}

/// The outcome of an operation, from the point of view of its client.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome<O> {
    /// The operation took effect and returned this value.
    Ok(O),
    /// The operation certainly had no effect.
    Failed,
    /// The operation may or may not have taken effect, at any time after its invocation: a timeout, a crash, a
    /// cancelled future.
    Unknown,
}

impl<O> Outcome<O> {
    /// Converts the reply.
    pub fn map<P>(&self, convert: impl FnOnce(&O) -> P) -> Outcome<P> {
        match self {
            Self::Ok(answer) => Outcome::Ok(convert(answer)),
            Self::Failed => Outcome::Failed,
            Self::Unknown => Outcome::Unknown,
        }
    }

    /// Returns the reply, if the client received one.
    pub fn answer(&self) -> Option<&O> {
        match self {
            Self::Ok(answer) => Some(answer),
            Self::Failed | Self::Unknown => None,
        }
    }
}

impl<O, E> Outcome<Result<O, E>> {
    /// Returns the error of a conversion, or the outcome with the converted answer.
    pub(crate) fn transpose(self) -> Result<Outcome<O>, E> {
        Ok(match self {
            Self::Ok(answer) => Outcome::Ok(answer?),
            Self::Failed => Outcome::Failed,
            Self::Unknown => Outcome::Unknown,
        })
    }
}

/// Sorts the positions of operations by a time, and keeps the order of equal times.
///
/// The standard sort would be compiled for each type of history and each closure: a quarter of the build time of this
/// crate.
pub(crate) fn sort_by_time(positions: &mut [usize], time: &dyn Fn(usize) -> u64) {
    let mut timed: Vec<_> = positions.iter().enumerate().map(|(place, at)| (time(*at), place, *at)).collect();
    timed.sort_unstable();
    positions.iter_mut().zip(timed).for_each(|(place, (_, _, at))| *place = at);
}
