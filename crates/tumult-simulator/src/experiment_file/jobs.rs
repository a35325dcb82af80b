//! `effects`: counts how often each background job of a client has taken effect, after the end of POST.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::thread;
use std::time::{Duration, Instant};

use serde::Deserialize;
use tumult_sim::{Observed, time};

use super::check::require;
use super::definition::{Client, Request};
use super::problem::Problem;
use super::read_back::{self, DUPLICATED, Finding, LATE, LOST, Reader, Sent, UNREACHABLE};
use super::request::{Reason, quoted};
use super::results::Results;

const WITHIN: Duration = Duration::from_secs(60);
const SETTLE: Duration = Duration::from_secs(300);
/// The pause before a job is counted again, and the number of counts that must fail in a row before it is unreachable.
const PAUSE: Duration = Duration::from_secs(1);
const TRIES: u32 = 5;
/// Maximum number of further jobs that a finding lists.
const LISTED_MAX: usize = 8;

/// The number of times that an accepted job takes effect.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "kebab-case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) enum Delivery {
    /// Once or more.
    AtLeastOnce,
    /// Once. A job whose request has failed takes effect once or never.
    ExactlyOnce,
}

/// Refuses the keys of a client that do not fit each other.
pub(super) fn check(key: &str, client: &Client) -> Result<(), Problem> {
    let has_jobs = client.effects.is_some();
    require(
        !has_jobs || client.verify.is_none(),
        format!("{key}.verify"),
        "`effects` replaces it; remove one of them",
    )?;
    let reason = "`effects` needs a claim; set `claims` to \"at-least-once\" or \"exactly-once\"";
    require(!has_jobs || client.claims.is_some(), format!("{key}.effects"), reason)?;
    let hides_rows = client.effects.as_ref().is_some_and(|it| it.is_query() && it.expect.is_some());
    require(!hides_rows, format!("{key}.effects.expect"), "it would see only one row; count the rows in the query")?;
    for (name, is_needless) in [
        ("claims", client.claims.is_some()),
        ("within", client.within.is_some()),
        ("settle", client.settle.is_some() && client.verify.is_none()),
    ] {
        require(has_jobs || !is_needless, format!("{key}.{name}"), "nothing counts the jobs; add `effects`")?;
    }
    Ok(())
}

/// Returns the longest time between two counts.
pub(super) fn longest_silence(client: &Client) -> Option<Duration> {
    Some(read_back::longest_ask(client, client.effects.as_ref()?).saturating_add(PAUSE + settle(client)))
}

fn settle(client: &Client) -> Duration {
    client.settle.map_or(SETTLE, |it| it.0)
}

/// Judges the jobs of a client that has sent its last request.
pub(super) fn run(effects: &Request, results: &Observed<Results>) {
    let reader = RefCell::new(Reader::new(effects, results));
    let jobs = Jobs { effects, results, client: results.read(|results| results.client), reader };
    let findings = jobs.judge().unwrap_or_else(|why| vec![Finding::new(UNREACHABLE, why, &[])]);
    results.update(|results| results.read_back.findings = Some(findings));
}

struct Jobs<'a> {
    client: &'a Client,
    effects: &'a Request,
    results: &'a Observed<Results>,
    reader: RefCell<Reader<'a>>,
}

