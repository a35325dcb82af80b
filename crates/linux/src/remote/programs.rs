//! The parts of `fork` and `execve` that concern the simulated kernel. The caller provides the address spaces.

use std::ffi::c_int;
use std::fs::File;
use std::path::PathBuf;
use std::rc::Rc;

use tumult_kernel::disk::{Last, Of};

use super::proxy::spawn_main;
use super::{Body, Proxy, Remote};
use crate::calls::limits;
use crate::calls::process::NAME_LEN_MAX;
use crate::credentials::SetIds;
use crate::errno::Errno;
use crate::files::{
    Directory, FileStatus, Flags, Location, MemoryFile, OpenFile, canonical, imports, names, resolve_path, root,
};
use crate::identity::Setting;
use crate::memory::Ptr;
use crate::thread::Thread;
use crate::{signals, wait};

/// Maximum number of processes of a machine, so that a program which forks without end cannot exhaust the real one.
const PROCESSES_MAX: usize = 2048;

/// Does the same as [`Proxy::mount`], for the calling thread of an unmodified program.
pub fn mount(paths: &[PathBuf]) {
    let me = crate::thread::me().expect("a simulated thread makes the call");
    tumult_interpose::outside(|| Proxy(me).mount(paths));
}

/// Returns the path under which the machine of the calling thread knows a mapped real file.
pub fn shown_path(real: &str) -> String {
    let in_image = crate::thread::me().and_then(|me| me.machine().files.root.as_ref()?.shown(real));
    in_image.unwrap_or_else(|| real.to_owned())
}

/// From now on, each read advances the clock of the calling thread's machine by `tick_us`, unless the test has set a time.
pub fn let_clock_tick(tick_us: u32) {
    tumult_runtime::runtime::with(|w| w.clock().set_default_tick(tick_us));
}

/// An executable or a script that is about to run.
#[derive(Debug)]
pub struct ProgramFile {
    /// The real file, or a copy of one of the simulated disk.
    pub file: File,
    /// The absolute path without links.
    pub path: String,
    /// Whether the path is one of the real file system.
    pub is_real: bool,
    /// The IDs that the file gives to its process.
    pub set_ids: SetIds,
}

#[expect(clippy::missing_errors_doc, reason = "the errors are those of the system calls")]
impl Proxy {
    /// Starts a child whose only thread runs `main`, and returns its ID.
    pub fn fork(&self, remote: Rc<dyn Remote>, main: Body) -> Result<c_int, c_int> {
        self.check_room_for_child().inspect_err(|_| remote.release())?;
        let (name, stack) = (self.0.name.borrow().clone(), self.0.alternate_stack.get());
        let main = move |proxy: Self| {
            proxy.0.name.replace(name);
            proxy.0.alternate_stack.set(stack);
            main(proxy);
        };
        spawn_main(&self.0.process.fork(remote), Box::new(main))
    }

    /// Fails with EAGAIN if the user or the machine has its maximum number of processes.
    pub(super) fn check_room_for_child(&self) -> Result<(), c_int> {
        limits::check_room_for_thread(&self.0.process)?;
        if self.0.machine().processes.borrow().len() < PROCESSES_MAX {
            return Ok(());
        }
        Err(Errno::refused(libc::EAGAIN, format!("more than {PROCESSES_MAX} processes on a machine")).0)
    }

    /// Sets the signal that the end of a new child sends, or 0 for none.
    pub fn set_exit_signal(&self, child: c_int, signal: c_int) {
        self.0.machine().process(child).inspect(|child| child.family.exit_signal.set(signal));
    }

    /// Waits until a child has replaced its program or ended, as `vfork` does.
    pub fn wait_for_program_of(&self, child: c_int) {
        self.wait_for_machine("a child that shares its memory (vfork)", &|| {
            let child = self.0.machine().process(child);
            child.is_none_or(|child| child.family.has_replaced_program.get() || child.family.status().is_some())
        });
    }

    /// Reads a C string of the program, without its zero.
    pub fn read_string(&self, address: usize) -> Result<Vec<u8>, c_int> {
        Ptr::<u8>::new(address).string(self.0).map(std::borrow::Cow::into_owned).map_err(|error| error.0)
    }

    /// Lets the remote processes of the machine read real files and folders, which have absolute paths. A machine with an image
    /// gets none.
    pub fn mount(&self, paths: &[PathBuf]) {
        if self.0.machine().files.root.is_none() {
            self.0.machine().files.mounts.add(paths);
        }
    }

    /// Opens a file that has the permission to be executed. An empty `path` stands for the file that is open at `dir`.
    pub fn open_program(&self, dir: c_int, path: &str) -> Result<ProgramFile, c_int> {
        let location = match path {
            "" if dir != libc::AT_FDCWD => Ok(Location::Descriptor(dir)),
            _ => resolve_path(self.0, dir, path, Last::Followed),
        };
        location.and_then(|location| open_program(self.0, location)).map_err(|error| error.0)
    }

