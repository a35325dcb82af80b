//! Methods of [`Sim`] that declare the flows of a Rust test, and take a run through their phases.

use std::rc::Rc;
use std::time::Duration;

use super::{PlannedFaultInternals as _, Process, Sim, SimInternals as _};
use crate::audit::{Audit, Pass};
use crate::fault::{Outcome, When};
use crate::flows::function::{self, Function, INTERVAL, Listener};
use crate::flows::{self, Error, Sight};
use crate::invariant::Observed;
use crate::process::program;
use tumult_base::judge::Obligation;
use tumult_base::{ProcessId, Time};
use tumult_kernel::disk::DiskModel;
use tumult_runtime::runtime::{Cause, current, with};
use tumult_runtime::task::Until;

/// The time in which a search can disturb the flows, as in an experiment file.
const DURING: Duration = Duration::from_secs(30);
/// The interval at which a run looks whether it can end.
const STEP: Duration = Duration::from_millis(250);

/// The flows of a test.
#[derive(Debug, Default)]
pub(super) struct Flows(Vec<Observed<Function>>);

impl Flows {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    pub(super) fn processes(&self) -> Vec<Process> {
        self.0.iter().map(process_of).collect()
    }
}

fn process_of(flow: &Observed<Function>) -> Process {
    flow.read(|flow| flow.record.process)
}

fn has_steps(flow: &Observed<Function>) -> bool {
    flow.read(|flow| !flow.record.steps.is_empty())
}

impl Sim {
    /// Declares a client that repeats a *flow*: one use of the service, such as placing an order and looking it up.
    ///
    /// `pass` gets another number each time, from which it should derive its own data. It runs on a tokio runtime, with any
    /// client library. Faults make requests fail, so return errors with `?`; a panic fails the run. The flow must work again
    /// once the faults are over.
    ///
    /// If its requests are plain HTTP/1.1, the search `auto` also repeats its reads and its failed writes at the end of a run,
    /// and compares the replies, the databases and the calls with those of fault-free runs. `docs/reference/flows.md` has the
    /// details.
    ///
    /// ```
    /// use tokio::io::{AsyncReadExt, AsyncWriteExt};
    /// use tokio::net::{TcpListener, TcpStream};
    /// use tumult_sim::{Sim, process};
    ///
    /// async fn double() -> std::io::Result<()> {
    ///     let listener = TcpListener::bind("0.0.0.0:80").await?;
    ///     loop {
    ///         let (mut stream, _) = listener.accept().await?;
    ///         let n = stream.read_u64().await?;
    ///         stream.write_u64(2 * n).await?;
    ///     }
    /// }
    ///
    /// let mut sim = Sim::new(1);
    /// sim.process("server", process::tokio(double));
    /// sim.flow("user", async |n| {
    ///     let mut stream = TcpStream::connect("server:80").await?;
    ///     stream.write_u64(n).await?;
    ///     assert_eq!(stream.read_u64().await?, 2 * n);
    ///     Ok(())
    /// });
    /// sim.run();
    /// ```
    ///
    /// # Panics
    /// Panics if the simulation has started, or if another process has the same name.
    #[track_caller]
    pub fn flow(&mut self, name: &str, pass: impl AsyncFn(u64) -> Result<(), Error> + 'static) -> Process {
        let flow = self.add_flow();
        // The process has its own copy of the code, so it must create the trait object itself.
        let process = self.client(name, program(move || function::run(&flow, &|n| Box::pin(pass(n)))));
        self.spare(process);
        process
    }

    /// Creates the state of the flow whose process is declared next.
    #[track_caller]
    fn add_flow(&mut self) -> Observed<Function> {
        assert!(!self.started, "failed to declare a flow: the simulation has started; declare it before the run");
        let flow = Function::new(ProcessId(self.processes().len() as u32));
        let flow = self.observed_as((std::any::type_name::<Function>(), ""), true, flow);
        self.flows.0.push(flow.clone());
        // A search cuts the power without being asked, so its findings must be possible on a usual server.
        self.run.world.borrow_mut().disks.set_default_model(DiskModel::Ext4);
        flow
    }

    /// Starts the flows at the end of the startup, and runs their trial passes. Returns false if the run has failed.
    pub(super) fn try_flows(&mut self) -> bool {
        let flows = self.flows.0.clone();
        flows::declare(self, &flows);
        for flow in &flows {
            self.listen_to(flow);
            self.run.world.borrow_mut().start(process_of(flow));
        }
        let mut are_tried = || flows.iter().all(|flow| flow.read(|flow| flow.trial.is_some()));
        let has_passed = self.advance(Until::Condition(&mut are_tried));
        for flow in &flows {
            flow.update(|flow| flow.may_begin = true);
        }
        has_passed
    }

