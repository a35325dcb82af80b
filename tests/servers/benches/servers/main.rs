//! Prints the CPU time of real servers natively and in the simulation.
//!
//! `cargo bench -p tumult-server-tests [-- NAME…]`, with the names `redis`, `postgres`, `etcd`, `calls`, `idle` and
//! `failover`. The servers must be in `PATH`: see `scripts/servers.sh`. Native servers listen on the loopback interface.

#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod measurements;
#[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
mod native;

fn main() {
    #[cfg(all(target_os = "linux", target_env = "gnu", target_arch = "x86_64"))]
    measurements::print(&std::env::args().skip(1).filter(|argument| argument != "--bench").collect::<Vec<_>>());
}
