//! Symbolic links.

use std::ffi::{CStr, c_int};
use std::fs::{self, File};
use std::os::fd::{AsRawFd, FromRawFd};
use std::os::unix::fs::{FileTypeExt, MetadataExt, PermissionsExt, symlink};
use std::os::unix::net::{UnixListener, UnixStream};
use std::path::{Path, PathBuf};
use std::{io, thread};

use libc::{AT_SYMLINK_NOFOLLOW, O_CREAT, O_DIRECTORY, O_EXCL, O_NOFOLLOW, O_PATH, O_TRUNC, O_WRONLY};
use tumult_sim::process::program;
use tumult_sim::{Sim, disk};

use super::arms::{Log, c, cases, os};
use super::crash::{after_kill, after_power_loss};
use crate::threads::alone;

cases![
    lookups_through_links,
    opening_links,
    changes_of_names,
    attributes_of_links,
    at_most_forty_links,
    links_by_number,
    links_that_leave_the_disk,
    sockets_behind_links,
];

/// Paths that lead to, through and beyond the links of [`furnish`].
const PATHS: &str = "to-file to-file/ to-dir to-dir/ to-dir/. to-dir/inner to-dir/../up to-dir/back to-dir/new absolute \
                     chain dangling dangling/ dangling/x loop loop/x slash file file/ new new/";

fn furnish(dir: &Path) {
    fs::create_dir_all(dir.join("a/b")).unwrap();
    for file in ["file", "a/up", "a/b/inner"] {
        fs::write(dir.join(file), file).unwrap();
    }
    let links = "to-file>file to-dir>a/b a/b/back>../../file chain>to-file dangling>none loop>loop slash>file/";
    for (name, target) in links.split(' ').filter_map(|link| link.split_once('>')) {
        symlink(target, dir.join(name)).unwrap();
    }
    symlink(dir.join("file"), dir.join("absolute")).unwrap();
}

/// Returns the type of a file, and the length unless it differs between file systems.
fn kind(seen: &fs::Metadata) -> (u32, Option<u64>) {
    (seen.mode() & libc::S_IFMT, seen.is_file().then_some(seen.len()))
}

/// Calls `f` for each of [`PATHS`] in a new directory, and logs its result and the names afterwards.
fn each_path<T: std::fmt::Debug>(dir: &Path, log: &mut Log, f: impl Fn(&Path, &Path) -> io::Result<T>) {
    let dir = dir.join("each");
    for path in PATHS.split(' ') {
        furnish(&dir);
        let result = f(&dir, &dir.join(path)).map_err(|error| error.raw_os_error());
        let entries = ["", "a/b"].into_iter().flat_map(|below| fs::read_dir(dir.join(below))).flatten();
        let entry = |entry: fs::DirEntry| (entry.file_name(), entry.file_type().unwrap().is_symlink());
        let mut names: Vec<_> = entries.map(|found| entry(found.unwrap())).collect();
        names.sort();
        log.note((path, result, names));
        fs::remove_dir_all(&dir).unwrap();
    }
}

fn lookups_through_links(dir: &Path, log: &mut Log) {
    furnish(dir);
    for name in PATHS.split(' ') {
        let path = dir.join(name);
        log.note(name);
        log.seen(fs::metadata(&path).map(|seen| kind(&seen)));
        log.seen(fs::symlink_metadata(&path).map(|seen| kind(&seen)));
        log.seen(fs::read_link(&path));
        log.seen(fs::canonicalize(&path));
        log.seen(fs::read_to_string(&path));
        log.seen(fs::read_dir(&path).map(Iterator::count));
        // SAFETY: the path ends with a zero.
        log.seen(os(unsafe { libc::access(c(&path).as_ptr(), libc::F_OK) } as isize));
    }
    let link = fs::symlink_metadata(dir.join("to-dir")).unwrap();
    log.note((link.len(), link.mode(), link.nlink()));
    log.seen(symlink("", dir.join("empty")));
}

fn open(path: &Path, flags: c_int) -> io::Result<File> {
    // SAFETY: the path ends with a zero, and the descriptor is new.
    unsafe { os(libc::open(c(path).as_ptr(), flags, 0o600) as isize).map(|fd| File::from_raw_fd(fd as c_int)) }
}

