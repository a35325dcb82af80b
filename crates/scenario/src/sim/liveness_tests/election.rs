//! A leader election among five nodes, with and without pre-votes, under partitions that never end.

use std::collections::{BTreeMap, BTreeSet};
use std::net::IpAddr;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault::{Budget, Fault};
use crate::invariant::{Invariant, InvariantInfo, Observed, Verdict};
use crate::process::random_duration;
use crate::sim::{Process, Report, Sim};
use crate::violated;
use tumult_base::Time;
use tumult_runtime::net::Mailbox;
use tumult_runtime::runtime::{Cause, Failure, Stuck};
use tumult_runtime::time::{now, sleep, timeout};

const SECOND: Duration = Duration::from_secs(1);
const HEARTBEAT: Duration = Duration::from_millis(50);
const PATIENCE: (Duration, Duration) = (Duration::from_millis(300), Duration::from_millis(600));
/// The time for which a new leader reads its log before it commits the first entry.
const READS_LOG: Duration = Duration::from_secs(5);
const MAJORITY: usize = 3;
const NAMES: [&str; 5] = ["n1", "n2", "n3", "n4", "n5"];

/// Each message contains a term.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
enum Message {
    /// Asks whether the receiver would vote for the sender in this term.
    PreVote(u64),
    /// Asks for a vote.
    Campaign(u64),
    /// Grants a vote or a pre-vote.
    Yes(u64),
    /// The heartbeat of a leader, with an entry.
    Append(u64),
    /// The receiver has stored the entry.
    Stored(u64),
    /// The sender knows this later term.
    Outdated(u64),
}

#[derive(Clone, Copy, Debug, PartialEq)]
enum Role {
    Follower,
    Canvassing,
    /// A majority has granted the pre-vote.
    Canvassed,
    Candidate,
    Leader {
        since: Time,
    },
}

/// The observed state of the cluster.
#[derive(Debug, Default)]
struct Seen {
    leaders: BTreeMap<u64, BTreeSet<String>>,
    committed: u64,
}

struct Node {
    pre_votes: bool,
    term: u64,
    voted_in: u64,
    role: Role,
    heard_leader: Time,
    deadline: Time,
    granted: BTreeSet<IpAddr>,
    seen: Observed<Seen>,
}

impl Node {
    async fn run(mut self) {
        let mailbox = Mailbox::<Message>::bind(7).await.unwrap();
        self.wait();
        loop {
            let Ok(received) = timeout(self.deadline.saturating_since(now()), mailbox.recv()).await else {
                let message = self.time_out();
                for peer in NAMES.iter().filter(|name| **name != crate::process::name()) {
                    mailbox.send((*peer, 7), &message).unwrap();
                }
                continue;
            };
            let (message, from) = received.unwrap();
            if let Some(answer) = self.receive(message, from.ip()) {
                mailbox.send(from, &answer).unwrap();
            }
        }
    }

    fn wait(&mut self) {
        self.deadline = now() + random_duration(PATIENCE.0, PATIENCE.1);
    }

    /// Returns the message to all other nodes.
    fn time_out(&mut self) -> Message {
        self.granted.clear();
        if matches!(self.role, Role::Leader { .. }) {
            self.deadline = now() + HEARTBEAT;
            return Message::Append(self.term);
        }
        self.wait();
        if self.pre_votes && self.role != Role::Canvassed {
            self.role = Role::Canvassing;
            return Message::PreVote(self.term + 1);
        }
        self.role = Role::Candidate;
        self.term += 1;
        self.voted_in = self.term;
        Message::Campaign(self.term)
    }

    fn follow(&mut self, term: u64) {
        if term > self.term || self.role != Role::Follower {
            self.term = term;
            self.role = Role::Follower;
            self.wait();
        }
    }

    fn receive(&mut self, message: Message, from: IpAddr) -> Option<Message> {
        match message {
            Message::PreVote(term) => {
                let has_leader = matches!(self.role, Role::Leader { .. }) || now() < self.heard_leader + PATIENCE.0;
                (term > self.term && !has_leader).then_some(Message::Yes(term))
            }
            Message::Campaign(term) | Message::Append(term) if term < self.term => Some(Message::Outdated(self.term)),
            Message::Campaign(term) => {
                if term > self.term {
                    self.follow(term);
                }
                let grants = self.voted_in < term;
                self.voted_in = term;
                grants.then_some(Message::Yes(term))
            }
            Message::Append(term) => {
                self.follow(term);
                self.heard_leader = now();
                self.wait();
                Some(Message::Stored(term))
            }
            Message::Outdated(term) => {
                if term > self.term {
                    self.follow(term);
                }
                None
            }
            Message::Yes(term) => {
                self.granted.insert(from);
                let elected = self.granted.len() + 1 >= MAJORITY;
                if elected && self.role == Role::Canvassing && term == self.term + 1 {
                    self.role = Role::Canvassed;
                    self.deadline = now();
                } else if elected && self.role == Role::Candidate && term == self.term {
                    self.role = Role::Leader { since: now() };
                    self.deadline = now();
                    self.seen.update(|seen| {
                        seen.leaders.entry(term).or_default().insert(crate::process::name());
                    });
                }
                None
            }
            Message::Stored(term) => {
                if let Role::Leader { since } = self.role
                    && term == self.term
                    && self.granted.insert(from)
                    && self.granted.len() + 1 == MAJORITY
                    && now() >= since + READS_LOG
                {
                    self.seen.update(|seen| seen.committed += 1);
                }
                None
            }
        }
    }
}

