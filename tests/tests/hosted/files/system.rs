//! `/proc` and `/sys`.

use std::fs::{self, File};
use std::io::{Read, Seek};
use std::os::unix::fs::OpenOptionsExt;
use std::path::Path;
use std::thread;
use std::time::{Duration, SystemTime};

use tumult_sim::process::program;
use tumult_sim::{Bytes, Fault, Sim};

use super::arms::{Log, cases};
use crate::threads::alone;

cases![layout_of_the_files];

fn text(path: &str) -> String {
    fs::read_to_string(path).unwrap()
}

/// Returns the first word after `name`, in the line that begins with it.
fn field(path: &str, name: &str) -> String {
    text(path).lines().find_map(|line| line.strip_prefix(name)?.split_whitespace().next()).unwrap().to_owned()
}

fn layout_of_the_files(_: &Path, log: &mut Log) {
    let pid = std::process::id().to_string();
    log.note((fs::read_link("/proc/self").unwrap() == Path::new(&pid), field("/proc/self/status", "Tgid:") == pid));
    log.note(text("/proc/self/stat").rsplit(") ").next().unwrap().split(' ').count());
    log.note(["/proc/self/statm", "/proc/uptime", "/proc/loadavg"].map(|path| text(path).split(' ').count()));
    log.note(text("/proc/self/limits").lines().map(|line| line[..26].to_owned()).collect::<Vec<_>>());
    log.note(text("/proc/stat").lines().next().unwrap().split_whitespace().count());
    for path in ["/proc", "/proc/self/task", "/proc/meminfo", "/proc/meminfo/x", "/proc/none", "/sys/class/net/lo/"] {
        log.seen(fs::metadata(path).map(|seen| (seen.is_dir(), seen.is_file())));
    }
    log.note(["/proc/self", "/proc/self/fd/0", "/proc/mounts"].map(|path| Path::new(path).is_symlink()));
    let link = File::options().read(true).custom_flags(libc::O_PATH | libc::O_NOFOLLOW).open("/proc/self/cwd");
    log.seen(link.and_then(|link| link.metadata()).map(|seen| seen.is_symlink()));
    log.note(Path::new("/proc/thread-self/../../status").exists());
}

#[test]
fn files_show_the_declared_machine() {
    let mut sim = Sim::new(1);
    let main = || {
        let cores = text("/proc/cpuinfo").matches("processor\t").count();
        let shown = [field("/proc/meminfo", "MemTotal:"), cores.to_string()];
        [&shown[..], &["/sys/devices/system/cpu/online", "/proc/sys/kernel/hostname"].map(text)].concat()
    };
    let node = sim.client("node", program(main));
    sim.machine([node]).cores(3).memory(Bytes(1 << 30));
    assert_eq!(sim.run().output::<Vec<String>>(node).unwrap(), &["1048576", "3", "0-2\n", "node\n"]);
}

#[test]
fn files_follow_the_threads_and_the_limits() {
    alone(1, || {
        let worker = thread::Builder::new().name("worker".into()).spawn(|| {
            thread::sleep(Duration::from_secs(1));
            (text("/proc/thread-self/comm"), fs::read_dir("/proc/self/task").unwrap().count())
        });
        assert_eq!(field("/proc/self/status", "Threads:"), "2");
        assert_eq!(worker.unwrap().join().unwrap(), ("worker\n".into(), 2));
        assert_eq!(field("/proc/self/status", "Threads:"), "1");
        // SAFETY: the limit can be read.
        unsafe { libc::setrlimit(libc::RLIMIT_NOFILE, &libc::rlimit { rlim_cur: 77, rlim_max: 99 }) };
        assert_eq!(field("/proc/self/limits", "Max open files"), "77");
        assert!(text("/proc/self/environ").contains("\0TZ=UTC\0"));
        assert_eq!(fs::write("/proc/meminfo", "").unwrap_err().raw_os_error(), Some(libc::EACCES));
    });
}

#[test]
fn open_file_shows_new_values_when_it_is_read_again() {
    let (seconds, _) = alone(1, || {
        let mut file = File::open("/proc/uptime").unwrap();
        [0, 10].map(|pause| {
            thread::sleep(Duration::from_secs(pause));
            let mut text = String::new();
            file.rewind().and_then(|()| file.read_to_string(&mut text)).unwrap();
            text.split('.').next().unwrap().parse::<u64>().unwrap()
        })
    });
    assert_eq!(seconds[1] - seconds[0], 10);
}

#[test]
fn start_time_is_that_of_the_incarnation() {
    let mut sim = Sim::new(1);
    let main = || {
        let begun = SystemTime::UNIX_EPOCH.elapsed().unwrap().as_secs();
        thread::sleep(Duration::from_secs(100));
        let ticks: u64 = text("/proc/self/stat").split(' ').nth(21).unwrap().parse().unwrap();
        begun.abs_diff(field("/proc/stat", "btime").parse::<u64>().unwrap() + ticks / 100)
    };
    let node = sim.client("node", program(main));
    sim.fault(Fault::restart(node).at(Duration::from_secs(50)));
    assert!(matches!(sim.run().output::<u64>(node), Some(0 | 1)));
}
