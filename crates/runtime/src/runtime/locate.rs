//! Finds the line of user code that caused an event, in recorded runs.
//!
//! A stack is identified by all its return addresses, because user code can lie at any depth. After the run, each distinct
//! backtrace is resolved once, and the innermost frame of user code is selected. This *must never* change the run, so
//! libc calls are answered by the real libc meanwhile.

mod awaits;

use std::backtrace::Backtrace;
use std::ops::Range;
use std::path::{Path, PathBuf};

use serde::{Deserialize, Serialize};

use super::awaited::awaited;
use super::executables::ForeignStack;
use super::frame::PACKAGES;
use super::function_names::readable;
use super::{Origin, StackFrame, stack_frames, try_current};
use tumult_base::VecMap;
use tumult_interpose as interpose;
use tumult_kernel::trace::Locate;

/// Maximum number of distinct stacks, because each takes about a millisecond to resolve. Later events have no line.
const STACKS_MAX: usize = 500;
/// The same for the stacks of executables, of which only the innermost frames are resolved.
const FOREIGN_STACKS_MAX: usize = 5000;
/// Number of lines at each end of a run's output whose places are found. A stack costs over 100 times as much as a line.
const OUTPUT_LINES_MAX: u64 = 1000;

/// Maximum number of stack frames of a thread in a report.
const PROGRAM_FRAMES_MAX: usize = 12;

/// Assigns numbers to stacks and resolves them to source lines.
#[derive(Debug)]
pub struct Locator {
    /// The number of each stack, by its addresses.
    stacks: VecMap<Box<[usize]>, u32>,
    traces: Vec<Stack>,
    /// Number of those that belong to this program.
    own_count: usize,
    frames: Vec<usize>,
    /// The numbers of the lines of output that get no place.
    skipped_output: Range<u64>,
    /// The working directory of the program. The backtraces of std contain paths relative to it.
    root: PathBuf,
    /// The root of the workspace. Reported paths are relative to it, like those of the compiler in all other reports.
    workspace: PathBuf,
}

/// A stack that has caused an event.
#[derive(Debug)]
pub(super) enum Stack {
    Own(Backtrace),
    Foreign(Box<dyn ForeignStack>),
}

/// A function, and the `FILE:LINE` of a place in it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct CodeLine {
    /// The name of the function.
    pub function: String,
    /// The place, as reports show it.
    pub location: String,
    /// The path of the source file.
    pub file: String,
    /// The number of the line.
    pub line: u32,
}

impl Locator {
    /// Creates a locator for the workspace of the working directory.
    #[expect(clippy::new_without_default, reason = "it reads the real file system")]
    pub fn new() -> Self {
        #[expect(clippy::disallowed_methods, reason = "only the text of a report depends on it")]
        let root = interpose::outside(|| std::env::current_dir().unwrap_or_default());
        let workspace = interpose::outside(|| workspace_of(&root, &|path| path.exists()));
        Self {
            stacks: VecMap::new(),
            traces: vec![],
            own_count: 0,
            frames: vec![],
            skipped_output: 0..0,
            root,
            workspace,
        }
    }

    /// Creates a locator for a run that will print this number of `lines`. It skips the middle of a long output.
    pub fn for_output(lines: u64) -> Self {
        Self { skipped_output: OUTPUT_LINES_MAX..lines.saturating_sub(OUTPUT_LINES_MAX), ..Self::new() }
    }

    /// Returns the code that awaits, and its line.
    pub(crate) fn awaited(&self, trace: &Backtrace) -> Option<(String, String)> {
        interpose::outside(|| {
            let frames = stack_frames(trace);
            let frame = self.innermost_user_frame(&frames)?;
            let code = self.code_at(frame).map_or_else(|| "an event".to_owned(), |code| format!("`{code}`"));
            Some((code, self.location(frame)))
        })
    }

    /// Returns the frames of a thread's stack that belong to the program, innermost first, one line each. If only
    /// libraries are on the stack, as in the idle thread of a runtime, returns the function that the program has called.
    pub fn program_frames(&self, frames: &[StackFrame]) -> Vec<String> {
        let users = self.describe_user_frames(frames);
        let package = frames.iter().rfind(|frame| frame.origin == Origin::Package);
        if users.is_empty() { package.into_iter().map(|frame| self.describe(frame)).collect() } else { users }
    }

