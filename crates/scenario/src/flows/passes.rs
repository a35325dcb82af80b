//! The passes of a client: one at each interval, or those of a schedule in a reference.

use std::time::Instant;

use super::{Record, Sender, answer_questions, expiry, read, update};
use crate::fault::load_factor;
use tumult_oracle::Pass;

/// Starts a pass at each interval until no further one is needed. The client has made its setup.
pub fn repeat(sender: &impl Sender) {
    let client = sender.client();
    let interval = read(client, |record| record.interval);
    // The samples of an experiment are taken at multiples of the interval, and fast answers should arrive between them.
    let mut next = Instant::now() + interval / 2;
    while !read(client, |record| record.is_over) {
        sender.sleep(next.saturating_duration_since(Instant::now()));
        if read(client, |record| record.script.borrow().is_some()) {
            return follow(sender);
        }
        // Each further pass would recur in all references.
        if read(client, |record| record.is_over && record.is_questioned) {
            break;
        }
        next = next.max(Instant::now()) + interval / load_factor();
        if read(client, Record::rests) {
            update(client, |record| record.left_out += 1);
        } else {
            sender.start_pass();
        }
    }
}

/// Sends the passes of its script one after the other, and answers the questions about them.
fn follow(sender: &impl Sender) {
    let (begun, client) = (Instant::now(), sender.client());
    // The setup has succeeded, although no pass may follow it.
    update(client, |record| record.begun = 1);
    for index in 0.. {
        let Some(Pass { at, .. }) = read(client, |record| record.scripted(index)) else { break };
        expiry::sleep_until(sender, begun + at);
        // The run may have continued from a snapshot, with another script.
        let pass = read(client, |record| record.scripted(index)).expect("that script has a pass at the same time");
        let mut sent = sender.replay(&pass);
        sent.as_mut().look = pass.look;
        update(client, |record| _ = record.passes.insert(pass.number, sent));
    }
    answer_questions(sender);
}

impl<P> Record<P> {
    /// Returns a pass of the client's script, at the pace of that script.
    fn scripted(&self, index: usize) -> Option<Pass> {
        let script = self.script.borrow();
        let script = script.as_ref()?;
        let pass = script.passes.get(index)?.clone();
        Some(Pass { at: if script.is_varied { pass.at * 3 / 2 } else { pass.at }, ..pass })
    }
}
