//! Tells the atomic operations of a tokio program's tasks from those of its runtime, by the functions on the stack.
//!
//! The role of a function follows from its symbol, so that a run does not depend on debug information or on real paths. A
//! wrong role only makes a search slower.

use std::io;

use object::LittleEndian as LE;
use object::elf::{SHT_SYMTAB, STT_FUNC};

use super::super::area::Area;
use super::super::{file, offset_in_program};
use crate::linux::frames::{visit_frames, word_at};

/// The purpose for which a function uses shared memory. Most functions of std have none: their caller decides.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Role {
    /// The code of the program's tasks, and of the libraries that hold their state.
    Task,
    /// Async locks and channels.
    Primitive,
    /// The part of the runtime through which a task may use these, such as `timeout`.
    Wrapper,
    /// The code that drops a value, such as the guard of a lock.
    Drop,
    /// Scheduling, I/O, logging and reference counts.
    Runtime,
    /// The part of the runtime that starts and runs tokio's worker threads.
    Workers,
}

/// An entry of the table has the role in this many low bits, and the offset of the function in the others.
const ROLE_BITS: u32 = 3;

/// The crates through which each request passes, although they hold no state of the program.
const RUNTIME: [&str; 12] = [
    "bytes",
    "h2",
    "httparse",
    "hyper",
    "hyper_util",
    "log",
    "memchr",
    "mio",
    "std_detect",
    "tokio",
    "tracing",
    "tracing_core",
];

impl Role {
    const ALL: [Self; 6] = [Self::Task, Self::Primitive, Self::Wrapper, Self::Drop, Self::Runtime, Self::Workers];

    fn of_symbol(symbol: &str) -> Option<Self> {
        let has = |part| symbol.contains(part);
        match path_of(symbol)? {
            ("core", "ptr") if has("drop_in_place") => Some(Self::Drop),
            ("alloc", "sync") if has("5clone") || has("4drop") => Some(Self::Runtime),
            (
                "core" | "alloc" | "std" | "lock_api" | "once_cell" | "parking_lot" | "parking_lot_core"
                | "tumult_linux",
                _,
            )
            | ("tokio", "loom" | "util") => None,
            ("tokio", "sync") | ("futures_core" | "futures_channel", _) => Some(Self::Primitive),
            ("tokio", "time" | "task" | "future") => Some(Self::Wrapper),
            ("tokio", "runtime") if has("multi_thread6worker") => Some(Self::Workers),
            // Optimisation inlines the future of a task into these functions.
            ("tokio", "runtime") if has("7runtime4task") && has("4poll") => Some(Self::Task),
            (package, module) if RUNTIME.contains(&package) || (package, module) == ("axum", "serve") => {
                Some(Self::Runtime)
            }
            _ => Some(Self::Task),
        }
    }

    /// Returns the role of the function that starts at this address.
    fn of_function(table: &[u64], start: usize) -> Option<Self> {
        let index = table.binary_search_by_key(&(offset_in_program(start) as u64), |entry| entry >> ROLE_BITS).ok()?;
        Some(Self::ALL[table[index] as usize % (1 << ROLE_BITS)])
    }
}

/// Returns whether the code for tokio's worker threads is on the calling thread's stack.
pub fn is_called_for_workers() -> bool {
    let table = table();
    !table.is_empty() && visit_frames(&mut |frame| Role::of_function(table, frame.function) == Some(Role::Workers))
}

/// The code for which an atomic operation is made.
#[derive(Debug, Default)]
pub struct Caller {
    /// The address in the code of a task that has led to the operation. `None` if the runtime makes it for itself.
    pub site: Option<usize>,
    /// Whether a value is being dropped there, or the code probably belongs to the runtime.
    pub is_minor: bool,
    /// The return addresses that lead there, innermost first, each after its distance from the stack pointer.
    path: Vec<(usize, usize)>,
}

impl Caller {
    /// Unwinds the calling thread's stack, from the operation at `code`, whose stack pointer is `stack`.
    pub fn find(code: usize, stack: usize) -> Self {
        let (table, mut caller, mut is_primitive) = (table(), Self::default(), false);
        let mut operation = Some(code);
        visit_frames(&mut |frame| {
            if frame.stack < stack {
                return false;
            }
            let code = operation.take().unwrap_or_else(|| {
                caller.path.extend(frame.return_address().map(|(at, word)| (at.wrapping_sub(stack), word)));
                frame.continuation
            });
            match Role::of_function(table, frame.function) {
                Some(Role::Task) => caller.site = Some(code),
                Some(Role::Primitive) => is_primitive = true,
                Some(Role::Drop) => caller.is_minor = true,
                // Optimisation may have inlined a handler into its framework.
                Some(Role::Runtime) if is_primitive => (caller.site, caller.is_minor) = (Some(code), true),
                Some(Role::Wrapper) => return !is_primitive,
                Some(Role::Runtime | Role::Workers) => return true,
                None => {}
            }
            caller.site.is_some()
        });
        caller
    }

