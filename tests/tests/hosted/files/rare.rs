//! Functions that few programs call, and `splice`, which std uses to copy between files and pipes.

use std::ffi::{CStr, CString, c_char, c_int};
use std::fs::{self, File};
use std::io::{Read, Write};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::{FileExt, FileTypeExt, MetadataExt, PermissionsExt};
use std::os::unix::net::{UnixDatagram, UnixListener, UnixStream};
use std::path::Path;
use std::ptr::null_mut;

use super::arms::{Log, c, cases, os};

cases![
    other_ways_to_set_times,
    copies_through_pipes,
    descriptors_in_a_range,
    names_and_limits,
    older_ways_to_create_and_change_files,
    isatty_sets_errno,
    flags_of_preadv2_follow_both_halves_of_the_offset,
    short_buffer_truncates_an_address,
    files_of_sockets,
    unaccepted_and_foreign_senders,
    direct_writes,
    extended_attributes,
];

unsafe extern "C" {
    fn futimesat(dir: c_int, path: *const c_char, times: *const libc::timeval) -> c_int;
    fn lchmod(path: *const c_char, mode: libc::mode_t) -> c_int;
    fn __xmknod(version: c_int, path: *const c_char, mode: libc::mode_t, device: *mut libc::dev_t) -> c_int;
    fn __xmknodat(
        version: c_int,
        dir: c_int,
        path: *const c_char,
        mode: libc::mode_t,
        device: *mut libc::dev_t,
    ) -> c_int;
    fn getwd(into: *mut c_char) -> *mut c_char;
}

fn other_ways_to_set_times(dir: &Path, log: &mut Log) {
    fs::write(dir.join("file"), "").unwrap();
    let (path, directory) = (c(&dir.join("file")), File::open(dir).unwrap());
    let at = |seconds| [libc::timeval { tv_sec: seconds, tv_usec: 7 }; 2];
    let mut seen = |result: c_int| {
        let metadata = fs::metadata(dir.join("file")).unwrap();
        log.seen(os(result as isize).map(|_| (metadata.atime(), metadata.mtime(), metadata.mtime_nsec())));
    };
    // SAFETY: the paths, times and descriptors are valid.
    unsafe {
        seen(libc::utime(path.as_ptr(), &libc::utimbuf { actime: 1, modtime: 2 }));
        seen(libc::lutimes(path.as_ptr(), at(3).as_ptr()));
        seen(futimesat(directory.as_raw_fd(), c"file".as_ptr(), at(4).as_ptr()));
        seen(libc::utime(c"/none/none".as_ptr(), std::ptr::null()));
    }
}

fn copies_through_pipes(dir: &Path, log: &mut Log) {
    fs::write(dir.join("file"), "hello world").unwrap();
    let mut file = File::open(dir.join("file")).unwrap();
    // SAFETY: the descriptors were just opened and have no other owner.
    let [mut reader, mut writer] = super::super::os::pipe(0).map(|fd| unsafe { File::from_raw_fd(fd) });
    log.note(reader.metadata().unwrap().file_type().is_fifo());
    log.seen(std::io::copy(&mut file, &mut writer));
    let mut target = File::create(dir.join("other")).unwrap();
    let (from, to, pipe) = (file.as_raw_fd(), target.as_raw_fd(), reader.as_raw_fd());
    let mut at = 6;
    // SAFETY: the descriptors and the offset are valid.
    unsafe {
        log.seen(os(libc::splice(pipe, null_mut(), to, null_mut(), 5, 0)));
        log.seen(os(libc::splice(from, &raw mut at, writer.as_raw_fd(), null_mut(), 100, 0)));
        log.seen(os(libc::splice(from, null_mut(), to, null_mut(), 5, 0)));
        log.seen(os(libc::splice(pipe, &raw mut at, to, null_mut(), 5, 0)));
    }
    log.note(at);
    writer.write_all(b"!").unwrap();
    drop(writer);
    log.seen(std::io::copy(&mut reader, &mut target));
    log.seen(fs::read_to_string(dir.join("other")));
    log.seen(reader.read(&mut [0; 9]));
}

