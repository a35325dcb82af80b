//! Signals: handlers, masks and waits on both arms, for signals that a process sends to itself, and signals sent by
//! faults.

use std::cell::Cell;
use std::ffi::c_int;
use std::mem::MaybeUninit;
use std::ptr::null_mut;
use std::rc::Rc;
use std::sync::atomic::{AtomicU32, Ordering};
use std::thread;
use std::time::Duration;

use libc::{SA_RESTART, SIG_BLOCK, SIG_SETMASK, SIGTERM, SIGUSR1, SIGUSR2, sigset_t};
use tokio::signal::unix::{SignalKind, signal};
use tumult_sim::fault::{Fault, Signal};
use tumult_sim::process::{program, tokio as on_tokio};
use tumult_sim::{Cause, Sim};

use super::os::{Waiter, both, close, count, eventfd, pipe, read, result, write};
use super::threads::alone;

fn set_of(signals: &[c_int]) -> sigset_t {
    let mut set = MaybeUninit::uninit();
    // SAFETY: `sigemptyset` initialises the set.
    unsafe {
        libc::sigemptyset(set.as_mut_ptr());
        signals.iter().for_each(|s| assert_eq!(libc::sigaddset(set.as_mut_ptr(), *s), 0));
        set.assume_init()
    }
}

fn holds(set: &sigset_t, signal: c_int) -> bool {
    // SAFETY: the set is initialised.
    unsafe { libc::sigismember(set, signal) == 1 }
}

fn handle(signal: c_int, handler: extern "C" fn(c_int), flags: c_int) {
    let action = libc::sigaction {
        sa_sigaction: handler as *const () as usize,
        sa_mask: set_of(&[]),
        sa_flags: flags,
        sa_restorer: None,
    };
    // SAFETY: the handlers are async-signal-safe.
    result(unsafe { libc::sigaction(signal, &raw const action, null_mut()) }).unwrap();
}

/// Changes the signal mask of the calling thread and returns the previous one.
fn mask(how: c_int, signals: &[c_int]) -> sigset_t {
    let (set, mut before) = (set_of(signals), set_of(&[]));
    // SAFETY: the pointers are valid.
    assert_eq!(unsafe { libc::pthread_sigmask(how, &raw const set, &raw mut before) }, 0);
    before
}

/// Signals the calling thread, because on the real arm the process is the whole test program.
fn raise(signal: c_int) {
    // SAFETY: the function has no precondition.
    assert_eq!(result(unsafe { libc::raise(signal) }), Ok(0));
}

static SEEN: AtomicU32 = AtomicU32::new(0);

extern "C" fn note(signal: c_int) {
    SEEN.fetch_add(if signal == SIGUSR1 { 1 } else { 100 }, Ordering::SeqCst);
}

/// Returns the sum of the noted signals since the last call.
fn seen() -> u32 {
    SEEN.swap(0, Ordering::SeqCst)
}

/// A single test for all handlers of these signals, because the real arm shares them across the test program.
#[test]
fn signal_handler_runs_unless_the_signal_is_blocked() {
    both(|| {
        handle(SIGUSR1, note, SA_RESTART);
        handle(SIGUSR2, note, 0);
        seen();
        raise(SIGUSR1);
        let mut all = vec![seen()];
        mask(SIG_BLOCK, &[SIGUSR1, SIGUSR2]);
        for signal in [SIGUSR1, SIGUSR2, SIGUSR1] {
            raise(signal);
        }
        let mut pending = set_of(&[]);
        // SAFETY: the pointer is valid for writes.
        unsafe { libc::sigpending(&raw mut pending) };
        all.extend([seen(), holds(&pending, SIGUSR1).into(), holds(&pending, SIGTERM).into()]);
        let before = mask(SIG_SETMASK, &[]);
        all.extend([seen(), holds(&before, SIGUSR2).into()]);
        // A signal always interrupts a wait for events. It interrupts a read only if the handler lacks `SA_RESTART`.
        let me = Waiter::current();
        // SAFETY: this thread joins each thread that signals it, and so outlives them.
        let interrupt = move |signal| unsafe { me.interrupt(signal) };
        let mut waits = vec![];
        for signal in [SIGUSR1, SIGUSR2] {
            let other = thread::spawn(move || interrupt(signal));
            // SAFETY: the list of descriptors is empty.
            waits.push(result(unsafe { libc::poll(null_mut(), 0, 60_000) }));
            other.join().unwrap();
            let [reader, writer] = pipe(0);
            let other = thread::spawn(move || {
                interrupt(signal);
                me.until_blocked();
                write(writer, b"x")
            });
            waits.push(read(reader, 1).map(|b| b.len() as c_int));
            other.join().unwrap().unwrap();
            close(reader);
            close(writer);
        }
        all.push(seen());
        (all, waits)
    });
}

