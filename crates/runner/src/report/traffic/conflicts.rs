//! [`Conflict`]: the one or two requests or jobs that have most probably written the wrong data.

use std::cmp::Reverse;
use std::collections::BTreeMap;

use tumult_base::{OrderBy, VecMap, VecSet, shortened};

use super::Traffic;
use super::message::is_value;
use super::steps::Step;
use super::subject::{Subject, ancestry};
use crate::secrets::masked;

/// Each piece of work is compared with this many that begin next, and with as many of those that best match the check.
const PARTNERS: usize = 16;
/// Comparisons take quadratic time, so only the first step of a batch counts, and this many of its last.
const STEPS_MAX: usize = 200;
/// The weights of a fault during the work, and of a rare value that the check has too.
const IS_DISTURBED: u32 = 3;
const IS_NAMED: u32 = 2;

/// The steps that have one root.
#[derive(Clone, Debug)]
pub(super) struct Work<'a> {
    pub(super) steps: Vec<usize>,
    /// Those that have written the wrong data.
    pub(super) writes: Vec<usize>,
    /// The values of the check in these writes, and their weights, which grow with their rarity.
    matches: BTreeMap<&'a str, usize>,
    pub(super) is_named: bool,
    pub(super) is_disturbed: bool,
}

/// The ways in which two pieces of work meet, with their weights.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Relation {
    /// Both write the data, and neither ends before the other begins.
    Overlap = 1,
    /// Both make the same write, or write the same row.
    Repetition = 2,
    /// One writes although the other has changed what it read.
    StaleRead = 5,
}

#[derive(Debug)]
pub(super) struct Conflict<'a> {
    pub(super) work: Vec<Work<'a>>,
    /// The heaviest first.
    pub(super) relations: Vec<Relation>,
}

pub(super) struct Inquiry<'s, 'a> {
    pub(super) traffic: &'s Traffic<'s>,
    pub(super) steps: &'s [Step<'a>],
    pub(super) subject: Subject<'a>,
}

