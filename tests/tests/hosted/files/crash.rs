//! Files of an unmodified program after a kill and after a power loss.

use std::fmt::Debug;
use std::fs::{self, File};
use std::io::Write;
use std::os::unix::fs::FileExt;
use std::path::Path;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::Duration;

use tumult_sim::disk::DiskConfig;
use tumult_sim::fault::Fault;
use tumult_sim::process::program;
use tumult_sim::{Process, Sim};

use super::maps::{map, open, try_map};

/// Runs `first`, injects the fault, and returns the output of `then` in the next incarnation. `survival` is the
/// probability that unsynced data survives a power loss.
fn second_incarnation<T: Clone + Debug + 'static>(
    fault: impl Fn(Process) -> Fault,
    survival: f64,
    first: impl Fn() + 'static,
    then: impl Fn() -> T + 'static,
) -> T {
    let incarnations = Arc::new(AtomicU32::new(0));
    let mut sim = Sim::new(1);
    let process = sim.client("main", {
        program(move || {
            if incarnations.fetch_add(1, Ordering::Relaxed) == 0 {
                first();
                thread::sleep(Duration::from_secs(1000));
            }
            then()
        })
    });
    sim.disk(process, DiskConfig::default().survival(survival));
    sim.fault(fault(process).lasting(Duration::from_millis(100)).at(Duration::from_secs(1)));
    sim.run().output::<T>(process).expect("the process has finished").clone()
}

pub(super) fn after_power_loss<T: Clone + Debug + 'static>(
    first: impl Fn() + 'static,
    then: impl Fn() -> T + 'static,
) -> T {
    second_incarnation(Fault::power_loss, 0.0, first, then)
}

pub(super) fn after_kill<T: Clone + Debug + 'static>(first: impl Fn() + 'static, then: impl Fn() -> T + 'static) -> T {
    second_incarnation(Fault::kill, 0.0, first, then)
}

fn content() -> Option<String> {
    fs::read_to_string("/data/file").ok()
}

/// Creates a file with durable content and a durable name.
fn durable(text: &str) -> File {
    fs::create_dir("/data").unwrap();
    File::open("/").unwrap().sync_all().unwrap();
    let mut file = open(Path::new("/data/file"));
    file.write_all(text.as_bytes()).unwrap();
    file.sync_all().unwrap();
    File::open("/data").unwrap().sync_all().unwrap();
    file
}

#[test]
fn kill_keeps_unsynced_writes() {
    let found = after_kill(
        || {
            fs::create_dir("/data").unwrap();
            fs::write("/data/file", "hello").unwrap();
        },
        content,
    );
    assert_eq!(found.as_deref(), Some("hello"));
}

#[test]
fn power_loss_keeps_only_synced_writes() {
    let write = |sync: bool| {
        after_power_loss(
            move || {
                let file = durable("old");
                file.write_at(b"new", 0).unwrap();
                if sync {
                    file.sync_data().unwrap();
                }
            },
            content,
        )
    };
    assert_eq!(write(false).as_deref(), Some("old"));
    assert_eq!(write(true).as_deref(), Some("new"));
}

#[test]
fn new_file_is_lost_without_a_directory_sync() {
    let make = |sync: bool| {
        after_power_loss(
            move || {
                durable("x");
                let mut file = File::create("/data/other").unwrap();
                file.write_all(b"y").unwrap();
                file.sync_all().unwrap();
                if sync {
                    File::open("/data").unwrap().sync_all().unwrap();
                }
            },
            || fs::read_to_string("/data/other").ok(),
        )
    };
    assert_eq!(make(false), None);
    assert_eq!(make(true).as_deref(), Some("y"));
}

#[test]
fn rename_is_lost_without_a_directory_sync() {
    let replace = |sync: bool| {
        after_power_loss(
            move || {
                durable("old");
                let mut file = File::create("/data/new").unwrap();
                file.write_all(b"new").unwrap();
                file.sync_all().unwrap();
                fs::rename("/data/new", "/data/file").unwrap();
                if sync {
                    File::open("/data").unwrap().sync_all().unwrap();
                }
            },
            content,
        )
    };
    assert_eq!(replace(false).as_deref(), Some("old"));
    assert_eq!(replace(true).as_deref(), Some("new"));
}

#[test]
fn power_loss_tears_a_long_write_at_sector_boundaries() {
    let found = second_incarnation(
        Fault::power_loss,
        0.5,
        || {
            durable(&"a".repeat(100 * 512)).write_at(&vec![b'b'; 100 * 512], 0).unwrap();
        },
        content,
    );
    let found = found.unwrap().into_bytes();
    let sectors: Vec<_> = found.chunks(512).map(|sector| sector[0]).collect();
    assert!(found.chunks(512).all(|sector| sector.iter().all(|byte| *byte == sector[0])));
    assert!(sectors.contains(&b'a') || sectors.contains(&b'b'));
}