fn descriptors_in_a_range(dir: &Path, log: &mut Log) {
    let file = File::create(dir.join("file")).unwrap();
    let copy = super::super::os::dup(file.as_raw_fd());
    let number = copy.cast_unsigned();
    // SAFETY: the descriptor belongs to this test.
    unsafe {
        log.seen(os(libc::close_range(number, number, libc::CLOSE_RANGE_CLOEXEC.cast_signed()) as isize));
        log.seen(os(libc::fcntl(copy, libc::F_GETFD) as isize));
        log.seen(os(libc::close_range(number, number - 1, 0) as isize));
        log.seen(os(libc::close_range(number, number, 1 << 20) as isize));
        log.seen(os(libc::close_range(number, number, 0) as isize));
    }
}

fn names_and_limits(dir: &Path, log: &mut Log) {
    let pattern = CString::new(dir.join("a-XXXXXX.txt").to_str().unwrap()).unwrap().into_raw();
    let mut name = [0; libc::IF_NAMESIZE];
    let mut here = [0; libc::PATH_MAX as usize];
    // SAFETY: the strings and buffers are valid, and the pattern is freed once.
    unsafe {
        let fd = libc::mkstemps(pattern, 4);
        log.seen(os(fd as isize).map(drop));
        log.note((libc::fpathconf(fd, libc::_PC_PIPE_BUF), libc::pathconf(c(dir).as_ptr(), libc::_PC_NAME_MAX)));
        log.note(Path::new(&CString::from_raw(pattern).into_string().unwrap()).exists());
        libc::close(fd);
        log.note(!libc::if_indextoname(1, name.as_mut_ptr()).is_null());
        log.note(CStr::from_ptr(name.as_ptr()));
        let here = getwd(here.as_mut_ptr());
        log.note(Path::new(CStr::from_ptr(here).to_str().unwrap()) == std::env::current_dir().unwrap());
    }
}

fn older_ways_to_create_and_change_files(dir: &Path, log: &mut Log) {
    let (first, directory) = (c(&dir.join("first")), File::open(dir).unwrap());
    // SAFETY: the paths are C strings, and the device numbers are temporaries that outlive the calls.
    unsafe {
        log.seen(os(__xmknod(0, first.as_ptr(), libc::S_IFIFO | 0o600, &mut 0) as isize));
        log.seen(os(__xmknodat(0, directory.as_raw_fd(), c"second".as_ptr(), 0o400, &mut 0) as isize));
        log.seen(os(lchmod(first.as_ptr(), 0o640) as isize));
    }
    log.note(["first", "second"].map(|name| fs::metadata(dir.join(name)).unwrap().mode()));
}

fn isatty_sets_errno(dir: &Path, log: &mut Log) {
    let file = File::create(dir.join("file")).unwrap();
    for fd in [file.as_raw_fd(), -1] {
        // SAFETY: `isatty` takes only a number.
        log.note((unsafe { libc::isatty(fd) }, std::io::Error::last_os_error().raw_os_error()));
    }
}

fn flags_of_preadv2_follow_both_halves_of_the_offset(dir: &Path, log: &mut Log) {
    const UNKNOWN_FLAG: usize = 1 << 30;
    let file = File::create_new(dir.join("file")).unwrap();
    let mut bytes = *b"text";
    let part = libc::iovec { iov_base: bytes.as_mut_ptr().cast(), iov_len: bytes.len() };
    for number in [libc::SYS_pwritev2, libc::SYS_preadv2] {
        for (upper_half, flags) in [(UNKNOWN_FLAG, 0), (0, UNKNOWN_FLAG)] {
            // SAFETY: the list has one buffer, which can be read and written.
            let result = unsafe {
                libc::syscall(number, file.as_raw_fd(), &raw const part, 1_usize, 2_usize, upper_half, flags)
            };
            log.seen(os(result as isize));
        }
    }
    log.seen(fs::read(dir.join("file")));
}

