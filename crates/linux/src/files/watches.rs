//! `inotify`: events about changes of files and directories of the process's disk.

use std::cell::{Cell, RefCell};
use std::collections::VecDeque;
use std::ffi::c_int;
use std::rc::{Rc, Weak};

use libc::{IN_ATTRIB, IN_CREATE, IN_DELETE, IN_DELETE_SELF, IN_IGNORED, IN_ISDIR, IN_MOVE_SELF, IN_MOVED_FROM};

use super::location::parent_and_name;
use super::with_disk_of;
use crate::errno::Errno;
use crate::object::{Events, Object, WaitMode};
use crate::thread::Thread;
use crate::wait;
use tumult_base::ProcessId;
use tumult_kernel::disk::Last;
use tumult_kernel::task::{Waiter, Waiters};

/// Length of an event without its name (`struct inotify_event`), and the unit to which names are padded.
const EVENT_HEADER_LEN: usize = 16;
/// Maximum number of events that wait to be read (`fs.inotify.max_queued_events`).
const EVENTS_MAX: usize = 16_384;
/// Events that a watch of the file itself reports, and not only one of its directory.
const OF_FILES: u32 = !(IN_CREATE | IN_DELETE | IN_MOVED_FROM | libc::IN_MOVED_TO);

/// A file, as events describe it.
#[derive(Clone, Debug)]
pub(crate) struct WatchedFile {
    ino: u64,
    is_dir: bool,
    is_last_name: bool,
    /// The number of its directory, and its name there.
    directory: u64,
    name: String,
}

/// The inotify instances of one incarnation.
#[derive(Debug)]
pub(crate) struct Watches {
    process: ProcessId,
    instances: RefCell<Vec<Weak<Inotify>>>,
    moves: Cell<u32>,
}

impl Watches {
    pub(super) fn new(process: ProcessId) -> Self {
        Self { process, instances: RefCell::default(), moves: Cell::new(0) }
    }

    /// Creates an instance.
    pub(crate) fn new_instance(&self) -> Rc<Inotify> {
        let new = Rc::default();
        self.instances.borrow_mut().push(Rc::downgrade(&new));
        new
    }

    /// Returns whether the program has an instance.
    #[inline]
    pub(super) fn are_used(&self) -> bool {
        !self.instances.borrow().is_empty()
    }

    /// Returns the file at `path`. Returns `None` if there is none, or if no instance could report it.
    pub(crate) fn find(&self, path: &str) -> Option<WatchedFile> {
        self.instances.borrow_mut().retain(|instance| instance.strong_count() > 0);
        if self.instances.borrow().is_empty() {
            return None;
        }
        let (directory, name) = parent_and_name(path);
        with_disk_of(self.process, |d| {
            let (file, directory) = (d.metadata_as(path, Last::Kept).ok()?, d.metadata(&directory).ok()?.ino);
            Some(WatchedFile { ino: file.ino, is_dir: file.is_dir, is_last_name: file.nlink <= 1, directory, name })
        })
    }

    /// Reports an event about the file at `path`.
    pub(crate) fn report_change(&self, path: &str, event: u32) {
        if let Some(file) = self.find(path) {
            self.report(&file, event, 0);
        }
    }

    /// Reports that a name of `file` was removed.
    pub(crate) fn report_removal(&self, file: Option<&WatchedFile>) {
        let Some(file) = file else { return };
        if !file.is_dir {
            self.report_to_file(file, IN_ATTRIB);
        }
        self.report(file, IN_DELETE, 0);
        self.end_watches_of(file);
    }

    /// Reports that `file` was moved to the path `to`, and that it replaced another file.
    pub(crate) fn report_move(&self, file: Option<&WatchedFile>, to: &str, replaced: Option<&WatchedFile>) {
        let Some(file) = file else { return };
        self.moves.set(self.moves.get() + 1);
        self.report(file, IN_MOVED_FROM, self.moves.get());
        let Some(new) = self.find(to) else { return };
        self.report(&new, libc::IN_MOVED_TO, self.moves.get());
        if let Some(replaced) = replaced {
            self.report_to_file(replaced, IN_ATTRIB);
        }
        self.report_to_file(&new, IN_MOVE_SELF);
        if let Some(replaced) = replaced {
            self.end_watches_of(replaced);
        }
    }

    /// Reports that the file at `name` got this name in addition to others.
    pub(crate) fn report_link(&self, name: &str) {
        if let Some(file) = self.find(name) {
            self.report_to_file(&file, IN_ATTRIB);
            self.report(&file, IN_CREATE, 0);
        }
    }

    /// Ends the watches of a file that has no name any more.
    fn end_watches_of(&self, file: &WatchedFile) {
        if file.is_last_name || file.is_dir {
            self.report_to_file(file, IN_DELETE_SELF);
            self.for_each_instance(|instance| _ = instance.forget(|watch| watch.ino == file.ino));
        }
    }

    fn report(&self, file: &WatchedFile, event: u32, cookie: u32) {
        self.for_each_instance(|instance| instance.add(file.directory, file, event, cookie));
        self.report_to_file(file, event & OF_FILES);
    }

    fn report_to_file(&self, file: &WatchedFile, event: u32) {
        let file = WatchedFile { name: String::new(), ..file.clone() };
        self.for_each_instance(|instance| instance.add(file.ino, &file, event, 0));
    }

    fn for_each_instance(&self, f: impl Fn(&Inotify)) {
        self.instances.borrow().iter().filter_map(Weak::upgrade).for_each(|instance| f(&instance));
    }
}

#[derive(Debug)]
struct Watch {
    number: c_int,
    ino: u64,
    mask: u32,
}

