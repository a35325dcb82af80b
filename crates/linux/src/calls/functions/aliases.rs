//! Other names of functions that are defined elsewhere. C libraries are compiled against them, for example with buffer
//! checks (`_FORTIFY_SOURCE`), whose additional last argument is ignored.

/// Defines functions that jump to another one, with all arguments.
macro_rules! aliases {
    ($($name:ident = $defined:literal;)+) => {
        $(
            #[doc = concat!("Behaves like `", $defined, "`.")]
            ///
            /// # Safety
            /// The contract of libc's function applies.
            #[unsafe(naked)]
            #[unsafe(no_mangle)]
            unsafe extern "C" fn $name() {
                std::arch::naked_asm!(crate::arch::jump_to!($defined))
            }
        )+

        /// Returns the functions of this group with their names.
        pub(super) fn defined() -> Vec<crate::calls::entry::Definition> {
            vec![$((crate::calls::entry::c_name!($name), $name as *const std::ffi::c_void)),+]
        }
    };
}

aliases! {
    __read = "read";
    __read_chk = "read";
    __write = "write";
    __open = "open";
    __open64 = "open64";
    __openat_2 = "openat";
    __openat64_2 = "openat64";
    __close = "close";
    __lseek = "lseek";
    __pread64 = "pread64";
    __pread_chk = "pread";
    __pread64_chk = "pread64";
    __pwrite64 = "pwrite64";
    preadv64v2 = "preadv2";
    pwritev64v2 = "pwritev2";
    __fcntl = "fcntl";
fileno_unlocked = "fileno";
    __dup2 = "dup2";
    __pipe = "pipe";
    __poll = "poll";
    __select = "select";
    __connect = "connect";
    __send = "send";
    __statfs = "statfs";
    __readlink_chk = "readlink";
    __readlinkat_chk = "readlinkat";
    __realpath_chk = "realpath";
    __getcwd_chk = "getcwd";
    __getwd_chk = "getwd";
    euidaccess = "eaccess";
    mkostemp64 = "mkostemp";
    mkostemps64 = "mkostemps";
    mkstemps64 = "mkstemps";
    setmntent = "fopen";
    __setmntent = "fopen";
    __getpid = "getpid";
    __getpgid = "getpgid";
    __bsd_getpgrp = "getpgid";
    __setpgid = "setpgid";
    __getgroups_chk = "getgroups";
    __getlogin_r_chk = "getlogin_r";
    __gethostname_chk = "gethostname";
    __getdomainname_chk = "getdomainname";
    __getauxval = "getauxval";
    __sysconf = "sysconf";
    __gettimeofday = "gettimeofday";
    __nanosleep = "nanosleep";
    __sched_yield = "sched_yield";
    __sched_getparam = "sched_getparam";
    __sched_getscheduler = "sched_getscheduler";
    __sched_setscheduler = "sched_setscheduler";
    __sigaction = "sigaction";
    __sigsuspend = "sigsuspend";
    bsd_signal = "signal";
    ssignal = "signal";
    gsignal = "raise";
    timelocal = "mktime";
}
