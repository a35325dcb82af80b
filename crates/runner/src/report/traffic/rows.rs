//! The lines of a story: messages with their fates, and faults.

use std::collections::BTreeSet;

use super::message::{Message, is_value, words};
use super::{SLACK, Traffic, seconds};
use tumult_base::Time;
use tumult_kernel::disk::Action;
use tumult_kernel::net::DropReasonInternals as _;
use tumult_kernel::trace::{Kind, RecordInternals as _, RecordingInternals as _};
use tumult_runtime::net::DropReason;
use tumult_scenario::fault::{Outcome, What};

/// Maximum number of files in a row.
const FILES_MAX: usize = 3;

/// One line of a story.
pub(super) struct Row {
    pub(super) at: Time,
    pub(super) who: String,
    pub(super) what: String,
}

impl Traffic<'_> {
    /// Returns the events at which these messages are sent and end, and those at which a fault begins and ends.
    pub(super) fn events(&self, messages: &[usize], fault: Option<&Outcome>) -> Vec<usize> {
        let of_message =
            |n: &usize| [Some(self.messages[*n].event), self.messages[*n].link.as_ref().and_then(|it| it.end)];
        let of_fault = self.view.recording.iter().enumerate().filter(|(_, r)| {
            matches!(r.kind, Kind::Fault | Kind::Process)
                && fault.is_some_and(|it| [it.injected_at, it.healed_at].contains(&Some(r.at)))
        });
        messages.iter().flat_map(of_message).flatten().chain(of_fault.map(|(n, _)| n)).collect()
    }

    pub(super) fn row(&self, n: usize, values: &[&str], shown: &[usize], is_repeated: bool) -> Row {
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
    pub(super) fn fate(&self, message: &Message) -> Option<String> {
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
        let is_usually_answered = || {
            let alike = || self.messages.iter().filter(|it| it.kind == message.kind && it.at < message.at);
            2 * alike().filter(|it| it.reply().is_some()).count() > alike().count()
        };
        match message.reply().map(|reply| &self.messages[reply]) {
            Some(reply) if reply.is_lost() => Some("its reply is lost".into()),
            Some(reply) if reply.error().is_some() => Some(reply.excerpt(&[])),
            None if message.is_request() && is_usually_answered() => Some("no reply".into()),
            _ => (end.at > message.at + SLACK).then(|| format!("arrives at {}", seconds(end.at, 3))),
        }
    }

    /// Describes a fault. The files that a machine has lost matter only if the request was handed to it before.
    pub(super) fn row_of_fault(&self, outcome: &Outcome, steps: &[usize]) -> Option<Row> {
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

    /// Lists the files that are named after a request, and that its server has written but not synced before a power loss.
    pub(super) fn row_of_files(&self, request: &Message, outcome: &Outcome) -> Option<Row> {
        let (What::PowerLoss(machine), server) = (&outcome.fault.what, request.link.as_ref()?.to) else { return None };
        let is_own = |path: &str| {
            words(path).map(|it| &path[it]).any(|it| is_value(it) && request.words().any(|word| word == it))
        };
        let (reply, mut unsynced) = (&self.messages[request.reply()?], BTreeSet::new());
        let later = self.view.recording.iter().enumerate().skip(request.event);
        let events = later.take_while(|(_, r)| Some(r.at) < outcome.injected_at).filter(|(_, r)| r.a_high() == server);
        for (event, change) in events.filter_map(|(event, _)| Some((event, self.view.file_change(event)?))) {
            let is_renamed = change.former.is_some_and(|former| unsynced.remove(&former));
            if is_renamed || change.action == Action::Write && event < reply.event {
                unsynced.insert(change.path);
            } else if [Action::Sync, Action::RemoveFile].contains(&change.action) {
                unsynced.remove(&change.path);
            }
        }
        let paths: Vec<String> = unsynced.into_iter().filter(|path| is_own(path)).take(FILES_MAX).collect();
        let what = format!("writes {}   ** not synced before the power loss **", paths.join(", "));
        let row = Row { at: self.arrival(request)?, who: format!("{machine} disk"), what };
        (!paths.is_empty() && machine == self.view.name(server)).then_some(row)
    }
}

/// Formats the rows, with the fewest decimals that tell their times apart, down to microseconds.
pub(super) fn render(rows: &[Row]) -> Vec<String> {
    let suffices = |decimals: &u32| {
        rows.windows(2).all(|it| it[0].at == it[1].at || seconds(it[0].at, *decimals) != seconds(it[1].at, *decimals))
    };
    let decimals = (3..6).find(suffices).unwrap_or(6);
    let time = rows.iter().map(|row| seconds(row.at, decimals).len()).max().unwrap_or(0);
    let who = rows.iter().map(|row| row.who.chars().count()).max().unwrap_or(0);
    rows.iter().map(|row| format!("{:>time$}  {:<who$}  {}", seconds(row.at, decimals), row.who, row.what)).collect()
}
