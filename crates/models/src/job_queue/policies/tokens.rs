//! A retry budget: each successful call pays for a part of a retry, so retries stay a small part of the load however
//! many calls fail.

use std::cell::Cell;

/// The settings of a retry budget. Finagle's retry budgets and gRPC's retry throttling work in the same way.
#[derive(Clone, Copy, Debug, PartialEq)]
pub struct RetryBudget {
    /// The initial and maximum number of available retries.
    pub most: f64,
    /// The part of a retry that each successful call adds.
    pub ratio: f64,
}

/// The retries that are available now.
#[derive(Debug)]
pub(super) struct Tokens {
    budget: RetryBudget,
    left: Cell<f64>,
}

impl Tokens {
    pub(super) fn new(budget: RetryBudget) -> Self {
        Self { budget, left: Cell::new(budget.most) }
    }

    /// Records a successful call.
    pub(super) fn earn(&self) {
        self.left.set((self.left.get() + self.budget.ratio).min(self.budget.most));
    }

    /// Returns whether a call may be retried, and takes the retry from the budget.
    pub(super) fn spend(&self) -> bool {
        let may = self.left.get() >= 1.0;
        if may {
            self.left.set(self.left.get() - 1.0);
        }
        may
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn retry_budget_grows_only_with_successful_calls() {
        let tokens = Tokens::new(RetryBudget { most: 2.0, ratio: 0.5 });
        assert!(tokens.spend() && tokens.spend() && !tokens.spend());
        tokens.earn();
        assert!(!tokens.spend(), "half a retry is not enough");
        tokens.earn();
        assert!(tokens.spend() && !tokens.spend());
        for _ in 0..100 {
            tokens.earn();
        }
        assert!(tokens.spend() && tokens.spend() && !tokens.spend(), "the budget is limited to `most`");
    }
}
