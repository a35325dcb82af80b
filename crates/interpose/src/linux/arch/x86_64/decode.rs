//! The lengths and the operands of x86-64 instructions.
//!
//! A program has millions of instructions, and in a debug build a complete decoder would take seconds for them. This one
//! only looks the form of each opcode up in a table. A test compares it with a complete decoder.

/// The form of each opcode with one byte.
///
/// | letter | what follows the opcode |
/// |---|---|
/// | `.` | nothing |
/// | `b`, `w`, `e`, `o` | a constant of 1, 2, 3 or 8 bytes |
/// | `z`, `v` | a constant of the operand's size: at most 4 bytes, or at most 8 |
/// | `j`, `J` | a distance of 1 or 4 bytes |
/// | `m`, `d` | an operand; `d` is an instruction of the x87 |
/// | `B`, `Z` | an operand, then as `b` or `z`; with `f` and `F`, only the instruction `test` has the constant |
/// | `p`, `r` | an opcode, because this is a prefix or REX |
/// | `2`, `3`, `4`, `V` | an opcode of another table: the second one, one like `m`, one like `B`, or that of a VEX or EVEX prefix |
/// | `x` | the opcode is invalid |
const FIRST_FORMS: &[u8; 256] = b"\
    mmmmbzxxmmmmbzx2mmmmbzxxmmmmbzxxmmmmbzpxmmmmbzpxmmmmbzpxmmmmbzpx\
    rrrrrrrrrrrrrrrr................xxVmppppzZbB....jjjjjjjjjjjjjjjj\
    BZxBmmmmmmmmmmmm..........x.....oooo....bz......bbbbbbbbvvvvvvvv\
    BBw.VVBZe.w..bx.mmmmxxx.ddddddddjjjjbbbbJJxj....p.pp..fF......mm";
/// The form of each opcode that follows the byte 0x0f.
const SECOND_FORMS: &[u8; 256] = b"\
    mmmmx.....x.xm.Bmmmmmmmmmmmmmmmmmmmmxxxxmmmmmmmm......x.3x4xxxxx\
    mmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmBBBBmmm.mmmmmmmm\
    JJJJJJJJJJJJJJJJmmmmmmmmmmmmmmmm...mBmmm...mBmmmmmmmmmmmmmBmmmmm\
    mmBmBBBm........mmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmmm";

/// Maximum length of an instruction, and the number of bytes that [`decode`] may read.
const LONGEST: usize = 15;
const READ_AHEAD: usize = 32;
/// Replaces the opcodes of the tables that no caller distinguishes.
const OTHER: u16 = 0xffff;

/// An instruction. Positions are offsets in the code.
#[derive(Clone, Copy, Debug)]
pub(super) struct Instruction {
    pub(super) at: usize,
    pub(super) end: usize,
    /// With 0x0f in the upper byte for the second table.
    pub(super) opcode: u16,
    pub(super) rex: u8,
    /// The position of the operand's first byte (`ModRM`), and the one after its last. They are equal without an operand.
    pub(super) operand: usize,
    pub(super) operand_end: usize,
    /// The target of a direct jump or call.
    pub(super) target: Option<usize>,
    pub(super) is_locked: bool,
    /// Whether a prefix changes the address of the operand, as for a thread-local.
    pub(super) has_other_address: bool,
    /// Whether it uses registers of AVX or of the x87.
    pub(super) has_wide_registers: bool,
}

/// Decodes the instruction at an offset. Returns `None` if it is invalid, or at the very end of the code.
pub(super) fn decode(code: &[u8], at: usize) -> Option<Instruction> {
    if at + READ_AHEAD > code.len() {
        return None;
    }
    let (mut next, mut rex) = (at, 0);
    let (mut is_short, mut is_locked, mut has_other_address) = (false, false, false);
    let mut form = FIRST_FORMS[code[next] as usize];
    while (form == b'p' || form == b'r') && next < at + LONGEST {
        rex = if form == b'r' { code[next] } else { 0 };
        match code[next] {
            0x66 => is_short = true,
            0xf0 => is_locked = true,
            0x64 | 0x65 | 0x67 => has_other_address = true,
            _ => {}
        }
        next += 1;
        form = FIRST_FORMS[code[next] as usize];
    }
    let (mut opcode, has_wide_registers) = (code[next] as u16, form == b'V' || form == b'd');
    if form == b'2' || form == b'V' {
        (opcode, form, next) = longer_opcode(code, next);
    }
    let operand = next + 1;
    let operand_end = match form {
        b'm' | b'd' | b'B' | b'Z' | b'f' | b'F' => operand + operand_len(code[operand], code[operand + 1]),
        _ => operand,
    };
    let is_test = code[operand] & 0x30 == 0;
    let constant_len = match form {
        b'f' | b'F' if !is_test => 0,
        b'.' | b'm' | b'd' => 0,
        b'b' | b'B' | b'j' | b'f' => 1,
        b'v' if rex & 8 != 0 => 8,
        b'z' | b'Z' | b'v' | b'F' if is_short && rex & 8 == 0 => 2,
        b'z' | b'Z' | b'v' | b'F' | b'J' => 4,
        b'w' => 2,
        b'e' => 3,
        b'o' => 8,
        _ => return None,
    };
    let end = operand_end + constant_len;
    let target = match form {
        b'j' => Some(end.wrapping_add_signed(code[operand] as i8 as isize)),
        b'J' => Some(end.wrapping_add_signed(distance(code, operand))),
        _ => None,
    };
    Some(Instruction {
        at,
        end,
        opcode,
        rex,
        operand,
        operand_end,
        target,
        is_locked,
        has_other_address,
        has_wide_registers,
    })
}

