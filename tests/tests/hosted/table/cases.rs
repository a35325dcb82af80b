//! One call for each row of the table.
//!
//! A case has the constant, its [arguments](super::arguments), and the error if it fails. The test calls all functions
//! that the row names. If there are none, the arguments follow the name of a function that takes them too, and a colon.
//! That name is `none` if libc has no such function; [`kernel_forms`](super::kernel_forms) covers those that differ.

use super::Case;

macro_rules! cases {
    ($($constant:ident $text:literal $($error:ident)?;)*) => {
        &[$(Case { constant: stringify!($constant), number: libc::$constant, text: $text, error: cases!(@ $($error)?) }),*]
    };
    (@) => { None };
    (@ $error:ident) => { Some(libc::$error) };
}

pub(super) fn all() -> Vec<Case> {
    [DESCRIPTORS, FILES, SOCKETS, PROCESSES, ONLY_X86_64].concat()
}

const DESCRIPTORS: &[Case] = cases! {
    SYS_read "read: file out 9";
    SYS_readv "readv: file [out,3,out,9] 2";
    SYS_write "file [1,2] 9";
    SYS_writev "file [[1],3,[2],8] 2";
    SYS_close "file";
    SYS_close_range "file 100 0";
    SYS_dup "file";
    SYS_dup3 "file 20 0";
    SYS_fcntl "file 5 [1,0,10]";
    SYS_pipe2 "out 2048";
    SYS_epoll_create1 "0";
    SYS_epoll_ctl "epoll 1 reader [1,5]";
    SYS_epoll_pwait "epoll_pwait: epoll out 4 10 [512]? 8";
    SYS_epoll_pwait2 "epoll_pwait2: epoll out 4 [1,0]? [512]? 8";
    SYS_ppoll "ppoll: [reader:1] 1 [1,0]? [512]? 8";
    SYS_pselect6 "pselect: 5 [24]? [24]? 0 [1,0]? 0 reader";
    SYS_eventfd2 "3 2048";
    SYS_timerfd_create "1 0";
    SYS_timerfd_settime "timer 0 [0,0,1,0] out?";
    SYS_timerfd_gettime "timer out";
    SYS_futex "none: [1] 0 1 [1,0]?" ETIMEDOUT;
};

const FILES: &[Case] = cases! {
    SYS_openat "dir ./new 66 384";
    SYS_openat2 "none: dir ./file? out? 24" ENOSYS;
    SYS_umask "63";
    SYS_pread64 "file out 9 4995";
    SYS_pwrite64 "file [1,2] 9 100";
    SYS_preadv "file [out,3,out,9] 2 4995";
    SYS_pwritev "file [[1],3,[2],8] 2 100";
    SYS_preadv2 "preadv2: file [out,3,out,9] 2 4995 0 0";
    SYS_pwritev2 "pwritev2: file [[1],3,[2],8] 2 100 0 0";
    SYS_lseek "file -10 2";
    SYS_truncate "/d/file 10";
    SYS_ftruncate "file 10";
    SYS_fsync "file";
    SYS_fdatasync "file";
    SYS_sync_file_range "file 0 10 2";
    SYS_syncfs "file";
    SYS_sync "";
    SYS_fallocate "file 0 0 9000";
    SYS_fadvise64 "file 0 10 1";
    SYS_fadvise64 "file 0 10 99" EINVAL;
    SYS_readahead "file 0 10";
    SYS_copy_file_range "file [4990]? new_file [3]? 20 0";
    SYS_tee "reader writer 20 0";
    SYS_splice "reader 0 file [3]? 20 0";
    SYS_sendfile "writer file [4990]? 20";
    SYS_flock "file 2";
    SYS_fstat "file out";
    SYS_newfstatat "dir ./link out 256";
    SYS_statx "dir ./file 0 4095 out";
    SYS_statfs "/d out";
    SYS_fstatfs "file out";
    SYS_faccessat "faccessat: dir ./file 6 0";
    SYS_faccessat2 "dir ./link 0 256";
    SYS_mkdirat "dir ./new 448";
    SYS_mknodat "dir ./new 4480 0";
    SYS_unlinkat "dir ./empty 512";
    SYS_renameat "dir ./file dir ./new";
    SYS_renameat2 "dir ./file dir ./new 1";
    SYS_linkat "dir ./file dir ./new 0";
    SYS_symlinkat "./file dir ./new";
    SYS_readlinkat "dir ./link out 20";
    SYS_getdents64 "dir out 500";
    SYS_chdir "/d";
    SYS_fchdir "dir";
    SYS_getcwd "none: out 20";
    SYS_fchmod "file 384";
    SYS_fchmodat "fchmodat: dir ./file 384 0";
    SYS_fchown "file 1000 1000";
    SYS_fchownat "dir ./file 1000 1000 0";
    SYS_utimensat "dir ./file? [1,2,3,4]? 0";
    SYS_inotify_init1 "2048";
    SYS_inotify_add_watch "inotify /d/file 2";
    SYS_inotify_rm_watch "inotify 1";
    SYS_mmap "0 4096 1 1 file 0";
    SYS_mremap "map 4096 8192 1 0";
    SYS_msync "map 4096 4";
    SYS_munmap "map 4096";
    SYS_setxattr "/d/file ./name out 1 0" ENOTSUP;
    SYS_lsetxattr "/d/file ./name out 1 0" ENOTSUP;
    SYS_fsetxattr "file ./name out 1 0" ENOTSUP;
    SYS_getxattr "/d/file ./name out? 1" ENOTSUP;
    SYS_lgetxattr "/d/file ./name out? 1" ENOTSUP;
    SYS_fgetxattr "file ./name out? 1" ENOTSUP;
    SYS_listxattr "/d/file out? 1";
    SYS_llistxattr "/d/file out? 1";
    SYS_flistxattr "file out? 1";
    SYS_removexattr "/d/file ./name" ENOTSUP;
    SYS_lremovexattr "/d/file ./name" ENOTSUP;
    SYS_fremovexattr "file ./name" ENOTSUP;
};

