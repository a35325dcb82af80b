//! Each entry in the column "refused" of the Linux reference is refused in the way that the reference states.

use std::ffi::{CString, c_int};
use std::os::fd::{AsRawFd, IntoRawFd};
use std::os::unix::net::UnixStream;
use std::ptr::{null, null_mut};

use tumult_sim::process::program;
use tumult_sim::{Cause, Sim};

use super::os::{both, pipe, result};

const REFERENCE: &str = include_str!("../../../docs/reference/calls.md");

/// The way in which a call is refused.
#[derive(Debug)]
enum Refusal {
    /// The run fails with a message that contains this text.
    Run(&'static str),
    /// The call fails with this error, which the reference names too.
    Errno(&'static str, c_int),
}
use Refusal::{Errno, Run};

/// An entry that is more than the name of a function: its words in the reference, the refusal, and the call.
type Case = (&'static str, Refusal, fn() -> i64);

macro_rules! cases {
    ($($words:literal => $refusal:ident($expected:tt) { $($call:tt)* })*) => {
        // SAFETY: all pointers are valid for their calls, or null where the function permits it.
        [$(($words, cases!(@ $refusal $expected), (|| unsafe { $($call)* } as i64) as fn() -> i64)),*]
    };
    (@ Run $text:literal) => { Run($text) };
    (@ Errno $name:ident) => { Errno(stringify!($name), libc::$name) };
}

fn stream() -> c_int {
    let listener = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    let stream = std::net::TcpStream::connect(listener.local_addr().unwrap()).unwrap();
    std::mem::forget(listener);
    stream.set_nonblocking(true).unwrap();
    stream.into_raw_fd()
}

fn file() -> c_int {
    std::fs::write("/tmp/other", b"").unwrap();
    std::fs::File::create("/tmp/file").unwrap().into_raw_fd()
}

fn empty_message() -> libc::mmsghdr {
    // SAFETY: all zeros are a valid, empty message.
    unsafe { std::mem::zeroed() }
}

#[expect(clippy::cast_lossless, reason = "the calls return different types")]
#[allow(unused_unsafe, reason = "not every case needs it")]
fn cases() -> Vec<Case> {
    const HERE: c_int = libc::AT_FDCWD;
    Vec::from(cases! {
        "CPU clocks" => Errno(ENOTSUP) {
            let span = libc::timespec { tv_sec: 0, tv_nsec: 1 };
            *libc::__errno_location() = libc::clock_nanosleep(libc::CLOCK_PROCESS_CPUTIME_ID, 0, &raw const span, null_mut());
            -1
        }
        "`SIGSTOP`" => Run("SIGSTOP") { libc::raise(libc::SIGSTOP) }
        "`SIGTSTP`" => Run("SIGTSTP") { libc::raise(libc::SIGTSTP) }
        "`select` of descriptors above 1,023" => Run("`select`") {
            libc::select(2000, [0_u64; 32].as_mut_ptr().cast(), null_mut(), null_mut(), null_mut())
        }
        "clocks that wake the machine" => Errno(EPERM) { libc::timerfd_create(libc::CLOCK_BOOTTIME_ALARM, 0) }
        "`O_DIRECT` on pipes" => Run("`pipe2` with O_DIRECT") { libc::pipe2([0; 2].as_mut_ptr(), libc::O_DIRECT) }
        "`O_DIRECT` on pipes" => Run("`fcntl` with O_DIRECT") { libc::fcntl(pipe(0)[1], libc::F_SETFL, libc::O_DIRECT) }
        "other families" => Errno(EAFNOSUPPORT) { libc::socket(libc::AF_PACKET, libc::SOCK_DGRAM, 0) }
        "raw sockets" => Errno(EPERM) { libc::socket(libc::AF_INET, libc::SOCK_RAW, libc::IPPROTO_ICMP) }
        "`MSG_OOB`" => Errno(EINVAL) { libc::send(stream(), c"x".as_ptr().cast(), 1, libc::MSG_OOB) }
        "`MSG_OOB`" => Errno(EINVAL) { libc::sendto(stream(), c"x".as_ptr().cast(), 1, libc::MSG_OOB, null(), 0) }
        "`MSG_OOB`" => Errno(EINVAL) { libc::sendmsg(stream(), &empty_message().msg_hdr, libc::MSG_OOB) }
        "`MSG_OOB`" => Errno(EINVAL) { libc::sendmmsg(stream(), &mut empty_message(), 1, libc::MSG_OOB) }
        "`MSG_OOB`" => Errno(EINVAL) { libc::recv(stream(), [0_u8].as_mut_ptr().cast(), 1, libc::MSG_OOB) }
        "`MSG_OOB`" => Errno(EINVAL) { libc::recvmsg(stream(), &mut empty_message().msg_hdr, libc::MSG_OOB) }
        "`MSG_FASTOPEN`" => Errno(EOPNOTSUPP) { libc::send(stream(), c"x".as_ptr().cast(), 1, libc::MSG_FASTOPEN) }
        "`UDP_GRO`" => Errno(ENOPROTOOPT) {
            let socket = libc::socket(libc::AF_INET, libc::SOCK_DGRAM, 0);
            libc::setsockopt(socket, libc::SOL_UDP, libc::UDP_GRO, [1].as_ptr().cast(), 4)
        }
        "`fallocate` modes that move data" => Errno(EOPNOTSUPP) { libc::fallocate(file(), libc::FALLOC_FL_COLLAPSE_RANGE, 0, 4096) }
        "`fallocate` modes that move data" => Errno(EOPNOTSUPP) { libc::fallocate(file(), libc::FALLOC_FL_INSERT_RANGE, 0, 4096) }
        "`mknod` of devices" => Errno(EPERM) { libc::mknod(c"/tmp/device".as_ptr(), libc::S_IFCHR, 0) }
        "`RENAME_WHITEOUT`" => Errno(EINVAL) {
            file();
            libc::renameat2(HERE, c"/tmp/file".as_ptr(), HERE, c"/tmp/other".as_ptr(), libc::RENAME_WHITEOUT)
        }
        "`fdopen` of sockets and pipes" => Run("`fdopen`") { libc::fdopen(stream(), c"r".as_ptr()).addr() }
        "`fdopen` of sockets and pipes" => Run("`fdopen`") { libc::fdopen(pipe(0)[0], c"r".as_ptr()).addr() }
        "`fopen` of named pipes" => Run("`fopen`") {
            libc::mkfifo(c"/tmp/pipe".as_ptr(), 0o600);
            libc::fopen(c"/tmp/pipe".as_ptr(), c"r+".as_ptr()).addr()
        }
    })
}

/// Words of the column that are no calls, or that other tests cover.
const OTHER_WORDS: [&str; 4] = [
    "setting a clock:",
    "named semaphores",
    "which most are with [`shares_statics`](isolation.md#statics)",
    // `refused::time_zones_other_than_utc_are_rejected_outside_of_a_search`
    "a `TZ` other than UTC in runs that are not [isolated](isolation.md#isolated-runs)",
];

/// Returns the cells of the column.
fn column() -> Vec<&'static str> {
    let rows = REFERENCE.lines().skip_while(|line| !line.ends_with("| refused |")).skip(2);
    rows.take_while(|line| line.starts_with('|')).filter_map(|row| row.rsplit('|').nth(1)).collect()
}

/// Returns the message with which the run fails, or else the result of the call and its `errno`.
fn outcome(call: impl Fn() -> i64 + 'static) -> Result<(i64, Option<c_int>), String> {
    let mut sim = Sim::new(1);
    let main = sim.client("main", program(move || (call(), std::io::Error::last_os_error().raw_os_error())));
    match sim.try_run().map_err(|failure| failure.cause) {
        Ok(report) => Ok(*report.output(main).unwrap()),
        Err(Cause::Error { message }) => Err(message),
        Err(other) => panic!("unexpected cause: {other:?}"),
    }
}

#[test]
fn listed_arguments_are_refused() {
    for (words, refusal, call) in cases() {
        let cell = column().into_iter().find_map(|cell| Some(cell.split_once(words)?.1));
        let after = cell.unwrap_or_else(|| panic!("the reference does not list {words}"));
        match (refusal, outcome(call)) {
            (Run(text), Err(message)) => assert!(message.contains(text), "{words}: {message}"),
            (Errno(name, number), Ok(returned)) => {
                assert_eq!(returned, (-1, Some(number)), "{words}");
                let stated = after.split_once("(`").and_then(|(_, rest)| rest.split('`').next());
                assert_eq!(stated, Some(name), "the error of {words} in the reference");
            }
            (refusal, outcome) => panic!("{words}: expected {refusal:?}, got {outcome:?}"),
        }
    }
}

#[test]
fn failing_run_names_each_refusal_that_is_an_error() {
    // `clock_nanosleep` is answered below the layer that knows the process.
    let errors =
        cases().into_iter().filter(|(words, refusal, _)| matches!(refusal, Errno(..)) && *words != "CPU clocks");
    for (words, _, call) in errors {
        let mut sim = Sim::new(1);
        sim.client("main", program(move || Err::<(), _>(call())));
        let panic = std::panic::catch_unwind(std::panic::AssertUnwindSafe(|| sim.run())).unwrap_err();
        let message = panic.downcast_ref::<String>().unwrap();
        assert!(message.contains("\nhint: main used "), "{words}: {message}");
    }
}

/// Covers the rest of the column, so an entry that is added to the reference needs a refusal.
#[test]
fn listed_functions_fail_the_run_with_their_name() {
    let mut rest = column().concat();
    for (words, refusal, _) in cases() {
        rest = rest.replace(words, "");
        if let Errno(name, _) = refusal {
            rest = rest.replace(&format!("`{name}`"), "");
        }
    }
    let rest = OTHER_WORDS.iter().fold(rest, |rest, words| rest.replace(words, ""));
    let prose: String = rest.split('`').step_by(2).collect();
    assert!(!prose.contains(char::is_alphanumeric), "entries without a case: {prose}");
    let names = rest.split('`').skip(1).step_by(2).flat_map(|name| match name {
        "exec*" => vec!["execl", "execle", "execlp", "execv", "execve", "execvp", "execvpe"],
        name => vec![name],
    });
    let mut called = 0;
    for name in names {
        let symbol = CString::new(name).unwrap();
        let outcome = outcome(move || {
            // SAFETY: the name is a C string.
            let function = unsafe { libc::dlsym(libc::RTLD_DEFAULT, symbol.as_ptr()) };
            assert!(!function.is_null(), "{symbol:?} is no function: add a case for it");
            // SAFETY: a refused function does not return, and reads no argument.
            unsafe {
                std::mem::transmute::<*mut libc::c_void, extern "C" fn(i64, i64, i64) -> i64>(function)(-1, -1, -1)
            }
        });
        assert!(outcome.as_ref().is_err_and(|message| message.contains(&format!("`{name}`"))), "{name}: {outcome:?}");
        called += 1;
    }
    assert!(called > 40, "only {called} functions were found in the reference");
}

#[test]
fn direct_io_is_invalid_for_sockets_and_other_flags_of_pipes_are_accepted() {
    let results = both(|| {
        let ((socket, _), (pipe, _)) = (UnixStream::pair().unwrap(), std::io::pipe().unwrap());
        let flags = [(socket.as_raw_fd(), libc::O_DIRECT), (pipe.as_raw_fd(), libc::O_NONBLOCK)];
        // SAFETY: the command takes a number.
        flags.map(|(fd, flag)| result(unsafe { libc::fcntl(fd, libc::F_SETFL, flag) }))
    });
    assert_eq!(results, [Err(libc::EINVAL), Ok(0)]);
}
