//! The instructions `rdrand`, `rdseed` and `rdpid`, whose results would come from the real processor.
//!
//! No processor traps them for a program. So they are changed in each private mapping of code: another second byte makes them
//! `ud1` with the same operands, which raises SIGILL. Compilers do not use that form of `ud1`.

use std::collections::BTreeMap;
use std::io;
use std::os::unix::fs::FileExt as _;
use std::sync::{Mutex, PoisonError};

use tumult_linux::remote::Pages;
use yaxpeax_arch::LengthedInstruction as _;
use yaxpeax_x86::long_mode::{InstDecoder, Opcode};

use crate::elf::Elf;
use crate::real_files::{Stamp, stamp};
use crate::thread::Thread;
use crate::tracee::{Tracee, numbered};

/// The second byte of the instructions, and that of `ud1`. The first is 0x0f, and the third at least 0xf0.
const OPCODE: u8 = 0xc7;
const UD1: u8 = 0xb9;
/// The number of bytes before a candidate that are decoded, and the length of the longest instruction.
const LEAD: usize = 128;
const INSTRUCTION_LEN_MAX: usize = 15;
/// The number of bytes that are searched at once.
const PART_LEN: usize = 128 << 10;
/// The arithmetic flags, and the one among them that reports a success.
const FLAGS: u64 = 0x8d5;
const CARRY: u64 = 1;

/// Changes the instructions in a new mapping of a file, which begins at `offset` in it.
pub(crate) fn trap(tracee: &Tracee, elf: &Elf, pages: Pages, offset: usize) -> io::Result<()> {
    static FOUND: Mutex<BTreeMap<Stamp, Vec<usize>>> = Mutex::new(BTreeMap::new());
    let (mut found, version) = (FOUND.lock().unwrap_or_else(PoisonError::into_inner), stamp(&elf.file().metadata()?));
    let all = found.entry(version).or_insert_with(|| crate::scans::shared("entropy", version, || search(elf)));
    let mut mapped = all.iter().filter_map(|at| at.checked_sub(offset)).filter(|at| *at < pages.len);
    mapped.try_for_each(|at| tracee.write_code(pages.address + at, UD1))
}

/// Returns the offset in the file of the second byte of each instruction.
fn search(elf: &Elf) -> Vec<usize> {
    let (mut found, mut bytes) = (vec![], vec![]);
    for section in elf.code() {
        for next in section.clone().step_by(PART_LEN) {
            let start = next.saturating_sub(LEAD).max(section.start);
            bytes.resize(section.end.min(next + PART_LEN + 1) - start, 0);
            if elf.file().read_exact_at(&mut bytes, start as u64).is_err() {
                break;
            }
            let mut at = next - start;
            while let Some(distance) = position(&bytes[at..], OPCODE) {
                at += distance + 1;
                if at >= 2
                    && bytes[at - 2] == 0x0f
                    && at < bytes.len()
                    && bytes[at] >= 0xf0
                    && ends_with_instruction(&bytes[at.saturating_sub(LEAD)..=at])
                {
                    found.push(start + at - 1);
                }
            }
        }
    }
    found
}

/// Finds a byte, as fast in a debug build as in any other.
fn position(bytes: &[u8], byte: u8) -> Option<usize> {
    // SAFETY: the pointer and the length are those of one slice.
    unsafe { libc::memchr(bytes.as_ptr().cast(), byte.into(), bytes.len()) }.addr().checked_sub(bytes.as_ptr().addr())
}

/// Returns whether `code` ends with one of the instructions, and not with the same bytes inside others. A real instruction
/// begins at one of its first bytes, so the answer is certain if decoding from each of these agrees or fails. Code shorter than
/// [`LEAD`] begins with an instruction.
fn ends_with_instruction(code: &[u8]) -> bool {
    let padded = [code, &[0x90; INSTRUCTION_LEN_MAX]].concat();
    let from = |mut at: usize| loop {
        let instruction = InstDecoder::default().decode_slice(&padded[at..]).ok()?;
        at += instruction.len().to_const() as usize;
        if at >= code.len() - 1 {
            return Some(
                at == code.len() && matches!(instruction.opcode(), Opcode::RDRAND | Opcode::RDSEED | Opcode::RDPID),
            );
        }
    };
    let mut answers = (0..if code.len() < LEAD { 1 } else { INSTRUCTION_LEN_MAX }).filter_map(from);
    answers.next() == Some(true) && answers.all(|is_one| is_one)
}

impl Thread {
    /// Executes the next instruction if [`trap`] has changed it, and returns whether it has.
    pub(crate) fn emulate_random(&self) -> bool {
        let code = self.process.image().tracee.code_at(self.context.registers.get().rip as usize);
        let (prefixes, rest) =
            code.split_at(code.iter().take_while(|byte| matches!(byte, 0x40..=0x4f | 0x66 | 0xf3)).count());
        let &[0x0f, UD1, operand @ 0xf0..=0xff, ..] = rest else { return false };
        let rex = prefixes.last().filter(|byte| **byte < 0x50).unwrap_or(&0);
        let (is_rdpid, drawn) = (prefixes.contains(&0xf3), self.proxy.draw());
        self.update(|registers| {
            let all = numbered(registers);
            let target = &mut *all[usize::from(operand & 7 | (rex & 1) << 3)];
            *target = match () {
                () if is_rdpid => 0,
                () if rex & 8 != 0 => drawn,
                () if prefixes.contains(&0x66) => *target & !0xffff | drawn & 0xffff,
                () => drawn & 0xffff_ffff,
            };
            if !is_rdpid {
                registers.eflags = registers.eflags & !FLAGS | CARRY;
            }
            registers.rip += prefixes.len() as u64 + 3;
        });
        true
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn instructions_are_found_and_the_same_bytes_in_operands_are_not() {
        for lead in [vec![], [0x48, 0x89, 0xe5].repeat(LEAD)] {
            let is_found = |end: &[u8]| ends_with_instruction(&[&lead, end].concat());
            assert!(
                is_found(&[0x0f, 0xc7, 0xf0])
                    && is_found(&[0x49, 0x0f, 0xc7, 0xf9])
                    && is_found(&[0xf3, 0x0f, 0xc7, 0xf8])
            );
            assert!(!is_found(&[0xe8, 0x12, 0x0f, 0xc7, 0xff]) && !is_found(&[0xb8, 0x0f, 0xc7, 0xf0]));
        }
    }
}
