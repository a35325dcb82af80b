//! Puts the differences that the oracle finds into words.

use super::super::contrast::item_of;
use super::super::judge::Anomaly;
use super::Usual;
use crate::secrets::masked;
use tumult_base::{VecMap, shortened};
use tumult_oracle::{Difference, Harm, Operation, Place, Question, Round, Row, Source, Value};
use tumult_scenario::audit::{Answer, Flow, Item, Pass, Reading};
use tumult_scenario::defect::{Defect, Sign};

/// Maximum number of characters of a reply or of a row, and the number of a row's fields that are shown.
const SHOWN: usize = 200;
const FIELDS: usize = 6;

pub(super) struct Wording<'a> {
    pub(super) flows: &'a [Flow],
    pub(super) usual: &'a Usual,
}

impl Wording<'_> {
    pub(super) fn flow(&self, operation: Operation) -> &Flow {
        self.flows.iter().find(|flow| flow.client == operation.client).expect("the oracle knows only these clients")
    }

    pub(super) fn step(&self, operation: Operation) -> &str {
        &self.flow(operation).steps[operation.step].words
    }

    /// Returns the request, the table or the key.
    pub(super) fn place<'a>(&'a self, place: &'a Place) -> &'a str {
        if let Source::Reply(read) = place.source { self.step(read) } else { &place.name }
    }

    /// Describes a difference from the reference that has got the `usual` replies.
    pub(super) fn anomaly(&self, difference: &Difference, usual: &VecMap<Question, Reading>) -> Anomaly {
        let &Difference { harm, is_reliable, operation, ref place, question, count, .. } = difference;
        let reply = question.and_then(|question| self.flow(question.operation).replies.get(&question));
        let sign = match (harm, reply.map(|reply| reply.answer)) {
            (Harm::Partial, _) if operation.is_some() => Sign::HalfDone,
            (Harm::Partial, _) => Sign::PartShown,
            (Harm::Lost, Some(answer)) if answer.is_error() => Sign::Unreadable,
            (Harm::Lost, Some(_)) => Sign::NotShown,
            (Harm::Lost, None) => Sign::Missing,
            (Harm::Wrong, Some(Answer::Mismatch)) => Sign::Mismatch,
            (Harm::Wrong, _) => Sign::OtherValue,
            (Harm::Duplicated, Some(_)) => Sign::ShownTwice,
            (Harm::Duplicated, None) => Sign::Repeated,
        };
        let data = match sign {
            Sign::Missing | Sign::Repeated => self.usual.statements.name_for(difference),
            _ => self.place(place).into(),
        };
        let served = operation.or(question.map(|question| question.operation));
        let defect = Defect {
            sign,
            machine: served.and_then(|served| self.usual.machine_of(self.flow(served), served.step)),
            operation: operation.map(|write| self.step(write).into()),
            data: Some(data),
            size: (harm == Harm::Lost).then_some(count as u64),
            fields: difference.fields(),
        };
        let what = match question.zip(reply) {
            Some((question, reply)) => self.of_reply(difference, question, [Some(reply), usual.get(&question)]),
            None => self.of_item(difference),
        };
        let request = question.and_then(|question| {
            let pass = self.pass(question)?;
            let step =
                operation.filter(|write| write.client == question.operation.client).map_or(0, |write| write.step);
            Some((question.operation.client, pass.sent.get(step).or(pass.sent.last())?.clone()))
        });
        let item = Some(Item { request, ..item_of(difference) });
        let is_replacement = sign == Sign::OtherValue && difference.replaces_texts();
        Anomaly { item, is_replacement, ..Anomaly::new(defect, what) }.listed_unless(is_reliable)
    }

    fn pass(&self, question: Question) -> Option<&Pass> {
        self.flow(question.operation).passes.iter().find(|pass| Some(pass.number) == question.pass)
    }

    fn of_reply(&self, difference: &Difference, question: Question, replies: [Option<&Reading>; 2]) -> String {
        let [ours, theirs] = replies.map(|reply| reply.map_or_else(String::new, shown));
        let pass = self.pass(question);
        let write = difference.operation.filter(|write| write.client == question.operation.client);
        let history = pass.zip(write).and_then(|(pass, write)| {
            let end = if write.step < pass.acknowledged() { "succeeded" } else { "failed" };
            let n = self.flow(write).n(pass);
            pass.sent.get(write.step).map(|_| format!("for n = {n}, `{}` {end}, and ", self.step(write)))
        });
        let (history, read) = (history.unwrap_or_default(), self.step(question.operation));
        if question.round == Round::Retry {
            return format!("{history}its retry gets {ours} instead of succeeding");
        }
        let retry = if question.round == Round::Reread { "after its retry, " } else { "" };
        let is_long = |reply: Option<&Reading>| reply.is_some_and(|reply| reply.text.trim().chars().count() > SHOWN);
        let has_status = difference.actual.iter().flatten().any(|(path, _)| path.is_empty());
        if replies.into_iter().all(is_long) && !has_status {
            return format!("{history}{retry}{}", contrast(&format!("the reply to `{read}`"), difference));
        }
        format!("{history}{retry}`{read}` gets {ours} instead of {theirs}")
    }

    fn of_item(&self, difference: &Difference) -> String {
        let Difference { harm, operation, place, .. } = difference;
        let cause = operation.map(|write| {
            let kind = if *harm == Harm::Partial { "a failed" } else { "an acknowledged" };
            format!("after {kind} `{}`, ", self.step(write))
        });
        cause.unwrap_or_default() + &contrast(&subject_of(place), difference)
    }
}

