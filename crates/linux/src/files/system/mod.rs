//! `/proc` and `/sys`: the files in which Linux describes the machine and the process, with the simulated values.
//!
//! This file has the tree; `machine.rs` and `process.rs` have the texts.

mod machine;
mod process;

use std::ffi::c_int;
use std::rc::Rc;

use libc::pid_t;

use super::OpenFile;
use super::real::executable;
use crate::calls::process::NAME_LEN_MAX;
use crate::credentials::CAPABILITIES;
use crate::errno::Errno;
use crate::object::{Object, WaitMode};
use crate::objects::pipe::End;
use crate::process::Process;
use crate::streams::is_standard;
use crate::thread::Thread;

/// Nanoseconds in a clock tick, the unit of times in `/proc`: see `_SC_CLK_TCK`.
const TICK_NS: i64 = 10_000_000;

/// Returns the text of a file, for the thread that it describes.
type Text = fn(&Thread) -> Vec<u8>;

/// The files that describe the machine, by path.
const MACHINE: &[(&str, Text)] = &[
    ("/proc/cpuinfo", |me| machine::processors(me).into()),
    ("/proc/diskstats", |_| vec![]),
    ("/proc/filesystems", |_| "\text4\nnodev\tproc\nnodev\tsysfs\nnodev\ttmpfs\n".into()),
    ("/proc/loadavg", |me| machine::load(me).into()),
    ("/proc/meminfo", |me| machine::memory(me).into()),
    ("/proc/net/dev", |_| machine::traffic().into()),
    ("/proc/net/route", |_| machine::ROUTES.into()),
    ("/proc/stat", |me| machine::times(me).into()),
    ("/proc/swaps", |_| "Filename\tType\tSize\tUsed\tPriority\n".into()),
    ("/proc/sys/fs/file-max", |_| "1048576\n".into()),
    ("/proc/sys/fs/nr_open", |_| "1048576\n".into()),
    ("/proc/sys/fs/pipe-max-size", |_| "1048576\n".into()),
    ("/proc/sys/kernel/cap_last_cap", |_| format!("{}\n", CAPABILITIES - 1).into()),
    ("/proc/sys/kernel/hostname", |me| format!("{}\n", me.process.name()).into()),
    ("/proc/sys/kernel/ngroups_max", |_| "65536\n".into()),
    ("/proc/sys/kernel/osrelease", |_| format!("{}\n", machine::RELEASE).into()),
    ("/proc/sys/kernel/ostype", |_| "Linux\n".into()),
    ("/proc/sys/kernel/pid_max", |_| "4194304\n".into()),
    ("/proc/sys/kernel/random/boot_id", |me| {
        // A server may have read the ID before its seeds part.
        let (key, salt) = (&me.machine().key, me.machine().ordinary.as_ref().and(me.machine().salt.get()));
        let key = salt.map_or_else(|| key.clone(), |salt| key.numbered(salt));
        machine::uuid(&|it| key.child("boot").stream().fill(it)).into()
    }),
    ("/proc/sys/kernel/random/uuid", |_| machine::uuid(&crate::calls::ANSWERS.fill).into()),
    ("/proc/sys/net/core/somaxconn", |_| "4096\n".into()),
    ("/proc/sys/net/ipv4/ip_local_port_range", |_| "32768\t60999\n".into()),
    ("/proc/sys/vm/max_map_count", |_| "1048576\n".into()),
    ("/proc/sys/vm/overcommit_memory", |_| "1\n".into()),
    ("/proc/uptime", |me| machine::uptime(me).into()),
    ("/proc/version", |_| format!("Linux version {} #1 SMP\n", machine::RELEASE).into()),
    ("/sys/class/net/eth0/operstate", |_| "up\n".into()),
    ("/sys/class/net/lo/operstate", |_| "unknown\n".into()),
    ("/sys/devices/system/cpu/online", |me| machine::cores(me).into()),
    ("/sys/devices/system/cpu/possible", |me| machine::cores(me).into()),
    ("/sys/devices/system/cpu/present", |me| machine::cores(me).into()),
];

