//! Takes a snapshot of a run: a copy of the simulator's process, which traces a stopped copy of each executable.
//!
//! An executable has one real thread, so a fork copies all its threads. Only its tracer can make it fork, and then hands the
//! copy over to the new process of the simulator.

use std::ffi::c_int;
use std::io;
use std::ops::Range;
use std::rc::Rc;

use tumult_interpose::fork::snapshot::{self, OuterState, Side};
use tumult_interpose::outside;
use tumult_linux::snapshots::{self, SharedFile};
use tumult_runtime::runtime::{self, snapshots::Taken};

use crate::confinement;
use crate::image::Image;
use crate::space::{ADDRESS_END, Mapping, PAGE};
use crate::tracee::Tracee;

/// The advice that keeps pages from a child: its flag in `smaps`, its number, and the number that revokes it.
const FORK_ADVICE: [(&str, c_int, c_int); 2] =
    [("dc", libc::MADV_DONTFORK, libc::MADV_DOFORK), ("wf", libc::MADV_WIPEONFORK, libc::MADV_KEEPONFORK)];

/// Takes a snapshot of the current run, which is isolated and paused. Returns again in each run that continues from it.
///
/// # Errors
/// Says why there is no snapshot, for example because it needs more memory than `room`.
pub fn take_snapshot(room: u64) -> io::Result<Taken> {
    outside(|| {
        snapshots::settle_threads()?;
        let mut state = State::of_run()?;
        let size = state.size()?;
        if size > room {
            let (size, room) = (size.div_ceil(1 << 20), room >> 20);
            return Err(io::Error::other(format!(
                "a snapshot needs {size} MiB, and TUMULT_SNAPSHOTS leaves {room} MiB"
            )));
        }
        state.files.iter_mut().try_for_each(SharedFile::save)?;
        // SAFETY: the kernel threads of simulated threads are parked. The watchdog allocates nothing, and a continuation
        // starts its own.
        match unsafe { snapshot::take(&mut state) }.inspect_err(|_| state.kill_copies())? {
            Side::Original => Ok(Taken::Original { size }),
            Side::Continuation => Ok(Taken::Continuation),
        }
    })
}

/// The executables of a run, and their shared memory.
struct State {
    processes: Vec<Process>,
    files: Vec<SharedFile>,
    /// The copies of the processes, which wait for their tracer.
    copies: Vec<libc::pid_t>,
    /// Whether a run has gone on since the files were saved.
    is_outdated: bool,
}

impl State {
    fn of_run() -> io::Result<Self> {
        let (files, images) = (SharedFile::all()?, runtime::current().executables.borrow().processes.images.clone());
        let images = images.iter().filter_map(|image| image.upgrade()?.downcast::<Image>().ok());
        let processes = images.map(|image| Process::examine(image, &files)).collect::<io::Result<_>>()?;
        Ok(Self { processes, files, copies: vec![], is_outdated: false })
    }

    /// Returns the most memory that a snapshot can keep. Pages that processes have in common count for each.
    fn size(&self) -> io::Result<u64> {
        let pages: Vec<u64> = std::fs::read_to_string("/proc/self/statm")?.split(' ').flat_map(str::parse).collect();
        let [_, resident, of_files, ..] = pages[..] else { return Err(io::ErrorKind::InvalidData.into()) };
        // The snapshot keeps both the file and its saved contents.
        let shared: u64 = self.files.iter().map(|file| 2 * file.size()).sum();
        Ok((resident - of_files) * PAGE as u64 + shared + self.processes.iter().map(|it| it.size).sum::<u64>())
    }

    fn kill_copies(&self) {
        for copy in &self.copies {
            // SAFETY: the call takes only numbers. The ID was that of the copy a moment ago.
            unsafe { libc::kill(*copy, libc::SIGKILL) };
        }
    }
}

impl OuterState for State {
    fn copy(&mut self) -> io::Result<()> {
        if std::mem::replace(&mut self.is_outdated, true) {
            self.files.iter().try_for_each(SharedFile::restore)?;
        }
        let copies = self.processes.iter().map(Process::copy).collect::<io::Result<Vec<_>>>()?;
        self.copies = copies.into_iter().map(Tracee::hand_over).collect::<io::Result<_>>()?;
        snapshots::release_core();
        Ok(())
    }

    fn adopt(&mut self) -> io::Result<()> {
        for (Process { image, .. }, copy) in self.processes.iter().zip(&self.copies) {
            let denied = |error| io::Error::other(format!("cannot trace the copy of an executable: {error}"));
            image.tracee.take_over(*copy).map_err(denied)?;
            confinement::start_ticks(&image.tracee)?;
        }
        snapshots::adopt_threads();
        snapshots::release_core();
        Ok(())
    }
}

/// A real process, and the facts about its memory.
struct Process {
    image: Rc<Image>,
    /// The bytes of its private memory.
    size: u64,
    /// The pages that a fork would leave out, with the two numbers of [`FORK_ADVICE`].
    advised: Vec<(Range<usize>, c_int, c_int)>,
}

impl Process {
    /// Fails if the process can write to shared memory that is not among the `files`.
    fn examine(image: Rc<Image>, files: &[SharedFile]) -> io::Result<Self> {
        let text = std::fs::read(format!("/proc/{}/smaps", image.tracee.pid()?))?;
        let (mut size, mut advised, mut current) = (0, vec![], None);
        for line in String::from_utf8_lossy(&text).lines() {
            if !line.starts_with(|first: char| first.is_ascii_uppercase()) {
                current = Mapping::parse(line).filter(|mapping| mapping.addresses.end <= ADDRESS_END);
            } else if let Some(kib) = line.strip_prefix("Anonymous:") {
                size += kib.trim_end_matches("kB").trim().parse::<u64>().map_err(io::Error::other)? << 10;
            } else if let Some((flags, mapping)) = line.strip_prefix("VmFlags:").zip(current.as_ref()) {
                if flags.contains("sh") && files.iter().all(|file| file.inode() != mapping.inode) {
                    let path = &image.launch.borrow().path;
                    return Err(io::Error::other(format!("`{path}` has more shared mappings than can be restored")));
                }
                let given = FORK_ADVICE.iter().filter(|(flag, ..)| flags.contains(flag));
                advised.extend(given.map(|(_, advice, revocation)| (mapping.addresses.clone(), *advice, *revocation)));
            }
        }
        Ok(Self { image, size, advised })
    }

    /// Forks the process with all its pages.
    fn copy(&self) -> io::Result<Tracee> {
        let advise = |tracee: &Tracee, revokes: bool| {
            self.advised.iter().try_for_each(|(pages, advice, revocation)| {
                let advice = if revokes { *revocation } else { *advice };
                tracee.call(libc::SYS_madvise, &[pages.start, pages.len(), advice as usize]).map(drop)
            })
        };
        let original = &self.image.tracee;
        let copy = advise(original, true).and_then(|()| original.fork());
        advise(original, false)?;
        copy.and_then(|copy| advise(&copy, false).map(|()| copy))
    }
}
