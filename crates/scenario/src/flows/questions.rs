//! Asks the questions at the end of a run, in the process of a client: its reads, its failed writes, and its reads again.

use super::{POLL, PassOf, Record, Sender, expiry, read, update};
use crate::audit::{Answer, Reading};
use tumult_oracle::{Look, Operation, Question, Round};

/// Maximum number of failed writes that are repeated.
const RETRIES_MAX: usize = 6;

/// The round of questions that a client must ask now.
#[derive(Clone, Copy, Debug)]
pub(super) struct Due {
    pub(super) round: Round,
    /// Whether it includes the reads that name no pass.
    pub(super) reads_shared_data: bool,
}

/// Answers each round of questions after the last request of a client, if the search has any.
pub fn answer_questions<S: Sender>(sender: &S) {
    let client = sender.client();
    if !read(client, |record| record.is_questioned) {
        return;
    }
    while !read(client, |record| record.waiting.is_empty()) {
        sender.sleep(POLL);
    }
    update(client, |record| {
        if record.script.get_mut().is_none() {
            choose_looks(sender, record);
        }
    });
    let mut passes: Vec<PassOf<S>> = read(client, |record| record.passes.values().cloned().collect());
    for round in [Round::Read, Round::Retry, Round::Reread] {
        update(client, |record| record.is_idle = true);
        let Due { reads_shared_data, .. } = loop {
            match read(client, |record| record.due) {
                Some(due) if due.round == round => break due,
                _ if round == Round::Read => expiry::look(sender),
                _ => {}
            }
            sender.sleep(POLL);
        };
        let mut replies = if round == Round::Retry {
            passes.iter_mut().map(|pass| retry(sender, pass)).collect()
        } else {
            sender.read(&mut passes, reads_shared_data, None)
        };
        read(client, |record| match round {
            Round::Read => record.watched.restore(&mut replies),
            _ => record.watched.omit(&mut replies),
        });
        update(client, |record| {
            let client = record.process.0;
            let question = |(step, pass)| Question { operation: Operation { client, step }, pass, round };
            record.replies.extend(replies.into_iter().map(|(key, reply)| (question(key), reply)));
        });
        passes.retain(|pass| pass.as_ref().look == Look::Retry);
    }
    update(client, |record| record.is_idle = true);
}

/// Reads each pass that can have data. Within an outage, only the first and the last one can have reached a server.
fn choose_looks<S: Sender>(sender: &S, Record { steps, passes, .. }: &mut Record<PassOf<S>>) {
    let (has_reads, mut retries) = (steps.iter().any(|step| step.is_read), 0..RETRIES_MAX);
    let has_begun: Vec<bool> = passes.values().map(|pass| pass.as_ref().acknowledged() > 0).collect();
    for (index, pass) in passes.values_mut().enumerate() {
        if has_begun[index.saturating_sub(1)..has_begun.len().min(index + 2)].contains(&true) {
            let has_failed_write = steps.get(pass.as_ref().acknowledged()).is_some_and(|step| !step.is_read);
            let retries = has_failed_write && has_reads && sender.can_retry(pass) && retries.next().is_some();
            pass.as_mut().look = if retries { Look::Retry } else { Look::Read };
        }
    }
}

/// Repeats the step at which a pass has failed. Returns the result as an entry of [`Replies`](super::Replies).
fn retry<S: Sender>(sender: &S, pass: &mut PassOf<S>) -> ((usize, Option<u64>), Reading) {
    let step = pass.as_ref().acknowledged();
    pass.as_mut().sent.truncate(step);
    sender.retry(pass);
    let success = Reading { answer: Answer::Expected, text: String::new() };
    ((step, Some(pass.as_ref().number)), pass.as_ref().failure.clone().unwrap_or(success))
}
