//! The acts that stay within a machine: changes of its files, warnings in its output, and its exits.

use std::path::Path;
use std::time::Duration;

use super::Traffic;
use super::acts::{Act, Fate, Outcome, Role};
use super::message::fixed_words;
use crate::report::event::log_text;
use crate::report::how::FileChange;
use tracing::Level;
use tumult_base::{OrderBy, Time, VecMap, VecSet, shortened, without_colours};
use tumult_kernel::disk::Action;
use tumult_kernel::trace::{Kind, Log, LogInternals as _, Mark, Record};
use tumult_kernel::world::ProcessEvent;
use tumult_runtime::runtime::{tracebacks, within_packages};
use tumult_scenario::audit::Stop;

/// A machine is taken to work on a request for this long after its reply.
const AFTERMATH: Duration = Duration::from_millis(20);
/// Number of characters at the start of a line of output in which its level is looked for, and of words that make its kind.
const LEVEL_WITHIN: usize = 160;
const KIND_WORDS: usize = 10;
/// The endings of the words that mark a line of output as a warning.
const ALARMS: [&str; 8] = ["error", "exception", "fatal", "warn", "warning", "critical", "panic", "panicked"];

/// The latest work of a machine, with the event and the time of its message, and whether that has ended it.
type Latest = (usize, Option<usize>, Option<Time>);

