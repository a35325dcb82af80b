//! The stack frames of signal handlers, in the layout of Linux. Handlers can read and change the saved registers, as those
//! of Go and Java do, or leave by `longjmp`. The real process never gets a signal.

use std::ffi::c_int;
use std::io;

use tumult_linux::remote::Caught;

use crate::confinement::SIGNAL_RETURN;
use crate::thread::Thread;
use crate::tracee::Registers;

/// Bytes below the stack pointer that the interrupted function may use.
const RED_ZONE: usize = 128;
/// Bytes of the extended registers that a frame saves: up to those of AVX-512. The others cannot be enabled.
const EXTENDED_LEN_MAX: usize = 2688;
/// The flags of the processor that a handler finds cleared: trap, direction and resume.
const CLEARED_FLAGS: u64 = 0x1_0500;

// A frame has the return address, a `ucontext_t` and a `siginfo_t`. These are indices of its words.
const CONTEXT: usize = 1;
const STACK: usize = CONTEXT + 2;
const REGISTERS: usize = STACK + 3;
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

    fn push_frame(&self, caught: &Caught, origin: Origin) -> io::Result<()> {
        let (tracee, mut registers) = (&self.process.image().tracee, self.context.registers.get());
        let mut frame = [0; FRAME_WORDS];
        let mut top = (registers.rsp as usize).wrapping_sub(RED_ZONE);
        frame[STACK + 1] = libc::SS_DISABLE as u64;
        if let Some(stack) = caught.stack {
            let end = stack.address.wrapping_add(stack.len);
            if !(stack.address..end).contains(&(registers.rsp as usize)) {
                top = end;
            }
            frame[STACK..REGISTERS].copy_from_slice(&[stack.address as u64, 0, stack.len as u64]);
        }
        let extended = tracee.extended(&self.context)?;
        let extended = &extended[..extended.len().min(EXTENDED_LEN_MAX)];
        // The addresses of the handler must not depend on the registers of the real processor.
        top = top.wrapping_sub(EXTENDED_LEN_MAX) & !63;
        tracee.write(top, extended)?;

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

/// Returns the registers that a frame saves, in its order.
pub(crate) fn saved(registers: &mut Registers) -> [&mut u64; 18] {
    let Registers { r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip, eflags, .. } =
        registers;
    [r8, r9, r10, r11, r12, r13, r14, r15, rdi, rsi, rbp, rbx, rdx, rax, rcx, rsp, rip, eflags]
}
