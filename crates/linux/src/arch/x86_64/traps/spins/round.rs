//! Proves that a loop cannot end by itself, from the instructions of one round.
//!
//! Going backwards from each branch gives the registers and the memory on which the branches depend. If all of them have
//! the same values after the round as before it, then each further round takes the same branches, until another thread
//! changes that memory. Other values, such as a counter that no branch reads, may change.
//!
//! This code runs in a signal handler that may have interrupted `malloc`, so only [`Inputs`] allocates.

use std::cell::UnsafeCell;
use std::cmp::Reverse;
use std::sync::OnceLock;

use libc::ucontext_t;

use super::instruction::{FLAGS, GENERAL, Instruction, Registers, Span, UPPER, VECTORS};
use crate::arch::traps::steps::register;
use tumult_interpose::is_in_stub;

/// Maximum number of instructions of a round.
pub(super) const CAPACITY: usize = 16 << 10;
/// Maximum number of times that a round passes its first instruction.
const VISITS_MAX: u32 = 16;
/// Maximum number of words of memory on which the branches depend at one time.
const WORDS_MAX: usize = 512;
const WORD: usize = 8;
/// The greatest length of a store, in bytes.
const STORE_MAX: usize = 64;
const PAGE: usize = 4096;

/// The result for a loop that cannot end by itself.
#[derive(Clone, Copy, Debug)]
pub(super) struct Proof {
    /// Number of instructions of a round.
    pub(super) steps: u32,
    /// Number of instructions up to a point of the round that is the same wherever the steps have begun.
    pub(super) steps_to_start: u32,
}

/// The position of an instruction. The least one of a loop is in its outermost function, which is least likely to hold
/// a lock. The stubs of atomic operations come last: a thread that stops after one may have just taken a lock.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    is_in_stub: bool,
    stack: Reverse<usize>,
    code: usize,
}

/// An executed instruction.
struct Step {
    position: Position,
    instruction: Instruction,
    /// The bytes that it has overwritten.
    overwritten: [u8; STORE_MAX],
    /// Whether a branch depends on it.
    matters: bool,
}

/// The values of the registers, by their bits in [`Registers`].
type Values = [u128; FLAGS + 1];

/// The instructions since the thread was first at the least position so far.
struct Round {
    steps: Vec<Step>,
    visits: u32,
    first_values: Values,
    memory: Bytes,
}

/// The only round. One thread at a time executes steps, and its search ends before another thread runs.
struct Shared(UnsafeCell<Round>);

// SAFETY: runs with unmodified programs take turns, and so do their threads.
unsafe impl Sync for Shared {}

static ROUND: OnceLock<Shared> = OnceLock::new();

/// Allocates the memory for searches, whose own time would depend on the machine.
pub(crate) fn prepare() {
    ROUND.get_or_init(|| {
        let (steps, memory) = (Vec::with_capacity(CAPACITY), Bytes(Vec::with_capacity(WORDS_MAX)));
        Shared(UnsafeCell::new(Round { steps, visits: 0, first_values: [0; FLAGS + 1], memory }))
    });
}

fn with<R>(f: impl FnOnce(&mut Round) -> R) -> R {
    // SAFETY: no `f` switches threads or calls this function, and requests are blocked meanwhile.
    f(unsafe { &mut *ROUND.get().expect("the memory is allocated before the handlers are installed").0.get() })
}

/// Forgets the steps of an earlier search.
pub(super) fn clear() {
    with(|round| round.steps.clear());
}

/// Adds the next instruction, unless the previous ones are the round of a loop that cannot end by itself.
///
/// # Safety
/// The calling thread is about to execute the instruction, and has executed all that were added since [`clear`].
pub(super) unsafe fn add(instruction: &Instruction, context: &ucontext_t) -> Option<Proof> {
    let (stack, code) = (Reverse(register(context, libc::REG_RSP)), register(context, libc::REG_RIP));
    let position = Position { is_in_stub: is_in_stub(code), stack, code };
    with(|round| {
        let first = round.steps.first().map(|step| step.position);
        if first == Some(position) {
            // SAFETY: the thread has just executed the steps.
            if unsafe { round.repeats(&values(context)) } {
                return Some(Proof { steps: round.steps.len() as u32, steps_to_start: round.start() as u32 });
            }
            round.visits += 1;
        }
        if first.is_none_or(|first| position < first) || round.visits == VISITS_MAX || round.steps.len() == CAPACITY {
            round.steps.clear();
            (round.visits, round.first_values) = (0, values(context));
        }
        let (stores, mut overwritten) = (instruction.stores, [0; STORE_MAX]);
        if stores.len > 0 {
            // SAFETY: the instruction is about to write to this page.
            let bytes = unsafe { within_page(stores) };
            overwritten[..bytes.len()].copy_from_slice(bytes);
        }
        round.steps.push(Step { position, instruction: *instruction, overwritten, matters: false });
        None
    })
}

impl Round {
    /// Returns whether the next round takes the same branches, and leaves the memory on which they depend in `memory`.
    ///
    /// # Safety
    /// The calling thread has just executed the steps.
    unsafe fn repeats(&mut self, values: &Values) -> bool {
        let Some(registers) = self.dependencies() else { return false };
        if (0..values.len()).any(|bit| registers & 1 << bit != 0 && values[bit] != self.first_values[bit]) {
            return false;
        }
        self.memory.0.iter().flat_map(Word::addresses).all(|at| {
            let stores_there = |step: &&Step| at.wrapping_sub(step.instruction.stores.at) < step.instruction.stores.len;
            self.steps.iter().find(stores_there).is_none_or(|first| {
                // SAFETY: the round has written to this byte.
                first.overwritten.get(at - first.instruction.stores.at) == Some(unsafe { &*(at as *const u8) })
            })
        })
    }