fn opening_links(dir: &Path, log: &mut Log) {
    let creates = O_CREAT | O_WRONLY;
    let without_following = [0, O_PATH, O_DIRECTORY, O_WRONLY | O_TRUNC, creates].map(|flags| flags | O_NOFOLLOW);
    for flags in without_following.into_iter().chain([creates, creates | O_EXCL]) {
        each_path(dir, log, |_, path| open(path, flags).map(|file| kind(&file.metadata().unwrap())));
    }
    furnish(dir);
    let (link, mut target) = (open(&dir.join("chain"), O_PATH | O_NOFOLLOW).unwrap(), [0_u8; 5]);
    // SAFETY: the buffer has this length.
    log.seen(os(unsafe { libc::readlinkat(link.as_raw_fd(), c"".as_ptr(), target.as_mut_ptr().cast(), 5) }));
    log.note(target);
}

fn changes_of_names(dir: &Path, log: &mut Log) {
    each_path(dir, log, |_, path| fs::remove_file(path));
    each_path(dir, log, |_, path| fs::remove_dir(path));
    each_path(dir, log, |_, path| fs::create_dir(path));
    each_path(dir, log, |_, path| symlink("x", path));
    each_path(dir, log, |dir, path| fs::rename(path, dir.join("moved")));
    each_path(dir, log, |dir, path| fs::rename(dir.join("a/up"), path));
    each_path(dir, log, |dir, path| fs::hard_link(path, dir.join("linked")));
    each_path(dir, log, |dir, path| {
        let (from, to, here) = (c(path), c(&dir.join("linked")), libc::AT_FDCWD);
        // SAFETY: the paths end with a zero.
        os(unsafe { libc::linkat(here, from.as_ptr(), here, to.as_ptr(), libc::AT_SYMLINK_FOLLOW) } as isize)
    });
}

fn attributes_of_links(dir: &Path, log: &mut Log) {
    furnish(dir);
    let (path, dangling) = (dir.join("to-file"), c(&dir.join("dangling")));
    let at = |tv_sec| [libc::timespec { tv_sec, tv_nsec: 0 }; 2];
    fs::set_permissions(&path, fs::Permissions::from_mode(0o640)).unwrap();
    // SAFETY: the paths end with a zero, and the arrays have two times.
    let results = unsafe {
        [
            libc::truncate(c(&path).as_ptr(), 2),
            libc::utimensat(libc::AT_FDCWD, c(&path).as_ptr(), at(100).as_ptr(), 0),
            libc::utimensat(libc::AT_FDCWD, c(&path).as_ptr(), at(200).as_ptr(), AT_SYMLINK_NOFOLLOW),
            libc::fchmodat(libc::AT_FDCWD, c(&path).as_ptr(), 0o600, AT_SYMLINK_NOFOLLOW),
            libc::chown(dangling.as_ptr(), u32::MAX, u32::MAX),
            libc::lchown(dangling.as_ptr(), u32::MAX, u32::MAX),
            libc::faccessat(libc::AT_FDCWD, dangling.as_ptr(), libc::F_OK, AT_SYMLINK_NOFOLLOW),
        ]
    };
    log.note(results);
    log.note(
        [fs::metadata(&path), fs::symlink_metadata(&path)]
            .map(|it| it.map(|it| (it.mode(), it.mtime(), it.len())).ok()),
    );
}

fn at_most_forty_links(dir: &Path, log: &mut Log) {
    fs::write(dir.join("0"), "end").unwrap();
    (1..=41).for_each(|n| symlink((n - 1).to_string(), dir.join(n.to_string())).unwrap());
    log.seen(fs::read_to_string(dir.join("40")));
    log.seen(fs::read_to_string(dir.join("41")));
    symlink("x".repeat(300), dir.join("long")).unwrap();
    log.seen(fs::write(dir.join("long"), ""));
}

