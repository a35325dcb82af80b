//! The stack frames of signal handlers, in the layout of Linux. Handlers can read and change the saved registers, as those
//! of Go and Java do, or leave by `longjmp`. The real process never gets a signal.

use std::ffi::c_int;
use std::io;

use tumult_linux::remote::Caught;
use yaxpeax_x86::long_mode::{InstDecoder, Instruction, Opcode};

use crate::confinement::SIGNAL_RETURN;
use crate::thread::Thread;
use crate::tracee::Registers;

/// Bytes below the stack pointer that the interrupted function may use.
const RED_ZONE: usize = 128;
/// Bytes of the extended registers that a frame saves: up to those of AVX-512. The others cannot be enabled.
const EXTENDED_LEN_MAX: usize = 2688;
/// The flags of the processor that a handler finds cleared: trap, direction and resume.
const CLEARED_FLAGS: u64 = 0x1_0500;

/// The flags of a `ucontext_t`: it has the extended registers, and the segment of the stack.
const CONTEXT_FLAGS: u64 = 7;
/// The words before the description of the extended registers, and after their end.
const START_MAGIC: u32 = 0x4650_5853;
const END_MAGIC: u32 = 0x4650_5845;

// A frame has the return address, a `ucontext_t` and a `siginfo_t`. These are indices of its words.
const CONTEXT: usize = 1;
const STACK: usize = CONTEXT + 2;
const REGISTERS: usize = STACK + 3;
/// The segments, the error code and the number of the exception, the mask, and the address of a page fault.
const EXCEPTION: usize = REGISTERS + 18;
const EXTENDED: usize = REGISTERS + 23;
const MASK: usize = EXTENDED + 9;
const INFO: usize = MASK + 1;
const FRAME_WORDS: usize = INFO + 16;

/// The source of a signal.
#[derive(Clone, Copy)]
pub(crate) enum Origin {
    /// A call or the simulation.
    Sent,
    /// An instruction, with the `si_code` and the `si_addr` of the kernel.
    Fault { code: c_int, address: usize },
}

impl Thread {
    /// Makes the thread continue in a handler. As on Linux, the process ends if its stack has no room for that.
    pub(crate) fn enter_handler(&self, caught: &Caught, origin: Origin) {
        if self.push_frame(caught, origin).is_err() {
            self.proxy.crash(libc::SIGSEGV, &format!("at {}, with no stack for a signal handler", self.place()));
        }
    }

    /// Handles `rt_sigreturn`: restores the interrupted code, and returns its `rax`.
    pub(crate) fn return_from_handler(&self) -> usize {
        match self.pop_frame() {
            Ok(mask) => self.proxy.set_mask(mask),
            Err(_) => self.proxy.crash(libc::SIGSEGV, "at the return from a handler"),
        }
        self.context.registers.get().rax as usize
    }

    pub(crate) fn is_on_alternate_stack(&self) -> bool {
        let pointer = self.context.registers.get().rsp as usize;
        self.proxy.alternate_stack().is_some_and(|stack| pointer.wrapping_sub(stack.address) < stack.len)
    }

    /// Returns the number of the exception that has raised a signal, its error code, and the address of a page fault. The
    /// kernel shows none of them to a tracer.
    fn exception(&self, signal: c_int, origin: Origin) -> [u64; 3] {
        const DIVISION_BY_ZERO: c_int = 1;
        let Origin::Fault { code, address } = origin else { return [0; 3] };
        match (signal, code) {
            (libc::SIGFPE, DIVISION_BY_ZERO) => [0; 3],
            (libc::SIGFPE, _) => [19, 0, 0],
            (libc::SIGTRAP, libc::SI_KERNEL) => [3, 0, 0],
            (libc::SIGTRAP, _) => [1, 0, 0],
            (libc::SIGILL, _) => [6, 0, 0],
            (_, libc::SI_KERNEL) => [13, 0, 0],
            _ => [14, self.page_fault_code(address), address as u64],
        }
    }

    fn page_fault_code(&self, address: usize) -> u64 {
        const WRITE: u64 = 2;
        const USER: u64 = 4;
        const FETCH: u64 = 16;
        let (tracee, Registers { rip, rsp, .. }) = (&self.process.image().tracee, self.context.registers.get());
        if address as u64 == rip {
            return USER | FETCH;
        }
        let stores = |it: Instruction| match it.opcode() {
            Opcode::PUSH | Opcode::CALL => address as u64 == rsp.wrapping_sub(8),
            _ => {
                it.operand_count() > 0
                    && it.operand(0).is_memory()
                    && it.behavior().operand_access(0).is_some_and(|access| access.is_write())
            }
        };
        let is_readable = tracee.read(address, &mut [0]).is_ok();
        if is_readable || InstDecoder::default().decode_slice(&tracee.code_at(rip as usize)).is_ok_and(stores) {
            USER | WRITE
        } else {
            USER
        }
    }

