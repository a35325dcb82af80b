//! [`Story`]: the messages of the request that a failure names, up to the place at which it parts from a good one.

use std::collections::BTreeMap;
use std::time::Duration;

use super::follow::Path;
use super::message::Message;
use super::{Traffic, seconds};
use tumult_base::Time;
use tumult_kernel::net::DropReasonInternals as _;
use tumult_kernel::trace::{Kind, RecordInternals as _, RecordingInternals as _};
use tumult_runtime::net::DropReason;
use tumult_runtime::runtime::requests::Requests;
use tumult_scenario::fault::Outcome;

/// Maximum number of messages of the failed request, and of the good one.
const STEPS_MAX: usize = 13;
const MISSING_MAX: usize = 3;
/// A pause is unusual if it exceeds twice the duration of the good request by this time.
const SLACK: Duration = Duration::from_secs(1);
/// A message is the direct consequence of another one within this time.
const PROMPT: Duration = Duration::from_millis(20);

/// The course of a failed request.
#[derive(Clone, Debug, Default)]
pub(crate) struct Story {
    pub(crate) lines: Vec<String>,
    /// The events of these lines.
    pub(crate) events: Vec<usize>,
    /// Whether it differs from a good request. Otherwise the cause lies elsewhere, as with a write that a disk loses.
    pub(crate) has_difference: bool,
    /// The IDs of the faults, the closest to the difference first.
    pub(crate) faults: Vec<String>,
}

/// One line of a story.
struct Row {
    at: Time,
    who: String,
    what: String,
}

/// The differences between the messages of a failed and of a good request, by their indexes.
struct Comparison {
    extra: Vec<usize>,
    missing: Vec<usize>,
    /// The position of the last message before the first difference, if there is any.
    parting: Option<usize>,
}