static ONE_LEADER: InvariantInfo = InvariantInfo {
    id: "INV_908",
    title: "Each term has at most one leader",
    tags: &[],
    name: "one_leader",
    module: "",
    file: file!(),
    line: line!(),
};

fn one_leader(seen: &Seen) -> Verdict {
    match seen.leaders.iter().find(|(_, leaders)| leaders.len() > 1) {
        Some((term, leaders)) => violated!("term {term} has the leaders {leaders:?}"),
        None => Verdict::Holds,
    }
}

/// Declares the nodes, checks the safety of their election, and cuts links for good.
fn cluster(seed: u64, pre_votes: bool, cut: impl Fn([Process; 5]) -> Vec<Fault>) -> (Sim, Observed<Seen>) {
    let mut sim = Sim::new(seed);
    let seen = sim.observe("cluster", Seen::default());
    let nodes = NAMES.map(|name| {
        let seen = seen.clone();
        sim.process(name, move || {
            let (role, granted, seen) = (Role::Follower, BTreeSet::new(), seen.clone());
            let (heard_leader, deadline) = (Time::ZERO, Time::ZERO);
            Node { pre_votes, term: 0, voted_in: 0, role, heard_leader, deadline, granted, seen }.run()
        })
    });
    sim.always(Invariant { info: &ONE_LEADER, check: one_leader }, &seen);
    sim.budget(Budget::new().quorum(NAMES));
    for fault in cut(nodes) {
        sim.fault(fault);
    }
    (sim, seen)
}

/// Nodes 1, 2 and 3 are fully connected, 4 reaches only 2, and 5 reaches only 3.
fn half_connected([n1, n2, n3, n4, n5]: [Process; 5]) -> Vec<Fault> {
    vec![Fault::partition(&[&[n4], &[n1, n3, n5]]), Fault::partition(&[&[n5], &[n1, n2]])]
}

/// Node 5 receives nothing, but its messages arrive.
fn deaf([n1, n2, n3, n4, n5]: [Process; 5]) -> Vec<Fault> {
    [n1, n2, n3, n4].map(|from| Fault::cut(from, n5)).into()
}

fn progresses(sim: &mut Sim, seen: &Observed<Seen>) -> Result<Report, Failure> {
    let seen = seen.clone();
    sim.progresses(40 * SECOND, move || seen.read(|seen| seen.committed));
    sim.try_run()
}

#[track_caller]
fn assert_livelock(result: &Result<Report, Failure>) {
    let failure = result.as_ref().expect_err("the election has no end");
    assert!(matches!(failure.cause, Cause::NotRecovered { how: Stuck::Livelock, .. }), "{failure}");
    let text = failure.to_string();
    assert!(text.starts_with("livelock: there is no progress 40s after") && text.contains("tasks ran: n"), "{text}");
}

#[test]
fn healed_core_judges_an_election_among_half_connected_nodes() {
    let run = |seed, pre_votes| {
        let (mut sim, seen) = cluster(seed, pre_votes, half_connected);
        sim.heal_core(3 * SECOND);
        progresses(&mut sim, &seen)
    };
    let livelocks: Vec<_> = (0..20).map(|seed| run(seed, false)).filter(Result::is_err).collect();
    livelocks.iter().for_each(assert_livelock);
    // A core in which one node reaches all others has a stable leader even without pre-votes.
    assert!((1..20).contains(&livelocks.len()), "{} of 20 seeds", livelocks.len());
    for seed in 0..20 {
        let report = run(seed, true).unwrap_or_else(|failure| panic!("seed {seed}: {failure}"));
        assert_eq!(report.excused(), None);
    }
}

#[test]
fn endless_leader_changes_by_a_one_way_partition_are_a_livelock() {
    for seed in 0..5 {
        let (mut sim, seen) = cluster(seed, false, deaf);
        let result = progresses(&mut sim, &seen);
        assert_livelock(&result);
        assert!(result.unwrap_err().to_string().contains("still active: f1 cut n1 -> n5"));
        assert!(seen.read(|seen| seen.leaders.len()) > 10, "leaders change again and again");
        let (mut sim, seen) = cluster(seed, true, deaf);
        assert!(progresses(&mut sim, &seen).is_ok());
    }
}

#[test]
fn search_for_safety_violations_alone_finds_neither_livelock() {
    for seed in 0..20 {
        for cut in [half_connected, deaf] {
            let (mut sim, _) = cluster(seed, false, cut);
            sim.client("observer", || sleep(43 * SECOND));
            let result = sim.try_run();
            assert!(result.is_ok(), "seed {seed}: {}", result.unwrap_err());
        }
    }
}
