//! The marks of `tumult-marks` inside an executable: their records in its file, and their system call.

use std::ffi::c_int;
use std::io;
use std::ops::Range;

use tumult_marks::traced::{ENABLED, POINT, VISIT};
use tumult_runtime::runtime;

use crate::tracee::Tracee;

/// Maximum length of a record, or of the name of a point, in bytes.
const TEXT_LEN_MAX: usize = 1 << 16;

/// Adds the marks whose records a program has at these addresses to the run, and enables them.
pub(crate) fn enable(tracee: &Tracee, records: Range<usize>) -> io::Result<()> {
    let mut bytes = vec![0; records.len()];
    tracee.read(records.start, &mut bytes)?;
    // The linker may put further zeros between records.
    for record in bytes.split_mut(|byte| *byte == 0).filter(|record| !record.is_empty()) {
        record[0] = ENABLED;
        apply(record, None);
    }
    tracee.write(records.start, &bytes)
}

/// Executes the system call of a mark.
pub(crate) fn call(tracee: &Tracee, [operation, address, len, value, ..]: [usize; 6]) -> Result<usize, c_int> {
    let mut text = vec![0; len.min(TEXT_LEN_MAX)];
    tracee.read(address, &mut text).map_err(|_| libc::EFAULT)?;
    match operation {
        VISIT => Ok(apply(&text, Some(value as u64)).into()),
        POINT => {
            if runtime::with(|w| w.point(&String::from_utf8_lossy(&text))) {
                // A fault waits for the point. If it kills the thread, its variables are never dropped.
                drop(text);
                let yields = runtime::current().programs.borrow().as_ref().map(|programs| programs.yields());
                yields.inspect(|yields| yields());
            }
            Ok(0)
        }
        _ => Err(libc::EINVAL),
    }
}

fn apply(record: &[u8], value: Option<u64>) -> bool {
    let hooks = runtime::current().hooks.borrow().clone();
    hooks.is_some_and(|hooks| hooks.mark(record, value))
}