#[test]
fn sigwait_returns_blocked_signals() {
    let (all, _) = alone(1, || {
        mask(SIG_BLOCK, &[SIGUSR1, SIGTERM]);
        let set = set_of(&[SIGUSR1, SIGTERM]);
        let waits = thread::spawn(move || {
            (0..2)
                .map(|_| {
                    let mut signal = 0;
                    // SAFETY: both pointers are valid.
                    assert_eq!(unsafe { libc::sigwait(&raw const set, &raw mut signal) }, 0);
                    signal
                })
                .collect::<Vec<_>>()
        });
        for signal in [SIGTERM, SIGUSR1] {
            thread::sleep(Duration::from_millis(10));
            // SAFETY: the function has no precondition.
            assert_eq!(unsafe { libc::kill(libc::getpid(), signal) }, 0);
        }
        let got = waits.join().unwrap();
        let none = libc::timespec { tv_sec: 0, tv_nsec: 5_000_000 };
        // SAFETY: both pointers are valid for reads.
        (got, result(unsafe { libc::sigtimedwait(&raw const set, null_mut(), &raw const none) }))
    });
    assert_eq!(all, (vec![SIGTERM, SIGUSR1], Err(libc::EAGAIN)));
}

#[test]
fn invalid_calls_return_the_errno_of_linux() {
    both(|| {
        let (ignore, none) = (libc::SIG_IGN, set_of(&[]));
        // SAFETY: the calls change nothing.
        unsafe {
            [
                result(libc::sigaction(0, std::ptr::null(), null_mut())),
                result(libc::sigaction(65, std::ptr::null(), null_mut())),
                result(if libc::signal(libc::SIGKILL, ignore) == libc::SIG_ERR { -1 } else { 0 }),
                result(libc::raise(-1)),
                result(libc::kill(libc::getpid(), 0)),
                Ok(libc::pthread_sigmask(77, &raw const none, null_mut())),
            ]
        }
    });
}

#[test]
fn unhandled_signal_ends_the_process() {
    let mut sim = Sim::new(1);
    sim.client("main", program(|| raise(SIGTERM)));
    let Cause::Ended { how } = sim.try_run().unwrap_err().cause else { panic!("unexpected cause") };
    assert_eq!(how, "raise(SIGTERM)");
    // Signals that are ignored, explicitly or by default, do not end the process.
    let (value, _) = alone(1, || {
        [libc::SIGPIPE, libc::SIGCHLD, libc::SIGWINCH].map(raise);
        // SAFETY: no handler is set.
        unsafe { libc::signal(SIGTERM, libc::SIG_IGN) };
        raise(SIGTERM);
        7
    });
    assert_eq!(value, 7);
}

/// Returns the progress of a process that receives a shutdown after 5.5 s, with a grace period of ten seconds.
fn asked_to_end(main: impl Fn(Rc<Cell<u32>>) + 'static) -> u32 {
    let (mut sim, done) = (Sim::new(3), Rc::new(Cell::new(0)));
    let noted = Rc::clone(&done);
    let server = sim.process("server", program(move || main(Rc::clone(&noted))));
    sim.fault(Fault::shutdown(server, Duration::from_secs(10)).at(Duration::from_millis(5_500)));
    sim.client("watch", async || tumult_sim::time::sleep(Duration::from_secs(30)).await);
    sim.run();
    done.get()
}

fn runtime() -> tokio::runtime::Runtime {
    tokio::runtime::Builder::new_current_thread().enable_all().build().unwrap()
}

#[test]
fn shutdown_ends_a_process_without_a_sigterm_handler() {
    let done = asked_to_end(|done| {
        for _ in 0..60 {
            done.set(done.get() + 1);
            thread::sleep(Duration::from_secs(1));
        }
    });
    assert_eq!(done, 6, "the process ends immediately, not after its grace period");
}

