//! Reads the frames of a backtrace from its text, because stable Rust has no other access to them.
//!
//! The text is no stable format, so only this module knows it, and notices when it changes. The crate `backtrace`
//! has an interface for frames, but users would build it without optimisation: that is slow to build and to run.

use std::backtrace::{Backtrace, BacktraceStatus};

use tumult_interpose::Assumption;

use super::function_names::normal_form;
use super::{Origin, StackFrame};

/// The folders of std, which a backtrace can name without the compiler's folder before them.
const STD: [&str; 3] = ["/library/std/", "/library/core/", "/library/alloc/"];

/// Resolves the frames of a backtrace, innermost first. Takes about a millisecond, and more stack than a small thread has.
pub fn stack_frames(backtrace: &Backtrace) -> Vec<StackFrame> {
    let frames =
        if backtrace.status() == BacktraceStatus::Captured { parse(&backtrace.to_string()) } else { Some(vec![]) };
    if Assumption::BacktraceText.verify(frames.is_some()) { frames.unwrap_or_default() } else { vec![] }
}

/// Parses frames, each of which is a line `NUMBER: FUNCTION`, and a line `at FILE:LINE:COLUMN` if its location is known.
/// Returns `None` if the text has any other line.
fn parse(text: &str) -> Option<Vec<StackFrame>> {
    let mut frames: Vec<StackFrame> = vec![];
    for line in text.lines().map(str::trim_start) {
        if let Some(location) = line.strip_prefix("at ") {
            let (frame, (file, line)) = (frames.last_mut()?, file_and_line(location)?);
            *frame = StackFrame::new(&frame.function, file.strip_prefix("./").unwrap_or(file), line);
            if STD.iter().any(|folder| format!("/{file}").contains(folder)) {
                frame.origin = Origin::System;
            }
        } else {
            let (_, function) = line.split_once(": ").filter(|(number, _)| number.parse::<u32>().is_ok())?;
            frames.push(StackFrame::new(&normal_form(function), "", 0));
        }
    }
    Some(frames)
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
    fn folders_of_std_belong_to_the_system_only_in_a_backtrace() {
        let file = "library/core/src/a.rs";
        assert_eq!(parse(&format!("   0: f\n             at {file}:1:1\n")).unwrap()[0].origin, Origin::System);
        assert_eq!(StackFrame::new("f", file, 1).origin, Origin::Program, "the project of an executable may have them");
    }

    #[test]
    fn location_and_column_may_be_missing() {
        let text = "   0: kv::lock\n             at ./src/a.rs:12:3\n   1: start\n   2: f\n             at C:\\b.c:7\n";
        let expected = [("kv::lock", "src/a.rs", 12), ("start", "", 0), ("f", "C:\\b.c", 7)];
        assert_eq!(parse(text).unwrap(), expected.map(|(function, file, line)| StackFrame::new(function, file, line)));
    }

    #[test]
    fn other_forms_are_not_misread() {
        for text in ["#0 kv::lock at src/a.rs:12", "0: f\n  in src/a.rs:12", "0: f\n  at src/a.rs(12)", "fn: f"] {
            assert_eq!(parse(text), None, "{text}");
        }
    }
}
