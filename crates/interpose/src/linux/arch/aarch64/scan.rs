//! Finds the atomic operations in the code. Each instruction is as long as a jump, so a window has only one.
//!
//! A loop with an exclusive load gets no window. The processor repeats it after any interrupt, so the number of its rounds
//! depends on real time.

use std::ffi::CStr;
use std::ops::Range;

use crate::linux::image::atomics::{Description, Operation, Program};

/// The length of each instruction.
pub(super) const LEN: usize = 4;

/// Parts of the symbols of the functions that make one atomic operation: those of std, and the compiler's helpers for up to
/// eight bytes.
pub(crate) const ACCESSORS: [(&CStr, Operation); 8] = [
    (c"6atomic11atomic_load", Operation::Load),
    (c"6atomic12atomic_store", Operation::Store),
    (c"__aarch64_swp", Operation::Swap),
    (c"__aarch64_ld", Operation::Update),
    (c"__aarch64_cas1_", Operation::CompareExchange),
    (c"__aarch64_cas2_", Operation::CompareExchange),
    (c"__aarch64_cas4_", Operation::CompareExchange),
    (c"__aarch64_cas8_", Operation::CompareExchange),
];

/// The instructions that are atomic operations: a mask, and the value of these bits. The first match counts.
const INSTRUCTIONS: [(u32, u32, Operation); 6] = [
    (0x3fff_fc00, 0x08df_fc00, Operation::Load),            // ldar
    (0x3fff_fc00, 0x38bf_c000, Operation::Load),            // ldapr
    (0x3fff_fc00, 0x089f_fc00, Operation::Store),           // stlr
    (0x3fa0_7c00, 0x08a0_7c00, Operation::CompareExchange), // cas
    (0x3f20_fc00, 0x3820_8000, Operation::Swap),            // swp
    (0x3f20_8c00, 0x3820_0000, Operation::Update),          // ldadd, ldclr, ldeor, ldset, and the minima and maxima
];

/// An instruction that a jump to a stub replaces.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Window {
    pub(super) at: usize,
    pub(super) description: Description,
    /// The number of the register with the address of the atomic value. 31 is the stack pointer.
    pub(super) register: u32,
    /// The position of the helper that the instruction calls or jumps to.
    pub(super) helper: Option<usize>,
}

/// Returns the windows of the atomic operations, and the number of operations that have none, because their function uses
/// scalable vectors. The stubs do not save those.
pub(crate) fn windows(program: &Program<'_>) -> (Vec<Window>, usize) {
    let (mut windows, mut omitted) = (vec![], 0);
    for function in program.functions {
        let known = windows.len();
        match program.accessor(function.start) {
            Some(operation @ (Operation::Load | Operation::Store)) => {
                let description = Description::new(operation, 0);
                windows.push(Window { at: function.start, description, register: 0, helper: None });
            }
            // The call of a helper is the operation.
            Some(_) => {}
            None => add_windows(program, function, &mut windows),
        }
        if windows.len() > known && has_scalable_vectors(program.code, function) {
            omitted += windows.drain(known..).count();
        }
    }
    (windows, omitted)
}

fn add_windows(program: &Program<'_>, function: &Range<usize>, windows: &mut Vec<Window>) {
    let mut at = function.start;
    while at + LEN <= function.end {
        if let Some((operation, register, helper)) = operation_at(program, at) {
            windows.push(Window {
                at,
                description: Description::new(operation, at - function.start),
                register,
                helper,
            });
        }
        at += LEN;
    }
}

/// Returns the operation of an instruction, the register with its address, and its helper.
fn operation_at(program: &Program<'_>, at: usize) -> Option<(Operation, u32, Option<usize>)> {
    let instruction = instruction_at(program.code, at);
    // A program has millions of instructions, so these bits exclude most of them first.
    match instruction >> 24 & 0x3f {
        // b, bl
        0x14..=0x17 if instruction & 1 << 30 == 0 => {
            let target = at.wrapping_add_signed(((instruction << 6).cast_signed() >> 4) as isize);
            match program.accessor(target)? {
                Operation::Load | Operation::Store => None,
                operation @ Operation::CompareExchange => Some((operation, 2, Some(target))),
                operation @ (Operation::Swap | Operation::Update) => Some((operation, 1, Some(target))),
            }
        }
        0x08 | 0x38 => {
            let (.., operation) = INSTRUCTIONS.iter().find(|(mask, bits, _)| instruction & mask == *bits)?;
            Some((*operation, instruction >> 5 & 31, None))
        }
        _ => None,
    }
}

fn has_scalable_vectors(code: &[u8], function: &Range<usize>) -> bool {
    (function.start..function.end - (LEN - 1)).step_by(LEN).any(|at| instruction_at(code, at) >> 25 & 0xf == 2)
}

pub(super) const fn instruction_at(code: &[u8], at: usize) -> u32 {
    u32::from_le_bytes([code[at], code[at + 1], code[at + 2], code[at + 3]])
}
