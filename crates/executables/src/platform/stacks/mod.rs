//! The stacks of executables, for reports. A stack is captured as addresses, and gets its names only if a report shows it.
//!
//! - `module`: an executable or a library: its sections, symbols and debug information
//! - `unwind`: finds the return addresses of a thread
//! - `go`: the tables of Go programs, which have no `.eh_frame` and compress their debug information
//!
//! *Must never* change the process or the run.

mod go;
mod module;
mod unwind;

use std::ffi::c_int;
use std::io;
use std::path::Path;
use std::rc::Rc;

use tumult_interpose::atomics::Operation;
use tumult_linux::inspection::Inspector;
use tumult_runtime::runtime::executables::ForeignStack;
use tumult_runtime::runtime::steps::Caller;
use tumult_runtime::runtime::{CodeLine, Locator, Origin, StackFrame, ThreadRow};

use crate::core_file;
use crate::image::Image;
use crate::process::Process;
use crate::thread::Thread;
use crate::tracee::Context;
use module::Module;
pub(crate) use unwind::Code;
use unwind::Unwinder;

/// Maximum number of frames in a report, for each [`Origin`] of the most relevant frames.
const SHOWN_MAX: [usize; 4] = [12, 12, 3, 1];
/// Number of functions that name the place of an event. The innermost ones often only wrap a system call.
const CALLERS_MAX: usize = 3;

/// The frames of a thread, innermost first.
#[derive(Debug, PartialEq, Eq)]
struct Stack(Vec<Address>);

/// An address inside the current instruction of a frame.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
struct Address {
    /// `None` for generated code.
    module: Option<&'static Module>,
    /// The address as the file of the module has it.
    value: u64,
    /// Whether it was found by a search of the stack, and so may remain from an earlier call.
    is_guessed: bool,
}

/// A thread of an executable, as reports see it. Its stack is empty when the process is gone.
pub(crate) struct InspectedThread(pub(crate) Rc<Process>, pub(crate) Rc<Context>);

impl Inspector for InspectedThread {
    fn stack(&self) -> Box<dyn ForeignStack> {
        Box::new(Stack::of(&self.0, &self.1))
    }

    fn tasks(&self) -> Vec<ThreadRow> {
        goroutines(&self.0.image())
    }

    fn registers(&self) -> Vec<u8> {
        core_file::bytes_of(self.1.registers.get())
    }

    fn write_core(&self, threads: &[(c_int, Vec<u8>)], to: &Path) -> io::Result<String> {
        core_file::write(&self.0.image(), threads, to)
    }
}

/// Returns the address, the kind and the first byte of the atomic operations of a real executable.
pub(crate) fn atomic_operations(path: &str) -> &'static [(usize, Operation, u8)] {
    Module::open(path).map_or_default(Module::atomic_operations)
}

/// Describes the waiting goroutines of a Go program that are in its own code. Equal ones are counted.
fn goroutines(image: &Image) -> Vec<ThreadRow> {
    let locator = Locator::new();
    let mut stacks: Vec<(Stack, usize)> = vec![];
    for stack in Unwinder::new(image).map_or_default(|unwinder| unwinder.of_goroutines()).into_iter().map(Stack) {
        match stacks.iter_mut().find(|(other, _)| *other == stack) {
            Some((_, count)) => *count += 1,
            None => stacks.push((stack, 1)),
        }
    }
    let row = |(stack, count): &(Stack, usize)| {
        let frames: Vec<StackFrame> = stack.frames().collect();
        let first = frames.iter().position(|frame| frame.origin == Origin::Program)?;
        let name = if *count == 1 { "goroutine".to_owned() } else { format!("{count} goroutines") };
        let waits_for = frames[..first].last()?.function.clone();
        Some(ThreadRow { name, waits_for, backtrace: describe(&frames[first..], &locator) })
    };
    stacks.iter().filter_map(row).collect()
}

/// Stacks of a thread that computes.
#[derive(Default)]
pub(crate) struct Samples(Vec<Stack>);

impl Samples {
    /// Number of stacks that are compared to find a loop.
    pub(crate) const NEEDED: u32 = 32;

    pub(crate) const fn count(&self) -> u32 {
        self.0.len() as u32
    }

    pub(crate) fn add(&mut self, thread: &Thread) {
        self.0.push(Stack::of(&thread.process, &thread.context));
    }

    /// Returns the frames that most stacks share. The innermost one has the loop, or is called by it. All stacks of a task that
    /// keeps waking itself share only its executor.
    pub(crate) fn usual_frames(&self) -> Box<dyn ForeignStack> {
        // The address in the innermost frame may differ.
        let is_usual = |frames: &&[Address]| {
            let callers = &frames[1..];
            let sharing = self.0.iter().filter(|it| it.0.len() > callers.len() && it.0.ends_with(callers));
            4 * sharing.count() >= 3 * self.0.len()
        };
        let usual = self.0.iter().filter_map(|it| (0..it.0.len()).map(|first| &it.0[first..]).find(is_usual));
        // The calls of hooks often have no line.
        let lacks_line = |it: &Address| Stack(vec![*it]).frames().any(|frame| frame.has_file() && frame.line == 0);
        Box::new(Stack(usual.max_by_key(|it| it.len()).into_iter().flatten().copied().skip_while(lacks_line).collect()))
    }
}

