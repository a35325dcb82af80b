//! The cost of one unit in small and in large runs: `cargo bench -p tumult-sim --bench speed growth`. Both lines of a
//! benchmark show a similar throughput, unless the large run no longer fits into the processor's cache.

use std::time::Duration;

use divan::Bencher;
use divan::counter::ItemsCount;
use tumult_sim::disk::File;
use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Process, Sim};

use crate::workloads;

const MS: Duration = Duration::from_millis(1);
/// Number of units in a run, where the size of the run does not determine it.
const UNITS: u64 = 400_000;

fn measure(bencher: Bencher<'_, '_>, units: u64, run: impl Fn()) {
    bencher.counter(ItemsCount::new(units)).bench_local(run);
}

/// Sends messages between `pairs` pairs of processes, as in [`workloads::messages`].
fn messages(sim: &mut Sim, pairs: u64, messages: u64) {
    drop(workloads::pings(sim, pairs, messages / pairs / 2));
}

#[divan::bench(sample_count = 3, args = [100, 10_000])]
fn crashes(bencher: Bencher<'_, '_>, count: u32) {
    measure(bencher, count.into(), || {
        let mut sim = Sim::new(1);
        let server = sim.process("server", std::future::pending::<()>);
        (0..count).for_each(|n| sim.fault(Fault::kill(server).at(MS * n).lasting(MS / 2)));
        sim.client("client", async move || sleep(MS * count).await);
        sim.run();
    });
}

/// Declares processes that do nothing, and returns `count` pairs of them.
fn idle_pairs(sim: &mut Sim, count: usize) -> Vec<(Process, Process)> {
    let idle: Vec<Process> = (0..50).map(|n| sim.process(&format!("idle{n}"), std::future::pending::<()>)).collect();
    let pairs = (0..50).flat_map(|a| (0..a).map(move |b| (a, b)));
    pairs.map(|(a, b)| (idle[a], idle[b])).take(count).collect()
}

#[divan::bench(sample_count = 3, args = [10, 1000])]
fn messages_during_link_faults(bencher: Bencher<'_, '_>, faults: usize) {
    measure(bencher, UNITS, || {
        let mut sim = Sim::new(1);
        for (a, b) in idle_pairs(&mut sim, faults) {
            sim.fault(Fault::delay(a, b, MS));
        }
        messages(&mut sim, 8, UNITS);
    });
}

#[divan::bench(sample_count = 3, args = [100, 10_000])]
fn messages_with_a_link_fault_each_millisecond(bencher: Bencher<'_, '_>, faults: u32) {
    // Eight pairs exchange eight messages in a millisecond.
    let units = 8 * u64::from(faults);
    measure(bencher, units, || {
        let mut sim = Sim::new(1);
        let (a, b) = idle_pairs(&mut sim, 1)[0];
        (0..faults).for_each(|n| sim.fault(Fault::delay(a, b, MS).at(MS * n).lasting(MS)));
        messages(&mut sim, 8, units);
    });
}

#[divan::bench(sample_count = 3, args = [160, 16_000])]
fn messages_among_processes(bencher: Bencher<'_, '_>, processes: u64) {
    measure(bencher, UNITS, || messages(&mut Sim::new(1), processes / 2, UNITS));
}

#[divan::bench(sample_count = 3, args = [100_000, 10_000_000])]
fn messages_of_a_run(bencher: Bencher<'_, '_>, units: u64) {
    measure(bencher, units, || messages(&mut Sim::new(1), 8, units));
}

#[divan::bench(sample_count = 3, args = [10_000, 1_000_000])]
fn messages_of_a_recording(bencher: Bencher<'_, '_>, units: u64) {
    measure(bencher, units, || messages(&mut workloads::recorded(1), 8, units));
}

#[divan::bench(sample_count = 3, args = [100, 1_000_000])]
fn sleeps_of_tasks(bencher: Bencher<'_, '_>, tasks: u64) {
    let units = 4_000_000;
    measure(bencher, units, || drop(workloads::sleeps(1, tasks, units / tasks)));
}

#[divan::bench(sample_count = 3, args = [8, 8000])]
fn messages_among_connections(bencher: Bencher<'_, '_>, connections: u64) {
    /// As many as the default limit of open files allows.
    const OF_PAIR: u64 = 1000;
    measure(bencher, UNITS, || {
        let mut sim = Sim::new(1);
        for pair in 0..8 {
            let each = (connections / 8).min(OF_PAIR);
            sim.process(&format!("server{pair}"), async || {
                let listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
                loop {
                    let (mut stream, _) = listener.accept().await.unwrap();
                    tumult_sim::task::spawn(async move {
                        while stream.read_exact(&mut [0; 8]).await.is_ok() && stream.write_all(&[0; 8]).await.is_ok() {}
                    });
                }
            });
            sim.client(&format!("client{pair}"), async move || {
                sleep(MS).await;
                let mut streams = vec![];
                for _ in 0..each {
                    streams.push(TcpStream::connect((format!("server{pair}").as_str(), 80)).await.unwrap());
                }
                for n in 0..UNITS / 16 {
                    let stream = &mut streams[(n % each) as usize];
                    stream.write_all(&[0; 8]).await.unwrap();
                    stream.read_exact(&mut [0; 8]).await.unwrap();
                }
            });
        }
        sim.run();
    });
}

#[divan::bench(sample_count = 3, args = [10, 10_000])]
fn writes_to_a_file_of_pages(bencher: Bencher<'_, '_>, pages: u64) {
    const PAGE: usize = 4096;
    let units = 100_000;
    measure(bencher, units, || {
        let mut sim = Sim::new(1);
        sim.client("writer", async move || {
            let file = File::create("data").await.unwrap();
            for n in 0..units {
                file.write_all_at(&[1; PAGE], n % pages * PAGE as u64).await.unwrap();
                if n % 100 == 99 {
                    file.sync_data().await.unwrap();
                }
            }
        });
        sim.run();
    });
}
