//! Finds the line of user code that caused an event, in recorded runs.
//!
//! A stack is identified by its return addresses, which are cheap to collect. After the run, the text of each distinct
//! backtrace is produced once, and the innermost frame of user code is selected. This *must never* change the run, so
//! libc calls are answered by the real libc meanwhile.

use std::backtrace::Backtrace;
use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use super::awaited::{Frame, awaited};
use tumult_interpose as interpose;
use tumult_kernel::trace::Locate;

/// Maximum number of frames that identify a stack: those of the simulator, of std, of libraries and of user code.
const FRAMES_MAX: usize = 48;
/// Maximum number of distinct stacks, because each takes about a millisecond to resolve. Later events have no line.
const STACKS_MAX: usize = 300;

/// Maximum number of stack frames of a thread in a report.
const PROGRAM_FRAMES_MAX: usize = 12;
/// A part of the paths of packages that cargo has downloaded.
const PACKAGES: &str = "/registry/src/";

/// Assigns numbers to stacks and resolves them to source lines.
#[derive(Debug)]
pub struct Locator {
    /// The number of each stack, by its addresses.
    stacks: BTreeMap<Box<[usize]>, u32>,
    traces: Vec<Backtrace>,
    frames: Vec<usize>,
    /// The working directory of the program. The backtraces of std contain paths relative to it.
    root: PathBuf,
    /// The root of the workspace. Reported paths are relative to it, like those of the compiler in all other reports.
    workspace: PathBuf,
}

impl Locator {
    pub fn new() -> Self {
        #[expect(clippy::disallowed_methods, reason = "only the text of a report depends on it")]
        let root = interpose::outside(|| std::env::current_dir().unwrap_or_default());
        let workspace = interpose::outside(|| workspace_of(&root, &|path| path.exists()));
        Self { stacks: BTreeMap::new(), traces: vec![], frames: vec![], root, workspace }
    }

    /// Returns the code that awaits, and its line.
    pub(crate) fn awaited(&self, trace: &Backtrace) -> Option<(String, String)> {
        interpose::outside(|| {
            let text = trace.to_string();
            let place = user_frame(&text, &self.root)?;
            let code = code_at(place, &self.root).map_or_else(|| "an event".to_owned(), |code| format!("`{code}`"));
            Some((code, shortened(place, &self.root, &self.workspace)))
        })
    }

    /// Returns the frames of a thread's stack that belong to the program, innermost first, one line each. If only
    /// libraries are on the stack, as in the idle thread of a runtime, returns the function that the program has called.
    pub fn program_frames(&self, text: &str) -> Vec<String> {
        let frames = frames(text);
        let users = self.lines(&frames);
        let package = frames.iter().rfind(|(_, place)| place.contains(PACKAGES));
        if users.is_empty() { package.into_iter().map(|frame| self.line(frame)).collect() } else { users }
    }

    /// Returns what a thread of an unmodified program waits for: the type or the module that it has called. `None` if that
    /// is unknown.
    pub fn called(&self, text: &str) -> Option<String> {
        let frames = frames(text);
        awaited(&frames[..frames.iter().position(|frame| self.is_program(frame))?])
    }

    /// Returns what a task of an async runtime waits for, from the stack at the begin of the wait, and the frames of the
    /// program in this task, innermost first. `None` if the task belongs to a library.
    pub fn task(&self, text: &str) -> Option<(String, Vec<String>)> {
        let mut frames = frames(text);
        // The caller of the runtime is no part of the task.
        frames.truncate(frames.iter().position(|(name, _)| name.contains("block_on")).unwrap_or(frames.len()));
        let program = frames.iter().position(|frame| self.is_program(frame))?;
        let reason = awaited(&frames[..program]).unwrap_or_else(|| "a call of its waker".to_owned());
        let code = code_at(frames[program].1, &self.root).map_or_else(String::new, |code| format!(" in `{code}`"));
        Some((reason + &code, self.lines(&frames)))
    }

    /// Returns the frames of the program itself, one line each.
    fn lines(&self, frames: &[Frame<'_>]) -> Vec<String> {
        let users = frames.iter().filter(|frame| self.is_program(frame));
        users.take(PROGRAM_FRAMES_MAX).map(|frame| self.line(frame)).collect()
    }

    fn is_program(&self, (_, place): &Frame<'_>) -> bool {
        !place.is_empty() && is_users(place, &self.root)
    }

    fn line(&self, (name, place): &Frame<'_>) -> String {
        format!("{name}   {}", shortened(place, &self.root, &self.workspace))
    }
}

/// Splits the text of a backtrace, which has two lines for each frame, into names and locations.
fn frames(text: &str) -> Vec<Frame<'_>> {
    let mut frames: Vec<Frame<'_>> = vec![];
    for line in text.lines().map(str::trim) {
        if let Some(place) = line.strip_prefix("at ") {
            if let Some(last) = frames.last_mut() {
                last.1 = place;
            }
        } else if let Some((_, name)) = line.split_once(": ") {
            frames.push((name, ""));
        }
    }
    frames
}

