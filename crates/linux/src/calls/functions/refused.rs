//! Functions that the simulation does not support, grouped by the alternative that the error message names, and
//! functions that always fail or do nothing.

use super::stubs::{Answer, Stub, stubs};
use Answer::{AsSystemCall, Deny, Fail, Ignore, Refuse};

const FORK: &str = "std's `Command` needs it for `pre_exec`, `uid` and `gid`, and for a name without `/` after a change \
    of `PATH` or `env_clear`; avoid these, or run the program as an executable, with `process::command`";
const PROGRAMS: &str = "start the other program with `posix_spawn`, or declare it as a process of the simulation, with \
    `process::program` or `process::command`";
const SHARED: &str = "share memory between the threads of one process, and connect processes by sockets";
const CLOCK: &str = "read clocks with `clock_gettime`, and change them by a fault such as `Fault::clock_step`";
const TIMERS: &str = "use `timerfd_create`, `setitimer`, or a thread that sleeps";
const USERS: &str = "each process runs as one user, which `getuid` and `getpwuid_r` return";
const NAMES: &str = "resolve names with `getaddrinfo`, and pass ports and protocols as numbers";
const FOLDERS: &str = "read directories with `opendir` and `readdir`";
const TEMPORARY: &str = "create temporary files with `mkstemp` or `mkdtemp`";
const JOIN: &str = "use `pthread_join`";
const SIGNALS: &str = "use `sigaction`, `sigprocmask`, `pthread_kill` and `sigwaitinfo`";
const TERMINALS: &str = "only executables have terminals; use pipes, or `process::command`";
const ASYNC: &str = "read and write files on threads";
const TEXT: &str = "format the text with `snprintf` and pass it to `write`";
const ENDS: &str = "write to `stderr` and call `exit`";
const MACHINE: &str = "simulated machines have fixed properties";

