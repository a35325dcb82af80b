//! The table of system calls. Each row has the number, the functions of libc that take the same arguments, and the
//! handler. Where libc's function differs from the system call, it is in the table of [`functions`](super::functions).
//!
//! `tumult_interpose` exports the functions that native processes need too, such as `read` and `clock_gettime`.

use super::entry::table;
use super::files::{
    attributes, copy, current, directories, io, locks, maps, names, open, space, special, stats, watches,
};
use super::handler::{ErrorNumber, InProgram};
use super::sockets::{self, messages, options, transfer};
use super::{
    children, descriptors, epoll, eventfd, futex, identity, ioctl, limits, pipe, poll, process, processors, scheduling,
    signals, time, timerfd, timers, usage,
};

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
    [SYS_fcntl] fcntl fcntl64 => descriptors::fcntl;
    [SYS_ioctl] ioctl => ioctl::ioctl;
    [SYS_pipe on "x86_64"] pipe => pipe::pipe;
    [SYS_pipe2] pipe2 => pipe::pipe2;

    // Files
    [SYS_open on "x86_64"] open open64 => open::open;
    [SYS_openat] openat openat64 => open::openat;
    [SYS_openat2] => open::openat2;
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
    [SYS_fdatasync] fdatasync => io::fsync;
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
    [SYS_setxattr] => attributes::xattr;
    [SYS_lsetxattr] => attributes::xattr;
    [SYS_fsetxattr] => attributes::xattr;
    [SYS_getxattr] => attributes::xattr;
    [SYS_lgetxattr] => attributes::xattr;
    [SYS_fgetxattr] => attributes::xattr;
    [SYS_listxattr] => attributes::xattr;
    [SYS_llistxattr] => attributes::xattr;
    [SYS_flistxattr] => attributes::xattr;
    [SYS_removexattr] => attributes::xattr;
    [SYS_lremovexattr] => attributes::xattr;
    [SYS_fremovexattr] => attributes::xattr;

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
    [SYS_pause on "x86_64"] pause => signals::pause;
    [SYS_signalfd4] => signals::signalfd4;
    [SYS_alarm on "x86_64"] alarm => timers::alarm;
    [SYS_getitimer] getitimer => timers::getitimer;
    [SYS_setitimer] setitimer => timers::setitimer;

    // The process and its user
    [SYS_exit_group] => process::exit_group;
    [SYS_wait4] wait4 => children::wait4;
    [SYS_waitid] waitid => children::waitid;
    [SYS_prctl] prctl => process::prctl;
    [SYS_getpid] getpid => identity::getpid;
    [SYS_getppid] getppid => children::getppid;
    [SYS_gettid] gettid => identity::gettid;
    [SYS_getpgrp on "x86_64"] getpgrp => children::getpgrp;
    [SYS_getpgid] getpgid => children::getpgid;
    [SYS_setpgid] setpgid => children::setpgid;
    [SYS_getsid] getsid => children::getsid;
    [SYS_setsid] setsid => children::setsid;
    [SYS_getuid] getuid => identity::getuid;
    [SYS_geteuid] geteuid => identity::getuid;
    [SYS_getgid] getgid => identity::getuid;
    [SYS_getegid] getegid => identity::getuid;
    [SYS_getresuid] getresuid => identity::getresuid;
    [SYS_getresgid] getresgid => identity::getresuid;
    [SYS_setuid] setuid => identity::setuid;
    [SYS_setgid] setgid => identity::setuid;
    [SYS_getgroups] getgroups => identity::getgroups;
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
}
