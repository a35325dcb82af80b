//! The story of wrong data: the reads and writes of a [`Conflict`], interleaved, under their requests.

use super::conflicts::{Conflict, Inquiry, Relation, Work};
use super::message::{Part, words};
use super::origins::source;
use super::rows::{Row, render};
use super::steps::Step;
use super::{Story, Traffic};
use crate::secrets::masked;
use tumult_base::message::{Meaning, Verb};
use tumult_base::{OrderBy, VecMap, VecSet, shortened};
use tumult_runtime::runtime::Cause;

/// Maximum number of steps of each request or job.
const STEPS_MAX: usize = 7;
/// Number of characters up to which an operation is shown whole, and a result.
const WHOLE_MAX: usize = 110;
const RESULT_MAX: usize = 48;
/// Of a longer one, its beginning is shown, and the surroundings of a few words.
const START: usize = 32;
const CONTEXT: usize = 14;
const WORDS_MAX: usize = 4;

impl Traffic<'_> {
    /// Returns the story of the data that a failed check has read.
    pub(super) fn story_of_data(&self, steps: &[Step<'_>]) -> Option<Story> {
        let inquiry = Inquiry { traffic: self, steps, subject: self.subject(steps)? };
        let (conflict, executables) = (inquiry.conflict()?, &self.run.executables);
        let is_stored = inquiry.subject.servers.iter().any(|server| executables.launched.contains(server));
        let is_violation = matches!(self.run.failure.as_ref()?.cause, Cause::Violation { .. });
        let is_evident = conflict.relations.iter().any(|relation| *relation != Relation::Overlap);
        // Any other failure has a story of its own, or need not concern data at all.
        let is_query = is_violation && executables.requests.is_none() && (is_stored || !conflict.relations.is_empty());
        let is_of_failed_request = executables.requests.is_none()
            || conflict.work.iter().any(|work| work.is_named || Some(work.steps[0]) == inquiry.subject.anchor);
        if !(is_query || is_evident && is_of_failed_request) {
            return None;
        }

        let labels = inquiry.labels(&conflict);
        let shown: Vec<usize> = labels.keys().map(|n| steps[*n].request).collect();
        let hit = conflict.work.iter().find(|work| work.is_disturbed);
        let last = &steps[*hit.unwrap_or(&conflict.work[0]).steps.last()?];
        let mut faults = self.faults_near(&self.messages[last.request], None);
        faults.retain(|_| hit.is_some() || !conflict.relations.contains(&Relation::StaleRead));
        let mut rows: Vec<Row> = labels.iter().map(|(n, label)| inquiry.row(&steps[*n], label)).collect();
        rows.extend(faults.first().and_then(|fault| self.row_of_fault(fault, &shown)));
        rows.order_by(|row| row.at);
        let has_guess = labels.values().any(|label| label.ends_with('?'));
        let legend = has_guess.then(|| "? marks a step that may belong to another request".to_owned());
        Some(Story {
            lines: [inquiry.heading(&conflict)].into_iter().chain(render(&rows)).chain(legend).collect(),
            events: self.events(&shown, faults.first().copied()),
            has_difference: is_violation && is_stored && (is_evident || faults.is_empty()),
            // The changes after a fault would only repeat these lines.
            faults: faults.iter().filter(|_| !is_evident).map(|it| it.fault.id.clone()).collect(),
        })
    }
}

impl Inquiry<'_, '_> {
    fn heading(&self, Conflict { work, relations }: &Conflict<'_>) -> String {
        let name = |step: usize, among: &VecSet<&str>| {
            let name = self.steps[step].writes.iter().min_by_key(|name| !among.contains(*name));
            name.map_or_else(|| "the data".into(), |name| format!("`{}`", shortened(&masked(name), RESULT_MAX)))
        };
        let written = |work: &Work<'_>| name(work.writes[work.writes.len() - 1], &self.subject.names);
        let stale = [(1, "B", "A"), (0, "A", "B")].into_iter().find_map(|(n, late, early)| {
            let [read, write] = self.stale_read(work.get(n)?, work.get(1 - n)?)?;
            let data = name(write, &self.steps[read].names);
            let is_same = work[n].writes.iter().any(|own| self.steps[*own].writes == self.steps[write].writes);
            let own = if is_same { data.clone() } else { written(&work[n]) };
            Some(format!("{late} reads {data}, {early} changes it, and then {late} writes {own}:"))
        });
        stale.unwrap_or_else(|| match relations[..] {
            [] => format!("the write to {} that best matches the check:", written(&work[0])),
            [.., Relation::Overlap] => format!("A and B overlap, and both write {}:", written(&work[0])),
            _ => format!("A writes {}, and B writes it again:", written(&work[0])),
        })
    }

    /// Returns the steps that are shown, with the letters of their requests.
    fn labels(&self, conflict: &Conflict<'_>) -> VecMap<usize, String> {
        let stale = match &conflict.work[..] {
            [one, other] => [self.stale_read(one, other), self.stale_read(other, one)],
            _ => [None; 2],
        };
        let stale: Vec<usize> = stale.into_iter().flatten().flatten().collect();
        let mut labels: VecMap<usize, (String, bool)> = VecMap::new();
        for (work, letter) in conflict.work.iter().zip(['A', 'B']) {
            let own = self.chosen(work, &stale).into_iter().map(|n| (n, self.steps[n].origin.is_guess));
            let queued = source(&work.steps, self.steps).map(|write| [self.steps[write].origin.root, write]);
            for (n, is_guess) in own.chain(queued.into_iter().flatten().map(|n| (n, true))) {
                labels.get_or_insert(n, (String::new(), is_guess)).0.push(letter);
            }
        }
        labels.into_iter().map(|(n, (letters, is_guess))| (n, if is_guess { letters + "?" } else { letters })).collect()
    }

