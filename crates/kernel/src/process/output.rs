//! The watched output of a process: the texts that it has yet to print, and its last lines.

use std::collections::VecDeque;

use tumult_base::is_outer_frame;

/// Number of lines that are kept for a report.
const LINES_MAX: usize = 12;
/// A transcript keeps at least this many of the last bytes.
const TRANSCRIPT_LEN: usize = 16 << 20;

/// Watches the lines that a process prints.
#[derive(Debug, Default)]
pub struct OutputWatch {
    /// The texts that no line has contained so far.
    pub missing: Vec<String>,
    /// All lines, if this is set.
    pub transcript: Option<Vec<u8>>,
    /// Whether a fault has interrupted the start, so that an error or a panic ends only this attempt.
    pub may_fail: bool,
    /// Whether that has happened.
    pub has_failed: bool,
    last_lines: VecDeque<String>,
}

impl OutputWatch {
    pub(crate) fn add(&mut self, line: &[u8]) {
        if let Some(transcript) = &mut self.transcript {
            transcript.extend(line.iter().chain(b"\n"));
            if transcript.len() > 2 * TRANSCRIPT_LEN {
                transcript.drain(..TRANSCRIPT_LEN);
            }
        }
        let line = String::from_utf8_lossy(line);
        self.missing.retain(|text| !line.contains(text));
        if is_outer_frame(&line, self.last_lines.iter().map(String::as_str), 2) {
            return;
        }
        // A readiness command prints the same lines at each attempt, which would displace those of the server.
        self.last_lines.retain(|earlier| *earlier != line);
        if self.last_lines.len() == LINES_MAX {
            self.last_lines.pop_front();
        }
        self.last_lines.push_back(line.into_owned());
    }

    /// Returns whether the start may fail, and then keeps the `message` of its error as output.
    pub fn absorbs(&mut self, message: &str) -> bool {
        if self.may_fail {
            self.has_failed = true;
            message.lines().for_each(|line| self.add(line.as_bytes()));
        }
        self.may_fail
    }

    /// Returns the last lines as one text.
    pub fn last_lines(&self) -> String {
        self.last_lines.iter().flat_map(|line| [line, "\n"]).collect()
    }
}
