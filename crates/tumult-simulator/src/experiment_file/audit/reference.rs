//! The work of a client in a reference: the passes of a schedule, one after the other.

use std::time::Instant;

use tumult_oracle::{Extent, Pass};
use tumult_sim::Observed;

use super::{PassState, answer_questions, expiry, repeat_setup};
use crate::experiment_file::definition::Client;
use crate::experiment_file::http::Role;
use crate::experiment_file::request::send;
use crate::experiment_file::results::Results;
use crate::experiment_file::session::Session;

/// Sends the passes of its script, and answers the questions about them.
pub(in crate::experiment_file) fn follow(client: &'static Client, results: &Observed<Results>) {
    let (begun, steps) = (Instant::now(), &client.request.0);
    // The setup has succeeded, although no pass may follow it.
    results.update(|results| results.begun = 1);
    for index in 0.. {
        let Some(Pass { at, .. }) = scripted(results, index) else { break };
        expiry::sleep_until(client, results, begun + at);
        // The run may have continued from a snapshot, with another script.
        let pass = scripted(results, index).expect("that script has a pass at the same time");
        if pass.follows_setup {
            repeat_setup(results, &client.setup);
        }
        let mut state = results.read(|results| PassState::new(pass.number, &results.captures, &results.browser));
        let has_succeeded = steps[..pass.acknowledged].iter().all(|step| state.send(step).is_ok());
        if has_succeeded && pass.next != Extent::Nothing {
            let role = if pass.next == Extent::Whole { Role::Step } else { Role::FirstRequest };
            let browser = if pass.is_redirected { state.browser.clone() } else { state.browser.detached() };
            let mut session = Session::new(&browser, role);
            // The client of the disturbed run has not seen this page either.
            _ = send(&mut session, &steps[pass.acknowledged], pass.number, &state.captures);
        }
        state.pass.look = pass.look;
        results.update(|results| _ = results.audit.passes.insert(pass.number, state));
    }
    answer_questions(client, results);
}

/// Returns a pass of the client's script, at the pace of that script.
fn scripted(results: &Observed<Results>, index: usize) -> Option<Pass> {
    results.read(|results| {
        let script = results.audit.script.borrow();
        let script = script.as_ref()?;
        let pass = script.passes.get(index)?.clone();
        Some(Pass { at: if script.is_varied { pass.at * 3 / 2 } else { pass.at }, ..pass })
    })
}
