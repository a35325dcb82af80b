//! The parts that differ between processors. Each processor has a module with the items that this one lists.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
use aarch64 as current;
#[cfg(target_arch = "x86_64")]
use x86_64 as current;

pub(crate) use current::switch::{park, switch};
pub(crate) use current::{HAS_EXECUTABLES, PAGE_SIZE_MAX, jump_to, jump_to_result, page_size, traps};
