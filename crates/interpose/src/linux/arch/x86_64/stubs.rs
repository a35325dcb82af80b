//! The machine code that takes the place of an atomic operation: it calls the thread's watcher, if there is one, and then
//! executes the instructions of the operation's window.

use std::arch::naked_asm;
use std::io;
use std::ops::Range;

use super::decode::Instruction;
use super::scan::{JUMP_LEN, Window};
use crate::linux::image::atomics::{Description, Operation, Stubs};

/// The distance that a jump can cover.
pub(crate) const JUMP_DISTANCE_MAX: usize = 1 << 31;
/// Maximum number of bytes that a stub needs for one instruction of its window.
const ROOM_PER_INSTRUCTION: usize = 24;
/// Maximum number of further bytes for one operation.
const ROOM_PER_OPERATION: usize = 88;

/// The flag of a [`Description`] that makes the stub save more registers.
const HAS_WIDE_REGISTERS: u32 = 8;

/// Bytes below the stack pointer that a function may use without reserving them.
const RED_ZONE: i32 = 128;
const JUMP: u8 = 0xe9;
const CALL: u8 = 0xe8;
const PUSH_RCX: u8 = 0x51;
const BREAKPOINT: u8 = 0xcc;
/// The first bytes of `lea rcx, [rip + DISTANCE]`.
const LEA_RCX_RELATIVE: [u8; 3] = [0x48, 0x8d, 0x0d];

/// Fails if the stubs cannot run on this processor.
pub(crate) fn check_processor() -> io::Result<()> {
    if is_x86_feature_detected!("xsave") {
        Ok(())
    } else {
        Err(io::Error::other("the processor lacks the instruction `xsave`"))
    }
}

/// Returns the number of bytes that the stubs of the windows need at most.
pub(crate) fn room(windows: &[Window]) -> usize {
    let of = |(_, operation): &(Instruction, Option<Operation>)| {
        ROOM_PER_INSTRUCTION + if operation.is_some() { ROOM_PER_OPERATION } else { 0 }
    };
    windows.iter().flat_map(|window| &window.instructions).map(of).sum()
}

/// Adds the stub of a window, and replaces the window by a jump to it. Returns the replaced positions.
pub(crate) fn add_stub(stubs: &mut Stubs, window: &Window, code: &mut [u8]) -> Range<usize> {
    let stub = stubs.here();
    for (instruction, operation) in &window.instructions {
        if let Some(operation) = operation {
            let wide = if window.has_wide_registers { HAS_WIDE_REGISTERS } else { 0 };
            let description = Description::new(*operation, instruction.at - window.function).fingerprint() | wide;
            stubs.call_watcher(instruction, *operation, description, code);
        }
        stubs.copy(instruction, code);
    }
    let (start, end) = (window.instructions[0].0.at, window.instructions[window.instructions.len() - 1].0.end);
    stubs.relative(&[JUMP], end);
    code[start..end].fill(BREAKPOINT);
    code[start] = JUMP;
    code[start + 1..start + JUMP_LEN].copy_from_slice(&distance(start + JUMP_LEN, stub));
    start..end
}

impl Stubs {
    fn emit(&mut self, bytes: &[u8]) {
        self.bytes.extend_from_slice(bytes);
    }

    /// Emits an instruction that ends with a number.
    fn with_number(&mut self, first_bytes: &[u8], number: i32) {
        self.emit(first_bytes);
        self.emit(&number.to_le_bytes());
    }

    /// Emits an instruction that ends with the distance to `target`.
    fn relative(&mut self, first_bytes: &[u8], target: usize) {
        self.emit(first_bytes);
        self.emit(&distance(self.here().wrapping_add(4), target));
    }

    /// Emits `lea rsp, [rsp + by]`, which keeps the flags.
    fn move_stack(&mut self, by: i32) {
        self.with_number(&[0x48, 0x8d, 0xa4, 0x24], by);
    }

    /// Emits the test for a watcher and its call. Without a watcher, the code has no effect and reads only that word, so
    /// a loop around it can still be proved to be a wait.
    fn call_watcher(&mut self, instruction: &Instruction, operation: Operation, description: u32, code: &[u8]) {
        self.move_stack(-RED_ZONE);
        // push rcx; mov rcx, fs:[watcher]; jrcxz END
        self.with_number(&[PUSH_RCX, 0x64, 0x48, 0x8b, 0x0c, 0x25], self.watcher);
        self.emit(&[0xe3, 0]);
        let skipped = self.bytes.len();
        // push rcx; mov rcx, [rsp + 8]
        self.emit(&[PUSH_RCX, 0x48, 0x8b, 0x4c, 0x24, 8]);
        if matches!(operation, Operation::Load | Operation::Store) {
            // push rdi, which is the first argument of the accessor
            self.emit(&[0x57]);
        } else {
            self.load_address(instruction, RED_ZONE + 16, code);
            self.emit(&[PUSH_RCX]);
        }
        // The unwinder takes this for a return address, and looks at the byte before it.
        self.relative(&LEA_RCX_RELATIVE, instruction.at + 1);
        // push rcx; mov ecx, description
        self.with_number(&[PUSH_RCX, 0xb9], description.cast_signed());
        self.relative(&[CALL], self.enter);
        self.move_stack(24);
        self.bytes[skipped - 1] = (self.bytes.len() - skipped) as u8;
        // END: pop rcx
        self.emit(&[0x59]);
        self.move_stack(RED_ZONE);
    }