impl Traffic<'_> {
    /// Returns the story of the request that the failure names, if it names one.
    pub(crate) fn story(&self) -> Option<Story> {
        let requests = self.run.executables.requests.as_ref()?;
        let paths = self.paths(requests);
        let (path, good) = (&paths[requests.failed], typical(requests, &paths));
        let ours: Vec<usize> = path.messages.iter().copied().collect();
        let theirs: Vec<usize> = good.map_or(path, |good| &paths[good]).messages.iter().copied().collect();
        let Comparison { extra, missing, parting } = self.compare(&ours, &theirs);
        let last = parting.unwrap_or(ours.len().checked_sub(1)?);
        let faults = self.faults_near(&self.messages[ours[last]], missing.first().map(|n| &self.messages[*n]));

        let first = last.saturating_sub(STEPS_MAX / 2).min(ours.len().saturating_sub(STEPS_MAX));
        let mut shown = ours[first..ours.len().min(first + STEPS_MAX)].to_vec();
        shown[0] = ours[0];
        let omitted = ours.len() - shown.len();
        let ends = parting.into_iter().chain((!missing.is_empty()).then_some(ours.len() - 1));
        shown.extend(ends.flat_map(|last| self.consequences(&ours[..=last], &paths)));
        shown.sort_unstable();
        shown.dedup();
        let is_repeated = |n: usize| {
            extra.contains(&n) && ours.iter().any(|it| *it < n && self.messages[*it].kind == self.messages[n].kind)
        };
        let mut rows: Vec<Row> = shown.iter().map(|n| self.row(*n, &path.values, &shown, is_repeated(*n))).collect();
        rows.extend(faults.first().and_then(|fault| self.row_of_fault(fault, &ours)));
        rows.sort_by_key(|row| row.at);

        let own_rows = rows.len();
        let values = good.map_or(&[][..], |good| &paths[good].values);
        rows.extend(missing.iter().take(MISSING_MAX).map(|n| self.row(*n, values, &[], false)));
        let mut lines = render(&rows);
        let name = |n: usize| format!("{} {}", requests.noun, requests.all[n].number);
        let verdict = good.map(|good| match (&*missing, &*extra) {
            ([_, ..], _) => format!("{}, which succeeded, continued with:", name(good)),
            (_, [_, ..]) => {
                format!(
                    "{}, which succeeded, had {} of these {} steps",
                    name(good),
                    ours.len() - extra.len(),
                    ours.len()
                )
            }
            _ => format!("{}, which succeeded, had the same steps, within {:.1?}", name(good), self.duration(&theirs)),
        });
        lines.splice(
            own_rows..own_rows,
            (omitted > 0).then(|| format!("… and {omitted} more")).into_iter().chain(verdict),
        );

        Some(Story {
            lines,
            events: self.events(&shown, faults.first().copied()),
            has_difference: parting.is_some(),
            faults: faults.iter().map(|it| it.fault.id.clone()).collect(),
        })
    }

    /// Returns the events at which these messages are sent and end, and those at which a fault begins and ends.
    fn events(&self, messages: &[usize], fault: Option<&Outcome>) -> Vec<usize> {
        let of_message =
            |n: &usize| [Some(self.messages[*n].event), self.messages[*n].link.as_ref().and_then(|it| it.end)];
        let of_fault = self.view.recording.iter().enumerate().filter(|(_, r)| {
            matches!(r.kind, Kind::Fault | Kind::Process)
                && fault.is_some_and(|it| [it.injected_at, it.healed_at].contains(&Some(r.at)))
        });
        messages.iter().flat_map(of_message).flatten().chain(of_fault.map(|(n, _)| n)).collect()
    }

    fn compare(&self, ours: &[usize], theirs: &[usize]) -> Comparison {
        let (mut extra, mut missing) = (vec![], theirs.to_vec());
        for own in ours {
            match missing.iter().position(|n| self.messages[*n].kind == self.messages[*own].kind) {
                Some(position) => drop(missing.remove(position)),
                None => extra.push(*own),
            }
        }
        // An earlier step that it lacks has not stopped it.
        let reached = theirs.iter().copied().rfind(|n| !missing.contains(n) && !self.is_of_first_server(*n, theirs));
        missing.retain(|n| Some(*n) > reached);
        let longest_pause = 2 * self.duration(theirs) + SLACK;
        let parting = (ours.iter().position(|n| self.messages[*n].is_lost()))
            .or_else(|| ours.windows(2).position(|two| self.duration(two) > longest_pause))
            .or_else(|| ours.len().checked_sub(1).filter(|_| !missing.is_empty()))
            .or_else(|| ours.windows(2).position(|two| extra.contains(&two[1])));
        Comparison { extra, missing, parting }
    }

    /// Returns whether a message involves the server that has accepted a request. It answers while others go on.
    fn is_of_first_server(&self, n: usize, steps: &[usize]) -> bool {
        self.messages[steps[0]].link.as_ref().is_some_and(|first| self.messages[n].involves(first.to))
    }

    fn duration(&self, messages: &[usize]) -> Duration {
        messages
            .first()
            .zip(messages.last())
            .map(|(first, last)| self.messages[*last].at - self.messages[*first].at)
            .unwrap_or_default()
    }

    /// Returns the messages without the values of a request that directly follow its last steps: the next request on the
    /// connection, such as a commit, and a printed stack.
    fn consequences(&self, steps: &[usize], paths: &[Path<'_>]) -> impl Iterator<Item = usize> {
        let after = |n: usize, time: Duration| {
            (n + 1..self.messages.len()).take_while(move |it| self.duration(&[n, *it]) <= time)
        };
        let is_free = |n: &usize| paths.iter().all(|path| !path.messages.contains(n));
        let is_inner = |it: &Message| it.link.is_some() && !it.involves(self.messages[steps[0]].from);
        let request = steps.iter().rfind(|n| is_inner(&self.messages[**n])).and_then(|sent| {
            let is_next = |it: &Message| it.is_request() && it.connection() == self.messages[*sent].connection();
            after(*sent, PROMPT).find(|n| is_next(&self.messages[*n])).filter(is_free)
        });
        let stack = steps.last().and_then(|last| {
            let step = &self.messages[*last];
            after(*last, SLACK).find(|n| self.messages[*n].place.is_some() && step.involves(self.messages[*n].from))
        });
        request.into_iter().chain(stack)
    }

    /// Returns the injected faults, beginning with those that are closest to the `last` usual message and hit the machines
    /// of it or of the `next` one.
    fn faults_near(&self, last: &Message, next: Option<&Message>) -> Vec<&Outcome> {
        let machines = |it: &Message| [Some(it.from), it.link.as_ref().map(|link| link.to)];
        let next = next.filter(|_| !last.is_lost());
        let names: Vec<&str> =
            next.into_iter().chain([last]).flat_map(machines).flatten().map(|it| self.view.name(it)).collect();
        let mut all: Vec<&Outcome> = self.run.faults.iter().filter(|it| it.injected_at.is_some()).collect();
        all.sort_by_key(|it| {
            let (start, hit) = (it.injected_at.unwrap_or_default(), it.fault.what.processes());
            let distance = start.saturating_since(last.at).max(last.at.saturating_since(it.healed_at.unwrap_or(start)));
            (!hit.is_empty() && hit.iter().all(|name| !names.contains(&name.as_str())), distance)
        });
        all
    }

    fn row(&self, n: usize, values: &[&str], shown: &[usize], is_repeated: bool) -> Row {
        let message = &self.messages[n];
        let has_request = message.request().is_some_and(|request| shown.contains(&request));
        let words = if has_request { message.excerpt(values) } else { self.words(message, values) };
        // A server sends all its replies from the same line.
        let site = self.view.recording.site(message.event).filter(|_| message.is_request());
        let place = message.place.as_deref().or(site).map(str::to_owned);
        let fate = self.fate(message).map(|fate| format!("** {fate} **"));
        let parts = [Some(words), is_repeated.then(|| "** again **".into()), fate, place];
        Row {
            at: message.at,
            who: self.route(message),
            what: parts.into_iter().flatten().collect::<Vec<_>>().join("   "),
        }
    }

    /// Describes what has happened to a message or to its reply, if that is unusual.
    fn fate(&self, message: &Message) -> Option<String> {
        let event = message.link.as_ref()?.end?;
        let end = self.view.recording.get(event)?;
        if message.is_lost() {
            let reason = match DropReason::from_word(end.packet().0).filter(|_| end.kind == Kind::Drop) {
                Some(DropReason::Unreachable) => format!("{} has no power", self.view.name(end.a_low())),
                Some(DropReason::NoListener) | None => "the connection is gone".into(),
                Some(other) => other.reason().into(),
            };
            return Some(format!("lost: {reason}"));
        }
        let is_usually_answered = || self.messages.iter().any(|it| it.kind == message.kind && it.reply().is_some());
        match message.reply().map(|reply| &self.messages[reply]) {
            Some(reply) if reply.is_lost() => Some("its reply is lost".into()),
            Some(reply) if reply.error().is_some() => Some(reply.excerpt(&[])),
            None if message.is_request() && is_usually_answered() => Some("no reply".into()),
            _ => (end.at > message.at + SLACK).then(|| format!("arrives at {}", seconds(end.at, 3))),
        }
    }

    /// Describes a fault. The files that a machine has lost matter only if the request was handed to it before.
    fn row_of_fault(&self, outcome: &Outcome, steps: &[usize]) -> Option<Row> {
        let (at, recording) = (outcome.injected_at?, self.view.recording);
        let requests = || {
            steps
                .iter()
                .map(|n| &self.messages[self.messages[*n].request().unwrap_or(*n)])
                .filter(|it| it.is_request() && it.at < at)
        };
        let stores = |machine: u32| {
            requests().filter_map(|it| it.link.as_ref()).any(|it| it.to == machine)
                && requests().all(|it| it.from != machine)
        };
        let changes =
            recording.iter().enumerate().filter(|(_, r)| r.at == at && r.kind == Kind::Process && stores(r.a_high()));
        let losses =
            changes.filter_map(|(n, _)| recording.explanation(n)).fold(String::new(), |all, it| all + ": " + it);
        let until = outcome.healed_at.filter(|end| *end > at).map(|end| format!(" until {}", seconds(end, 3)));
        let what = format!("{}{}{losses}", outcome.fault.what, until.unwrap_or_default());
        Some(Row { at, who: format!("fault {}", outcome.fault.id), what })
    }
}

