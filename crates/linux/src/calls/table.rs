//! The table of system calls, for both kinds of program. Each call of Linux has one row.
//!
//! A simulated call has its number, the functions of libc that take the same arguments, and its handler. Where libc's
//! function differs from the system call, it is in the table of [`functions`](super::functions). [`OTHERS`] has the rest.
//!
//! `tumult_interpose` exports the functions that native processes need too, such as `read` and `clock_gettime`.

use std::ffi::c_long;

use libc::{EINTR, ENOSYS, EOPNOTSUPP, EPERM};
use syscalls::Sysno;

use super::credentials::{self, GROUP, USER};
use super::entry::table;
use super::files::{
    attributes, copy, current, directories, extended, io, locks, maps, names, open, space, special, stats, watches,
};
use super::handler::{ErrorNumber, InProgram};
use super::rows::Level::{self, Absent, Fatal, Hint, OfExecutables, Refused};
use super::sockets::{self, messages, options, transfer};
use super::{
    children, descriptors, epoll, eventfd, fcntl, futex, identity, ioctl, limits, memory, pipe, poll, process,
    processors, scheduling, semaphores, shared_memory, signals, time, timerfd, timers, usage,
};
use crate::errno::Errno;
use crate::thread::Thread;

table! {
    // Descriptors
    [SYS_read] => descriptors::read;
    [SYS_readv] => descriptors::readv;
    [SYS_write] write => descriptors::write;
    [SYS_writev] writev => descriptors::writev;
    [SYS_close] close => descriptors::close;
    [SYS_close_range] close_range => descriptors::close_range;
    [SYS_dup] dup => descriptors::dup;
    [SYS_dup2 on "x86_64"] dup2 => descriptors::dup2;
    [SYS_dup3] dup3 => descriptors::dup3;
    [SYS_fcntl] fcntl fcntl64 => fcntl::fcntl;
    [SYS_ioctl] ioctl => ioctl::ioctl;
    [SYS_pipe on "x86_64"] pipe => pipe::pipe;
    [SYS_pipe2] pipe2 => pipe::pipe2;

    // Files
    [SYS_open on "x86_64"] open open64 => open::open;
    [SYS_openat] openat openat64 => open::openat;
    [SYS_creat on "x86_64"] creat creat64 => open::creat;
    [SYS_umask] umask => open::umask;
    [SYS_pread64] pread pread64 => io::pread;
    [SYS_pwrite64] pwrite pwrite64 => io::pwrite;
    [SYS_preadv] preadv preadv64 => io::preadv;
    [SYS_pwritev] pwritev pwritev64 => io::pwritev;
    [SYS_preadv2] => io::preadv2;
    [SYS_pwritev2] => io::pwritev2;
    [SYS_lseek] lseek lseek64 => io::lseek;
    [SYS_truncate] truncate truncate64 => io::truncate;
    [SYS_ftruncate] ftruncate ftruncate64 => io::ftruncate;
    [SYS_fsync] fsync => io::fsync;
    [SYS_fdatasync] fdatasync => io::fdatasync;
    [SYS_sync_file_range] sync_file_range => io::sync_file_range;
    [SYS_syncfs] syncfs => io::syncfs;
    [SYS_sync] sync => io::sync;
    [SYS_copy_file_range] copy_file_range => copy::copy_file_range;
    [SYS_splice] splice => copy::splice;
    [SYS_tee] tee => copy::tee;
    [SYS_sendfile] sendfile sendfile64 => copy::sendfile;
    [SYS_fallocate] fallocate fallocate64 => space::fallocate;
    [SYS_fadvise64] posix_fadvise posix_fadvise64 => ErrorNumber(space::fadvise);
    [SYS_readahead] readahead => space::readahead;
    [SYS_flock] flock => locks::flock;
    [SYS_mmap] mmap mmap64 => maps::mmap;
    [SYS_munmap] munmap => maps::munmap;
    [SYS_mremap] mremap => maps::mremap;
    [SYS_msync] msync => maps::msync;

    // Files: names and directories
    [SYS_mkdir on "x86_64"] mkdir => names::mkdir;
    [SYS_mkdirat] mkdirat => names::mkdirat;
    [SYS_rmdir on "x86_64"] rmdir => names::rmdir;
    [SYS_unlink on "x86_64"] unlink => names::unlink;
    [SYS_unlinkat] unlinkat => names::unlinkat;
    [SYS_rename on "x86_64"] rename => names::rename;
    [SYS_renameat] renameat => names::renameat;
    [SYS_renameat2] renameat2 => names::renameat2;
    [SYS_link on "x86_64"] link => names::link;
    [SYS_linkat] linkat => names::linkat;
    [SYS_symlink on "x86_64"] symlink => special::symlink;
    [SYS_symlinkat] symlinkat => special::symlinkat;
    [SYS_readlink on "x86_64"] readlink => special::readlink;
    [SYS_readlinkat] readlinkat => special::readlinkat;
    [SYS_mknod on "x86_64"] mknod => special::mknod;
    [SYS_mknodat] mknodat => special::mknodat;
    [SYS_getdents on "x86_64"] => directories::getdents;
    [SYS_getdents64] getdents64 => directories::getdents64;
    [SYS_getcwd] => current::getcwd;
    [SYS_chdir] chdir => current::chdir;
    [SYS_fchdir] fchdir => current::fchdir;
    [SYS_inotify_init on "x86_64"] inotify_init => watches::inotify_init;
    [SYS_inotify_init1] inotify_init1 => watches::inotify_init1;
    [SYS_inotify_add_watch] inotify_add_watch => watches::inotify_add_watch;
    [SYS_inotify_rm_watch] inotify_rm_watch => watches::inotify_rm_watch;

    // Files: metadata
    [SYS_stat on "x86_64"] stat stat64 => stats::stat;
    [SYS_lstat on "x86_64"] lstat lstat64 => stats::lstat;
    [SYS_fstat] fstat fstat64 => stats::fstat;
    [SYS_newfstatat] fstatat fstatat64 => stats::fstatat;
    [SYS_statx] statx => stats::statx;
    [SYS_statfs] statfs statfs64 => stats::statfs;
    [SYS_fstatfs] fstatfs fstatfs64 => stats::fstatfs;
    [SYS_access on "x86_64"] access eaccess => stats::access;
    [SYS_faccessat] => stats::faccessat;
    [SYS_faccessat2] faccessat => stats::faccessat2;
    [SYS_chmod on "x86_64"] chmod => attributes::chmod;
    [SYS_setxattr] setxattr => extended::setxattr;
    [SYS_lsetxattr] lsetxattr => extended::lsetxattr;
    [SYS_fsetxattr] fsetxattr => extended::fsetxattr;
    [SYS_getxattr] getxattr => extended::getxattr;
    [SYS_lgetxattr] lgetxattr => extended::lgetxattr;
    [SYS_fgetxattr] fgetxattr => extended::fgetxattr;
    [SYS_listxattr] listxattr => extended::listxattr;
    [SYS_llistxattr] llistxattr => extended::llistxattr;
    [SYS_flistxattr] flistxattr => extended::flistxattr;
    [SYS_removexattr] removexattr => extended::removexattr;
    [SYS_lremovexattr] lremovexattr => extended::lremovexattr;
    [SYS_fremovexattr] fremovexattr => extended::fremovexattr;
    [SYS_fchmod] fchmod => attributes::fchmod;
    [SYS_fchmodat] => attributes::fchmodat;
    [SYS_chown on "x86_64"] chown => attributes::chown;
    [SYS_lchown on "x86_64"] lchown => attributes::lchown;
    [SYS_fchown] fchown => attributes::fchown;
    [SYS_fchownat] fchownat => attributes::fchownat;
    [SYS_utime on "x86_64"] utime => attributes::utime;
    [SYS_utimes on "x86_64"] utimes => attributes::utimes;
    [SYS_futimesat on "x86_64"] futimesat => attributes::futimesat;
    [SYS_utimensat] utimensat => attributes::utimensat;

    // Memory, and what processes share
    [SYS_mprotect] => memory::mprotect;
    [SYS_madvise] => memory::madvise;
    [SYS_mincore] => memory::mincore;
    [SYS_membarrier] => memory::membarrier;
    [SYS_memfd_create] => shared_memory::memfd_create;
    [SYS_shmget] => shared_memory::shmget;
    [SYS_shmat] => shared_memory::shmat;
    [SYS_shmdt] => shared_memory::shmdt;
    [SYS_shmctl] => shared_memory::shmctl;
    [SYS_semget] semget => semaphores::semget;
    [SYS_semop] semop => semaphores::semop;
    [SYS_semtimedop] semtimedop => semaphores::semtimedop;
    [SYS_semctl] semctl => semaphores::semctl;

    // Sockets
    [SYS_socket] socket => sockets::socket;
    [SYS_socketpair] socketpair => sockets::socketpair;
    [SYS_bind] bind => sockets::bind;
    [SYS_listen] listen => sockets::listen;
    [SYS_accept] accept => sockets::accept;
    [SYS_accept4] accept4 => sockets::accept4;
    [SYS_connect] connect => sockets::connect;
    [SYS_getsockname] getsockname => sockets::getsockname;
    [SYS_getpeername] getpeername => sockets::getpeername;
    [SYS_shutdown] shutdown => sockets::shutdown;
    [SYS_setsockopt] setsockopt => options::setsockopt;
    [SYS_getsockopt] getsockopt => options::getsockopt;
    [SYS_sendto] sendto => transfer::sendto;
    [SYS_recvfrom] recvfrom => transfer::recvfrom;
    [SYS_sendmsg] sendmsg => messages::sendmsg;
    [SYS_recvmsg] recvmsg => messages::recvmsg;
    [SYS_sendmmsg] sendmmsg => messages::sendmmsg;
    [SYS_recvmmsg] recvmmsg => messages::recvmmsg;

    // Events and timers
    [SYS_epoll_create on "x86_64"] epoll_create => epoll::epoll_create;
    [SYS_epoll_create1] epoll_create1 => epoll::epoll_create1;
    [SYS_epoll_ctl] epoll_ctl => epoll::epoll_ctl;
    [SYS_epoll_wait on "x86_64"] epoll_wait => epoll::epoll_wait;
    [SYS_epoll_pwait] => epoll::epoll_pwait;
    [SYS_epoll_pwait2] => epoll::epoll_pwait2;
    [SYS_poll on "x86_64"] poll __poll_chk => poll::poll;
    [SYS_ppoll] => poll::ppoll;
    [SYS_select on "x86_64"] select => poll::select;
    [SYS_pselect6] => poll::pselect6;
    [SYS_eventfd on "x86_64"] => eventfd::eventfd;
    [SYS_eventfd2] eventfd => eventfd::eventfd2;
    [SYS_timerfd_create] timerfd_create => timerfd::timerfd_create;
    [SYS_timerfd_settime] timerfd_settime => timerfd::timerfd_settime;
    [SYS_timerfd_gettime] timerfd_gettime => timerfd::timerfd_gettime;
    [SYS_futex] => futex::futex;

    // Clocks, sleeps and randomness
    [SYS_clock_gettime] => InProgram(time::clock_gettime);
    [SYS_gettimeofday] => InProgram(time::gettimeofday);
    [SYS_time on "x86_64"] => InProgram(time::time);
    [SYS_nanosleep] => InProgram(time::nanosleep);
    [SYS_clock_nanosleep] => InProgram(time::clock_nanosleep);
    [SYS_getrandom] => InProgram(time::getrandom);
    [SYS_clock_getres] clock_getres => usage::clock_getres;
    [SYS_adjtimex] adjtimex __adjtimex ntp_adjtime => time::adjtimex;
    [SYS_clock_adjtime] clock_adjtime => time::clock_adjtime;
    [SYS_times] times => usage::times;
    [SYS_getrusage] getrusage => usage::getrusage;

    // Signals
    [SYS_rt_sigaction] => signals::rt_sigaction;
    [SYS_rt_sigprocmask] => signals::rt_sigprocmask;
    [SYS_rt_sigpending] => signals::rt_sigpending;
    [SYS_rt_sigsuspend] => signals::rt_sigsuspend;
    [SYS_rt_sigtimedwait] => signals::rt_sigtimedwait;
    [SYS_sigaltstack] sigaltstack => signals::sigaltstack;
    [SYS_kill] kill => signals::kill;
    [SYS_tgkill] tgkill => signals::tgkill;
    [SYS_tkill] => signals::tkill;
    [SYS_rt_sigqueueinfo] => signals::rt_sigqueueinfo;
    [SYS_rt_tgsigqueueinfo] => signals::rt_tgsigqueueinfo;
    [SYS_pidfd_send_signal] pidfd_send_signal => signals::pidfd_send_signal;
    [SYS_signalfd on "x86_64"] => signals::signalfd;
    [SYS_pause on "x86_64"] pause => signals::pause;
    [SYS_signalfd4] => signals::signalfd4;
    [SYS_alarm on "x86_64"] alarm => timers::alarm;
    [SYS_getitimer] getitimer => timers::getitimer;
    [SYS_setitimer] setitimer => timers::setitimer;
    [SYS_timer_create] => timers::timer_create;
    [SYS_timer_settime] => timers::timer_settime;
    [SYS_timer_gettime] => timers::timer_gettime;
    [SYS_timer_getoverrun] => timers::timer_getoverrun;
    [SYS_timer_delete] => timers::timer_delete;

    // The process and its user
    [SYS_exit_group] => process::exit_group;
    [SYS_wait4] wait4 => children::wait4;
    [SYS_waitid] waitid => children::waitid;
    [SYS_pidfd_open] pidfd_open => children::pidfd_open;
    [SYS_personality] personality => process::personality;
    [SYS_prctl] prctl => process::prctl;
    [SYS_getpid] getpid => identity::getpid;
    [SYS_getppid] getppid => children::getppid;
    [SYS_gettid] gettid => identity::gettid;
    [SYS_getpgrp on "x86_64"] getpgrp => children::getpgrp;
    [SYS_getpgid] getpgid => children::getpgid;
    [SYS_setpgid] setpgid => children::setpgid;
    [SYS_getsid] getsid => children::getsid;
    [SYS_setsid] setsid => children::setsid;
    [SYS_getuid] getuid => credentials::real::<USER>;
    [SYS_getgid] getgid => credentials::real::<GROUP>;
    [SYS_geteuid] geteuid => credentials::effective::<USER>;
    [SYS_getegid] getegid => credentials::effective::<GROUP>;
    [SYS_getresuid] getresuid => credentials::all::<USER>;
    [SYS_getresgid] getresgid => credentials::all::<GROUP>;
    [SYS_setuid] setuid => credentials::set::<USER>;
    [SYS_setgid] setgid => credentials::set::<GROUP>;
    [] seteuid => credentials::set_effective::<USER>;
    [] setegid => credentials::set_effective::<GROUP>;
    [SYS_setreuid] setreuid => credentials::set_real_and_effective::<USER>;
    [SYS_setregid] setregid => credentials::set_real_and_effective::<GROUP>;
    [SYS_setresuid] setresuid => credentials::set_all::<USER>;
    [SYS_setresgid] setresgid => credentials::set_all::<GROUP>;
    [SYS_setfsuid] setfsuid => credentials::set_for_files::<USER>;
    [SYS_setfsgid] setfsgid => credentials::set_for_files::<GROUP>;
    [SYS_getgroups] getgroups => credentials::getgroups;
    [SYS_setgroups] setgroups => credentials::setgroups;
    [SYS_capget] capget => credentials::capget;
    [SYS_capset] capset => credentials::capset;
    [SYS_getrlimit] getrlimit getrlimit64 => limits::getrlimit;
    [SYS_setrlimit] setrlimit setrlimit64 => limits::setrlimit;
    [SYS_prlimit64] prlimit prlimit64 => limits::prlimit;

    // The machine and its scheduler
    [SYS_uname] uname => identity::uname;
    [SYS_sysinfo] sysinfo => processors::sysinfo;
    [SYS_getcpu] getcpu => processors::getcpu;
    [SYS_sched_getaffinity] => processors::sched_getaffinity;
    [SYS_sched_setaffinity] sched_setaffinity => processors::sched_setaffinity;
    [SYS_sched_yield] sched_yield => scheduling::sched_yield;
    [SYS_getpriority] => scheduling::getpriority;
    [SYS_setpriority] setpriority => scheduling::setpriority;
    [SYS_sched_getscheduler] sched_getscheduler => scheduling::sched_getscheduler;
    [SYS_sched_setscheduler] sched_setscheduler => scheduling::sched_setscheduler;
    [SYS_sched_getparam] sched_getparam => scheduling::sched_getparam;
    [SYS_sched_setparam] sched_setparam => scheduling::sched_setparam;
    [SYS_sched_get_priority_min] => scheduling::priority_limit::<1>;
    [SYS_sched_get_priority_max] => scheduling::priority_limit::<99>;
    [SYS_sched_rr_get_interval] sched_rr_get_interval => scheduling::sched_rr_get_interval;
    [SYS_ioprio_get] => scheduling::ioprio_get;
    [SYS_ioprio_set] => scheduling::ioprio_set;
}