    /// Returns what a thread of an unmodified program waits for: the type or the module that it has called. `None` if that
    /// is unknown.
    pub fn called(&self, frames: &[StackFrame]) -> Option<String> {
        awaited(&frames[..frames.iter().position(|frame| self.is_user_code(frame))?])
    }

    /// Returns what a task of an async runtime waits for, from the stack at the begin of the wait, and the frames of the
    /// program in this task, innermost first. `None` if the task belongs to a library.
    pub fn task(&self, frames: &[StackFrame]) -> Option<(String, Vec<String>)> {
        let frames = within_task(frames);
        let program = frames.iter().position(|frame| self.is_user_code(frame))?;
        let reason = awaited(&frames[..program]).unwrap_or_else(|| "a call of its waker".to_owned());
        let code = self.code_at(&frames[program]).map_or_else(String::new, |code| format!(" in `{code}`"));
        Some((reason + &code, self.describe_user_frames(frames)))
    }

    /// Returns the lines of a stack that belong to the user or to a package, but not to the simulator, innermost first.
    pub(super) fn code_lines(&self, stack: &Stack) -> Vec<CodeLine> {
        let frames = match stack {
            Stack::Own(trace) => stack_frames(trace),
            Stack::Foreign(stack) => return stack.code_lines(self),
        };
        let within_run = frames.iter().take_while(|frame| !(self.is_simulator(frame) && frame.file.ends_with(CALLER)));
        let line = |frame: &StackFrame| CodeLine {
            function: readable(&frame.function, frame.line, || self.source(frame)),
            location: self.location(frame),
            file: self.root.join(&frame.file).display().to_string(),
            line: frame.line,
        };
        within_run.filter(|frame| self.is_program(frame)).take(PROGRAM_FRAMES_MAX).map(line).collect()
    }

    /// Returns the innermost line of a stack that belongs to the user.
    pub fn user_line(&self, trace: &Backtrace) -> Option<String> {
        interpose::outside(|| Some(self.location(self.innermost_user_frame(&stack_frames(trace))?)))
    }

    fn describe_user_frames(&self, frames: &[StackFrame]) -> Vec<String> {
        let mut users: Vec<&StackFrame> = frames.iter().filter(|frame| self.is_user_code(frame)).collect();
        // A closure and its caller often share a line. The outer frame has the better name.
        users.reverse();
        users.dedup_by_key(|frame| (frame.file.clone(), frame.line));
        users.into_iter().rev().take(PROGRAM_FRAMES_MAX).map(|frame| self.describe(frame)).collect()
    }

    fn describe(&self, frame: &StackFrame) -> String {
        format!("{}   {}", readable(&frame.function, frame.line, || self.source(frame)), self.location(frame))
    }

    /// Returns the innermost frame of user code. Only files count, because the names of inlined functions are incomplete.
    fn innermost_user_frame<'a>(&self, frames: &'a [StackFrame]) -> Option<&'a StackFrame> {
        let mut within_run =
            frames.iter().take_while(|frame| !(self.is_simulator(frame) && frame.file.ends_with(CALLER)));
        within_run.find(|frame| self.is_user_code(frame))
    }

    /// For the stack of a switch of threads, returns the user's line, and that of a package which makes the access for it.
    /// The race can be in either.
    fn racing_lines(&self, frames: &[StackFrame]) -> Option<String> {
        // Optimised code with line tables has no paths in its names, and code without debug information has no files.
        let (function, file) = SWITCHES;
        let is_switch = |frame: &StackFrame| {
            frame.function.starts_with(function) || frame.file.ends_with(file) && self.is_simulator(frame)
        };
        let frames = within_task(&frames[frames.iter().rposition(is_switch)? + 1..]);
        let user = frames.iter().position(|frame| self.is_user_code(frame));
        // Like those of std, the locks and channels of tokio count as single operations of their caller.
        let is_lock = |frame: &StackFrame| frame.file.contains("/tokio-1.") && frame.file.contains("/src/sync/");
        let called = user.map_or(Some(frames), |user| frames[..user].rsplit(is_lock).next())?;
        let lines = [user.map(|user| &frames[user]), called.iter().find(|frame| self.is_program(frame))];
        Some(lines.into_iter().flatten().map(|frame| self.location(frame)).collect::<Vec<_>>().join(", in "))
    }

    /// Returns whether a frame belongs to the user or to a package, but not to the simulator.
    fn is_program(&self, frame: &StackFrame) -> bool {
        matches!(frame.origin, Origin::Program | Origin::Package) && !self.is_simulator(frame)
    }

    /// Returns whether a frame belongs to the simulator. Its tests count as user code.
    fn is_simulator(&self, frame: &StackFrame) -> bool {
        let path = self.root.join(&frame.file);
        let (before, after) = FOLDER.rsplit_once("runtime").expect("the folder is named like the crate");
        let path = path.to_string_lossy();
        let within =
            |name: &&str| path.strip_prefix(before)?.strip_prefix(name)?.strip_prefix(after)?.strip_prefix("/src/");
        CRATES.iter().find_map(within).is_some_and(|within| !within.contains("tests/")) || is_own_client(&path)
    }

    /// Returns whether a frame has a known file that belongs neither to the simulator nor to a library.
    fn is_user_code(&self, frame: &StackFrame) -> bool {
        frame.origin == Origin::Program && !self.is_simulator(frame)
    }

    /// Returns the source code of a frame. `None` if the file is not there.
    fn code_at(&self, frame: &StackFrame) -> Option<String> {
        expression(&self.source(frame)?, frame.line as usize)
    }

    fn source(&self, frame: &StackFrame) -> Option<String> {
        interpose::outside(|| std::fs::read_to_string(self.root.join(&frame.file)).ok())
    }

    fn location(&self, frame: &StackFrame) -> String {
        self.relative(&frame.file, frame.line)
    }

    /// Returns `FILE:LINE`, relative to the workspace, to a directory above the working directory, or to the folder of all
    /// packages.
    pub fn relative(&self, file: &str, line: u32) -> String {
        if let Some(within) = within_packages(file) {
            return format!("{within}:{line}");
        }
        let path = self.root.join(file);
        let above = self.root.ancestors().take(ABOVE).filter(|folder| folder.parent().is_some());
        let within = std::iter::once(&*self.workspace).chain(above).find_map(|folder| path.strip_prefix(folder).ok());
        format!("{}:{line}", within.unwrap_or(&path).display())
    }
}