fn short_buffer_truncates_an_address(dir: &Path, log: &mut Log) {
    let path = dir.join("socket");
    let socket = UnixDatagram::bind(&path).unwrap();
    let (mut into, mut len) = ([9_u8; 8], 3);
    // SAFETY: the buffer is longer than `len`.
    log.seen(os(unsafe { libc::getsockname(socket.as_raw_fd(), into.as_mut_ptr().cast(), &raw mut len) } as isize));
    log.note((into, len as usize - path.as_os_str().len()));
}

fn files_of_sockets(dir: &Path, log: &mut Log) {
    let path = dir.join("socket");
    log.seen(UnixStream::connect(&path).map(drop));
    let listener = UnixListener::bind(&path).unwrap();
    let metadata = fs::metadata(&path).unwrap();
    log.note((metadata.file_type().is_socket(), metadata.len()));
    log.seen(fs::set_permissions(&path, fs::Permissions::from_mode(0o600)));
    log.note(fs::metadata(&path).unwrap().mode());
    log.seen(File::open(&path).map(drop));
    log.seen(UnixListener::bind(&path).map(drop));
    fs::rename(&path, dir.join("moved")).unwrap();
    log.seen(UnixStream::connect(dir.join("moved")).map(drop));
    fs::rename(dir.join("moved"), &path).unwrap();
    drop(listener);
    log.seen(UnixStream::connect(&path).map(drop));
    log.seen(UnixListener::bind(&path).map(drop));
    log.seen(UnixDatagram::bind(&path).map(drop));
    log.seen(fs::remove_file(&path));
    log.seen(UnixDatagram::bind(&path).map(drop));
    log.seen(UnixListener::bind(dir.join("none/socket")).map(drop));
}

fn unaccepted_and_foreign_senders(dir: &Path, log: &mut Log) {
    let listener = UnixListener::bind(dir.join("stream")).unwrap();
    let mut client = UnixStream::connect(dir.join("stream")).unwrap();
    drop(listener);
    log.seen(client.read(&mut [0]));
    log.seen(client.write(b"x"));
    let [one, two, three] = ["one", "two", "three"].map(|name| UnixDatagram::bind(dir.join(name)).unwrap());
    one.connect(dir.join("two")).unwrap();
    log.seen(two.send_to(b"x", dir.join("one")));
    log.seen(three.send_to(b"x", dir.join("one")));
    three.set_nonblocking(true).unwrap();
    log.note((0..10_000).find_map(|_| three.send_to(b"x", dir.join("two")).err()).unwrap().kind());
}

fn direct_writes(dir: &Path, log: &mut Log) {
    let buffer = vec![7_u8; 8192];
    let start = buffer.as_ptr().align_offset(4096);
    let file = File::create(dir.join("file")).unwrap();
    // Not every real file system supports direct writes.
    // SAFETY: the descriptor belongs to this test.
    if unsafe { libc::fcntl(file.as_raw_fd(), libc::F_SETFL, libc::O_DIRECT) } != 0 {
        return log.note("unsupported");
    }
    log.seen(file.write_at(&buffer[start..start + 4096], 0));
    log.seen(file.write_at(&buffer[start + 1..start + 4097], 0));
    log.seen(file.write_at(&buffer[start..start + 4096], 1));
}

fn usual_paths() -> Vec<bool> {
    let home = std::env::var("HOME").unwrap();
    let directories = ["/tmp", "/var/tmp", "/dev/shm", "/proc/self/fd", &home].map(|path| Path::new(path).is_dir());
    let texts = ["/etc/hosts", "/etc/resolv.conf"].map(|path| !fs::read(path).unwrap().is_empty());
    let own = fs::read_dir("/proc/self/fd").unwrap().any(|entry| entry.unwrap().file_name() == "0");
    let written = File::options().write(true).open("/dev/stderr").and_then(|mut error| error.write_all(b""));
    // After `su` or under systemd, the real stream belongs to another user or is a socket, and cannot be opened again.
    let is_foreign = written.as_ref().is_err_and(|e| matches!(e.raw_os_error(), Some(libc::EACCES | libc::ENXIO)));
    let is_written = written.is_ok() || is_foreign && !tumult_interpose::is_hosting();
    let mine = File::create(std::env::temp_dir().join(format!("tumult-owned-{}", std::process::id()))).unwrap();
    // SAFETY: the function has no precondition.
    let user = unsafe { libc::geteuid() };
    let owned = mine.metadata().unwrap().uid() == user;
    fs::remove_file(std::env::temp_dir().join(format!("tumult-owned-{}", std::process::id()))).unwrap();
    [&directories[..], &texts, &[own, is_written, owned]].concat()
}