/// The system calls without a handler, by name.
pub(super) const OTHERS: &[(Level<()>, &str)] = &[
    (OfExecutables, "clone fork vfork execve execveat exit set_tid_address set_robust_list get_robust_list"),
    (OfExecutables, "arch_prctl brk rt_sigreturn"),
    // Memory is never swapped out.
    (Hint(()), "mlock mlock2 mlockall munlock munlockall"),
    // As in a container, not even root has the privileges for these.
    (Refused(EPERM), "chroot pivot_root mount umount2 open_tree move_mount fsopen fsconfig fsmount fspick"),
    (Refused(EPERM), "mount_setattr unshare setns swapon swapoff quotactl quotactl_fd acct reboot vhangup syslog"),
    (Refused(EPERM), "iopl ioperm init_module finit_module delete_module kexec_load kexec_file_load"),
    (Refused(EPERM), "settimeofday clock_settime sethostname setdomainname ptrace pidfd_getfd open_by_handle_at"),
    // File systems can lack these.
    (Refused(EOPNOTSUPP), "name_to_handle_at"),
    // Kernels can be built without these.
    (Refused(ENOSYS), "msgget msgsnd msgrcv msgctl"),
    (Refused(ENOSYS), "mq_open mq_unlink mq_timedsend mq_timedreceive mq_notify mq_getsetattr"),
    (Refused(ENOSYS), "io_setup io_destroy io_getevents io_pgetevents io_submit io_cancel"),
    (Refused(ENOSYS), "io_uring_setup io_uring_enter io_uring_register fanotify_init fanotify_mark"),
    (Refused(ENOSYS), "mbind set_mempolicy get_mempolicy set_mempolicy_home_node migrate_pages move_pages"),
    (Refused(ENOSYS), "memfd_secret userfaultfd modify_ldt"),
    (Refused(ENOSYS), "add_key request_key keyctl perf_event_open bpf kcmp process_vm_readv process_vm_writev"),
    (Refused(ENOSYS), "seccomp landlock_create_ruleset landlock_add_rule landlock_restrict_self"),
    // Older kernels lack these.
    (Refused(ENOSYS), "vmsplice sched_setattr sched_getattr openat2 process_madvise process_mrelease cachestat"),
    (Refused(ENOSYS), "futex_waitv futex_wake futex_wait futex_requeue map_shadow_stack mseal statmount listmount"),
    (Refused(ENOSYS), "lsm_get_self_attr lsm_set_self_attr lsm_list_modules open_tree_attr listns rseq_slice_yield"),
    (Refused(ENOSYS), "setxattrat getxattrat listxattrat removexattrat file_getattr file_setattr"),
    // C libraries try these first.
    (Absent(ENOSYS), "clone3 rseq fchmodat2"),
    // Many processors have no protection keys, so runtimes work without them.
    (Absent(ENOSYS), "pkey_mprotect pkey_alloc pkey_free"),
    // Linux has removed these, has never implemented them, or keeps them for itself.
    (Absent(ENOSYS), "uselib sysfs _sysctl create_module get_kernel_syms query_module nfsservctl lookup_dcookie"),
    (Absent(ENOSYS), "getpmsg putpmsg afs_syscall tuxcall security vserver epoll_ctl_old epoll_wait_old"),
    (Absent(ENOSYS), "set_thread_area get_thread_area uprobe uretprobe"),
    (Absent(EINTR), "restart_syscall"),
    (Fatal, "remap_file_pages ustat"),
];

/// Returns the level of a system call without a handler.
pub(super) fn level_of(name: &str) -> Level<()> {
    OTHERS.iter().find(|(_, names)| names.split(' ').any(|other| other == name)).map_or(Refused(ENOSYS), |row| row.0)
}

pub(super) fn answer_without_handler(me: &Thread, number: c_long) -> Result<usize, Errno> {
    let Some(call) = Sysno::new(number as usize) else {
        return Err(Errno::refused(ENOSYS, format!("the unknown system call {number}")));
    };
    let by = if me.process.remote.is_some() { "the system call" } else { "`syscall` for" };
    level_of(call.name()).admit(&|| format!("{by} `{call}`")).map(|()| 0)
}
