//! Extreme numbers as arguments of simulated libc calls. The simulator must not panic, overflow, exhaust the memory or
//! hang, and returns errors that Linux returns. All calls are made inside the simulation.

mod arguments;

use std::collections::{BTreeMap, BTreeSet};
use std::ffi::{CString, c_int, c_void};
use std::sync::{Arc, Mutex, mpsc};
use std::thread;
use std::time::Duration;

use tumult_sim::Sim;
use tumult_sim::process::program;

use crate::os::result;
use crate::threads::alone;
use arguments::Arguments;

/// The virtual time after which a call is left waiting.
const PATIENCE: Duration = Duration::from_secs(1);

/// A function with the description of its arguments, and its possible errors.
#[derive(Clone, Copy, Debug)]
struct Call {
    name: &'static str,
    arguments: &'static str,
    returns_error: bool,
    errors: &'static str,
}

fn parse(table: &'static str) -> Vec<Call> {
    let lines = table.lines().filter(|line| !line.is_empty() && !line.starts_with('#'));
    let calls = lines.flat_map(|line| {
        let (call, errors) = line.split_once(" ->").or_else(|| line.split_once(" :")).unwrap();
        let (names, arguments) = call.split_once(' ').unwrap();
        names.split(',').map(move |name| Call { name, arguments, returns_error: line.contains(" ->"), errors })
    });
    calls.collect()
}

/// Returns the simulator's definition of a function, or `None` if this libc lacks the function.
fn simulated(name: &str) -> Option<unsafe extern "C" fn(i64, i64, i64, i64, i64, i64, i64) -> i64> {
    let object = |address: *const c_void| {
        // SAFETY: all zeros are a valid value, and the call only fills it.
        unsafe {
            let mut info: libc::Dl_info = std::mem::zeroed();
            libc::dladdr(address, &raw mut info);
            info.dli_fbase
        }
    };
    // SAFETY: the names end with a zero.
    let [found, known] = [name, "read"]
        .map(|name| unsafe { libc::dlsym(libc::RTLD_DEFAULT, CString::new(name).unwrap().as_c_str().as_ptr()) });
    assert!(found.is_null() || object(found) == object(known), "`{name}` is not simulated");
    // SAFETY: the functions of the tables take at most seven integers or pointers, and ignore the other registers.
    unsafe { std::mem::transmute(found) }
}

/// Returns the name of an error number that the tables use, such as `EBADF`. glibc has such a function only since 2.32.
fn error_name(number: c_int) -> String {
    macro_rules! name_among {
        ($($name:ident)*) => {
            match number {
                $(libc::$name => stringify!($name).to_owned(),)*
                _ => std::io::Error::from_raw_os_error(number).to_string(),
            }
        };
    }
    name_among! {
        EACCES EADDRINUSE EADDRNOTAVAIL EAFNOSUPPORT EAGAIN EALREADY EBADF EBUSY ECONNREFUSED ECONNRESET EDESTADDRREQ
        EDOM EEXIST EFAULT EFBIG EINPROGRESS EINVAL EIO EISCONN EISDIR ELOOP EMFILE EMSGSIZE ENAMETOOLONG ENODEV
        ENOENT ENOMEM ENOPROTOOPT ENOSPC ENOTCONN ENOTDIR ENOTEMPTY ENOTSOCK ENOTTY ENXIO EOPNOTSUPP EOVERFLOW EPERM
        EPIPE EPROTONOSUPPORT ERANGE EROFS ESOCKTNOSUPPORT ESPIPE ESRCH ETIMEDOUT EXDEV
    }
}

impl Call {
    fn allows(&self, error: &str) -> bool {
        self.errors.split(' ').any(|listed| listed == error || (listed, error) == ("ENOTSUP", "EOPNOTSUPP"))
    }

    /// Makes the call on a new thread, and returns its error. Returns `None` if it still waits after [`PATIENCE`].
    fn make(self, from: &mut Arguments, shown: &Mutex<String>) -> Option<Result<(), String>> {
        let function = simulated(self.name)?;
        let mut a: Vec<i64> = self.arguments.split(' ').map(|it| from.draw(it)).collect();
        *shown.lock().unwrap() = format!("{} {} with {a:?}", self.name, self.arguments);
        let must_fail = self.arguments.split(' ').zip(&a).any(|(description, value)| description == "fd" && *value < 0);
        a.resize(6, 0);
        let (sender, receiver) = mpsc::channel();
        thread::spawn(move || {
            // SAFETY: the tables give each function pointers to as much memory as it may use.
            let error = unsafe {
                *libc::__errno_location() = 0;
                let result = function(a[0], a[1], a[2], a[3], a[4], a[5], 0);
                let error = if self.returns_error { result as c_int } else { *libc::__errno_location() };
                match self.name {
                    "mmap" if error == 0 => drop(libc::munmap(result as _, a[1] as usize)),
                    "mremap" if error == 0 => drop(libc::munmap(result as _, a[2] as usize)),
                    _ => {}
                }
                error
            };
            sender.send(match error {
                0 if must_fail => Err("success with a negative descriptor".to_owned()),
                0 => Ok(()),
                error => Err(error_name(error)),
            })
        });
        receiver.recv_timeout(PATIENCE).ok()
    }
}

