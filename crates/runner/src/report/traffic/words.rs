//! Puts the chosen steps of a story, and its faults, into words.

use std::collections::BTreeSet;

use super::Traffic;
use super::acts::{Act, Fate, Outcome, Role};
use super::compare::Pair;
use super::message::words;
use super::plot::Plot;
use crate::report::story::{Mark, Occurrence, Step};
use crate::secrets::masked;
use tumult_base::Time;
use tumult_kernel::disk::Action;
use tumult_kernel::trace::{Kind, RecordingInternals as _};
use tumult_scenario::fault::{self, What};
use tumult_scenario::races::Hold;
use tumult_scenario::requests::{Exchange, describe_access};

/// Maximum number of characters of the step that a fault has hit or of a warning, of any other step, and of a result.
const DECISIVE_MAX: usize = 200;
const TEXT_MAX: usize = 110;
const RESULT_MAX: usize = 64;
/// A longer text keeps at least this many characters of its beginning, and before each telling word. Twice as many follow that.
const START: usize = 32;
const CONTEXT: usize = 11;
/// Maximum number of the frames of a stack.
const PLACES_MAX: usize = 4;
/// Maximum number of the steps of a deploy or a failover.
const OPERATION_MAX: usize = 4;

impl Traffic<'_> {
    pub(super) const fn describe_reference(&self) -> &'static str {
        if self.run.listing.races.script.is_some() { "if B follows A" } else { "without the fault" }
    }

    /// Describes the `chosen` pairs, with the faults of their plot among them.
    pub(super) fn describe(&self, plot: &Plot<'_>, chosen: &[Pair<'_>], good: Option<&Self>) -> Vec<Step> {
        let mut steps: Vec<Step> = chosen.iter().map(|pair| self.step(plot, pair, good)).collect();
        let mut has_stack = false;
        for step in &mut steps {
            let is_first_stack = step.places.len() > 1 && !std::mem::replace(&mut has_stack, true);
            step.places.truncate(if is_first_stack { PLACES_MAX } else { 1 });
        }
        let mut faults: Vec<(usize, Step)> = vec![];
        let has_own_steps = |what: &What| matches!(what, What::Race(..) | What::Deploy(..) | What::Failover(..));
        for outcome in plot.faults.iter().filter(|outcome| !has_own_steps(&outcome.fault.what)) {
            let (at, event) = (outcome.injected_at.unwrap_or_default(), self.events_of(outcome).next().unwrap_or(0));
            let is_earlier = |act: &Act| act.effect.0 < event || act.at == at && act.event() < event;
            let position = chosen.iter().rposition(|pair| pair.ours.is_some_and(is_earlier)).map_or(0, |n| n + 1);
            faults.push((position, self.fault(outcome, plot.disturbed)));
        }
        // The latest steps of an operation before the last act matter most, and a later one can still destroy its data.
        let (operation, last) =
            (&self.run.listing.operations.steps, chosen.iter().filter_map(|pair| Some(pair.ours?.at)).max());
        let earlier = operation.partition_point(|(at, _)| Some(*at) <= last);
        for (at, text) in
            operation.iter().skip((earlier + 1).min(operation.len()).saturating_sub(OPERATION_MAX)).take(OPERATION_MAX)
        {
            let position =
                chosen.iter().rposition(|pair| pair.ours.is_some_and(|act| act.at < *at)).map_or(0, |n| n + 1);
            faults.push((position, of_fault(*at, text.clone(), vec![])));
        }
        if let Some((at, text)) = self.local_hold() {
            let position = chosen.iter().rposition(|pair| pair.ours.is_some_and(|act| act.at <= at));
            faults.push((position.map_or(0, |n| n + 1), of_fault(at, text, vec![])));
        }
        faults.sort_by_key(|(position, step)| (*position, step.failing.as_ref().map(|fault| fault.at_ms)));
        for (position, step) in faults.into_iter().rev() {
            steps.insert(position, step);
        }
        steps
    }

    /// Returns the time and the description of the hold of a race, if that is at no call to a server.
    fn local_hold(&self) -> Option<(Time, String)> {
        let (listing, record) = (&self.run.listing, &self.run.listing.races);
        let (script, held_for) = (record.script.as_ref()?, record.course.as_ref()?.held_for);
        let Exchange { sent, access, .. } = &listing.exchanges[script.hold().0];
        if script.is_simultaneous() {
            return Some((*sent + held_for, "A and B arrive at the same instant".into()));
        }
        let seconds = held_for.as_millis() as f64 / 1e3;
        Some((*sent, format!("A waits for {seconds} s before it {}", describe_access(access.as_ref()?, "`"))))
    }

    fn step(&self, plot: &Plot<'_>, pair: &Pair<'_>, good: Option<&Self>) -> Step {
        let (act, view) = (pair.act(), good.filter(|_| pair.ours.is_none()).unwrap_or(self).view);
        let is_disturbed = plot.disturbed.is_some_and(|act| pair.stands_for(act.event()));
        let names = act.names.iter().filter_map(|name| Some(&name[words(name).next()?]));
        let telling: Vec<&str> = names.chain(plot.item.words.iter().map(String::as_str)).chain(["WHERE"]).collect();
        let is_decisive = is_disturbed
            || act.role == Role::Alarm
            || plot.pinned.contains(&act.event())
            || act.is_change() && act.names.contains(&plot.item.place);
        let occurrence = |own: &Act, other: Option<&Act>| {
            let other: Vec<&str> =
                other.into_iter().flat_map(|other| words(&other.result).map(|word| &other.result[word])).collect();
            let new = words(&own.result)
                .map(|word| &own.result[word])
                .filter(|word| pair.mark == Mark::Changed && !other.contains(word));
            let telling: Vec<&str> =
                telling.iter().copied().filter(|word| own.result.contains(word)).chain(new).collect();
            let len_max = if matches!(own.outcome, Outcome::Failed(_)) { TEXT_MAX } else { RESULT_MAX };
            let result = abridged(&masked(&own.result), &telling, len_max);
            Occurrence { at_ms: milliseconds(own.effect.1), result, notes: Vec::from_iter(note(own)) }
        };
        let mut failing = pair.ours.map(|own| occurrence(own, pair.theirs));
        let mut good = pair.theirs.map(|own| occurrence(own, pair.ours));
        let hold = self.run.listing.races.script.as_ref().filter(|_| is_disturbed && self.local_hold().is_none()).map(
            |script| match script.hold().1 {
                Hold::Request => "sent before B began",
                Hold::Commit => "its commit waits for B",
                Hold::Reply => "its reply waits for B",
            },
        );
        let notes = &mut failing.as_mut().or(good.as_mut()).expect("a pair has an act").notes;
        notes.retain(|_| hold.is_none());
        notes.extend(hold.or(pair.repeats.map(|_| "again")).map(str::to_owned));
        notes.extend((pair.count > 1).then(|| format!("{} times", pair.count)));
        Step {
            mark: pair.mark,
            label: act.label.clone(),
            from: view.name(act.from).into(),
            to: act.receiver().map(|receiver| view.name(receiver).into()),
            text: abridged(&masked(&act.text), &telling, if is_decisive { DECISIVE_MAX } else { TEXT_MAX }),
            places: act.places.clone(),
            failing,
            good,
        }
    }

    /// Says what a fault has done to the `disturbed` request, or else names it.
    fn fault(&self, outcome: &fault::Outcome, disturbed: Option<&Act>) -> Step {
        let at = outcome.injected_at.unwrap_or_default();
        // The end of a phase can heal a fault early.
        let lasted = outcome
            .healed_at
            .map(|end| end.saturating_since(at))
            .or(outcome.fault.lasts)
            .filter(|time| !time.is_zero());
        let during = lasted.map_or_default(|time| format!(" for {} s", (time.as_millis() as f64) / 1e3));
        let is_sender = |name: &String| disturbed.is_some_and(|act| self.view.name(act.from) == name);
        let text = match &outcome.fault.what {
            What::Withhold(process) if is_sender(process) => format!("the reply is held back{during}"),
            What::Disconnect(_) if outcome.fault.lasts.is_some() => {
                format!("the connection breaks at each such request{during}")
            }
            What::Disconnect(_) => "the connection breaks".into(),
            What::Reject(_) => "the request gets a retryable error".into(),
            What::Reset(process) => format!("the connections of {process} break"),
            What::Cancel(process) => format!("a future of {process} is dropped"),
            What::Shutdown(process, _) => format!("{process} is asked to exit"),
            What::ShutdownAll(process, _) => format!("all processes of {process} are asked to exit"),
            What::PowerCycle(process, lost) if lost.is_empty() => format!("{process} is killed"),
            What::Kill(process) => format!("{process} is killed"),
            What::PowerCycle(process, _) | What::PowerLoss(process) => format!("{process} loses power"),
            what => format!("{what}{during}"),
        };
        let dropped = self.run.listing.suspensions.iter().filter(|future| future.is_cancelled);
        let places = dropped
            .filter(|_| matches!(outcome.fault.what, What::Cancel(_)))
            .flat_map(|future| future.lines.clone())
            .collect();
        // The steps show the losses that a search has chosen. Random ones can be anywhere.
        let losses = self.events_of(outcome).filter(|_| matches!(outcome.fault.what, What::PowerLoss(_)));
        let notes = losses.filter_map(|event| self.view.recording.explanation(event)).map(str::to_owned).collect();
        Step { places, ..of_fault(at, text, notes) }
    }

    /// Returns the events at which a fault begins and ends.
    pub(super) fn events_of(&self, fault: &fault::Outcome) -> impl Iterator<Item = usize> {
        let (all, times) = (self.view.recording.iter().enumerate(), [fault.injected_at, fault.healed_at]);
        all.filter(move |(_, r)| {
            matches!(r.kind, Kind::Fault | Kind::Process)
                && times.contains(&Some(r.at))
                && (r.kind, r.b) != (Kind::Fault, 0)
        })
        .map(|(n, _)| n)
    }
}