    /// Returns the steps of some work that matter most.
    fn chosen(&self, work: &Work<'_>, stale: &[usize]) -> Vec<usize> {
        let central = || work.writes.iter().chain(stale).map(|n| &self.steps[*n]);
        let names: VecSet<&str> = central().flat_map(|step| &step.names).chain(&self.subject.names).copied().collect();
        let values: VecSet<&str> = central().flat_map(Step::varying).collect();
        let rank = |n: usize| {
            let step = &self.steps[n];
            let reasons = [
                stale.contains(&n) || central().any(|it| it.origin.parent == Some(n)),
                stale.iter().any(|it| {
                    self.steps[*it].kind() == step.kind()
                        && step.varying().all(|value| self.steps[*it].values.contains_key(value))
                }),
                work.writes.contains(&n) && step.rare().any(|value| self.subject.values.contains(value)),
                central().any(|it| it.last == n && it.first != n),
                work.writes.contains(&n),
                self.traffic.messages[step.reply.unwrap_or(step.request)].is_lost(),
                !step.names.is_disjoint(&names),
                step.kind().is_some() && step.varying().chain(step.returned(1)).any(|value| values.contains(value)),
            ];
            Some((reasons.iter().position(|holds| *holds).filter(|_| !step.asked.is_empty())?, n))
        };
        let ranked: VecSet<(usize, usize)> = work.steps.iter().copied().filter_map(rank).collect();
        ranked.into_iter().take(STEPS_MAX).map(|(_, n)| n).collect()
    }

    fn row(&self, step: &Step<'_>, label: &str) -> Row {
        let message = &self.traffic.messages[step.request];
        let mut values: Vec<&str> = step.values.keys().copied().collect();
        values.order_by(|value| (step.values[value], !self.subject.values.contains(value)));
        let table =
            step.writes.first().or_else(|| step.names.first()).and_then(|name| Some(&name[words(name).next()?]));
        let wanted: Vec<&str> = table.into_iter().chain(values).take(WORDS_MAX).collect();
        let text = step.asked.iter().map(|part| whole(part)).collect::<Vec<_>>().join("; ");
        let parts = [
            Some(abridged(&masked(&text), &wanted)),
            result(step).map(|result| format!("=> {}", shortened(&masked(&result), RESULT_MAX))),
            self.traffic.fate(message).map(|fate| format!("** {fate} **")),
            self.traffic.view.recording.site(message.event).map(str::to_owned),
        ];
        let what = parts.into_iter().flatten().collect::<Vec<_>>().join("   ");
        Row { at: message.at, who: format!("{label:3} {}", self.traffic.route(message)), what }
    }
}

/// Returns an operation on one line. The description of a statement may lack its end.
fn whole(part: &Part) -> String {
    let sql = part.operation().filter(|it| matches!(it.verb, Verb::Statement | Verb::Begin(_) | Verb::Commit));
    let Some((statement, parameters)) = sql.and_then(|it| it.parts.split_first()) else { return part.text.clone() };
    let line = statement.split_whitespace().collect::<Vec<_>>().join(" ").replace(char::is_control, "·");
    if parameters.is_empty() { line } else { format!("{line} with {}", parameters.join(" | ")) }
}

/// Returns the answer to a step, unless it merely confirms it. An error is part of its fate.
fn result(step: &Step<'_>) -> Option<String> {
    step.kind().filter(|_| step.reply.is_some() && step.answers.iter().all(|part| part.meaning != Meaning::Error))?;
    let has_written = step.answers.iter().any(|part| matches!(part.meaning, Meaning::Written(1..)));
    match step.results().collect::<Vec<_>>()[..] {
        [] => (step.is_sql() && !has_written).then(|| "no rows".into()),
        ref rows => Some(rows.join("; ")),
    }
}

/// Shortens a long text to its beginning, and the surroundings of the `wanted` words.
fn abridged(text: &str, wanted: &[&str]) -> String {
    if text.chars().count() <= WHOLE_MAX {
        return text.to_owned();
    }
    let place = |word: &&str| words(text).filter(|it| text[it.clone()].eq_ignore_ascii_case(word)).last();
    let around = wanted.iter().filter_map(place).map(|it| it.start.saturating_sub(CONTEXT)..it.start + 2 * CONTEXT);
    let (kept, mut line): (Vec<_>, _) = (around.chain(std::iter::once(0..START)).collect(), String::new());
    for (at, c) in text.char_indices() {
        if kept.iter().any(|range| range.contains(&at)) {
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
        let line = abridged(&format!("SELECT {columns} FROM seats WHERE {columns} id = 64"), &["seats", "64"]);
        assert!(line.starts_with("SELECT é") && line.contains("FROM seats") && line.ends_with("id = 64"), "{line}");
        assert!(line.chars().count() < WHOLE_MAX, "{line}");
    }
}
