//! The three `DiRT` scenarios as they ran on the real system: one after the other, in one run of the `legacy` system.
//!
//! The real runner has one thread. It reports the length of a scenario as its recovery time, and most of that
//! length consists of fixed waits. Each wait is a constant here. The waits are inferred from the times of the real
//! run, so the lengths are no independent results; the number of restarts is one.

use std::cell::Cell;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::experiments::Estimate;
use tumult_sim::fault::{Condition, point};
use tumult_sim::journal::{Journal, Phase};
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Experiment, Fault, Observed, Time, failure_modes};

use super::super::{CURRENT, IncidentRecord, Mode, Policy, Status, Supervisor};
use super::Scenario;
use super::collector::{Collected, Collector, INTERVAL};
use super::faults::{KILLED, SECOND, corrupt, lose_heartbeats};
use crate::bell::Bell;

/// The time in which a snapshot measures the CPU usage.
const SAMPLE: Duration = Duration::from_millis(100);
/// The wait after the kernels were killed.
const AFTER_KILL: Duration = Duration::from_secs(120);
/// The wait after the heartbeats were suppressed.
const AFTER_SILENCE: Duration = Duration::from_secs(60);
/// The time for which the runner measures the CPU usage during the siege. Nothing else runs on its thread meanwhile.
const WATCHED: Duration = Duration::from_secs(30);
/// The waits after the load of the memory and of the disk.
const LOADED: Duration = Duration::from_secs(5);
/// The pause after each scenario.
const PAUSE: Duration = Duration::from_secs(2);
/// The share of the CPU time that one busy thread uses on eight cores.
const ONE_THREAD: f64 = 0.125;

/// The points at which the faults begin.
const KILL: &str = "runner.kill";
const SILENCE: &str = "runner.silence";
const CORRUPT: &str = "runner.corrupt";
const BURN: &str = "runner.burn";

/// The results of the measurement.
#[derive(Clone, Debug)]
pub struct Measured {
    /// The start and the length of each scenario.
    pub lengths: Vec<(Scenario, Time, Duration)>,
    /// The length of the scenarios and their pauses.
    pub total: Duration,
    /// The number of restarts that the control plane counts at the end.
    pub restarts: u32,
    /// The incident record.
    pub record: IncidentRecord,
    /// The snapshots.
    pub collected: Collected,
    /// The journal of the run.
    pub journal: Journal,
}

/// The only thread of the runner.
#[derive(Debug, Default)]
struct Thread {
    is_busy: Cell<bool>,
    free: Bell,
}

impl Thread {
    /// Blocks the thread for this time, as soon as it is free.
    async fn block(&self, time: Duration) {
        while self.is_busy.replace(true) {
            self.free.heard().await;
        }
        sleep(time).await;
        self.is_busy.set(false);
        self.free.ring();
    }
}

/// Runs the measurement. The watchdog checks the kernels every `check_every`.
pub fn measure(seed: u64, check_every: Duration) -> Measured {
    let (journal, (lengths, (total, restarts), record, collected)) =
        failure_modes::journal(seed, "DiRT, as measured", |x| {
            let system = Supervisor::new(Policy { check_every, ..Mode::Legacy.policy() }).install_in(x);
            let kill = |kernel| Fault::kill(system.kernel(kernel)).lasting(SECOND).on(Condition::point(KILL));
            x.trigger(KILLED.map(kill));
            let silence = lose_heartbeats(x, &system);
            x.trigger(silence.on(Condition::point(SILENCE)).lasting(AFTER_SILENCE));
            x.trigger(CURRENT.map(|name| corrupt(&system, name).on(Condition::point(CORRUPT))));
            x.trigger(Fault::steal_cpu(system.control(), ONE_THREAD).on(Condition::point(BURN)));

            let lengths = x.observe("lengths", vec![]);
            let total = x.observe("total", (Duration::ZERO, 0));
            let collector = Collector::new(x, &system);
            runner(x, &collector, &lengths, &total);
            x.baseline(5 * SECOND).during(240 * SECOND);
            x.estimate(Estimate::no_impact().because("the watchdog is expected to restart the kernels"));
            let (record, collected) = (system.observers().record.clone(), collector.collected);
            move || (lengths.get(), total.get(), record.get(), collected.get())
        });
    Measured { lengths, total, restarts, record, collected, journal }
}

fn runner(
    x: &mut Experiment<'_>,
    collector: &Collector,
    lengths: &Observed<Vec<(Scenario, Time, Duration)>>,
    total: &Observed<(Duration, u32)>,
) {
    let (phases, collector) = (x.phases(), collector.clone());
    let (lengths, total) = (lengths.clone(), total.clone());
    x.process("runner", move || {
        let (phases, collector) = (phases.clone(), collector.clone());
        let (lengths, total) = (lengths.clone(), total.clone());
        async move {
            phases.reached(Phase::During).await;
            let (thread, begun) = (Rc::new(Thread::default()), now());
            let monitor = spawn({
                let (thread, collector) = (Rc::clone(&thread), collector.clone());
                async move {
                    loop {
                        snapshot(&thread, &collector).await;
                        sleep(INTERVAL).await;
                    }
                }
            });
            for scenario in [Scenario::Dirt01, Scenario::Dirt02, Scenario::Dirt03] {
                let begun = now();
                snapshot(&thread, &collector).await;
                inject(scenario, &thread).await;
                snapshot(&thread, &collector).await;
                lengths.update(|lengths| lengths.push((scenario, begun, now() - begun)));
                sleep(PAUSE).await;
            }
            monitor.abort();
            let restarts = collector.status.read(Status::restarts);
            total.update(|total| *total = (now() - begun, restarts));
            std::future::pending::<()>().await;
        }
    });
}

async fn snapshot(thread: &Thread, collector: &Collector) {
    thread.block(SAMPLE).await;
    collector.take();
}

/// Begins the faults of a scenario, with the waits of the real runner.
async fn inject(scenario: Scenario, thread: &Thread) {
    match scenario {
        Scenario::Dirt01 => {
            point(KILL).await;
            sleep(AFTER_KILL).await;
            point(SILENCE).await;
            sleep(AFTER_SILENCE).await;
        }
        Scenario::Dirt02 => point(CORRUPT).await,
        _ => {
            thread.block(WATCHED).await;
            point(BURN).await;
            sleep(LOADED).await;
            sleep(LOADED).await;
        }
    }
}
