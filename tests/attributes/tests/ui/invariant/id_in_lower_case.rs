#[path = "../stub.rs"]
mod tumult_sim;

use tumult_macros::invariant;
use tumult_sim::Verdict;

pub struct Ledger;

/// A job's effect is applied at most once.
#[invariant(id = "oversell", crate = crate::tumult_sim)]
pub fn at_most_once(_ledger: &Ledger) -> Verdict {
    Verdict::Holds
}

fn main() {}