    fn push_frame(&self, caught: &Caught, origin: Origin) -> io::Result<()> {
        let (tracee, mut registers) = (&self.process.image().tracee, self.context.registers.get());
        let mut frame = [0; FRAME_WORDS];
        let mut top = (registers.rsp as usize).wrapping_sub(RED_ZONE);
        if let Some(stack) = caught.stack.filter(|_| !self.is_on_alternate_stack()) {
            top = stack.address.wrapping_add(stack.len);
        }
        let stack = self.proxy.alternate_stack().map(|stack| [stack.address as u64, 0, stack.len as u64]);
        frame[STACK..REGISTERS].copy_from_slice(&stack.unwrap_or([0, libc::SS_DISABLE as u64, 0]));
        // The addresses of the handler must not depend on the registers of the real processor.
        top = top.wrapping_sub(EXTENDED_LEN_MAX + size_of_val(&END_MAGIC)) & !63;
        tracee.write(top, &described(&tracee.extended(&self.context)?))?;
        tracee.reset_extended(&self.context)?;

        let [number, error, address] = self.exception(caught.signal, origin);
        frame[EXCEPTION..EXTENDED].copy_from_slice(&[
            registers.cs | registers.ss << 48,
            error,
            number,
            caught.mask,
            address,
        ]);
        frame[CONTEXT] = CONTEXT_FLAGS;
        frame[0] = SIGNAL_RETURN as u64;
        for (word, register) in frame[REGISTERS..].iter_mut().zip(saved(&mut registers)) {
            *word = *register;
        }
        (frame[EXTENDED], frame[MASK]) = (top as u64, caught.mask);
        match origin {
            Origin::Sent => frame[INFO..].copy_from_slice(&caught.info),
            Origin::Fault { code, address } => {
                frame[INFO..INFO + 3].copy_from_slice(&[
                    caught.signal as u64,
                    code.cast_unsigned().into(),
                    address as u64,
                ]);
            }
        }
        // A function begins with its stack pointer one word below a multiple of 16.
        let start = (top.wrapping_sub(size_of_val(&frame)) & !15).wrapping_sub(8);
        tracee.write_words(start, &frame)?;

        let address_of = |word: usize| (start + 8 * word) as u64;
        self.context.registers.set(Registers {
            rip: caught.handler as u64,
            rsp: address_of(0),
            rdi: caught.signal as u64,
            rsi: address_of(INFO),
            rdx: address_of(CONTEXT),
            rax: 0,
            eflags: registers.eflags & !CLEARED_FLAGS,
            ..registers
        });
        Ok(())
    }

    /// Restores the registers from the frame whose handler has returned, and returns its signal mask.
    fn pop_frame(&self) -> io::Result<u64> {
        let (tracee, mut registers) = (&self.process.image().tracee, self.context.registers.get());
        let frame: [u64; INFO] = tracee.read_words((registers.rsp as usize).wrapping_sub(8))?;
        for (word, register) in frame[REGISTERS..].iter().zip(saved(&mut registers)) {
            *register = *word;
        }
        self.context.registers.set(registers);
        let mut extended = tracee.extended(&self.context)?;
        let len = extended.len().min(EXTENDED_LEN_MAX);
        tracee.read(frame[EXTENDED] as usize, &mut extended[..len])?;
        Ok(frame[MASK])
    }
}

/// Returns the extended registers as a frame has them: with their size and their parts in the bytes that `xsave` leaves free.
fn described(extended: &[u8]) -> Vec<u8> {
    const FREE: usize = 464;
    let mut bytes = extended[..extended.len().min(EXTENDED_LEN_MAX)].to_vec();
    // There, `ptrace` has put the set of all parts. The first eight fit into a frame.
    let (len, parts) = (bytes.len() as u32, u32::from(bytes[FREE]));
    bytes[FREE..FREE + 20].copy_from_slice([START_MAGIC, len + 4, parts, 0, len].map(u32::to_ne_bytes).as_flattened());
    bytes.extend(END_MAGIC.to_ne_bytes());
    bytes
}

/// Returns the registers that a frame saves, in its order.
pub(crate) fn saved(registers: &mut Registers) -> [&mut u64; 18] {
    let Registers { r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip, eflags, .. } =
        registers;
    [r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip, eflags]
}
