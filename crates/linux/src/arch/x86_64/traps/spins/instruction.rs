//! The registers and the memory that one machine instruction reads and writes.

use std::arch::asm;
use std::ffi::c_int;

use libc::ucontext_t;
use yaxpeax_arch::LengthedInstruction as _;
use yaxpeax_x86::long_mode::behavior::AccessVisitor;
use yaxpeax_x86::long_mode::{self as x86, InstDecoder, Opcode, Operand, RegSpec, register_class as class};

use crate::arch::traps::steps::register;
use crate::statics::Statics;
use tumult_interpose::is_in_stub;

/// A set of registers. Bit `n` is the lowest byte of general register `n`, and bit `UPPER + n` the rest of it: conditions
/// are stored in the lowest byte, whatever the rest contains. The stack pointer and the instruction pointer are omitted,
/// because they follow from the branches.
pub(super) type Registers = u64;
pub(super) const UPPER: usize = 16;
/// The first bit of the 16 vector registers, and the bit of the flags.
pub(super) const VECTORS: usize = 32;
pub(super) const FLAGS: usize = 48;
/// One bit for the additional registers of AVX-512, which only libc's functions for memory use.
const OTHERS: usize = 49;

/// The general registers in the order of their numbers.
pub(super) const GENERAL: [c_int; 16] = {
    use libc::{REG_R8, REG_R9, REG_R10, REG_R11, REG_R12, REG_R13, REG_R14, REG_R15};
    use libc::{REG_RAX, REG_RBP, REG_RBX, REG_RCX, REG_RDI, REG_RDX, REG_RSI, REG_RSP};
    [
        REG_RAX, REG_RCX, REG_RDX, REG_RBX, REG_RSP, REG_RBP, REG_RSI, REG_RDI, REG_R8, REG_R9, REG_R10, REG_R11,
        REG_R12, REG_R13, REG_R14, REG_R15,
    ]
};
const STACK_POINTER: usize = 4;
/// Maximum length of an instruction, in bytes.
const LONGEST: usize = 15;
/// Maximum number of instructions between a failed check and the first branch of std's panic handler.
const PANIC_DISTANCE: usize = 200;

/// The code of a process, which may have its own image. Shared libraries are no part of it.
#[derive(Clone, Copy)]
pub(super) struct Program<'a>(pub(super) Option<&'a Statics>);

impl Program<'_> {
    fn contains(self, at: usize) -> bool {
        unsafe extern "C" {
            // Symbols that the linker defines for the executable's code.
            static __executable_start: u8;
            static etext: u8;
        }
        (&raw const __executable_start as usize..&raw const etext as usize).contains(&at)
            || self.0.is_some_and(|statics| statics.contains(at))
    }
}

/// Bytes of memory.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Span {
    pub(super) at: usize,
    pub(super) len: usize,
}

/// The effects of an instruction. Each output may depend on each input.
#[derive(Clone, Copy, Debug, Default)]
pub(super) struct Instruction {
    pub(super) reads: Registers,
    pub(super) writes: Registers,
    pub(super) loads: Span,
    pub(super) stores: Span,
    /// Whether its inputs select the next instruction. A check that can only panic, as for an overflow, does not count.
    pub(super) branches: bool,
    pub(super) is_pause: bool,
}

impl Instruction {
    /// Decodes the next instruction of the interrupted code. Returns `None` if its effects are unknown, as for a system
    /// call.
    ///
    /// # Safety
    /// The calling thread is about to execute the instruction.
    pub(super) unsafe fn decode(context: &ucontext_t, program: Program<'_>) -> Option<Self> {
        let at = register(context, libc::REG_RIP);
        // SAFETY: the processor is about to execute the code there.
        let (decoded, next) = unsafe { decode_at(at) }?;
        let skips_read =
            is_move(&decoded) && decoded.behavior().operand_access(0).is_some_and(|access| access.is_read());
        let mut visitor = Visitor { context, next, base: 0, skips_read, found: Self::default(), is_known: true };
        match decoded.opcode() {
            Opcode::NOP => return Some(Self { is_pause: decoded.prefixes.rep(), ..Self::default() }),
            Opcode::ENDBR64 | Opcode::VZEROUPPER | Opcode::PREFETCH0 | Opcode::PREFETCH1 => {
                return Some(Self::default());
            }
            _ if has_hidden_effects(&decoded) => return None,
            // SAFETY: the first word of a thread's control block contains its own address.
            _ if decoded.prefixes.fs() => unsafe { asm!("mov {}, fs:0", out(reg) visitor.base) },
            _ => {}
        }
        decoded.behavior().visit_accesses(&mut visitor).ok()?;
        let mut found = visitor.is_known.then_some(visitor.found)?;
        if clears_register(&decoded) {
            found.reads = 0;
        } else if matches!(decoded.opcode(), Opcode::XADD | Opcode::CMPXCHG) {
            found.reads &= !(1 << FLAGS);
        }
        if decoded.opcode().is_jcc() {
            // SAFETY: both successors of a branch are code.
            let panics = |at: usize| unsafe { leads_to_panic(at, program) };
            found.branches = !panics(next) && !relative(&decoded, next).is_some_and(panics);
        }
        Some(found)
    }
}