pub(super) fn subject_of(place: &Place) -> String {
    format!("{}`{}`", if place.source == Source::Call { "the log of " } else { "" }, place.name)
}

pub(super) fn contrast(subject: &str, Difference { expected, actual, identity, .. }: &Difference) -> String {
    let row = Some(listed(identity)).filter(|row| !row.is_empty()).map_or_default(|row| format!(" for ({row})"));
    let item = |fields: &str| if fields.is_empty() { "an item".into() } else { format!("({fields})") };
    match [expected, actual].map(|row| row.as_ref().map(listed)) {
        [Some(expected), Some(actual)] if actual.is_empty() && expected.is_empty() => {
            format!("{subject} has an item whose generated values have another form{row}")
        }
        [Some(expected), Some(actual)] if actual.is_empty() => {
            format!("{subject} has an item without ({expected}){row}")
        }
        [Some(expected), Some(actual)] => format!("{subject} has ({actual}) instead of ({expected}){row}"),
        [Some(expected), None] => format!("{subject} lacks {}", item(&expected)),
        [None, actual] => format!("{subject} has {} in excess", item(&actual.unwrap_or_default())),
    }
}

/// Lists the fields of a row that do not vary. The path of a word in a text says nothing to a reader.
fn listed(row: &Row) -> String {
    let fields = row.iter().filter(|(path, value)| !path.is_empty() && !value.is_anonymous()).take(FIELDS);
    let field = |(path, value): &(String, Value)| match path
        .strip_prefix('.')
        .and_then(|path| path.rsplit("[]").next())
        .map(|name| name.trim_start_matches('.'))
    {
        Some(name) if !name.is_empty() && !name.contains(' ') => format!("{name}={value}"),
        _ => value.to_string(),
    };
    end_of(&fields.map(field).collect::<Vec<_>>().join(", "))
}

fn shown(reply: &Reading) -> String {
    match reply.answer {
        Answer::Expected | Answer::Mismatch if reply.text.trim().is_empty() => "an empty answer".into(),
        Answer::Expected | Answer::Mismatch => format!("`{}`", end_of(reply.text.trim())),
        Answer::Status(_) | Answer::Error => shortened(&reply.text, 2 * SHOWN),
    }
}

/// Returns the end of a text, on one line. A secret must be masked before the cut separates it from its name.
fn end_of(text: &str) -> String {
    let text = masked(text);
    let start = text.char_indices().nth_back(SHOWN).map(|(at, first)| at + first.len_utf8());
    start.map_or_else(|| text.clone(), |start| format!("…{}", &text[start..])).replace(char::is_control, " ")
}
