//! Named pipes.

use std::ffi::c_int;
use std::fs::{self, File};
use std::io::{self, Read, Seek, Write};
use std::os::fd::AsRawFd;
use std::os::unix::fs::{FileTypeExt, MetadataExt, OpenOptionsExt};
use std::path::{Path, PathBuf};
use std::thread;
use std::time::{Duration, Instant};

use libc::{O_NONBLOCK, O_RDONLY, O_RDWR, O_WRONLY};
use tumult_sim::Sim;
use tumult_sim::process::program;

use super::arms::{Log, c, cases, os};
use super::crash::{after_kill, after_power_loss};
use crate::threads::alone;

cases![kinds_of_nodes, opening_without_waiting, bytes_stay_while_the_pipe_is_open, opening_waits_for_a_partner];

fn fifo(dir: &Path) -> PathBuf {
    let path = dir.join("fifo");
    // SAFETY: the path ends with a zero.
    os(unsafe { libc::mkfifo(c(&path).as_ptr(), 0o600) } as isize).unwrap();
    path
}

fn open(path: &Path, flags: c_int) -> io::Result<File> {
    let access = flags & libc::O_ACCMODE;
    File::options().read(access != O_WRONLY).write(access != O_RDONLY).custom_flags(flags).open(path)
}

fn read(mut file: &File) -> io::Result<Vec<u8>> {
    let mut bytes = [0; 16];
    file.read(&mut bytes).map(|n| bytes[..n].to_vec())
}

fn events(file: &File) -> i16 {
    let mut asked = libc::pollfd { fd: file.as_raw_fd(), events: libc::POLLIN | libc::POLLOUT, revents: 0 };
    // SAFETY: there is one entry.
    unsafe { libc::poll(&raw mut asked, 1, 0) };
    asked.revents
}

fn kinds_of_nodes(dir: &Path, log: &mut Log) {
    let (path, directory) = (fifo(dir), File::open(dir).unwrap());
    let fd = directory.as_raw_fd();
    // SAFETY: the paths end with a zero.
    unsafe {
        log.seen(os(libc::mkfifoat(fd, c"other".as_ptr(), 0o600) as isize));
        for (name, kind) in [(c"plain", 0), (c"socket", libc::S_IFSOCK), (c"fifo", 0), (c"x", libc::S_IFLNK)] {
            log.seen(os(libc::mknodat(fd, name.as_ptr(), kind | 0o600, 0) as isize));
        }
        log.seen(os(libc::truncate(c(&path).as_ptr(), 0) as isize));
    }
    let describe =
        |it: fs::DirEntry| (it.file_name(), it.file_type().unwrap().is_fifo(), it.metadata().unwrap().mode());
    let mut entries: Vec<_> = fs::read_dir(dir).unwrap().map(|entry| describe(entry.unwrap())).collect();
    entries.sort();
    log.note(entries);
    let mut both = open(&path, O_RDWR | libc::O_TRUNC).unwrap();
    log.note(both.metadata().unwrap().ino() == fs::metadata(&path).unwrap().ino());
    log.seen(fs::read_link(format!("/proc/self/fd/{}", both.as_raw_fd())));
    log.seen(both.stream_position());
    log.seen(both.sync_all());
    log.seen(open(&path, libc::O_DIRECTORY).map(drop));
    log.seen(open(&path, libc::O_PATH).map(drop));
}

/// Closes no descriptor whose end it observes: a child process of another test could hold a copy for a moment.
fn opening_without_waiting(dir: &Path, log: &mut Log) {
    let path = fifo(dir);
    log.seen(open(&path, O_WRONLY | O_NONBLOCK).map(drop));
    let reader = open(&path, O_RDONLY | O_NONBLOCK).unwrap();
    log.note((events(&reader), read(&reader).ok()));
    let mut writer = open(&path, O_WRONLY | O_NONBLOCK).unwrap();
    log.seen(read(&reader));
    log.seen(read(&writer));
    log.seen(writer.write(b"text"));
    log.note((events(&reader), events(&writer), read(&reader).ok()));
    log.seen(writer.write(&vec![0; 100_000]));
    log.seen(writer.write(b"x"));
}

