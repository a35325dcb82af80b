//! The measured scenarios. Their CPU time includes the start of the servers and the client, but no preparation.

use std::thread::sleep;
use std::time::Duration;

use tumult_server_tests::scenarios::{self, SECOND};
use tumult_servers::clients::{EtcdClient, PostgresClient, RedisClient};
use tumult_servers::{Etcd, Postgres, Redis, Replication, Servers};
use tumult_sim::process::{command, program};
use tumult_sim::{Sim, time};

use crate::native::Native;
use crate::writers::{SCHEMA, Writer};

const NAMES: [&str; 6] = ["redis", "postgres", "etcd", "calls", "idle", "failover"];
/// The number of runs whose median is printed.
const RUNS: u64 = 5;

/// Prints the measurements with these names, or all.
pub(crate) fn print(names: &[String]) {
    // A process that outlives its parent becomes a child of this one, so that its CPU time counts.
    // SAFETY: this option takes a number and no pointer.
    assert_eq!(unsafe { libc::prctl(libc::PR_SET_CHILD_SUBREAPER, 1) }, 0);
    let postgres = Postgres::new("db").sql(SCHEMA);
    let redis = Redis::new("redis").option("appendonly", "yes").option("appendfsync", "always");
    let all = NAMES.map(String::from);
    for name in if names.is_empty() { &all } else { names } {
        match name.as_str() {
            "redis" => compare::<RedisClient>(name, 1000, Native::redis, |sim| redis.declare(sim)),
            "postgres" => {
                compare::<PostgresClient>(name, 1000, Native::postgres, |sim| postgres.declare(sim));
            }
            "etcd" => {
                compare::<EtcdClient>(name, 100, Native::etcd, |sim| Etcd::new("etcd").nodes(3).declare(sim));
            }
            "calls" => calls(),
            "idle" => {
                simulate(0, |sim| drop(postgres.declare(sim)));
                let cpu = simulate(0, |sim| {
                    postgres.declare(sim);
                    sim.client("waiter", time::sleep(3600 * SECOND));
                });
                println!("idle      {cpu:.2?} for an hour of PostgreSQL");
            }
            "failover" => {
                let cpu = median(|seed| simulate(seed, |sim| scenarios::failover(sim, Replication::Synchronous)));
                println!("failover  {cpu:.2?} for 30 s of PostgreSQL with a synchronous standby and power losses");
            }
            _ => panic!("unknown measurement `{name}`: choose from {}", NAMES.join(", ")),
        }
    }
}

/// Adds `count` elements one after the other, waits for a second, and reads them.
fn work<S: Writer>(address: &str, count: u64) {
    let connect = |_| {
        sleep(SECOND / 10);
        let mut set = S::open(address).ok()?;
        set.read().is_ok().then_some(set)
    };
    let mut set = (0..300).find_map(connect).expect("the server starts within 30 s");
    for element in 0..count {
        set.add(element).unwrap();
    }
    sleep(SECOND);
    assert_eq!(set.read().unwrap().len() as u64, count);
}

fn compare<S: Writer>(name: &str, count: u64, prepare: fn() -> Native, declare: impl Fn(&mut Sim) -> Servers) {
    let native = median(|_| {
        let mut servers = prepare();
        cpu_time_of(|| servers.run(|address| work::<S>(address, count)))
    });
    let simulated = median(|seed| {
        simulate(seed, |sim| {
            let address = declare(sim).address();
            sim.client("client", program(move || work::<S>(&address, count)));
        })
    });
    let ratio = simulated.as_secs_f64() / native.as_secs_f64();
    println!("{name:9} {ratio:.2} times native: {simulated:.0?} simulated, {native:.0?} native, for {count} writes");
}

/// `dd` makes two calls for each block.
fn calls() {
    const BLOCKS: u32 = 50_000;
    let dd = command("dd").args(["if=/dev/zero", "of=/dev/null", "bs=1", &format!("count={BLOCKS}")]);
    let cpu = median(|seed| simulate(seed, |sim| _ = sim.client("dd", dd.clone())));
    println!("calls     {:.0} system calls a second", f64::from(2 * BLOCKS) / cpu.as_secs_f64());
}

/// Returns the CPU time of a run.
fn simulate(seed: u64, declare: impl FnOnce(&mut Sim)) -> Duration {
    cpu_time_of(|| {
        let mut sim = Sim::new(seed);
        sim.time_limit(4000 * SECOND);
        declare(&mut sim);
        sim.run();
    })
}

/// The median leaves out a first run that has to prepare a disk.
fn median(measure: impl FnMut(u64) -> Duration) -> Duration {
    let mut times: Vec<_> = (0..RUNS).map(measure).collect();
    times.sort_unstable();
    times[times.len() / 2]
}

/// Returns the CPU time that this process and its descendants use for `work`, in user mode and in the kernel.
fn cpu_time_of(work: impl FnOnce()) -> Duration {
    let used = |who| {
        // SAFETY: `rusage` consists of numbers, for which zero is valid.
        let mut usage: libc::rusage = unsafe { std::mem::zeroed() };
        // SAFETY: the pointer is that of a local `rusage`.
        assert_eq!(unsafe { libc::getrusage(who, &raw mut usage) }, 0);
        let duration = |time: libc::timeval| Duration::new(time.tv_sec as u64, time.tv_usec as u32 * 1000);
        duration(usage.ru_utime) + duration(usage.ru_stime)
    };
    let total = || {
        // SAFETY: the status may be null.
        while unsafe { libc::waitpid(-1, std::ptr::null_mut(), libc::WNOHANG) } > 0 {}
        used(libc::RUSAGE_SELF) + used(libc::RUSAGE_CHILDREN)
    };
    let before = total();
    work();
    total().saturating_sub(before)
}