/// Returns the opcode that begins at `at` with 0x0f, VEX or EVEX, its form, and the position of its last byte.
const fn longer_opcode(code: &[u8], at: usize) -> (u16, u8, usize) {
    let (table, last) = match (code[at], code[at + 1]) {
        (0x0f, 0x38) => (2, at + 2),
        (0x0f, 0x3a) => (3, at + 2),
        (0x0f, second) => return (0x0f00 | second as u16, SECOND_FORMS[second as usize], at + 1),
        (0xc5, _) => (1, at + 2),
        (0xc4, second) => (second & 0x1f, at + 3),
        (_, second) => (second & 7, at + 4),
    };
    let form = match table {
        1 => SECOND_FORMS[code[last] as usize],
        2 | 5 | 6 => b'm',
        3 => b'B',
        _ => b'x',
    };
    (OTHER, form, last)
}

/// Returns the length of an operand with these first bytes (`ModRM` and `SIB`).
const fn operand_len(first: u8, second: u8) -> usize {
    match (first >> 6, first & 7) {
        (0, 4) if second & 7 == 5 => 6,
        (2, 4) => 6,
        (0, 5) | (2, _) => 5,
        (1, 4) => 3,
        (0, 4) | (1, _) => 2,
        _ => 1,
    }
}

/// Reads a signed number of four bytes.
pub(super) const fn distance(code: &[u8], at: usize) -> isize {
    (code[at] as u32 | (code[at + 1] as u32) << 8 | (code[at + 2] as u32) << 16 | (code[at + 3] as u32) << 24) as i32
        as isize
}

impl Instruction {
    /// Returns whether it has the prefix `lock`, or is `xchg` with memory.
    pub(super) const fn is_atomic(&self, code: &[u8]) -> bool {
        (self.is_locked || self.opcode | 1 == 0x87) && self.operand < self.operand_end && code[self.operand] < 0xc0
    }

    /// Returns the position to which its operand refers, if that is relative to the instruction.
    pub(super) const fn relative_operand(&self, code: &[u8]) -> Option<usize> {
        if self.operand < self.operand_end && code[self.operand] & 0xc7 == 5 {
            Some(self.end.wrapping_add_signed(distance(code, self.operand + 1)))
        } else {
            None
        }
    }

    /// Returns whether it jumps to an address in a register or in memory.
    pub(super) const fn is_indirect_jump(&self, code: &[u8]) -> bool {
        self.opcode == 0xff && code[self.operand] & 0x30 == 0x20
    }

    /// Returns whether the next instruction can follow it without a jump.
    pub(super) const fn continues(&self, code: &[u8]) -> bool {
        !matches!(self.opcode, 0xc2 | 0xc3 | 0xe9 | 0xeb) && !self.is_indirect_jump(code)
    }

    /// Returns whether it has the same effect at another address, after its distances were adjusted. Calls, traps and
    /// system calls reveal their address, and a few jumps have only a short form.
    pub(super) const fn can_move(&self, code: &[u8]) -> bool {
        let is_indirect_call = self.opcode == 0xff && code[self.operand] & 0x30 == 0x10;
        let begins_transaction = self.opcode == 0xc7 && code[self.operand] == 0xf8;
        !is_indirect_call
            && !begins_transaction
            && !matches!(self.opcode, 0xcc | 0xcd | 0xe0..=0xe3 | 0xe8 | 0xf4 | 0x0f05 | 0x0f0b)
    }
}
