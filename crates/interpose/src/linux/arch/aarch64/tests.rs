//! Each form of an atomic operation gets a stub, which keeps its effect.

use std::arch::{asm, is_aarch64_feature_detected};
use std::ffi::c_int;

use crate::linux::image::atomics::Operation::{CompareExchange, Load, Store, Swap, Update};
use crate::linux::image::atomics::Program;
use crate::linux::image::atomics::tests::watched;

/// `FE_TOWARDZERO`.
pub(crate) const ROUND_TOWARD_ZERO: c_int = 0xc0_0000;

/// Changes flags and registers that a function may change.
pub(crate) fn change_registers() {
    // SAFETY: the block declares the registers that it changes.
    unsafe { asm!("cmn xzr, xzr", "mov x9, #0", "mov x17, #0", "movi v3.2d, #0", "movi v31.2d, #0", clobber_abi("C")) };
}

#[test]
fn watcher_sees_each_instruction_that_is_an_operation() {
    if !is_aarch64_feature_detected!("lse") || !is_aarch64_feature_detected!("rcpc") {
        return;
    }
    let seen = watched(|| {
        let mut value = 1_u64;
        // SAFETY: the processor has these instructions, and the block changes only its operands.
        unsafe {
            asm!(
                ".arch_extension lse",
                ".arch_extension rcpc",
                "ldar x1, [x0]; ldaprb w1, [x0]; stlr w1, [x0]",
                "mov x2, #2; casal x1, x2, [x0]; swp x2, x1, [x0]; ldaddal x2, x1, [x0]; stumax x2, [x0]",
                "2: ldxr x1, [x0]; add x1, x1, #1; stxr w2, x1, [x0]; cbnz w2, 2b",
                in("x0") &raw mut value, out("x1") _, out("x2") _,
            );
        }
        (value, (&raw const value).addr())
    });
    assert_eq!(seen, (5, vec![Load, Load, Store, CompareExchange, Swap, Update, Update]));
}

#[test]
fn stub_keeps_registers_and_flags() {
    let kept = watched(|| {
        let (mut stored, mut general, mut vectors) = (0_u64, [11_u64, 12], [1.5_f64, 2.5]);
        let carry: u64;
        // SAFETY: the block changes only its operands.
        unsafe {
            asm!(
                "mov x30, x16; cmp xzr, xzr",
                "stlr x9, [x16]; stlr x17, [x30]",
                "cset x16, cs",
                inout("x16") (&raw mut stored).expose_provenance() as u64 => carry, out("x30") _,
                inout("x9") general[0], inout("x17") general[1], inout("v3") vectors[0], inout("v31") vectors[1],
            );
        }
        ((stored, carry, general, vectors.map(f64::to_bits)), (&raw const stored).addr())
    });
    assert_eq!(kept, ((12, 1, [11, 12], [1.5, 2.5].map(f64::to_bits)), vec![Store, Store]));
}

#[test]
fn watcher_gets_the_address_of_a_value_at_the_stack_pointer() {
    let seen = watched(|| {
        let address: usize;
        // SAFETY: the block only reads the top of the stack.
        unsafe { asm!("ldar {0}, [sp]", "mov {0}, sp", out(reg) address) };
        ((), address)
    });
    assert_eq!(seen.1, [Load]);
}

#[test]
fn function_with_scalable_vectors_gets_no_window() {
    let count = |instructions: &[u32]| {
        let code: Vec<u8> = instructions.iter().flat_map(|it| it.to_le_bytes()).collect();
        let whole = 0..code.len();
        let program = Program { code: &code, functions: &[whole], accessors: &[], pointers: &[], constant: &|_| None };
        let (windows, omitted) = super::scan::windows(&program);
        (windows.len(), omitted)
    };
    let (ldar, ptrue) = (0xc8df_fc01, 0x2518_e3e0);
    assert_eq!([count(&[ldar]), count(&[ldar, ptrue])], [(1, 0), (0, 1)]);
}
