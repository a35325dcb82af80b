//! The statics of hosted processes.
//!
//! A process with its own statics runs in its own [image](Image) of the test program, and a new incarnation finds all
//! statics as at program start. The run keeps the image for the next incarnation.

use std::cell::{RefCell, UnsafeCell};
use std::ffi::CString;
use std::io::Write as _;
use std::sync::OnceLock;

use libc::pthread_key_t;
use tracing::dispatcher::{Dispatch, get_default, has_been_set, set_global_default};
use tracing::subscriber::NoSubscriber;

use super::thread::me;
use tumult_base::Error;
use tumult_interpose::{self as interpose, Image};
use tumult_runtime::runtime;

pub use tumult_interpose::atomics::{adopt_code, code_descriptor};
pub use tumult_interpose::prepare_image;

/// Returns whether the global allocator lets processes have their own statics.
pub fn allows_own_statics() -> bool {
    interpose::Assumption::PanicLayout.holds() && interpose::heap_is_from_glibc()
}

/// The statics of one process.
#[derive(Debug)]
pub(super) struct Statics {
    pub(super) image: Image,
    /// Keys of thread-locals that the incarnation has created.
    keys: RefCell<Vec<pthread_key_t>>,
    /// The arguments after the path, and the list of all their addresses, to which the incarnation keeps pointers.
    pub(super) arguments: RefCell<Vec<CString>>,
    argument_list: RefCell<Vec<usize>>,
}

impl Statics {
    /// Creates the statics of the first incarnation.
    pub(super) fn new() -> Result<Self, Error> {
        let image = interpose::outside(|| Image::new().inspect(Image::observe_wakers))?;
        Ok(Self { image, keys: RefCell::default(), arguments: RefCell::default(), argument_list: RefCell::default() })
    }

    /// Resets all statics, for a new incarnation.
    pub(super) fn reset(&self) -> Result<(), Error> {
        self.delete_keys();
        // SAFETY: the threads of the former incarnation are never resumed.
        interpose::outside(|| unsafe { self.image.reset() })
    }

    /// Prepares a new thread of the process, before its first use of a thread-local.
    pub(super) fn adopt_thread(&self) {
        self.image.adopt_thread();
    }

    /// Prepares the image on the main thread, before the main function runs.
    pub(super) fn begin(&self) {
        let arguments = self.arguments.take();
        self.argument_list.replace(self.image.construct(&arguments));
        self.arguments.replace(arguments);
        let listener = runtime::LentListener::of_this_thread();
        self.image.call(|| {
            // std numbers the threads of each image. Its locks need numbers that are unique within the image.
            drop(std::thread::current());
            runtime::begin_image(listener);
        });
    }

    /// Returns the `tracing` subscriber that the program has installed for all its threads.
    pub(super) fn subscriber(&self) -> Option<Dispatch> {
        static PLACE: OnceLock<Option<usize>> = OnceLock::new();
        if !interpose::outside(|| self.image.call(has_been_set)) {
            return Some(Dispatch::none());
        }
        let place =
            interpose::outside(|| *PLACE.get_or_init(|| Image::new().ok().map(|image| place_of_subscriber(&image))));
        // SAFETY: `tracing` keeps a valid subscriber there from program start on, and only this process changes it.
        place.map(|place| unsafe { (*self.image.at(place as *const Dispatch)).clone() })
    }

    /// Returns whether an address is in the code or the data of the process. Shared libraries are not.
    pub(super) fn contains(&self, address: usize) -> bool {
        self.image.contains(address)
    }

    /// Notes a key that the program has created. It keeps such keys in statics and never deletes them, but libc has only
    /// 1,024.
    pub(super) fn add_key(&self, key: pthread_key_t) {
        self.keys.borrow_mut().push(key);
    }

    /// Forgets a key that the program has deleted.
    pub(super) fn remove_key(&self, key: pthread_key_t) {
        self.keys.borrow_mut().retain(|other| *other != key);
    }

    fn delete_keys(&self) {
        for key in self.keys.take() {
            // SAFETY: the threads that used the key are never resumed.
            unsafe { libc::pthread_key_delete(key) };
        }
    }
}

/// Returns the address, in the original image, of the static in which `tracing` keeps the subscriber for all threads. In
/// a program without a subscriber for a single thread, `get_default` passes a reference to it.
fn place_of_subscriber(unused: &Image) -> usize {
    let place = unused.call(|| {
        let _ = set_global_default(Dispatch::new(NoSubscriber::default()));
        get_default(std::ptr::from_ref)
    });
    unused.original(place).addr()
}

impl Drop for Statics {
    fn drop(&mut self) {
        self.delete_keys();
    }
}

/// The main function of a process.
#[derive(Debug)]
pub struct Main<F>(UnsafeCell<F>);

impl<F: Fn() -> T, T> Main<F> {
    /// Stores the function until the main thread calls it.
    pub const fn new(function: F) -> Self {
        Self(UnsafeCell::new(function))
    }

    /// Calls the function on the main thread of a process, with the statics of the process.
    pub fn call(&self) -> T {
        let statics = me().and_then(|me| me.process.statics());
        if let Some(statics) = statics {
            // SAFETY: only the main thread of the current incarnation uses the function.
            unsafe { statics.image.redirect(self.0.get()) };
        }
        // SAFETY: only `redirect` changes the function, and it has returned.
        let function = unsafe { &*self.0.get() };
        let Some(statics) = statics else { return function() };
        statics.image.call(|| {
            let output = function();
            // std does the same after `main`. An error has no effect there either.
            let _ = std::io::stdout().flush();
            output
        })
    }
}
