//! The table of system calls. Each row has the number, the functions of libc that take the same arguments, and the
//! handler. Where libc's function differs from the system call, it is in the table of [`functions`](super::functions).
//!
//! `tumult_interpose` exports the functions that native processes need too, such as `read` and `clock_gettime`.

use super::entry::table;
use super::handler::InProgram;
use super::{
    descriptors, epoll, eventfd, futex, identity, limits, pipe, poll, process, processors, scheduling, signals, time,
    timerfd, usage,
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
    [SYS_pipe on "x86_64"] pipe => pipe::pipe;
    [SYS_pipe2] pipe2 => pipe::pipe2;

    // Files

    // Sockets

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

    // The process and its user
    [SYS_exit_group] => process::exit_group;
    [SYS_prctl] prctl => process::prctl;
    [SYS_getpid] getpid => identity::getpid;
    [SYS_getppid] getppid => identity::getppid;
    [SYS_gettid] gettid => identity::gettid;
    [SYS_getpgrp on "x86_64"] getpgrp => identity::getpid;
    [SYS_getpgid] getpgid => identity::own_pid;
    [SYS_setpgid] setpgid => identity::setpgid;
    [SYS_getsid] getsid => identity::own_pid;
    [SYS_setsid] setsid => identity::setsid;
    [SYS_getuid] getuid => identity::getuid;
    [SYS_geteuid] geteuid => identity::getuid;
    [SYS_getgid] getgid => identity::getuid;
    [SYS_getegid] getegid => identity::getuid;
    [SYS_getresuid] getresuid => identity::getresuid;
    [SYS_getresgid] getresgid => identity::getresuid;
    [SYS_setuid] setuid => identity::setuid;
    [SYS_setgid] setgid => identity::setuid;
    [SYS_getgroups] getgroups => identity::getgroups;
    [SYS_getrlimit on "x86_64"] getrlimit getrlimit64 => limits::getrlimit;
    [SYS_setrlimit on "x86_64"] setrlimit setrlimit64 => limits::setrlimit;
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