impl Stack {
    fn of(process: &Process, context: &Context) -> Self {
        let (image, registers) = (process.image(), context.registers.get());
        Self(Unwinder::new(&image).map_or_default(|unwinder| unwinder.of_thread(&registers)))
    }

    fn frames(&self) -> impl Iterator<Item = StackFrame> {
        self.0.iter().flat_map(|address| {
            let unknown = || StackFrame::new(&format!("{:#x}", address.value), "", 0);
            let mut frames = address.module.map_or_else(|| vec![unknown()], |module| module.frames(address.value));
            if address.is_guessed {
                for frame in &mut frames {
                    frame.function.push_str(" (probably)");
                }
            }
            frames
        })
    }
}

impl ForeignStack for Stack {
    fn identity(&self) -> Box<[usize]> {
        let module = |address: &Address| address.module.map_or(0, |module| std::ptr::from_ref(module).addr());
        self.0.iter().flat_map(|address| [module(address), address.value as usize]).collect()
    }

    fn place(&self, locator: &Locator) -> String {
        let own = self.frames().find(|frame| frame.origin == Origin::Program).filter(StackFrame::has_file);
        own.map_or_default(|frame| source_line(&frame, locator))
    }

    fn functions(&self) -> String {
        let functions = || self.frames().filter(|frame| frame.origin != Origin::System).map(|frame| frame.function);
        let named: Vec<String> = functions().filter(|name| !name.contains("0x")).take(CALLERS_MAX).collect();
        if named.is_empty() { functions().next().unwrap_or_default() } else { named.join(" < ") }
    }

    fn symbols(&self) -> Vec<String> {
        let mangled = self.0.iter().filter_map(|address| address.module?.function_at(address.value));
        mangled.map(|name| format!("{:#}", rustc_demangle::demangle(&name))).collect()
    }

    fn code_lines(&self, locator: &Locator) -> Vec<CodeLine> {
        let frames = self.frames().filter(|frame| matches!(frame.origin, Origin::Program | Origin::Package));
        let line = |frame: StackFrame| CodeLine {
            location: source_line(&frame, locator),
            function: frame.function,
            file: frame.file,
            line: frame.line,
        };
        frames.take_while(|frame| frame.line > 0).map(line).collect()
    }

    fn caller(&self, locator: &Locator) -> Caller {
        let frames: Vec<StackFrame> = self.frames().collect();
        let has_line = |frame: &StackFrame, origin| frame.origin == origin && frame.line > 0;
        let first = |origin| frames.iter().position(|frame| has_line(frame, origin));
        let (inner, outer) =
            frames.split_at(first(Origin::Program).or_else(|| first(Origin::Package)).unwrap_or(frames.len()));
        let calls = |names: &[&str]| inner.iter().any(|frame| names.iter().any(|name| frame.function.contains(name)));
        // The main function of a test binary is generated, and has a line of the program.
        if calls(&["test::test_main"]) {
            return Caller::default();
        }
        let callers = outer.iter().skip(1).take_while(|frame| !frame.function.starts_with("test::__rust_begin"));
        // So has the closure around a test.
        let callers = callers.filter(|frame| has_line(frame, Origin::Program) && !frame.function.ends_with('}'));
        Caller {
            lines: outer.first().into_iter().chain(callers).map(|frame| source_line(frame, locator)).collect(),
            is_own: first(Origin::Program).is_some(),
            called: inner.last().map_or_default(|frame| frame.function.clone()),
            seeds_map: calls(&["RandomState", "hashmap_random_keys"]),
            panics: calls(&["rust_begin_unwind", "panicking::begin_panic"]),
        }
    }

    fn lines(&self, locator: &Locator) -> Vec<String> {
        describe(&self.frames().collect::<Vec<_>>(), locator)
    }
}

/// Describes the frames of the most relevant origin, after the function that they have called, and the place in a package
/// to which that call has led.
fn describe(frames: &[StackFrame], locator: &Locator) -> Vec<String> {
    let Some((first, best)) = frames.iter().enumerate().min_by_key(|(_, frame)| frame.origin) else { return vec![] };
    let (called, inner) = frames[..first].split_last().unzip();
    let innermost = inner.unwrap_or_default().iter().find(|frame| frame.origin != Origin::System);
    let relevant: Vec<&StackFrame> = frames.iter().filter(|frame| frame.origin == best.origin).collect();
    let count = relevant.len().min(SHOWN_MAX[best.origin as usize]);
    let line = |frame: &StackFrame| {
        let has_place = frame.has_file() && frame.origin != Origin::System;
        if has_place { format!("{}   {}", frame.function, source_line(frame, locator)) } else { frame.function.clone() }
    };
    let mut lines: Vec<_> =
        innermost.into_iter().chain(called).chain(relevant[..count].iter().copied()).map(line).collect();
    if count < relevant.len() && best.origin < Origin::Package {
        lines.push("…".to_owned());
    }
    lines
}

/// Returns `FILE:LINE`. Of a file that was compiled on another machine, only the last folder is shown.
fn source_line(frame: &StackFrame, locator: &Locator) -> String {
    let (file, line) = (&frame.file.replace("/./", "/"), frame.line);
    match file.rmatch_indices('/').nth(1) {
        _ if !file.starts_with('/') => format!("{file}:{line}"),
        Some((at, _)) if !std::path::Path::new(file).exists() => format!("…{}:{line}", &file[at..]),
        _ => locator.relative(file, line),
    }
}
