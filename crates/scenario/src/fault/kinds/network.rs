//! Faults of links and connections.

family! {
    /// Blocks all packets between the groups. Processes in no group are unaffected.
    Partition(groups: Vec<Vec<P>>) {
        /// Groups of processes cannot reach each other.
        kind: Partition = "partition" in Network,
        text: [GROUPS],
        flaw: |_| (groups.len() < 2 || groups.iter().any(Vec::is_empty))
            .then_some("a partition needs two or more groups, none of them empty, as in `{a} | {b,c}`"),
        weight: 4,
        needs: Needs::Processes(2),
        draw: |d| {
            let names = d.shuffled(d.all);
            let halves = d.halves(names);
            What::Partition(d.domain().unwrap_or(halves))
        },
        effects: |m| m.separate(groups),
        harm: Harm::Separated(groups),
        /// Blocks all packets between the groups. Processes in no group are unaffected.
        ///
        /// # Panics
        /// Panics if there are fewer than two groups, a group is empty, or a process is in two groups.
        pub fn partition(groups: &[&[ProcessId]])
            => What::Partition(groups.iter().map(|g| g.to_vec()).collect());
    }

    /// Blocks all packets between the process and every other process.
    Isolate(process: P) {
        /// A process is disconnected from all others.
        kind: Isolate = "isolate" in Network,
        text: [PROCESS],
        weight: 2,
        needs: Needs::TargetAndPeer,
        draw: |d| What::Isolate(d.target()),
        effects: |m| m.around(*process, LinkChange::Cut),
        harm: Harm::Isolated(std::slice::from_ref(process)),
        /// Blocks all packets between the process and every other process.
        pub fn isolate(process: ProcessId);
    }

    /// Blocks packets from the first process to the second.
    Cut(from: P, to: P) {
        /// Packets from one process to another are blocked.
        kind: Cut = "cut" in Network,
        text: [PROCESS, PROCESS.after_mark("->")],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| {
            let (from, to) = d.two();
            What::Cut(from, to)
        },
        effects: |m| m.overlay([*from], [*to], false, LinkChange::Cut),
        harm: Harm::OneWay(from, to),
        /// Blocks packets from `from` to `to`. The opposite direction stays open.
        ///
        /// # Panics
        /// Panics if `from` and `to` are the same process.
        pub fn cut(from: ProcessId, to: ProcessId);
    }

    /// Holds packets until the fault is healed; they then arrive in order.
    Hold(links: Between<P>) {
        /// Packets are held until the fault is healed.
        kind: Hold = "hold" in Network,
        text: [LINKS],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Hold(d.between()),
        effects: |m| m.between(links, LinkChange::Hold),
        harm: Harm::Cut(links),
        /// Holds packets between the two processes until the fault is healed; they then arrive in order.
        pub fn hold / hold_everywhere();
    }

    /// Drops packets with this probability, in addition to the link's own loss.
    Loss(links: Between<P>, probability: Probability) {
        /// Packets are lost.
        kind: Loss = "loss" in Network,
        text: [LINKS, PROBABILITY],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Loss(d.between(), d.up_to(60)),
        effects: |m| m.between(links, LinkChange::Loss(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Cut(links).if_frequent(probability.get()),
        /// Drops packets between the two processes with this probability, in addition to the loss of their link.
        pub fn loss / loss_everywhere(probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Delivers packets twice with this probability, in addition to the link's own.
    Duplicate(links: Between<P>, probability: Probability) {
        /// Packets arrive twice.
        kind: Duplicate = "duplicate" in Network,
        text: [LINKS, PROBABILITY],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Duplicate(d.between(), d.up_to(50)),
        effects: |m| m.between(links, LinkChange::Duplicate(*probability)),
        amount: Amount::Probability(probability),
        /// Delivers packets between the two processes twice with this probability, in addition to the link's own.
        pub fn duplicate / duplicate_everywhere(probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Lets packets overtake others with this probability, in addition to the link's own.
    Reorder(links: Between<P>, probability: Probability) {
        /// Packets overtake others.
        kind: Reorder = "reorder" in Network,
        text: [LINKS, PROBABILITY],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Reorder(d.between(), d.up_to(50)),
        effects: |m| m.between(links, LinkChange::Reorder(*probability)),
        amount: Amount::Probability(probability),
        /// Lets packets between the two processes overtake others with this probability, in addition to the link's own.
        pub fn reorder / reorder_everywhere(probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Delays packets by this duration.
    Delay(links: Between<P>, #[serde(with = "serde_ns")] by: Duration) {
        /// Packets are delayed.
        kind: Delay = "delay" in Network,
        text: [LINKS, span("a duration, such as 5ms")],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Delay(d.between(), d.millis(1, 1_000)),
        effects: |m| m.between(links, LinkChange::Delay(*by)),
        amount: Amount::Delay(by),
        /// Delays packets between the two processes by `by`.
        pub fn delay / delay_everywhere(by: Duration);
    }

    /// Blocks all packets between the groups; the process reaches all of them.
    Bridge(via: P, groups: Vec<Vec<P>>) {
        /// Groups of processes cannot reach each other, but one process reaches all of them.
        kind: Bridge = "bridge" in Network,
        text: [PROCESS, GROUPS],
        flaw: |_| (groups.len() < 2 || groups.iter().any(Vec::is_empty))
            .then_some("a bridge needs two or more groups, none of them empty, as in `b {a} | {c,d}`"),
        needs: Needs::Processes(3),
        draw: |d| {
            let mut names = d.shuffled(d.all);
            let via = names.pop().expect("a bridge needs three processes");
            What::Bridge(via, d.halves(names))
        },
        effects: |m| m.separate(groups),
        harm: Harm::Separated(groups),
        /// Blocks all packets between the groups, while `via` stays connected to all of them.
        ///
        /// # Panics
        /// Panics if there are fewer than two groups, a group is empty, a process is in two groups, or `via` is in a
        /// group.
        pub fn bridge(via: ProcessId, groups: &[&[ProcessId]])
            => What::Bridge(via, groups.iter().map(|g| g.to_vec()).collect());
    }

    /// Holds the packets of these processes, adding one process after each step in the first order, then releasing one
    /// after each step in the second order.
    Swizzle(clog: Vec<P>, unclog: Vec<P>, #[serde(with = "serde_ns")] step: Duration) {
        /// Processes are disconnected one by one, and reconnected in a different order.
        kind: Swizzle = "swizzle" in Network,
        text: [
            GROUP,
            GROUP.after("back", "the same processes in the order in which they come back"),
            span("the interval, such as 200ms").after("every", "a time"),
        ],
        processes: clog.iter().collect(),
        flaw: |_| clog.is_empty().then_some("a swizzle needs at least one process"),
        flaw: |_| (clog.len() != unclog.len() || clog.iter().any(|p| !unclog.contains(p)))
            .then_some("each process must come back; name the same processes after `back`, each once"),
        flaw: |_| step.is_zero().then_some("the interval between two processes must be more than 0 s"),
        needs: Needs::TargetAndPeer,
        draw: |d| {
            let mut clog = d.shuffled(d.targets);
            clog.truncate(1 + d.below(clog.len() as u64) as usize);
            let mut unclog = clog.clone();
            d.stream.shuffle(&mut unclog);
            let step = whole_ms(d.lasts / (2 * clog.len() as u32)).max(Duration::from_millis(1));
            What::Swizzle(clog, unclog, step)
        },
        effects: |m| {
            let mut after = Duration::ZERO;
            let mut holds = vec![];
            for p in clog {
                m.around(*p, LinkChange::Hold);
                holds.push((*p, m.heal.last().cloned()));
                if !after.is_zero() {
                    let clogged = m.inject.pop().expect("`around` added an effect");
                    m.later.push((after, clogged));
                }
                after = after.saturating_add(*step);
            }
            for p in unclog {
                let lift = holds.iter().find(|(q, _)| q == p).and_then(|(_, lift)| lift.clone());
                m.later.extend(lift.map(|lift| (after, lift)));
                after = after.saturating_add(*step);
            }
        },
        harm: Harm::Isolated(clog),
        /// Holds the packets of `processes`, adding one process after each `step` in this order. Then releases them one
        /// by one in the order of `back`. The order in which a network recovers reveals bugs that a partition does not
        /// ("swizzle-clogging" in FoundationDB's simulation).
        ///
        /// # Panics
        /// Panics if `back` does not contain the same processes, each once, or `step` is zero.
        pub fn swizzle(processes: &[ProcessId], back: &[ProcessId], step: Duration);
    }

    /// Alternates the links: blocks all packets for the first duration, passes them for the second.
    Flap(links: Between<P>, #[serde(with = "serde_ns")] down: Duration, #[serde(with = "serde_ns")] up: Duration) {
        /// A link alternates between down and up.
        kind: Flap = "flap" in Network,
        text: [
            LINKS,
            span("the downtime, such as 200ms").after("down", "a time"),
            span("the uptime, such as 300ms").after("up", "a time"),
        ],
        flaw: |_| (down.is_zero() || up.is_zero())
            .then_some("a flapping link's downtime and uptime must be more than 0 s; for a link that stays down, use `cut`"),
        needs: Needs::Processes(2),
        draw: |d| {
            let (down, up) = (d.millis(10, 1_000), d.millis(10, 1_000));
            What::Flap(d.between(), down, up)
        },
        effects: |m| m.between(links, LinkChange::Flap(*down, *up)),
        harm: Harm::Cut(links),
        /// Alternates the link between the two processes: it blocks all packets for `down` and passes them for `up`.
        pub fn flap / flap_everywhere(down: Duration, up: Duration);
    }

    /// Flips one to three bits of the payload with this probability, in addition to the link's own.
    Corrupt(links: Between<P>, probability: Probability) {
        /// Bits in packets are flipped.
        kind: Corrupt = "corrupt" in Network,
        text: [LINKS, PROBABILITY],
        needs: Needs::Processes(2),
        draw: |d| What::Corrupt(d.between(), d.up_to(20)),
        effects: |m| m.between(links, LinkChange::Corrupt(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Cut(links).if_frequent(probability.get()),
        /// Flips one to three bits in the payload of packets between the two processes with this probability, in
        /// addition to the link's own. A damaged segment of a stream is dropped because of its checksum.
        pub fn corrupt / corrupt_everywhere(probability: impl TryInto<Probability, Error: fmt::Display>);
    }

    /// Damages the header with this probability, in addition to the link's own.
    CorruptHeader(links: Between<P>, probability: Probability) {
        /// Packet headers are damaged.
        kind: CorruptHeader = "corrupt-header" in Network,
        text: [LINKS, PROBABILITY],
        needs: Needs::Processes(2),
        draw: |d| What::CorruptHeader(d.between(), d.up_to(20)),
        effects: |m| m.between(links, LinkChange::CorruptHeader(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Cut(links).if_frequent(probability.get()),
        /// Damages the headers of packets between the two processes with this probability, in addition to the link's
        /// own. Three quarters of these packets are dropped because of their checksum; the others arrive at another
        /// port.
        pub fn corrupt_header / corrupt_header_everywhere(
            probability: impl TryInto<Probability, Error: fmt::Display>,
        );
    }

    /// Limits the bandwidth of each link.
    Throttle(links: Between<P>, bandwidth: Bandwidth) {
        /// The bandwidth of links is limited.
        kind: Throttle = "throttle" in Network,
        text: [LINKS, BANDWIDTH],
        flaw: |_| (bandwidth.get() == 0).then_some("the bandwidth must be above 0B/s; to block all packets, use `cut`"),
        needs: Needs::Processes(2),
        draw: |d| {
            let kb = d.millis(1, 1_000).as_millis() as u64;
            What::Throttle(d.between(), Bandwidth::bytes_per_second(kb * 1_000))
        },
        effects: |m| m.between(links, LinkChange::Throttle(*bandwidth)),
        amount: Amount::Bandwidth(bandwidth),
        /// Limits the bandwidth of each link between the two processes. Excess packets wait in the link's queue.
        pub fn throttle / throttle_everywhere(bandwidth: Bandwidth);
    }

    /// Drops packets in bursts. At each packet, a burst begins with the first probability and ends with the second.
    BurstLoss(links: Between<P>, enter: Probability, leave: Probability) {
        /// Packets are lost in bursts.
        kind: BurstLoss = "burst-loss" in Network,
        text: [LINKS, PROBABILITY.after("enter", "a probability"), PROBABILITY.after("leave", "a probability")],
        flaw: |_| (!leave.possible())
            .then_some("a burst would never end; the probability after `leave` must be greater than 0"),
        needs: Needs::Processes(2),
        draw: |d| What::BurstLoss(d.between(), d.up_to(10), d.up_to(50)),
        effects: |m| m.between(links, LinkChange::BurstLoss(BurstLoss::new(*enter, *leave))),
        harm: Harm::Cut(links).if_frequent(BurstLoss::new(*enter, *leave).mean()),
        /// Drops packets between the two processes in bursts, in addition to the loss of their link. At each packet, a
        /// burst begins with the probability `enter` and ends with the probability `leave`.
        pub fn burst_loss / burst_loss_everywhere(
            enter: impl TryInto<Probability, Error: fmt::Display>,
            leave: impl TryInto<Probability, Error: fmt::Display>,
        );
    }

    /// Lets connections be established but delivers none of their bytes.
    BlackHole(links: Between<P>) {
        /// Connections are established but deliver no data.
        kind: BlackHole = "black-hole" in Network,
        text: [LINKS],
        needs: Needs::Processes(2),
        draw: |d| What::BlackHole(d.between()),
        effects: |m| m.between(links, LinkChange::BlackHole),
        harm: Harm::Cut(links),
        /// Lets connections between the two processes be established but delivers none of their bytes, as a broken load
        /// balancer does. Datagrams pass.
        pub fn black_hole / black_hole_everywhere();
    }

    /// Resets all connections of the process, at both ends.
    Reset(process: P) {
        /// All connections of a process are reset.
        kind: Reset = "reset" in Network,
        text: [PROCESS],
        instant: "a reset is instantaneous; remove `for`, or use `black-hole` or `isolate`",
        draw: |d| What::Reset(d.target()),
        effects: |m| m.inject.push(Effect::ResetStreams(*process)),
        /// Resets all connections of the process at once, at both ends, as a middlebox may do.
        pub fn reset(process: ProcessId);
    }
}