/// The files in the directory of a process and in those of its threads, by name.
const TASK: [(&str, Text); 10] = [
    ("auxv", process::auxiliary_vector),
    ("cmdline", |task| {
        task.process
            .remote
            .as_ref()
            .map_or_else(|| format!("{}\0", executable()).into(), |remote| remote.command_line())
    }),
    ("comm", |task| format!("{}\n", task.display_name()).into()),
    ("environ", |task| {
        task.process
            .remote
            .as_ref()
            .map_or_else(|| task.process.identity.borrow().environment.block(), |r| r.environment())
    }),
    ("limits", |task| process::limits(task).into()),
    ("mountinfo", |_| machine::mounts().into()),
    ("mounts", |_| super::mount_table().into()),
    ("stat", |task| process::stat(task, task.turns.get()).into()),
    ("statm", |_| process::pages().into()),
    ("status", |task| process::status(task).into()),
];

/// The thread that a file describes.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Task {
    Reader,
    /// The ID of a process, and the number of a thread in it.
    Of(pid_t, u32),
}

impl Task {
    fn find(self, me: &Thread) -> Option<Rc<Thread>> {
        let (pid, number) =
            if let Self::Of(pid, number) = self { (pid, number) } else { (me.process.pid(), me.number) };
        me.machine().process(pid)?.threads.borrow().iter().find(|t| t.number == number && !t.is_gone()).cloned()
    }
}

/// A file or directory in `/proc` or `/sys`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Node {
    Directory,
    /// A file whose text is generated when it is read.
    File(Text, Task),
    Link(Link),
    /// The list of the memory mappings, which is real.
    Maps,
}

/// A symbolic link in `/proc`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Link {
    Process,
    Thread,
    Current(pid_t),
    Executable(pid_t),
    Descriptor(pid_t, c_int),
    To(&'static str),
}

/// The file `comm` of a thread, open for writing.
pub(crate) struct ThreadName(pub(crate) Task);

impl Object for ThreadName {
    fn what(&self) -> &'static str {
        "the name of a thread"
    }
    fn write(&self, me: &Thread, from: &[u8], _: WaitMode) -> Result<usize, Errno> {
        let name = String::from_utf8_lossy(&from[..from.len().min(NAME_LEN_MAX)]);
        self.0.find(me).ok_or(Errno(libc::ESRCH))?.name.replace(name.into_owned());
        Ok(from.len())
    }
}

/// A link of `/proc` or `/dev` that is open itself (`O_PATH`), with its target.
#[derive(Debug)]
pub(crate) struct OpenLink(pub(crate) String);

impl Object for OpenLink {
    fn what(&self) -> &'static str {
        "a symbolic link"
    }
    fn can_be_polled(&self) -> bool {
        false
    }
}

impl Link {
    /// Returns the text of the link.
    pub(super) fn target(self, me: &Thread) -> String {
        self.existing_target(me).unwrap_or_else(|| "/ (deleted)".to_owned())
    }

    fn existing_target(self, me: &Thread) -> Option<String> {
        let process = |pid: pid_t| me.machine().process(pid);
        Some(match self {
            Self::Process => me.process.pid().to_string(),
            Self::Thread => format!("{}/task/{}", me.process.pid(), me.tid.get()),
            Self::Current(pid) => process(pid)?.files.directory()?,
            Self::Executable(pid) => {
                process(pid)?.remote.as_ref().map_or_else(|| executable().into(), |r| r.executable())
            }
            Self::To(target) => target.into(),
            Self::Descriptor(pid, fd) => match &*process(pid)?.open_at(fd).ok()? {
                open if OpenFile::behind(open).is_some() => open.object.path()?,
                open if open.object.as_socket().is_some() => format!("socket:[{}]", open.inode()),
                open if open.downcast::<End>(0).is_ok() || is_standard(open) => format!("pipe:[{}]", open.inode()),
                open => open.object.path().unwrap_or_else(|| format!("anon_inode:[{}]", open.object.what())),
            },
        })
    }
}

