//! Executables on x86-64 Linux with glibc.
//!
//! - `executable`: finds an executable, and starts it as the first or as a further process of a machine
//! - `children`: new threads, processes and programs; `program` finds what to load, and `elf` reads its headers
//! - `spawned`: the children of programs that run in the address space of the simulator
//! - `tracee`: the real process: its registers, its memory, and the calls that the simulator makes in it
//! - `launch`, `confinement`: its start, and the filter that keeps it from the real system; `emulators`: systems that prevent that
//! - `process`: a process, as the handlers see it
//! - `image`, `space`, `ranges`: its address space, in which the simulator chooses every address
//! - `loader`: maps the executable and builds its stack, in place of the kernel
//! - `start_up`: the part of an ordinary program's run that all its seeds share
//! - `thread`: the loop of a proxy
//! - `calls`: the system calls that only executables make
//! - `vdso`: reads of the clocks without a call
//! - `spins`: loops that wait for another thread without a call
//! - `computation`: the limit for a thread that makes no call; `overdue`: the end of a run at its limit of real time
//! - `scans`: the results of searches in real files
//! - `frames`: the stack frames of signal handlers
//! - `cpuid`: the fixed processor; `entropy`: its random numbers; `counter`: its time-stamp counter
//! - `libraries`: the real files that the dynamic linker needs
//! - `marks`: the marks of `tumult-marks` inside an executable
//! - `atomics`: breakpoints at atomic operations; `instrumentation`: the hooks of an instrumented build
//! - `stacks`: the stacks of threads, with symbols and lines, for reports
//! - `core_file`: the memory and the threads of a process, for debuggers
//! - `snapshot`: copies of all processes, from which further runs continue

pub(crate) mod atomics;
pub(crate) mod calls;
pub(crate) mod children;
pub(crate) mod computation;
pub(crate) mod confinement;
pub(crate) mod core_file;
pub(crate) mod counter;
pub(crate) mod cpuid;
pub(crate) mod elf;
pub(crate) mod emulators;
pub(crate) mod entropy;
pub(crate) mod executable;
pub(crate) mod frames;
pub(crate) mod image;
pub(crate) mod instrumentation;
pub(crate) mod launch;
pub(crate) mod libraries;
pub(crate) mod loader;
pub(crate) mod marks;
pub(crate) mod overdue;
pub(crate) mod process;
pub(crate) mod program;
pub(crate) mod ranges;
pub(crate) mod scans;
pub(crate) mod snapshot;
pub(crate) mod space;
pub(crate) mod spawned;
pub(crate) mod spins;
pub(crate) mod stacks;
pub(crate) mod start_up;
pub(crate) mod thread;
pub(crate) mod tracee;
pub(crate) mod vdso;

pub use executable::Executable;
pub use snapshot::take_snapshot;
pub use spawned::allow_children;
