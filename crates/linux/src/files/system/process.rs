//! The texts of the files that describe a process or a thread. They agree with `getrusage`, `getrlimit` and the IDs.

use super::TICK_NS;
use crate::arch::page_size;
use crate::calls::limits;
use crate::credentials::{Ids, USER};
use crate::files::clock_ns;
use crate::identity::{MEMORY_KIB, cpu_ns};
use crate::signals::{self, LAST, bit};
use crate::thread::{Thread, me};

/// Returns the number of pages that each process reports.
fn page_count() -> u64 {
    MEMORY_KIB * 1024 / page_size() as u64
}

/// The names and the units of the resource limits, in the order of their numbers.
const LIMITS: [(&str, &str); 16] = [
    ("cpu time", "seconds"),
    ("file size", "bytes"),
    ("data size", "bytes"),
    ("stack size", "bytes"),
    ("core file size", "bytes"),
    ("resident set", "bytes"),
    ("processes", "processes"),
    ("open files", "files"),
    ("locked memory", "bytes"),
    ("address space", "bytes"),
    ("file locks", "locks"),
    ("pending signals", "signals"),
    ("msgqueue size", "bytes"),
    ("nice priority", ""),
    ("realtime priority", ""),
    ("realtime timeout", "us"),
];

/// Returns the number of threads that have not ended.
pub(super) fn threads(me: &Thread) -> usize {
    me.process.living_threads().len()
}

/// Returns the letter and the word for the state of a thread. Only the calling one runs.
fn state(task: &Thread) -> (char, &'static str) {
    match () {
        () if task.process.family.is_stopped() => ('T', "stopped"),
        () if me().is_some_and(|me| std::ptr::eq(me, task)) => ('R', "running"),
        () => ('S', "sleeping"),
    }
}

/// Returns `stat`, with the CPU time of `turns` turns. `proc_pid_stat(5)` lists the 52 fields. The start time of a thread
/// is that of its process.
pub(super) fn stat(task: &Thread, turns: u64) -> String {
    let process = &task.process;
    let (tid, name, state) = (task.tid.get(), task.display_name(), state(task).0);
    let (parent, group, session) =
        (process.family.parent.get(), process.family.group.get(), process.family.session.get());
    let (used, niceness, threads) = (cpu_ns(turns) / TICK_NS, process.identity.borrow().niceness, threads(task));
    let age_ns = clock_ns(process.id).saturating_sub(process.files.begun_ns);
    let started = process.uptime_ns().saturating_sub_unsigned(age_ns) / TICK_NS;
    let pages = page_count();
    let (priority, bytes, limit) = (20 + niceness, MEMORY_KIB * 1024, limits::current(process, libc::RLIMIT_RSS).0);
    format!(
        "{tid} ({name}) {state} {parent} {group} {session} 0 -1 0 0 0 0 0 {used} 0 0 0 {priority} {niceness} \
         {threads} 0 {started} {bytes} {pages} {limit}{}\n",
        " 0".repeat(27)
    )
}

/// Returns `statm`.
pub(super) fn pages() -> String {
    format!("{0} {0} 0 0 0 {0} 0\n", page_count())
}