/// Returns the good request that is closest to the failed one, among those with the most frequent number of messages.
fn typical(requests: &Requests, paths: &[Path<'_>]) -> Option<usize> {
    let good = || (0..paths.len()).filter(|n| requests.all[*n].is_good);
    let mut counts: BTreeMap<usize, usize> = BTreeMap::new();
    good().for_each(|n| *counts.entry(paths[n].messages.len()).or_default() += 1);
    good().min_by_key(|n| (std::cmp::Reverse(counts[&paths[*n].messages.len()]), n.abs_diff(requests.failed)))
}

/// Formats the rows, with the fewest decimals that tell their times apart, down to microseconds.
fn render(rows: &[Row]) -> Vec<String> {
    let suffices = |decimals: &u32| {
        rows.windows(2).all(|it| it[0].at == it[1].at || seconds(it[0].at, *decimals) != seconds(it[1].at, *decimals))
    };
    let decimals = (3..6).find(suffices).unwrap_or(6);
    let time = rows.iter().map(|row| seconds(row.at, decimals).len()).max().unwrap_or(0);
    let who = rows.iter().map(|row| row.who.chars().count()).max().unwrap_or(0);
    rows.iter().map(|row| format!("{:>time$}  {:<who$}  {}", seconds(row.at, decimals), row.who, row.what)).collect()
}
