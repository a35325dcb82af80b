//! Programs that never make progress: the report names the process, the line and the reason.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::future::poll_fn;
use std::hint::black_box;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex};
use std::task::{Poll, Waker};
use std::thread;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio::sync::{Notify, oneshot};
use tumult_sim::{Fault, Sim, process, task, time::sleep};

#[path = "common/child.rs"]
mod child;

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_task_that_yields(sim: &mut Sim) {
    sim.client("waiter", || async {
        while !black_box(false) {
            task::yield_now().await;
        }
    });
    sim.run();
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_tokio_task_that_yields(sim: &mut Sim) {
    let yields = || async {
        while !black_box(false) {
            tokio::task::yield_now().await;
        }
    };
    sim.client("waiter", process::tokio(move || async move { tokio::spawn(yields()).await.unwrap() }));
    sim.run();
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_thread_that_spins(sim: &mut Sim) {
    sim.client(
        "waiter",
        process::program(|| {
            let done = AtomicBool::new(false);
            while !done.load(Ordering::Acquire) {
                std::hint::spin_loop();
            }
        }),
    );
    sim.run();
}

/// The duration between the two locks of a transfer, so that each of two transfers gets its first one.
const BETWEEN: Duration = Duration::from_millis(1);

fn transfer(from: &Mutex<u64>, to: &Mutex<u64>) {
    let mut from = from.lock().unwrap();
    thread::sleep(BETWEEN);
    *to.lock().unwrap() += *from;
    *from = 0;
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_deadlock_of_threads(sim: &mut Sim) {
    let main = || {
        let accounts = Arc::new((Mutex::new(1), Mutex::new(2)));
        let same = Arc::clone(&accounts);
        let other = thread::spawn(move || transfer(&same.1, &same.0));
        transfer(&accounts.0, &accounts.1);
        other.join().unwrap();
    };
    sim.client("bank", process::program(main));
    sim.run();
}

async fn transfer_async(from: Arc<tokio::sync::Mutex<u64>>, to: Arc<tokio::sync::Mutex<u64>>) {
    let mut from = from.lock().await;
    tokio::time::sleep(BETWEEN).await;
    *to.lock().await += *from;
    *from = 0;
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_deadlock_of_tasks(sim: &mut Sim) {
    let main = async || {
        let account = |money| Arc::new(tokio::sync::Mutex::new(money));
        let (one, two) = (account(1), account(2));
        let first = tokio::spawn(transfer_async(Arc::clone(&one), Arc::clone(&two)));
        let second = tokio::spawn(transfer_async(two, one));
        first.await.unwrap();
        second.await.unwrap();
    };
    sim.client("bank", process::tokio(main));
    sim.run();
}

/// Notifies before there is a waiter.
async fn misses_notification() {
    let notify = Notify::new();
    notify.notify_waiters();
    notify.notified().await;
}

/// Keeps the sender for as long as it waits for the answer.
async fn keeps_sender() {
    let (_sender, answer) = oneshot::channel::<()>();
    answer.await.unwrap();
}

/// Stores its waker where nothing wakes it.
async fn forgets_waker() {
    let stored: Mutex<Option<Waker>> = Mutex::default();
    poll_fn(|cx| {
        *stored.lock().unwrap() = Some(cx.waker().clone());
        Poll::<()>::Pending
    })
    .await;
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_lost_wakes(sim: &mut Sim) {
    let main = async {
        tokio::spawn(misses_notification());
        tokio::spawn(keeps_sender());
        tokio::spawn(forgets_waker()).await.unwrap();
    };
    // A multi-thread runtime.
    sim.client("app", process::program(process::once(|| Runtime::new().unwrap().block_on(main))));
    sim.run();
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_lost_reply(sim: &mut Sim) {
    let serve = async || {
        let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        loop {
            let (mut stream, _) = listener.accept().await.unwrap();
            let request = stream.read_u8().await.unwrap();
            tokio::time::sleep(Duration::from_millis(100)).await;
            stream.write_u8(request).await.unwrap();
        }
    };
    let ask = async || {
        let mut stream = TcpStream::connect("server:80").await.unwrap();
        stream.write_u8(7).await.unwrap();
        stream.read_u8().await.unwrap()
    };
    let server = sim.process("server", process::tokio(serve));
    sim.client("client", process::tokio(ask));
    sim.fault(Fault::power_loss(server).at(Duration::from_millis(50)).lasting(Duration::from_millis(10)));
    sim.run();
}

/// Has room for the waker of only one task.
#[derive(Clone, Default)]
struct Slot(Arc<Mutex<Option<Waker>>>);

impl Slot {
    async fn store(self, result: Poll<()>) {
        poll_fn(|cx| {
            *self.0.lock().unwrap() = Some(cx.waker().clone());
            result
        })
        .await;
    }

    async fn clear_soon(self) {
        tokio::time::sleep(BETWEEN).await;
        self.0.lock().unwrap().take();
    }
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_lost_wakers(sim: &mut Sim) {
    let in_main = async || {
        let slot = Slot::default();
        tokio::spawn(slot.clone().clear_soon());
        slot.store(Poll::Pending).await;
    };
    let in_tasks = async || {
        let slot = Slot::default();
        tokio::spawn(slot.clone().store(Poll::Pending));
        tokio::spawn(async {
            tokio::time::sleep(3 * BETWEEN).await;
            poll_fn(|_| Poll::<()>::Pending).await;
        });
        slot.clear_soon().await;
        keeps_sender().await;
    };
    sim.client("client", process::tokio(keeps_sender));
    sim.process("single", process::tokio(in_main));
    sim.process("multi", process::program(move || Runtime::new().unwrap().block_on(in_main())));
    sim.process("spawner", process::tokio(in_tasks));
    sim.run();
}

/// A combinator with a waker of its own, like `FuturesUnordered`.
struct Forwarder(Waker);

impl std::task::Wake for Forwarder {
    fn wake(self: Arc<Self>) {
        self.0.wake_by_ref();
    }
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_hang_after_harmless_drops(sim: &mut Sim) {
    let main = async || {
        let slot = Slot::default();
        for result in [Poll::Ready(()), Poll::Pending] {
            let task = tokio::spawn(slot.clone().store(result));
            slot.clone().clear_soon().await;
            task.abort();
        }
        tokio::task::JoinSet::new().spawn(keeps_sender());
        tokio::spawn(slot.clone().store(Poll::Ready(())));
        let mut inner = None;
        poll_fn(|cx| {
            inner = Some(black_box(&Waker::from(Arc::new(Forwarder(cx.waker().clone())))).clone());
            Poll::<()>::Pending
        })
        .await;
    };
    let leaves_runtime = || {
        let (runtime, slot) = (Runtime::new().unwrap(), Slot::default());
        runtime.block_on(slot.clone().store(Poll::Ready(())));
        runtime.spawn(slot.clear_soon());
        runtime.block_on(std::future::pending::<()>());
    };
    sim.client("app", process::tokio(main));
    sim.process("idle", process::program(leaves_runtime));
    sim.run();
}

/// Counts for centuries. Unlike a wait, the loop would end by itself.
fn count() {
    let mut n = 0_u64;
    while n < u64::MAX {
        n = black_box(n + 1);
    }
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_task_that_computes(sim: &mut Sim) {
    sim.client("counter", || async {
        sleep(Duration::from_millis(3)).await;
        count();
    });
    sim.run();
}

#[tumult_sim::test(seeds = 20)]
#[ignore = "planted: another test runs it in a separate process"]
fn planted_thread_that_computes(sim: &mut Sim) {
    sim.client("counter", process::program(count));
    sim.run();
}

/// Returns the report of a planted test, from its line WHAT.
fn report(planted: &str) -> String {
    let (passed, said) = child::run(planted, &[("TUMULT_EXPLAIN", "off")]);
    assert!(!passed);
    said.split_once(" WHAT ").unwrap_or_else(|| panic!("no report in\n{said}")).1.to_owned()
}

/// Returns the location of a line of this file, as reports show it.
fn place(code: &str) -> String {
    let line = include_str!("hangs.rs").lines().position(|line| line.trim() == code);
    format!("tests/tests/hangs.rs:{}", 1 + line.unwrap_or_else(|| panic!("there is no line `{code}`")))
}

/// Fails unless a thread or a task of `process` waits for `reason` at the line with this code.
#[track_caller]
fn assert_waits(report: &str, process: &str, reason: &str, code: &str) {
    let place = place(code);
    let is_row = |line: &str| line.trim().starts_with(process) && line.contains(&format!(" waits for {reason}"));
    let waits = report.lines().zip(report.lines().skip(1)).any(|(row, frame)| is_row(row) && frame.ends_with(&place));
    assert!(waits, "`{process}` does not wait for {reason} at {place} in:\n{report}");
}

#[test]
fn deadlock_of_mutexes_is_reported_with_the_lines_that_lock() {
    let threads = report("planted_deadlock_of_threads");
    assert!(threads.contains("deadlock: no event is left, but bank has not finished"), "{threads}");
    for thread in ["bank             main thread", "bank             thread 1"] {
        assert_waits(&threads, thread, "a futex (std::sync::", "*to.lock().unwrap() += *from;");
    }
    assert_eq!(threads.matches(", since 0.001").count(), 2, "{threads}");
    let tasks = report("planted_deadlock_of_tasks");
    assert_waits(&tasks, "bank", "tokio::sync::mutex in `*to.lock().await += *from;`", "*to.lock().await += *from;");
    assert_waits(&tasks, "bank", "tokio::runtime::task::join::JoinHandle", "first.await.unwrap();");
    assert!(tasks.contains("and 1 more"), "both transfers wait: {tasks}");
}

#[test]
fn lost_wakes_are_reported_with_the_lines_that_wait() {
    let report = report("planted_lost_wakes");
    assert_waits(&report, "app", "tokio::sync::notify::Notified", "notify.notified().await;");
    assert_waits(&report, "app", "tokio::sync::oneshot::Receiver", "answer.await.unwrap();");
    assert_waits(&report, "app", "a call of its waker", "*stored.lock().unwrap() = Some(cx.waker().clone());");
}

#[test]
fn tasks_without_a_waker_come_first_with_the_line_that_dropped_it() {
    let report = report("planted_lost_wakers");
    let rows: Vec<&str> = report.lines().filter(|line| line.contains(" waits for ")).collect();
    assert!(rows[..4].iter().all(|row| row.contains("stuck task")) && rows[4].contains("client"), "{report}");
    assert_eq!(report.matches("nothing can wake it: its last waker was dropped at 0.00").count(), 3, "{report}");
    assert_eq!(report.matches(&place("self.0.lock().unwrap().take();")).count(), 3, "{report}");
    assert!(rows[3].contains("a future that keeps no waker") && rows[3].contains("sleep(3 * BETWEEN)"), "{report}");
}

#[test]
fn ended_tasks_and_inner_wakers_are_not_listed() {
    let report = report("planted_hang_after_harmless_drops");
    let tasks: Vec<&str> = report.lines().filter(|line| line.contains(" task  ")).collect();
    assert!(matches!(tasks[..], [only] if only.contains("Forwarder") && !only.contains("stuck")), "{report}");
    let mut frames = report.lines().skip_while(|line| *line != tasks[0]).skip(1).take_while(|it| !it.contains("idle"));
    assert!(!frames.any(|line| line.contains("and 1 more")), "{report}");
}

#[test]
fn unknown_layout_of_tasks_hides_only_spawned_tasks_without_a_waker() {
    let (_, said) =
        child::run("planted_lost_wakers", &[("TUMULT_EXPLAIN", "off"), ("TUMULT_TEST_BROKEN", "TokioTasks")]);
    assert!(said.contains("reports omit spawned tasks without a waker"), "{said}");
    assert_eq!(said.matches("stuck task").count(), 2, "{said}");
}

#[test]
fn lost_reply_is_reported_with_the_line_that_reads() {
    let report = report("planted_lost_reply");
    assert_waits(&report, "client", "tokio::net::tcp::stream::TcpStream", "stream.read_u8().await.unwrap()");
    let accepts = "let (mut stream, _) = listener.accept().await.unwrap();";
    assert_waits(&report, "server", "tokio::net::tcp::listener", accepts);
    assert!(report.contains("power-loss server"), "{report}");
}

#[test]
fn busy_waits_are_reported_with_their_process_and_reason() {
    let yields = report("planted_task_that_yields");
    assert!(yields.contains("stall: 100000 polls without progress of virtual time"), "{yields}");
    assert!(yields.contains("tests/tests/hangs.rs:") && yields.contains("waiter "), "{yields}");
    let tokio = report("planted_tokio_task_that_yields");
    assert!(tokio.contains("time limit: waiter has not finished"), "{tokio}");
    assert!(tokio.contains("main thread          waits for the passing of time (a busy wait)"), "{tokio}");
    assert_waits(&tokio, "waiter", "tokio::task::yield_now", "tokio::task::yield_now().await;");
    let spins = report("planted_thread_that_spins");
    assert!(spins.contains("main thread          waits for the passing of time (a spinning thread)"), "{spins}");
    assert_waits(&spins, "waiter", "the passing of time", "while !done.load(Ordering::Acquire) {");
}

#[test]
fn endless_computations_are_reported_with_their_line() {
    let limits = [("TUMULT_WATCHDOG", "1,2")];
    let (passed, task) = child::run("planted_task_that_computes", &limits);
    assert!(!passed && task.contains("it has not awaited anything for 1 s"), "{task}");
    assert!(task.contains("process `counter` computes at\n    hangs::count   tests/tests/hangs.rs:"), "{task}");
    let (passed, thread) = child::run("planted_thread_that_computes", &limits);
    assert!(!passed && thread.contains("the main thread of process `counter`"), "{thread}");
    assert!(thread.contains("process `counter` computes at\n    hangs::count   tests/tests/hangs.rs:"), "{thread}");
    assert!(thread.contains("the run did not end within"), "{thread}");
}
