//! Prints the CPU time of real servers natively and in the simulation.
//!
//! `cargo bench -p tumult-server-tests [-- NAME…]`, with the names `redis`, `postgres`, `etcd`, `calls`, `idle` and
//! `failover`. The servers must be in `PATH`: see `scripts/setup/servers.sh`. Native servers listen on the loopback interface.
//!
//! `-- snapshots NAME…` compares searches with and without snapshots: `zookeeper`, `temporal`, `sqlite` and `etcd`.

#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod measurements;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod native;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod snapshots;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod writers;

fn main() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    match &*std::env::args().skip(1).filter(|argument| argument != "--bench").collect::<Vec<_>>() {
        [first, names @ ..] if first == "snapshots" => snapshots::print(names),
        names => measurements::print(names),
    }
}
