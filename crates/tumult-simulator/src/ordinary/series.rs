//! Runs the tests of a suite that have the same servers one after the other, so that these start only once.
//!
//! The workers repeat the command line, and so know only the first request. Each run therefore carries its own.

use std::io::Write as _;

use tumult_runner::command::{AWAITS_REQUEST, Ended, Request};
use tumult_runner::search::census::Workers;

use super::request::resolve;
use super::{crash, run_test, simulation};
use crate::programs::Needs;

/// Runs the test of a request, and those that follow on standard input. Reports of failures go to standard error.
///
/// # Errors
/// Returns the message for an invalid request, and for a test that could not start.
pub(crate) fn run(first: &str) -> Result<Ended, String> {
    tumult_interpose::simulate_only_executables();
    let mut request = Request::parse(first)?;
    let needs: Needs = resolve(&mut request)?;
    let machine = &*Box::leak(Box::new(simulation::machine(&request, needs)?));
    machine.hide_secrets(&request);
    if let Some(search) = &request.crash {
        return crash::search(search, &request, machine).map(|it| it.map_or(Ended::Incomplete, Ended::from));
    }
    crate::plain_test::announce(request.must_pass, request.has_deployment());
    let workers = Workers::default();
    loop {
        let ended = run_test(&request, machine, &workers)?;
        if !request.shares_servers || workers.is_empty() {
            return Ok(ended);
        }
        _ = std::io::stdout().flush();
        _ = writeln!(std::io::stderr(), "{AWAITS_REQUEST}{}", ended as u8);
        let Some(Ok(next)) = std::io::stdin().lines().next() else { return Ok(ended) };
        request = Request::parse(&next)?;
        machine.hide_secrets(&request);
    }
}