impl Locate for Locator {
    fn here(&mut self) -> Option<u32> {
        interpose::outside(|| {
            let programs = try_current().and_then(|run| run.programs.try_borrow().ok()?.clone());
            if programs.as_ref().is_some_and(|programs| programs.is_interpreting()) {
                return None;
            }
            if let Some(stack) = programs.and_then(|programs| programs.foreign_stack()) {
                let (identity, number) = (stack.identity(), self.traces.len());
                if !self.stacks.contains_key(&identity) && number - self.own_count < FOREIGN_STACKS_MAX {
                    self.traces.push(Stack::Foreign(stack));
                    self.stacks.insert(identity.clone(), number as u32);
                }
                return self.stacks.get(&identity).copied();
            }
            interpose::frames(&mut self.frames);
            if let Some(known) = self.stacks.get(&*self.frames) {
                return Some(*known);
            }
            if self.frames.is_empty() || self.own_count >= STACKS_MAX {
                return None;
            }
            let number = self.traces.len() as u32;
            // Captures addresses only, because resolving names needs more stack than a small thread has.
            self.traces.push(Stack::Own(Backtrace::force_capture()));
            self.own_count += 1;
            self.stacks.insert(self.frames.as_slice().into(), number);
            Some(number)
        })
    }

    fn of_output(&mut self) -> Option<u32> {
        let line = try_current().map_or(0, |run| run.executables.borrow().counters.output_lines);
        if self.skipped_output.contains(&line) { None } else { self.here() }
    }

    fn places(&self) -> Vec<String> {
        let location = |stack: &Stack| match stack {
            Stack::Own(trace) => {
                let frames = stack_frames(trace);
                let user = || Some(self.location(self.innermost_user_frame(&frames)?));
                self.racing_lines(&frames).or_else(user).unwrap_or_default()
            }
            Stack::Foreign(stack) => stack.place(self),
        };
        interpose::outside(|| self.traces.iter().map(location).collect())
    }

    fn functions(&self) -> Vec<String> {
        let functions = |stack: &Stack| match stack {
            Stack::Own(_) => String::new(),
            Stack::Foreign(stack) => stack.functions(),
        };
        interpose::outside(|| self.traces.iter().map(functions).collect())
    }
}

/// The file that calls user code. Frames beyond it belong to the test that started the run.
const CALLER: &str = "src/task/executor.rs";
/// The function that handles the points at which threads switch between calls, and its file. It is never inlined.
const SWITCHES: (&str, &str) = ("tumult_linux::races::reach", "src/races/mod.rs");
/// The folder of this crate.
const FOLDER: &str = env!("CARGO_MANIFEST_DIR");
/// The crates of the simulator. In a checkout, in a registry and among vendored packages, their folders differ only in
/// these words.
const CRATES: [&str; 9] =
    ["base", "executables", "interpose", "journal", "kernel", "linux", "runner", "runtime", "scenario"];

