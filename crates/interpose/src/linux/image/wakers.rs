//! Observes the wakers of the program's async runtimes.
//!
//! A future that waits clones the waker of its task. When the wait has ended, the clone is called or dropped. The
//! functions for this are in constants of the program, one [`RawWakerVTable`] for each kind
//! of task. This module replaces them by its own, which report the operation and continue with the original one.
//!
//! A table is found by the names of its functions, which std and all common runtimes call alike.

use std::collections::BTreeSet;
use std::ffi::CStr;
use std::hint::black_box;
use std::io;
use std::ops::Range;

use std::sync::OnceLock;
use std::task::{RawWaker, RawWakerVTable};

use super::Image;
use super::area::{READ_WRITE, map, mapped_address};
use super::executable::{Executable, load};
use super::file;
use super::original::{original_function, original_static};
use crate::Assumption;
use crate::linux::arch;

/// Receives each use of a waker, before it takes effect.
pub(crate) type Observer = fn(WakerCall);

/// One use of a waker.
#[derive(Clone, Copy, Debug)]
pub struct WakerCall {
    /// The data of the waker: the address of its task.
    pub task: usize,
    /// The kind of that task.
    pub kind: WakerKind,
    /// The function that is called.
    pub function: WakerFunction,
}

/// The functions of a waker, in the order of its table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakerFunction {
    /// Creates another waker.
    Clone,
    /// Wakes the task, and consumes the waker.
    Wake,
    /// Wakes the task.
    WakeByRef,
    /// Consumes the waker.
    Drop,
}

/// The owner of a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum WakerKind {
    /// A task that tokio has spawned.
    TokioTask,
    /// The `block_on` of tokio's single-threaded runtime, or before tokio 1.55 an entry of a `JoinSet`.
    TokioShared,
    /// Any other `block_on` of tokio.
    TokioParker,
    /// Another runtime, or a combinator with wakers of its own, by the address of its `wake`.
    Other(usize),
}

/// The modules with the functions of tokio's wakers, as both forms of mangling write them.
const MODULES: [(&CStr, WakerKind); 4] = [
    (c"5tokio7runtime4task5waker", WakerKind::TokioTask),
    (c"5tokio7runtime9scheduler14current_thread", WakerKind::TokioShared),
    // Before tokio 1.55.
    (c"5tokio4util4wake", WakerKind::TokioShared),
    (c"5tokio7runtime4park", WakerKind::TokioParker),
];
/// Parts of the names of the functions in a table.
const NAMES: [&CStr; 4] = [c"clone", c"wake", c"wake_by_ref", c"drop"];
/// The positions of the functions.
const CLONE: usize = 0;
const WAKE: usize = 1;
const WAKE_BY_REF: usize = 2;
const DROP: usize = 3;
const WORD: usize = size_of::<usize>();

/// The tables with the same functions.
#[derive(Debug)]
struct Tables {
    functions: [usize; 4],
    kind: WakerKind,
    addresses: Vec<usize>,
}

impl Tables {
    /// Returns whether one of the tables is a sample, which the search must find in each program.
    fn includes_sample(&self) -> bool {
        static SAMPLE: RawWakerVTable = RawWakerVTable::new(clone, wake, wake_by_ref, drop);
        fn clone(task: *const ()) -> RawWaker {
            RawWaker::new(task, &SAMPLE)
        }
        // Equal functions would be merged, and lose their names.
        fn wake(_: *const ()) {
            black_box("wake");
        }
        fn wake_by_ref(_: *const ()) {
            black_box("wake_by_ref");
        }
        fn drop(_: *const ()) {
            black_box("drop");
        }
        self.addresses.contains(&(&raw const SAMPLE).addr())
    }
}

#[derive(Debug)]
struct Observed {
    observer: Observer,
    /// The pages with the constants, in the original.
    constants: Range<usize>,
    tables: Vec<Tables>,
}

static OBSERVED: OnceLock<Observed> = OnceLock::new();

/// Reports the use of all wakers of the program from now on. In a program without symbols, it has no effect.
pub fn observe_wakers(observer: Observer) {
    if OBSERVED.get().is_none()
        && let Ok(executable) = Executable::read()
        && let Ok(tables) = find(&executable)
        && Assumption::WakerFunctions.verify(tables.iter().any(Tables::includes_sample))
    {
        OBSERVED.get_or_init(|| Observed { observer, constants: executable.constants, tables }).replace(0);
    }
}

impl Image {
    /// Reports the use of wakers also in this image, if it is reported in the original.
    pub fn observe_wakers(&self) {
        if let Some(observed) = OBSERVED.get() {
            observed.replace(self.distance);
        }
    }
}