extern "C" fn wake(_: c_int) {
    // The write end of a pipe would do as well. The descriptor is valid only in this process.
    let n = 1_u64.to_ne_bytes();
    // SAFETY: the buffer is valid for reads.
    unsafe { libc::write(WAKE.load(Ordering::Relaxed) as c_int, n.as_ptr().cast(), n.len()) };
}

static WAKE: AtomicU32 = AtomicU32::new(0);

#[test]
fn sigterm_handler_allows_a_graceful_shutdown() {
    let done = asked_to_end(|done| {
        let fd = eventfd(0, 0);
        WAKE.store(fd as u32, Ordering::Relaxed);
        handle(SIGTERM, wake, SA_RESTART);
        assert_eq!(count(fd), Ok(1));
        thread::sleep(Duration::from_secs(3));
        done.set(9);
    });
    assert_eq!(done, 9);
}

#[test]
fn tokio_receives_sigterm_and_ends_gracefully() {
    for _ in 0..2 {
        let done = asked_to_end(|done| {
            runtime().block_on(async {
                let mut term = signal(SignalKind::terminate()).unwrap();
                let mut ticks = tokio::time::interval(Duration::from_secs(1));
                loop {
                    tokio::select! {
                        got = term.recv() => break assert_eq!(got, Some(())),
                        _ = ticks.tick() => done.set(done.get() + 1),
                    }
                }
            });
            done.set(done.get() + 100);
        });
        assert_eq!(done, 106);
    }
}

#[test]
fn tokio_signals_work_in_several_processes_and_after_a_restart() {
    let mut sim = Sim::new(5);
    let incarnations = Rc::new(Cell::new(0));
    let counted = Rc::clone(&incarnations);
    let again = sim.process(
        "again",
        on_tokio(async move || {
            counted.set(counted.get() + 1);
            let mut hang_up = signal(SignalKind::hangup()).unwrap();
            hang_up.recv().await;
        }),
    );
    sim.fault(Fault::restart(again).at(Duration::from_secs(2)));
    let beside = sim.client(
        "beside",
        on_tokio(async || {
            tokio::time::sleep(Duration::from_secs(5)).await;
            tokio::spawn(async { 4 }).await.unwrap()
        }),
    );
    let report = sim.run();
    assert_eq!((report.output::<i32>(beside), incarnations.get()), (Some(&4), 2));
}

/// Runs a tokio process that receives two signals. Returns the signals it received, and the number that a second
/// process did.
fn heard_of_two(threads: bool, also_beside: bool, share_statics: bool) -> Result<(String, u32), Cause> {
    let (mut sim, beside) = (Sim::new(9), Rc::new(Cell::new(0)));
    let build = move || {
        let mut builder = if threads {
            tokio::runtime::Builder::new_multi_thread()
        } else {
            tokio::runtime::Builder::new_current_thread()
        };
        builder.worker_threads(2).enable_all().build().unwrap()
    };
    let server = program(move || {
        build().block_on(async {
            let (mut hang_up, mut one) =
                (signal(SignalKind::hangup()).unwrap(), signal(SignalKind::user_defined1()).unwrap());
            let mut heard = String::new();
            for _ in 0..2 {
                tokio::select! {
                    _ = hang_up.recv() => heard.push('h'),
                    _ = one.recv() => heard.push('1'),
                }
            }
            heard
        })
    });
    let counted = Rc::clone(&beside);
    let other = program(move || {
        build().block_on(async {
            let mut hang_up = if also_beside { Some(signal(SignalKind::hangup()).unwrap()) } else { None };
            loop {
                match &mut hang_up {
                    Some(hang_up) => hang_up.recv().await.unwrap(),
                    None => tokio::time::sleep(Duration::from_secs(1)).await,
                }
                counted.set(counted.get() + u32::from(hang_up.is_some()));
            }
        });
    });
    let server = sim.client("server", if share_statics { server.shares_statics() } else { server.own_statics() });
    sim.process("beside", if share_statics { other.shares_statics() } else { other.own_statics() });
    sim.fault(Fault::signal(server, Signal::User1).at(Duration::from_secs(1)));
    sim.fault(Fault::signal(server, Signal::Hangup).at(Duration::from_secs(2)));
    let report = sim.try_run().map_err(|failure| failure.cause)?;
    Ok((report.output::<String>(server).unwrap().clone(), beside.get()))
}

