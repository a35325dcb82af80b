//! Tests of network faults: the effect of each on its links, and the absence of effects on others.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::rc::Rc;

use super::lab::{Lab, Log, MS};
use tumult_runtime::net::{UdpSocket, packets};
use tumult_runtime::time::{now, sleep};

/// A packet that arrived intact, with the times of sending and arrival in milliseconds.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Came {
    from: char,
    to: char,
    sent: u64,
    at: u64,
}

/// All packets that arrived within three seconds, while a, b and c send each other a packet every 2 ms.
struct Traffic {
    came: Vec<Came>,
    /// Number of packets that arrived with changed bytes.
    damaged: usize,
    met: bool,
}

/// Number of packets that each process sends to each other one, per second.
const A_SECOND: usize = 500;

async fn talk(me: &'static str, log: Log) {
    let socket = Rc::new(UdpSocket::bind("0.0.0.0:9").await.unwrap());
    let inbox = Rc::clone(&socket);
    tumult_runtime::task::spawn(async move {
        loop {
            let (bytes, _) = inbox.recv_datagram().await.unwrap();
            let came = now().as_nanos() / 1_000_000;
            log.borrow_mut().push(format!("{} {me} {came}", String::from_utf8_lossy(&bytes)));
        }
    });
    for sent in (0..).step_by(2) {
        for other in ["a", "b", "c"].into_iter().filter(|other| *other != me) {
            let _ = socket.send_to(format!("{me} {sent:04} {me} {sent:04}").as_bytes(), format!("{other}:9")).await;
        }
        sleep(MS * 2).await;
    }
}

/// Returns the traffic while `fault` is active during the second second.
fn traffic(fault: &str) -> Traffic {
    traffic_during(fault, "1s")
}

/// Returns the traffic while `fault` is active for some time from the second second on.
fn traffic_during(fault: &str, time: &str) -> Traffic {
    let lab = Lab::new().process("a", |log| talk("a", log)).process("b", |log| talk("b", log));
    let lab = lab.process("c", |log| talk("c", log)).arm(&format!("f1 at 1s {fault} for {time}"));
    let met = lab.outcomes(3_000)[0].is_met();
    let read = |line: &String| {
        // Each packet contains its text twice, so that damage can be detected.
        let [from, sent, again, too, to, at] = line.split(' ').collect::<Vec<_>>()[..] else { return None };
        let char = |word: &str| word.chars().next();
        let came = Came { from: char(from)?, to: char(to)?, sent: sent.parse().ok()?, at: at.parse().ok()? };
        ((from, sent) == (again, too)).then_some(came)
    };
    let came: Vec<Came> = lab.log.borrow().iter().filter_map(read).collect();
    let damaged = lab.log.borrow().len() - came.len();
    Traffic { came, damaged, met }
}

impl Traffic {
    /// Returns the packets sent between two processes in this second.
    fn of(&self, from: char, to: char, second: u64) -> Vec<Came> {
        let all = self.came.iter().filter(|c| (c.from, c.to) == (from, to));
        all.filter(|c| c.sent / 1000 == second).copied().collect()
    }

    /// Returns the packets sent while the fault was active.
    fn during(&self, from: char, to: char) -> Vec<Came> {
        self.of(from, to, 1)
    }
}

/// Faults that affect only packets between a and b.
const BETWEEN_A_AND_B: [&str; 13] = [
    "partition {a} | {b}",
    "cut a -> b",
    "hold a <-> b",
    "loss a <-> b 0.5",
    "duplicate a <-> b 0.5",
    "reorder a <-> b 0.5",
    "delay a <-> b 50ms",
    "bridge c {a} | {b}",
    "flap a <-> b down 100ms up 100ms",
    "corrupt a <-> b 0.5",
    "corrupt-header a <-> b 0.5",
    "throttle a <-> b 18000B/s",
    "burst-loss a <-> b enter 0.1 leave 0.1",
];

#[test]
fn packets_between_other_processes_are_unaffected() {
    let calm = traffic("loss a <-> b 0");
    assert_eq!([0, 1].map(|second| calm.of('a', 'b', second).len()), [A_SECOND; 2]);
    for fault in BETWEEN_A_AND_B {
        let felt = traffic(fault);
        assert!(felt.met, "{fault}");
        for (from, to) in [('a', 'c'), ('c', 'a'), ('b', 'c'), ('c', 'b')] {
            for second in 0..3 {
                assert!(felt.of(from, to, second) == calm.of(from, to, second), "{fault}: {from} to {to}");
            }
        }
        if fault.starts_with("cut") {
            assert!(felt.during('b', 'a') == calm.during('b', 'a'), "the opposite direction is open");
        }
        assert!(felt.during('a', 'b') != calm.during('a', 'b'), "{fault} has an effect");
    }
}

