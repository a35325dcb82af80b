//! Reduces the stacks that Python, JavaScript, Java and .NET print to their message and their most telling frames.

pub(super) const PYTHON_START: &str = "Traceback (most recent call last):";
/// The lines between the tracebacks of chained exceptions.
const PYTHON_LINKS: [&str; 2] = ["During handling of the above exception", "The above exception was the direct cause"];
/// Parts of the frames of packages, and of those of the language itself.
const PACKAGES: [&str; 3] = ["site-packages/", "dist-packages/", "node_modules/"];
const RUNTIMES: [&str; 6] = ["/lib/python", "<frozen ", "node:", "<anonymous>)", "java.base/", "System."];
/// Maximum number of frames that are kept of the program, and of all code.
const OWN_MAX: usize = 3;
const FRAMES_MAX: usize = 5;

/// A line of output that is no part of a stack.
#[derive(Debug, PartialEq, Eq)]
pub struct Printed<'a> {
    /// Its position among all lines.
    pub index: usize,
    /// The line.
    pub text: &'a str,
    /// The frames that belong to it, innermost first.
    frames: Vec<String>,
}

impl Printed<'_> {
    /// Returns whether the line is the message of a stack.
    pub const fn has_frames(&self) -> bool {
        !self.frames.is_empty()
    }

    /// Returns the innermost frames of the program, and then of its packages, in the order of the stack.
    pub fn frames(&self) -> Vec<String> {
        let of = |origin: Origin| self.frames.iter().enumerate().filter(move |(_, it)| Origin::of(it) == origin);
        let mut shown: Vec<_> = of(Origin::Program).take(OWN_MAX).chain(of(Origin::Package)).take(FRAMES_MAX).collect();
        shown.extend(of(Origin::Runtime).take(usize::from(shown.is_empty())));
        shown.sort_unstable();
        shown.into_iter().map(|(_, frame)| without_folder_of_packages(frame)).collect()
    }

    /// Returns the frame that says most.
    pub fn place(&self) -> Option<String> {
        self.frames.iter().min_by_key(|frame| Origin::of(frame)).map(|frame| without_folder_of_packages(frame))
    }
}

#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Origin {
    Program,
    Package,
    Runtime,
}

impl Origin {
    fn of(frame: &str) -> Self {
        let has = |parts: &[&str]| parts.iter().any(|part| frame.contains(part));
        match (has(&PACKAGES), has(&RUNTIMES)) {
            (true, _) => Self::Package,
            (_, true) => Self::Runtime,
            _ => Self::Program,
        }
    }
}

/// Attaches the frames among the `lines` of a machine to their messages.
pub fn fold<'a>(lines: impl Iterator<Item = &'a str>) -> Vec<Printed<'a>> {
    let mut all: Vec<Printed<'a>> = vec![];
    // Python prints the message last, and the outermost frame first.
    let mut python: Vec<String> = vec![];
    // The first message of a chain of exceptions, and whether the next one continues it.
    let (mut chain, mut is_linked) = (0, false);
    for (index, text) in lines.enumerate() {
        let indented = text.starts_with([' ', '\t']).then(|| text.trim());
        // Python quotes its source, and the others count the frames that they omit.
        let is_filler = indented.is_some_and(|it| !python.is_empty() || it.trim_start_matches('[').starts_with("... "));
        if let Some(frame) = indented.and_then(|it| python_frame(it, !python.is_empty())) {
            python.insert(0, frame);
        } else if let Some((frame, message)) = indented.and_then(|it| it.strip_prefix("at ")).zip(all.last_mut()) {
            message.frames.push(frame.trim_end_matches(" {").to_owned());
        } else if PYTHON_LINKS.iter().any(|link| text.starts_with(link)) {
            is_linked = true;
        } else if !is_filler && text != PYTHON_START {
            if !python.is_empty() {
                chain = if std::mem::take(&mut is_linked) { chain } else { all.len() };
                // The stack of a cause ends where it was caught, often within a package.
                for cause in all[chain..].iter_mut().filter(|it| it.has_frames()) {
                    cause.frames.extend_from_slice(&python);
                }
            }
            all.push(Printed { index, text, frames: std::mem::take(&mut python) });
        }
    }
    all
}

/// Turns `File "a.py", line 8, in ship` into `ship (a.py:8)`.
fn python_frame(line: &str, has_caller: bool) -> Option<String> {
    let (file, rest) = line.strip_prefix("File \"")?.split_once("\", line ")?;
    match rest.split_once(", in ") {
        Some((number, function)) => Some(format!("{function} ({file}:{number})")),
        // A syntax error names no function. Without a caller its lines stay as they are, like those of `faulthandler`.
        None => has_caller.then(|| format!("{file}:{rest}")),
    }
}

fn without_folder_of_packages(frame: &str) -> String {
    let Some((before, within)) = PACKAGES.iter().find_map(|folder| frame.rsplit_once(folder)) else {
        return frame.into();
    };
    [&before[..before.find('(').map_or(0, |at| at + 1)], within].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn folded(output: &str) -> Vec<String> {
        fold(output.lines()).iter().map(|it| [vec![it.text.to_owned()], it.frames()].concat().join(" < ")).collect()
    }

    #[test]
    fn frame_of_the_program_survives_those_of_its_packages() {
        let package = "  File \"/v/lib/python3.11/site-packages/db/a.py\", line 1, in ask\n    ask()\n    ^^^\n";
        let output =
            format!("{PYTHON_START}\n  File \"/shop.py\", line 8, in ship\n{}OSError: gone\n  next", package.repeat(9));
        let expected = format!("OSError: gone{} < ship (/shop.py:8)", " < ask (db/a.py:1)".repeat(4));
        assert_eq!(folded(&output), [&expected, "  next"]);
        assert_eq!(fold(output.lines())[0].place().unwrap(), "ship (/shop.py:8)");
    }

    #[test]
    fn cause_gets_the_frames_of_the_exception_that_wraps_it() {
        let output =
            |between: &str| format!("  File \"a\", line 1, in f\nA\nmore\n{between}\n  File \"b\", line 2, in g\nB");
        assert_eq!(folded(&output(PYTHON_LINKS[0])), ["A < f (a:1) < g (b:2)", "more", "B < g (b:2)"]);
        assert_eq!(folded(&output(PYTHON_START)), ["A < f (a:1)", "more", "B < g (b:2)"]);
    }

    #[test]
    fn syntax_error_in_an_import_keeps_its_place() {
        let output = "  File \"a\", line 1, in f\n    import b\n  File \"b\", line 2\n    if\nSyntaxError";
        assert_eq!(folded(output), ["SyntaxError < b:2 < f (a:1)"]);
    }

    #[test]
    fn frames_of_the_runtime_appear_only_without_others() {
        let start = "Error: gone\n    at tick (node:internal/queues:95:5)";
        assert_eq!(folded(start), ["Error: gone < tick (node:internal/queues:95:5)"]);
        assert_eq!(folded(&format!("{start}\n    at /app/node_modules/q/a.js:2:1 {{")), ["Error: gone < q/a.js:2:1"]);
        assert_eq!(folded("Oops\n\tat java.base/Thread.run(T.java:1)\n\tat A.b(A.java:3)"), ["Oops < A.b(A.java:3)"]);
    }
}
