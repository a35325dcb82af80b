//! Breakpoints at the atomic operations of an ordinary test, at which its threads can switch.
//!
//! The search for the operations and the decisions are those of in-process programs. A breakpoint takes microseconds, so each
//! has a budget, and is removed while no other thread can run. A run that collects its steps has a second budget, which *must
//! never* change the operations at which threads can switch.

use std::collections::BTreeMap;
use std::io;

use tumult_base::Variation;
use tumult_interpose::atomics::Operation;
use tumult_linux::remote::Remote as _;
use tumult_linux::steps;
use tumult_runtime::runtime::{self, steps::Act};

use crate::stacks::atomic_operations;
use crate::thread::Thread;
use crate::tracee::Registers;

pub(crate) const INT3: u8 = 0xcc;
/// Number of executions of an instruction at which threads can switch, and of those that become steps. In unoptimised code, all
/// values of a type share one instruction.
const VISITS_MAX: u32 = 200;
const STEPS_MAX: u32 = 400;
/// Number of times that removed breakpoints return.
const ROUNDS_MAX: u32 = 200;

/// The breakpoints of an address space.
#[derive(Clone, Debug, Default)]
pub(crate) struct Breakpoints {
    /// The number that the loader has added to the addresses of the executable.
    base: usize,
    /// By their addresses; `None` until they are first needed.
    all: Option<BTreeMap<usize, Breakpoint>>,
    /// The addresses of those that are not set, but have budget left.
    removed: Vec<usize>,
    /// Whether the running thread can be suspended, and the number of times that this has begun.
    can_switch: bool,
    rounds: u32,
}

#[derive(Clone, Copy, Debug)]
struct Breakpoint {
    /// Its rank by address, which selects its random decisions. The address itself moves with the paths in the executable.
    number: usize,
    operation: Operation,
    /// The byte that it replaces.
    byte: u8,
    visits: u32,
    steps: u32,
}

impl Breakpoints {
    pub(crate) fn of_program_at(base: usize) -> Self {
        Self { base, ..Self::default() }
    }

    fn at(&mut self, place: usize) -> Option<&mut Breakpoint> {
        self.all.as_mut()?.get_mut(&place)
    }
}

impl Thread {
    /// Sets the breakpoints that the thread needs until it stops again.
    pub(crate) fn prepare_breakpoints(&self) -> io::Result<()> {
        let (image, is_program, threads) =
            (self.process.image(), self.proxy.is_ordinary_program(), self.proxy.threads());
        let is_due = |it: &Variation| matches!(it, Variation::Atomics(least) if threads >= *least);
        let mut state = image.breakpoints.borrow_mut();
        let can_switch = is_program
            && state.rounds < ROUNDS_MAX
            && runtime::current().executables.borrow().setup.variations.iter().any(is_due)
            && self.proxy.watches_accesses();
        state.rounds += u32::from(state.can_switch && !can_switch);
        state.can_switch = can_switch;
        let is_observed = is_program && threads > 1 && state.all.is_none() && steps::are_wanted();
        if !can_switch && !is_observed {
            return Ok(());
        }
        if state.all.is_none() {
            let found = atomic_operations(&self.process.executable());
            let new = found.iter().enumerate().map(|(number, &(at, operation, byte))| {
                (state.base + at, Breakpoint { number, operation, byte, visits: 0, steps: 0 })
            });
            let all: BTreeMap<_, _> = new.collect();
            (state.removed, state.all) = (all.keys().copied().collect(), Some(all));
        }
        state.removed.drain(..).try_for_each(|place| image.tracee.write_code(place, INT3))
    }

    /// Returns whether the thread has just executed one of the breakpoints.
    pub(crate) fn is_after_breakpoint(&self) -> bool {
        self.process.image().breakpoints.borrow_mut().at(self.context.registers.get().rip as usize - 1).is_some()
    }

    /// Executes the operation that this breakpoint has replaced. Other threads may run before.
    pub(crate) fn pass_breakpoint(&self) -> io::Result<()> {
        self.update(|registers| registers.rip -= 1);
        let (image, Registers { rip, rsp, rdi, .. }) = (self.process.image(), self.context.registers.get());
        let (place, mut state) = (rip as usize, image.breakpoints.borrow_mut());
        let can_switch = state.can_switch;
        let point = state.at(place).expect("the thread has stopped at it");
        let (is_visit, is_step) =
            (can_switch && point.visits < VISITS_MAX, steps::are_wanted() && point.steps < STEPS_MAX);
        (point.visits, point.steps) = (point.visits + u32::from(is_visit), point.steps + u32::from(is_step));
        let Breakpoint { number, operation, byte, visits, .. } = *point;
        if !is_visit && !is_step {
            state.removed.extend((visits < VISITS_MAX).then_some(place));
            return image.tracee.write_code(place, byte);
        }
        drop(state);
        let address = match operation {
            Operation::Load | Operation::Store => rdi as usize,
            _ => {
                let code = [&[byte], &image.tracee.code_at(place + 1)[..]].concat();
                self.addresses_of(&code).and_then(|mut all| all.pop()).unwrap_or(0)
            }
        };
        if is_visit {
            // The depth of the stack distinguishes the callers of a function that many share.
            let depth = self.first_stack.get().wrapping_sub(rsp) as usize;
            self.proxy.before_atomic(number ^ depth << 14, address, operation);
            if self.proxy.is_dismissed() {
                return Ok(());
            }
        }
        steps::note(|| Some(if operation == Operation::Load { Act::Reads } else { Act::Writes }(address as u64)));
        image.tracee.write_code(place, byte)?;
        // An instruction that faults has no effect, and faults again when the budget is spent.
        image.tracee.step(&self.context)?;
        image.tracee.write_code(place, INT3)
    }
}
