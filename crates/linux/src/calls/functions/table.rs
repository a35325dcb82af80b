//! The table of libc's functions that are no system calls, or differ from theirs.

use super::locks::{barriers, conditions, mutexes, once, rwlocks, semaphores, spins};
use super::{
    c11, descriptors, directories, entropy, environment, exits, host_names, interfaces, locale, machine, metadata,
    paths, registrations, signals, spawn, stdio, temporary, threads, users,
};
use crate::calls::entry::table;
use crate::calls::files::{self, attributes, io, names, open, space, special};
use crate::calls::handler::{ErrorNumber, InProgram};
use crate::calls::scheduling;
use crate::calls::sockets::transfer;

table! {
    // Descriptors and polling
    [] closefrom => descriptors::closefrom;
    [] eventfd_read => descriptors::eventfd_read;
    [] eventfd_write => descriptors::eventfd_write;
    [] epoll_pwait => descriptors::epoll_pwait;
    [] epoll_pwait2 => descriptors::epoll_pwait2;
    [] ppoll __ppoll_chk => descriptors::ppoll;
    [] pselect => descriptors::pselect;
    [] __fdelt_chk => descriptors::word_in_set;

    // Files
    [] __open_2 __open64_2 => open::open_without_mode;
    [] preadv2 => io::libc_preadv2;
    [] pwritev2 => io::libc_pwritev2;
    [] posix_fallocate posix_fallocate64 => ErrorNumber(space::posix_fallocate);
    [] lockf lockf64 => files::locks::lockf;
    [] mkstemp mkstemp64 => temporary::mkstemp;
    [] mkostemp => temporary::mkostemp;
    [] mkstemps => temporary::mkstemps;
    [] mkostemps => temporary::mkostemps;
    [] mkdtemp => temporary::mkdtemp;

    // Files: names and directories
    [] remove => names::remove;
    [] mkfifo => special::mkfifo;
    [] mkfifoat => special::mkfifoat;
    [] __xmknod => metadata::xmknod;
    [] __xmknodat => metadata::xmknodat;
    [] getcwd => paths::getcwd;
    [] getwd => paths::getwd;
    [] get_current_dir_name => paths::get_current_dir_name;
    [] realpath => paths::realpath;
    [] canonicalize_file_name => paths::canonicalize_file_name;
    [] opendir => directories::opendir;
    [] fdopendir => directories::fdopendir;
    [] readdir readdir64 => directories::readdir;
    [] readdir_r readdir64_r => ErrorNumber(directories::readdir_r);
    [] rewinddir => directories::rewinddir;
    [] telldir => directories::telldir;
    [] seekdir => directories::seekdir;
    [] dirfd => directories::dirfd;
    [] closedir => directories::closedir;

    // Files: metadata
    [] __xstat __xstat64 => metadata::xstat;
    [] __lxstat __lxstat64 => metadata::lxstat;
    [] __fxstat __fxstat64 => metadata::fxstat;
    [] __fxstatat __fxstatat64 => metadata::fxstatat;
    [] statvfs statvfs64 => metadata::statvfs;
    [] fstatvfs fstatvfs64 => metadata::fstatvfs;
    [] pathconf => metadata::pathconf;
    [] fpathconf => metadata::fpathconf;
    [] isatty => metadata::isatty;
    [] fchmodat => attributes::fchmodat_with_flags;
    [] lchmod => attributes::lchmod;
    [] futimens => attributes::futimens;
    [] futimes => attributes::futimes;
    [] lutimes => attributes::lutimes;

    // C streams
    [] fopen fopen64 => stdio::fopen;
    [] fdopen => stdio::fdopen;
    [] tmpfile tmpfile64 => stdio::tmpfile;
    [] freopen => stdio::freopen;
    [] freopen64 => stdio::freopen64;
    [] fflush => stdio::fflush;

    // Sockets
    [] send => transfer::send;
    [] recv => transfer::recv;
    [] __recv_chk => transfer::recv_chk;
    [] __recvfrom_chk => transfer::recvfrom_chk;
    [] getaddrinfo => host_names::getaddrinfo;
    [] freeaddrinfo => host_names::freeaddrinfo;
    [] getnameinfo => host_names::getnameinfo;
    [] getifaddrs => interfaces::getifaddrs;
    [] freeifaddrs => interfaces::freeifaddrs;
    [] if_nametoindex => interfaces::if_nametoindex;
    [] if_indextoname => interfaces::if_indextoname;

    // Signals
    [] sigaction => signals::sigaction;
    [] signal => signals::signal;
    [] siginterrupt => InProgram(signals::siginterrupt);
    [] sigprocmask => signals::sigprocmask;
    [] sigpending => signals::sigpending;
    [] sigsuspend => signals::sigsuspend;
    [] sigwaitinfo => signals::sigwaitinfo;
    [] sigtimedwait => signals::sigtimedwait;
    [] signalfd => signals::signalfd;
    [] raise => signals::raise;
    [] killpg => signals::killpg;
    [] sigwait => ErrorNumber(signals::sigwait);
    [] pthread_sigmask => ErrorNumber(signals::sigprocmask);
    [] pthread_kill => ErrorNumber(signals::pthread_kill);

    // Threads
    [] pthread_join => ErrorNumber(threads::pthread_join);
    [] pthread_detach => ErrorNumber(threads::pthread_detach);
    [] pthread_cancel => ErrorNumber(threads::pthread_cancel);
    [] pthread_setname_np => ErrorNumber(threads::pthread_setname_np);
    [] pthread_getname_np => ErrorNumber(threads::pthread_getname_np);
    [] pthread_getattr_np => ErrorNumber(threads::pthread_getattr_np);
    [] pthread_getaffinity_np => ErrorNumber(threads::pthread_getaffinity_np);
    [] pthread_setaffinity_np => ErrorNumber(threads::pthread_setaffinity_np);
    [] pthread_getschedparam => ErrorNumber(threads::pthread_getschedparam);
    [] pthread_setschedparam => ErrorNumber(threads::pthread_setschedparam);
    [] pthread_getcpuclockid => ErrorNumber(threads::pthread_getcpuclockid);
    [] pthread_key_create => ErrorNumber(registrations::pthread_key_create);
    [] pthread_key_delete => ErrorNumber(registrations::pthread_key_delete);
    [] __cxa_thread_atexit_impl => registrations::at_thread_exit;

    // Locks
    [] pthread_mutex_lock => ErrorNumber(mutexes::pthread_mutex_lock);
    [] pthread_mutex_timedlock => ErrorNumber(mutexes::pthread_mutex_timedlock);
    [] pthread_mutex_clocklock => ErrorNumber(mutexes::pthread_mutex_clocklock);
    [] pthread_mutex_trylock => ErrorNumber(mutexes::pthread_mutex_trylock);
    [] pthread_mutex_unlock => ErrorNumber(mutexes::pthread_mutex_unlock);
    [] pthread_cond_init => ErrorNumber(conditions::pthread_cond_init);
    [] pthread_cond_destroy => ErrorNumber(conditions::pthread_cond_destroy);
    [] pthread_cond_wait => ErrorNumber(conditions::pthread_cond_wait);
    [] pthread_cond_timedwait => ErrorNumber(conditions::pthread_cond_timedwait);
    [] pthread_cond_clockwait => ErrorNumber(conditions::pthread_cond_clockwait);
    [] pthread_cond_signal => ErrorNumber(conditions::pthread_cond_signal);
    [] pthread_cond_broadcast => ErrorNumber(conditions::pthread_cond_broadcast);
    [] pthread_rwlock_rdlock => ErrorNumber(rwlocks::rdlock);
    [] pthread_rwlock_wrlock => ErrorNumber(rwlocks::wrlock);
    [] pthread_rwlock_timedrdlock => ErrorNumber(rwlocks::timedrdlock);
    [] pthread_rwlock_timedwrlock => ErrorNumber(rwlocks::timedwrlock);
    [] pthread_rwlock_clockrdlock => ErrorNumber(rwlocks::clockrdlock);
    [] pthread_rwlock_clockwrlock => ErrorNumber(rwlocks::clockwrlock);
    [] pthread_rwlock_tryrdlock => ErrorNumber(rwlocks::tryrdlock);
    [] pthread_rwlock_trywrlock => ErrorNumber(rwlocks::trywrlock);
    [] pthread_rwlock_unlock => ErrorNumber(rwlocks::unlock);
    [] pthread_spin_lock => ErrorNumber(spins::pthread_spin_lock);
    [] pthread_spin_trylock => ErrorNumber(spins::pthread_spin_trylock);
    [] pthread_spin_unlock => ErrorNumber(spins::pthread_spin_unlock);
    [] pthread_barrier_wait => ErrorNumber(barriers::pthread_barrier_wait);
    [] pthread_once => InProgram(ErrorNumber(once::pthread_once));
    [] sem_wait => semaphores::sem_wait;
    [] sem_timedwait => semaphores::sem_timedwait;
    [] sem_clockwait => semaphores::sem_clockwait;
    [] sem_trywait => semaphores::sem_trywait;
    [] sem_post => semaphores::sem_post;

    // C11 threads
    [] thrd_create => c11::thrd_create;
    [] thrd_join => c11::thrd_join;
    [] thrd_detach => c11::thrd_detach;
    [] thrd_exit => InProgram(c11::thrd_exit);
    [] thrd_sleep => InProgram(c11::thrd_sleep);
    [] thrd_yield => scheduling::sched_yield;
    [] mtx_lock => c11::mtx_lock;
    [] mtx_trylock => c11::mtx_trylock;
    [] mtx_timedlock => c11::mtx_timedlock;
    [] mtx_unlock => c11::mtx_unlock;
    [] cnd_init => c11::cnd_init;
    [] cnd_wait => c11::cnd_wait;
    [] cnd_timedwait => c11::cnd_timedwait;
    [] cnd_destroy => conditions::pthread_cond_destroy;
    [] cnd_signal => conditions::pthread_cond_signal;
    [] cnd_broadcast => conditions::pthread_cond_broadcast;
    [] call_once => InProgram(once::pthread_once);

    // Children
    [] posix_spawn => ErrorNumber(spawn::posix_spawn);
    [] posix_spawnp => ErrorNumber(spawn::posix_spawnp);
    [] posix_spawn_file_actions_adddup2 => ErrorNumber(spawn::adddup2);
    [] system => spawn::system;
    [] wait __wait => spawn::wait;
    [] waitpid __waitpid => spawn::waitpid;
    [] wait3 => spawn::wait3;

    // The end of the process
    [] exit => exits::exit;
    [] _exit => exits::posix_exit;
    [] _Exit => exits::c99_exit;
    [] quick_exit => exits::quick_exit;
    [] abort => exits::abort;
    [] __assert_fail => InProgram(exits::assert_fail);
    [] __assert => InProgram(exits::assert);
    [] __cxa_atexit => registrations::at_exit;
    [] __register_atfork => registrations::at_fork;

    // Environment, time zone and locale
    [] secure_getenv => environment::variable;
    [] setenv => environment::setenv;
    [] unsetenv => environment::unsetenv;
    [] putenv => environment::putenv;
    [] clearenv => environment::clearenv;
    [] localtime => locale::localtime;
    [] localtime_r => locale::localtime_r;
    [] mktime => locale::mktime;
    [] ctime => locale::ctime;
    [] ctime_r => locale::ctime_r;
    [] tzset => locale::tzset;
    [] setlocale => locale::setlocale;
    [] newlocale => locale::newlocale;

    // The machine, the process and its user
    [] sysconf => machine::sysconf;
    [] get_nprocs get_nprocs_conf => machine::get_nprocs;
    [] get_phys_pages => machine::get_phys_pages;
    [] get_avphys_pages => machine::get_avphys_pages;
    [] getdtablesize => machine::getdtablesize;
    [] getloadavg => machine::getloadavg;
    [] getauxval => machine::getauxval;
    [] gethostname => machine::gethostname;
    [] getdomainname => machine::getdomainname;
    [] gethostid => machine::gethostid;
    [] setpgrp => machine::setpgrp;
    [] sched_getcpu => machine::sched_getcpu;
    [] sched_getaffinity => machine::sched_getaffinity;
    [] getpriority => machine::getpriority;
    [] nice => machine::nice;
    [] clock => machine::clock;
    [] clock_getcpuclockid => ErrorNumber(machine::clock_getcpuclockid);
    [] getpwuid_r => ErrorNumber(users::getpwuid_r);
    [] getpwnam_r => ErrorNumber(users::getpwnam_r);
    [] getgrgid_r => ErrorNumber(users::getgrgid_r);
    [] getgrnam_r => ErrorNumber(users::getgrnam_r);
    [] getlogin_r => ErrorNumber(users::getlogin_r);

    // Randomness
    [] arc4random => entropy::arc4random;
    [] arc4random_buf => entropy::arc4random_buf;
    [] arc4random_uniform => entropy::arc4random_uniform;
}
