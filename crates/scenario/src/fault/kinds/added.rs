//! The latest kinds of faults, of any family. A new kind goes at the end of this file.

family! {
    /// Limits the number of open files and sockets; opening another one fails with EMFILE.
    DescriptorLimit(process: P, descriptors: u32) {
        /// The number of files and sockets that a process can have open is limited.
        kind: DescriptorLimit = "descriptor-limit" in Resources,
        text: [PROCESS, number()],
        draw: |d| What::DescriptorLimit(d.target(), d.below(17) as u32),
        effects: |m| m.pair(Effect::Descriptors(*process, *descriptors), Effect::Descriptors(*process, u32::MAX)),
        harm: Harm::Useless(process),
        /// Limits the number of files and sockets that the process can have open; opening another one fails with
        /// EMFILE.
        pub fn descriptor_limit(process: ProcessId, descriptors: u32);
    }

    /// Drops the message with this number, counted from 0, from the first process to the second.
    LoseMessage(from: P, to: P, index: u64) {
        /// One message from one process to another is lost.
        kind: LoseMessage = "lose-message" in Network,
        text: [PROCESS, PROCESS.after_mark("->"), number().after_hash()],
        instant: "a lost message has no duration; remove `for`, or use `cut`",
        weight: 0,
        needs: Needs::Processes(2),
        draw: |d| {
            let (from, to) = d.two();
            What::LoseMessage(from, to, d.below(1_000))
        },
        effects: |m| {
            m.overlay([*from], [*to], false, LinkChange::LoseMessage(*index));
            // The message is lost even if the faults are healed before it is sent.
            m.heal.clear();
        },
        /// Drops the message with this number, counted from 0, that `from` sends to `to`. Reports show the number of
        /// each message as `#3`. A segment of a stream counts as a message.
        ///
        /// # Panics
        /// Panics if `from` and `to` are the same process.
        pub fn lose_message(from: ProcessId, to: ProcessId, number: u64);
    }

    /// Replaces the process's program with its new release, and keeps its disk.
    Upgrade(process: P) {
        /// A process is stopped, and starts with its new release.
        kind: Upgrade = "upgrade" in Termination,
        text: [PROCESS],
        weight: 0,
        draw: |d| What::Upgrade(d.upgradable()),
        effects: |m| m.install(*process, Release::New)?,
        harm: Harm::Down(process),
        /// Replaces the process's program with the one declared by [`Sim::new_release`](crate::sim::Sim::new_release),
        /// and keeps its disk. The process is killed, and starts again immediately. With [`lasting`](Self::lasting) it
        /// is asked to exit instead, as by [`shutdown`](Self::shutdown), and starts again after that time.
        pub fn upgrade(process: ProcessId);
    }

    /// Replaces the process's new release with the old one, and keeps its disk.
    Rollback(process: P) {
        /// An upgraded process is stopped, and starts with its old release.
        kind: Rollback = "rollback" in Termination,
        text: [PROCESS],
        weight: 0,
        draw: |d| What::Rollback(d.upgradable()),
        effects: |m| m.install(*process, Release::Old)?,
        harm: Harm::Down(process),
        /// Undoes an [`upgrade`](Self::upgrade) in the same way. The old release finds the files of the new one.
        pub fn rollback(process: ProcessId);
    }

    /// Kills one child process of the machine, whose command line contains the text.
    KillChild(process: P, name: String) {
        /// One child process of a machine is killed.
        kind: KillChild = "kill-child" in Termination,
        text: [PROCESS, CHILD],
        instant: "only the program can restart its child; remove `for`",
        weight: 0,
        draw: |d| What::KillChild(d.target(), String::new()),
        effects: |m| m.signal_child(*process, name, added::SIGKILL),
        harm: Harm::Down(process),
        /// Sends SIGKILL to one process that `process` has started, directly or not. The seed chooses among those whose
        /// command line contains `name`, so `""` matches any child. If there is none, the fault is skipped.
        pub fn kill_child(process: ProcessId, name: &str);
    }

    /// Sends a signal to one child process of the machine, whose command line contains the text.
    SignalChild(process: P, signal: Signal, name: String) {
        /// One child process of a machine receives a signal.
        kind: SignalChild = "signal-child" in Termination,
        text: [PROCESS, SIGNAL, CHILD],
        instant: "a signal is instantaneous; remove `for`",
        weight: 0,
        draw: |d| What::SignalChild(d.target(), d.one_of(&Signal::ALL), String::new()),
        effects: |m| m.signal_child(*process, name, signal.number()),
        harm: Harm::Down(process),
        /// Sends a signal to one child, which is chosen as for [`kill_child`](Self::kill_child).
        pub fn signal_child(process: ProcessId, name: &str, signal: Signal) =>
            What::SignalChild(process, signal, name.to_owned());
    }

    /// Lets threads of an unmodified program stall, each time for less than this duration.
    SlowThreads(process: P, #[serde(with = "serde_ns")] longest: Duration) {
        /// Individual threads of a process stall, while the others continue.
        kind: SlowThreads = "slow-threads" in State,
        text: [PROCESS, span("the longest stall, such as 128ms")],
        weight: 0,
        draw: |d| What::SlowThreads(d.target(), d.millis(1, 10_000)),
        effects: |m| m.pair(Effect::SlowThreads(*process, *longest), Effect::SlowThreads(*process, Duration::ZERO)),
        amount: Amount::Delay(longest),
        /// Makes individual threads of an unmodified program stall, as after a page fault or on a busy machine, while
        /// the other threads complete their sleeps and syncs. A stall lasts from a 128th of `longest` to `longest`, and
        /// ends with the fault at the latest. It can begin at a thread switch, before an atomic operation or after a
        /// libc call. Stalls are frequent at first, and become rarer over time. Model processes are not affected.
        pub fn slow_threads(process: ProcessId, longest: Duration);
    }

    /// Cuts the power and restores it immediately. The disk loses exactly these unsynced parts.
    PowerCycle(process: P, lost: Vec<RangeInclusive<u32>>) {
        /// A machine loses power and chosen unsynced data, and starts again immediately.
        kind: PowerCycle = "power-cycle" in Termination,
        text: [PROCESS, RANGES.after("losing", "the numbers of parts")],
        instant: "a power cycle is instantaneous; remove `for`, or use `power-loss`",
        flaw: |_| lost
            .iter()
            .any(|parts| parts.is_empty() || *parts.start() == 0)
            .then_some("parts are numbered from 1, and a range begins with its lower number"),
        weight: 0,
        draw: |d| What::PowerCycle(d.target(), vec![1 + d.below(16) as u32..=u32::MAX]),
        effects: |m| m.inject.push(Effect::PowerCycle(*process, lost.clone())),
        harm: Harm::Down(process),
        /// Cuts the power of the process's machine and restores it immediately, even if the process has finished.
        /// Unlike [`power_loss`](Self::power_loss), the disk loses exactly the `lost` unsynced parts. A part is one
        /// sector of a write, one step of a file's length, or one change of a name. `[1..=u32::MAX]` loses all of them;
        /// a crash-point search (`Search::crash_states`) tries the other combinations.
        pub fn power_cycle(process: ProcessId, lost: impl IntoIterator<Item = RangeInclusive<u32>>) =>
            What::PowerCycle(process, lost.into_iter().collect());
    }

    /// Resets the connection of one request of the process.
    Disconnect(process: P) {
        /// The connection of one request breaks.
        kind: Disconnect = "disconnect" in Network,
        text: [PROCESS],
        weight: 0,
        draw: |d| What::Disconnect(d.target()),
        effects: |m| m.action = Some(Action::Disconnect(*process)),
        /// Resets one connection at both ends: that of the request for which the fault has [waited](super::Condition::request).
        /// `process` must be its sender. With [`lasting`](Self::lasting), up to 100 further matches in that time are hit too.
        pub fn disconnect(process: ProcessId);
    }

    /// Replies to one request of the process with a retryable error.
    Reject(process: P) {
        /// One request gets a retryable error, and has no effect.
        kind: Reject = "reject" in Network,
        text: [PROCESS],
        instant: "one request is rejected; remove `for`",
        weight: 0,
        draw: |d| What::Reject(d.target()),
        effects: |m| m.action = Some(Action::Reject(*process)),
        /// Replies to the request for which the fault has [waited](super::Condition::request) with a retryable error,
        /// and keeps it from taking effect. `process` must be its sender. An HTTP/1.1 request gets the status 503, and
        /// the commit of a serializable Postgres transaction gets error 40001. For any other request, the fault is
        /// skipped.
        pub fn reject(process: ProcessId);
    }

    /// Drops the cancellable future of the process that is at a suspension point.
    Cancel(process: P) {
        /// A future is dropped before it has finished.
        kind: Cancel = "cancel" in State,
        text: [PROCESS],
        instant: "a dropped future stays dropped; remove `for`",
        weight: 0,
        draw: |d| What::Cancel(d.target()),
        effects: |m| m.action = Some(Action::Cancel(*process)),
        /// Drops a [`cancellable`](super::cancellable()) future of the process. The fault must wait for one of its points.
        pub fn cancel(process: ProcessId);
    }

    /// Holds back the reply to one request of the process.
    Withhold(process: P) {
        /// The reply to one request is late.
        kind: Withhold = "withhold" in Network,
        text: [PROCESS],
        weight: 0,
        draw: |d| What::Withhold(d.target()),
        effects: |m| m.action = Some(Action::Withhold(*process)),
        /// Holds back everything that `process` would receive on the connection of the request for which the fault has
        /// [waited](super::Condition::reply). Unlike [`hold`](Self::hold), this lets a retry on another connection succeed.
        pub fn withhold(process: ProcessId);
    }

    /// Holds one call of the process, or only its commit, while a rival runs.
    Race(process: P, rival: Rival, at_commit: bool) {
        /// Two requests, jobs or starts overlap.
        kind: Race = "race" in State,
        text: [PROCESS, RIVAL.after("with", "a rival"), AT_COMMIT],
        instant: "a race lasts until its rival ends or waits; remove `for`",
        flaw: |_| matches!(rival, Rival::Request(_, 0)).then_some("invalid occurrence #0 of a request; the first is #1"),
        weight: 0,
        draw: |d| What::Race(d.target(), Rival::Copy, false),
        effects: |m| m.action = Some(Action::Race),
        /// Holds the call of `process` for which the fault has [waited](super::Condition::request), until the `rival` has
        /// ended or waits. The run fails if the outcome is one that neither serial order gives. This takes several runs, so
        /// it needs a test attribute or a `Search`, and a test can have only one race.
        pub fn race(process: ProcessId, rival: Rival) => What::Race(process, rival, false);
        /// Behaves like [`race`](Self::race), but lets the server execute the statement, and holds its commit.
        pub fn race_at_commit(process: ProcessId, rival: Rival) => What::Race(process, rival, true);
    }

    /// Multiplies the load of a client.
    Surge(process: P, factor: u32) {
        /// A client sends more requests than usual.
        kind: Surge = "surge" in State,
        text: [PROCESS, number()],
        flaw: |_| (!(2..=1_000).contains(factor)).then_some("a surge multiplies the load by 2 to 1000"),
        weight: 0,
        draw: |d| What::Surge(d.target(), 2 + d.below(9) as u32),
        effects: |m| m.pair(Effect::Load(*process, *factor), Effect::Load(*process, 1)),
        /// Sets the [`load_factor`](super::load_factor) of a client. The clients of an experiment file follow it by
        /// themselves.
        ///
        /// # Panics
        /// Panics unless `factor` is between 2 and 1,000.
        pub fn surge(process: ProcessId, factor: u32);
    }

    /// Asks all processes of the machine to exit, and kills them after the grace period. Healing restarts it.
    ShutdownAll(process: P, #[serde(with = "serde_ns")] grace: Duration) {
        /// A process and its children are asked to exit, and killed after a grace period.
        kind: ShutdownAll = "shutdown-all" in Termination,
        text: [PROCESS, span("the grace period, such as 5s").after("grace", "a time")],
        flaw: |lasts| lasts.is_some_and(|lasts| lasts < *grace).then_some(process::SHORTER_THAN_GRACE),
        weight: 0,
        draw: |d| What::ShutdownAll(d.target(), whole_ms(d.lasts / 4)),
        effects: |m| {
            m.shut_down(*process, *grace);
            m.action = Some(Action::ShutDownChildren(*process));
        },
        harm: Harm::Down(process),
        /// Behaves like [`shutdown`](Self::shutdown), but also sends the signal to all children, as systemd and Heroku do.
        pub fn shutdown_all(process: ProcessId, grace: Duration);
    }

    /// Replaces the releases of these processes in turn, each time once the service works.
    Deploy(processes: Vec<P>, rollout: Rollout) {
        /// A new release is rolled out.
        kind: Deploy = "deploy" in Termination,
        text: [GROUP, ROLLOUT],
        instant: "a deploy lasts until its last machine works; remove `for`",
        flaw: |_| processes.is_empty().then_some("the deploy has no process; name at least one"),
        weight: 0,
        draw: |d| What::Deploy(vec![d.upgradable()], Rollout::Forward),
        effects: |m| m.deploy(processes, *rollout)?,
        /// Deploys the [new release](crate::sim::Sim::new_release) as a platform does. In this order, each process is asked to
        /// exit, starts with the other release, and must become ready. The next one follows once all flows work, and the
        /// deploy halts if they still fail after 30 s. A process that has finished is a migration, which a rollback skips.
        ///
        /// # Panics
        /// Panics if `processes` is empty, or contains one twice.
        pub fn deploy(processes: impl IntoIterator<Item = ProcessId>, rollout: Rollout) =>
            What::Deploy(processes.into_iter().collect(), rollout);
    }

    /// Promotes the standby of this primary for good.
    Failover(primary: P, fate: OldPrimary) {
        /// A standby replaces its primary.
        kind: Failover = "failover" in Termination,
        text: [PROCESS, OLD_PRIMARY],
        instant: "a failover is permanent; remove `for`",
        weight: 0,
        draw: |d| What::Failover(d.target(), OldPrimary::Refuses),
        effects: |m| m.action = Some(Action::Operate(Operation::Failover(*primary, *fate))),
        harm: Harm::Down(primary),
        /// Promotes the standby or the first replica of a server preset, and gives it the name of the `primary` 10 s later.
        /// Sentinels do that in their own way. For any other process, the fault is skipped.
        pub fn failover(primary: ProcessId, fate: OldPrimary);
    }

    /// Sends requests of HTTP/1.1 to this port on one connection, until the server closes it.
    KeepBusy(server: P, port: u16) {
        /// A connection is never idle.
        kind: KeepBusy = "keep-busy" in Network,
        text: [PROCESS, number().after("port", "a number")],
        instant: "it lasts until the server closes the connection; remove `for`",
        weight: 0,
        draw: |d| What::KeepBusy(d.target(), 80),
        effects: |m| m.action = Some(Action::Operate(Operation::KeepBusy(*server, *port))),
        /// Keeps one connection to an HTTP server busy, as a load balancer can, with `HEAD` requests for an unknown path. It
        /// ends when the server closes it, or after five minutes. A graceful [`shutdown`](Self::shutdown) must close it.
        pub fn keep_busy(server: ProcessId, port: u16);
    }
}

/// The number of SIGKILL on Linux.
pub(super) const SIGKILL: u32 = 9;