impl Locate for Locator {
    fn here(&mut self) -> Option<u32> {
        interpose::outside(|| {
            interpose::frames(&mut self.frames, FRAMES_MAX);
            if let Some(known) = self.stacks.get(&*self.frames) {
                return Some(*known);
            }
            if self.frames.is_empty() || self.stacks.len() >= STACKS_MAX {
                return None;
            }
            let number = self.traces.len() as u32;
            // Captures addresses only, because resolving names needs more stack than a small thread has.
            self.traces.push(Backtrace::force_capture());
            self.stacks.insert(self.frames.as_slice().into(), number);
            Some(number)
        })
    }

    fn places(&mut self) -> Vec<String> {
        let traces = std::mem::take(&mut self.traces);
        let place = |trace: Backtrace| {
            let text = trace.to_string();
            let place = user_frame(&text, &self.root);
            place.map_or_else(String::new, |place| shortened(place, &self.root, &self.workspace))
        };
        interpose::outside(|| traces.into_iter().map(place).collect())
    }
}

/// The file that calls user code. Frames beyond it belong to the test that started the run.
const CALLER: &str = "src/task/executor.rs:";
/// The folder of this crate.
const FOLDER: &str = env!("CARGO_MANIFEST_DIR");
/// The crates of the simulator. In a checkout, in a registry and among vendored packages, their folders differ only in
/// these words.
const CRATES: [&str; 8] = ["base", "interpose", "journal", "kernel", "linux", "runner", "runtime", "scenario"];

/// Returns the location of the innermost frame of user code in the text of a backtrace. Each frame has two lines, its
/// name and its location. Only locations count, because the names of inlined functions are incomplete.
fn user_frame<'a>(text: &'a str, root: &Path) -> Option<&'a str> {
    let places = text.lines().filter_map(|line| line.trim().strip_prefix("at "));
    let innermost = places.take_while(|place| !(is_own(place, root) && place.contains(CALLER)));
    innermost.into_iter().find(|place| is_users(place, root))
}

/// Returns the code at `place`. `None` if the source is not there.
fn code_at(place: &str, root: &Path) -> Option<String> {
    let (file, line) = without_column(place).rsplit_once(':')?;
    expression(&std::fs::read_to_string(root.join(file)).ok()?, line.parse().ok()?)
}

/// Returns a line of source code, with the lines before it if it continues a chain of calls.
fn expression(text: &str, line: usize) -> Option<String> {
    let lines: Vec<&str> = text.lines().take(line).map(str::trim).collect();
    let begin = lines.iter().rposition(|line| !line.starts_with('.'))?;
    Some(lines[begin..].concat()).filter(|code| !code.is_empty())
}

/// Returns whether a frame belongs to the simulator. Its tests count as user code.
fn is_own(place: &str, root: &Path) -> bool {
    let path = root.join(place.strip_prefix("./").unwrap_or(place));
    let (before, after) = FOLDER.rsplit_once("runtime").expect("the folder is named like the crate");
    let path = path.to_string_lossy();
    let within =
        |name: &&str| path.strip_prefix(before)?.strip_prefix(name)?.strip_prefix(after)?.strip_prefix("/src/");
    CRATES.iter().find_map(within).is_some_and(|within| !within.contains("tests/"))
}

/// Returns whether a frame belongs to no library: not to the simulator, to std, or to a package of a registry.
fn is_users(place: &str, root: &Path) -> bool {
    const LIBRARIES: [&str; 8] = [
        "/rustc/",
        "/rust/deps/",
        PACKAGES,
        "/library/std/",
        "/library/core/",
        "/library/alloc/",
        "/nptl/",
        "/sysdeps/",
    ];
    !LIBRARIES.iter().any(|library| place.contains(library)) && !is_own(place, root)
}

/// Maximum number of directories between a package and the root of its workspace.
const ABOVE: usize = 5;

/// Returns the root of the workspace, which contains `Cargo.lock`, for a program that was started in `root`.
fn workspace_of(root: &Path, exists: &dyn Fn(&Path) -> bool) -> PathBuf {
    let mut above = root.ancestors().take(ABOVE);
    above.find(|folder| exists(&folder.join("Cargo.lock"))).unwrap_or(root).to_owned()
}

/// Returns `FILE:LINE` of a location that may also have a column.
fn without_column(place: &str) -> &str {
    let is_number = |text: &str| !text.is_empty() && text.bytes().all(|b| b.is_ascii_digit());
    match place.rsplit_once(':') {
        Some((line, column)) if is_number(column) && line.rsplit(':').next().is_some_and(is_number) => line,
        _ => place,
    }
}

