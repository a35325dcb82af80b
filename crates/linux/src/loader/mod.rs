//! Shared libraries that a program loads from its simulated disk. Each incarnation has its own copies, with their statics.
//!
//! The real loader maps and links a copy (`copy.rs`), and holds a real lock meanwhile. So it *must never* run code of the
//! library or wait for the disk: a simulated thread that waits with this lock blocks the simulator itself. This module
//! reads the file before, and takes over the constructors and destructors (`elf.rs`).

mod copy;
mod elf;
mod search;

use std::cell::{Cell, RefCell};
use std::ffi::{CString, c_char, c_int, c_void};

use libc::pthread_key_t;

use super::programs::Programs;
use super::thread::Thread;
use super::wait;
use copy::{LoadedCopy, real_error};
use elf::Layout;
use tumult_base::{Incarnation, VecMap};
use tumult_kernel::task::Waiters;
use tumult_runtime::runtime;

/// A destructor or a handler of `atexit`, and its argument.
pub(super) type Destructor = (usize, *mut c_void);

/// A loaded library.
#[derive(Debug)]
pub(super) struct Library {
    loaded: LoadedCopy,
    layout: Layout,
    /// The name by which it was opened first, and the number of its file.
    name: String,
    ino: u64,
    /// The number of calls of `dlopen` without a `dlclose`, and of libraries that need it.
    opens: u32,
    /// The libraries of the disk that it needs: their names in its file, and their handles.
    needs: Vec<(String, *mut c_void)>,
    /// Its registrations with libc, which end with it.
    pub(super) at_exit: Vec<Destructor>,
    pub(super) keys: Vec<pthread_key_t>,
}

impl Library {
    /// Keeps the library loaded until the end of the incarnation.
    pub(super) const fn keep(&mut self) {
        self.layout.stays = true;
    }
}

impl Drop for Library {
    fn drop(&mut self) {
        for key in &self.keys {
            // SAFETY: the library has created the key, and none of its code runs any more.
            tumult_interpose::outside(|| unsafe { libc::pthread_key_delete(*key) });
        }
    }
}

/// The libraries of one incarnation.
#[derive(Debug)]
pub(super) struct Loader {
    incarnation: Incarnation,
    libraries: RefCell<Vec<Library>>,
    /// The thread that loads or unloads a library, and how often it has taken this lock.
    holder: Cell<(u32, u32)>,
    waiting: RefCell<Waiters>,
    /// For each thread, the message about its last failure, and whether `dlerror` has returned it.
    errors: RefCell<VecMap<u32, (CString, bool)>>,
}

impl Loader {
    /// Returns the loader of the thread's incarnation. The first call unloads the libraries of the one before.
    pub(super) fn of(me: &Thread) -> &Self {
        Self::existing(me).unwrap_or_else(|| {
            let (libraries, holder, waiting, errors) = Default::default();
            let new = Box::new(Self { incarnation: me.process.incarnation, libraries, holder, waiting, errors });
            Programs::of(runtime::current()).loaders.borrow_mut().insert(me.process.id, new);
            Self::existing(me).expect("it was just inserted")
        })
    }

    fn existing(me: &Thread) -> Option<&Self> {
        let programs = Programs::of(runtime::current());
        let loader: *const Self = &raw const **programs.loaders.borrow().get(&me.process.id)?;
        // SAFETY: the run keeps the loader until the next incarnation replaces it, and then this thread runs no more.
        Some(unsafe { &*loader }).filter(|loader| loader.incarnation == me.process.incarnation)
    }

    /// Calls `f` with the library that contains one of the addresses. Returns whether there is one.
    pub(super) fn with_library_at(me: &Thread, addresses: &[usize], f: impl FnOnce(&mut Library)) -> bool {
        let Some(loader) = Self::existing(me) else { return false };
        let contains = |it: &&mut Library| addresses.iter().any(|at| at.wrapping_sub(it.loaded.base()) < it.layout.end);
        loader.libraries.borrow_mut().iter_mut().find(contains).map(f).is_some()
    }