/// The packages whose code runs in processes: the clients of experiment files and of ready workloads, and the marks. Their
/// folders have these full names, so that relative paths tell them from those of a user's packages.
const OWN_CLIENTS: [&str; 4] = ["tumult-simulator", "tumult-servers", "tumult-presets", "tumult-marks"];

/// Omits the caller of an async runtime, which is no part of its tasks.
fn within_task(frames: &[StackFrame]) -> &[StackFrame] {
    frames.split(|frame| frame.function.contains("block_on")).next().unwrap_or_default()
}

/// Returns a line of source code, with the lines before it if it continues a chain of calls.
fn expression(text: &str, line: usize) -> Option<String> {
    let lines: Vec<&str> = text.lines().take(line).map(str::trim).collect();
    let begin = lines.iter().rposition(|line| !line.starts_with('.'))?;
    Some(lines[begin..].concat()).filter(|code| !code.is_empty())
}

/// Maximum number of directories between a package and the root of its workspace.
const ABOVE: usize = 5;

/// Returns the root of the workspace, which contains `Cargo.lock`, for a program that was started in `root`.
fn workspace_of(root: &Path, exists: &dyn Fn(&Path) -> bool) -> PathBuf {
    let mut above = root.ancestors().take(ABOVE);
    above.find(|folder| exists(&folder.join("Cargo.lock"))).unwrap_or(root).to_owned()
}

/// Returns whether a file, or a place in it, belongs to the packages with tumult's own clients. Reports omit these places.
pub fn is_own_client(location: &str) -> bool {
    let package = location.rsplit_once("/src/").and_then(|(folder, _)| folder.rsplit('/').next()).unwrap_or_default();
    // The folders of a registry end with the version.
    let is_version = |rest: &str| rest.strip_prefix('-').is_some_and(|it| it.starts_with(|c: char| c.is_ascii_digit()));
    OWN_CLIENTS.iter().filter_map(|name| package.strip_prefix(name)).any(|rest| rest.is_empty() || is_version(rest))
}

