//! When a fault occurs: at a time, or on a condition.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use super::text::{parse_pattern, serde_time};
use crate::requests::Pattern;
use tumult_base::{ProcessId, Time};
use tumult_kernel::world::FINISH_POINT;

/// The time or condition at which a fault occurs.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum When<P = String> {
    /// At this virtual time; immediately if it has passed.
    At(#[serde(with = "serde_time")] Time),
    /// At the moment at which this condition becomes true.
    On(Condition<P>),
}

/// A condition that a fault waits for: the code reaches a [`point`](super::point()), or a process sends a request.
///
/// ```
/// # use tumult_sim::fault::Condition;
/// let any_worker_has_the_job = Condition::point("worker.leased").nth(2);
/// let job_is_taken = Condition::reply("COMMIT").after("DELETE FROM jobs");
/// ```
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Condition<P = ProcessId> {
    /// The name of a point, or the text form of a [`Pattern`]. Stored plans have no room for another field.
    pub(super) point: String,
    pub(super) by: Option<P>,
    pub(super) nth: u64,
}

impl Condition {
    /// Waits until any process reaches the point `name`, for the first time since the fault was armed.
    pub fn point(name: impl Into<String>) -> Self {
        Self { point: name.into(), by: None, nth: 1 }
    }

    /// Waits until a process has sent a request with these `words` over TCP. The fault occurs before the request arrives.
    ///
    /// The request must contain the words in this order, ignoring case, and may have others between them:
    /// `"UPDATE jobs done"`, `"POST /orders"`. Binary protocols, such as that of Postgres, need the `protocols`
    /// feature.
    pub fn request(words: &str) -> Self {
        Self::point(Pattern { request: words.into(), ..Pattern::default() }.to_string())
    }

    /// Waits until the reply to a matching [request](Self::request) has been sent. The fault occurs before the reply
    /// arrives.
    pub fn reply(words: &str) -> Self {
        Self::request(words).with("")
    }

    /// Waits for a [reply](Self::reply) that has these `words` itself, such as `"DataRow"` for a query that has found a row.
    ///
    /// # Panics
    /// Panics if the condition is a point.
    #[track_caller]
    pub fn with(self, words: &str) -> Self {
        self.narrowed(|pattern| pattern.reply = Some(words.into()))
    }

    /// Counts a request only if the previous one on its connection, followed by its reply, has these `words`.
    ///
    /// # Panics
    /// Panics if the condition is a point.
    #[track_caller]
    pub fn after(self, words: &str) -> Self {
        self.narrowed(|pattern| pattern.after = Some(words.into()))
    }

    /// Counts only the requests to the process with this `name`.
    ///
    /// # Panics
    /// Panics if the condition is a point.
    #[track_caller]
    pub fn to(self, name: &str) -> Self {
        self.narrowed(|pattern| pattern.to = Some(name.into()))
    }

    /// Counts the requests of the [startup](crate::sim::Sim::ready_on_port), instead of the later ones. A process that ends
    /// after such a fault starts again, and must become ready.
    ///
    /// # Panics
    /// Panics if the condition is a point.
    #[track_caller]
    pub fn during_startup(self) -> Self {
        self.narrowed(|pattern| pattern.is_of_startup = true)
    }

    /// Lets the fault occur `delay` after the match, such as while the receiver holds a long poll open.
    ///
    /// # Panics
    /// Panics if the condition is a point.
    #[track_caller]
    pub fn plus(self, delay: Duration) -> Self {
        self.narrowed(|pattern| pattern.delay = Some(delay))
    }

    #[track_caller]
    fn narrowed(self, change: impl FnOnce(&mut Pattern)) -> Self {
        let Some(mut pattern) = self.pattern() else {
            panic!(
                "the point `{}` is not a request; begin with `Condition::request` or `Condition::reply`",
                self.point
            );
        };
        change(&mut pattern);
        Self { point: pattern.to_string(), ..self }
    }

    /// Counts only `process`. For a request and for its reply, this is the sender of the request.
    pub fn by(self, process: ProcessId) -> Self {
        Self { by: Some(process), ..self }
    }

    /// Waits until the point is reached for the `n`th time, starting at 1.
    ///
    /// # Panics
    /// Panics if `n` is 0.
    #[track_caller]
    pub fn nth(self, n: u64) -> Self {
        assert!(n > 0, "invalid count 0 for a point: the first time is 1");
        Self { nth: n, ..self }
    }
}

impl<P> Condition<P> {
    /// Returns the name of the point, or the text form of the request.
    pub fn name(&self) -> &str {
        &self.point
    }
}

/// The parts of [`Condition`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ConditionInternals<P> {
    /// Waits until `process` finishes for the `nth` time.
    fn finish_of(process: P, nth: u64) -> Self;
    /// Waits until `process` reaches a point, or sends the request with this text form, for the `nth` time.
    fn of(point: String, process: P, nth: u64) -> Self;
    /// Returns the request that it waits for.
    fn pattern(&self) -> Option<Pattern>;
    /// Returns the only process that counts.
    fn process(&self) -> Option<&P>;
    /// Returns the number of the occurrence for which it waits.
    fn occurrence(&self) -> u64;
}

impl<P> ConditionInternals<P> for Condition<P> {
    fn finish_of(process: P, nth: u64) -> Self {
        Self::of(FINISH_POINT.into(), process, nth)
    }

    fn of(point: String, process: P, nth: u64) -> Self {
        Self { point, by: Some(process), nth }
    }

    fn pattern(&self) -> Option<Pattern> {
        parse_pattern(&self.point)
    }

    fn occurrence(&self) -> u64 {
        self.nth
    }

    fn process(&self) -> Option<&P> {
        self.by.as_ref()
    }
}

impl<P> When<P> {
    /// Returns the request that it waits for.
    pub(crate) fn pattern(&self) -> Option<Pattern> {
        if let Self::On(condition) = self { condition.pattern() } else { None }
    }

    /// Lets it wait for its request during the startup.
    pub(crate) fn move_to_startup(&mut self) {
        if let (Some(pattern), Self::On(condition)) = (self.pattern(), self) {
            condition.point = Pattern { is_of_startup: true, ..pattern }.to_string();
        }
    }

    /// Converts the process identifier with `f`.
    pub(crate) fn map<Q>(&self, f: &mut dyn FnMut(&P) -> Q) -> When<Q> {
        match self {
            Self::At(t) => When::At(*t),
            Self::On(c) => When::On(Condition { point: c.point.clone(), by: c.by.as_ref().map(f), nth: c.nth }),
        }
    }

    /// Returns why the condition is invalid and how to correct it.
    pub(crate) fn flaw(&self) -> Option<&'static str> {
        match self {
            Self::On(c) if c.nth == 0 => Some("invalid occurrence #0 of a point; the first time is #1"),
            Self::On(c) if c.point.is_empty() => Some("the point has no name; write the name passed to `fault::point`"),
            _ => None,
        }
    }
}
