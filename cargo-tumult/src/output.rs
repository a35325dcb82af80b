//! Writes to standard output and standard error.
//!
//! `println!` panics if the reader closes the pipe, as `head` does, or if the disk is full. *Must never* panic here, and
//! *must never* report success if the output is incomplete.
//!
//! Most lines contain text of users, so control characters are written as escapes.

use std::fmt::Display;
use std::io::{self, ErrorKind, Write as _};

use crate::error::Error;
use crate::text::{visible, visible_in_colour};

/// Writes a text to standard output.
///
/// # Errors
/// Fails if the text cannot be written, for example because the disk is full. A closed pipe is not an error: the reader
/// has read enough.
pub(crate) fn print(text: impl Display) -> Result<(), Error> {
    print_styled(&visible(&text.to_string()))
}

/// Like [`print()`], for text with colours. The caller has escaped the text of users.
pub(crate) fn print_styled(text: &str) -> Result<(), Error> {
    let mut out = io::stdout().lock();
    match write!(out, "{text}").and_then(|()| out.flush()) {
        Err(e) if e.kind() != ErrorKind::BrokenPipe => Err(Error::new(format!("write to standard output: {e}"))),
        _ => Ok(()),
    }
}

/// Writes a line to standard output.
///
/// # Errors
/// Fails like [`print()`].
pub(crate) fn line(text: impl Display) -> Result<(), Error> {
    print(format_args!("{text}\n"))
}

/// Writes a line to standard error. Write errors are ignored, since there is no other place to report them.
pub(crate) fn say(text: impl Display) {
    pass_on(&visible(&text.to_string()));
}

/// Like [`say`], for a line of cargo or of a test, which keeps its colours.
pub(crate) fn pass_on(text: &str) {
    let _ = writeln!(io::stderr().lock(), "{}", visible_in_colour(text));
}
