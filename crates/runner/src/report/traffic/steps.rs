//! [`Step`]: a call with its reply, its transaction, and the data that it names.

use std::collections::BTreeMap;

use super::Traffic;
use super::message::{Message, Part, words};
use super::origins::Origin;
use tumult_base::message::{Meaning, Operation, Verb};
use tumult_base::{OrderBy, VecMap, VecSet};
use tumult_scenario::requests::{Call, Transaction, transactions_of};

/// A value identifies a row or a job if no more steps of one kind have it.
const RARE_MAX: usize = 3;

/// A call, or a request that makes none.
#[derive(Debug, Default)]
pub(super) struct Step<'a> {
    /// The indexes of the message that completes it, and of the last one that answers it.
    pub(super) request: usize,
    pub(super) reply: Option<usize>,
    /// The event at which it was sent. Requests that share a connection can share a message too.
    pub(super) sent: usize,
    /// Its messages that are operations, and all of its reply.
    pub(super) asked: Vec<&'a Part>,
    pub(super) answers: Vec<&'a Part>,
    /// The indexes of the first and the last step of its transaction.
    pub(super) first: usize,
    pub(super) last: usize,
    /// The tables, keys and paths that it may have changed for good.
    pub(super) writes: VecSet<&'a str>,
    /// Those that it mentions, among all that the run writes.
    pub(super) names: VecSet<&'a str>,
    /// The values in its operations, and the number of the steps of its kind that have each.
    pub(super) values: BTreeMap<&'a str, usize>,
    /// The number of the steps of its kind, and of those with the very same operations.
    alike: usize,
    equal: usize,
    pub(super) origin: Origin,
}

impl<'a> Step<'a> {
    fn new(call: &Call<'a>, messages: &[Message], is_undone: bool) -> Self {
        let Message { parts, sends, .. } = &messages[call.exchanges[1]];
        // MariaDB also reports no row for an update that writes the present value, as a lost update does.
        let has = |meaning: Meaning| call.reply.iter().any(|part| part.meaning == meaning);
        let finds_no_row = has(Meaning::Ready) && has(Meaning::Written(0)) && !call.has_written();
        let has_effect = !is_undone && !finds_no_row && !has(Meaning::Error);
        let targets = call.operations().filter(|_| has_effect).flat_map(|operation| &operation.targets);
        Self {
            request: call.exchanges[1],
            reply: call.answered_in,
            sent: sends[parts.partition_point(|part| part.bytes.start < call.bytes().start)],
            asked: call.request.iter().copied().filter(|part| part.operation().is_some()).collect(),
            answers: call.reply.clone(),
            writes: targets.map(String::as_str).collect(),
            values: call.operations().flat_map(values).map(|value| (value, 0)).collect(),
            ..Self::default()
        }
    }

    pub(super) fn operations(&self) -> impl Iterator<Item = &'a Operation> {
        self.asked.iter().filter_map(|part| part.operation())
    }

    /// Returns the kind of its first operation that does more than control a transaction or a connection.
    pub(super) fn kind(&self) -> Option<&'a str> {
        let is_work = |verb| matches!(verb, Verb::Statement | Verb::Idempotent | Verb::Procedure | Verb::Other);
        Some(&self.operations().find(|operation| is_work(operation.verb))?.kind)
    }

    pub(super) fn is_sql(&self) -> bool {
        self.operations().any(|operation| operation.verb == Verb::Statement)
    }

    /// Returns whether it names data without asking for a change.
    pub(super) fn is_read(&self) -> bool {
        !self.names.is_empty() && self.operations().all(|operation| operation.targets.is_empty())
    }

    /// Returns the rows of its result, or its whole reply if it is no statement.
    pub(super) fn results(&self) -> impl Iterator<Item = &'a str> {
        let is_sql = self.is_sql();
        self.answers.iter().filter(move |part| !is_sql || part.meaning == Meaning::Row).map(|part| &*part.text)
    }

    /// Returns the words of its first `count` results.
    pub(super) fn returned(&self, count: usize) -> impl Iterator<Item = &'a str> {
        self.results().take(count).flat_map(|text| words(text).map(move |word| &text[word]))
    }

    /// Returns the values that not all steps of its kind have.
    pub(super) fn varying(&self) -> impl Iterator<Item = &'a str> {
        self.values.iter().filter(|(_, count)| **count < self.alike).map(|(value, _)| *value)
    }

    /// Returns the values that hardly any other step of its kind has.
    pub(super) fn rare(&self) -> impl Iterator<Item = &'a str> {
        self.values.iter().filter(|(_, count)| **count <= RARE_MAX).map(|(value, _)| *value)
    }

    /// Returns whether both have the same operations, although that is unusual.
    pub(super) fn repeats(&self, other: &Self) -> bool {
        self.equal <= RARE_MAX && self.operations().eq(other.operations())
    }
}

