//! Finds the atomic operations in the code, and for each one the instructions that a jump to its stub can replace.

use std::ffi::CStr;
use std::ops::Range;

use super::decode::{Instruction, decode};
use crate::linux::image::atomics::{Operation, Program};

/// The length of the jump to a stub.
pub(super) const JUMP_LEN: usize = 5;
const LEA: u16 = 0x8d;
/// Parts of the symbols of std's functions that make one atomic load or store.
pub(crate) const ACCESSORS: [(&CStr, Operation); 2] =
    [(c"6atomic11atomic_load", Operation::Load), (c"6atomic12atomic_store", Operation::Store)];

/// Returns the offsets of the atomic operations in a function with this `symbol`, whose `len` bytes begin `code`. A load or a
/// store is at the start of its function, and has its address as the first argument.
pub fn operations_of(symbol: &str, code: &[u8], len: usize) -> Vec<(usize, Operation)> {
    if let Some((_, operation)) = ACCESSORS.iter().find(|(part, _)| symbol.contains(&*part.to_string_lossy())) {
        return vec![(0, *operation)];
    }
    let (mut at, mut found) = (0, vec![]);
    while at < len
        && let Some(instruction) = decode(code, at)
    {
        if let Some(operation) = Operation::of(&instruction, code) {
            found.push((at, operation));
        }
        at = instruction.end;
    }
    // Otherwise the function does not consist of instructions alone.
    if at == len { found } else { vec![] }
}

/// Consecutive instructions that move to a stub. Nothing jumps to another one than the first.
#[derive(Debug)]
pub(crate) struct Window {
    /// The instructions, each with the operation that it is or begins.
    pub(super) instructions: Vec<(Instruction, Option<Operation>)>,
    /// The start of their function.
    pub(super) function: usize,
    /// Whether the function uses registers of AVX or of the x87.
    pub(super) has_wide_registers: bool,
}

/// The positions at which execution can arrive by a jump, one bit for each.
struct Targets(Vec<u8>);

impl Targets {
    fn add(&mut self, at: usize) {
        if let Some(bits) = self.0.get_mut(at / 8) {
            *bits |= 1 << (at % 8);
        }
    }

    fn contains(&self, at: usize) -> bool {
        self.0[at / 8] & 1 << (at % 8) != 0
    }
}

/// Returns the windows around the atomic operations, and the number of operations that have none: there, jumps and
/// calls leave too little room.
pub(crate) fn windows(program: &Program<'_>) -> (Vec<Window>, usize) {
    let mut targets = Targets(vec![0; program.code.len().div_ceil(8)]);
    let mut tables = vec![];
    let has_atomics = |function: &&Range<usize>| {
        program
            .survey(function, &mut targets, &mut tables)
            .is_some_and(|has| has || program.accessor(function.start).is_some())
    };
    let with_atomics: Vec<_> = program.functions.iter().filter(has_atomics).collect();
    program.pointers.iter().for_each(|at| targets.add(*at));
    program.add_cases(tables, &mut targets);
    let mut windows = vec![];
    let omitted = with_atomics.into_iter().map(|function| program.add_windows(function, &targets, &mut windows)).sum();
    (windows, omitted)
}

impl Program<'_> {
    /// Notes the targets of a function's jumps, and the constants that may be its tables of cases. Returns whether it has
    /// an atomic instruction, or `None` if it does not consist of instructions alone.
    fn survey(&self, function: &Range<usize>, targets: &mut Targets, tables: &mut Vec<usize>) -> Option<bool> {
        let (mut at, known_tables) = (function.start, tables.len());
        let (mut has_atomics, mut has_cases) = (false, false);
        while at < function.end {
            let instruction = decode(self.code, at)?;
            at = instruction.end;
            match (instruction.target, instruction.opcode) {
                (Some(target), _) => targets.add(target),
                (_, LEA) => tables.extend(instruction.relative_operand(self.code)),
                (_, 0xff) if !instruction.is_locked => has_cases |= instruction.is_indirect_jump(self.code),
                (_, opcode) if instruction.is_locked || opcode | 1 == 0x87 => {
                    has_atomics |= instruction.is_atomic(self.code);
                }
                _ => {}
            }
        }
        if !has_cases {
            tables.truncate(known_tables);
        }
        (at == function.end).then_some(has_atomics)
    }

    /// Notes the cases of `match` and `switch`. A table has their distances from its start. Its length is unknown, but it
    /// ends before the next table, and before a number that leads out of the code.
    fn add_cases(&self, mut tables: Vec<usize>, targets: &mut Targets) {
        tables.sort_unstable();
        tables.dedup();
        for (index, table) in tables.iter().enumerate() {
            // The address may also be that of a label.
            targets.add(*table);
            let entries = (*table..tables.get(index + 1).copied().unwrap_or(usize::MAX)).step_by(4);
            let cases = entries.map_while(self.constant).map(|distance| table.wrapping_add_signed(distance as isize));
            cases.take_while(|case| *case < self.code.len()).for_each(|case| targets.add(case));
        }
    }

    /// Adds the windows of a function. Returns the number of its operations without one.
    fn add_windows(&self, function: &Range<usize>, targets: &Targets, windows: &mut Vec<Window>) -> usize {
        let following = |last: &Instruction| decode(self.code, last.end).filter(|next| next.at < function.end);
        let all: Vec<_> = std::iter::successors(decode(self.code, function.start), following).collect();
        let accessor = self.accessor(function.start);
        let operation = |index: usize| match accessor {
            Some(_) => accessor.filter(|_| index == 0),
            None => Operation::of(&all[index], self.code),
        };
        // A landing pad of the unwinder follows a call or an instruction that does not continue.
        let is_joined = |index: usize| {
            let (before, after) = (&all[index - 1], &all[index]);
            before.can_move(self.code)
                && before.continues(self.code)
                && after.can_move(self.code)
                && !targets.contains(after.at)
        };
        let is_short = |part: &Range<usize>| all[part.end - 1].end - all[part.start].at < JUMP_LEN;
        let has_wide_registers = all.iter().any(|instruction| instruction.has_wide_registers);
        let (mut free, mut omitted) = (0, 0);
        for index in (0..all.len()).filter(|index| operation(*index).is_some()) {
            if index < free {
                continue;
            }
            let mut part = index..index + 1;
            while is_short(&part) && part.end < all.len() && is_joined(part.end) {
                part.end += 1;
            }
            while is_short(&part) && part.start > free && is_joined(part.start) {
                part.start -= 1;
            }
            if is_short(&part) || !all[index].can_move(self.code) {
                omitted += 1;
                continue;
            }
            free = part.end;
            let instructions = part.map(|index| (all[index], operation(index))).collect();
            windows.push(Window { instructions, function: function.start, has_wide_registers });
        }
        omitted
    }
}

impl Operation {
    /// Returns the operation of an atomic instruction.
    const fn of(instruction: &Instruction, code: &[u8]) -> Option<Self> {
        match instruction.opcode {
            _ if !instruction.is_atomic(code) || instruction.has_other_address => None,
            0x86 | 0x87 => Some(Self::Swap),
            0x0fb0 | 0x0fb1 | 0x0fc7 => Some(Self::CompareExchange),
            _ => Some(Self::Update),
        }
    }
}
