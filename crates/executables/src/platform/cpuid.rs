//! A fixed answer to the instruction `cpuid`, so that a program selects the same code on each processor.
//!
//! The answer describes one core of an Intel Xeon 5600: x86-64-v2 with AES, which every processor that can trap `cpuid`
//! executes. It has no `xsave`, and so no AVX, because the size of the saved registers would show the real processor. It
//! has no `rdrand`, `rdseed` or `rdpid` either.

use crate::tracee::Tracee;

/// The instruction.
pub(crate) const CODE: [u8; 2] = [0x0f, 0xa2];

/// The operation of `arch_prctl` that allows or traps the instruction.
const ARCH_SET_CPUID: usize = 0x1012;

/// SSE3, PCLMULQDQ, SSSE3, CMPXCHG16B, SSE4.1, SSE4.2, POPCNT and AES.
const FEATURES_ECX: u32 = 1 | 1 << 1 | 1 << 9 | 1 << 13 | 1 << 19 | 1 << 20 | 1 << 23 | 1 << 25;
/// FPU, TSC, CMPXCHG8B, CMOV, CLFLUSH, MMX, FXSR, SSE and SSE2.
const FEATURES_EDX: u32 = 1 | 1 << 4 | 1 << 8 | 1 << 15 | 1 << 19 | 1 << 23 | 1 << 24 | 1 << 25 | 1 << 26;
/// SYSCALL, NX, RDTSCP and the 64-bit mode.
const EXTENDED_FEATURES_EDX: u32 = 1 << 11 | 1 << 20 | 1 << 27 | 1 << 29;
/// The type (data, instructions, both), the level, the ways and the sets of each cache. Lines have 64 bytes.
const CACHES: [[u32; 4]; 4] = [[1, 1, 8, 64], [2, 1, 4, 128], [3, 2, 8, 512], [3, 3, 16, 8192]];
const NAME: &[u8; 48] = b"tumult x86-64-v2\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0\0";

/// Makes the instruction raise SIGSEGV in the process, and in its forks.
pub(crate) fn trap(tracee: &Tracee) -> Result<(), String> {
    tracee.call(libc::SYS_arch_prctl, &[ARCH_SET_CPUID, 0]).map(drop).map_err(|error| {
        format!(
            "this machine cannot trap `cpuid` ({error}); use one with the flag `cpuid_fault` in /proc/cpuinfo, or remove \
             `fixed_cpuid`"
        )
    })
}

/// Returns `eax`, `ebx`, `ecx` and `edx` for the values that `eax` and `ecx` had before.
pub(crate) fn answer(leaf: u32, subleaf: u32) -> [u32; 4] {
    let word = |text: &[u8], index: usize| u32::from_le_bytes(text.as_chunks().0[index]);
    match leaf {
        0 => [4, word(b"Genu", 0), word(b"ntel", 0), word(b"ineI", 0)],
        // Family 6, model 44; one logical processor, and 64 bytes for each `clflush`.
        1 => [0x0002_06c2, 0x0001_0800, FEATURES_ECX, FEATURES_EDX],
        // Refers to leaf 4.
        2 => [0xff01, 0, 0, 0],
        4 => CACHES.get(subleaf as usize).map_or([0; 4], |[kind, level, ways, sets]| {
            [kind | level << 5 | 1 << 8, (ways - 1) << 22 | 63, sets - 1, 0]
        }),
        0x8000_0000 => [0x8000_0004, 0, 0, 0],
        // LAHF.
        0x8000_0001 => [0, 0, 1, EXTENDED_FEATURES_EDX],
        0x8000_0002..=0x8000_0004 => std::array::from_fn(|n| word(NAME, 4 * (leaf - 0x8000_0002) as usize + n)),
        _ => [0; 4],
    }
}
