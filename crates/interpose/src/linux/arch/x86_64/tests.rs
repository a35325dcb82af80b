//! The decoder agrees with a complete one, windows respect jumps, and stubs keep the effect of their instructions.

use std::arch::asm;
use std::ffi::c_int;

use yaxpeax_arch::LengthedInstruction as _;
use yaxpeax_x86::long_mode::InstDecoder;

use super::decode::decode;
use crate::linux::image::atomics::tests::{own_code, watched};
use crate::linux::image::atomics::{Operation, Program};

fn complete_len(bytes: &[u8]) -> Option<usize> {
    InstDecoder::default().decode_slice(bytes).ok().map(|instruction| instruction.len().to_const() as usize)
}

#[test]
fn lengths_of_this_program_are_those_of_a_complete_decoder() {
    let (code, functions) = own_code();
    assert!(functions.len() > 1_000);
    for function in functions.iter().filter(|function| function.end + 32 < code.len()) {
        let mut at = function.start;
        while at < function.end {
            let len = decode(&code, at).map(|instruction| instruction.end - at);
            let mut bytes = code[at..at + 15].to_vec();
            // The complete decoder knows `vpclmulqdq`, which crc32fast has, only with 128 bits. Its length is the same.
            if let [0xc4, table, width, 0x44, ..] = &mut bytes[..]
                && *table & 0x1f == 3
            {
                *width &= !4;
            }
            assert_eq!(len, complete_len(&bytes), "{bytes:02x?}");
            at += len.unwrap();
        }
    }
}

#[test]
fn lengths_of_all_opcodes_are_those_of_a_complete_decoder() {
    let prefixes: [&[u8]; 13] = [
        &[],
        &[0x66],
        &[0x48],
        &[0x0f],
        &[0x66, 0x0f, 0x38],
        &[0x66, 0x0f, 0x3a],
        &[0xf3, 0x0f],
        &[0xc5, 0xfd],
        &[0xc4, 0xe2, 0x7d],
        &[0xc4, 0xe3, 0x7d],
        &[0x62, 0xf1, 0x7d, 0x48],
        &[0x62, 0xf2, 0x7d, 0x48],
        &[0x62, 0xf3, 0x7d, 0x48],
    ];
    for (prefix, opcode) in prefixes.iter().flat_map(|prefix| (0..=255).map(move |opcode| (prefix, opcode))) {
        // Only kernels can use the control registers.
        if prefix.last() == Some(&0x0f) && (0x20..0x24).contains(&opcode) {
            continue;
        }
        for operand in [[0x00, 0], [0x05, 0], [0x04, 0x25], [0x54, 0x24], [0x91, 0], [0xc1, 0]] {
            let bytes = [prefix, &[opcode][..], &operand, &[0; 32]].concat();
            if let Some(len) = complete_len(&bytes) {
                assert_eq!(decode(&bytes, 0).map(|instruction| instruction.end), Some(len), "{:02x?}", &bytes[..len]);
            }
        }
    }
}

/// Returns the positions of the instructions in the windows of a function. Its table at position 100 has these `cases`.
fn windows(function: &[u8], cases: &[i32]) -> Vec<Vec<usize>> {
    let constant = |at: usize| Some(cases.get(at.checked_sub(100)? / 4)? - 100);
    let (code, whole) = ([function, &[0; 32]].concat(), 0..function.len());
    let program = Program { code: &code, functions: &[whole], accessors: &[], pointers: &[], constant: &constant };
    let windows = super::scan::windows(&program).0.into_iter();
    windows.map(|window| window.instructions.iter().map(|(instruction, _)| instruction.at).collect()).collect()
}

#[test]
fn window_contains_no_target_of_a_jump() {
    // mov rax, rsi; xchg [rdi], eax; mov rax, rsi; jmp DISTANCE
    let function = |distance: i8| [0x48, 0x89, 0xf0, 0x87, 0x07, 0x48, 0x89, 0xf0, 0xeb, distance as u8];
    assert_eq!(windows(&function(-10), &[]), [[3, 5]]);
    assert_eq!(windows(&function(-5), &[]), [[0, 3]]);
}

#[test]
fn window_contains_no_case_of_a_table() {
    // lea rax, [rip + 93]; jmp rax; xchg [rdi], eax; mov rax, rsi; ret
    let function = [0x48, 0x8d, 0x05, 93, 0, 0, 0, 0xff, 0xe0, 0x87, 0x07, 0x48, 0x89, 0xf0, 0xc3];
    assert_eq!(windows(&function, &[9]), [[9, 11]]);
    assert!(windows(&function, &[9, 11]).is_empty());
}

#[test]
fn constant_that_looks_like_an_atomic_instruction_gets_no_window() {
    // mov eax, 0x07ff48f0; ret
    assert!(windows(&[0xb8, 0xf0, 0x48, 0xff, 0x07, 0xc3], &[]).is_empty());
}

/// `FE_TOWARDZERO`.
pub(crate) const ROUND_TOWARD_ZERO: c_int = 0xc00;

/// Changes flags and registers that a function may change.
pub(crate) fn change_registers() {
    // SAFETY: the block declares the registers that it changes.
    unsafe {
        asm!("xor eax, eax", "mov rdx, rax", "mov r11, rax", "xorps xmm3, xmm3", clobber_abi("C"));
        if is_x86_feature_detected!("avx") {
            asm!("vzeroall", clobber_abi("C"));
        }
    }
}

#[test]
fn stub_keeps_registers_flags_and_the_red_zone() {
    let kept = watched(|| {
        let mut count = 0_u64;
        let (mut general, mut vector, below): (u64, f64, u64);
        (general, vector) = (11, 1.5);
        // SAFETY: the block changes only its operands, and the part of the stack that it may use.
        unsafe {
            asm!(
                "mov qword ptr [rsp - 8], 13",
                "stc",
                "lock adc qword ptr [rcx], 0",
                "mov rdx, [rsp - 8]",
                "add [rcx], r11",
                in("rcx") &raw mut count, inout("r11") general, inout("xmm3") vector, out("rdx") below,
            );
        }
        ((count, general, vector.to_bits(), below), (&raw const count).addr())
    });
    assert_eq!(kept, ((12, 11, 1.5_f64.to_bits(), 13), vec![Operation::Update]));
}

#[test]
fn stub_keeps_the_registers_of_avx() {
    if !is_x86_feature_detected!("avx") {
        return;
    }
    let kept = watched(|| {
        let (mut count, mut values) = (0_u64, [[1_u64, 2, 3, 4], [0; 4]]);
        // SAFETY: the processor has AVX, and the block changes only its operands.
        unsafe {
            asm!(
                "vmovdqu ymm3, [rdx]",
                "lock add qword ptr [rcx], 1",
                "vmovdqu [rdx + 32], ymm3",
                "vzeroupper",
                in("rcx") &raw mut count, in("rdx") &raw mut values, clobber_abi("C"),
            );
        }
        (values[1], (&raw const count).addr())
    });
    assert_eq!(kept, ([1, 2, 3, 4], vec![Operation::Update]));
}
