//! Processes that end themselves: neither other processes nor the test are affected.

use std::cell::RefCell;
use std::rc::Rc;
use std::thread;
use std::time::Duration;

use tumult_sim::fault::Fault;
use tumult_sim::process::program;
use tumult_sim::{Cause, Failure, Sim};

/// Runs `main` as a client process beside another one that lasts a second.
fn ended(main: impl Fn() + 'static) -> Result<(), Failure> {
    let mut sim = Sim::new(1);
    sim.client("main", program(main));
    let other = sim.client("other", program(|| thread::sleep(Duration::from_secs(1))));
    let report = sim.try_run()?;
    assert!(report.output::<()>(other).is_some(), "the other process has finished");
    assert_eq!(report.ended_at().as_secs_f64().floor() as u64, 1);
    Ok(())
}

fn by(main: impl Fn() + 'static) -> String {
    let failure = ended(main).unwrap_err();
    assert_eq!(failure.process.as_deref(), Some("main"));
    match failure.cause {
        Cause::Ended { how } => how,
        other => panic!("unexpected cause: {other:?}"),
    }
}

#[test]
fn exit_0_from_any_thread_finishes_a_client_process() {
    ended(|| std::process::exit(0)).unwrap();
    ended(|| {
        thread::spawn(|| std::process::exit(0));
        thread::sleep(Duration::from_secs(100));
        unreachable!("the process has ended");
    })
    .unwrap();
    // SAFETY: these functions have no preconditions.
    ended(|| unsafe { libc::_exit(0) }).unwrap();
    ended(|| {
        // SAFETY: as above.
        unsafe { libc::syscall(libc::SYS_exit_group, 0) };
    })
    .unwrap();
}

#[test]
fn nonzero_exit_of_a_client_process_fails_the_run() {
    assert_eq!(by(|| std::process::exit(3)), "exit(3)");
    // SAFETY: the function has no precondition.
    assert_eq!(by(|| unsafe { libc::_exit(4) }), "_exit(4)");
    let text = ended(|| std::process::exit(3)).unwrap_err().to_string();
    assert_eq!(text, "main ended by exit(3)");
}

#[test]
fn abort_of_a_client_process_fails_the_run() {
    assert_eq!(by(|| std::process::abort()), "abort()");
    // SAFETY: the function has no precondition.
    assert_eq!(by(|| _ = unsafe { libc::raise(libc::SIGABRT) }), "raise(SIGABRT)");
}

#[test]
fn exit_or_abort_of_a_server_process_does_not_fail_the_run() {
    let incarnations = Rc::new(RefCell::new(0));
    let counted = Rc::clone(&incarnations);
    let mut sim = Sim::new(1);
    let server = sim.process(
        "server",
        program(move || {
            *counted.borrow_mut() += 1;
            if *counted.borrow() == 1 {
                std::process::exit(3)
            }
            std::process::abort()
        }),
    );
    sim.client("main", program(|| thread::sleep(Duration::from_secs(1))));
    sim.fault(Fault::restart(server).at(Duration::from_millis(10)));
    sim.run();
    assert_eq!(*incarnations.borrow(), 2);
}

#[test]
fn pause_blocks_until_a_signal() {
    ended(|| {
        // SAFETY: the function has no precondition.
        let waiting = thread::spawn(|| unsafe { libc::pause() });
        thread::sleep(Duration::from_millis(100));
        assert!(!waiting.is_finished());
    })
    .unwrap();
}

#[test]
fn threads_of_an_ended_process_are_never_resumed() {
    ended(|| {
        for _ in 0..3 {
            thread::spawn(|| {
                thread::sleep(Duration::from_millis(500));
                std::process::abort();
            });
        }
        thread::sleep(Duration::from_millis(100));
        std::process::exit(0);
    })
    .unwrap();
}

#[test]
fn programs_of_two_simulations_on_one_thread_run_in_turns() {
    let mut sims = [1, 2].map(|seconds| {
        let mut sim = Sim::new(seconds);
        sim.client(
            "main",
            program(move || thread::spawn(move || thread::sleep(Duration::from_secs(seconds))).join().unwrap()),
        );
        sim
    });
    for sim in &mut sims {
        sim.run_for(Duration::from_millis(500));
    }
    assert_eq!(sims.map(|mut sim| sim.run().ended_at().as_secs_f64() as u64), [1, 2]);
}
