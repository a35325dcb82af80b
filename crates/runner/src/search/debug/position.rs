//! Finds the moment that a user has named in the recording of a run.

use super::{At, Output, Position, Request};
use crate::report::RunView;
use tumult_base::Time;
use tumult_kernel::trace::{Kind, Log, LogInternals as _, Recording};
use tumult_runtime::runtime::{Cause, Failure, FailureInternals as _, Moment};
use tumult_scenario::sim::RunOutcome;

/// Numbers of the events that are listed before and after the moment.
const LISTED: (usize, usize) = (20, 5);
/// Maximum number of steps that the debugger can go back at once.
const EARLIER_MAX: usize = 1_000;

/// Returns whether the process of a run has crashed or was ended. Its recording has only the last events.
pub(super) fn is_cut_short(run: &RunOutcome) -> bool {
    run.failure.as_ref().is_some_and(|failure| matches!(failure.cause, Cause::Crashed { .. } | Cause::Hung { .. }))
}

/// Returns the moment at which the run must stop, and its description. The failure of a test that `is_standalone` may
/// name no process. It then belongs to one that has crashed, or else to the first: the test, or the first server.
pub(super) fn find(run: &RunOutcome, request: &Request, is_standalone: bool) -> Result<(Moment, Position), String> {
    let at: At = request.at.parse().map_err(|fix| format!("stop at `{}`: {fix}", request.at))?;
    let names = &run.process_names;
    let number = |name: &String| names.iter().position(|known| known == name).map(|n| n as u32);
    let failure = run.failure.as_ref();
    let Some(recording) = run.recording.as_ref().filter(|recording| !recording.is_empty()) else {
        return Err(format!("replay the run: {}", failure.map_or("it has no events".into(), ToString::to_string)));
    };
    let unknown = |name| format!("find the process `{name}`: the run has {}", names.join(", "));
    let asked = request.process.as_ref().map(|name| number(name).ok_or_else(|| unknown(name))).transpose()?;
    if is_cut_short(run) {
        return until_signal(at, request);
    }
    let events = Events(recording);
    let is_for_disk = matches!(request.output, Output::Disk(_));
    let failed = failure.and_then(|failure| number(failure.process.as_ref()?));
    let failed = failed.or(is_standalone.then(|| run.executables.crashed.last().map_or(0, |(process, _)| *process)));
    let (moment, event) = match at {
        At::Failure => {
            let failure = failure.ok_or("stop at the failure: the run passes; name an event or a time with `--at`")?;
            events.failure(failure, &run.executables.crashed, asked.or(failed))
        }
        At::PowerLoss => {
            let event = RunView { recording, names }.last_power_loss(asked);
            event.map(|event| (Moment::Event(event as u64), event)).ok_or("stop at the power loss: the run has none")?
        }
        At::Event(event) if event < recording.len() => (Moment::Event(event as u64), event),
        At::Event(event) => return Err(format!("stop at event {event}: the last one is {}", recording.len() - 1)),
        At::Time(time) => {
            let event = if is_for_disk { events.last_until(time) } else { events.first_from(time, asked) };
            let late =
                || format!("stop at {time}: no code runs at or after that time; the run ends at {}", run.ended_at);
            event.map(|event| (Moment::Event(event as u64), event)).ok_or_else(late)?
        }
    };
    let only = (names.len() == 1).then_some(0);
    let process = asked.or(if at == At::Failure { failed } else { None }).or(events.process(event)).or(only);
    let view = RunView { recording, names };
    let line = |n: usize| view.event_view(n).map_or_default(|event| event.line);
    let text = match (at, failure) {
        (At::Failure, Some(failure)) => describe(failure, moment, process.map(|process| &*names[process as usize])),
        _ => format!("event {event}: {}", line(event).trim_start()),
    };
    let is_at_event = matches!(moment, Moment::Event(_));
    let earlier = (0..event + usize::from(!is_at_event)).rev().filter(|n| events.is_action(*n, process));
    let position = Position {
        text,
        events: events
            .around(event)
            .map(|n| format!("{} {n:>7} {}", if n == event { '>' } else { ' ' }, line(n)))
            .collect(),
        earlier: earlier.take(EARLIER_MAX).collect(),
        is_panic: matches!(moment, Moment::Panic { .. }),
        process: process.map(|process| (process, names[process as usize].clone())),
        ..Position::default()
    };
    let moment = match at {
        _ if !is_for_disk => moment,
        // An experiment goes on after its failure.
        At::Failure if failure.is_some_and(|failure| failure.at >= run.ended_at) => Moment::Failure,
        // The run continues to the end of the step, which must not contain a later change of the disk.
        _ => Moment::Event(events.last_change_of_disk(event, process).unwrap_or(0) as u64),
    };
    Ok((moment, position))
}

/// Returns the stop for a run that ends its process: a debugger follows it from its start.
fn until_signal(at: At, request: &Request) -> Result<(Moment, Position), String> {
    if (at, &request.output) != (At::Failure, &Output::Debugger) {
        return Err("find the moment: the run crashes or never ends, so remove `--at`, `--disk` and `--core`".into());
    }
    let text = "the start: the run continues until it crashes, or until you press Ctrl-C".into();
    Ok((Moment::Event(0), Position { text, continues: true, ..Position::default() }))
}