    /// Returns whether [`find`](Self::find) would give this result again, in much less time.
    ///
    /// # Safety
    /// `stack` is on the calling thread's stack, at the depth for which this caller was found.
    pub unsafe fn is_at(&self, stack: usize) -> bool {
        // SAFETY: at that depth, the stack extends over all these distances.
        self.path.iter().all(|(distance, address)| unsafe { word_at(stack.wrapping_add(*distance)) } == *address)
    }
}

fn table() -> &'static [u64] {
    Area::existing().and_then(|area| area.code.as_ref()).map_or(&[], |code| code.roles)
}

/// Returns the sorted table of the functions that have a role. It is empty if the program has no worker threads of tokio.
/// `base` is the address to which the values of symbols are relative.
pub(super) fn read_table(base: usize) -> io::Result<Vec<u64>> {
    if !file::has_symbols(&[c"multi_thread6worker"]) {
        return Ok(vec![]);
    }
    let program = file::read()?;
    let (symbols, first) = (program.symbols(SHT_SYMTAB)?, offset_in_program(base) as u64);
    let mut table = vec![];
    for symbol in symbols.all().iter().filter(|symbol| symbol.st_type() == STT_FUNC) {
        let role = symbols.name(symbol).and_then(|name| Role::of_symbol(str::from_utf8(name).ok()?));
        table.extend(role.map(|role| first.wrapping_add(symbol.st_value.get(LE)) << ROLE_BITS | role as u64));
    }
    table.sort_unstable();
    Ok(table)
}

/// Returns the first two names in the path of a Rust symbol. A debug build would need seconds to demangle all symbols.
fn path_of(symbol: &str) -> Option<(&str, &str)> {
    let path = symbol.strip_prefix("_ZN").or_else(|| after_tags(symbol.strip_prefix("_R")?))?;
    let (first, rest) = split_name(path)?;
    // The legacy scheme writes `<a::b::C as D>` as one name, `_$LT$a..b..C$u20$as$u20$D$GT$`.
    Some(match first.split_once("..") {
        Some((package, within)) => (package.rsplit('$').next()?, within.split('.').next()?),
        None => (first, split_name(rest).map_or("", |(module, _)| module)),
    })
}

/// Skips the beginning of a symbol of the scheme v0, up to the name of its first crate.
fn after_tags(mut rest: &str) -> Option<&str> {
    loop {
        rest = match rest.bytes().next()? {
            b'N' => rest.get(2..)?,
            b's' => rest.split_once('_')?.1,
            b'0'..=b'9' => return Some(rest),
            _ => rest.get(1..)?,
        };
    }
}

/// Splits off a name that follows its length.
fn split_name(text: &str) -> Option<(&str, &str)> {
    let (len, rest) = text.split_at(text.bytes().position(|byte| !byte.is_ascii_digit())?);
    rest.split_at_checked(len.parse().ok()?)
}

#[cfg(test)]
mod tests {
    use super::Role::{self, Primitive, Runtime, Task, Workers};

    #[test]
    fn role_follows_from_the_path_in_both_schemes() {
        for (symbol, role) in [
            ("_ZN4shop6redeem28_$u7b$$u7b$closure$u7d$$u7d$17h0123456789abcdefE", Some(Task)),
            ("_ZN5tokio4sync15batch_semaphore9Semaphore7release17h0123456789abcdefE", Some(Primitive)),
            ("_ZN5tokio7runtime4task5state5State4load17h0123456789abcdefE", Some(Runtime)),
            ("_ZN5tokio7runtime9scheduler12multi_thread6worker6Launch6launch17h0123456789abcdefE", Some(Workers)),
            ("_ZN68_$LT$alloc..sync..Arc$LT$T$C$A$GT$$u20$as$u20$core..clone..Clone$GT$5clone17h0E", Some(Runtime)),
            ("_ZN4core4sync6atomic11atomic_load17h0123456789abcdefE", None),
            ("_RNCINvCs1a2B_4shop6redeemNtNtCs3C_5tokio3net9TcpStreamE0B4_", Some(Task)),
            ("_RNvMs0_NtNtNtCs3C_5tokio7runtime4task5stateNtB5_5State4load", Some(Runtime)),
            ("_RINvNtNtCs9z_4core4sync6atomic11atomic_loadjECs1a2B_4shop", None),
            ("sqlite3_step", None),
            ("_ZN99cut", None),
            ("_RN", None),
        ] {
            assert_eq!(Role::of_symbol(symbol), role, "{symbol}");
        }
    }
}