/// Returns a location relative to the folder of all packages; `None` if it is elsewhere.
pub fn within_packages(place: &str) -> Option<&str> {
    let (_, package) = place.split_once(PACKAGES)?;
    Some(package.split_once('/')?.1)
}

/// Returns the location without its column, relative to the workspace, to a directory above `root`, or to the folder of
/// all packages.
fn shortened(place: &str, root: &Path, workspace: &Path) -> String {
    let place = without_column(place);
    if let Some(within) = within_packages(place) {
        return within.to_owned();
    }
    let path = root.join(place.strip_prefix("./").unwrap_or(place));
    let folders = std::iter::once(workspace).chain(root.ancestors().take(ABOVE).filter(|f| f.parent().is_some()));
    let within = folders.into_iter().find_map(|folder| path.strip_prefix(folder).ok());
    within.unwrap_or(&path).display().to_string()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn innermost_user_frame_is_found() {
        let frames = |users: &str| {
            let own = |file: &str| format!("{FOLDER}/src/{file}");
            [
                own("context/locate.rs:40:9"),
                own("kernel/net/transit.rs:166:18"),
                "/rustc/1/library/core/src/future/poll_fn.rs:3:5".into(),
                "/home/u/.cargo/registry/src/index/hyper-1/src/lib.rs:7:7".into(),
                users.into(),
                own("task/executor.rs:90:9"),
                "/w/src/main.rs:1:1".into(),
            ]
            .map(|place| format!("  1: f\n       at {place}\n"))
            .concat()
        };
        let root = Path::new("/w");
        assert_eq!(user_frame(&frames("./src/lease.rs:51:13"), root), Some("./src/lease.rs:51:13"));
        assert_eq!(user_frame(&frames("/rustc/1/library/std/src/x.rs:1:1"), root), None, "the test is not user code");
        assert_eq!(user_frame("   0: start_thread\n", root), None);
    }

    #[test]
    fn stack_of_a_thread_is_reduced_to_the_program() {
        let root = PathBuf::from("/w");
        let locator =
            Locator { stacks: BTreeMap::new(), traces: vec![], frames: vec![], workspace: root.clone(), root };
        let frame = |name: &str, place: &str| format!("   1: {name}\n             at {place}\n");
        let waits = frame("give_turn", &format!("{FOLDER}/src/runtime/run.rs:170:9"));
        let library = frame("mio::poll", "/c/registry/src/index/mio-1/a.rs:1:1")
            + &frame("tokio::block_on", "/c/registry/src/index/tokio-1/b.rs:2:2");
        let end = frame("std::start", "/rustc/1/library/std/src/b.rs:3:5") + "   3: start_thread\n   4: clone3\n";
        let program = frame("kv::store::lock", "./src/store.rs:12:3");
        let frames = |parts: &[&str]| locator.program_frames(&parts.concat());
        assert_eq!(frames(&[&waits, &library, &program, &end]), ["kv::store::lock   src/store.rs:12"]);
        assert_eq!(frames(&[&waits, &library, &end]), ["tokio::block_on   tokio-1/b.rs:2"]);
        assert!(frames(&[&waits, &end]).is_empty());
    }

    #[test]
    fn code_of_a_wait_begins_with_its_chain_of_calls() {
        let code = |line| expression("let n = queue\n    .recv()\n    .await;\n\nx.await;\n", line);
        assert_eq!(code(3).as_deref(), Some("let n = queue.recv().await;"));
        assert_eq!(code(5).as_deref(), Some("x.await;"));
        assert_eq!(code(4), None);
        assert_eq!(code_at("./no/such/file.rs:4:1", Path::new("/")), None);
    }

    #[test]
    fn paths_are_relative_to_the_workspace() {
        let root = Path::new("/home/u/kv/tests");
        let workspace = workspace_of(root, &|path| path == Path::new("/home/u/kv/Cargo.lock"));
        for (place, said) in [
            ("./src/lease.rs:51:13", "tests/src/lease.rs:51"),
            ("/home/u/kv/tests/src/a.rs:5:1", "tests/src/a.rs:5"),
            ("/home/u/kv/server/src/a.rs:5:1", "server/src/a.rs:5"),
            ("/elsewhere/a.rs:5", "/elsewhere/a.rs:5"),
        ] {
            assert_eq!(shortened(place, root, &workspace), said);
        }
        // Without a workspace, paths are relative to the working directory.
        let alone = workspace_of(root, &|_| false);
        assert_eq!(shortened("./src/lease.rs:51:13", root, &alone), "src/lease.rs:51");
        assert_eq!(shortened("/home/u/other/src/a.rs:5:1", root, &alone), "other/src/a.rs:5");
    }
}