fn of_fault(at: Time, text: String, notes: Vec<String>) -> Step {
    let failing = Some(Occurrence { at_ms: milliseconds(at), notes, ..Occurrence::default() });
    Step {
        mark: Mark::Fault,
        label: String::new(),
        from: String::new(),
        to: None,
        text,
        places: vec![],
        failing,
        good: None,
    }
}

fn note(act: &Act) -> Option<String> {
    let is_of_name =
        matches!(act.role, Role::File(action) if ![Action::Write, Action::SetLen, Action::Allocate].contains(&action));
    Some(match &act.fate {
        Some(Fate::Lost(reason)) => format!("lost: {reason}"),
        Some(Fate::ReplyLost) => "its reply is lost".into(),
        Some(Fate::ReplyPending) => "its reply has not arrived".into(),
        Some(Fate::Late(time)) => format!("answered after {time:.1?}"),
        Some(Fate::Overtaking) => "on a connection that still owes a reply".into(),
        Some(Fate::Unsynced { is_lost, is_acknowledged }) => format!(
            "{}{}{}not synced",
            if *is_lost { "lost: " } else { "" },
            if *is_acknowledged { "acknowledged, but " } else { "" },
            if is_of_name { "its directory was " } else { "" }
        ),
        None if act.outcome == Outcome::Unanswered => "no reply".into(),
        None if act.outcome == Outcome::Undone => "not committed".into(),
        None => return None,
    })
}