fn bytes_stay_while_the_pipe_is_open(dir: &Path, log: &mut Log) {
    let path = fifo(dir);
    let mut both = open(&path, O_RDWR).unwrap();
    both.write_all(b"one").unwrap();
    open(&path, O_WRONLY).unwrap().write_all(b"two").unwrap();
    fs::rename(&path, dir.join("moved")).unwrap();
    log.note(events(&both));
    log.seen(read(&open(&dir.join("moved"), O_RDONLY).unwrap()));
    both.write_all(b"three").unwrap();
    fs::remove_file(dir.join("moved")).unwrap();
    log.seen(read(&open(&fifo(dir), O_RDWR | O_NONBLOCK).unwrap()));
    log.seen(read(&both));
}

fn opening_waits_for_a_partner(dir: &Path, log: &mut Log) {
    let path = fifo(dir);
    thread::scope(|scope| {
        scope.spawn(|| fs::write(&path, vec![7; 200_000]).unwrap());
        log.note(fs::read(&path).unwrap() == vec![7; 200_000]);
    });
}

#[test]
fn reader_and_writer_wait_for_each_other() {
    for (first, second) in [(O_RDONLY, O_WRONLY), (O_WRONLY, O_RDONLY)] {
        let (waited, _) = alone(1, move || {
            let (path, begun) = (fifo(Path::new("/tmp")), Instant::now());
            thread::spawn(move || {
                thread::sleep(Duration::from_secs(5));
                open(Path::new("/tmp/fifo"), second | O_NONBLOCK).unwrap();
            });
            open(&path, first).unwrap();
            begun.elapsed().as_secs()
        });
        assert_eq!(waited, 5);
    }
}

#[test]
fn closed_ends_are_reported_and_the_last_one_discards_the_bytes() {
    alone(1, || {
        let path = fifo(Path::new("/tmp"));
        let reader = open(&path, O_RDONLY | O_NONBLOCK).unwrap();
        drop(open(&path, O_WRONLY).unwrap());
        assert_eq!((events(&reader), read(&reader).unwrap()), (libc::POLLHUP, vec![]));
        assert_eq!(events(&open(&path, O_RDONLY | O_NONBLOCK).unwrap()), 0, "this reader has seen no writer");
        let mut writer = open(&path, O_WRONLY).unwrap();
        writer.write_all(b"kept").unwrap();
        drop(reader);
        assert_eq!(events(&writer), libc::POLLOUT | libc::POLLERR);
        assert_eq!(writer.write(b"x").unwrap_err().kind(), io::ErrorKind::BrokenPipe);
        let reader = open(&path, O_RDONLY).unwrap();
        assert_eq!(read(&reader).unwrap(), b"kept");
        writer.write_all(b"lost").unwrap();
        drop((reader, writer));
        assert_eq!(read(&open(&path, O_RDWR | O_NONBLOCK).unwrap()).unwrap_err().kind(), io::ErrorKind::WouldBlock);
    });
}

#[test]
fn name_survives_as_that_of_a_file_and_the_bytes_never_do() {
    let write = |syncs: bool| {
        let mut both = open(&fifo(Path::new("/tmp")), O_RDWR).unwrap();
        both.write_all(b"lost").unwrap();
        std::mem::forget(both);
        syncs.then(|| File::open("/tmp").unwrap().sync_all().unwrap());
    };
    let then = || open(Path::new("/tmp/fifo"), O_RDWR | O_NONBLOCK).and_then(|it| read(&it)).unwrap_err().kind();
    assert_eq!(after_power_loss(move || write(false), then), io::ErrorKind::NotFound);
    assert_eq!(after_power_loss(move || write(true), then), io::ErrorKind::WouldBlock);
    assert_eq!(after_kill(move || write(false), then), io::ErrorKind::WouldBlock);
}

#[test]
fn open_without_a_partner_and_a_c_stream_fail_the_run() {
    let failure = |main: fn(&Path)| {
        let mut sim = Sim::new(1);
        sim.client("main", program(move || main(&fifo(Path::new("/tmp")))));
        sim.try_run().unwrap_err().to_string()
    };
    assert!(failure(|path| drop(File::open(path))).contains("a writer of a named pipe (open)"));
    // SAFETY: both strings end with a zero.
    assert!(failure(|path| _ = unsafe { libc::fopen(c(path).as_ptr(), c"r".as_ptr()) }).contains("`fopen` of a named"));
}
