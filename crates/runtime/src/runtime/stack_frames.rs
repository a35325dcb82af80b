//! Reads the frames of a backtrace from its text, because stable Rust has no other access to them.
//!
//! The text is no stable format, so only this module knows it, and a test notices when it changes. The crate `backtrace`
//! has an interface for frames, but users would build it without optimisation: that is slow to build and to run.

use std::backtrace::Backtrace;

/// A frame of a stack. The debug information of the code decides how complete it is.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct StackFrame {
    pub(super) function: String,
    /// The source file, which may be relative to the working directory. Empty if it is unknown.
    pub(super) file: String,
    pub(super) line: u32,
}

impl StackFrame {
    /// Returns whether this is a frame of the method `Type::name` of std.
    pub fn is_of_std(&self, method: &str) -> bool {
        // One of the two forms of symbols has the type in brackets.
        let function = self.function.replace(['<', '>'], "");
        function.starts_with("std::") && function.ends_with(method)
    }
}

/// Resolves the frames of a backtrace, innermost first. Takes about a millisecond, and more stack than a small thread has.
pub fn stack_frames(backtrace: &Backtrace) -> Vec<StackFrame> {
    parse(&backtrace.to_string())
}

/// Parses frames, each of which is a line `NUMBER: FUNCTION`, and a line `at FILE:LINE:COLUMN` if its location is known.
fn parse(text: &str) -> Vec<StackFrame> {
    let mut frames: Vec<StackFrame> = vec![];
    for line in text.lines().map(str::trim) {
        if let Some(location) = line.strip_prefix("at ") {
            if let (Some(frame), Some((file, line))) = (frames.last_mut(), file_and_line(location)) {
                (frame.file, frame.line) = (file.strip_prefix("./").unwrap_or(file).to_owned(), line);
            }
        } else if let Some((_, function)) = line.split_once(": ") {
            frames.push(StackFrame { function: function.to_owned(), file: String::new(), line: 0 });
        }
    }
    frames
}

/// Splits a location, whose column may be missing.
fn file_and_line(location: &str) -> Option<(&str, u32)> {
    let without_number = |text| {
        let (rest, number) = str::rsplit_once(text, ':')?;
        Some((rest, number.parse().ok()?))
    };
    let (rest, last) = without_number(location)?;
    without_number(rest).or(Some((rest, last)))
}

#[cfg(test)]
impl StackFrame {
    pub(super) fn new(function: &str, file: &str, line: u32) -> Self {
        Self { function: function.to_owned(), file: file.to_owned(), line }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[inline(never)]
    fn capture_with_line() -> (Backtrace, u32) {
        std::hint::black_box((Backtrace::force_capture(), line!()))
    }

    /// Fails if std changes its format.
    #[test]
    fn backtrace_of_std_has_the_function_file_and_line_of_each_caller() {
        let ((backtrace, inner), outer) = std::hint::black_box((capture_with_line(), line!()));
        let frames = stack_frames(&backtrace);
        let own: Vec<_> = frames.iter().filter(|frame| frame.file.ends_with("stack_frames.rs")).collect();
        assert!(own.len() >= 2 && own[0].function.ends_with("capture_with_line"), "{backtrace}");
        assert_eq!((own[0].line, own[1].line), (inner, outer), "{backtrace}");
        assert!(std::path::Path::new(&own[0].file).is_file(), "{backtrace}");
    }

    #[test]
    fn location_and_column_may_be_missing() {
        let text = "   0: kv::lock\n             at ./src/a.rs:12:3\n   1: start\n   2: f\n             at C:\\b.c:7\n";
        let expected = [("kv::lock", "src/a.rs", 12), ("start", "", 0), ("f", "C:\\b.c", 7)];
        assert_eq!(parse(text), expected.map(|(function, file, line)| StackFrame::new(function, file, line)));
    }
}
