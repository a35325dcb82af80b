//! Recognizes a test that is a simulation itself. The library ends it with a special code, which any test could use.

use tumult_runner::command::Request;
use tumult_runner::search::census::{Census, NESTED_EXIT_CODE, SIMULATED};
use tumult_sim::Cause;

/// Returns whether each seed has ended with that code, and the binary contains the library.
pub(super) fn is_simulation(census: &Census<'_>, request: &Request) -> bool {
    let exit = Cause::Ended { how: format!("exit({NESTED_EXIT_CODE})") };
    let exits = census.failures().filter(|failure| failure.cause == exit).count() as u64;
    let reads_variable = |binary: Vec<u8>| memchr::memmem::find(&binary, SIMULATED.as_bytes()).is_some();
    // Such a test has its own tokens.
    request.is_test
        && !census.is_replay()
        && exits == census.runs().max(1)
        && std::fs::read(&request.program).is_ok_and(reads_variable)
}