#[test]
fn traffic_returns_to_normal_after_healing() {
    let calm = traffic("loss a <-> b 0");
    // By then, queued and delayed packets have arrived.
    let late = |t: &Traffic| t.of('a', 'b', 2).into_iter().filter(|c| c.sent > 2_400).collect::<Vec<_>>();
    for fault in BETWEEN_A_AND_B.into_iter().chain(["isolate a", "swizzle {a,b} back {a,b} every 200ms"]) {
        assert!(late(&traffic(fault)) == late(&calm), "{fault}");
    }
}

#[test]
fn delayed_or_reordered_packets_are_not_lost() {
    // Packets that are released together must fit into the buffer of a socket, which holds 278 of them.
    for (fault, time) in [
        ("hold everyone", "100ms"),
        ("duplicate everyone 0.5", "1s"),
        ("reorder everyone 0.5", "1s"),
        ("delay everyone 50ms", "1s"),
        ("swizzle {a,b,c} back {b,c,a} every 40ms", "1s"),
        ("throttle everyone 18000B/s", "1s"),
    ] {
        let felt = traffic_during(fault, time);
        let sent: BTreeSet<u64> = felt.during('a', 'b').iter().map(|c| c.sent).collect();
        assert_eq!(sent.len(), A_SECOND, "{fault}");
        let orders = felt.during('a', 'b').windows(2).all(|w| w[0].sent <= w[1].sent);
        assert!(orders || fault.starts_with("reorder") || fault.starts_with("duplicate"), "{fault} keeps the order");
        assert!(felt.during('a', 'b').len() == A_SECOND || fault.starts_with("duplicate"), "{fault} repeats none");
        assert_eq!(felt.damaged, 0, "{fault}");
    }
}

#[test]
fn partition_and_cut_block_all_packets() {
    let came = |fault, from, to| traffic(fault).during(from, to).len();
    for (from, to) in [('a', 'b'), ('b', 'a')] {
        assert_eq!(came("partition {a} | {b}", from, to), 0);
        assert_eq!(came("partition {a,c} | {b}", from, to), 0);
    }
    assert_eq!(came("cut a -> b", 'a', 'b'), 0);
}

/// Returns the outcomes and the numbers of the messages that arrived from the first process at the second, while two
/// single messages from a to b are to be lost.
fn single_losses(links: &[(char, char)]) -> (Vec<String>, Vec<Vec<usize>>) {
    let lab = Lab::new().process("a", |log| talk("a", log)).process("b", |log| talk("b", log));
    let lab = lab.process("c", |log| talk("c", log));
    let lab = lab.arm("f1 at 1s lose-message a -> b #700\nf2 at 0s lose-message a -> b #9999");
    let outcomes = lab.said(3_000);
    let log = lab.log.borrow();
    // A line is `a 0012 a 0012 b 13`: sender and time of sending, twice, then receiver and time of arrival.
    let came = |(from, to): &(char, char)| {
        let on_link = log.iter().filter(|line| line.starts_with(*from) && line[14..].starts_with(*to));
        on_link.map(|line| line[2..6].parse::<usize>().unwrap() / 2).take_while(|n| *n < 1_490).collect()
    };
    (outcomes, links.iter().map(came).collect())
}

#[test]
fn message_with_the_given_number_is_lost() {
    let (outcomes, came) = single_losses(&[('a', 'b')]);
    assert_eq!(
        outcomes,
        ["injected at 1.000s, took effect, healed at 1.000s", "injected at 0.000s, no effect, healed at 0.000s"]
    );
    assert_eq!(came, [(0..1_490).filter(|n| *n != 700).collect::<Vec<_>>()]);
}

#[test]
fn lost_message_does_not_affect_other_messages() {
    let (_, came) = single_losses(&[('b', 'a'), ('a', 'c'), ('c', 'b')]);
    assert!(came.iter().all(|numbers| numbers.iter().copied().eq(0..1_490)), "{came:?}");
}

#[test]
fn isolated_process_is_unreachable_and_others_stay_connected() {
    let felt = traffic("isolate b");
    for (from, to) in [('a', 'b'), ('b', 'a'), ('b', 'c'), ('c', 'b')] {
        assert_eq!(felt.during(from, to), []);
    }
    assert_eq!((felt.during('a', 'c').len(), felt.during('c', 'a').len()), (A_SECOND, A_SECOND));
}

#[test]
fn bridge_process_reaches_both_sides_of_the_partition() {
    let felt = traffic("bridge b {a} | {c}");
    assert_eq!((felt.during('a', 'c').len(), felt.during('c', 'a').len()), (0, 0));
    for (from, to) in [('a', 'b'), ('b', 'a'), ('b', 'c'), ('c', 'b')] {
        assert_eq!(felt.during(from, to).len(), A_SECOND);
    }
}