    /// Finds the registers and the memory on which the branches of this round and of all later ones depend. Returns `None`
    /// if that is too much memory.
    fn dependencies(&mut self) -> Option<Registers> {
        self.memory.0.clear();
        self.steps.iter_mut().for_each(|step| step.matters = false);
        let mut registers: Registers = 0;
        // Each pass goes back by one round. It ends when a pass finds no further instruction.
        loop {
            let mut has_grown = false;
            for (number, step) in self.steps.iter_mut().enumerate().rev() {
                let Instruction { reads, writes, loads, stores, branches, .. } = step.instruction;
                if self.memory.remove(stores) || registers & writes != 0 || branches || step.matters {
                    has_grown |= !std::mem::replace(&mut step.matters, true);
                    registers = registers & !writes | reads;
                    self.memory.insert(loads, number)?;
                }
            }
            if !has_grown {
                return Some(registers);
            }
        }
    }

    /// Returns the number of the step at which the least rotation of the round begins. It is not 0 only if the round
    /// passes its first instruction several times, as a loop over an array of flags does.
    fn start(&self) -> usize {
        let key = |step: &Step| (step.position, if step.matters { step.instruction.loads.at } else { 0 });
        let rotation = |from: usize| self.steps[from..].iter().chain(&self.steps[..from]).map(key);
        let visits = (0..self.steps.len()).filter(|number| self.steps[*number].position == self.steps[0].position);
        visits.min_by(|a, b| rotation(*a).cmp(rotation(*b))).unwrap_or(0)
    }
}

/// The memory on which the branches of the last proven loop depend, with its contents.
pub(super) struct Inputs(Vec<(usize, u8)>);

impl Inputs {
    /// # Safety
    /// The calling thread is in the loop of the last proof.
    pub(super) unsafe fn read() -> Self {
        with(|round| {
            round.memory.0.sort_unstable_by_key(|word| (word.first_load, word.at));
            let addresses = round.memory.0.iter().flat_map(Word::addresses);
            // SAFETY: the next round reads these bytes.
            Self(addresses.map(|at| (at, unsafe { (at as *const u8).read_volatile() })).collect())
        })
    }

    /// # Safety
    /// The calling thread is still in that loop.
    pub(super) unsafe fn have_changed(&self) -> bool {
        // SAFETY: the bytes are in the order of their loads, so the next round reads each one up to the first change.
        self.0.iter().any(|(at, value)| unsafe { (*at as *const u8).read_volatile() } != *value)
    }
}

/// A set of bytes of memory, with a fixed capacity.
struct Bytes(Vec<Word>);

/// Some bytes of an aligned word.
struct Word {
    at: usize,
    /// One bit for each byte.
    mask: u8,
    /// The number of the first step that loads one of them.
    first_load: usize,
}

impl Word {
    fn addresses(&self) -> impl Iterator<Item = usize> {
        (0..WORD).filter(|byte| self.mask & 1 << byte != 0).map(|byte| self.at + byte)
    }

    /// Returns the address and the mask of each word of a span.
    fn cover(span: Span) -> impl Iterator<Item = (usize, u8)> {
        let end = span.at + span.len;
        let words = if span.len == 0 { 0..0 } else { span.at - span.at % WORD..end };
        let below = |byte: usize| ((1_u16 << byte.min(WORD)) - 1) as u8;
        words.step_by(WORD).map(move |at| (at, below(end - at) & !below(span.at.saturating_sub(at))))
    }
}

impl Bytes {
    /// Adds the bytes that step `number` loads. Returns `None` if the set is full.
    fn insert(&mut self, span: Span, number: usize) -> Option<()> {
        for (at, mask) in Word::cover(span) {
            if let Some(word) = self.0.iter_mut().find(|word| word.at == at) {
                (word.mask, word.first_load) = (word.mask | mask, number);
            } else {
                (self.0.len() < WORDS_MAX).then(|| self.0.push(Word { at, mask, first_load: number }))?;
            }
        }
        Some(())
    }

    /// Removes bytes, and returns whether the set contained one of them.
    fn remove(&mut self, span: Span) -> bool {
        let mut contained = false;
        for (at, mask) in Word::cover(span) {
            let Some(index) = self.0.iter().position(|word| word.at == at) else { continue };
            contained |= self.0[index].mask & mask != 0;
            self.0[index].mask &= !mask;
            if self.0[index].mask == 0 {
                self.0.swap_remove(index);
            }
        }
        contained
    }
}

/// Returns the bytes of a store that are in its first page. A masked store may reach into a page that does not exist.
///
/// # Safety
/// The first byte can be read.
unsafe fn within_page<'a>(span: Span) -> &'a [u8] {
    // SAFETY: all bytes of a page have the same permissions.
    unsafe { std::slice::from_raw_parts(span.at as *const u8, span.len.min(STORE_MAX).min(PAGE - span.at % PAGE)) }
}

fn values(context: &ucontext_t) -> Values {
    /// The flags that state the result of an instruction.
    const RESULTS: usize = 0x8d5;
    let mut values = [0; FLAGS + 1];
    // SAFETY: the kernel saves the vector registers for each handler.
    let vectors = unsafe { &(*context.uc_mcontext.fpregs)._xmm };
    for (number, which) in GENERAL.into_iter().enumerate() {
        let value = register(context, which) as u128;
        (values[number], values[UPPER + number]) = (value & 0xff, value >> 8);
        values[VECTORS + number] = vectors[number].element.iter().fold(0, |all, part| all << 32 | u128::from(*part));
    }
    values[FLAGS] = (register(context, libc::REG_EFL) & RESULTS) as u128;
    values
}
