//! The file to which the SDKs of Antithesis write the assertions of an executable, one line of JSON each.

use std::cell::RefCell;

use tumult_runtime::runtime;

use crate::errno::Errno;
use crate::object::{Object, WaitMode};
use crate::thread::Thread;

/// Maximum length of a line in bytes, so that the buffer is bounded.
const LINE_LEN_MAX: usize = 16 << 20;

/// One opening of the file, with its unfinished line. The file is always empty, and no fault affects it.
#[derive(Default)]
pub(crate) struct Assertions(RefCell<Vec<u8>>);

impl Object for Assertions {
    fn what(&self) -> &'static str {
        "the output of an SDK of Antithesis"
    }
    fn read(&self, _me: &Thread, _into: &mut [u8], _how: WaitMode) -> Result<usize, Errno> {
        Ok(0)
    }
    fn write(&self, _me: &Thread, from: &[u8], _how: WaitMode) -> Result<usize, Errno> {
        if self.0.borrow().len() > LINE_LEN_MAX {
            return Err(Errno(libc::EFBIG));
        }
        let hooks = runtime::current().hooks.borrow().clone();
        for piece in from.split_inclusive(|byte| *byte == b'\n') {
            self.0.borrow_mut().extend_from_slice(piece);
            if piece.ends_with(b"\n")
                && let (Some(hooks), line @ [_, ..]) = (&hooks, self.0.take().trim_ascii())
            {
                hooks.assertion(line);
            }
        }
        Ok(from.len())
    }
    fn can_be_polled(&self) -> bool {
        false
    }
}