    /// Emits `lea rcx, OPERAND`, while the stack pointer is lower by `pushed` bytes than for the instruction.
    fn load_address(&mut self, instruction: &Instruction, pushed: i32, code: &[u8]) {
        if let Some(target) = instruction.relative_operand(code) {
            return self.relative(&LEA_RCX_RELATIVE, target);
        }
        let operand = &code[instruction.operand..instruction.operand_end];
        self.emit(&[0x48 | instruction.rex & 3, 0x8d, operand[0] & 0xc7 | 8]);
        self.emit(&operand[1..]);
        let is_on_stack = operand[0] & 7 == 4 && operand[1] & 7 == 4 && instruction.rex & 1 == 0;
        if is_on_stack {
            // lea rcx, [rcx + pushed]
            self.with_number(&[0x48, 0x8d, 0x89], pushed);
        }
    }

    /// Emits an instruction of a window, with the distances that it needs here.
    fn copy(&mut self, instruction: &Instruction, code: &[u8]) {
        match instruction.target {
            Some(target) if !instruction.continues(code) => self.relative(&[JUMP], target),
            // Both forms of a conditional jump have the condition in their lowest bits.
            Some(target) => self.relative(&[0x0f, 0x80 | instruction.opcode as u8 & 0xf], target),
            None => {
                let field = self.bytes.len() + instruction.operand + 1 - instruction.at;
                self.emit(&code[instruction.at..instruction.end]);
                if let Some(target) = instruction.relative_operand(code) {
                    let distance = distance(self.here(), target);
                    self.bytes[field..field + 4].copy_from_slice(&distance);
                }
            }
        }
    }
}

fn distance(from: usize, to: usize) -> [u8; 4] {
    i32::try_from(to.wrapping_sub(from).cast_signed()).expect("code and data are within 2 GiB").to_le_bytes()
}

/// Calls the watcher for a stub, and keeps all registers and flags. For the unwinder, its caller is the operation.
///
/// `ecx` has the description. Above the return address, the stack has the address of the operation plus one, the address
/// of its operand, the watcher, `rcx` and the red zone.
///
/// # Safety
/// Only stubs call it.
#[unsafe(naked)]
pub(crate) unsafe extern "C" fn enter() {
    naked_asm!(
        ".cfi_startproc",
        ".cfi_def_cfa rsp, 168",
        ".cfi_offset rip, -160",
        "push rbp",
        ".cfi_adjust_cfa_offset 8",
        ".cfi_offset rbp, -176",
        "mov rbp, rsp",
        ".cfi_def_cfa_register rbp",
        "pushfq",
        ".irp name, rcx, rax, rdx, rsi, rdi, r8, r9, r10, r11",
        r"push \name",
        ".endr",
        "and rsp, -64",
        "test cl, {wide}",
        "jnz 2f",
        // Most functions use only the registers of SSE, which are saved much faster.
        "sub rsp, 256",
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15",
        r"movaps [rsp + 16 * \n], xmm\n",
        ".endr",
        "jmp 3f",
        "2:",
        "sub rsp, {state_len}",
        // `xrstor` requires zeros in the part of the header that `xsave` does not write.
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7",
        r"mov qword ptr [rsp + 512 + 8 * \n], 0",
        ".endr",
        "mov eax, {state}",
        "xor edx, edx",
        "xsave64 [rsp]",
        "emms",
        "3:",
        "mov edi, ecx",
        "mov rsi, [rbp + 16]",
        "mov rdx, [rbp + 24]",
        "lea rcx, [rbp + 176]",
        "call [rbp + 32]",
        "test byte ptr [rbp - 16], {wide}",
        "jnz 4f",
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15",
        r"movaps xmm\n, [rsp + 16 * \n]",
        ".endr",
        "jmp 5f",
        "4:",
        "mov eax, {state}",
        "xor edx, edx",
        "xrstor64 [rsp]",
        "5:",
        "lea rsp, [rbp - 80]",
        ".irp name, r11, r10, r9, r8, rdi, rsi, rdx, rax, rcx",
        r"pop \name",
        ".endr",
        "popfq",
        "pop rbp",
        ".cfi_def_cfa rsp, 168",
        ".cfi_restore rbp",
        "ret",
        ".cfi_endproc",
        wide = const HAS_WIDE_REGISTERS,
        // The registers of the x87, SSE, AVX and AVX-512, and the room for them.
        state = const 0xe7,
        state_len = const 2752,
    )
}
