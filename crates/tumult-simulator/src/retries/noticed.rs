//! Finds a repeated write by the verdict of the test, for a server whose data is unknown.
//!
//! The client gets the same error, and retries alike, whether its request or the reply is lost. If the test fails only after
//! the lost reply, it has therefore noticed that the server has executed both attempts.
//!
//! *Must never* blame a retry that the server has refused, or has answered as a repetition.

use tumult_base::message::{Meaning, Message};
use tumult_base::{fixed_words, is_value, shortened, words};
use tumult_runner::search::census::{DisturbedRun, Retry};
use tumult_scenario::requests::{Exchange, Route, Transaction, transactions};

use super::attempts::{SHOWN, text};
use super::generated::masked;

/// Follows the write in a finding.
pub(super) const EVIDENCE: &str = "ran twice, and the test fails; it passes if the first attempt is lost";

/// A transaction of the client that has sent the disturbed request.
struct Step<'a> {
    transaction: Transaction<'a>,
    route: Route,
    /// The words of its request, without the values.
    wording: Vec<String>,
}

/// Returns the finding if the test fails because its retry of the disturbed request has taken effect again.
pub(super) fn duplicate(run: &DisturbedRun<'_>) -> Option<Retry> {
    let disturbed = run.has_failed.then(|| &run.listing.exchanges[run.disturbed])?;
    let steps = Step::all(&run.listing.exchanges, disturbed.sender);
    let firsts = steps.iter().filter(|step| step.last_exchange() == run.disturbed);
    let retried: Vec<_> = firsts.filter_map(|first| Some((first, from_retry(&steps, first)?))).collect();
    if retried.is_empty() {
        return None;
    }
    let control = (run.without_request)().filter(|control| control.passes)?;
    let [usual, of_control] = [run.usual, &control.exchanges].map(|all| Step::all(all, disturbed.sender));
    retried.into_iter().find_map(|(first, twice)| {
        // The failed run may have ended early, so only the control can tell a retry from the next step of the test.
        let count = |steps: &[Step<'_>]| steps.iter().filter(|step| step.is_like(first)).count();
        let once = from_retry(&of_control, first).filter(|_| count(&of_control) > count(&usual))?;
        let (retry, only_attempt) = (&twice[0], &once[0]);
        let mut later = twice.iter().zip(once).skip(1).take_while(|(ours, theirs)| ours.is_like(theirs));
        let has_effect = retry.is_accepted()
            && (retry.is_answered_like(only_attempt) || later.any(|(ours, theirs)| ours.reply() != theirs.reply()));
        has_effect.then(|| Retry::Duplicate(retry.last_exchange(), format!("`{}` {EVIDENCE}", first.describe())))
    })
}

/// Returns the `steps` of a run from the retry of the `first` attempt on.
fn from_retry<'s, 'a>(steps: &'s [Step<'a>], first: &Step<'_>) -> Option<&'s [Step<'a>]> {
    let is_retry =
        |step: &Step<'_>| step.transaction.calls[0].exchanges[0] > first.last_exchange() && step.is_like(first);
    Some(&steps[steps.iter().position(is_retry)?..])
}

impl<'a> Step<'a> {
    fn all(exchanges: &'a [Exchange], sender: u32) -> Vec<Self> {
        let step = |transaction: Transaction<'a>| {
            let route = exchanges[transaction.end().exchanges[0]].route();
            let wording = fixed_words(&text(&transaction.calls)).map(str::to_owned).collect();
            (route.sender == sender && transaction.operations().next().is_some()).then_some(Self {
                transaction,
                route,
                wording,
            })
        };
        transactions(exchanges).into_iter().filter_map(step).collect()
    }

    fn last_exchange(&self) -> usize {
        self.transaction.end().exchanges[1]
    }

    fn is_like(&self, other: &Step<'_>) -> bool {
        self.route == other.route && self.wording == other.wording
    }

    fn replies(&self) -> impl Iterator<Item = &'a Message> {
        self.transaction.calls.iter().flat_map(|call| call.reply.iter().copied())
    }

    /// Returns the text of its replies, without generated values.
    fn reply(&self) -> String {
        masked(&self.replies().map(|message| &*message.text).collect::<Vec<_>>().join(" "))
    }

    fn status(&self) -> Option<u16> {
        self.replies().filter_map(|message| message.status).last()
    }

    fn is_accepted(&self) -> bool {
        self.transaction.has_ended()
            && !self.transaction.is_undone()
            && self.replies().all(|message| message.meaning != Meaning::Error)
            && self.status().is_none_or(|status| status < 400)
    }

    fn is_answered_like(&self, other: &Step<'_>) -> bool {
        self.status() == other.status() && differ_only_in_counts(&self.reply(), &other.reply())
    }

    fn describe(&self) -> String {
        let messages = self.transaction.calls.iter().flat_map(|call| &call.request);
        let texts: Vec<&str> = messages.filter(|part| part.operation().is_some()).map(|part| &*part.text).collect();
        shortened(&texts.join("; "), SHOWN)
    }
}

/// Returns whether two replies have the same words, apart from values such as IDs and totals. A zero can be a flag, or say
/// that nothing has changed.
fn differ_only_in_counts(one: &str, other: &str) -> bool {
    let [ours, theirs] = [one, other].map(|text| words(text).map(|word| &text[word]).collect::<Vec<_>>());
    let is_count = |word: &str| is_value(word) && word != "0";
    ours.len() == theirs.len()
        && ours.iter().zip(&theirs).all(|(our, their)| our == their || is_count(our) && is_count(their))
}