fn find(executable: &Executable) -> io::Result<Vec<Tables>> {
    let named = functions_named(executable, NAMES)?;
    let of_modules = functions_named(executable, MODULES.map(|(module, _)| module))?;
    let kind = |wake: usize| {
        of_modules.iter().position(|all| all.contains(&wake)).map_or(WakerKind::Other(wake), |at| MODULES[at].1)
    };
    let mut found: Vec<Tables> = vec![];
    for &at in executable.constant_pointers.iter().filter(|at| executable.constants.contains(&(*at + DROP * WORD))) {
        // SAFETY: the filter keeps the four words within the constants of the original, which stay mapped.
        let functions = [0, 1, 2, 3].map(|n| unsafe { load(at + n * WORD) });
        if functions.iter().zip(&named).all(|(function, named)| named.contains(function)) {
            match found.binary_search_by_key(&functions, |tables| tables.functions) {
                Ok(known) => found[known].addresses.push(at),
                Err(new) => found.insert(new, Tables { functions, kind: kind(functions[WAKE]), addresses: vec![at] }),
            }
        }
    }
    Ok(found)
}

/// Returns the addresses of the functions whose names contain each of the `parts`.
fn functions_named<const N: usize>(executable: &Executable, parts: [&CStr; N]) -> io::Result<[BTreeSet<usize>; N]> {
    let mut found = parts.map(|_| BTreeSet::new());
    file::find_symbols(&parts, &mut |index, value| _ = found[index].insert(executable.base + value))?;
    Ok(found)
}

impl Observed {
    /// Replaces the functions in the image with this distance. If the kernel refuses memory, nothing is reported there.
    fn replace(&self, distance: usize) {
        let (begin, len) = (self.constants.start + distance, self.constants.len());
        // The constants cannot be written, so a changed copy takes their place.
        let private = libc::MAP_PRIVATE | libc::MAP_ANONYMOUS;
        let Ok(copy) = map(0, len, READ_WRITE, private, None) else { return };
        // SAFETY: the copy is as large as the constants, which contain the tables and never change. All functions in a
        // table get the data of a waker.
        unsafe {
            std::ptr::copy_nonoverlapping(begin as *const u8, copy as *mut u8, len);
            for (tables, ours) in self.tables.iter().zip(replacements()) {
                for (at, (function, ours)) in tables.addresses.iter().flat_map(|at| ours.map(|ours| (at, ours))) {
                    ((copy + at - self.constants.start + function * WORD) as *mut usize).write(ours + distance);
                }
            }
            libc::mprotect(copy as _, len, libc::PROT_READ);
            let flags = libc::MREMAP_MAYMOVE | libc::MREMAP_FIXED;
            drop(mapped_address(libc::mremap(copy as _, len, len, flags, begin as *mut libc::c_void)));
        }
    }
}

/// Reports an operation, and returns the address of the original function in the image of the caller.
extern "C" fn report(table: usize, function: usize, task: *const ()) -> usize {
    // Observing must add no atomic operation to the program.
    let observed =
        crate::outside(|| original_static(&OBSERVED).get()).expect("it was set before the functions were replaced");
    let all = [WakerFunction::Clone, WakerFunction::Wake, WakerFunction::WakeByRef, WakerFunction::Drop];
    (observed.observer)(WakerCall { task: task.addr(), kind: observed.tables[table].kind, function: all[function] });
    let here: extern "C" fn(usize, usize, *const ()) -> usize = report;
    let distance = here as usize - original_function(here).unwrap_or(here) as usize;
    observed.tables[table].functions[function] + distance
}

/// Reports an operation and jumps to the original function, which so finds the stack as deep as without the report. The
/// depth decides at which atomic operations a thread is suspended.
#[unsafe(naked)]
unsafe extern "C" fn replacement<const TABLE: usize, const FUNCTION: usize>(task: *const ()) {
    arch::report_and_forward!(report, TABLE, FUNCTION)
}

/// Returns the functions that replace those of each table, with their positions. Further tables stay as they are.
fn replacements() -> impl Iterator<Item = [(usize, usize); 4]> {
    macro_rules! of_tables {
        ($($table:literal)*) => {
            [$([
                (CLONE, replacement::<$table, CLONE> as *const () as usize),
                (WAKE, replacement::<$table, WAKE> as *const () as usize),
                (WAKE_BY_REF, replacement::<$table, WAKE_BY_REF> as *const () as usize),
                (DROP, replacement::<$table, DROP> as *const () as usize),
            ]),*]
        };
    }
    of_tables!(0 1 2 3 4 5 6 7 8 9 10 11 12 13 14 15 16 17 18 19 20 21 22 23 24 25 26 27 28 29 30 31).into_iter()
}