#[derive(Debug, PartialEq, Eq)]
struct Event {
    watch: c_int,
    mask: u32,
    cookie: u32,
    name: String,
}

impl Event {
    /// Returns the length of the name with its padding.
    fn padded(&self) -> usize {
        if self.name.is_empty() { 0 } else { (self.name.len() + 1).next_multiple_of(EVENT_HEADER_LEN) }
    }
}

/// An inotify instance.
#[derive(Debug, Default)]
pub(crate) struct Inotify {
    watches: RefCell<Vec<Watch>>,
    begun: Cell<c_int>,
    events: RefCell<VecDeque<Event>>,
    readers: RefCell<Waiters>,
}

impl Inotify {
    /// Watches a file, or changes its watch. Returns the number of the watch.
    ///
    /// # Errors
    /// EEXIST with `IN_MASK_CREATE` if the file is watched already.
    pub(crate) fn watch_file(&self, ino: u64, mask: u32) -> Result<c_int, Errno> {
        let mut watches = self.watches.borrow_mut();
        if let Some(watch) = watches.iter_mut().find(|watch| watch.ino == ino) {
            if mask & libc::IN_MASK_CREATE != 0 {
                return Err(Errno(libc::EEXIST));
            }
            watch.mask = mask | if mask & libc::IN_MASK_ADD != 0 { watch.mask } else { 0 };
            return Ok(watch.number);
        }
        self.begun.set(self.begun.get() + 1);
        watches.push(Watch { number: self.begun.get(), ino, mask });
        Ok(self.begun.get())
    }

    /// Removes a watch.
    ///
    /// # Errors
    /// EINVAL if there is none with this number.
    pub(crate) fn remove(&self, number: c_int) -> Result<(), Errno> {
        if self.forget(|watch| watch.number == number) { Ok(()) } else { Err(Errno(libc::EINVAL)) }
    }

    fn forget(&self, is_concerned: impl Fn(&Watch) -> bool) -> bool {
        let removed: Vec<_> = self.watches.borrow_mut().extract_if(.., |watch| is_concerned(watch)).collect();
        for watch in &removed {
            self.queue(Event { watch: watch.number, mask: IN_IGNORED, cookie: 0, name: String::new() });
        }
        !removed.is_empty()
    }

    /// Queues an event for the watch of `ino`, if there is one that wants it.
    fn add(&self, ino: u64, file: &WatchedFile, event: u32, cookie: u32) {
        let wants = |watch: &&Watch| watch.ino == ino && watch.mask & event != 0;
        let Some((number, mask)) = self.watches.borrow().iter().find(wants).map(|w| (w.number, w.mask)) else { return };
        let is_of_itself = event & (IN_DELETE_SELF | IN_MOVE_SELF) != 0;
        let kind = if file.is_dir && !is_of_itself { IN_ISDIR } else { 0 };
        self.queue(Event { watch: number, mask: event | kind, cookie, name: file.name.clone() });
        if mask & libc::IN_ONESHOT != 0 {
            self.forget(|watch| watch.number == number);
        }
    }

    /// Queues an event. As on Linux, an event that equals the last one is left out.
    fn queue(&self, event: Event) {
        let mut events = self.events.borrow_mut();
        let event = match events.len() {
            EVENTS_MAX.. => Event { watch: -1, mask: libc::IN_Q_OVERFLOW, cookie: 0, name: String::new() },
            _ => event,
        };
        if events.back() != Some(&event) {
            events.push_back(event);
            drop(events);
            let woken = self.readers.borrow_mut().take();
            wait::wake_all(woken);
        }
    }

    /// Moves as many events as fit into `into`. Returns `None` if there are none.
    fn take(&self, into: &mut [u8]) -> Option<Result<usize, Errno>> {
        let mut events = self.events.borrow_mut();
        events.front()?;
        let mut filled = 0;
        while let Some(event) = events.front() {
            let len = event.padded();
            let Some(place) = into.get_mut(filled..filled + EVENT_HEADER_LEN + len) else { break };
            place.fill(0);
            let words = [event.watch.cast_unsigned(), event.mask, event.cookie, len as u32];
            for (place, word) in place.as_chunks_mut::<4>().0.iter_mut().zip(words) {
                place.copy_from_slice(&word.to_ne_bytes());
            }
            place[EVENT_HEADER_LEN..EVENT_HEADER_LEN + event.name.len()].copy_from_slice(event.name.as_bytes());
            filled += EVENT_HEADER_LEN + len;
            events.pop_front();
        }
        Some(if filled == 0 { Err(Errno(libc::EINVAL)) } else { Ok(filled) })
    }
}

impl Object for Inotify {
    fn what(&self) -> &'static str {
        "an inotify instance"
    }

    fn read(&self, me: &Thread, into: &mut [u8], how: WaitMode) -> Result<usize, Errno> {
        wait::attempt_or_wait(me, "a change of a watched file", how, |me| {
            self.take(into).or_else(|| {
                self.readers.borrow_mut().add(me.waiter());
                None
            })
        })?
    }

    fn write(&self, _me: &Thread, _from: &[u8], _how: WaitMode) -> Result<usize, Errno> {
        Err(Errno(libc::EBADF))
    }

    fn has_message_boundaries(&self) -> bool {
        true
    }

    fn ready(&self) -> Events {
        Events::default().with(Events::IN, !self.events.borrow().is_empty())
    }

    fn watch(&self, waiter: &mut dyn FnMut() -> Waiter) {
        self.readers.borrow_mut().add(waiter());
    }

    fn unread(&self) -> Result<usize, Errno> {
        Ok(self.events.borrow().iter().map(|event| EVENT_HEADER_LEN + event.padded()).sum())
    }
}
