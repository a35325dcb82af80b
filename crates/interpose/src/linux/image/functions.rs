//! [`Functions`]: recognizes functions of the test program on the stack, in all images.

use std::ffi::CStr;

use super::executable::Executable;
use super::{file, offset_in_program};
use crate::linux::frames::visit_frames;

/// Some functions of the test program, as the offsets of their starts.
#[derive(Debug)]
pub struct Functions(Vec<usize>);

impl Functions {
    /// Finds the functions whose symbols contain `part`. A stripped program has none.
    pub fn named(part: &CStr) -> Self {
        let mut offsets = vec![];
        if let Ok(executable) = Executable::read() {
            _ = file::find_symbols(&[part], &mut |_, value| offsets.push(offset_in_program(executable.base + value)));
        }
        Self(offsets)
    }

    /// Returns whether no function was found.
    pub fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns whether one of them is on the calling thread's stack.
    pub fn is_any_running(&self) -> bool {
        visit_frames(&mut |frame| self.0.contains(&offset_in_program(frame.function)))
    }
}
