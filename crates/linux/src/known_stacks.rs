//! Backtraces of calls that repeat. A program may wait or lock a million times, but at few places.

use std::backtrace::Backtrace;
use std::rc::Rc;

use tumult_base::VecMap;
use tumult_interpose::ReturnAddresses;

/// The stacks that have been seen, by their depth: the address of a variable.
#[derive(Debug, Default)]
pub(crate) struct KnownStacks(VecMap<usize, Vec<(ReturnAddresses, Rc<Backtrace>)>>);

impl KnownStacks {
    /// Returns the backtrace of the calling thread. It is captured only if it is new.
    pub(crate) fn capture(&mut self) -> Rc<Backtrace> {
        let depth = (&raw const self).addr();
        let known = self.0.get_or_insert(depth, vec![]);
        let stack = known.iter().find(|(returns, _)| returns.are_unchanged()).map(|(_, stack)| Rc::clone(stack));
        stack.unwrap_or_else(|| {
            let stack = Rc::new(Backtrace::force_capture());
            known.push((ReturnAddresses::beyond(depth), Rc::clone(&stack)));
            stack
        })
    }
}
