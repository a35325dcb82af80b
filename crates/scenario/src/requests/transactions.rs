//! Groups the messages of exchanges into [`Call`]s and [`Transaction`]s, which do not depend on how they were sent.

use std::collections::BTreeMap;
use std::ops::Range;

use super::Exchange;
use tumult_base::OrderBy;
use tumult_base::message::{Meaning, Message, Operation, Session, Verb};
use tumult_kernel::net::tcp::StreamId;

/// A command with its own reply. In Postgres, it has all statements up to a `Sync`.
#[derive(Debug)]
pub struct Call<'a> {
    /// Its number on its connection.
    pub number: usize,
    /// The indexes of the exchanges with its first and its last message.
    pub exchanges: [usize; 2],
    /// The index of the one with the last message of its reply.
    pub answered_in: Option<usize>,
    /// The messages of the client; at least one.
    pub request: Vec<&'a Message>,
    /// The messages of the server.
    pub reply: Vec<&'a Message>,
}

/// The calls from one idle state of a session to the next. A savepoint does not end it, and it may have been rolled back.
#[derive(Debug)]
pub struct Transaction<'a, C = StreamId> {
    /// Its connection.
    pub connection: C,
    /// At least one.
    pub calls: Vec<Call<'a>>,
}

impl<'a> Call<'a> {
    /// Returns the state of the session afterwards, if the server has finished it.
    pub fn session(&self) -> Option<Session> {
        self.reply.iter().rev().find_map(|message| message.session)
    }

    /// Returns its place in the stream of the client.
    pub fn bytes(&self) -> Range<usize> {
        self.request[0].bytes.start..self.request[self.request.len() - 1].bytes.end
    }

    /// Returns its operations.
    pub fn operations(&self) -> impl Iterator<Item = &'a Operation> {
        self.request.iter().filter_map(|message| message.operation())
    }

    /// Returns whether an SQL server reports changed rows.
    pub fn has_written(&self) -> bool {
        self.reply.iter().any(|message| matches!(message.meaning, Meaning::Written(1..)))
    }
}

impl<'a, C> Transaction<'a, C> {
    /// Returns its last call.
    pub fn end(&self) -> &Call<'a> {
        &self.calls[self.calls.len() - 1]
    }

    /// Returns whether the server has committed it or rolled it back.
    pub fn has_ended(&self) -> bool {
        self.end().session() == Some(Session::Idle)
    }

    /// Returns whether it has certainly not been committed.
    pub fn is_undone(&self) -> bool {
        let (end, earlier) = (self.end(), self.calls.iter().nth_back(1));
        end.session().is_some_and(|session| session != Session::Idle)
            || end.operations().any(|operation| operation.verb == Verb::Rollback)
            || end.reply.iter().any(|message| message.meaning == Meaning::Error)
            || earlier.and_then(Call::session) == Some(Session::InFailedTransaction)
    }

    /// Returns its operations.
    pub fn operations(&self) -> impl Iterator<Item = &'a Operation> {
        self.calls.iter().flat_map(Call::operations)
    }
}

/// Returns the transactions of `all` exchanges, in the order in which their last calls were sent.
pub fn transactions(all: &[Exchange]) -> Vec<Transaction<'_>> {
    transactions_of(all.iter().map(|exchange| (exchange.connection, [&exchange.request, exchange.reply_parts()])))
}

/// The same for any sequence of connections, each with some messages of its client and of its server.
pub fn transactions_of<'a, C: Copy + Ord>(
    all: impl Iterator<Item = (C, [&'a [Message]; 2])>,
) -> Vec<Transaction<'a, C>> {
    let mut transactions: Vec<Transaction<'_, C>> = vec![];
    for ((connection, _), call) in calls(all) {
        let is_open = |last: &&mut Transaction<'_, C>| {
            last.connection == connection && last.end().session().is_some_and(|session| session != Session::Idle)
        };
        match transactions.last_mut().filter(is_open) {
            Some(open) => open.calls.push(call),
            None => transactions.push(Transaction { connection, calls: vec![call] }),
        }
    }
    transactions.order_by(|transaction| transaction.end().exchanges[1]);
    transactions
}

fn calls<'a, C: Copy + Ord>(all: impl Iterator<Item = (C, [&'a [Message]; 2])>) -> BTreeMap<(C, usize), Call<'a>> {
    let mut calls = BTreeMap::new();
    for (index, (connection, [request, reply])) in all.enumerate() {
        for message in request {
            let Some(number) = message.call else { continue };
            let new = || Call { number, exchanges: [index; 2], answered_in: None, request: vec![], reply: vec![] };
            let call = calls.entry((connection, number)).or_insert_with(new);
            call.exchanges[1] = index;
            call.request.push(message);
        }
        for message in reply {
            if let Some(call) = message.call.and_then(|number| calls.get_mut(&(connection, number))) {
                call.answered_in = Some(index);
                call.reply.push(message);
            }
        }
    }
    calls
}