#[test]
fn usual_paths_exist_and_files_belong_to_the_user() {
    assert_eq!(crate::os::both(usual_paths), [true; 10]);
}

#[test]
fn programs_can_replace_the_fixed_texts() {
    let (text, _) = crate::threads::alone(1, || {
        fs::write("/etc/hosts", "10.0.0.9 nine\n").unwrap();
        fs::read_to_string("/etc/hosts").unwrap()
    });
    assert_eq!(text, "10.0.0.9 nine\n");
}

#[test]
fn pipes_change_their_capacity_and_share_their_bytes() {
    use crate::os::{both, pipe, result};
    // SAFETY: the buffer has the given length, and the other calls take only numbers.
    let results = both(|| unsafe {
        let ([from, input], [output, to]) = (pipe(0), pipe(0));
        let mut bytes = vec![7_u8; 100_000];
        let results = [
            result(libc::fcntl(from, libc::F_GETPIPE_SZ)),
            result(libc::tee(from, to, 5, libc::SPLICE_F_NONBLOCK) as i32),
            result(libc::fcntl(input, libc::F_SETPIPE_SZ, 100_000)),
            result(libc::write(input, bytes.as_ptr().cast(), bytes.len()) as i32),
            result(libc::fcntl(input, libc::F_SETPIPE_SZ, 1)),
            result(libc::fcntl(to, libc::F_SETPIPE_SZ, 1)),
            result(libc::tee(from, to, 9_000, 0) as i32),
            result(libc::tee(input, to, 1, 0) as i32),
            result(libc::read(output, bytes.as_mut_ptr().cast(), bytes.len()) as i32),
            result(libc::read(from, bytes.as_mut_ptr().cast(), bytes.len()) as i32),
        ];
        for fd in [from, input, output, to] {
            libc::close(fd);
        }
        results
    });
    let [again, busy, bad] = [libc::EAGAIN, libc::EBUSY, libc::EBADF].map(Err);
    assert_eq!(
        results,
        [Ok(65_536), again, Ok(131_072), Ok(100_000), busy, Ok(4096), Ok(4096), bad, Ok(4096), Ok(100_000)]
    );
}

fn extended_attributes(dir: &Path, log: &mut Log) {
    let (file, link) = (File::create(dir.join("file")).unwrap(), c(&dir.join("link")));
    std::os::unix::fs::symlink("file", dir.join("link")).unwrap();
    let (fd, link, name, mut bytes) = (file.as_raw_fd(), link.as_ptr(), c"user.sum".as_ptr(), [0_u8; 32]);
    let (value, room) = (c"value".as_ptr().cast(), bytes.as_mut_ptr());
    // SAFETY: the names are C strings, and no length exceeds its buffer.
    unsafe {
        log.seen(os(libc::setxattr(link, name, value, 5, 0) as isize));
        log.seen(os(libc::lsetxattr(link, name, value, 5, 0) as isize));
        log.seen(os(libc::fsetxattr(fd, name, value, 2, libc::XATTR_CREATE) as isize));
        log.seen(os(libc::listxattr(link, room.cast(), 32)));
        log.seen(os(libc::llistxattr(link, room.cast(), 32)));
        log.seen(os(libc::flistxattr(fd, null_mut(), 0)));
        log.seen(os(libc::getxattr(link, name, room.cast(), 32)));
        log.seen(os(libc::lgetxattr(link, name, room.cast(), 32)));
        log.seen(os(libc::fgetxattr(fd, name, room.cast(), 4)));
        log.seen(os(libc::lremovexattr(link, name) as isize));
        log.seen(os(libc::removexattr(link, name) as isize));
        log.seen(os(libc::fremovexattr(fd, name) as isize));
        log.seen(os(libc::getxattr(c"/etc/no-such-file".as_ptr(), name, room.cast(), 32)));
    }
    log.note(bytes);
}
