//! `dlopen` of libraries that a program has written to its simulated disk.

use std::ffi::{CStr, c_int, c_void};
use std::fs;
use std::process::Command;
use std::sync::{Arc, LazyLock, Mutex};
use std::thread;
use std::time::{Duration, Instant};

use tumult_sim::process::program;
use tumult_sim::search::{Check, Search};
use tumult_sim::{Cause, Fault, Sim};

use crate::threads::alone;

const PLUGIN: &CStr = c"/app/libplugin.so";
const SECOND: Duration = Duration::from_secs(1);

/// The files of `plugin.c`, of a library that it needs, and of one in Rust.
struct Files([(&'static str, Vec<u8>); 3]);

fn files() -> &'static Files {
    static FILES: LazyLock<Files> = LazyLock::new(|| {
        let folder = tempfile::tempdir().unwrap();
        let rust = "thread_local!(static NAME: String = String::from(\"four\"));
            #[no_mangle] pub extern \"C\" fn length() -> i32 {
                let caught = std::panic::catch_unwind(|| std::panic::resume_unwind(Box::new(())));
                std::thread::spawn(|| NAME.with(String::len)).join().unwrap() as i32
                    + NAME.with(String::len) as i32 + caught.map_or(1, |()| 0)
            }";
        let base = "int number; int base(void) { return ++number; }";
        for (name, text) in [("plugin.c", include_str!("plugin.c")), ("base.c", base), ("rust.rs", rust)] {
            fs::write(folder.path().join(name), text).unwrap();
        }
        for line in [
            "cc -shared -fPIC base.c -o libbase.so -Wl,-soname,libbase.so",
            "cc -shared -fPIC -pthread plugin.c -o libplugin.so -L. -lbase -Wl,-rpath,$ORIGIN",
            "rustc --crate-type=cdylib -Cstrip=symbols rust.rs",
        ] {
            let mut words = line.split(' ');
            let status = Command::new(words.next().unwrap()).args(words).current_dir(&folder).status().unwrap();
            assert!(status.success(), "{line}");
        }
        Files(
            ["libplugin.so", "libbase.so", "librust.so"]
                .map(|name| (name, fs::read(folder.path().join(name)).unwrap())),
        )
    });
    &FILES
}

impl Files {
    /// Writes the first `count` files to the directory `/app`.
    fn install(&self, count: usize) {
        fs::create_dir_all("/app").unwrap();
        self.0[..count].iter().for_each(|(name, bytes)| fs::write(format!("/app/{name}"), bytes).unwrap());
    }
}

fn error() -> Option<String> {
    // SAFETY: the function returns null or a C string.
    unsafe { libc::dlerror().as_ref().map(|text| CStr::from_ptr(text).to_str().unwrap().to_owned()) }
}

#[derive(Clone, Copy, Debug, PartialEq)]
struct Library(usize);

impl Library {
    /// Opens a library with the flags that `SQLite` uses, and `more`.
    fn open_with(name: &CStr, more: c_int) -> Result<Self, Option<String>> {
        // SAFETY: the libraries of these tests can be loaded at any time.
        let handle = unsafe { libc::dlopen(name.as_ptr(), libc::RTLD_NOW | libc::RTLD_GLOBAL | more) };
        if handle.is_null() { Err(error()) } else { Ok(Self(handle as usize)) }
    }

    fn open(name: &CStr) -> Self {
        Self::open_with(name, 0).unwrap()
    }

    fn symbol(self, name: &CStr) -> *mut c_void {
        // SAFETY: the library is open.
        unsafe { libc::dlsym(self.0 as _, name.as_ptr()) }
    }

    fn call(self, name: &CStr) -> c_int {
        // SAFETY: the tests name functions of this type.
        unsafe { std::mem::transmute::<*mut c_void, Option<extern "C" fn() -> c_int>>(self.symbol(name)).unwrap()() }
    }

    fn close(self) {
        // SAFETY: the library is open.
        assert_eq!(unsafe { libc::dlclose(self.0 as _) }, 0);
    }
}

fn log() -> String {
    fs::read_to_string("/log").unwrap_or_default()
}

#[test]
fn library_and_its_constructor_run_in_the_simulation() {
    let files = files();
    let main = move || {
        files.install(2);
        let begun = Instant::now();
        let plugin = Library::open_with(PLUGIN, libc::RTLD_DEEPBIND).unwrap();
        (begun.elapsed().as_secs(), log(), plugin.call(c"process_id") as u32 == std::process::id())
    };
    let first = alone(1, main);
    assert_eq!(first.0, (1, "constructor ".into(), true));
    assert_eq!(alone(1, main), first, "the same seed gives the same run");
}

#[test]
fn last_dlclose_runs_the_destructors_and_resets_the_statics() {
    let files = files();
    alone(1, move || {
        files.install(2);
        std::os::unix::fs::symlink("libplugin.so", "/app/other").unwrap();
        assert_eq!(Library::open_with(PLUGIN, libc::RTLD_NOLOAD), Err(None));
        let plugin = Library::open(PLUGIN);
        assert_eq!(Library::open(c"/app/other"), plugin);
        plugin.close();
        assert_eq!((plugin.call(c"count"), plugin.call(c"count_in_base"), &*log()), (1, 1, "constructor "));
        plugin.close();
        assert_eq!(log(), "constructor destructor atexit ");
        let plugin = Library::open_with(PLUGIN, libc::RTLD_NODELETE).unwrap();
        assert_eq!((plugin.call(c"count"), plugin.call(c"count_in_base")), (1, 1));
        plugin.close();
        assert_eq!(Library::open(PLUGIN).call(c"count"), 2);
    });
}

#[test]
fn each_process_and_incarnation_has_its_own_copy() {
    let files = files();
    let test = |sim: &mut Sim| {
        let main = move || {
            files.install(3);
            let plugin = Library::open(PLUGIN);
            let count = || [plugin.call(c"count"), plugin.call(c"count_in_base")];
            let (first, length) = (count(), Library::open(c"/app/librust.so").call(c"length"));
            assert_eq!(plugin.call(c"thread_local_number"), 7);
            thread::sleep(SECOND * 5);
            (first, count(), length)
        };
        let nodes = ["a", "b", "c"].map(|name| sim.client(name, program(main)));
        // The first restart interrupts the constructor.
        sim.fault(Fault::restart(nodes[1]).at(SECOND / 2));
        sim.fault(Fault::restart(nodes[2]).at(SECOND * 3));
        let report = sim.run();
        assert_eq!(nodes.map(|node| report.output(node).copied()), [Some(([1, 1], [2, 2], 9)); 3]);
    };
    test(&mut Sim::new(1));
    Search::new("libraries").seeds(6).check(Check::All).run(test).assert_held();
}

/// libc has only 1,024 keys for thread-locals.
#[test]
fn restarts_release_the_libraries_and_their_keys() {
    let (files, loads) = (files(), Arc::new(Mutex::new(0)));
    let mut sim = Sim::new(1);
    let counted = Arc::clone(&loads);
    let main = move || {
        files.install(2);
        let count = Library::open(PLUGIN).call(c"count");
        *counted.lock().unwrap() += count;
        thread::sleep(SECOND * 5);
    };
    let node = sim.client("node", program(main));
    (1..1100).for_each(|n| sim.fault(Fault::restart(node).at(SECOND * 2 * n)));
    sim.run();
    assert_eq!(*loads.lock().unwrap(), 1100);
}

#[test]
fn second_thread_waits_for_the_constructor() {
    let files = files();
    for seed in 0..5 {
        let (seen, _) = alone(seed, move || {
            files.install(2);
            let open = || thread::spawn(|| (Library::open(PLUGIN), log()));
            [open(), open()].map(|thread| thread.join().unwrap())
        });
        assert!(seen[0] == seen[1] && seen[0].1 == "constructor ", "{seen:?}");
    }
}

#[test]
fn failures_have_the_messages_of_linux() {
    let files = files();
    alone(1, move || {
        let message = |name| Library::open_with(name, 0).unwrap_err().unwrap();
        let missing = ": cannot open shared object file: No such file or directory";
        assert_eq!(message(PLUGIN), format!("/app/libplugin.so{missing}"));
        assert_eq!(message(c"libnone.so"), format!("libnone.so{missing}"));
        assert_eq!(error(), None);
        files.install(1);
        assert_eq!(message(PLUGIN), format!("libbase.so{missing}"));
        assert_eq!(message(c"/app"), "/app: cannot read file data: Is a directory");
        fs::write("/app/libbase.so", [1; 100]).unwrap();
        assert_eq!(message(PLUGIN), "/app/libbase.so: invalid ELF header");
        for len in [0, 63, 100, 1000] {
            fs::write("/app/libbase.so", &files.0[1].1[..len]).unwrap();
            assert_eq!(message(PLUGIN), "/app/libbase.so: file too short");
        }
        files.install(2);
        assert!(Library::open(PLUGIN).symbol(c"none").is_null());
        assert_eq!(error().unwrap(), "/app/libplugin.so: undefined symbol: none");
    });
}

#[test]
fn bare_name_is_searched_on_the_disk_and_then_on_the_machine() {
    let files = files();
    let mut sim = Sim::new(1);
    let main = move || {
        files.install(2);
        (Library::open(c"libplugin.so").call(c"count"), Library::open(c"libm.so.6").symbol(c"cos").is_null())
    };
    let main = sim.client("main", program(main).env("LD_LIBRARY_PATH", "/none:/app"));
    assert_eq!(sim.run().output(main), Some(&(1, false)));
}

#[test]
fn failing_run_shows_the_program_above_and_below_the_library() {
    extern "C" fn waits() -> c_int {
        loop {
            thread::park();
        }
    }
    #[inline(never)]
    fn calls_library() {
        type Call = extern "C" fn(extern "C" fn() -> c_int) -> c_int;
        // SAFETY: the function has this type.
        let call = unsafe { std::mem::transmute::<*mut c_void, Call>(Library::open(PLUGIN).symbol(c"call")) };
        // An optimised build would replace this function's frame by that of its last call.
        std::hint::black_box(call(waits));
    }
    let files = files();
    let mut sim = Sim::new(1);
    let main = move || {
        files.install(2);
        calls_library();
    };
    sim.client("main", program(main));
    let Cause::Deadlock { tasks } = sim.try_run().unwrap_err().cause else { panic!("the thread waits forever") };
    let frames = tasks.into_iter().find_map(|task| task.thread).unwrap().backtrace.concat();
    assert!(frames.contains("waits") && frames.contains("calls_library"), "{frames}");
}

#[test]
fn run_can_fail_while_a_constructor_waits() {
    let files = files();
    let mut sim = Sim::new(1);
    let main = move || {
        files.install(2);
        thread::spawn(|| Library::open(PLUGIN));
        thread::sleep(SECOND / 2);
        panic!("planted\n{}", std::backtrace::Backtrace::force_capture());
    };
    sim.client("main", program(main));
    assert!(sim.try_run().unwrap_err().to_string().contains("planted"));
}

#[test]
fn other_threads_get_the_real_loader() {
    let missing = Library::open_with(c"/none/libnone.so", 0).unwrap_err().unwrap();
    assert!(missing.starts_with("/none/libnone.so: cannot open"), "{missing}");
    let library = Library::open(c"libm.so.6");
    assert!(!library.symbol(c"cos").is_null());
    library.close();
}
