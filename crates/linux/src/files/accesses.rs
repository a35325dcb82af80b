//! Shows a race search when a thread is about to use a file, so that it can hold the thread there.
//!
//! `SQLite` is recognized by the bytes that it locks. Its transactions then take the place of the calls for its files.

use std::cell::RefCell;
use std::collections::BTreeSet;

use super::{OpenFile, Range, canonical, root};
use crate::thread::{Thread, me};
use crate::wait;
use tumult_kernel::net::tcp::{Access, AccessKind, Tap};
use tumult_runtime::runtime::with;

/// The bytes that `SQLite` locks in a database: the first that a reader takes, and that of the writer.
const PENDING: u64 = 0x4000_0000;
const RESERVED: u64 = PENDING + 1;
/// The bytes that it locks in the index of a write-ahead log, for the writer and for readers.
const LOG_WRITER: u64 = 120;
const LOG_READERS: std::ops::Range<u64> = 123..128;
/// The endings of the files that belong to a database.
const INDEX: &str = "-shm";
const COMPANIONS: [&str; 3] = [INDEX, "-wal", "-journal"];

/// The facts that the earlier calls of a machine have shown.
#[derive(Debug, Default)]
pub(crate) struct Accesses {
    databases: RefCell<BTreeSet<String>>,
    /// The files whose next write is announced.
    unwritten: RefCell<BTreeSet<String>>,
}

impl Accesses {
    /// Returns the database to which a file belongs.
    fn database_of<'a>(&self, path: &'a str) -> Option<&'a str> {
        let main = COMPANIONS.iter().find_map(|ending| path.strip_suffix(ending)).unwrap_or(path);
        self.databases.borrow().contains(main).then_some(main)
    }
}

/// Calls `f` if the run stages races.
fn with_tap<R>(f: impl FnOnce(&mut Tap) -> R) -> Option<R> {
    with(|world| world.net.tcp.common.tap.as_deref_mut().filter(|tap| tap.cue_of_races.is_some()).map(f))
}

fn is_watched(me: &Thread) -> bool {
    with_tap(|tap| tap.accesses.watched.contains(&me.process.id)) == Some(true)
}

/// Notes an access, and waits while a race holds it.
fn announce(me: &Thread, kind: AccessKind, path: &str, is_of_database: bool) {
    let access = Access { number: 0, pid: me.process.pid(), kind, path: path.into(), is_of_database };
    let number = with(|world| {
        let tap = world.net.tcp.common.tap.as_mut().expect("it watches the machine");
        tap.note_access(&mut world.core, me.process.id, access)
    });
    // The race decides once this thread has given up its turn.
    wait::yield_now(me);
    wait::until(me, "the other side of a race", None, |me| {
        let thread = me.waiter();
        with_tap(|tap| tap.accesses.admits(number, thread)).filter(|is_admitted| *is_admitted)
    });
}

/// Precedes a call that uses a path of the disk.
pub(crate) fn before_use(me: &Thread, kind: AccessKind, path: &str) {
    if is_watched(me) {
        let path = canonical(path);
        if me.machine().files.accesses.database_of(&path).is_none() {
            announce(me, kind, &path, false);
        }
    }
}

/// Precedes a call that opens a file for reading. The files of an image concern no race until they change.
pub(crate) fn before_read(me: &Thread, path: &str) {
    if is_watched(me) && !root::has_answer(me, path) {
        before_use(me, AccessKind::Read, path);
    }
}

/// Follows a call that has emptied a file. Others can see it so until its next write.
pub(crate) fn after_truncation(file: &OpenFile) {
    if let Some(me) = me().filter(|me| is_watched(me))
        && let Some(path) = file.name().map(|name| canonical(&name))
        && me.machine().files.accesses.database_of(&path).is_none()
    {
        me.machine().files.accesses.unwritten.borrow_mut().insert(path);
    }
}

/// Precedes a write.
pub(super) fn before_write(file: &OpenFile) {
    if let Some(me) = me().filter(|me| !me.machine().files.accesses.unwritten.borrow().is_empty())
        && let Some(path) = file.name().map(|name| canonical(&name))
    {
        let accesses = &me.machine().files.accesses;
        let database = accesses.database_of(&path);
        let path = database.unwrap_or(&path);
        if accesses.unwritten.borrow_mut().remove(path) {
            announce(me, AccessKind::Write, path, database.is_some());
        }
    }
}

/// Precedes a change of the lock on a range: to an exclusive one, a shared one, or none.
pub(crate) fn before_lock(me: &Thread, file: Option<&OpenFile>, is_exclusive: Option<bool>, range: Range) {
    let Some(path) = with_tap(|_| ()).and_then(|()| file?.name()).map(|name| canonical(&name)) else { return };
    let accesses = &me.machine().files.accesses;
    if range.start == PENDING {
        accesses.databases.borrow_mut().insert(path.clone());
    }
    if !is_watched(me) {
        return;
    }
    let Some(database) = accesses.database_of(&path) else {
        if is_exclusive == Some(true) {
            announce(me, AccessKind::Lock, &path, false);
        }
        return;
    };
    let (writer, readers) =
        if path.ends_with(INDEX) { (LOG_WRITER, LOG_READERS) } else { (RESERVED, PENDING..RESERVED) };
    match is_exclusive {
        Some(true) if range.start == writer => {
            announce(me, AccessKind::Lock, database, true);
            accesses.unwritten.borrow_mut().insert(database.into());
        }
        Some(false) if readers.contains(&range.start) => announce(me, AccessKind::Read, database, true),
        // A transaction may end without a write.
        None if (range.start..range.end).contains(&writer) => _ = accesses.unwritten.borrow_mut().remove(database),
        _ => {}
    }
}

/// Notes that a child process ends with this status of `wait`. It may be a worker, whose machine goes on.
pub(crate) fn note_end(me: &Thread, status: i32) {
    if status != 0 && !me.process.is_first() && is_watched(me) {
        let code = libc::WIFEXITED(status).then_some(libc::WEXITSTATUS(status));
        with_tap(|tap| tap.accesses.failures.push((me.process.id, me.process.pid(), code)));
    }
}

/// Notes that a thread cannot have a lock. A race must not let it wait until it gives up.
pub(crate) fn note_conflict(me: &Thread) {
    with_tap(|tap| tap.accesses.conflicts += u64::from(tap.accesses.watched.contains(&me.process.id)));
}