    /// Shows a flow each of its requests before that arrives.
    fn listen_to(&self, flow: &Observed<Function>) {
        let (listener, hooks) = (Listener::new(flow.clone()), Rc::downgrade(&self.hooks));
        let cue = self.hooks.on_cue(move || {
            let Some(hooks) = hooks.upgrade() else { return };
            let mut injector = hooks.injector.borrow_mut();
            let log = injector.read_requests(&mut current().world.borrow_mut());
            for index in listener.listen(&log.exchanges) {
                let connection = log.exchanges[index].connection;
                log.exchanges[index].is_stopped = true;
                with(|world| world.net.streams(&mut world.core, |tcp, core| tcp.disconnect(core, connection)));
            }
        });
        self.keep_requests_of(process_of(flow));
        self.run.world.borrow_mut().net.tcp.common.tap.get_or_insert_default().cues_of_flows.push(cue);
    }

    /// Lets the flows of a run without phases work before, during and after its faults.
    pub(super) fn run_flows(&mut self) {
        let (triggers, begin) =
            (self.take_triggers_of_run().unwrap_or_default(), self.now().max(self.ready_at() + INTERVAL));
        if self.config.search.schedule.is_some() {
            self.follow_schedule(begin..begin + DURING, &triggers, |_| ());
        }
        let has_checks = !self.invariants().is_empty() || !self.liveness.requirements.is_empty();
        self.audit.may_end_early = self.has_only_steps() && !has_checks;
        // The first pass leaves data that a fault can destroy.
        if !self.advance_to(begin) {
            return;
        }
        self.arm_triggers(&triggers);
        self.run.world.borrow_mut().disks.begin_crash_points();
        while (self.now() < self.end_of_faults_of_flows().max(begin + DURING) || self.is_operating())
            && !self.can_end_early()
        {
            if !self.advance_to(self.now() + STEP) {
                return;
            }
            self.wake_clients();
        }
        let now = self.now();
        self.run.world.borrow_mut().disks.end_crash_points(now);
        // A declared fault without an end, such as the loss of a primary, is meant to last.
        if self.has_searched_fault() {
            self.heal_faults();
        } else {
            self.end_period();
        }
        let (run, flows) = (Rc::clone(&self.run), self.flows.processes());
        let mut have_others_finished = || {
            let world = run.world.borrow();
            world.clients_left <= flows.iter().filter(|flow| world.processes.get(**flow).is_alive()).count()
        };
        if self.await_lifted_faults()
            && self.judge_recovery()
            && (have_others_finished() || self.advance(Until::Condition(&mut have_others_finished)))
        {
            self.conclude_flows();
        }
    }

    /// Returns the time at which the faults with a time end. After an outage of a search, the system gets as much time again.
    fn end_of_faults_of_flows(&self) -> Time {
        let end = |Outcome { fault, .. }: Outcome| match fault.when {
            When::At(at) => {
                Some(at + fault.lasts.unwrap_or_default().saturating_mul(1 + u32::from(fault.is_searched())))
            }
            When::On(_) => None,
        };
        let horizons = self.faults.profiles.iter().map(|(_, horizon)| self.ready_at() + *horizon);
        self.fault_outcomes().into_iter().filter_map(end).chain(horizons).max().unwrap_or_default()
    }

    /// Returns whether a reference can repeat the work of all clients.
    fn has_only_steps(&self) -> bool {
        self.flows.0.iter().filter(|flow| has_steps(flow)).count() == self.clients().len()
    }

    /// Lets the flows recover, and ends them. A search judges those that it can compare; any other one must work now.
    pub(crate) fn conclude_flows(&mut self) {
        let (all, audit) = (self.flows.0.clone(), self.config.search.audit);
        let (compared, others): (Vec<_>, Vec<_>) = all.iter().partition(|flow| audit.is_some() && has_steps(flow));
        if self.config.search.schedule.is_none() {
            flows::await_recovery(self, &others, Audit::Patient.recovery());
            flows::await_recovery(self, &compared, audit.map_or_default(Audit::recovery));
            for flow in &all {
                flow.update(|flow| flow.record.is_over = true);
            }
            for flow in others {
                self.judge_flow(flow);
            }
        }
        flows::collect(
            self,
            &compared,
            Sight { is_alone: self.has_only_steps(), may_retry: self.invariants().is_empty() },
        );
    }

    fn judge_flow(&mut self, flow: &Observed<Function>) {
        flow.read(|flow| {
            let passes = flow.record.passes.values().map(AsRef::as_ref);
            let summary = |pass: &Pass| (flow.record.process.0, pass.number, pass.failure.is_none());
            self.audit.whole_passes.extend(passes.map(summary));
            if let Some(failure) = flow.failure() {
                let message = format!("its flow still fails two minutes after the faults: {failure}");
                self.run.fail(Cause::Error { message }, Some(flow.record.process));
            }
            if let Some(Err(why)) =
                flow.trial.as_ref().map(|trial| &trial.model).filter(|_| self.config.search.audit.is_some())
            {
                let omitted = format!("the reads and retries of `{}`, since {why}", self.name(flow.record.process));
                self.run.with_ledger(|ledger| ledger.meet(Obligation::Omissions, &omitted, 1));
            }
        });
    }
}