#[test]
fn random_calls_with_extreme_values_succeed_or_return_documented_errors() {
    let calls = parse(include_str!("calls.txt"));
    let (findings, made) = (Arc::new(Mutex::new(BTreeMap::new())), Arc::new(Mutex::new(BTreeSet::new())));
    let seeds = if cfg!(feature = "slow") { 600 } else { 40 };
    for seed in 0..seeds {
        let last = Arc::new(Mutex::new(String::new()));
        let (calls, found, made, shown) = (calls.clone(), Arc::clone(&findings), Arc::clone(&made), Arc::clone(&last));
        let main = program(move || {
            let mut arguments = Arguments::new(seed);
            for _ in 0..200 {
                let call = arguments.pick(&calls);
                let result = call.make(&mut arguments, &shown);
                made.lock().unwrap().insert(call.name);
                if let Some(Err(error)) = result
                    && !call.allows(&error)
                {
                    let example = format!("seed {seed}: {}", shown.lock().unwrap());
                    found.lock().unwrap().insert(format!("{}: {error}", call.name), example);
                }
            }
        });
        let mut sim = Sim::new(seed);
        sim.client("main", if seed % 4 == 0 { main.shares_statics() } else { main });
        if let Err(failure) = sim.try_run() {
            let example = format!("seed {seed}: {}", last.lock().unwrap());
            findings.lock().unwrap().insert(format!("{:?}", failure.cause), example);
        }
    }
    let findings = findings.lock().unwrap();
    assert!(findings.is_empty(), "{findings:#?}");
    assert!(calls.iter().all(|call| made.lock().unwrap().contains(call.name)), "each function was called");
}

#[test]
fn single_extreme_values_return_the_errors_of_linux() {
    let wrong = |call: Call| {
        let make = move || call.make(&mut Arguments::new(1), &Mutex::default());
        let result = alone(1, make).0;
        (result != Some(Err(call.errors.trim().to_owned()))).then(|| format!("{call:?}: {result:?}"))
    };
    let wrong: Vec<_> = parse(include_str!("errors.txt")).into_iter().filter_map(wrong).collect();
    assert!(wrong.is_empty(), "{wrong:#?}");
}

#[test]
fn thread_with_an_impossible_stack_is_not_started() {
    let sizes = || {
        let sizes = [usize::MAX, usize::MAX - 4096, usize::MAX / 2, usize::MAX / 64 + 1, 1 << 50, 1 << 20];
        sizes.map(|size| thread::Builder::new().stack_size(size).spawn(|| ()).map(|it| it.join().unwrap()).is_ok())
    };
    assert_eq!(alone(1, sizes).0, [false, false, false, false, false, true]);
}

#[test]
fn thousands_of_threads_have_distinct_ids() {
    // SAFETY: the call has no precondition.
    let id = || thread::spawn(|| unsafe { libc::syscall(libc::SYS_gettid) }).join().unwrap();
    let (ids, _) = alone(1, move || (0..2200).map(|_| id()).collect::<BTreeSet<_>>());
    assert!(ids.len() == 2200 && ids.first() > Some(&0));
}

#[test]
fn huge_sparse_file_takes_no_memory() {
    const LEN: usize = 1 << 40;
    let (seen, _) = alone(1, || {
        use std::os::{fd::AsRawFd, unix::fs::FileExt};
        let file = tempfile::tempfile().unwrap();
        file.write_at(b"x", LEN as u64 - 1).unwrap();
        let (fd, flags, mut after) = (file.as_raw_fd(), libc::MAP_PRIVATE | libc::MAP_NORESERVE, [1]);
        // SAFETY: the byte is within the mapping, whose address the kernel chooses.
        unsafe {
            let map = libc::mmap(std::ptr::null_mut(), LEN, libc::PROT_READ, flags, fd, 0);
            assert_ne!(map, libc::MAP_FAILED);
            let before = map.cast::<u8>().add(LEN - 1).read();
            libc::munmap(map, LEN);
            assert_eq!(libc::fallocate(fd, libc::FALLOC_FL_PUNCH_HOLE | libc::FALLOC_FL_KEEP_SIZE, 0, i64::MAX), 0);
            file.read_at(&mut after, LEN as u64 - 1).unwrap();
            (before, after)
        }
    });
    assert_eq!(seen, (b'x', [0]));
}

#[test]
fn descriptors_within_a_low_limit_can_be_duplicated_and_replaced() {
    use std::os::fd::AsRawFd;
    for shares_statics in [false, true] {
        let main = program(|| {
            let first = std::fs::File::open("/dev/null").unwrap();
            let second = first.try_clone().unwrap();
            assert_eq!(first.try_clone().unwrap_err().raw_os_error(), Some(libc::EMFILE));
            // SAFETY: `second` stays open, and no file has the number after it.
            let replace = |by: c_int| result(unsafe { libc::dup2(first.as_raw_fd(), second.as_raw_fd() + by) });
            assert_eq!([0, 1].map(replace), [Ok(second.as_raw_fd()), Err(libc::EBADF)]);
        });
        let mut sim = Sim::new(1);
        let main = sim.client("main", if shares_statics { main.shares_statics() } else { main });
        sim.descriptor_limit(main, 2);
        sim.run();
    }
}
