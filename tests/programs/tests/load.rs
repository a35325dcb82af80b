//! Correct programs with many threads. `scripts/checks/stress` runs them beside busy processes, where the host's scheduler
//! interrupts each run at other instructions: no run may fail, and each seed must keep its trace hash.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use fjall::{Database, KeyspaceCreateOptions, PersistMode};
use rayon::iter::{IntoParallelIterator as _, ParallelIterator as _};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::{Builder, Runtime};
use tumult_sim::{Sim, process::program};

fn runtime() -> Runtime {
    Builder::new_multi_thread().worker_threads(3).enable_all().build().unwrap()
}

#[tumult_sim::test(seeds = 10)]
fn tokio_tasks_exchange_bytes(sim: &mut Sim) {
    let main = async || {
        let listener = TcpListener::bind("127.0.0.1:80").await.unwrap();
        let clients = (0..4).map(|number| {
            tokio::spawn(async move {
                let mut stream = TcpStream::connect("127.0.0.1:80").await.unwrap();
                stream.write_u32(number).await.unwrap();
                assert_eq!(stream.read_u32().await.unwrap(), 2 * number);
            })
        });
        let clients: Vec<_> = clients.collect();
        for _ in &clients {
            let (mut stream, _) = listener.accept().await.unwrap();
            tokio::spawn(async move {
                let number = stream.read_u32().await.unwrap();
                tokio::time::sleep(Duration::from_millis(1)).await;
                stream.write_u32(2 * number).await.unwrap();
            });
        }
        for client in clients {
            client.await.unwrap();
        }
    };
    sim.client("app", program(move || runtime().block_on(main())));
    sim.run();
}

/// Starts many threads, so that several of them are suspended at atomic operations.
#[tumult_sim::test(seeds = 10)]
fn tokio_runtimes_start_and_end(sim: &mut Sim) {
    let main = || {
        for number in 0..10 {
            let runtime = runtime();
            assert_eq!(runtime.block_on(runtime.spawn(async move { number })).unwrap(), number);
        }
    };
    sim.client("app", program(main));
    sim.run();
}

#[tumult_sim::test(seeds = 10)]
fn crossbeam_delivers_each_message_once(sim: &mut Sim) {
    let main = || {
        let (sender, receiver) = crossbeam_channel::bounded::<u32>(2);
        let received = Arc::new(Mutex::new(Vec::new()));
        thread::scope(|threads| {
            for first in [0, 20, 40] {
                let (sender, receiver, received) = (sender.clone(), receiver.clone(), Arc::clone(&received));
                threads.spawn(move || (first..first + 20).for_each(|number| sender.send(number).unwrap()));
                threads.spawn(move || receiver.iter().for_each(|number| received.lock().unwrap().push(number)));
            }
            drop(sender);
        });
        let mut received = received.lock().unwrap();
        received.sort_unstable();
        assert!(received.iter().copied().eq(0..60));
    };
    sim.client("app", program(main));
    sim.run();
}

#[tumult_sim::test(seeds = 10)]
fn rayon_adds_in_parallel(sim: &mut Sim) {
    let main = || {
        let pool = rayon::ThreadPoolBuilder::new().num_threads(4).build().unwrap();
        for end in [100, 1_000, 10_000_u64] {
            assert_eq!(pool.install(|| (1..=end).into_par_iter().sum::<u64>()), end * (end + 1) / 2);
        }
    };
    sim.client("app", program(main));
    sim.run();
}

#[tumult_sim::test(seeds = 10)]
fn fjall_stores_the_keys_of_all_threads(sim: &mut Sim) {
    let main = || {
        let database = Database::builder("/data").open().unwrap();
        let keyspace = database.keyspace("keys", KeyspaceCreateOptions::default).unwrap();
        thread::scope(|threads| {
            for writer in 0..3_u8 {
                let keyspace = &keyspace;
                threads.spawn(move || (0..5).for_each(|key| keyspace.insert([writer, key], "value").unwrap()));
            }
        });
        database.persist(PersistMode::SyncAll).unwrap();
        assert_eq!(keyspace.len().unwrap(), 15);
    };
    sim.client("app", program(main));
    sim.run();
}
