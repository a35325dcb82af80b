//! Simulations that fail. They are ignored: the other tests run them for their tokens.

use std::sync::atomic::{AtomicU32, Ordering};
use std::sync::mpsc;
use std::time::Duration;
use std::{fs, thread};

use tumult_sim::process::{command, program};
use tumult_sim::{Sim, time};

const STEP: Duration = Duration::from_millis(10);

/// Each process has its own.
static DEPOSITS: AtomicU32 = AtomicU32::new(0);

fn deposit(amounts: &[u32]) {
    fs::create_dir("/data").unwrap();
    std::os::unix::fs::symlink("/data/balance", "/data/latest").unwrap();
    let mut balance = 0;
    for amount in amounts {
        thread::sleep(STEP);
        balance += amount;
        DEPOSITS.fetch_add(1, Ordering::Relaxed);
        fs::write("/data/balance", balance.to_string()).unwrap();
        println!("balance {balance}");
    }
    assert!(balance < 50, "the balance is too high");
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn thread_panics(sim: &mut Sim) {
    sim.process("other", program(|| deposit(&[1])));
    sim.client("bank", program(|| thread::scope(|scope| drop(scope.spawn(|| deposit(&[10, 20, 30]))))));
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn task_panics(sim: &mut Sim) {
    sim.client("bank", async || {
        for attempt in 0..5 {
            time::sleep(STEP).await;
            assert!(attempt < 3);
        }
    });
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn program_hangs(sim: &mut Sim) {
    fn wait(ticket: u32) -> u32 {
        let (_sender, answers) = mpsc::channel::<u32>();
        answers.recv().unwrap() + ticket
    }
    sim.process("other", program(|| wait(1)));
    sim.client("bank", program(|| wait(77)));
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn program_crashes(sim: &mut Sim) {
    fn store(address: usize) {
        // SAFETY: no memory has this address, so the write ends the process of the run, as the test wants.
        unsafe { (address as *mut u8).write_volatile(1) };
    }
    sim.client("bank", program(|| store(16)));
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn executable_panics(sim: &mut Sim) {
    sim.client("ledger", command(env!("CARGO_BIN_EXE_ledger")));
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn ordinary_test_panics() {
    deposit(&[60]);
}

#[tumult_sim::test(crash_states = 4)]
#[ignore = "planted failure, run by another test"]
fn file_is_torn(sim: &mut Sim) {
    sim.client(
        "bank",
        command("sh").args(["-c", "if [ -e /balance ]; then test -s /balance; else echo 1 >/balance; fi"]),
    );
    sim.run();
}
