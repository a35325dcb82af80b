//! Faults that end or suspend a process.

family! {
    /// Kills the process; its machine keeps running. Healing restarts it.
    Kill(process: P) {
        /// A process is killed; its machine keeps running.
        kind: Kill = "kill" in Termination,
        text: [PROCESS],
        weight: 4,
        draw: |d| What::Kill(d.target()),
        effects: |m| m.pair(Effect::Kill(*process), Effect::Restart(*process)),
        harm: Harm::Down(process),
        /// Kills the process. Its machine closes the sockets, and completed writes are kept. Healing restarts the
        /// process.
        pub fn kill(process: ProcessId);
    }

    /// Cuts the power of the machine. Healing starts the machine and the process again.
    PowerLoss(process: P) {
        /// A machine loses power, and with it its unsynced data.
        kind: PowerLoss = "power-loss" in Termination,
        text: [PROCESS],
        weight: 4,
        draw: |d| What::PowerLoss(d.target()),
        effects: |m| m.pair(Effect::PowerLoss(*process), Effect::Restart(*process)),
        harm: Harm::Down(process),
        /// Cuts the power of the process's machine. Peers keep half-open connections, and unsynced data is lost.
        /// Healing restarts the process.
        pub fn power_loss(process: ProcessId);
    }

    /// Kills the process and restarts it immediately.
    Restart(process: P) {
        /// A process is killed and starts again immediately.
        kind: Restart = "restart" in Termination,
        text: [PROCESS],
        instant: "a restart is instantaneous; remove `for`, or kill the process for that long",
        weight: 2,
        draw: |d| What::Restart(d.target()),
        effects: |m| m.inject.extend([Effect::Kill(*process), Effect::Restart(*process)]),
        harm: Harm::Down(process),
        /// Kills the process and restarts it immediately.
        pub fn restart(process: ProcessId);
    }

    /// Asks the process to exit, and kills it after the grace period. Healing restarts it.
    Shutdown(process: P, #[serde(with = "serde_ns")] grace: Duration) {
        /// A process is asked to exit, and killed after a grace period.
        kind: Shutdown = "shutdown" in Termination,
        text: [PROCESS, span("the grace period, such as 5s").after("grace", "a time")],
        flaw: |lasts| lasts.is_some_and(|lasts| lasts < *grace).then_some(process::SHORTER_THAN_GRACE),
        draw: |d| What::Shutdown(d.target(), whole_ms(d.lasts / 4)),
        effects: |m| m.shut_down(*process, *grace),
        harm: Harm::Down(process),
        /// Asks the process to exit (an unmodified program receives SIGTERM), and kills it after `grace`. Healing
        /// restarts it.
        pub fn shutdown(process: ProcessId, grace: Duration);
    }

    /// Sends a signal, which kills a process that does not handle it. Healing restarts the process if it has ended.
    Signal(process: P, signal: Signal) {
        /// A process receives a signal.
        kind: Signal = "signal" in Termination,
        text: [PROCESS, SIGNAL],
        weight: 0,
        draw: |d| What::Signal(d.target(), d.one_of(&Signal::ALL)),
        effects: |m| m.pair(Effect::Signal(*process, *signal), Effect::Restart(*process)),
        harm: Harm::Down(process),
        /// Sends a signal to the process. An unmodified program receives it in its handlers, `sigwait` or
        /// `tokio::signal`; a model process receives it in [`process::signal`](crate::process::signal), which has
        /// precedence in a tokio process too. A process that does not handle the signal is killed, as by
        /// [`kill`](Self::kill). Healing restarts the process if it has ended.
        ///
        /// ```
        /// use std::time::Duration;
        /// use tumult_sim::{Sim, fault::{Fault, Signal}, process};
        ///
        /// let mut sim = Sim::new(1);
        /// let server = sim.client("server", async || process::signal(Signal::Hangup).await);
        /// sim.fault(Fault::signal(server, Signal::Hangup).at(Duration::from_secs(1)));
        /// sim.run();
        /// ```
        pub fn signal(process: ProcessId, signal: Signal);
    }

    /// Suspends the process. Healing resumes it.
    Pause(process: P) {
        /// A process is suspended; its machine keeps running.
        kind: Pause = "pause" in State,
        text: [PROCESS],
        weight: 4,
        draw: |d| What::Pause(d.target()),
        effects: |m| m.pair(Effect::Pause(*process), Effect::Resume(*process)),
        harm: Harm::Down(process),
        /// Suspends the process. Its machine keeps running, so arriving data accumulates in bounded buffers. Healing
        /// resumes it.
        pub fn pause(process: ProcessId);
    }
}

pub(super) const SHORTER_THAN_GRACE: &str =
    "the fault would be healed before the grace period is over; it must last at least as long";