impl<'a> Inquiry<'_, 'a> {
    pub(super) fn conflict(&self) -> Option<Conflict<'a>> {
        let all = self.all_work();
        let is_anchor = |work: &Work<'_>| Some(work.steps[0]) == self.subject.anchor && !work.writes.is_empty();
        let relevance = |work: &Work<'_>| work.matches.values().sum::<usize>();
        let mut best: Vec<usize> = (0..all.len()).filter(|n| !all[*n].writes.is_empty()).collect();
        let mut groups: Vec<Vec<usize>> = best.iter().map(|n| vec![*n]).collect();
        best.order_by(|n| Reverse((is_anchor(&all[*n]), relevance(&all[*n]), *n)));
        best.truncate(PARTNERS);
        for one in 0..all.len() {
            let distant = best.iter().copied().filter(|other| *other > one + PARTNERS && best.contains(&one));
            groups.extend((one + 1..all.len()).take(PARTNERS).chain(distant).map(|other| vec![one, other]));
        }
        let rated = groups.into_iter().filter_map(|group| {
            let work: Vec<&Work<'a>> = group.iter().map(|n| &all[*n]).collect();
            let relations = match work[..] {
                [one, other] => Some(self.relations(one, other)).filter(|relations| !relations.is_empty())?,
                _ => vec![],
            };
            let weight = relations.iter().map(|relation| *relation as u32).sum::<u32>()
                + IS_DISTURBED * u32::from(work.iter().any(|it| it.is_disturbed))
                + IS_NAMED * u32::from(work.iter().any(|it| it.is_named));
            let is_recent = work.iter().flat_map(|it| &it.writes).any(|n| self.steps[*n].last >= self.subject.since);
            let relevance: usize = work.iter().map(|it| relevance(it)).sum();
            Some(((work.iter().any(|it| is_anchor(it)), weight, is_recent, relevance), work, relations))
        });
        let (_, work, relations) = rated.max_by_key(|(rank, ..)| *rank)?;
        Some(Conflict { work: work.into_iter().cloned().collect(), relations })
    }

    /// Describes a conflict, and returns its decisive steps.
    pub(super) fn heading(&self, Conflict { work, relations }: &Conflict<'_>) -> (String, Vec<usize>) {
        const NAME_MAX: usize = 48;
        let name = |step: usize, among: &VecSet<&str>| {
            let name = self.steps[step].writes.iter().min_by_key(|name| !among.contains(*name));
            name.map_or_else(|| "the data".into(), |name| format!("`{}`", shortened(&masked(name), NAME_MAX)))
        };
        let mut decisive: Vec<usize> = work.iter().filter_map(|work| work.writes.last().copied()).collect();
        let written = |work: &Work<'_>| name(work.writes[work.writes.len() - 1], &self.subject.names);
        let stale = [(1, "B", "A"), (0, "A", "B")].into_iter().find_map(|(n, late, early)| {
            let [read, write] = self.stale_read(work.get(n)?, work.get(1 - n)?)?;
            decisive.extend([read, write]);
            let data = name(write, &self.steps[read].names);
            let is_same = work[n].writes.iter().any(|own| self.steps[*own].writes == self.steps[write].writes);
            let own = if is_same { data.clone() } else { written(&work[n]) };
            Some(format!("{late} reads {data}, {early} changes it, and then {late} writes {own}:"))
        });
        let heading = stale.unwrap_or_else(|| match relations[..] {
            [] => format!("the write to {} that best matches the check:", written(&work[0])),
            [.., Relation::Overlap] => format!("A and B overlap, and both write {}:", written(&work[0])),
            _ => format!("A writes {}, and B writes it again:", written(&work[0])),
        });
        (heading, decisive)
    }

    /// Returns the work that has written anything between the start-up and the end of the check, in its order.
    fn all_work(&self) -> Vec<Work<'a>> {
        let (messages, check) = (&self.traffic.messages, &self.steps[self.subject.check]);
        let (checker, executables) = (messages[check.request].from, &self.traffic.run.executables);
        // A test's own program can use one query for its work and for its check.
        let is_check = |step: &Step<'_>| {
            let is_alike = step.kind() == check.kind() && !executables.launched.contains(&checker);
            check.writes.is_empty() && messages[step.request].from == checker && (is_alike || std::ptr::eq(step, check))
        };
        let end = self.steps[check.last].reply.unwrap_or(check.request);
        let mut roots: VecMap<usize, Vec<usize>> = VecMap::new();
        for (n, step) in self.steps.iter().enumerate().take_while(|(_, step)| step.request < end) {
            if messages[step.request].at >= executables.ready_at && !ancestry(self.steps, n).any(is_check) {
                roots.get_or_default(step.origin.root).push(n);
            }
        }
        let all = roots.into_values().map(|steps| self.work(steps));
        all.filter(|work| !work.writes.is_empty() || self.of(&work.steps).any(|step| !step.writes.is_empty())).collect()
    }

    fn work(&self, mut steps: Vec<usize>) -> Work<'a> {
        const UNIQUE: usize = 1 << 10;
        steps.drain(1..steps.len().saturating_sub(STEPS_MAX).max(1));
        let (messages, values) = (&self.traffic.messages, &self.subject.values);
        let writes: Vec<usize> = steps.iter().copied().filter(|n| self.writes_subject(&self.steps[*n])).collect();
        let matches = self.of(&writes).flat_map(|step| &step.values).filter(|(value, _)| values.contains(*value));
        let last = self.of(&steps).map(|step| step.reply.unwrap_or(step.request)).max().unwrap_or(0);
        let period = messages[self.steps[steps[0]].request].at..=messages[last].at;
        let is_cut = |step: &Step<'_>| messages[step.reply.unwrap_or(step.request)].link.is_lost;
        let mut faults = self.traffic.run.faults.iter().filter_map(|fault| fault.injected_at);
        let matches = matches.map(|(value, count)| (*value, UNIQUE / count)).collect();
        let is_named = self.of(&writes).flat_map(Step::rare).any(|value| values.contains(value));
        let is_disturbed = faults.any(|at| period.contains(&at) || at <= *period.end() && self.of(&steps).any(is_cut));
        Work { steps, writes, matches, is_named, is_disturbed }
    }

    fn writes_subject(&self, step: &Step<'_>) -> bool {
        if !self.subject.names.is_empty() {
            return !step.writes.is_disjoint(&self.subject.names);
        }
        // The check reads a view or a summary, or the writes hide in functions.
        let may_write = !step.writes.is_empty() || step.is_sql() && step.names.is_empty() && !step.values.is_empty();
        may_write && self.subject.servers.contains(&self.traffic.messages[step.request].link.to)
    }

    fn relations(&self, one: &Work<'_>, other: &Work<'_>) -> Vec<Relation> {
        let begins_within = |one: &Work<'_>, other: &Work<'_>| {
            self.of(&other.writes).any(|write| self.steps[one.steps[0]].request < self.end(write))
        };
        let is_same = |ours: &Step<'_>, theirs: &Step<'_>| {
            let is_row = |value| self.subject.values.contains(value) && theirs.rare().any(|it| it == value);
            let is_retry = one.is_disturbed && ours.operations().eq(theirs.operations());
            is_retry || ours.repeats(theirs) || ours.writes == theirs.writes && ours.rare().any(is_row)
        };
        let is_repeated = self.of(&one.writes).any(|ours| self.of(&other.writes).any(|theirs| is_same(ours, theirs)));
        let all = [
            (Relation::StaleRead, self.stale_read(one, other).or_else(|| self.stale_read(other, one)).is_some()),
            (Relation::Repetition, is_repeated),
            (Relation::Overlap, begins_within(one, other) && begins_within(other, one)),
        ];
        all.into_iter().filter_map(|(relation, holds)| holds.then_some(relation)).collect()
    }

    /// Returns a read of some work, and a write of the `other` that is committed between that and its own write.
    fn stale_read(&self, work: &Work<'_>, other: &Work<'_>) -> Option<[usize; 2]> {
        let (messages, own) = (&self.traffic.messages, *work.writes.last()?);
        let outdates = |write: &Step<'_>, read: &Step<'_>| {
            let (commit, Some(answer)) = (&self.steps[write.last], read.reply.map(|n| &messages[n])) else {
                return false;
            };
            // A read that has waited for a lock can be answered just before the commit is.
            let is_earlier =
                answer.at < messages[self.end(write)].at || Some(answer.event) < messages[commit.request].link.end;
            is_earlier && !write.writes.is_disjoint(&read.names)
        };
        let reads = work.steps.iter().copied().filter(|n| *n < own && self.steps[*n].is_read());
        let end = self.end(&self.steps[*other.steps.last()?]);
        let reads = reads.filter(|n| self.steps[*n].request < end && self.has_row(other, &self.steps[*n]));
        let order = |n: usize| (self.end(&self.steps[n]), n);
        let writes = || other.steps.iter().copied().rev().filter(|n| order(*n) < order(own));
        // A request also updates permissions and statistics, but without its own values.
        let closeness = |pair: &[usize; 2]| {
            let [read, write] = pair.map(|n| &self.steps[n]);
            let is_written = |value: &str| write.values.contains_key(value);
            // A constant number is usually a limit.
            let names = read.values.keys().copied().filter(|value| !is_value(value));
            let shared = names
                .chain(read.varying().filter(|value| is_value(value)))
                .filter(|value| is_written(value) && self.subject.values.contains(*value));
            (self.steps[write.origin.root].rare().any(is_written), shared.count())
        };
        let all = reads.flat_map(|read| writes().map(move |write| [read, write]));
        all.filter(|[read, write]| outdates(&self.steps[*write], &self.steps[*read])).max_by_key(closeness)
    }

    /// Returns whether some work concerns the rows that another has read.
    fn has_row(&self, work: &Work<'_>, read: &Step<'_>) -> bool {
        let wanted: VecSet<&str> = read.varying().collect();
        let mut alike = self.of(&work.steps).filter(|step| !step.names.is_disjoint(&read.names));
        alike.any(|step| {
            let has_same_rows = read.results().next().is_some() && step.results().eq(read.results());
            // A time in the condition differs although the rows are the same.
            let has_time = wanted.iter().any(|value| value.contains([':', '.']));
            wanted.iter().all(|value| step.values.contains_key(value)) || has_time && has_same_rows
        })
    }

    /// Returns the index of the last message in the transaction of a step.
    fn end(&self, step: &Step<'_>) -> usize {
        self.steps[step.last].reply.unwrap_or(self.steps[step.last].request)
    }

    fn of(&self, indexes: &[usize]) -> impl Iterator<Item = &Step<'a>> {
        indexes.iter().map(|n| &self.steps[*n])
    }
}
