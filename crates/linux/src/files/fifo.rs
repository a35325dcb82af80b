//! Named pipes. The disk stores only their names; the bytes are in a pipe that exists while a descriptor is open.

use std::cell::{Cell, RefCell};
use std::rc::{Rc, Weak};

use super::{Flags, OpenFile};
use crate::errno::Errno;
use crate::object::Object as _;
use crate::objects::pipe::End;
use crate::thread::Thread;
use crate::wait::{self, Interrupts};
use tumult_base::VecMap;
use tumult_kernel::net::{PipeEnd, PipeId};
use tumult_runtime::runtime;

/// The open named pipes of one incarnation, by inode number.
#[derive(Debug, Default)]
pub(crate) struct Fifos(RefCell<VecMap<u64, Weak<Fifo>>>);

#[derive(Debug)]
struct Fifo {
    id: PipeId,
    readers: Side,
    writers: Side,
}

/// The readers or the writers of a named pipe.
#[derive(Debug, Default)]
struct Side {
    /// The number of those that have it open.
    now: Cell<u32>,
    /// The number of all that have opened it. A waiting thread notices by it a partner that has already left again.
    ever: Cell<u64>,
}

impl Side {
    fn enter(&self) {
        self.now.set(self.now.get() + 1);
        self.ever.set(self.ever.get() + 1);
    }

    fn is_open(&self) -> bool {
        self.now.get() > 0
    }

    /// Returns the number of those that have left.
    fn gone(&self) -> u64 {
        self.ever.get() - u64::from(self.now.get())
    }
}

impl Fifo {
    /// Passes a change of the readers or writers on to the pipe, and wakes the threads that wait for one.
    fn update(&self) {
        let (reader, writer) = (self.readers.is_open(), self.writers.is_open());
        runtime::with(|w| w.net.pipes.set_ends(&mut w.core, self.id, reader, writer));
    }
}

/// The state that an open named pipe has in addition to the end of an ordinary pipe.
#[derive(Debug)]
pub(crate) struct OpenFifo {
    pub(crate) file: OpenFile,
    fifo: Rc<Fifo>,
    /// The number of writers that had left before it was opened.
    former_writers: u64,
}

impl OpenFifo {
    /// Returns whether a writer has had the pipe open since this end was opened. Until then, there is no hang-up.
    pub(crate) fn has_seen_writer(&self) -> bool {
        self.fifo.writers.ever.get() > self.former_writers
    }

    /// Closes an end that reads, writes, or does both.
    pub(crate) fn close(&self, reads: bool, writes: bool) {
        let Fifo { readers, writers, .. } = &*self.fifo;
        readers.now.set(readers.now.get() - u32::from(reads));
        writers.now.set(writers.now.get() - u32::from(writes));
        self.fifo.update();
        self.file.close();
    }
}

impl Fifos {
    /// Opens the pipe behind `file`. Without `O_NONBLOCK`, a reader waits for a writer, and a writer for a reader.
    ///
    /// # Errors
    /// ENXIO for a nonblocking writer without a reader; EINTR; EINVAL for direct I/O and for an invalid access mode.
    pub(crate) fn open(&self, me: &Thread, file: OpenFile, flags: Flags) -> Result<End, Errno> {
        let (reads, writes, waits) = (flags.reads(), flags.writes(), !flags.has(libc::O_NONBLOCK));
        let known = self.find(file.ino);
        let refusal = match () {
            () if flags.has(libc::O_DIRECT) || flags.has(libc::O_ACCMODE) => Some(libc::EINVAL),
            () if reads || waits || known.as_ref().is_some_and(|fifo| fifo.readers.is_open()) => None,
            () => Some(libc::ENXIO),
        };
        if let Some(number) = refusal {
            file.release();
            return Err(Errno(number));
        }
        let fifo = known.unwrap_or_else(|| self.create(me, file.ino));
        let named = OpenFifo { file, fifo: Rc::clone(&fifo), former_writers: fifo.writers.gone() };
        let (own, partners) = if reads { (PipeEnd::Reader, &fifo.writers) } else { (PipeEnd::Writer, &fifo.readers) };
        let former_partners = partners.gone();
        if reads {
            fifo.readers.enter();
        }
        if writes {
            fifo.writers.enter();
        }
        fifo.update();
        let end = End::named(fifo.id, reads, writes, named);
        if waits {
            let why = if reads { "a writer of a named pipe (open)" } else { "a reader of a named pipe (open)" };
            let has_partner = |me: &Thread| {
                if partners.ever.get() > former_partners {
                    return Some(());
                }
                runtime::with(|w| w.net.pipes.watch(&mut w.core, fifo.id, own, me.waiter()));
                None
            };
            wait::interruptible(me, why, None, Interrupts::WithoutRestart, has_partner).inspect_err(|_| end.close())?;
        }
        Ok(end)
    }

    /// Returns the pipe of a file, if it is open.
    fn find(&self, ino: u64) -> Option<Rc<Fifo>> {
        let is_open = |fifo: Rc<Fifo>| fifo.readers.is_open() || fifo.writers.is_open();
        let mut all = self.0.borrow_mut();
        all.retain(|_, fifo| fifo.upgrade().is_some_and(is_open));
        all.get(&ino)?.upgrade()
    }

    fn create(&self, me: &Thread, ino: u64) -> Rc<Fifo> {
        let id = runtime::with(|w| w.net.pipes.open(me.process.id, true));
        let fifo = Rc::new(Fifo { id, readers: Side::default(), writers: Side::default() });
        self.0.borrow_mut().insert(ino, Rc::downgrade(&fifo));
        fifo
    }
}