fn milliseconds(at: Time) -> u64 {
    at.as_nanos() / 1_000_000
}

/// Shortens a text to about `len_max` characters: its beginning, and the surroundings of the `telling` words.
fn abridged(text: &str, telling: &[&str], len_max: usize) -> String {
    if text.chars().count() <= len_max {
        return text.to_owned();
    }
    let first = |word: &&str| words(text).find(|place| text[place.clone()].eq_ignore_ascii_case(word));
    let around =
        telling.iter().filter_map(first).map(|place| place.start.saturating_sub(CONTEXT)..place.end + 2 * CONTEXT);
    let mut kept = BTreeSet::from_iter(0..START);
    for range in around {
        if kept.len() + range.clone().filter(|at| !kept.contains(at)).count() <= len_max {
            kept.extend(range);
        }
    }
    let rest: Vec<usize> = (START..).filter(|at| !kept.contains(at)).take(len_max - kept.len()).collect();
    kept.extend(rest);
    let mut line = String::new();
    for (at, c) in text.char_indices() {
        if kept.contains(&at) {
            line.push(c);
        } else if !line.ends_with('…') {
            line.push('…');
        }
    }
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn long_statement_keeps_its_beginning_its_table_and_its_value() {
        let columns = "é, ".repeat(100);
        let line =
            abridged(&format!("SELECT {columns} FROM seats WHERE {columns} id = 64"), &["seats", "64"], TEXT_MAX);
        assert!(line.starts_with("SELECT é") && line.contains("FROM seats") && line.ends_with("id = 64"), "{line}");
        assert!(line.chars().count() <= TEXT_MAX, "{line}");
    }
}