#[test]
fn fault_signal_reaches_only_its_process_through_tokio() {
    for threads in [false, true] {
        for share_statics in [false, true] {
            assert_eq!(heard_of_two(threads, false, share_statics).unwrap(), ("1h".to_owned(), 0));
        }
        assert_eq!(heard_of_two(threads, true, false).unwrap(), ("1h".to_owned(), 0));
    }
    // A second process that listens for the same signal through a shared static would receive it too, which is wrong, so
    // the run fails. A runtime with worker threads receives it if one of them is awake at that moment: see
    // `docs/reference/calls.md`.
    let both = heard_of_two(false, true, true);
    let Err(Cause::Error { message }) = &both else { panic!("{both:?}") };
    assert!(message.contains("process `server`") && message.contains("process `beside`"), "{message}");
    assert!(message.contains("give them their own with `.own_statics()`"), "{message}");
}

#[test]
fn fault_signal_runs_the_handler_or_ends_the_process() {
    let (mut sim, seen) = (Sim::new(2), Rc::new(Cell::new(0)));
    let noted = Rc::clone(&seen);
    let handles = sim.process(
        "handles",
        program(move || {
            handle(SIGUSR1, note_fault, 0);
            loop {
                thread::sleep(Duration::from_secs(1));
                noted.set(FAULTS.load(Ordering::SeqCst));
            }
        }),
    );
    sim.fault(Fault::signal(handles, Signal::User1).at(Duration::from_millis(2_500)));
    sim.fault(Fault::signal(handles, Signal::User1).at(Duration::from_millis(4_500)));
    sim.fault(Fault::signal(handles, Signal::Quit).at(Duration::from_millis(7_500)));
    sim.client("watch", async || tumult_sim::time::sleep(Duration::from_secs(30)).await);
    sim.run();
    assert_eq!(seen.get(), 2);
}

static FAULTS: AtomicU32 = AtomicU32::new(0);

extern "C" fn note_fault(_: c_int) {
    FAULTS.fetch_add(1, Ordering::SeqCst);
}

#[test]
fn tokio_ctrl_c_receives_sigint() {
    let (heard, _) = alone(1, || {
        runtime().block_on(async {
            let other = tokio::spawn(tokio::signal::ctrl_c());
            tokio::time::sleep(Duration::from_millis(10)).await;
            raise(libc::SIGINT);
            other.await.unwrap().is_ok()
        })
    });
    assert!(heard);
}

extern "C" fn nothing(_: c_int) {}

#[test]
fn pause_and_sigsuspend_return_after_a_signal_handler() {
    let (got, _) = alone(1, || {
        handle(SIGUSR1, nothing, SA_RESTART);
        mask(SIG_BLOCK, &[SIGUSR1]);
        // SAFETY: the function has no precondition.
        let me = unsafe { libc::pthread_self() };
        let other = thread::spawn(move || {
            for _ in 0..2 {
                thread::sleep(Duration::from_millis(10));
                // SAFETY: the signalled thread is alive, because it joins this one.
                unsafe { libc::pthread_kill(me, SIGUSR1) };
            }
        });
        let none = set_of(&[]);
        // SAFETY: the pointer is valid for reads.
        let first = result(unsafe { libc::sigsuspend(&raw const none) });
        let blocked = holds(&mask(SIG_SETMASK, &[]), SIGUSR1);
        // SAFETY: the function has no precondition.
        let second = result(unsafe { libc::pause() });
        other.join().unwrap();
        (first, blocked, second)
    });
    assert_eq!(got, (Err(libc::EINTR), true, Err(libc::EINTR)));
}

#[test]
fn alternate_signal_stack_is_returned() {
    let (stack, _) = alone(1, || {
        let mut space = vec![0_u8; 1 << 16];
        let new = libc::stack_t { ss_sp: space.as_mut_ptr().cast(), ss_flags: 0, ss_size: space.len() };
        let (mut before, mut after) = (new, new);
        // SAFETY: the pointers are valid, and the memory outlives its use as a stack.
        unsafe {
            assert_eq!(libc::sigaltstack(&raw const new, &raw mut before), 0);
            assert_eq!(libc::sigaltstack(&raw const before, &raw mut after), 0);
        }
        (after.ss_sp == new.ss_sp, after.ss_size)
    });
    assert_eq!(stack, (true, 1 << 16));
}
