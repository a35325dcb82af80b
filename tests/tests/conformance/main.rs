//! Conformance: each case is one function that runs on two arms. Its log in the simulation must equal its log with
//! tokio and the files of this machine, for many seeds, with the peer in the same process and in another one.

#![expect(clippy::duplicate_mod, reason = "each file of cases is compiled once per arm")]

#[path = "../common/executable.rs"]
mod executable;
mod hosted;
mod log;
mod planted;
mod real;
mod real_fs;
mod simulated;

use std::net::Ipv4Addr;
use std::pin::Pin;

use log::Log;
use simulated::Peer;

/// A named case for one arm.
struct Case<Rig> {
    name: &'static str,
    body: fn(Rig) -> Pin<Box<dyn Future<Output = Log>>>,
}

/// The environment of a case, created by each arm.
trait Stage: Clone + 'static {
    /// Creates an environment with the peer on the loopback address and `dir` as the working directory.
    fn new(dir: &str) -> Self;

    /// Moves the peer to another address.
    fn with_peer_at(self, ip: Ipv4Addr) -> Self;

    /// Executes the work of the peer, without end.
    fn serve(self) -> impl Future<Output = ()> + 'static;
}

/// Number of seeds for the simulated arm.
const SEEDS: u64 = 20;

/// Locations of the peer for a group of cases.
const BOTH: &[Peer] = &[Peer::SameProcess, Peer::OtherProcess];
const ONE: &[Peer] = &[Peer::SameProcess];

/// Returns the lines in which the log of the second arm differs from that of the first.
fn difference(real: &Result<Log, String>, simulated: &Result<Log, String>) -> Option<String> {
    if real == simulated {
        return None;
    }
    let (Ok(real), Ok(simulated)) = (real, simulated) else {
        return Some(format!("    real      {real:?}\n    simulated {simulated:?}"));
    };
    let none = "(nothing)".to_owned();
    let lines = (0..real.len().max(simulated.len())).filter_map(|n| {
        let [a, b] = [real, simulated].map(|log| log.get(n).unwrap_or(&none));
        (a != b).then(|| format!("    real      {a}\n    simulated {b}"))
    });
    Some(lines.collect::<Vec<_>>().join("\n"))
}

/// Runs each case on both arms and describes those whose logs differ.
fn compare<Rig: Stage>(
    real: &[real::rig::Case],
    simulated: &[Case<Rig>],
    peers: &[Peer],
    set: fn(&mut tumult_sim::Sim),
) -> Vec<String> {
    assert_eq!(real.len(), simulated.len());
    let mut found = vec![];
    for (a, b) in real.iter().zip(simulated) {
        assert_eq!(a.name, b.name);
        let expected = executable::on_real_system(|| real::run(a));
        assert!(expected.is_ok(), "{}: {expected:?}", a.name);
        let runs = peers.iter().flat_map(|peer| (0..SEEDS).map(move |seed| (*peer, seed)));
        let first = runs.into_iter().find_map(|(peer, seed)| {
            let difference = difference(&expected, &simulated::run(b, seed, peer, set))?;
            Some(format!("  {} (seed {seed}, {peer:?})\n{difference}", a.name))
        });
        found.extend(first);
    }
    found
}

#[track_caller]
fn none(found: &[String]) {
    assert!(found.is_empty(), "{} cases differ:\n{}", found.len(), found.join("\n"));
}

/// Declares a test for each file of cases.
macro_rules! groups {
    ($($name:ident: $peers:expr;)+) => {
        $(#[test]
        fn $name() {
            none(&compare(real::$name::CASES, simulated::$name::CASES, $peers, |_| {}));
        })+

        /// The cases of the real arm, unmodified, inside the simulation. The peer is in the same process, because
        /// objects of a tokio runtime cannot move to another program.
        mod unmodified {
            use super::{hosted, none, real};

            $(#[test]
            fn $name() {
                none(&hosted::compare(stringify!($name), real::$name::CASES, hosted::$name::CASES));
            })+

            /// Runs in a child process of the tests above, because tokio keeps descriptors in statics.
            #[test]
            #[ignore = "run by the tests of this module"]
            fn cases_match_in_a_child_process() {
                $(hosted::answer(stringify!($name), hosted::$name::CASES);)+
            }
        }

        /// Number of cases in each file.
        const CASES: &[usize] = &[$(real::$name::CASES.len()),+];
    };
}

groups! {
    tcp: BOTH;
    tcp_addresses: BOTH;
    tcp_ends: BOTH;
    tcp_resets: BOTH;
    traits: BOTH;
    udp: BOTH;
    timers: ONE;
    tasks: ONE;
    files: ONE;
    names: ONE;
    hard_links: ONE;
}

#[test]
fn number_of_cases_is_at_least_60() {
    let cases: usize = CASES.iter().sum();
    assert!(cases >= 60, "{cases}");
}

/// Planted deviations in the simulated arm, which the cases must detect.
mod deviations {
    use tumult_sim::net::TcpConfig;
    use tumult_sim::{Bytes, Sim};

    use super::{BOTH, compare, planted, real, simulated};

    /// Returns the names of the cases that detected a deviation.
    fn found(by: &[String]) -> Vec<&str> {
        by.iter().map(|f| f.split_whitespace().next().unwrap()).collect()
    }

    #[test]
    fn reset_reported_as_end_of_stream_is_detected() {
        let by = compare(real::tcp_resets::CASES, planted::CASES, BOTH, |_| {});
        let by = found(&by);
        for case in ["read_after_reset", "drop_with_unread_data", "linger_of_zero", "accept_of_a_reset_connection"] {
            assert!(by.contains(&case), "{case} did not find it: {by:?}");
        }
        assert!(!by.contains(&"write_after_the_peer_closed"), "no read is reset there: {by:?}");
    }

    #[test]
    fn lost_datagrams_are_detected() {
        let lossy = |sim: &mut Sim| drop(sim.links().loss(0.2));
        let by = compare(real::udp::CASES, simulated::udp::CASES, BOTH, lossy);
        assert!(found(&by).contains(&"order_is_kept"), "{by:?}");
    }

    #[test]
    fn segmentation_and_duplication_do_not_change_streams() {
        let rough = |sim: &mut Sim| {
            sim.tcp(TcpConfig::default().segment(Bytes(1460)).split(0.5));
            sim.links().duplicate(0.05);
        };
        super::none(&compare(real::tcp::CASES, simulated::tcp::CASES, BOTH, rough));
        super::none(&compare(real::tcp_ends::CASES, simulated::tcp_ends::CASES, BOTH, rough));
    }
}