fn links_by_number(dir: &Path, log: &mut Log) {
    let (directory, mut target) = (File::open(dir).unwrap(), [0_u8; 8]);
    let (fd, into, name) = (directory.as_raw_fd(), target.as_mut_ptr(), CStr::as_ptr);
    // SAFETY: the paths end with a zero, and the buffer has eight bytes.
    unsafe {
        log.note(libc::syscall(libc::SYS_symlinkat, name(c"pipe"), fd, name(c"link")));
        log.note(libc::syscall(libc::SYS_mknodat, fd, name(c"pipe"), libc::S_IFIFO | 0o600, 0));
        log.note(libc::syscall(libc::SYS_readlinkat, fd, name(c"link"), into, 8));
        log.note(libc::syscall(libc::SYS_fchownat, fd, name(c"link"), -1, -1, AT_SYMLINK_NOFOLLOW));
        #[cfg(target_arch = "x86_64")]
        {
            let other = c(&dir.join("other"));
            log.note(libc::syscall(libc::SYS_symlink, name(c"none"), other.as_ptr()));
            log.note(libc::syscall(libc::SYS_readlink, other.as_ptr(), into.add(4), 4));
            log.note(libc::syscall(libc::SYS_lchown, other.as_ptr(), -1, -1));
            log.note(libc::syscall(libc::SYS_mknod, other.as_ptr(), libc::S_IFIFO, 0));
        }
    }
    log.note((target, fs::metadata(dir.join("link")).unwrap().file_type().is_fifo()));
}

fn links_that_leave_the_disk(dir: &Path, log: &mut Log) {
    let directory = File::open(dir).unwrap();
    symlink("/dev/null", dir.join("null")).unwrap();
    symlink(format!("/proc/self/fd/{}", directory.as_raw_fd()), dir.join("own")).unwrap();
    log.seen(fs::write(dir.join("own/null"), "lost"));
    log.seen(fs::read(dir.join("null")));
    log.seen(fs::canonicalize(dir.join("own/own/null")));
    log.seen(fs::read_link("/dev/stdin"));
    log.seen(fs::remove_file(dir.join("null")));
}

fn sockets_behind_links(dir: &Path, log: &mut Log) {
    symlink("socket", dir.join("link")).unwrap();
    log.seen(UnixListener::bind(dir.join("link")).map(drop));
    let _listener = UnixListener::bind(dir.join("socket")).unwrap();
    log.seen(UnixStream::connect(dir.join("link")).map(drop));
}

/// Replaces the link `/tmp/current` in one step.
fn switch_to(target: &str) {
    symlink(target, "/tmp/next").unwrap();
    fs::rename("/tmp/next", "/tmp/current").unwrap();
}

#[test]
fn link_is_durable_when_its_directory_is_synced() {
    let sync = || File::open("/tmp").unwrap().sync_all().unwrap();
    let current = || fs::read_link("/tmp/current").ok();
    let switch = move |syncs: bool| {
        switch_to("old");
        sync();
        switch_to("new");
        syncs.then(sync);
    };
    assert_eq!(after_power_loss(|| switch_to("old"), current), None);
    assert_eq!(after_power_loss(move || switch(false), current), Some("old".into()));
    assert_eq!(after_power_loss(move || switch(true), current), Some("new".into()));
    assert_eq!(after_kill(move || switch(false), current), Some("new".into()));
}

#[test]
fn file_that_becomes_a_link_can_always_be_opened() {
    for seed in 0..20 {
        alone(seed, || {
            ["/tmp/current", "/tmp/new"].map(|path| fs::write(path, "text").unwrap());
            let reader = thread::spawn(|| (0..20).for_each(|_| drop(File::open("/tmp/current").unwrap())));
            switch_to("new");
            reader.join().unwrap();
        });
    }
}

#[test]
fn snapshot_keeps_links_and_native_functions_follow_them() {
    let mut sim = Sim::new(1);
    let main = || {
        furnish(Path::new("/d"));
        tokio::runtime::Builder::new_current_thread().build().unwrap().block_on(async {
            let snapshot = disk::snapshot().await.unwrap();
            fs::remove_dir_all("/d").unwrap();
            disk::restore(&snapshot).await.unwrap();
            let entries = disk::read_dir("/d").await.unwrap();
            let links = entries.iter().filter(|entry| entry.metadata().is_symlink()).count();
            let text = disk::read_to_string("/d/to-dir/back").await.unwrap();
            (snapshot.files().count(), links, text, disk::canonicalize("/d/to-dir/../up").await.unwrap())
        })
    };
    let main = sim.client("main", program(main));
    assert_eq!(sim.run().output(main), Some(&(3_usize, 7_usize, "file".to_owned(), PathBuf::from("/d/a/up"))));
}