    /// Forgets a key of thread-locals that the program has deleted.
    pub(super) fn remove_key(me: &Thread, key: pthread_key_t) {
        if let Some(loader) = Self::existing(me) {
            loader.libraries.borrow_mut().iter_mut().for_each(|library| library.keys.retain(|other| *other != key));
        }
    }

    /// Waits until no other thread loads or unloads a library. A constructor may take the lock again.
    pub(super) fn lock(&self, me: &Thread) {
        wait::until(me, "a library that another thread loads or unloads", None, |me| match self.holder.get() {
            (holder, depth) if depth == 0 || holder == me.number => {
                self.holder.set((me.number, depth + 1));
                Some(())
            }
            _ => {
                self.waiting.borrow_mut().add(me.waiter());
                None
            }
        });
    }

    pub(super) fn unlock(&self) {
        let (holder, depth) = self.holder.get();
        self.holder.set((holder, depth - 1));
        wait::wake_all(self.waiting.borrow_mut().take());
    }

    /// Implements `dlopen`, and returns the handle or null. The caller runs the `constructors`, in order.
    pub(super) fn open(&self, me: &Thread, name: &str, flags: c_int, constructors: &mut Vec<usize>) -> *mut c_void {
        let count = self.libraries.borrow().len();
        let opens: Vec<u32> = self.libraries.borrow().iter().map(|library| library.opens).collect();
        match self.load(me, name, flags, &mut vec![]) {
            Ok(Some(handle)) => {
                for Library { loaded, layout, .. } in &self.libraries.borrow()[count..] {
                    constructors.extend(layout.init.map(|at| loaded.base() + at));
                    constructors.extend(loaded.functions(layout.constructors.clone()));
                }
                if flags & libc::RTLD_NODELETE != 0 {
                    self.with(handle, Library::keep);
                }
                handle
            }
            Ok(None) if name.contains('/') => std::ptr::null_mut(),
            Ok(None) => open_real(name, flags),
            Err(message) => {
                let mut libraries = self.libraries.borrow_mut();
                libraries.truncate(count);
                libraries.iter_mut().zip(opens).for_each(|(library, opens)| library.opens = opens);
                // This failure replaces an earlier one of the real loader.
                real_error();
                self.errors.borrow_mut().insert(me.number, (CString::new(message).unwrap_or_default(), false));
                std::ptr::null_mut()
            }
        }
    }

    /// Loads a library of the disk with those that it needs, or opens it again. `above` has the number of the file and
    /// the directories of each library that waits for this one. Returns `None` if the disk has no library with this bare
    /// name, and with `RTLD_NOLOAD` for one that is not loaded.
    fn load(
        &self,
        me: &Thread,
        name: &str,
        flags: c_int,
        above: &mut Vec<(u64, Vec<String>)>,
    ) -> Result<Option<*mut c_void>, String> {
        if let Some(handle) = self.reopen(|it| it.name == name || it.layout.name.as_deref() == Some(name)) {
            return Ok(Some(handle));
        }
        let directories = above.iter().rev().flat_map(|(_, directories)| directories);
        let Some(found) = search::find(me, name, directories)? else { return Ok(None) };
        let known = self.reopen(|it| it.ino == found.ino);
        if known.is_some() || flags & libc::RTLD_NOLOAD != 0 {
            return Ok(known);
        }
        if above.iter().any(|(ino, _)| *ino == found.ino) {
            return Err(format!("{name}: the simulation cannot load libraries that need each other"));
        }
        let mut file = found.read(me)?;
        let layout = elf::prepare(&mut file).map_err(|reason| format!("{}: {reason}", found.name))?;
        above.push((found.ino, found.directories(&layout.directories)));
        let mut needs = vec![];
        for needed in &layout.needed {
            needs.extend(self.load(me, needed, flags, above)?.map(|handle| (needed.clone(), handle)));
        }
        above.pop();
        let mut libraries = self.libraries.borrow_mut();
        let other = |(name, handle): &(String, *mut c_void)| {
            Some((CString::new(&**name).ok()?, &libraries.iter().find(|it| it.loaded.handle() == *handle)?.loaded))
        };
        let others: Vec<_> = libraries.iter().flat_map(|it| &it.needs).chain(&needs).filter_map(other).collect();
        let loaded = LoadedCopy::new(&file, &found.name, flags, &others)?;
        if let Some(thread_locals) = layout.thread_locals.clone() {
            let threads: Vec<_> =
                me.process.threads.borrow().iter().filter(|t| !t.is_gone()).map(|t| t.handle()).collect();
            loaded.initialise(thread_locals, &threads);
        }
        let (handle, name, ino) = (loaded.handle(), name.to_owned(), found.ino);
        libraries.push(Library { loaded, layout, name, ino, opens: 1, needs, at_exit: vec![], keys: vec![] });
        Ok(Some(handle))
    }