const SOCKETS: &[Case] = cases! {
    SYS_socket "2 1 0";
    SYS_socketpair "1 1 0 out";
    SYS_bind "socket address 16";
    SYS_listen "socket 5";
    SYS_accept "listener out? [16]";
    SYS_accept4 "listener out? [16] 2048";
    SYS_connect "udp address 16";
    SYS_getsockname "tcp out [16]";
    SYS_getpeername "tcp out [16]";
    SYS_shutdown "tcp 1";
    SYS_setsockopt "tcp 1 9 [1] 4";
    SYS_getsockopt "tcp 1 3 out [4]";
    SYS_ioctl "tcp 21531 out";
    SYS_sendto "udp [1,2] 9 0 address? 16";
    SYS_recvfrom "udp out 20 0 out? [16]";
    SYS_sendmsg "tcp [0,0,[[1],3,[2],8],2] 0";
    SYS_recvmsg "udp [out,16,[out,3,out,9],2] 0";
    SYS_sendmmsg "udp [0,0,[[1],3],1] 1 0";
    SYS_recvmmsg "udp [0,0,[out,20],1] 1 0 [1,0]?";
};

const PROCESSES: &[Case] = cases! {
    SYS_clock_gettime "clock_gettime: 0 out";
    SYS_gettimeofday "gettimeofday: out? [5]?";
    SYS_nanosleep "nanosleep: [1,5] out?";
    SYS_clock_nanosleep "clock_nanosleep: 1 0 [1,5] out?";
    SYS_getrandom "getrandom: out 20 0";
    SYS_clock_getres "1 out?";
    SYS_times "[5]?";
    SYS_getrusage "0 out";
    SYS_rt_sigaction "sigaction: 13 0 out? 8";
    SYS_rt_sigprocmask "sigprocmask: 0 [2048]? out? 8 pending";
    SYS_rt_sigpending "sigpending: out 8 pending";
    SYS_rt_sigsuspend "sigsuspend: [0] 8 later" EINTR;
    SYS_rt_sigtimedwait "sigtimedwait: [512] out? [1,0]? 8 pending";
    SYS_sigaltstack "[out,0,100000]? 0";
    SYS_kill "pid 10 later";
    SYS_tgkill "pid pid 10 later";
    SYS_signalfd4 "none: -1 [512] 8 2048";
    SYS_getitimer "0 out";
    SYS_setitimer "0 [0,0,1,0]? [5]?";
    SYS_wait4 "-1 out? 1 out?" ECHILD;
    SYS_waitid "0 0 out? 4" ECHILD;
    SYS_exit_group "_exit: 0";
    SYS_prctl "16 out";
    SYS_getpid "";
    SYS_getppid "";
    SYS_gettid "";
    SYS_getpgid "0";
    SYS_setpgid "0 0";
    SYS_getsid "0";
    SYS_setsid "" EPERM;
    SYS_getuid "";
    SYS_geteuid "";
    SYS_getgid "";
    SYS_getegid "";
    SYS_getresuid "out out out";
    SYS_getresgid "out out out";
    SYS_setuid "1000";
    SYS_setgid "1000";
    SYS_getgroups "4 out?";
    SYS_setgroups "1 [5]?" EPERM;
    SYS_setreuid "1000 -1";
    SYS_setregid "0 -1" EPERM;
    SYS_setresuid "1000 -1 0" EPERM;
    SYS_setresgid "1000 -1 1000";
    SYS_setfsuid "0";
    SYS_setfsgid "1000";
    SYS_capget "[537396514] [5]?";
    SYS_capset "[537396514] [0]";
    SYS_personality "-1";
    SYS_pidfd_open "pid 0";
    SYS_pidfd_send_signal "file 10 0 0" EBADF;
    SYS_tkill "none: pid 10 later";
    SYS_rt_sigqueueinfo "none: pid 10 [10,-1] later";
    SYS_rt_tgsigqueueinfo "none: pid pid 10 [10,-1] later";
    SYS_timer_create "none: 1 0 out";
    SYS_timer_settime "none: 7 0 [0]? 0" EINVAL;
    SYS_timer_gettime "none: 7 out?" EINVAL;
    SYS_timer_getoverrun "none: 7" EINVAL;
    SYS_timer_delete "none: 7" EINVAL;
    SYS_adjtimex "out";
    SYS_clock_adjtime "0 [1]" EPERM;
    SYS_mprotect "none: map 4096 1";
    SYS_madvise "none: map 4096 4";
    SYS_mincore "none: map 4096 out";
    SYS_membarrier "none: 8 0";
    SYS_memfd_create "none: ./name 1";
    SYS_shmget "none: 0 4096 384";
    SYS_shmat "none: 7 0 0" EINVAL;
    SYS_shmdt "none: map" EINVAL;
    SYS_shmctl "none: 7 0 0" EINVAL;
    SYS_semget "0 2 384";
    SYS_semop "7 [0] 1" EINVAL;
    SYS_semtimedop "7 [0] 1 0" EINVAL;
    SYS_semctl "7 0 12" EINVAL;
    SYS_sched_get_priority_min "sched_get_priority_min: 1";
    SYS_sched_get_priority_max "sched_get_priority_max: 1";
    SYS_sched_rr_get_interval "0 out";
    SYS_ioprio_get "none: 1 0";
    SYS_ioprio_set "none: 1 0 8192" EPERM;
    SYS_mlock "mlock: map 4096";
    SYS_chroot "chroot: /d?" EPERM;
    SYS_getrlimit "7 out";
    SYS_setrlimit "7 [50,60]";
    SYS_prlimit64 "0 7 [50,60]? out?";
    SYS_uname "out";
    SYS_sysinfo "out";
    SYS_getcpu "[5]? [5]?";
    SYS_sched_getaffinity "none: 0 128 out";
    SYS_sched_setaffinity "0 8 [1]";
    SYS_sched_yield "";
    SYS_getpriority "none: 0 0";
    SYS_setpriority "0 0 5";
    SYS_sched_getscheduler "0";
    SYS_sched_setscheduler "0 3 [0]?";
    SYS_sched_getparam "0 [5]?";
    SYS_sched_setparam "0 [0]?";
};

