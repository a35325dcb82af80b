//! `/proc` and `/sys`: the files in which Linux describes the machine and the process, with the simulated values.
//!
//! This file has the tree; `machine.rs` and `process.rs` have the texts. A process sees no other process.

mod machine;
mod process;

use std::ffi::c_int;

use super::OpenFile;
use super::real::executable;
use crate::object::Object;
use crate::objects::pipe::End;
use crate::streams::is_standard;
use crate::thread::Thread;
use tumult_base::sort;

/// Nanoseconds in a clock tick, the unit of times in `/proc`: see `_SC_CLK_TCK`.
const TICK_NS: i64 = 10_000_000;

/// Returns the text of a file. The second argument is the thread that the file describes.
type Text = fn(&Thread, &Thread) -> Vec<u8>;

/// The files that describe the machine, by path.
const MACHINE: [(&str, Text); 14] = [
    ("/proc/cpuinfo", |me, _| machine::processors(me).into()),
    ("/proc/loadavg", |me, _| machine::load(me).into()),
    ("/proc/meminfo", |me, _| machine::memory(me).into()),
    ("/proc/stat", |me, _| machine::times(me).into()),
    ("/proc/sys/kernel/hostname", |me, _| format!("{}\n", me.process.name()).into()),
    ("/proc/sys/kernel/osrelease", |_, _| format!("{}\n", machine::RELEASE).into()),
    ("/proc/sys/kernel/ostype", |_, _| "Linux\n".into()),
    ("/proc/uptime", |me, _| machine::uptime(me).into()),
    ("/proc/version", |_, _| format!("Linux version {} #1 SMP\n", machine::RELEASE).into()),
    ("/sys/class/net/eth0/operstate", |_, _| "up\n".into()),
    ("/sys/class/net/lo/operstate", |_, _| "unknown\n".into()),
    ("/sys/devices/system/cpu/online", |me, _| machine::cores(me).into()),
    ("/sys/devices/system/cpu/possible", |me, _| machine::cores(me).into()),
    ("/sys/devices/system/cpu/present", |me, _| machine::cores(me).into()),
];

/// The files in the directory of the process and in those of its threads, by name.
const TASK: [(&str, Text); 9] = [
    ("auxv", |me, _| process::auxiliary_vector(me)),
    ("cmdline", |me, _| {
        me.process.remote.as_ref().map_or_else(|| format!("{}\0", executable()).into(), |remote| remote.command_line())
    }),
    ("comm", |_, task| format!("{}\n", task.display_name()).into()),
    ("environ", |me, _| {
        me.process.remote.as_ref().map_or_else(|| me.process.identity.borrow().environment.block(), |r| r.environment())
    }),
    ("limits", |me, _| process::limits(me).into()),
    ("mounts", |_, _| super::MOUNT_TABLE.into()),
    ("stat", |_, task| process::stat(task, task.turns.get()).into()),
    ("statm", |_, _| process::pages().into()),
    ("status", |_, task| process::status(task).into()),
];

/// A file or directory in `/proc` or `/sys`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Node {
    Directory,
    /// A file whose text is generated when it is read, with the number of the thread that it describes.
    File(Text, u32),
    Link(Link),
    /// The list of the memory mappings, which is real.
    Maps,
}

/// A symbolic link in `/proc`.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Link {
    Process,
    Thread,
    Current,
    Executable,
    Descriptor(c_int),
    To(&'static str),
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
        let removed = || "/ (deleted)".to_owned();
        match self {
            Self::Process => me.process.pid().to_string(),
            Self::Thread => format!("{}/task/{}", me.process.pid(), me.tid.get()),
            Self::Current => me.process.files.directory().unwrap_or_else(removed),
            Self::Executable => me.process.remote.as_ref().map_or_else(|| executable().into(), |r| r.executable()),
            Self::To(target) => target.into(),
            Self::Descriptor(fd) => me.process.open_at(fd).map_or_else(
                |_| removed(),
                |open| match (OpenFile::behind(&open), open.downcast::<super::RealDirectory>(0)) {
                    (Some(file), _) => file.name().unwrap_or_else(removed),
                    (_, Ok(directory)) => directory.path().into(),
                    _ if open.object.as_socket().is_some() => "socket:[0]".into(),
                    _ if open.downcast::<End>(0).is_ok() || is_standard(&open) => "pipe:[0]".into(),
                    _ => format!("anon_inode:[{}]", open.object.what()),
                },
            ),
        }
    }
}

/// Returns the entries of a directory, sorted by name. Its path has no dots and no links; the root is the empty path.
pub(crate) fn entries(me: &Thread, directory: &str) -> Vec<(String, Node)> {
    let own = format!("/proc/{}", me.process.pid());
    let named = |(name, node): (&str, Node)| (name.to_owned(), node);
    let living = || me.process.living_threads().into_iter();
    let main = me.process.thread_with_id(me.process.pid()).map_or(me.number, |main| main.number);
    let mut found: Vec<(String, Node)> = match directory.strip_prefix(&own) {
        Some("") => of_task(main, true).into_iter().chain([("task", Node::Directory)]).map(named).collect(),
        Some("/task") => living().map(|thread| (thread.tid.get().to_string(), Node::Directory)).collect(),
        Some(rest) if rest.ends_with("/fd") => {
            let numbers = me.process.descriptors.borrow().numbers();
            return numbers.into_iter().map(|fd| (fd.to_string(), Node::Link(Link::Descriptor(fd)))).collect();
        }
        Some(rest) => {
            let thread = living().find(|thread| rest == format!("/task/{}", thread.tid.get()));
            thread.into_iter().flat_map(|thread| of_task(thread.number, false)).map(named).collect()
        }
        None => MACHINE
            .iter()
            .filter_map(|(path, text)| below(directory, path, Node::File(*text, main)))
            .map(named)
            .collect(),
    };
    if directory == "/proc" {
        let links = [("self", Link::Process), ("thread-self", Link::Thread), ("mounts", Link::To("self/mounts"))];
        found.extend(links.map(|(name, link)| named((name, Node::Link(link)))));
        found.push((me.process.pid().to_string(), Node::Directory));
    }
    sort::by(&mut found, |a, b| a.0.cmp(&b.0));
    found.dedup_by(|a, b| a.0 == b.0);
    found
}

/// Returns the entry of `directory` that is the file at `path` or leads to it.
fn below(directory: &str, path: &'static str, file: Node) -> Option<(&'static str, Node)> {
    let rest = path.strip_prefix(directory)?.strip_prefix('/')?;
    Some(rest.split_once('/').map_or((rest, file), |(name, _)| (name, Node::Directory)))
}

/// Returns the entries of the directory of a thread, or of the whole process.
fn of_task(number: u32, is_process: bool) -> Vec<(&'static str, Node)> {
    let of_process: Text = |me, main| process::stat(main, me.process.turns.get()).into();
    let file = |(name, text)| (name, Node::File(if is_process && name == "stat" { of_process } else { text }, number));
    let others = [
        ("cwd", Node::Link(Link::Current)),
        ("exe", Node::Link(Link::Executable)),
        ("fd", Node::Directory),
        ("maps", Node::Maps),
        ("root", Node::Link(Link::To("/"))),
    ];
    TASK.into_iter().map(file).chain(others).collect()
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
        let Self::File(text, number) = self else { return None };
        let task = me.process.threads.borrow().iter().find(|t| t.number == number && !t.is_gone()).cloned()?;
        Some(text(me, &task))
    }
}
