//! Packet rules: closures that drop, delay, duplicate or rewrite single packets.

use std::rc::Rc;

use crate::runtime::{NumberedRule, Rule, Run, apply_rules, current, try_current};
use tumult_base::RuleId;
use tumult_kernel::net::{PacketAction, PacketView};

/// Applies `rule` to every packet that is sent, until the guard is dropped. Rules run in the order in which they were
/// added; each sees the packet as the rule before it left it.
///
/// # Panics
/// Panics outside of a simulation.
#[must_use = "the rule ends when its guard is dropped; keep it, or call `.forever()`"]
pub fn rule(rule: impl Fn(&PacketView<'_>) -> PacketAction + 'static) -> RuleGuard {
    let run = current();
    apply_rules(run);
    RuleGuard { run: run.id, number: make(run, None, Rc::new(rule)) }
}

/// Adds a rule after the existing ones and returns its number.
pub fn make(run: &Run, named: Option<RuleId>, rule: Rule) -> u64 {
    let mut rules = run.rules.borrow_mut();
    let number = rules.last().map_or(0, |r| r.number + 1);
    rules.push(NumberedRule { number, named, rule });
    count(run, &rules);
    number
}

fn count(run: &Run, rules: &[NumberedRule]) {
    let unnamed = rules.iter().filter(|r| r.named.is_none()).count();
    run.world.borrow_mut().net.set_unnamed_rules(unnamed);
}

/// Keeps a rule active until it is dropped.
#[derive(Debug)]
pub struct RuleGuard {
    run: u16,
    number: u64,
}

impl RuleGuard {
    /// Keeps the rule active until the end of the run.
    pub fn forever(self) {
        std::mem::forget(self);
    }
}

impl Drop for RuleGuard {
    fn drop(&mut self) {
        if let Some(run) = try_current().filter(|run| run.id == self.run) {
            apply_rules(run);
            let at = run.rules.borrow().iter().position(|r| r.number == self.number);
            // The rule is removed before it is dropped: the closure's own destructor may use rules.
            let rule = at.map(|at| run.rules.borrow_mut().remove(at));
            count(run, &run.rules.borrow());
            drop(rule);
        }
    }
}