#[cfg(not(target_arch = "x86_64"))]
const ONLY_X86_64: &[Case] = &[];

#[cfg(target_arch = "x86_64")]
const ONLY_X86_64: &[Case] = cases! {
    SYS_dup2 "file 20";
    SYS_pipe "out";
    SYS_epoll_create "1";
    SYS_epoll_wait "epoll out 4 10";
    SYS_poll "[reader:1] 1 10";
    SYS_select "5 [24]? [24]? 0 [1,0]? reader";
    SYS_eventfd "eventfd: 3 0";
    SYS_open "/d/new 66 384";
    SYS_creat "/d/new 384";
    SYS_stat "/d/link out";
    SYS_lstat "/d/link out";
    SYS_access "/d/file 6";
    SYS_mkdir "/d/new 448";
    SYS_mknod "/d/new 4480 0";
    SYS_rmdir "/d/empty";
    SYS_unlink "/d/file";
    SYS_rename "/d/file /d/new";
    SYS_link "/d/file /d/new";
    SYS_symlink "./file /d/new";
    SYS_readlink "/d/link out 20";
    SYS_chmod "/d/file 384";
    SYS_chown "/d/file 1000 1000";
    SYS_lchown "/d/link 1000 1000";
    SYS_utime "/d/file [1,2]?";
    SYS_utimes "/d/file [1,2,3,4]?";
    SYS_futimesat "dir ./file? [1,2,3,4]?";
    SYS_inotify_init "";
    SYS_time "time: out?";
    SYS_pause "later" EINTR;
    SYS_alarm "5";
    SYS_getdents "none: dir out 500";
    SYS_signalfd "none: -1 [512] 8";
    SYS_getpgrp "";
};
