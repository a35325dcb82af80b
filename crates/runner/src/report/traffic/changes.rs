//! Compares each machine before and after the faults: what it no longer does, what it now repeats, and where it waits.

use std::time::Duration;

use super::message::Message;
use super::{Story, Traffic, seconds};
use tumult_base::{OrderBy, Time, VecMap};
use tumult_kernel::trace::Kind;
use tumult_kernel::world::ProcessEvent::{Resumed, Signalled, Started};

/// A machine has a habit if it does something this often.
const HABIT_MIN: usize = 3;
/// A habit has stopped after this many of its longest pauses, and not before this time.
const PAUSES: u32 = 3;
const SILENCE_MIN: Duration = Duration::from_secs(1);
/// Maximum number of stopped and of new habits of a machine, and of machines.
const HABITS_MAX: usize = 2;
const MACHINES_MAX: usize = 2;

/// The messages of one kind, in their order.
type Habit<'a> = Vec<&'a Message>;

impl Traffic<'_> {
    /// Describes the machines that have not returned to their habits after the faults, and what a `story` leaves out.
    pub(crate) fn changes(&self, story: &Story) -> Vec<String> {
        let faults = || self.run.faults.iter();
        let first = faults().filter_map(|it| it.injected_at).min();
        let Some(first) = first.filter(|_| !self.run.executables.launched.is_empty()) else { return vec![] };
        let last = faults().filter_map(|it| it.healed_at.or(it.injected_at)).max().unwrap_or(first);
        let machines = (0..self.view.names.len() as u32).map(|machine| self.changes_of(machine, first, last));
        let changed = machines.chain([self.reuse(first)]).filter(|lines| !lines.is_empty()).take(MACHINES_MAX);
        changed.flatten().chain(self.novelties(first, story)).collect()
    }

    /// Formats one line about a machine.
    pub(super) fn describe_change(&self, verb: &str, message: &Message, when: &str) -> String {
        let place = message.place.as_ref().map_or_default(|place| format!("   {place}"));
        format!("  {verb:<11}  {}  {}   ({when}){place}", self.route(message), self.words(message, &[]))
    }

    /// Describes one machine. The faults have lasted from `first` to `last`.
    fn changes_of(&self, machine: u32, first: Time, last: Time) -> Vec<String> {
        let change = self.view.recording.iter().rfind(|r| r.kind == Kind::Process && r.a_high() == machine);
        let is_running = change.is_some_and(|r| [Started, Resumed, Signalled].iter().any(|it| it.matches(&r)));
        let request = self.messages.iter().rfind(|it| it.from == machine && it.is_request());
        let Some(request) = request.filter(|_| is_running) else { return vec![] };
        let (old, new): (Vec<_>, Vec<_>) = self.habits(machine).into_iter().partition(|habit| habit[0].at < first);
        let end = self.run.ended_at;
        let has_stopped = |habit: &&Habit<'_>| {
            let before = habit.iter().map(|it| it.at).filter(|at| (self.run.executables.ready_at..first).contains(at));
            let times: Vec<Time> = before.chain([first]).collect();
            let pause = times.windows(2).map(|it| it[1] - it[0]).max().unwrap_or_default();
            let is_regular = times.len() > HABIT_MIN && 2 * pause < first - times[0];
            habit[0].is_request()
                && is_regular
                && latest(habit).at <= last
                && last + SILENCE_MIN.max(PAUSES * pause) < end
        };
        let stopped: Vec<&Habit<'_>> = old.iter().filter(has_stopped).take(HABITS_MAX).collect();
        let persists = |habit: &&Habit<'_>| {
            habit.iter().filter(|it| it.at > last + SILENCE_MIN).count() >= HABIT_MIN
                && (habit[0].error().is_some() || !stopped.is_empty())
        };
        let repeated: Vec<&Habit<'_>> = new.iter().filter(persists).take(HABITS_MAX).collect();
        if stopped.is_empty() && repeated.is_empty() {
            return vec![];
        }

        let line = |verb: &str, message: &Message, when: String| self.describe_change(verb, message, &when);
        let mut lines = vec![format!("{}, after the faults:", self.view.name(machine))];
        lines.extend(stopped.iter().map(|it| {
            line("no longer", latest(it), format!("{} times until {}", it.len(), seconds(latest(it).at, 3)))
        }));
        lines.extend(
            repeated
                .iter()
                .map(|it| line("now repeats", it[0], format!("{} times since {}", it.len(), seconds(it[0].at, 3)))),
        );
        let errors = new.iter().map(|habit| habit[0]).filter(|it| it.error().is_some());
        // A stack often follows the line that announces it.
        let error = errors.min_by_key(|it| it.at + if it.place.is_some() { Duration::ZERO } else { SILENCE_MIN });
        let error = error.filter(|error| repeated.iter().all(|habit| habit[0].kind != error.kind));
        lines.extend(error.map(|it| line("first error", it, format!("at {}", seconds(it.at, 3)))));
        let is_answered = request.reply().is_some_and(|reply| !self.messages[reply].is_lost());
        let verb = if is_answered || end < request.at + SILENCE_MIN { "last sent" } else { "no reply to" };
        lines.push(line(verb, request, format!("at {}", seconds(request.at, 3))));
        lines
    }

    /// Returns the requests of a machine, the errors that it gets, and its output, by kind and the most frequent first.
    fn habits(&self, machine: u32) -> Vec<Habit<'_>> {
        let is_own = |message: &&Message| match &message.link {
            Some(link) if !link.is_decoded => false,
            Some(link) if !link.is_from_client => link.to == machine && message.error().is_some(),
            _ => message.from == machine,
        };
        let mut kinds: VecMap<&str, Habit<'_>> = VecMap::new();
        self.messages.iter().filter(is_own).for_each(|it| kinds.get_or_default(&it.kind).push(it));
        let mut all: Vec<Habit<'_>> = kinds.into_values().collect();
        all.order_by(|habit| (std::cmp::Reverse(habit.len()), habit[0].event));
        all
    }
}

fn latest<'a>(habit: &Habit<'a>) -> &'a Message {
    habit.last().expect("a kind has a message")
}
