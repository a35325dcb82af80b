//! Starts a real process that stops for its tracer before its first instruction.
//!
//! The child shares the memory of the simulator until its `execve`. A fork would copy the mappings of all simulated threads,
//! so the time for many machines would grow with their square.

use std::ffi::{CString, c_char, c_int, c_long, c_void};
use std::{io, ptr};

use libc::pid_t;
use tumult_interpose::{errno, real};

/// The error if the child cannot be traced. `execve` never returns this one.
pub(crate) const TRACING_DENIED: c_int = libc::ECHILD;
/// Size of the child's stack in bytes.
const STACK_LEN: usize = 64 << 10;

/// The memory through which parent and child communicate.
struct Shared {
    /// The path, and the null that ends both the arguments and the variables.
    arguments: [*const c_char; 2],
    parent: u32,
    error: c_int,
}

/// Starts the executable at `path`, without variables and standard streams.
pub(crate) fn traced(path: &str) -> io::Result<pid_t> {
    let path = CString::new(path)?;
    #[expect(clippy::disallowed_methods, reason = "the real ID, for a real child")]
    let mut shared = Shared { arguments: [path.as_ptr(), ptr::null()], parent: std::process::id(), error: 0 };
    let mut stack = Box::<[u128]>::new_uninit_slice(STACK_LEN / size_of::<u128>());
    let flags = libc::CLONE_VM | libc::CLONE_VFORK | libc::SIGCHLD;
    // SAFETY: this thread waits until the child no longer uses the stack, `shared` and the thread-locals.
    let pid = unsafe { libc::clone(in_child, stack.as_mut_ptr_range().end.cast(), flags, (&raw mut shared).cast()) };
    if pid < 0 {
        return Err(io::Error::last_os_error());
    }
    if shared.error != 0 {
        // SAFETY: the child is our own, and no status is requested.
        unsafe { libc::waitpid(pid, ptr::null_mut(), 0) };
        return Err(io::Error::from_raw_os_error(shared.error));
    }
    Ok(pid)
}

/// Makes only system calls, and returns only if one fails.
extern "C" fn in_child(shared: *mut c_void) -> c_int {
    // SAFETY: `traced` passes this type, and does not use it meanwhile.
    let shared = unsafe { &mut *shared.cast::<Shared>() };
    // SAFETY: each address below is that of a value of the type that its call reads.
    let call = |number: c_long, arguments: &[usize]| unsafe {
        real::syscall(number, std::array::from_fn(|n| arguments.get(n).copied().unwrap_or(0)))
    };
    // A signal of the terminal would stop the child for a tracer that still waits for `execve`.
    call(libc::SYS_setpgid, &[]);
    let no_signals = 0_u64;
    call(libc::SYS_rt_sigprocmask, &[libc::SIG_SETMASK as usize, &raw const no_signals as usize, 0, size_of::<u64>()]);
    // This ends the child with its parent until the tracer has set its options.
    call(libc::SYS_prctl, &[libc::PR_SET_PDEATHSIG as usize, libc::SIGKILL as usize]);
    call(libc::SYS_prctl, &[libc::PR_SET_NO_NEW_PRIVS as usize, 1]);
    call(libc::SYS_chdir, &[c"/".as_ptr() as usize]);
    for stream in 0..3 {
        call(libc::SYS_close, &[stream]);
    }
    let has_parent = call(libc::SYS_getppid, &[]) == c_long::from(shared.parent);
    shared.error = if has_parent && call(libc::SYS_ptrace, &[libc::PTRACE_TRACEME as usize]) == 0 {
        let arguments = &shared.arguments;
        call(libc::SYS_execve, &[arguments[0] as usize, arguments.as_ptr() as usize, arguments[1..].as_ptr() as usize]);
        errno::get()
    } else {
        TRACING_DENIED
    };
    1
}