fn describe(failure: &Failure, moment: Moment, process: Option<&str>) -> String {
    let text = failure.to_string();
    let text = text.lines().next().unwrap_or_default();
    match moment {
        Moment::Crash(_, at) => format!("the crash of {} at {at}", process.unwrap_or_default()),
        Moment::Event(event) => format!("event {event}, the last action before the failure: {text}"),
        Moment::Panic { .. } | Moment::Failure => format!("the failure at {}: {text}", failure.at),
    }
}

/// The events of a run.
struct Events<'a>(&'a Recording);

impl Events<'_> {
    /// Returns the most telling moment of a failure for `process`, and the last event up to it.
    fn failure(&self, failure: &Failure, crashed: &[(u32, Time)], process: Option<u32>) -> (Moment, usize) {
        let last = self.0.len() - 1;
        if let Some((process, at)) = crashed.iter().rfind(|(crashed, _)| Some(*crashed) == process) {
            return (Moment::Crash(*process, *at), self.last_until(*at).unwrap_or(last));
        }
        match &failure.cause {
            Cause::Panic { message, site } => {
                // A message names the place of the first panic if it only passes that one on.
                let panics =
                    || self.0.logs().rev().filter(|log| log.target == Log::PANIC && message.contains(log.text));
                let file_and_line = |log: &Log<'_>| format!("{})", log.site.rsplit('/').next().unwrap_or_default());
                let first = panics().find(|log| message.ends_with(&file_and_line(log)));
                let panic = first.or_else(|| panics().find(|log| log.site == site));
                // The log lacks the panics of the test function.
                let unknown = if failure.process.is_none() { self.0.len() } else { 0 };
                let line = panic.as_ref().map_or(&**site, |log| log.site).rsplit(':').next().unwrap_or_default();
                let after = panic.as_ref().map_or(unknown, |log| log.after) as u64;
                let event = panic.map_or(last, |log| log.after.saturating_sub(1));
                (Moment::Panic { after, line: line.parse().unwrap_or(0) }, event)
            }
            _ if failure.is_hang() => (Moment::Failure, last),
            // The code that has caused these failures has returned when they are detected.
            _ => {
                let violation = self.0.iter().position(|r| r.kind == Kind::Violation);
                let actions = || (0..=violation.unwrap_or(last)).rev().filter(|n| self.is_action(*n, process));
                let is_update =
                    |n: &usize| self.0.get(*n).is_some_and(|r| (r.kind, r.at) == (Kind::Observe, failure.at));
                let action = violation.and_then(|_| actions().find(is_update)).or_else(|| actions().next());
                action.map_or((Moment::Failure, last), |event| (Moment::Event(event as u64), event))
            }
        }
    }

    /// Returns whether the code of a task has caused an event by a call, so that this code is on the stack.
    fn is_action(&self, event: usize, process: Option<u32>) -> bool {
        use Kind::{Disk, Note, Observe, Output, Point, Send, Site};
        let Some(r) = self.0.get(event) else { return false };
        let poll = self.0.cause(event).and_then(|cause| self.0.get(cause)).filter(|cause| cause.kind == Kind::Poll);
        matches!(r.kind, Send | Disk | Observe | Note | Site | Output | Point)
            && poll.is_some_and(|poll| process.is_none_or(|process| poll.a_high() == process))
    }

    /// Returns the process in which an event occurs.
    fn process(&self, event: usize) -> Option<u32> {
        let r = self.0.get(event)?;
        match r.kind {
            Kind::Deliver => Some(r.a_low()),
            Kind::Poll | Kind::Process | Kind::Disk | Kind::Send | Kind::End | Kind::Panic => Some(r.a_high()),
            _ => Some(self.0.get(self.0.cause(event)?).filter(|cause| cause.kind == Kind::Poll)?.a_high()),
        }
    }

    fn first_from(&self, time: Time, process: Option<u32>) -> Option<usize> {
        let first = self.0.iter().position(|r| r.at >= time)?;
        (first..self.0.len()).find(|event| self.is_action(*event, process))
    }

    fn last_until(&self, time: Time) -> Option<usize> {
        self.0.iter().take_while(|r| r.at <= time).count().checked_sub(1)
    }

    fn last_change_of_disk(&self, until: usize, process: Option<u32>) -> Option<usize> {
        let is_change = |n: &usize| self.0.get(*n).is_some_and(|r| matches!(r.kind, Kind::Disk | Kind::Process));
        (0..=until).rev().filter(is_change).find(|n| self.process(*n) == process)
    }

    /// Returns the events around `event`, without the technical ones.
    fn around(&self, event: usize) -> impl Iterator<Item = usize> {
        use Kind::{Draw, Poll, Segment, Timer};
        let is_listed = |n: &usize| self.0.get(*n).is_some_and(|r| !matches!(r.kind, Poll | Timer | Draw | Segment));
        let before: Vec<usize> = (0..event).rev().filter(is_listed).take(LISTED.0).collect();
        let after: Vec<usize> = (event + 1..self.0.len()).filter(is_listed).take(LISTED.1).collect();
        before.into_iter().rev().chain([event]).chain(after)
    }
}
