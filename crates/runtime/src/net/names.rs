//! Name resolution: lookups, and changes of a name during a run.
//!
//! `tumult_sim::net::names` lists the public items, and has the documentation for users.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::time::Duration;

use super::Target;
use super::addr::Names;
use crate::runtime::{current, with};
use crate::time::sleep;
use tumult_base::ProcessId;
use tumult_kernel::net::{DNS_ATTEMPTS, DNS_TIMEOUT};

/// Resolves a target to addresses, like tokio's `lookup_host`. It waits for the latency of the name and returns the
/// addresses of all processes that the name resolves to, in order.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, net};
///
/// let mut sim = Sim::new(1);
/// let (a, b) = (sim.process("a", || async {}), sim.process("b", || async {}));
/// sim.alias("db.internal", [a]).latency(net::Latency::ms(3));
/// let client = sim.client("client", move || async move {
///     let before = net::lookup_host("db.internal:5432").await?.next();
///     net::names::set("db.internal", [b]);
///     let after = net::lookup_host("db.internal:5432").await?.next();
///     assert_eq!(before, Some((net::address(a), 5432).into()));
///     assert_eq!(after, Some((net::address(b), 5432).into()));
///     Ok::<_, std::io::Error>(())
/// });
/// sim.run();
/// ```
///
/// # Errors
/// `NotFound` when the name resolves to no process, or a fault injects it. A fault can also cause `TimedOut`, after 10
/// s without a reply, and `Other` for a temporary failure of the name server, the kind that std uses for it too.
///
/// # Panics
/// Panics outside of a simulation.
pub async fn lookup_host(host: impl Target) -> io::Result<std::vec::IntoIter<SocketAddr>> {
    resolve(&host).await.map(Vec::into_iter)
}

/// Returns all addresses of a target, after the latency of its lookup.
pub(super) async fn resolve(target: &impl Target) -> io::Result<Vec<SocketAddr>> {
    let asked = target.host();
    for attempt in 1.. {
        let takes = with(|w| {
            let id = w.net.directory.named(asked?)?;
            Some(w.net.directory.ask(id))
        });
        if let Some(takes) = takes.filter(|takes| !takes.is_zero()) {
            sleep(takes).await;
        }
        let answer = with(|w| target.resolve_all(&Names(w)));
        match answer {
            // The name server did not answer: the resolver tries again, and a later attempt may succeed.
            Err(error) if error.kind() == io::ErrorKind::TimedOut => {
                sleep(DNS_TIMEOUT).await;
                if attempt == DNS_ATTEMPTS {
                    return Err(error);
                }
            }
            answer => return answer,
        }
    }
    unreachable!("the last attempt returns")
}

/// Changes the processes that a name resolves to, from now on. Both the test and a process may call it. Existing
/// connections are unaffected. An unknown name is declared; a name with an empty list is not found.
///
/// # Panics
/// Panics outside of a simulation.
pub fn set(name: &str, answers: impl IntoIterator<Item = ProcessId>) {
    let answers: Vec<ProcessId> = answers.into_iter().collect();
    let run = current();
    let mut world = run.world.borrow_mut();
    if !run.is_inert() && world.current_process_is_alive() {
        world.set_name(name, answers);
    }
}

/// The shortest time after which a lookup without a reply fails.
pub const TIMEOUT: Duration = Duration::from_secs(DNS_TIMEOUT.as_secs() * DNS_ATTEMPTS as u64);

/// Returns the addresses that a lookup of `name` would return now.
///
/// # Errors
/// Same as [`lookup_host`], without waiting.
///
/// # Panics
/// Panics outside of a simulation.
pub fn get(name: &str) -> io::Result<Vec<IpAddr>> {
    with(|w| (name, 0).resolve_all(&Names(w))).map(|all| all.into_iter().map(|a| a.ip()).collect())
}