/// Returns the entries of a directory in a fixed order. Its path has no dots and no links; the root is the empty path.
pub(crate) fn entries(me: &Thread, directory: &str) -> Vec<(String, Node)> {
    if let ["", "proc", pid, rest @ ..] = &directory.split('/').collect::<Vec<_>>()[..]
        && let Some(process) = pid.parse().ok().and_then(|pid| me.machine().process(pid))
    {
        return of_process(me, &process, rest);
    }
    let files = MACHINE.iter().filter_map(|(path, text)| below(directory, path, Node::File(*text, Task::Reader)));
    let mut found: Vec<_> = files.map(named).collect();
    if directory == "/proc" {
        let links = [("self", Link::Process), ("thread-self", Link::Thread), ("mounts", Link::To("self/mounts"))];
        found.extend(links.map(|(name, link)| named((name, Node::Link(link)))));
        let running = me.machine().select(&|process| process.family.status().is_none());
        found.extend(running.iter().map(|process| (process.pid().to_string(), Node::Directory)));
    }
    sorted(found)
}

fn named((name, node): (&str, Node)) -> (String, Node) {
    (name.to_owned(), node)
}

fn sorted(mut entries: Vec<(String, Node)>) -> Vec<(String, Node)> {
    entries.sort_by(|a, b| a.0.cmp(&b.0));
    entries.dedup_by(|a, b| a.0 == b.0);
    entries
}

/// Returns the entries of the directory of a process, or of the one with these names below it.
fn of_process(me: &Thread, process: &Process, names: &[&str]) -> Vec<(String, Node)> {
    let (pid, living) = (process.pid(), process.living_threads());
    let thread = match names {
        [.., "fd"] => {
            let numbers = process.descriptors.borrow().numbers();
            return numbers.into_iter().map(|fd| (fd.to_string(), Node::Link(Link::Descriptor(pid, fd)))).collect();
        }
        ["task"] => {
            return sorted(living.iter().map(|thread| (thread.tid.get().to_string(), Node::Directory)).collect());
        }
        ["task", tid] => tid.parse().ok().and_then(|tid| process.thread_with_id(tid)),
        _ => process.thread_with_id(pid).or(living.first().cloned()),
    };
    let Some(thread) = thread else { return vec![] };
    let total: Text = |main| process::stat(main, main.process.turns.get()).into();
    let file = |(name, text)| {
        (name, Node::File(if names.is_empty() && name == "stat" { total } else { text }, Task::Of(pid, thread.number)))
    };
    let mut found = Vec::from(TASK.map(file));
    found.extend(
        [("cwd", Link::Current(pid)), ("exe", Link::Executable(pid)), ("root", Link::To("/"))]
            .map(|(name, link)| (name, Node::Link(link))),
    );
    found.push(("fd", Node::Directory));
    // Entry points read it to find the limits of their container.
    found.extend(me.machine().files.root.as_ref().map(|_| file(("cgroup", |_| "0::/\n".into()))));
    found.extend(names.is_empty().then_some(("task", Node::Directory)));
    found.extend((pid == me.process.pid()).then_some(("maps", Node::Maps)));
    sorted(found.into_iter().map(named).collect())
}

/// Returns the entry of `directory` that is the file at `path` or leads to it.
fn below(directory: &str, path: &'static str, file: Node) -> Option<(&'static str, Node)> {
    let rest = path.strip_prefix(directory)?.strip_prefix('/')?;
    Some(rest.split_once('/').map_or((rest, file), |(name, _)| (name, Node::Directory)))
}

impl Node {
    /// Returns the type as `readdir` reports it.
    pub(super) const fn kind(self) -> u8 {
        match self {
            Self::Directory => libc::DT_DIR,
            Self::File(..) | Self::Maps => libc::DT_REG,
            Self::Link(_) => libc::DT_LNK,
        }
    }

    /// Returns the current text of a file, or `None` if its thread has ended.
    pub(super) fn text(self, me: &Thread) -> Option<Vec<u8>> {
        let Self::File(text, task) = self else { return None };
        Some(text(&*task.find(me)?))
    }
}