impl Traffic<'_> {
    /// Returns the steps in the order in which they were sent.
    pub(super) fn steps(&self) -> Vec<Step<'_>> {
        let transactions = self.transactions();
        let mut numbered: Vec<(usize, Step<'_>)> = vec![];
        for (number, transaction) in transactions.iter().enumerate() {
            let is_undone = transaction.is_undone();
            numbered.extend(transaction.calls.iter().map(|call| (number, Step::new(call, &self.messages, is_undone))));
        }
        numbered.retain(|(_, step)| !self.follows_failed_step(&self.messages[step.request]));
        numbered.order_by(|(_, step)| step.sent);
        let mut bounds: VecMap<usize, (usize, usize)> = VecMap::new();
        for (n, (number, _)) in numbered.iter().enumerate() {
            bounds.get_or_insert(*number, (n, n)).1 = n;
        }
        let placed = |(number, step)| Step { first: bounds[&number].0, last: bounds[&number].1, ..step };
        let mut steps: Vec<Step<'_>> = numbered.into_iter().map(placed).collect();
        count_values(&mut steps);
        let is_after_start = |step: &&Step<'_>| self.messages[step.request].at >= self.run.executables.ready_at;
        let written: VecSet<&str> = steps.iter().filter(is_after_start).flat_map(|it| &it.writes).copied().collect();
        for step in &mut steps {
            step.names = step.operations().flat_map(|operation| names(operation, &written)).collect();
        }
        self.find_origins(&mut steps);
        steps
    }

    /// Returns whether tumult has kept a request from arriving, because the pass of its function had already failed.
    fn follows_failed_step(&self, request: &Message) -> bool {
        let mut stopped = self.run.listing.exchanges.iter().filter(|exchange| exchange.is_stopped);
        request.link.is_lost && stopped.any(|exchange| (exchange.sender, exchange.sent) == (request.from, request.at))
    }

    /// Returns the transactions, and one for each other request.
    fn transactions(&self) -> Vec<Transaction<'_, u64>> {
        fn sides(message: &Message) -> (u64, [&[Part]; 2]) {
            (
                message.link.connection,
                if message.link.is_from_client { [&message.parts, &[]] } else { [&[], &message.parts] },
            )
        }
        let mut all = transactions_of(self.messages.iter().map(sides));
        for (n, message) in self.messages.iter().enumerate() {
            if message.link.is_from_client && message.parts.iter().all(|part| part.call.is_none()) {
                let request = message.parts.iter().collect();
                let call =
                    Call { number: 0, exchanges: [n; 2], answered_in: message.link.reply, request, reply: vec![] };
                all.push(Transaction { connection: message.link.connection, calls: vec![call] });
            }
        }
        all
    }
}

/// Returns the words of an operation that its kind lacks, without the numbers of placeholders.
fn values(operation: &Operation) -> impl Iterator<Item = &str> {
    let fixed: VecSet<String> = operation.kind.split(' ').map(str::to_uppercase).collect();
    let all = operation.parts.iter().flat_map(|part| words(part).map(move |word| (&part[..word.start], &part[word])));
    all.filter(move |(before, word)| !before.ends_with('$') && !fixed.contains(&word.to_uppercase())).map(|it| it.1)
}

/// Returns those of the `known` names that an operation mentions.
fn names<'a>(operation: &Operation, known: &VecSet<&'a str>) -> Vec<&'a str> {
    let find = |name: &str| known.binary_search(&name).ok().map(|at| known[at]);
    match (operation.verb, &operation.parts[..]) {
        (_, []) => vec![],
        (Verb::Idempotent | Verb::Procedure | Verb::Other, [first, arguments @ ..]) => {
            first.split([' ', '?']).chain(arguments.iter().map(String::as_str)).filter_map(find).collect()
        }
        (_, [sql, ..]) => {
            sql.to_lowercase().split(|c: char| !c.is_alphanumeric() && c != '_').filter_map(find).collect()
        }
    }
}

fn count_values<'a>(steps: &mut [Step<'a>]) {
    let parts = |step: &Step<'a>| step.operations().map(|operation| &operation.parts).collect::<Vec<_>>();
    let (mut kinds, mut values, mut wholes) = (BTreeMap::new(), BTreeMap::new(), BTreeMap::new());
    for step in &*steps {
        *kinds.entry(step.kind()).or_insert(0) += 1;
        *wholes.entry(parts(step)).or_insert(0) += 1;
        for value in step.values.keys() {
            *values.entry((*value, step.kind())).or_insert(0) += 1;
        }
    }
    for step in steps {
        let kind = step.kind();
        (step.alike, step.equal) = (kinds[&kind], wholes[&parts(step)]);
        for (value, count) in &mut step.values {
            *count = values[&(*value, kind)];
        }
    }
}