    fn reopen(&self, is_meant: impl Fn(&Library) -> bool) -> Option<*mut c_void> {
        let mut libraries = self.libraries.borrow_mut();
        let library = libraries.iter_mut().find(|it| (it.opens > 0 || it.layout.stays) && is_meant(it))?;
        library.opens += 1;
        Some(library.loaded.handle())
    }

    fn with<R>(&self, handle: *mut c_void, f: impl FnOnce(&mut Library) -> R) -> Option<R> {
        self.libraries.borrow_mut().iter_mut().find(|library| library.loaded.handle() == handle).map(f)
    }

    /// Implements `dlclose`. If that was the last use of a library of the disk, the caller runs the returned destructors
    /// and then calls [`Loader::unload`]. Libraries of the machine stay loaded.
    pub(super) fn close(&self, handle: *mut c_void) -> Option<Vec<Destructor>> {
        self.with(handle, |library| {
            library.opens = library.opens.checked_sub(1)?;
            let Library { loaded, layout, opens: 0, at_exit, .. } = library else { return None };
            let plain = |function| (function, std::ptr::null_mut());
            let listed = loaded.functions(layout.destructors.clone()).into_iter().rev().map(plain);
            let last = layout.fini.map(|at| plain(loaded.base() + at));
            (!layout.stays).then(|| listed.chain(at_exit.drain(..).rev()).chain(last).collect())
        })?
    }

    /// Removes a library from the memory, and returns the handles of those that it has needed.
    pub(super) fn unload(&self, handle: *mut c_void) -> Vec<*mut c_void> {
        let mut libraries = self.libraries.borrow_mut();
        let gone = libraries.extract_if(.., |library| library.loaded.handle() == handle);
        gone.flat_map(|mut library| std::mem::take(&mut library.needs)).map(|(_, handle)| handle).collect()
    }

    /// Implements `dlerror`. Failures of `dlsym` are those of the real loader.
    pub(super) fn error(&self, me: &Thread) -> *const c_char {
        let mut errors = self.errors.borrow_mut();
        if let Some(message) = real_error() {
            errors.insert(me.number, (CString::new(message).unwrap_or_default(), false));
        }
        match errors.get_mut(&me.number) {
            Some((message, is_reported @ false)) => {
                *is_reported = true;
                message.as_ptr()
            }
            _ => std::ptr::null(),
        }
    }
}

/// Opens a library of the machine, or the program itself for an empty name. Like those with which the program is linked,
/// it is common to all processes, and its constructors run outside the simulation.
fn open_real(name: &str, flags: c_int) -> *mut c_void {
    let name = CString::new(name).unwrap_or_default();
    // SAFETY: the name ends with a zero. The program has asked for the constructors of this library to run.
    unsafe { libc::dlopen(name.as_ptr(), flags & !libc::RTLD_DEEPBIND) }
}
