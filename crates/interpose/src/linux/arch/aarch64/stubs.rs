//! The machine code that takes the place of an atomic operation: it calls the thread's watcher, if there is one, and then
//! executes the operation.

use std::arch::naked_asm;
use std::io;
use std::ops::Range;

use super::scan::{LEN, Window, instruction_at};
use crate::linux::image::atomics::Stubs;

/// The distance that a jump can cover.
pub(crate) const JUMP_DISTANCE_MAX: usize = 1 << 27;
/// Maximum number of instructions of a stub.
const STUB_LEN_MAX: usize = 16;
/// The size of a stub's frame. It has six words: `x16`, `x30`, the address of the atomic value, the watcher, the address
/// of the operation plus one, and its description.
const FRAME: u32 = 48;
const STACK_POINTER: u32 = 31;
const JUMP: u32 = 0x1400_0000;
const CALL: u32 = 0x9400_0000;

/// Does nothing, as the stubs run on all processors.
#[expect(clippy::unnecessary_wraps, reason = "the check can fail on x86-64")]
pub(crate) const fn check_processor() -> io::Result<()> {
    Ok(())
}

/// Returns the number of bytes that the stubs of the windows need at most.
pub(crate) const fn room(windows: &[Window]) -> usize {
    windows.len() * STUB_LEN_MAX * LEN
}

/// Adds the stub of a window, and replaces the window by a jump to it. Returns the replaced positions.
pub(crate) fn add_stub(stubs: &mut Stubs, window: &Window, code: &mut [u8]) -> Range<usize> {
    let (stub, at, original) = (stubs.here(), window.at, instruction_at(code, window.at));
    call_watcher(stubs, window);
    let kind = if let Some(helper) = window.helper {
        // A call stays a call, so the helper returns to the program.
        emit(stubs, [branch(JUMP, stubs.here(), helper)]);
        original & CALL
    } else {
        emit(stubs, [original, branch(JUMP, stubs.here().wrapping_add(LEN), at + LEN)]);
        JUMP
    };
    code[at..at + LEN].copy_from_slice(&branch(kind, at, stub).to_le_bytes());
    at..at + LEN
}

/// Emits the test for a watcher and its call. No instruction changes the flags.
fn call_watcher(stubs: &mut Stubs, window: &Window) {
    let watcher = u32::try_from(stubs.watcher).ok().filter(|offset| *offset < 1 << 24);
    let watcher = watcher.expect("thread-locals follow the thread pointer within 16 MiB");
    let pushed = if window.register == STACK_POINTER { FRAME } else { 0 };
    // The unwinder takes this for a return address, and looks at the byte before it.
    let (operation, description) = (window.at + 1, window.description.fingerprint());
    emit(
        stubs,
        [
            0xa9bd_7bf0,                                       // stp x16, x30, [sp, #-FRAME]!
            0x9100_0010 | pushed << 10 | window.register << 5, // add x16, REGISTER, #pushed
            0xd53b_d05e,                                       // mrs x30, tpidr_el0
            0x9140_03de | (watcher >> 12) << 10,               // add x30, x30, #watcher & !0xfff
            0xf940_03de | ((watcher & 0xfff) / 8) << 10,       // ldr x30, [x30, #watcher & 0xfff]
            0xb400_011e,                                       // cbz x30, END
            0xa901_7bf0,                                       // stp x16, x30, [sp, #16]
        ],
    );
    let pages = ((operation.cast_signed() >> 12) - (stubs.here().cast_signed() >> 12)) as u32;
    emit(
        stubs,
        [
            0x9000_001e | (pages & 3) << 29 | (pages >> 2 & 0x7_ffff) << 5, // adrp x30, operation
            0x9100_03de | (operation as u32 & 0xfff) << 10,                 // add x30, x30, :lo12:operation
            0x5280_0010 | (description & 0xffff) << 5,                      // mov w16, #description & 0xffff
            0x72a0_0010 | (description >> 16) << 5,                         // movk w16, #description >> 16, lsl #16
            0xa902_43fe,                                                    // stp x30, x16, [sp, #32]
        ],
    );
    // bl enter; END: ldp x16, x30, [sp], #FRAME
    emit(stubs, [branch(CALL, stubs.here(), stubs.enter), 0xa8c3_7bf0]);
}

fn emit<const N: usize>(stubs: &mut Stubs, instructions: [u32; N]) {
    stubs.bytes.extend_from_slice(instructions.map(u32::to_le_bytes).as_flattened());
}

/// Encodes a jump or a call.
const fn branch(kind: u32, from: usize, to: usize) -> u32 {
    kind | (to.wrapping_sub(from) / LEN) as u32 & 0x03ff_ffff
}

/// Calls the watcher for a stub, and keeps all registers and flags that the stub has not saved. For the unwinder, its
/// caller is the operation.
///
/// The function of the operation may still have its own return address in `x30`, so the unwind table names another
/// register for ours.
///
/// # Safety
/// Only stubs call it.
#[unsafe(naked)]
pub(crate) unsafe extern "C" fn enter() {
    naked_asm!(
        ".cfi_startproc",
        ".cfi_return_column x16",
        ".cfi_def_cfa_offset {frame}",
        ".cfi_offset x16, -16",
        ".cfi_offset x30, -40",
        "sub sp, sp, #{saved}",
        ".cfi_adjust_cfa_offset {saved}",
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 17, 18",
        r"str x\n, [sp, #8 * \n]",
        ".endr",
        "mrs x0, nzcv",
        "mrs x1, fpsr",
        "stp x0, x1, [sp, #160]",
        "str x30, [sp, #152]",
        "add x0, sp, #176",
        "st1 {{v0.2d-v3.2d}}, [x0], #64; st1 {{v4.2d-v7.2d}}, [x0], #64",
        "st1 {{v8.2d-v11.2d}}, [x0], #64; st1 {{v12.2d-v15.2d}}, [x0], #64",
        "st1 {{v16.2d-v19.2d}}, [x0], #64; st1 {{v20.2d-v23.2d}}, [x0], #64",
        "st1 {{v24.2d-v27.2d}}, [x0], #64; st1 {{v28.2d-v31.2d}}, [x0], #64",
        // `x0` has reached the frame of the stub.
        "add x3, x0, #{frame}",
        "ldp x2, x16, [x0, #16]",
        "ldp x1, x0, [x0, #32]",
        "blr x16",
        "add x0, sp, #176",
        "ld1 {{v0.2d-v3.2d}}, [x0], #64; ld1 {{v4.2d-v7.2d}}, [x0], #64",
        "ld1 {{v8.2d-v11.2d}}, [x0], #64; ld1 {{v12.2d-v15.2d}}, [x0], #64",
        "ld1 {{v16.2d-v19.2d}}, [x0], #64; ld1 {{v20.2d-v23.2d}}, [x0], #64",
        "ld1 {{v24.2d-v27.2d}}, [x0], #64; ld1 {{v28.2d-v31.2d}}, [x0], #64",
        "ldr x30, [sp, #152]",
        "ldp x0, x1, [sp, #160]",
        "msr nzcv, x0",
        "msr fpsr, x1",
        ".irp n, 0, 1, 2, 3, 4, 5, 6, 7, 8, 9, 10, 11, 12, 13, 14, 15, 17, 18",
        r"ldr x\n, [sp, #8 * \n]",
        ".endr",
        "add sp, sp, #{saved}",
        ".cfi_adjust_cfa_offset -{saved}",
        "ret",
        ".cfi_endproc",
        frame = const FRAME,
        // 22 words, and 32 vectors.
        saved = const 176 + 512,
    )
}