stubs! {
    Refuse(FORK) => fork vfork _Fork __fork __vfork clone __clone;
    Refuse(PROGRAMS) => execl execle execlp execv execve execvp execvpe execveat fexecve popen daemon wordexp rcmd
        rcmd_af rexec rexec_af iruserok iruserok_af ruserok ruserok_af ruserpass;
    Refuse(SHARED) => shm_open shm_unlink shmget shmat shmctl shmdt sem_open sem_close sem_unlink __mq_open_2
        mq_close mq_getattr mq_notify mq_receive mq_send mq_setattr mq_timedreceive mq_timedsend memfd_create ftok
        remap_file_pages;
    Refuse(CLOCK) => adjtime ntp_gettime ntp_gettimex ftime;
    Refuse(TIMERS) => timer_create timer_delete timer_getoverrun timer_gettime timer_settime ualarm profil sprofil;
    Refuse(USERS) => initgroups setlogin getlogin getpwuid getpwnam getpwent getpwent_r setpwent endpwent getpw
        getgrgid getgrnam getgrent getgrent_r setgrent endgrent getgrouplist group_member getspnam getspnam_r
        getspent getspent_r setspent endspent getsgnam getsgnam_r getsgent getsgent_r setsgent endsgent lckpwdf
        ulckpwdf getnetgrent getnetgrent_r setnetgrent endnetgrent innetgr getaliasbyname getaliasbyname_r
        getaliasent getaliasent_r setaliasent endaliasent getusershell setusershell endusershell __ivaliduser;
    Refuse(NAMES) => gethostbyname gethostbyname_r gethostbyname2 gethostbyname2_r gethostbyaddr gethostbyaddr_r
        gethostent gethostent_r sethostent endhostent getservbyname getservbyname_r getservbyport getservbyport_r
        getservent getservent_r setservent endservent getprotobyname getprotobyname_r getprotobynumber
        getprotobynumber_r getprotoent getprotoent_r setprotoent endprotoent getnetbyname getnetbyname_r
        getnetbyaddr getnetbyaddr_r getnetent getnetent_r setnetent endnetent getrpcbyname getrpcbyname_r
        getrpcbynumber getrpcbynumber_r getrpcent getrpcent_r setrpcent endrpcent ether_hostton ether_ntohost
        getaddrinfo_a gai_cancel gai_suspend res_query res_nquery res_querydomain res_nquerydomain res_search
        res_nsearch res_send res_nsend __res_randomid bindresvport rresvport rresvport_af getsourcefilter
        setsourcefilter getipv4sourcefilter setipv4sourcefilter sockatmark if_nameindex;
    Refuse(FOLDERS) => scandir scandir64 scandirat scandirat64 glob glob64 ftw ftw64 nftw nftw64 fts_open fts_read
        fts_children fts_set fts_close fts64_open fts64_read fts64_children fts64_set fts64_close getdirentries
        getdirentries64;
    Refuse(TEMPORARY) => tmpnam tmpnam_r tempnam mktemp;
    Refuse(JOIN) => pthread_tryjoin_np pthread_timedjoin_np pthread_clockjoin_np;
    Refuse(SIGNALS) => pthread_sigqueue sigqueue sigset sighold sigrelse sigignore sigpause __sigpause
        __xpg_sigpause sigblock sigsetmask siggetmask sigstack sigreturn sysv_signal __sysv_signal;
    Refuse(TERMINALS) => openpty forkpty login login_tty logout logwtmp getpt posix_openpt grantpt unlockpt ptsname
        ptsname_r __ptsname_r_chk getpass ttyname ttyname_r __ttyname_r_chk ttyslot getttyent getttynam setttyent
        endttyent getutent getutent_r getutid getutid_r getutline getutline_r pututline setutent endutent utmpname
        updwtmp getutxent getutxid getutxline pututxline setutxent endutxent utmpxname updwtmpx;
    Refuse(ASYNC) => aio_read aio_read64 aio_write aio_write64 aio_fsync aio_fsync64 aio_suspend aio_suspend64
        aio_cancel aio_cancel64 aio_error aio_error64 aio_return aio_return64 lio_listio lio_listio64;
    Refuse(TEXT) => dprintf vdprintf __dprintf_chk __vdprintf_chk backtrace_symbols_fd __backtrace_symbols_fd;
    Refuse(ENDS) => err errx verr verrx error error_at_line argp_error argp_failure argp_help argp_parse
        argp_state_help argp_usage;
    Refuse(MACHINE) => getdate getdate_r getfsent getfsfile getfsspec setfsent endfsent ulimit vlimit
        pthread_setattr_default_np pthread_setschedprio pthread_mutex_setprioceiling addmntent isfdtype;

    AsSystemCall => ptrace process_vm_readv process_vm_writev msgget msgctl msgrcv msgsnd mq_open mq_unlink
        clock_settime settimeofday unshare setns chroot sethostname setdomainname mlock mlock2 mlockall munlock
        munlockall fanotify_init fanotify_mark vmsplice pidfd_getfd process_madvise process_mrelease fsopen fsconfig
        fsmount fspick open_tree move_mount mount_setattr pkey_alloc pkey_free pkey_mprotect
        name_to_handle_at open_by_handle_at mount umount2 pivot_root swapon swapoff quotactl acct reboot vhangup
        iopl ioperm init_module delete_module;
    // These belong to such system calls, but have other names.
    Deny(libc::ENOSYS) => pkey_get pkey_set;
    Deny(libc::EPERM) => umount klogctl sethostid revoke;
    // Only executables have terminals.
    Fail(libc::ENOTTY) => tcgetattr tcsetattr tcdrain tcflow tcflush tcsendbreak tcgetpgrp tcsetpgrp tcgetsid gtty
        stty;
    // No log daemon is running.
    Ignore => syslog vsyslog __syslog_chk __vsyslog_chk openlog closelog __res_init __res_ninit __res_nclose;
}