impl Jobs<'_> {
    /// Returns the findings, or says why the effects cannot be counted.
    fn judge(&self) -> Result<Vec<Finding>, String> {
        let (within, settle) = (self.client.within.map_or(WITHIN, |it| it.0), settle(self.client));
        let accepted = read_back::acknowledged(self.results, PAUSE)?;
        let overdue = self.overdue(&accepted, Instant::now() + within)?;
        let is_exact = self.client.claims == Some(Delivery::ExactlyOnce);
        let again = if is_exact || self.client.settle.is_some() {
            [accepted.clone(), self.unacknowledged()].concat()
        } else {
            overdue.clone()
        };
        if !again.is_empty() {
            thread::sleep(settle);
        }
        let mut found: BTreeMap<&str, (String, Vec<u64>)> = BTreeMap::new();
        for job in &again {
            let (invariant, what) = match self.count_patiently(job)? {
                0 if accepted.contains(job) => (LOST, format!("was accepted, but has no effect at {:.3}", time::now())),
                count @ 2.. if is_exact => (DUPLICATED, format!("has taken effect {count} times")),
                _ if overdue.contains(job) => (LATE, format!("took effect, but not `within` {within:?} after POST")),
                _ => continue,
            };
            found.entry(invariant.info.title).or_insert((what, vec![])).1.push(job.0);
        }
        if found.is_empty() {
            read_back::try_unsent_request(self.results, "effects", &accepted[0], |it| self.has_effect(it));
        }
        let checked = || accepted.iter().map(|(number, _)| *number).collect();
        Ok(found
            .into_iter()
            .map(|(title, (what, requests))| Finding {
                title,
                text: self.describe(&requests, &what),
                requests,
                checked: checked(),
            })
            .collect())
    }

    /// Waits for one job after the other, and returns those that have no effect at the deadline.
    fn overdue(&self, accepted: &[Sent], deadline: Instant) -> Result<Vec<Sent>, String> {
        let mut overdue = vec![];
        for job in accepted {
            while !self.has_effect(job) {
                if Instant::now() >= deadline {
                    overdue.extend((self.count_patiently(job)? == 0).then(|| job.clone()));
                    break;
                }
                thread::sleep(PAUSE);
            }
        }
        Ok(overdue)
    }

    /// Returns the jobs whose request has failed, if their number suffices to count their effects.
    fn unacknowledged(&self) -> Vec<Sent> {
        self.results.read(|Results { ended, captures, .. }| {
            let names = self.client.request.sample_captures(captures);
            let can_count = !self.effects.uses(&names);
            let failed = ended.iter().filter(|it| it.value.is_err() && can_count);
            failed.filter_map(|it| Some((it.number?, captures.clone()))).collect()
        })
    }

    fn has_effect(&self, job: &Sent) -> bool {
        self.count(job).is_ok_and(|count| count > 0)
    }

    fn count_patiently(&self, job: &Sent) -> Result<u64, String> {
        let again = |_| {
            thread::sleep(PAUSE);
            self.count(job)
        };
        let count = (1..TRIES).fold(self.count(job), |count, _| count.or_else(again));
        count.map_err(|error| self.describe(&[job.0], &format!("cannot be counted\n{error}")))
    }

    fn count(&self, job: &Sent) -> Result<u64, String> {
        let answer = self.reader.borrow_mut().ask(job).map(|answer| answer.text);
        self.results.update(|results| results.read_back.done += 1);
        match answer {
            Ok(text) if text.is_empty() => Ok(0),
            Ok(text) => text.parse().map_err(|_| {
                format!(
                    "{} is no number; let the query count, or capture the count in a group in `expect`",
                    quoted(&text)
                )
            }),
            Err(error) if error.reason == Reason::Status(404) => Ok(0),
            Err(error) => Err(error.text),
        }
    }

    /// Says `what` has become of the first of these jobs.
    fn describe(&self, numbers: &[u64], what: &str) -> String {
        let (first, others) = (numbers[0], &numbers[1..]);
        let sent = self.results.read(|all| all.ended.iter().find(|it| it.number == Some(first)).map(|it| it.begun));
        let line = format!("job {first} of `{}`, sent at {:.3}, {what}", self.client.name, sent.unwrap_or_default());
        let listed: Vec<String> = others.iter().take(LISTED_MAX).map(u64::to_string).collect();
        let more = if others.len() > LISTED_MAX { ", …" } else { "" };
        if others.is_empty() {
            line
        } else {
            format!("{line}\nlike {} more: {}{more}", others.len(), listed.join(", "))
        }
    }
}
