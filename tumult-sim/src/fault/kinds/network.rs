//! Faults of links and connections.

family! {
    /// Blocks all packets between the groups. Processes in no group are unaffected.
    Partition(groups: Vec<Vec<P>>) {
        /// Groups of processes cannot reach each other.
        kind: Partition = "partition",
        category: Category::Network,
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
    }
    impl Fault {
        /// Blocks all packets between the groups. Processes in no group are unaffected.
        ///
        /// # Panics
        /// If there are fewer than two groups, a group is empty, or a process is in two groups.
        #[track_caller]
        pub fn partition(groups: &[&[ProcessId]]) -> Self {
            Self::new(What::Partition(groups.iter().map(|g| g.to_vec()).collect()))
        }
    }

    /// Blocks all packets between the process and every other process.
    Isolate(process: P) {
        /// A process is disconnected from all others.
        kind: Isolate = "isolate",
        category: Category::Network,
        text: [PROCESS],
        weight: 2,
        needs: Needs::TargetAndPeer,
        draw: |d| What::Isolate(d.target()),
        effects: |m| m.around(*process, LinkChange::Cut),
        harm: Harm::Isolated(std::slice::from_ref(process)),
    }
    impl Fault {
        /// Blocks all packets between the process and every other process.
        pub fn isolate(process: ProcessId) -> Self {
            Self::new(What::Isolate(process))
        }
    }

    /// Blocks packets from the first process to the second.
    Cut(from: P, to: P) {
        /// Packets from one process to another are blocked.
        kind: Cut = "cut",
        category: Category::Network,
        text: [PROCESS, PROCESS.after_mark("->")],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| {
            let (from, to) = d.two();
            What::Cut(from, to)
        },
        effects: |m| m.overlay([*from], [*to], false, LinkChange::Cut),
        harm: Harm::OneWay(from, to),
    }
    impl Fault {
        /// Blocks packets from `from` to `to`. The opposite direction stays open.
        ///
        /// # Panics
        /// If `from` and `to` are the same process.
        #[track_caller]
        pub fn cut(from: ProcessId, to: ProcessId) -> Self {
            Self::new(What::Cut(from, to))
        }
    }

    /// Holds packets until the fault is healed; they then arrive in order.
    Hold(links: Between<P>) {
        /// Packets are held until the fault is healed.
        kind: Hold = "hold",
        category: Category::Network,
        text: [LINKS],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Hold(d.between()),
        effects: |m| m.between(links, LinkChange::Hold),
        harm: Harm::Cut(links),
    }
    impl Fault {
        between! {
            /// Holds packets between the two processes until the fault is healed; they then arrive in order.
            hold, hold_everywhere => Hold()
        }
    }

    /// Drops packets with this probability, in addition to the link's own loss.
    Loss(links: Between<P>, probability: Probability) {
        /// Packets are lost.
        kind: Loss = "loss",
        category: Category::Network,
        text: [LINKS, PROBABILITY],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Loss(d.between(), d.up_to(60)),
        effects: |m| m.between(links, LinkChange::Loss(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Cut(links).if_frequent(probability.get()),
    }
    impl Fault {
        between! {
            /// Drops packets between the two processes with this probability, in addition to the loss of their link.
            loss, loss_everywhere => Loss(probability: impl TryInto<Probability, Error: fmt::Display>)
        }
    }

    /// Delivers packets twice with this probability, in addition to the link's own.
    Duplicate(links: Between<P>, probability: Probability) {
        /// Packets arrive twice.
        kind: Duplicate = "duplicate",
        category: Category::Network,
        text: [LINKS, PROBABILITY],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Duplicate(d.between(), d.up_to(50)),
        effects: |m| m.between(links, LinkChange::Duplicate(*probability)),
        amount: Amount::Probability(probability),
    }
    impl Fault {
        between! {
            /// Delivers packets between the two processes twice with this probability, in addition to the link's own.
            duplicate, duplicate_everywhere => Duplicate(probability: impl TryInto<Probability, Error: fmt::Display>)
        }
    }

    /// Lets packets overtake others with this probability, in addition to the link's own.
    Reorder(links: Between<P>, probability: Probability) {
        /// Packets overtake others.
        kind: Reorder = "reorder",
        category: Category::Network,
        text: [LINKS, PROBABILITY],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Reorder(d.between(), d.up_to(50)),
        effects: |m| m.between(links, LinkChange::Reorder(*probability)),
        amount: Amount::Probability(probability),
    }
    impl Fault {
        between! {
            /// Lets packets between the two processes overtake others with this probability, in addition to the link's
            /// own.
            reorder, reorder_everywhere => Reorder(probability: impl TryInto<Probability, Error: fmt::Display>)
        }
    }

    /// Delays packets by this duration.
    Delay(links: Between<P>, #[serde(with = "serde_ns")] by: Duration) {
        /// Packets are delayed.
        kind: Delay = "delay",
        category: Category::Network,
        text: [LINKS, span("a duration, such as 5ms")],
        weight: 2,
        needs: Needs::Processes(2),
        draw: |d| What::Delay(d.between(), d.millis(1, 1_000)),
        effects: |m| m.between(links, LinkChange::Delay(*by)),
        amount: Amount::Delay(by),
    }
    impl Fault {
        between! {
            /// Delays packets between the two processes by `by`.
            delay, delay_everywhere => Delay(by: Duration)
        }
    }

    /// Blocks all packets between the groups; the process reaches all of them.
    Bridge(via: P, groups: Vec<Vec<P>>) {
        /// Groups of processes cannot reach each other, but one process reaches all of them.
        kind: Bridge = "bridge",
        category: Category::Network,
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
    }
    impl Fault {
        /// Blocks all packets between the groups, while `via` stays connected to all of them.
        ///
        /// # Panics
        /// If there are fewer than two groups, a group is empty, a process is in two groups, or `via` is in a group.
        #[track_caller]
        pub fn bridge(via: ProcessId, groups: &[&[ProcessId]]) -> Self {
            Self::new(What::Bridge(via, groups.iter().map(|g| g.to_vec()).collect()))
        }
    }

    /// Holds the packets of these processes, adding one process after each step in the first order, then releasing one
    /// after each step in the second order.
    Swizzle(clog: Vec<P>, unclog: Vec<P>, #[serde(with = "serde_ns")] step: Duration) {
        /// Processes are disconnected one by one, and reconnected in another order.
        kind: Swizzle = "swizzle",
        category: Category::Network,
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
    }
    impl Fault {
        /// Holds the packets of `processes`, adding one process after each `step` in this order. Then releases them one
        /// by one in the order of `back`. The order in which a network recovers reveals defects that a partition does
        /// not ("swizzle-clogging" in FoundationDB's simulation).
        ///
        /// # Panics
        /// If `back` does not contain the same processes, each once, or `step` is zero.
        #[track_caller]
        pub fn swizzle(processes: &[ProcessId], back: &[ProcessId], step: Duration) -> Self {
            Self::new(What::Swizzle(processes.to_vec(), back.to_vec(), step))
        }
    }

    /// Alternates the links: blocks all packets for the first duration, passes them for the second.
    Flap(links: Between<P>, #[serde(with = "serde_ns")] down: Duration, #[serde(with = "serde_ns")] up: Duration) {
        /// A link alternates between down and up.
        kind: Flap = "flap",
        category: Category::Network,
        text: [
            LINKS,
            span("the time down, such as 200ms").after("down", "a time"),
            span("the time up, such as 300ms").after("up", "a time"),
        ],
        flaw: |_| (down.is_zero() || up.is_zero())
            .then_some("both times of a flapping link must be more than 0 s; for a link that stays down, use `cut`"),
        needs: Needs::Processes(2),
        draw: |d| {
            let (down, up) = (d.millis(10, 1_000), d.millis(10, 1_000));
            What::Flap(d.between(), down, up)
        },
        effects: |m| m.between(links, LinkChange::Flap(*down, *up)),
        harm: Harm::Cut(links),
    }
    impl Fault {
        between! {
            /// Alternates the link between the two processes: it blocks all packets for `down` and passes them for
            /// `up`.
            flap, flap_everywhere => Flap(down: Duration, up: Duration)
        }
    }

    /// Flips one to three bits of the payload with this probability, in addition to the link's own.
    Corrupt(links: Between<P>, probability: Probability) {
        /// Bits in packets are flipped.
        kind: Corrupt = "corrupt",
        category: Category::Network,
        text: [LINKS, PROBABILITY],
        needs: Needs::Processes(2),
        draw: |d| What::Corrupt(d.between(), d.up_to(20)),
        effects: |m| m.between(links, LinkChange::Corrupt(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Cut(links).if_frequent(probability.get()),
    }
    impl Fault {
        between! {
            /// Flips one to three bits in the payload of packets between the two processes with this probability, in
            /// addition to the link's own. A damaged segment of a stream is dropped because of its checksum.
            corrupt, corrupt_everywhere => Corrupt(probability: impl TryInto<Probability, Error: fmt::Display>)
        }
    }

    /// Damages the header with this probability, in addition to the link's own.
    CorruptHeader(links: Between<P>, probability: Probability) {
        /// Packet headers are damaged.
        kind: CorruptHeader = "corrupt-header",
        category: Category::Network,
        text: [LINKS, PROBABILITY],
        needs: Needs::Processes(2),
        draw: |d| What::CorruptHeader(d.between(), d.up_to(20)),
        effects: |m| m.between(links, LinkChange::CorruptHeader(*probability)),
        amount: Amount::Probability(probability),
        harm: Harm::Cut(links).if_frequent(probability.get()),
    }
    impl Fault {
        between! {
            /// Damages the headers of packets between the two processes with this probability, in addition to the
            /// link's own. Three quarters of these packets are dropped because of their checksum; the others arrive at
            /// another port.
            corrupt_header, corrupt_header_everywhere => CorruptHeader(
                probability: impl TryInto<Probability, Error: fmt::Display>,
            )
        }
    }

    /// Limits the bandwidth of each link.
    Throttle(links: Between<P>, bandwidth: Bandwidth) {
        /// The bandwidth of links is limited.
        kind: Throttle = "throttle",
        category: Category::Network,
        text: [LINKS, BANDWIDTH],
        flaw: |_| (bandwidth.get() == 0).then_some("the bandwidth must be above 0B/s; to block all packets, use `cut`"),
        needs: Needs::Processes(2),
        draw: |d| {
            let kb = d.millis(1, 1_000).as_millis() as u64;
            What::Throttle(d.between(), Bandwidth::bytes_per_second(kb * 1_000))
        },
        effects: |m| m.between(links, LinkChange::Throttle(*bandwidth)),
        amount: Amount::Bandwidth(bandwidth),
    }
    impl Fault {
        between! {
            /// Limits the bandwidth of each link between the two processes. Excess packets wait in the link's queue.
            throttle, throttle_everywhere => Throttle(bandwidth: Bandwidth)
        }
    }

    /// Drops packets in bursts. At each packet, a burst begins with the first probability and ends with the second.
    BurstLoss(links: Between<P>, enter: Probability, leave: Probability) {
        /// Packets are lost in bursts.
        kind: BurstLoss = "burst-loss",
        category: Category::Network,
        text: [LINKS, PROBABILITY.after("enter", "a probability"), PROBABILITY.after("leave", "a probability")],
        flaw: |_| (!leave.possible())
            .then_some("a burst would never end; the probability after `leave` must be greater than 0"),
        needs: Needs::Processes(2),
        draw: |d| What::BurstLoss(d.between(), d.up_to(10), d.up_to(50)),
        effects: |m| m.between(links, LinkChange::BurstLoss(BurstLoss::new(*enter, *leave))),
        harm: Harm::Cut(links).if_frequent(BurstLoss::new(*enter, *leave).mean()),
    }
    impl Fault {
        between! {
            /// Drops packets between the two processes in bursts, in addition to the loss of their link. At each
            /// packet, a burst begins with the probability `enter` and ends with the probability `leave`.
            burst_loss, burst_loss_everywhere => BurstLoss(
                enter: impl TryInto<Probability, Error: fmt::Display>,
                leave: impl TryInto<Probability, Error: fmt::Display>,
            )
        }
    }

    /// Lets connections be established but delivers none of their bytes.
    BlackHole(links: Between<P>) {
        /// Connections are established but deliver no data.
        kind: BlackHole = "black-hole",
        category: Category::Network,
        text: [LINKS],
        needs: Needs::Processes(2),
        draw: |d| What::BlackHole(d.between()),
        effects: |m| m.between(links, LinkChange::BlackHole),
        harm: Harm::Cut(links),
    }
    impl Fault {
        between! {
            /// Lets connections between the two processes be established but delivers none of their bytes, as a broken
            /// load balancer does. Datagrams pass.
            black_hole, black_hole_everywhere => BlackHole()
        }
    }

    /// Resets all connections of the process, at both ends.
    Reset(process: P) {
        /// All connections of a process are reset.
        kind: Reset = "reset",
        category: Category::Network,
        text: [PROCESS],
        instant: "a reset is instantaneous; remove `for`, or use `black-hole` or `isolate`",
        draw: |d| What::Reset(d.target()),
        effects: |m| m.inject.push(Effect::ResetStreams(*process)),
    }
    impl Fault {
        /// Resets all connections of the process at once, at both ends, as a middlebox may do.
        pub fn reset(process: ProcessId) -> Self {
            Self::new(What::Reset(process))
        }
    }
}