impl Traffic<'_> {
    /// Returns the machines that a fault has stopped.
    pub(super) fn stopped(&self) -> Vec<u32> {
        let faults = self.run.faults.iter().filter(|outcome| outcome.injected_at.is_some());
        let stops = faults.filter(|outcome| Stop::from(outcome.fault.what.kind()) != Stop::None);
        stops.flat_map(|outcome| self.machines_of(outcome)).collect()
    }

    /// Adds them to the `acts`, which are calls, each under the work that its machine was doing.
    pub(super) fn add_local_acts(&self, acts: &mut Vec<Act>, stopped: &[u32]) {
        let mut timelines = VecMap::<u32, Vec<Latest>>::new();
        for act in &*acts {
            let mut add = |machine, event: Option<&usize>, ended| {
                timelines.get_or_default(machine).extend(event.map(|event| (*event, act.work, ended)));
            };
            let [sent, arrived, replied, answered] = [0, 1, 2, 3].map(|n| act.events.get(n));
            add(act.from, sent, None);
            add(act.from, answered, None);
            act.receiver().inspect(|receiver| add(*receiver, arrived, None));
            let end = replied.and_then(|event| self.view.recording.get(*event)).map(|reply| reply.at + AFTERMATH);
            act.receiver().inspect(|receiver| add(*receiver, replied, end));
        }
        let mut local = self.alarms();
        for (event, r) in self.view.recording.iter().enumerate() {
            if ProcessEvent::Started.matches(&r) {
                timelines.get_or_default(r.a_high()).push((event, None, None));
            }
            local.extend(self.exit(event, &r));
        }
        let stores: VecSet<u32> = acts.iter().filter(|act| act.is_to_store).filter_map(Act::receiver).collect();
        // The error of a store is in its reply, too.
        let failed: VecSet<u32> = local.iter().filter(|act| act.role == Role::Exit).map(|act| act.from).collect();
        local.retain(|act| !stores.contains(&act.from) || failed.contains(&act.from));
        for machine in stopped.iter().copied().collect::<VecSet<u32>>() {
            let changes = self.file_changes(machine);
            if stores.contains(&machine) {
                self.mark_unsynced_calls(acts, machine, &changes);
            } else {
                local.extend(changes);
            }
        }
        timelines.values_mut().for_each(|timeline| timeline.order_by(|(event, ..)| *event));
        for act in &mut local {
            let timeline = timelines.get(&act.from).map_or(&[][..], |timeline| timeline);
            let latest = timeline[..timeline.partition_point(|(event, ..)| *event <= act.event())].last();
            // A writer in the background saves the data of the latest request.
            let is_current =
                |end: &Option<Time>| end.is_none_or(|end| act.at <= end) || matches!(act.role, Role::File(_));
            act.work = latest.filter(|(.., end)| is_current(end)).and_then(|(_, work, _)| *work);
            if let Some(Fate::Unsynced { is_acknowledged, .. }) = &mut act.fate {
                let mut later = timeline.iter().filter(|(event, ..)| *event < self.stop_after(act.from, act.events[0]));
                *is_acknowledged = later.any(|(_, work, end)| *work == act.work && end.is_some());
            }
        }
        acts.extend(local);
        acts.order_by(|act| act.effect.0);
        acts.dedup_by(|next, first| {
            let continues = matches!(next.role, Role::File(_)) && (&next.text, next.work) == (&first.text, first.work);
            first.fate = first.fate.take().or_else(|| next.fate.clone().filter(|_| continues));
            continues
        });
    }

    /// Returns the event at which a machine was next killed, or lost its power.
    fn stop_after(&self, machine: u32, event: usize) -> usize {
        let is_stop = |r: &Record<'_>| ProcessEvent::PowerLost.matches(r) || ProcessEvent::Killed.matches(r);
        let mut later = (event..self.view.recording.len()).filter_map(|n| Some((n, self.view.recording.get(n)?)));
        later.find(|(_, r)| is_stop(r) && r.a_high() == machine).map_or(usize::MAX, |(n, _)| n)
    }

    fn local(&self, event: usize, (at, from): (Time, u32), role: Role, text: String) -> Act {
        let words: Vec<&str> = fixed_words(&text).take(KIND_WORDS).collect();
        let kind = format!("{} {}", self.role_of(from), words.join(" "));
        Act { events: vec![event], at, effect: (event, at), from, role, kind, text, ..Act::default() }
    }

    fn exit(&self, event: usize, r: &Record<'_>) -> Option<Act> {
        use ProcessEvent::{Aborted, Exited, Finished, OutOfMemory, Panicked};
        let is_client = self.is_client(r.a_high());
        let end =
            [Aborted, Exited, Finished, OutOfMemory, Panicked].into_iter().find(|end| end.matches(r) && !is_client)?;
        let text = match end {
            Exited | Finished => format!("exits with {}", (r.b >> 32) as i32),
            OutOfMemory => "runs out of memory".into(),
            _ => "crashes".into(),
        };
        let outcome = if Finished.matches(r) { Outcome::Done } else { Outcome::Failed(None) };
        Some(Act { outcome, ..self.local(event, (r.at, r.a_high()), Role::Exit, text) })
    }

    /// Returns the warnings and the errors of all machines, and the last line before each failure of one.
    fn alarms(&self) -> Vec<Act> {
        let (recording, mut machines, mut all) = (self.view.recording, VecMap::<u32, Vec<_>>::new(), vec![]);
        for (event, r) in recording.iter().enumerate() {
            if r.kind == Kind::Output && !r.bytes.is_empty() {
                let text = without_colours(&String::from_utf8_lossy(r.bytes));
                machines.get_or_default(r.a_high()).push((event, r.at, text, false));
            } else if ProcessEvent::Exited.matches(&r) || ProcessEvent::Aborted.matches(&r) {
                let last =
                    machines.get_or_default(r.a_high()).last_mut().filter(|(_, at, ..)| r.at <= *at + super::SLACK);
                if let Some((.., is_last)) = last {
                    *is_last = true;
                }
            }
        }
        for (from, lines) in machines.iter() {
            for printed in tracebacks::fold(lines.iter().map(|(_, _, text, _)| &**text)) {
                let (event, at, _, is_last) = lines[printed.index];
                let start = shortened(printed.text, LEVEL_WITHIN).to_lowercase();
                let has_level = fixed_words(&start).any(|word| ALARMS.iter().any(|alarm| word.ends_with(alarm)));
                if has_level || printed.has_frames() || is_last {
                    let text = printed.text.trim().replace(char::is_control, " ");
                    all.push(Act { places: printed.frames(), ..self.local(event, (at, *from), Role::Alarm, text) });
                }
            }
        }
        let is_alarm = |log: &Log<'_>| log.level <= Level::WARN && log.mark == Mark::Event || log.target == Log::PANIC;
        let is_failure = |log: &Log<'_>| {
            log.target == Log::PANIC && self.run.failure.as_ref().is_some_and(|failure| failure.at == log.at)
        };
        all.extend(recording.logs().filter(|log| is_alarm(log) && !is_failure(log)).filter_map(|log| {
            let text = log_text(&log).trim().replace(char::is_control, " ");
            let act = self.local(log.after.saturating_sub(1), (log.at, log.process?), Role::Alarm, text);
            let site = within_packages(log.site).unwrap_or(log.site);
            Some(Act { places: Vec::from_iter((!site.is_empty()).then(|| site.to_owned())), ..act })
        }));
        all
    }

    /// Returns the changes of the files of a machine. Those that a power loss has taken, or may have, get that fate.
    fn file_changes(&self, machine: u32) -> Vec<Act> {
        let (recording, mut all) = (self.view.recording, Vec::<Act>::new());
        let mut unsynced: Vec<(usize, FileChange)> = vec![];
        for (event, r) in recording.iter().enumerate().filter(|(_, r)| r.a_high() == machine) {
            if ProcessEvent::PowerLost.matches(&r) {
                let is_chosen = self.run.faults.iter().any(|outcome| {
                    outcome.injected_at == Some(r.at)
                        && outcome.fault.what.kind() == tumult_scenario::fault::FaultKind::PowerCycle
                });
                let (lost, pending): (Vec<usize>, _) =
                    (recording.causes(event).collect(), std::mem::take(&mut unsynced));
                let is_hit = |n: &usize| {
                    if is_chosen { lost.contains(&all[*n].event()) } else { pending.iter().any(|(own, _)| own == n) }
                };
                for n in (0..all.len()).filter(is_hit).collect::<Vec<_>>() {
                    all[n].fate = Some(Fate::Unsynced { is_lost: is_chosen, is_acknowledged: false });
                }
            }
            let Some(change) = self.view.file_change(event).filter(|_| r.b >> 63 == 0) else { continue };
            let FileChange { action, path, former, .. } = &change;
            let role = Role::File(if *action == Action::Open && !change.is_of_name { Action::SetLen } else { *action });
            let mut act = self.local(event, (r.at, machine), role, change.words());
            (act.names, act.places) =
                ([path.clone()].into(), recording.site(event).map(str::to_owned).into_iter().collect());
            for (_, earlier) in unsynced.iter_mut().filter(|(_, earlier)| Some(&earlier.path) == former.as_ref()) {
                earlier.path.clone_from(path);
            }
            unsynced.retain(|(_, earlier)| match action {
                Action::Sync => earlier.is_of_name || earlier.path != *path,
                Action::SyncDir => {
                    !earlier.is_of_name || Path::new("/").join(earlier.folder()) != Path::new("/").join(path)
                }
                Action::RemoveFile => earlier.path != *path,
                _ => true,
            });
            unsynced.extend((!matches!(action, Action::Sync | Action::SyncDir)).then_some((all.len(), change)));
            all.push(act);
        }
        all
    }

    /// Marks the writes that a store has acknowledged, but neither synced nor, if it was only killed, written to any file.
    fn mark_unsynced_calls(&self, acts: &mut [Act], store: u32, changes: &[Act]) {
        let mut stop = 0;
        let is_write =
            |act: &&mut Act| act.receiver() == Some(store) && act.is_change() && act.outcome == Outcome::Done;
        for act in acts.iter_mut().filter(is_write) {
            stop = if act.event() < stop { stop } else { self.stop_after(store, act.event()) };
            let Some(end) = self.view.recording.get(stop).filter(|end| act.answered_at.is_some() && act.at < end.at)
            else {
                continue;
            };
            let saving = Role::File(if ProcessEvent::Killed.matches(&end) { Action::Write } else { Action::Sync });
            let later = &changes[changes.partition_point(|change| change.event() < act.event())..];
            if later.iter().take_while(|change| change.event() < stop).all(|change| change.role != saving) {
                act.fate = Some(Fate::Unsynced { is_lost: false, is_acknowledged: true });
            }
        }
    }
}