#[test]
fn held_packets_arrive_when_the_fault_ends() {
    let felt = traffic("hold a <-> b");
    assert!(felt.during('a', 'b').iter().all(|c| c.at >= 2_000));
    assert!(felt.during('a', 'b').iter().filter(|c| c.sent < 1_990).all(|c| c.at == 2_000));
}

#[test]
fn swizzled_processes_reconnect_in_the_second_order() {
    let felt = traffic("swizzle {a,b} back {b,a} every 200ms");
    let from_c = |to, sent| felt.during('c', to).iter().find(|c| c.sent == sent).map(|c| c.at);
    assert_eq!(from_c('a', 1_100), Some(1_600), "a waits from 1.0 s to 1.6 s");
    assert_eq!(from_c('b', 1_250), Some(1_400), "b waits from 1.2 s to 1.4 s");
    assert!(from_c('b', 1_100).is_some_and(|came| came < 1_103), "b is not held yet");
    let last = felt.during('a', 'b').iter().find(|c| c.sent == 1_300).map(|c| c.at);
    assert_eq!(last, Some(1_600), "both processes must be released");
}

#[test]
fn packets_are_affected_with_the_configured_probability() {
    let near = |n: usize, expected: usize| n.abs_diff(expected) < 60;
    let felt = |fault| traffic(fault).during('a', 'b');
    assert!(near(felt("loss a <-> b 0.3").len(), 350));
    assert!(near(felt("duplicate a <-> b 0.3").len(), 650));
    assert!(near(felt("corrupt-header a <-> b 0.3").len(), 350));
    let overtaken = felt("reorder a <-> b 0.5").windows(2).filter(|w| w[0].sent > w[1].sent).count();
    assert!(overtaken > 40, "{overtaken}");
    // One in 50 packets begins a burst of 5.
    let burst = felt("burst-loss a <-> b enter 0.02 leave 0.2").len();
    assert!((380..495).contains(&burst), "{burst}");
}

#[test]
fn packets_are_delayed_by_the_configured_time() {
    assert!(traffic("delay a <-> b 50ms").during('a', 'b').iter().all(|c| (50..53).contains(&(c.at - c.sent))));
    let felt = traffic("throttle a <-> b 18000B/s").during('a', 'b');
    // Packets have 41 bytes including headers, so 439 pass each second, and the others wait.
    assert!((130..150).contains(&(felt[499].at - felt[499].sent)), "{:?}", felt[499]);
}

#[test]
fn corrupted_packets_arrive_with_changed_bytes() {
    let felt = traffic("corrupt a <-> b 0.5");
    assert!(felt.damaged > 200, "{}", felt.damaged);
    assert_eq!(traffic("corrupt a <-> b 0").damaged, 0);
}

#[test]
fn rule_applies_only_while_its_fault_is_active() {
    let seen = Rc::new(RefCell::new(vec![]));
    let lab = Lab::new().chatty("a", "b:9").process("b", |log| async move {
        let socket = UdpSocket::bind("0.0.0.0:9").await.unwrap();
        loop {
            socket.recv_datagram().await.unwrap();
            log.borrow_mut().push(format!("{}", now().as_nanos() / 100_000_000));
        }
    });
    let id = lab.run.world.borrow_mut().net.rules.declare("drop the third").unwrap();
    let asked = Rc::clone(&seen);
    let third = packets().matching(move |p| {
        asked.borrow_mut().push(p.at.as_nanos() / 100_000_000);
        true
    });
    tumult_runtime::net::make_rule(&lab.run, Some(id), Rc::new(third.nth(3).drop()));
    let plan = "f1 at 1s rule \"drop the third\" for 500ms\nf2 at 1.3s rule \"drop the third\" for 1s\n\
        f3 at 5s rule \"drop the third\" for 10ms";
    let lab = lab.arm(plan);
    assert_eq!(
        lab.said(6_000),
        [
            "injected at 1.000s, took effect, healed at 1.500s",
            "injected at 1.300s, no effect, healed at 2.300s",
            "injected at 5.000s, no effect, healed at 5.010s",
        ],
        "the rule took effect once, while only the first fault was active"
    );
    let all: Vec<String> = (0..60).filter(|n| *n != 12).map(|n: u32| n.to_string()).collect();
    assert_eq!(*lab.log.borrow(), all, "only the third packet since the start of the fault is dropped");
    assert_eq!(*seen.borrow(), (10..23).collect::<Vec<u64>>(), "the rule is applied only while a fault is active");
}
