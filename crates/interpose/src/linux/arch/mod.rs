//! The parts that differ between processors. Each processor has a module with the items that this one lists.

#[cfg(target_arch = "aarch64")]
mod aarch64;
#[cfg(target_arch = "x86_64")]
mod x86_64;

#[cfg(target_arch = "aarch64")]
use aarch64 as current;
#[cfg(target_arch = "x86_64")]
use x86_64 as current;

#[cfg(target_arch = "x86_64")]
pub use x86_64::scan::operations_of;

pub(super) use current::scan::{ACCESSORS, Window, windows};
pub(super) use current::stubs::{JUMP_DISTANCE_MAX, add_stub, check_processor, enter, room};
#[cfg(test)]
pub(super) use current::tests::{ROUND_TOWARD_ZERO, change_registers};
pub(super) use current::{
    SYS_TIME, place_of_return_address, program_counter, relocations, report_and_forward, thread_pointer,
};
