//! The table `invariants`: named claims about the answers to queries.

use std::time::Duration;

use serde::Deserialize;
use tumult_base::judge::Obligation;
use tumult_runner::search::findings::checks::DUPLICATED;
use tumult_runtime::runtime;
use tumult_runtime::runtime::plain_checks::{UNCOUNTED, UNPLANNED};
use tumult_sim::invariant::{InvariantInfo, Query};
use tumult_sim::{Invariant, Sim, Verdict, violated};

use super::check::{self, is_positive, require};
use super::definition::{Definition, Request, keyed};
use super::placeholders::Number;
use super::problem::Problem;
use super::request::{Reason, quoted, send};
use super::session::Session;
use super::values::Span;

const WITHIN: Duration = Duration::from_secs(60);

/// A claim about the system's data. Without `min`, `max` and `equals`, the query lists the violations.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `id`, `title` and `query`")]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(rename = "Invariant"))]
pub(super) struct DataInvariant {
    /// The name in reports, such as `INV_001`.
    pub(super) id: String,
    /// A description of the claim.
    title: String,
    /// The request that takes a sample. If it fails, the sample is skipped.
    pub(super) query: Request,
    /// The minimum allowed value.
    min: Option<f64>,
    /// The maximum allowed value.
    max: Option<f64>,
    /// The exact text that the value must equal.
    equals: Option<String>,
    #[serde(default)]
    holds: Holds,
    /// The time limit for `eventually`. Default: 1 min.
    within: Option<Span>,
    /// The pause between two samples. Default: 1 s.
    every: Option<Span>,
}

/// The samples for which an invariant must hold. Default: `always`.
#[derive(Clone, Copy, Debug, Default, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
enum Holds {
    /// Every sample.
    #[default]
    Always,
    /// At least one sample after the workload ends.
    Eventually,
    /// The first sample after the workload ends.
    AtEnd,
}

/// Returns the first problem of the invariants.
pub(super) fn check(definition: &Definition) -> Result<(), Problem> {
    let mut taken = std::collections::BTreeSet::new();
    for (key, it) in keyed("invariants", &definition.invariants) {
        require(taken.insert(&it.id), format!("{key}.id"), "another invariant has this ID; choose a new one")?;
        it.check(&key, definition)?;
    }
    Ok(())
}

impl DataInvariant {
    fn check(&self, key: &str, definition: &Definition) -> Result<(), Problem> {
        let Self { id, title, query, min, max, equals, holds, within, every } = self;
        let key_of = |name: &str| format!("{key}.{name}");
        let is_id = id.starts_with(|c: char| c.is_ascii_uppercase())
            && id.chars().all(|c| c.is_ascii_alphanumeric() || c == '_');
        require(is_id, key_of("id"), format!("invalid ID `{id}`: expected an ID such as `NO_OVERSELL` or `INV_001`"))?;
        let is_taken = [DUPLICATED, UNPLANNED.0, UNCOUNTED.0].contains(&id.as_str());
        require(!is_taken, key_of("id"), format!("invalid ID `{id}`: a built-in check has it; choose another one"))?;
        require(!title.trim().is_empty(), key_of("title"), "the title is empty; write the claim")?;
        check::request(&key_of("query"), query, (Number::Unneeded, &[]), definition)?;
        let reason = "a query has no request number; query all requests at once, or use `verify`";
        require(query.texts().all(|(_, text)| !Number::is_in(text)), key_of("query"), reason)?;
        let reason = "a mismatch would count as a missing sample; put the value into a group, and check that";
        let has_group = query.expect.as_ref().map_or(query.tcp.is_none(), |expect| expect.contains('('));
        require(has_group, key_of("query.expect"), reason)?;
        let reason = "it would check only one row; select the values instead";
        require(query.expect.is_none() || !query.is_query(), key_of("query.expect"), reason)?;
        check::limits(key, *min, *max)?;
        let is_count = query.has_redis_command(&["llen", "hlen", "xlen", "scard", "zcard", "zcount", "exists"])
            || query.sql.as_ref().is_some_and(|sql| sql.to_lowercase().starts_with("select count(*) from"));
        let accepts_all = is_count && max.is_none() && min.is_some_and(|min| min <= 0.0);
        require(!accepts_all, key_of("min"), "a count is never below this; write `max` to limit it")?;
        let ways = usize::from(min.or(*max).is_some()) + usize::from(equals.is_some());
        let reason = "expected `min`, `max` or both, or else `equals`; only `sql` can list the violations instead";
        require(ways == 1 || ways == 0 && query.sql.is_some(), key, reason)?;
        let reason = "this key applies only to `holds = \"eventually\"`; add that, or remove it";
        require(within.is_none() || *holds == Holds::Eventually, key_of("within"), reason)?;
        every.map_or(Ok(()), |pause| is_positive(pause.0, key_of("every")))
    }

    /// Declares the invariant, and returns the name of the process that samples it.
    pub(super) fn declare(&'static self, sim: &mut Sim, file: &'static str) -> String {
        let query = Query::new(|| self.sample());
        let query = self.query.command.iter().fold(query, |query, command| query.executable(&command.0[0]));
        let query = self.every.iter().fold(query, |query, pause| query.every(pause.0));
        let query = match self.holds {
            Holds::Always => query,
            Holds::Eventually => query.eventually(self.within.map_or(WITHIN, |limit| limit.0)),
            Holds::AtEnd => query.at_end(),
        };
        let tags: &[&str] = if self.holds == Holds::Eventually { &[] } else { &["data"] };
        let info = InvariantInfo { id: &self.id, title: &self.title, tags, name: &self.id, module: "", file, line: 0 };
        let process = sim.sample(Invariant { info: Box::leak(Box::new(info)), check: Verdict::clone }, query);
        sim.name(process)
    }

    /// Asks each of the query's `machines`. A violation outweighs a missing answer.
    fn sample(&self) -> Result<Verdict, String> {
        let mut all = Ok(Verdict::Holds);
        for turn in 1..=self.query.machines.0.len().max(1) {
            match self.ask(turn as u64) {
                violation @ Ok(Verdict::Violated(_)) => return violation,
                answer => all = all.and(answer),
            }
        }
        all
    }

    fn ask(&self, turn: u64) -> Result<Verdict, String> {
        let answer = send(&mut Session::default(), &self.query, turn, &[]);
        if let Some(error) = answer
            .as_ref()
            .err()
            .filter(|error| matches!(error.reason, Reason::Mismatch | Reason::False | Reason::Query))
        {
            let why = || format!("{} did not judge an answer: {}", self.id, error.text);
            runtime::current()
                .with_ledger(|ledger| ledger.miss(Obligation::Check, &format!("answers of {}", self.id), &why));
        }
        answer.map(|answer| self.judge(&answer.text)).map_err(|failed| failed.text)
    }

    fn judge(&self, value: &str) -> Verdict {
        let range = self.min.unwrap_or(f64::MIN)..=self.max.unwrap_or(f64::MAX);
        let (holds, expected) = match (super::hypothesis::describe_limits(self.min, self.max), &self.equals) {
            (Some(limits), _) => {
                (value.split('\n').all(|line| line.trim().parse().is_ok_and(|it: f64| range.contains(&it))), limits)
            }
            (None, Some(text)) => (value == text, format!("{text:?}")),
            (None, None) => (value.is_empty(), "no rows".to_owned()),
        };
        if holds { Verdict::Holds } else { violated!("the query returned {}, expected {expected}", quoted(value)) }
    }
}