/// Returns the instruction at an address, and the address after it.
///
/// # Safety
/// The address is that of an instruction.
unsafe fn decode_at(at: usize) -> Option<(x86::Instruction, usize)> {
    // SAFETY: the decoder reads only the bytes of the instruction.
    let bytes = unsafe { std::slice::from_raw_parts(at as *const u8, LONGEST) };
    let decoded = InstDecoder::default().decode_slice(bytes).ok()?;
    Some((decoded, at + decoded.len().to_const() as usize))
}

/// Returns whether an instruction does more than its operands show: it draws random numbers, uses the trap flag, is a
/// loop without a branch (with the prefix `rep`), or accesses both the stack and a thread-local.
fn has_hidden_effects(decoded: &x86::Instruction) -> bool {
    use Opcode::{CMPS, INT, LODS, MOVS, POPF, PUSHF, RDRAND, RDSEED, SCAS, STOS};
    let opcode = decoded.opcode();
    matches!(opcode, RDRAND | RDSEED | PUSHF | POPF | INT | MOVS | STOS | LODS | SCAS | CMPS)
        || decoded.prefixes.fs() && matches!(opcode, Opcode::CALL | Opcode::PUSH | Opcode::POP)
}

/// Returns whether the instruction only copies its second operand to the first one. The decoder counts the first one as an
/// input too.
fn is_move(decoded: &x86::Instruction) -> bool {
    use Opcode::{MOV, MOVAPD, MOVAPS, MOVDQA, MOVDQU, MOVSX, MOVSXD, MOVUPD, MOVUPS, MOVZX};
    matches!(decoded.opcode(), MOV | MOVZX | MOVSX | MOVSXD | MOVAPS | MOVAPD | MOVUPS | MOVUPD | MOVDQA | MOVDQU)
}

/// Returns whether the instruction is the idiom that sets a register to 0, such as `xor eax, eax`.
fn clears_register(decoded: &x86::Instruction) -> bool {
    matches!(decoded.opcode(), Opcode::XOR | Opcode::XORPS | Opcode::XORPD | Opcode::PXOR)
        && decoded.operand(0) == decoded.operand(1)
}

/// Returns the target of a jump or a call whose operand is a distance from `next`.
fn relative(decoded: &x86::Instruction, next: usize) -> Option<usize> {
    match decoded.operand(0) {
        Operand::ImmediateI8 { imm } => Some(next.wrapping_add_signed(imm.into())),
        Operand::ImmediateI32 { imm } => Some(next.wrapping_add_signed(imm as isize)),
        _ => None,
    }
}

/// Returns whether the code panics without another branch: then its first branch is that of `panic!()`, in std.
///
/// # Safety
/// The address is that of an instruction.
unsafe fn leads_to_panic(at: usize, program: Program<'_>) -> bool {
    fn panics() {
        panic!()
    }
    // SAFETY: both are addresses of code, as are the results.
    unsafe {
        let Some((branch, true)) = first_branch(at, program) else { return false };
        let original = panics as *const () as usize;
        let in_image = program.0.map_or(original, |statics| statics.image.at(original as *const u8).addr());
        [in_image, original]
            .into_iter()
            .any(|panics| first_branch(panics, program).is_some_and(|(known, _)| known == branch))
    }
}

