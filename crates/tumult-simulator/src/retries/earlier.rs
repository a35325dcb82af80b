//! [`Steps`]: finds the acknowledged work that a client repeats because it starts over after the disturbed request.

use tumult_base::message::Verb;
use tumult_runner::search::census::DisturbedRun;
use tumult_scenario::fault::What;
use tumult_scenario::requests::{Exchange, Transaction, transactions};

use super::attempts::{Attempts, may_write, text};
use super::generated::masked;

/// The transactions of the disturbed request's sender with all servers, in their order.
pub(super) struct Steps<'a> {
    all: Vec<Step<'a>>,
    /// Those of the undisturbed run.
    usual: Vec<Step<'a>>,
}

struct Step<'a> {
    transaction: Transaction<'a>,
    /// The server, and the text without generated values.
    identity: (u32, String),
}

impl<'a> Steps<'a> {
    /// Returns `None` unless the connection has broken. After a reply that is merely late, a periodic job also has one round more.
    pub(super) fn of(run: &DisturbedRun<'a>) -> Option<Self> {
        let What::Disconnect(_) = run.listing.fault.as_ref()?.fault.what else { return None };
        let sender = run.listing.exchanges[run.disturbed].sender;
        let [all, usual] = [&run.listing.exchanges[..], run.usual].map(|exchanges| {
            let step = |transaction: Transaction<'a>| {
                let exchange: &Exchange = &exchanges[transaction.end().exchanges[0]];
                (exchange.sender == sender && transaction.operations().any(|operation| operation.verb != Verb::Ping))
                    .then(|| Step { identity: (exchange.receiver, masked(&text(&transaction.calls))), transaction })
            };
            transactions(exchanges).into_iter().filter_map(step).collect()
        });
        Some(Self { all, usual })
    }

    /// Returns the steps just before the disturbed request that occur once more than usual, between it and its retry.
    pub(super) fn repeated(&self, run: &DisturbedRun<'_>) -> Vec<Attempts<'_>> {
        let (before, rest) = self.all.split_at(self.all.partition_point(|step| step.last_exchange() < run.disturbed));
        let after = &rest[rest.partition_point(|step| step.last_exchange() == run.disturbed)..];
        let Some(disturbed) = rest.first().filter(|step| step.last_exchange() == run.disturbed) else { return vec![] };
        let Some(retry) = after.iter().position(|step| step.identity == disturbed.identity) else { return vec![] };
        let mut between = after[..retry].iter().rev();
        let pairs = before.iter().rev().map_while(|first| {
            let [usual, now] =
                [&self.usual, &self.all].map(|all| all.iter().filter(|step| step.identity == first.identity).count());
            let second = between.find(|step| step.identity == first.identity).filter(|_| now == usual + 1)?;
            Some((&first.transaction, &second.transaction))
        });
        let writes = pairs.filter(|(first, second)| may_write(first) && first.has_ended() && second.has_ended());
        writes.map(|(first, second)| attempts(first, second)).collect()
    }
}

impl Step<'_> {
    fn last_exchange(&self) -> usize {
        self.transaction.end().exchanges[1]
    }
}

fn attempts<'a>(first: &'a Transaction<'a>, second: &'a Transaction<'a>) -> Attempts<'a> {
    Attempts {
        first: vec![first],
        second: vec![second],
        restart: &second.calls[0],
        counts: None,
        takes_id: false,
        is_acknowledged: true,
    }
}