/// Returns a location relative to the folder of all packages; `None` if it is elsewhere.
pub fn within_packages(location: &str) -> Option<&str> {
    let (_, package) = location.split_once(PACKAGES)?;
    Some(package.split_once('/')?.1)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn locator(root: &str, workspace: &Path) -> Locator {
        Locator { root: root.into(), workspace: workspace.into(), ..Locator::new() }
    }

    #[cfg(answers_libc)]
    #[test]
    fn deep_stacks_differ_by_their_outer_frames() {
        use std::hint::black_box;

        #[inline(never)]
        fn nested(locator: &mut Locator, depth: u32) -> Option<u32> {
            black_box(if black_box(depth) == 0 { locator.here() } else { nested(locator, depth - 1) })
        }
        let mut locator = Locator::new();
        let mut numbers = vec![];
        for _ in 0..black_box(2) {
            numbers.push(nested(&mut locator, 300));
            numbers.push(nested(&mut locator, 300));
        }
        assert_eq!(numbers, [0, 1, 0, 1].map(Some));
    }

    #[test]
    fn race_is_located_for_the_user_and_the_package_with_both_forms_of_names() {
        let file = format!("{FOLDER}/src/races/mod.rs").replace("runtime/src", "linux/src");
        let package = "/home/u/.cargo/registry/src/index/flume-1/src/lib.rs";
        let lock = "/home/u/.cargo/registry/src/index/tokio-1.0.0/src/sync/mutex.rs";
        let both = Some("src/main.rs:1, in flume-1/src/lib.rs:1");
        let racing = |function, file| {
            let frames = [(function, file), ("lock", lock), ("send", package), ("main", "src/main.rs")];
            let frames = frames.map(|(function, file)| StackFrame::new(function, file, 1));
            locator("/w", Path::new("/w")).racing_lines(&frames)
        };
        assert_eq!(racing("tumult_linux::races::reach", "").as_deref(), both);
        assert_eq!(racing("reach", &file).as_deref(), both);
        assert_eq!(racing("reach", "src/races/mod.rs"), None, "a file of the user");
    }

    #[test]
    fn innermost_user_frame_is_found() {
        let innermost = |users: &str| {
            let own = |file: &str| format!("{FOLDER}/src/{file}");
            let files = [
                own("runtime/locate.rs"),
                own("net/udp.rs").replace("runtime/src", "kernel/src"),
                "/rustc/1/library/core/src/future/poll_fn.rs".into(),
                "/home/u/.cargo/registry/src/index/hyper-1/src/lib.rs".into(),
                "nptl/pthread_create.c".into(),
                users.into(),
                own("task/executor.rs"),
                "/w/src/main.rs".into(),
            ];
            let frames = files.map(|file| StackFrame::new("f", &file, 51));
            locator("/w", Path::new("/w")).innermost_user_frame(&frames).map(|frame| frame.file.clone())
        };
        assert_eq!(innermost("src/lease.rs").as_deref(), Some("src/lease.rs"));
        assert_eq!(innermost("/rustc/1/library/std/src/x.rs"), None, "the test is not user code");
        assert_eq!(innermost(""), None);
    }

    #[test]
    fn stack_of_a_thread_is_reduced_to_the_program() {
        let waits = [StackFrame::new("give_turn", &format!("{FOLDER}/src/runtime/run.rs"), 170)];
        let library = [
            StackFrame::new("mio::poll", "/c/registry/src/index/mio-1/a.rs", 1),
            StackFrame::new("tokio::block_on", "/c/registry/src/index/tokio-1/b.rs", 2),
        ];
        let end = [StackFrame::new("std::start", "/rustc/1/library/std/src/b.rs", 3), StackFrame::new("clone3", "", 0)];
        let program = [StackFrame::new("kv::store::lock", "src/store.rs", 12)];
        let frames = |parts: &[&[StackFrame]]| locator("/w", Path::new("/w")).program_frames(&parts.concat());
        assert_eq!(frames(&[&waits, &library, &program, &end]), ["kv::store::lock   src/store.rs:12"]);
        assert_eq!(frames(&[&waits, &library, &end]), ["tokio::block_on   tokio-1/b.rs:2"]);
        assert!(frames(&[&waits, &end]).is_empty());
    }

    #[test]
    fn own_clients_are_recognized_in_a_checkout_and_in_a_registry() {
        let registry = "/c/registry/src/index/tumult-servers-0.1.0/src/workloads/driver.rs";
        for own in [
            "tumult-simulator/src/experiment_file/declare.rs:87",
            "/w/crates/tumult-presets/src/etcd.rs",
            "/w/tumult-marks/src/site.rs",
            registry,
        ] {
            assert!(is_own_client(own), "{own}");
            assert!(!locator("/w", Path::new("/w")).is_program(&StackFrame::new("f", own, 1)), "{own}");
        }
        for other in ["src/main.rs", "tumult-servers/tests/etcd.rs", "tumult-simulator-tests/src/lib.rs", ""] {
            assert!(!is_own_client(other), "{other}");
        }
    }

    #[test]
    fn code_of_a_wait_begins_with_its_chain_of_calls() {
        let code = |line| expression("let n = queue\n    .recv()\n    .await;\n\nx.await;\n", line);
        assert_eq!(code(3).as_deref(), Some("let n = queue.recv().await;"));
        assert_eq!(code(5).as_deref(), Some("x.await;"));
        assert_eq!(code(4), None);
        assert_eq!(Locator::new().code_at(&StackFrame::new("f", "no/such/file.rs", 4)), None);
    }

    #[test]
    fn paths_are_relative_to_the_workspace() {
        let root = "/home/u/kv/tests";
        let location = |workspace: &Path, file| locator(root, workspace).location(&StackFrame::new("f", file, 5));
        let workspace = workspace_of(Path::new(root), &|path| path == Path::new("/home/u/kv/Cargo.lock"));
        for (file, expected) in [
            ("src/lease.rs", "tests/src/lease.rs:5"),
            ("/home/u/kv/tests/src/a.rs", "tests/src/a.rs:5"),
            ("/home/u/kv/server/src/a.rs", "server/src/a.rs:5"),
            ("/elsewhere/a.rs", "/elsewhere/a.rs:5"),
        ] {
            assert_eq!(location(&workspace, file), expected);
        }
        // Without a workspace, paths are relative to the working directory.
        let alone = workspace_of(Path::new(root), &|_| false);
        assert_eq!(location(&alone, "src/lease.rs"), "src/lease.rs:5");
        assert_eq!(location(&alone, "/home/u/other/src/a.rs"), "other/src/a.rs:5");
    }
}