/// Returns `status`.
pub(super) fn status(task: &Thread) -> String {
    let process = &task.process;
    let signals_with = |is_meant: fn(usize) -> bool| {
        (1..=LAST).filter(|signal| is_meant(process.signals.action(*signal).handler)).map(bit).sum::<u64>()
    };
    let set = |bits: u64| format!("{bits:016x}");
    let (own, memory) = (process.credentials.borrow(), format!("{MEMORY_KIB:>8} kB"));
    let ids = |it: Ids| format!("{}\t{}\t{}\t{}", it.real, it.effective, it.saved, it.for_files);
    let none = || format!("{:>8} kB", 0);
    let (letter, word) = state(task);
    let fields = [
        ("Name", task.display_name()),
        ("Umask", format!("{:04o}", process.files.umask.get())),
        ("State", format!("{letter} ({word})")),
        ("Tgid", process.pid().to_string()),
        ("Ngid", "0".into()),
        ("Pid", task.tid.get().to_string()),
        ("PPid", process.family.parent.get().to_string()),
        ("TracerPid", "0".into()),
        ("Uid", ids(own.user)),
        ("Gid", ids(own.group)),
        ("FDSize", process.descriptors.borrow().numbers().len().next_power_of_two().max(64).to_string()),
        ("Groups", own.groups.iter().map(|id| id.to_string() + " ").collect()),
        ("NStgid", process.pid().to_string()),
        ("NSpid", task.tid.get().to_string()),
        ("NSpgid", process.family.group.get().to_string()),
        ("NSsid", process.family.session.get().to_string()),
        ("VmPeak", memory.clone()),
        ("VmSize", memory.clone()),
        ("VmLck", none()),
        ("VmPin", none()),
        ("VmHWM", memory.clone()),
        ("VmRSS", memory.clone()),
        ("RssAnon", memory.clone()),
        ("RssFile", none()),
        ("RssShmem", none()),
        ("VmData", memory),
        ("VmStk", none()),
        ("VmExe", none()),
        ("VmLib", none()),
        ("VmPTE", none()),
        ("VmSwap", none()),
        ("HugetlbPages", none()),
        ("CoreDumping", "0".into()),
        ("Threads", threads(task).to_string()),
        (
            "SigQ",
            format!("{}/{}", signals::pending(task).count_ones(), limits::current(process, libc::RLIMIT_SIGPENDING).0),
        ),
        ("SigPnd", set(signals::pending(task))),
        ("ShdPnd", set(0)),
        ("SigBlk", set(task.signals.mask())),
        ("SigIgn", set(signals_with(|handler| handler == libc::SIG_IGN))),
        ("SigCgt", set(signals_with(|handler| handler > libc::SIG_IGN))),
        ("CapInh", set(own.inheritable)),
        ("CapPrm", set(own.permitted)),
        ("CapEff", set(own.effective)),
        ("CapBnd", set(own.bounding)),
        ("CapAmb", set(own.ambient)),
        ("Seccomp", "0".into()),
        ("Mems_allowed_list", "0".into()),
        ("voluntary_ctxt_switches", task.turns.get().to_string()),
        ("nonvoluntary_ctxt_switches", "0".into()),
    ];
    fields.map(|(name, value)| format!("{name}:\t{value}\n")).concat()
}

/// Returns `limits`.
pub(super) fn limits(me: &Thread) -> String {
    let row = |name: &str, soft: &str, hard: &str, unit: &str| format!("{name:<25} {soft:<20} {hard:<20} {unit:<10}\n");
    let shown = |limit: u64| if limit == libc::RLIM_INFINITY { "unlimited".into() } else { limit.to_string() };
    let rows = (0..).zip(LIMITS).map(|(resource, (name, unit))| {
        let (soft, hard) = limits::current(&me.process, resource);
        row(&format!("Max {name}"), &shown(soft), &shown(hard), unit)
    });
    [row("Limit", "Soft Limit", "Hard Limit", "Units")].into_iter().chain(rows).collect()
}

/// Returns `auxv`, which rustix reads in place of the vector on the stack.
pub(super) fn auxiliary_vector(me: &Thread) -> Vec<u8> {
    let entries = me.process.remote.as_ref().map_or_else(vector_without_addresses, |remote| remote.auxiliary_vector());
    entries.into_iter().flatten().flat_map(u64::to_ne_bytes).collect()
}

/// Returns the vector for a program in the simulator's address space. There, addresses differ between runs that are not
/// isolated, and the clocks of the vDSO are real.
fn vector_without_addresses() -> Vec<[u64; 2]> {
    // SAFETY: `getauxval` only reads the vector that the kernel passed to the program.
    let page = unsafe { libc::getauxval(libc::AT_PAGESZ) };
    let ids = [libc::AT_UID, libc::AT_EUID, libc::AT_GID, libc::AT_EGID].map(|kind| [kind, USER.into()]);
    let others = [[libc::AT_PAGESZ, page], [libc::AT_CLKTCK, 100], [libc::AT_SECURE, 0], [libc::AT_NULL, 0]];
    [ids, others].concat()
}