    /// Ends the other threads, and gives up what a new program does not inherit. Returns false if this thread was dismissed
    /// first. `path` gives the thread its name.
    pub fn begin_program(&self, path: &str) -> bool {
        let (me, process) = (self.0, &self.0.process);
        if !self.is_dismissed() {
            process.living_threads().iter().filter(|other| other.number != me.number).for_each(|t| signals::dismiss(t));
            self.wait_for_machine("the end of the other threads (execve)", &|| process.family.proxies.get() == 1);
        }
        if !self.is_dismissed() {
            me.tid.set(process.pid());
            me.alternate_stack.set(None);
            me.name.replace(path.rsplit('/').next().unwrap_or(path).chars().take(NAME_LEN_MAX).collect());
            // The handler is gone with the program.
            if let Some((signal, _, origin)) = me.signals.caught.take() {
                signals::post(process, signal, origin);
            }
            process.on_new_program();
        }
        !self.is_dismissed()
    }

    /// Gives the process the IDs of its new program, unless it has renounced new privileges. Returns whether it got any.
    pub fn take_ids(&self, ids: SetIds) -> bool {
        let settings = &self.0.process.identity.borrow().settings;
        let takes = ids != SetIds::default() && settings.get(&Setting::NoNewPrivileges).is_none();
        if takes {
            self.0.process.credentials.borrow_mut().take(ids);
        }
        takes
    }

    /// Gives a process of a container image its account and its working directory, before it has a program.
    pub fn enter_image(&self, (user, group): (u32, u32), groups: &[u32], directory: &str) {
        self.set_user(user);
        self.0.process.credentials.borrow_mut().set_groups(group, groups);
        self.0.process.files.change_directory(Directory::Fixed(directory.to_owned().into()));
    }

    /// Waits until a condition on the processes of the machine holds, or the thread is dismissed.
    fn wait_for_machine(&self, why: &'static str, holds: &dyn Fn() -> bool) {
        wait::until(self.0, why, None, |me| {
            let is_over = holds() || self.is_dismissed();
            if !is_over {
                me.machine().watch(me.waiter());
            }
            is_over.then_some(())
        });
    }
}

fn open_program(me: &Thread, location: Location) -> Result<ProgramFile, Errno> {
    let status = FileStatus::at(me, location.clone(), Last::Followed)?;
    if status.stat().st_mode & libc::S_IFMT != libc::S_IFREG
        || !status.allows(&me.process.credentials.borrow(), libc::X_OK)
        || matches!(&location, Location::Disk(path) if root::forbids_programs(me, path))
    {
        return Err(Errno(libc::EACCES));
    }
    if matches!(&status, FileStatus::Disk(file, _) if me.machine().files.is_open_for_writing(file.ino)) {
        return Err(Errno(libc::ETXTBSY));
    }
    // Other machines behave as if their files were mounted with `nosuid`.
    let set_ids = if me.machine().files.root.is_some() { SetIds::of(&status.stat()) } else { SetIds::default() };
    // A copy through the disk would be slow, and would have no lines in reports.
    let untouched = match &location {
        Location::Disk(path) if me.machine().ordinary.is_some() => imports::untouched_file(me, Of::Path(path)),
        _ => None,
    };
    match untouched.map_or(location, Location::Real) {
        Location::Real(path) => {
            let path = names::to_real(&path).canonicalize()?;
            Ok(ProgramFile { file: File::open(&path)?, path: names::from_real(path), is_real: true, set_ids })
        }
        Location::Disk(path) => {
            let file = OpenFile::open(me, &path, Flags(libc::O_RDONLY), 0)?;
            let copy = file.real_copy();
            file.release();
            Ok(ProgramFile { file: copy?, path: canonical(&path), is_real: false, set_ids })
        }
        Location::Descriptor(fd) => {
            let open = me.process.open_at(fd)?;
            if let Some(MemoryFile { file, .. }) = MemoryFile::behind(&open) {
                return Ok(ProgramFile {
                    file: file.try_clone()?,
                    path: format!("/dev/fd/{fd}"),
                    is_real: false,
                    set_ids,
                });
            }
            let Ok(file) = open.downcast::<OpenFile>(0) else {
                return open_program(me, Location::Real(open.object.path().ok_or(Errno(libc::EACCES))?));
            };
            let path = file.name().unwrap_or_else(|| format!("/dev/fd/{fd}"));
            Ok(ProgramFile { file: file.real_copy()?, path, is_real: false, set_ids })
        }
        _ => Err(Errno(libc::EACCES)),
    }
}