/// Follows jumps and calls up to the first conditional branch, which may be that of an atomic operation's stub. Returns
/// its address, and whether a call precedes it.
///
/// # Safety
/// The address is that of an instruction.
unsafe fn first_branch(mut at: usize, program: Program<'_>) -> Option<(usize, bool)> {
    // Unoptimised code loads the address of a function into a register before it calls it.
    let (mut loaded, mut has_called) = (None, false);
    for _ in 0..PANIC_DISTANCE {
        // SAFETY: the address follows an instruction that continues, or is the target of a jump within the program.
        let (decoded, next) = unsafe { decode_at(at) }?;
        let pointer = |operand: u8| match decoded.operand(operand) {
            // SAFETY: an address relative to the code is in the program's own data.
            Operand::Disp { base, disp } if base == RegSpec::rip() => unsafe {
                Some((next.wrapping_add_signed(disp as isize) as *const usize).read_unaligned())
            },
            _ => None,
        };
        at = match decoded.opcode() {
            opcode if opcode.is_jcc() => return Some((at, has_called)),
            Opcode::RETURN | Opcode::UD2 | Opcode::INT => return None,
            opcode @ (Opcode::CALL | Opcode::JMP) => {
                has_called |= opcode == Opcode::CALL;
                let in_register = loaded.take().filter(|(register, _)| *register == decoded.operand(0));
                let target = relative(&decoded, next).or_else(|| pointer(0)).or(in_register.map(|(_, at)| at));
                if target.is_some_and(is_in_stub) {
                    return Some((at, has_called));
                }
                target.filter(|at| program.contains(*at))?
            }
            Opcode::MOV if decoded.operand(0).width() == Some(8) => {
                loaded = pointer(1).map(|at| (decoded.operand(0), at)).or(loaded);
                next
            }
            _ => next,
        };
    }
    None
}

/// Collects the effects of an instruction.
struct Visitor<'a> {
    context: &'a ucontext_t,
    /// The address after the instruction, and the base of the segment of its operands.
    next: usize,
    base: usize,
    /// Whether the next operand that the decoder reports as an input is none.
    skips_read: bool,
    found: Instruction,
    is_known: bool,
}

impl Visitor<'_> {
    /// Returns the bits of a register, and those of them that it covers only partly.
    fn bits(&mut self, register: RegSpec) -> (Registers, Registers) {
        let number = usize::from(register.num());
        let (lowest, upper) = (1 << number, 1 << (UPPER + number));
        match register.class() {
            // `ah` and its like have the numbers 4 to 7.
            class::B if number >= 4 => (upper >> 4, upper >> 4),
            class::Q | class::D | class::W if number == STACK_POINTER => (0, 0),
            class::Q | class::D => (lowest | upper, 0),
            class::W => (lowest | upper, upper),
            class::B | class::RB => (lowest, 0),
            class::X | class::Y | class::Z if number < 16 => (1 << (VECTORS + number), 0),
            class::X | class::Y | class::Z | class::K => (1 << OTHERS, 1 << OTHERS),
            class::RFLAGS | class::EFLAGS => (1 << FLAGS, 0),
            class::RIP => (0, 0),
            _ => {
                self.is_known = false;
                (0, 0)
            }
        }
    }

    fn span(&mut self, address: Option<u64>, len: u32) -> Span {
        self.is_known &= address.is_some();
        let address = address.unwrap_or(0) as usize;
        // Thread-locals are below the base of their segment, but the decoder omits the sign of a constant offset.
        let at = if self.base == 0 { address } else { self.base.wrapping_add_signed(address as i32 as isize) };
        Span { at, len: len as usize }
    }
}

impl AccessVisitor for Visitor<'_> {
    fn register_read(&mut self, register: RegSpec) {
        if !std::mem::take(&mut self.skips_read) {
            self.found.reads |= self.bits(register).0;
        }
    }

    fn register_write(&mut self, register: RegSpec) {
        let (all, partly) = self.bits(register);
        self.found.writes |= all;
        self.found.reads |= partly;
        self.found.branches |= register == RegSpec::rip();
    }

    fn get_register(&mut self, which: RegSpec) -> Option<u64> {
        self.found.reads |= self.bits(which).0;
        let value = |mask: usize| register(self.context, GENERAL[usize::from(which.num())]) & mask;
        match which.class() {
            class::RIP => Some(self.next as u64),
            class::Q => Some(value(usize::MAX) as u64),
            class::D => Some(value(u32::MAX as usize) as u64),
            _ => None,
        }
    }

    fn memory_read(&mut self, address: Option<u64>, len: u32) {
        if !std::mem::take(&mut self.skips_read) {
            self.found.loads = self.span(address, len);
        }
    }

    fn memory_write(&mut self, address: Option<u64>, len: u32) {
        self.found.stores = self.span(address, len);
    }
}