#[test]
fn o_dsync_write_survives_a_power_loss() {
    use std::os::unix::fs::OpenOptionsExt;
    let found = after_power_loss(
        || {
            durable("old");
            let options = fs::OpenOptions::new().write(true).custom_flags(libc::O_DSYNC).open("/data/file");
            options.unwrap().write_all(b"new").unwrap();
        },
        content,
    );
    assert_eq!(found.as_deref(), Some("new"));
}

#[test]
fn sync_makes_all_files_durable() {
    let found = after_power_loss(
        || {
            fs::create_dir("/data").unwrap();
            fs::write("/data/file", "hello").unwrap();
            // SAFETY: the function has no precondition.
            unsafe { libc::sync() };
        },
        content,
    );
    assert_eq!(found.as_deref(), Some("hello"));
}

#[test]
fn kill_keeps_writes_to_a_mapped_file() {
    let found = after_kill(
        || {
            let file = durable("hello");
            let memory = map(&file, 5, libc::MAP_SHARED, 0);
            memory[0] = b'j';
        },
        content,
    );
    assert_eq!(found.as_deref(), Some("jello"));
}

#[test]
fn program_end_keeps_writes_to_a_mapped_file() {
    let mut sim = Sim::new(1);
    let process = sim.client(
        "main",
        program(|| {
            if let Some(found) = content() {
                return found;
            }
            let memory = map(&durable("hello"), 5, libc::MAP_SHARED, 0);
            memory[0] = b'j';
            String::new()
        }),
    );
    sim.fault(Fault::restart(process).at(Duration::from_secs(1)));
    let other = sim.client("other", program(|| thread::sleep(Duration::from_secs(3))));
    let report = sim.run();
    assert_eq!(report.output::<String>(process).map(String::as_str), Some("jello"));
    assert!(report.output::<()>(other).is_some());
}

#[test]
fn power_loss_keeps_only_synced_writes_to_a_mapped_file() {
    let store = |sync: bool| {
        after_power_loss(
            move || {
                let file = durable("hello");
                let memory = map(&file, 5, libc::MAP_SHARED, 0);
                memory[0] = b'j';
                if sync {
                    // SAFETY: the memory is mapped.
                    assert_eq!(unsafe { libc::msync(memory.as_mut_ptr().cast(), 5, libc::MS_SYNC) }, 0);
                }
            },
            content,
        )
    };
    assert_eq!(store(false).as_deref(), Some("hello"));
    assert_eq!(store(true).as_deref(), Some("jello"));
}

#[test]
fn msync_makes_only_its_own_pages_durable() {
    let kept = after_power_loss(
        || {
            let file = durable(&"-".repeat(8192));
            let memory = map(&file, 8192, libc::MAP_SHARED, 0);
            (memory[0], memory[4096]) = (b'a', b'b');
            // SAFETY: the memory is mapped.
            assert_eq!(unsafe { libc::msync(memory[4096..].as_mut_ptr().cast(), 1, libc::MS_SYNC) }, 0);
        },
        || fs::read("/data/file").map(|bytes| [bytes[0], bytes[4096]]).ok(),
    );
    assert_eq!(kept, Some(*b"-b"));
}

#[test]
fn msync_syncs_only_a_file_that_is_open_for_writing() {
    let kept = |is_writable: bool| {
        let sync = move || {
            durable("hello").write_all_at(b"j", 0).unwrap();
            let file = File::options().read(true).write(is_writable).open("/data/file").unwrap();
            let memory = try_map(&file, 5, libc::PROT_READ, libc::MAP_SHARED, 0).unwrap();
            // SAFETY: the memory is mapped.
            assert_eq!(unsafe { libc::msync(memory, 5, libc::MS_SYNC) }, 0);
        };
        after_power_loss(sync, content)
    };
    assert_eq!(kept(false).as_deref(), Some("hello"));
    assert_eq!(kept(true).as_deref(), Some("jello"));
}

#[test]
fn writes_to_a_mapped_file_reach_the_disk_before_its_rename() {
    let rename = || {
        map(&durable("hello"), 5, libc::MAP_SHARED, 0)[0] = b'j';
        fs::rename("/data/file", "/data/renamed").unwrap();
    };
    let kept = second_incarnation(Fault::power_loss, 1.0, rename, || fs::read_to_string("/data/renamed").ok());
    assert_eq!(kept.as_deref(), Some("jello"));
}

#[test]
fn file_locks_and_current_directory_end_with_the_process() {
    let free = after_kill(
        || {
            let file = durable("x");
            std::env::set_current_dir("/data").unwrap();
            file.lock().unwrap();
            // Keeps the file open until the kill.
            std::mem::forget(file);
        },
        || (std::env::current_dir().unwrap(), open(Path::new("/data/file")).try_lock().is_ok()),
    );
    assert_eq!(free, ("/".into(), true));
}
