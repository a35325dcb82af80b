//! [`Sim`]: declares processes, links, faults and invariants, runs them, and returns a [`Report`].

mod audit;
mod budget;
#[cfg(test)]
mod choices_tests;
mod common_past;
mod config;
mod control;
mod crashes;
mod disks;
mod extras;
mod faults;
#[cfg_attr(not(feature = "tokio"), path = "no_flows.rs")]
mod flows;
mod hints;
mod histories;
mod hooks;
#[cfg(feature = "images")]
mod images;
mod internals;
mod invariants;
mod isolation;
mod judge;
mod links;
mod liveness;
#[cfg(test)]
mod liveness_tests;
#[cfg(test)]
mod log_tests;
mod machines;
#[cfg(test)]
mod moments_tests;
mod names;
pub mod nested;
mod network;
mod obligations;
mod open_ends;
mod operations;
mod outputs;
mod plain_test;
mod platform;
mod preempt;
#[cfg(feature = "executables")]
mod prepared;
mod races;
mod redraws;
mod report;
mod requests;
mod roles;
mod run_once;
mod samples;
mod server_states;
mod slow_threads;
mod snapshots;
mod startup;
#[cfg(test)]
mod startup_tests;
mod states;
mod stepwise;
mod stub;
mod surprises;
mod target_folder;
mod triggers;
mod upgrades;
mod variations;
mod workload;
mod zones;

use std::any::Any;
use std::fmt::Debug;
use std::rc::Rc;
use std::time::Duration;

use crate::invariant::InvariantInfo;
use crate::process::{InitialFile, ProcessFunction, error_of, error_of_any};
use tumult_base::{Bytes, OrPanic, ProcessId, Seed, Site, Time};
use tumult_kernel::trace::Recording;
use tumult_kernel::world::WorldConfig;
use tumult_runtime::runtime::{Factory, Guard, Locator, Run};

pub use audit::{AuditState, Clients};
pub use common_past::common_past;
pub use config::{FaultSite, SearchOptions, SimConfig, SourceLines};
pub use disks::write_file;
pub(crate) use extras::ExtraProcesses;
pub use faults::{DRAWN, PlannedFaultInternals, since_start_up};
pub use hints::RunHints;
pub use histories::HistoryFile;
pub(crate) use hooks::RunHooks;
pub use internals::SimInternals;
pub use links::LinkSetter;
pub use machines::MachineSetter;
pub use names::AliasSetter;
pub use operations::OperationPattern;
pub use plain_test::FREE_TIME;
pub use report::Report;
pub use requests::Inspector;
pub use roles::Roles;
pub(crate) use run_once::RunFailed;
pub use run_once::{RunOutcome, RunServices, run_once};
pub(crate) use slow_threads::LONGEST_STALL;
pub use snapshots::{HAS_SNAPSHOTS, Resume, SelectTest};
pub use startup::crashes::START_UP_CYCLE;
pub use startup::remains::{DataAfterStart, StartKind};
pub use surprises::Surprise;
pub use target_folder::output_folder;
pub use triggers::FaultLimits;
pub(crate) use triggers::TriggerStart;
pub use workload::DrawnWorkload;

/// Identifies a process of the simulation.
pub type Process = ProcessId;

/// A simulation: everything that is declared for one run, and the run itself.
///
/// ```
/// use std::time::Duration;
/// use tumult_sim::{Sim, net::UdpSocket, time::sleep};
///
/// let mut sim = Sim::new(0x5eed);
/// sim.process("echo", || async {
///     let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
///     loop {
///         let (bytes, from) = socket.recv_datagram().await.unwrap();
///         socket.send_to(&bytes, from).await.unwrap();
///     }
/// });
/// let client = sim.client("client", || async {
///     sleep(Duration::from_millis(1)).await;
///     let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
///     socket.send_to(b"hello", "echo:7").await.unwrap();
///     socket.recv_datagram().await.unwrap().0
/// });
/// let report = sim.run();
/// assert_eq!(report.output::<Vec<u8>>(client).unwrap(), b"hello");
/// ```
pub struct Sim {
    run: Rc<Run>,
    hooks: Rc<RunHooks>,
    config: SimConfig,
    extras: ExtraProcesses,
    audit: AuditState,
    flows: flows::Flows,
    test_properties: crate::races::TestProperties,
    observed: Vec<(&'static str, &'static str)>,
    faults: faults::Faults,
    slow_threads: slow_threads::SlowThreads,
    liveness: liveness::Liveness,
    zones: zones::Zones,
    startup: startup::Startup,
    snapshots: snapshots::SnapshotState,
    /// The files with which the disks of processes were declared.
    initial_files: Vec<(Process, InitialFile)>,
    results: stepwise::ExperimentResults,
    started: bool,
    finished: bool,
    /// Whether an unmodified program or an executable is declared.
    has_programs: bool,
    isolation: isolation::IsolationState,
    /// The workloads drawn so far.
    workloads: Vec<workload::DrawnWorkload>,
    samplings: Vec<Rc<samples::Sampling>>,
    /// The histories declared so far.
    histories: Vec<Box<dyn histories::AnyHistory>>,
    symmetric: Vec<Vec<u32>>,
    inspector: Option<Inspector>,
    /// Number of processes that were declared before the run.
    declared_first: usize,
    /// The last field, so that the destructors of the others still find the run.
    guard: Guard,
}

impl Sim {
    /// Creates a simulation with this seed and the defaults of [`SimConfig`].
    ///
    /// The first simulation of a thread runs its model processes on this thread. Each later one runs them on a new
    /// thread, so that they do not find the thread-locals of earlier runs.
    ///
    /// A thread can keep several simulations and run them in any order. The current simulation is the one that the test
    /// most recently created, ran or gave an observed value: only the [observed](Self::observe) values of that one are accessible.
    pub fn new(seed: impl Into<Seed>) -> Self {
        Self::with_config(SimConfig { seed: seed.into(), ..SimConfig::default() })
    }

    /// Creates a simulation with these settings.
    ///
    /// # Panics
    /// Panics if two sites of the linked program have the same name (see [`Catalogue`](crate::invariant::Catalogue)),
    /// or if the depth of [`Schedule::Pct`](tumult_kernel::task::Schedule::Pct) is above 100,000.
    #[track_caller]
    pub fn with_config(config: SimConfig) -> Self {
        nested::exit_if_nested();
        crate::invariant::Catalogue::linked().or_panic();
        let run = Run::new(WorldConfig {
            seed: config.seed,
            schedule: config.schedule,
            record: config.record,
            epoch_ns: config.epoch_ns,
            microstep_limit: config.microstep_limit,
        });
        run.world.borrow_mut().sites.buggify = config.buggify;
        run.world.borrow_mut().disks.override_model(config.search.disk);
        run.world.borrow_mut().net.tcp.common.realism = config.search.realism.unwrap_or_default();
        if config.search.features {
            run.world.borrow_mut().collect_features();
        }
        config.search.edges.iter().for_each(|located| run.edges.collect(located));
        if config.record && config.search.lines != SourceLines::None {
            run.world.borrow_mut().core.trace.locate_by(Box::new(Locator::for_output(config.search.output_lines)));
        }
        run.finds_awaits.set(config.search.lines == SourceLines::OfEventsAndWaits);
        let guard = run.enter();
        if let Some(filter) = config.log.clone().filter(|_| config.record) {
            run.listen(filter);
        }
        let hooks = RunHooks::new();
        let for_executor: Rc<dyn tumult_runtime::runtime::ExecutorHooks> = Rc::<RunHooks>::clone(&hooks);
        run.hooks.replace(Some(for_executor));
        for redraw in config.search.split_redraws().0 {
            redraws::schedule(&run, &hooks, *redraw);
        }
        Self {
            run,
            hooks,
            config,
            extras: ExtraProcesses::default(),
            audit: AuditState::default(),
            flows: flows::Flows::default(),
            test_properties: crate::races::TestProperties::default(),
            observed: vec![],
            faults: faults::Faults::default(),
            slow_threads: slow_threads::SlowThreads::Off,
            liveness: liveness::Liveness::default(),
            zones: zones::Zones::default(),
            startup: startup::Startup::default(),
            snapshots: snapshots::SnapshotState::default(),
            initial_files: vec![],
            results: stepwise::ExperimentResults::default(),
            started: false,
            finished: false,
            has_programs: false,
            isolation: isolation::IsolationState::default(),
            workloads: vec![],
            samplings: vec![],
            histories: vec![],
            symmetric: vec![],
            inspector: None,
            declared_first: 0,
            guard,
        }
    }

    /// Returns the seed of this run.
    pub fn seed(&self) -> Seed {
        self.snapshots.uses_seed.set(true);
        self.config.seed
    }

    // ---- processes

    /// Declares a process that the run does not wait for, typically a server. It runs `function` from the start of the
    /// run, and again after each restart.
    ///
    /// # Panics
    /// Panics if another process has the same name.
    #[track_caller]
    pub fn process<T: 'static>(&mut self, name: &str, function: impl ProcessFunction<T>) -> Process {
        self.declare(name, false, function, error_of_any)
    }

    /// Declares a client process. The run ends when all client processes have finished.
    ///
    /// `function` is a closure, or a future if no fault restarts the process. Its output is available from
    /// [`Report::output`]; an output that is an `Err` fails the run, and the report shows the error.
    ///
    /// # Panics
    /// Panics if another process has the same name.
    #[track_caller]
    pub fn client<T: Debug + 'static, Kind>(&mut self, name: &str, function: impl ProcessFunction<T, Kind>) -> Process {
        self.declare(name, true, function, error_of)
    }

    /// Declares a process. `error_of` returns the text of the error if the output is an `Err`.
    #[track_caller]
    fn declare<T: 'static, Kind>(
        &mut self,
        name: &str,
        primary: bool,
        function: impl ProcessFunction<T, Kind>,
        error_of: fn(&T) -> Option<String>,
    ) -> Process {
        if function.is_hosted() {
            self.isolate();
        }
        let id = self.reserve(name, primary, std::any::type_name::<T>());
        #[cfg(feature = "images")]
        self.install_image(id, function.as_command());
        #[cfg(feature = "executables")]
        self.prepare_disk(id, function.preparation());
        #[cfg(feature = "executables")]
        if let Some(command) = function.as_command() {
            self.hooks.platform.borrow_mut().settings.insert(id, command.settings());
        }
        self.copy_files(id, function.files());
        self.declare_readiness(id, function.readiness());
        if function.is_hosted() {
            self.apply_slow_threads(id);
            self.has_programs = true;
            self.hooks.platform.borrow_mut().programs.insert(id);
        }
        self.draw_overlap();
        let factory = self.factory(id, function, error_of);
        self.add(id, factory);
        id
    }

    /// Returns the function that starts an incarnation, and keeps its output.
    fn factory<T: 'static, Kind>(
        &self,
        id: Process,
        function: impl ProcessFunction<T, Kind>,
        error_of: fn(&T) -> Option<String>,
    ) -> Factory {
        let outputs = Rc::clone(&self.extras.outputs);
        let own_error_of = function.error_of();
        let finished = move |output| {
            let error = own_error_of.map_or_else(|| error_of(&output), |error_of| error_of(&output));
            let output: Box<dyn Any> = Box::new(output);
            outputs::finish(&outputs, id, output, error);
        };
        function.into_factory(finished)
    }

    /// Gives a new process its name, and its output a type. These functions are not generic, so that each process
    /// function adds little to the build time of a test.
    #[track_caller]
    fn reserve(&self, name: &str, primary: bool, output: &'static str) -> Process {
        let declared = self.run.world.borrow_mut().declare(name, primary, Site::caller());
        let Ok(id) = declared else {
            panic!("failed to declare the process `{name}`: the name is already taken; choose another");
        };
        self.extras.outputs.borrow_mut().push((output, None));
        id
    }

    /// Adds the function of a new process, and starts it if the run has begun.
    fn add(&mut self, id: Process, factory: Factory) {
        self.place_in_turn(id);
        self.run.factories.borrow_mut().push(Some(factory));
        if self.started {
            self.run.world.borrow_mut().start(id);
        }
    }

    /// Returns the process with this name.
    ///
    /// # Panics
    /// Panics if no process has this name.
    #[track_caller]
    pub fn process_named(&self, name: &str) -> Process {
        let found = self.run.world.borrow().processes.named(name);
        found.unwrap_or_else(|| {
            let names: Vec<String> = self.processes().into_iter().map(|p| self.name(p)).collect();
            panic!("there is no process `{name}`: expected one of {}", names.join(", "))
        })
    }

    /// Returns the name of a process.
    pub fn name(&self, process: Process) -> String {
        self.run.world.borrow().processes.get(process).name.to_string()
    }

    /// Returns all processes declared so far.
    pub fn processes(&self) -> Vec<Process> {
        (0..self.run.world.borrow().processes.len() as u32).map(ProcessId).collect()
    }

    /// Lets the run continue after a panic of `process`: only its current incarnation ends. By default a panic fails
    /// the run.
    pub fn survives_panic(&mut self, process: Process) {
        self.run.world.borrow_mut().processes.get_mut(process).survives_panic = true;
    }

    /// Sets the virtual time by which all client processes must have finished; otherwise the run fails. Default: one
    /// day.
    pub fn time_limit(&mut self, limit: Duration) {
        self.config.time_limit = limit;
        self.snapshots.declared_time_limit = Some(limit);
    }

    /// Sets whether [`buggify!`](crate::buggify) sites may fire from now on.
    pub fn buggify(&mut self, on: bool) {
        self.run.world.borrow_mut().sites.buggify = on;
    }

    // ---- machines

    /// Puts `processes` on one machine and returns a setter for it. They share its cores and its memory, and nothing
    /// else. By default each process has its own machine with 4 cores and 4 GiB.
    ///
    /// # Panics
    /// Panics if the simulation has started, if `processes` is empty, or if one of the processes already has a machine.
    #[track_caller]
    pub fn machine(&mut self, processes: impl IntoIterator<Item = Process>) -> MachineSetter<'_> {
        assert!(!self.started, "failed to declare a machine: the simulation has started; declare it earlier");
        let on: Vec<Process> = processes.into_iter().collect();
        assert!(!on.is_empty(), "failed to declare a machine: the list of its processes is empty; name at least one");
        let declared = self.run.world.borrow_mut().machines.declare(&on);
        if let Err(p) = declared {
            let name = self.name(p);
            panic!(
                "failed to put `{name}` on a machine: it is on one already; declare its machine once, and before you \
                 set its memory"
            );
        }
        MachineSetter::new(&self.run, on)
    }

    /// Limits the memory of a process, regardless of its machine's memory. A process that exceeds the limit is killed.
    /// Default: the memory of the machine.
    pub fn memory_limit(&mut self, process: Process, limit: Bytes) {
        self.run.world.borrow_mut().machines.memory(process).limit_own(process, Some(limit));
    }

    /// Sets how the clock of a process runs, from the start of the run.
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Sim, time::{ClockConfig, Instant, SystemTime}};
    ///
    /// let mut sim = Sim::new(1);
    /// let p = sim.client("p", || async {
    ///     tumult_sim::time::sleep(Duration::from_secs(60)).await;
    ///     (Instant::now(), SystemTime::now());
    /// });
    /// // This clock starts 30 seconds behind the others, and loses another 0.2 ms per second.
    /// sim.clock(p, ClockConfig::default().behind(Duration::from_secs(30)).drift_ppm(-200));
    /// assert!(sim.run().ended_at().as_secs_f64() > 60.01);
    /// ```
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn clock(&mut self, process: Process, config: tumult_runtime::time::ClockConfig) {
        assert!(!self.started, "failed to set a clock: the simulation has started; set it earlier, or use a fault");
        let mut world = self.run.world.borrow_mut();
        let (now, epoch_ns) = (world.now(), self.config.epoch_ns);
        world.processes.get_mut(process).clock.configure(now, epoch_ns, config);
    }

    /// Returns the current virtual time.
    pub fn now(&self) -> Time {
        self.run.world.borrow().now()
    }

    pub(crate) fn has_started(&self) -> bool {
        self.started
    }

    pub(crate) fn has_run(&self) -> bool {
        self.finished
    }

    /// Returns the recorded events if [`SimConfig::record`] was set. A second call returns `None`.
    pub fn recording(&mut self) -> Option<Recording> {
        self.run.world.borrow_mut().core.trace.take_recording()
    }

    /// Returns the invariants that this simulation checks, sorted by ID.
    pub fn invariants(&self) -> Vec<&'static InvariantInfo> {
        self.hooks.checks.checked()
    }
}

impl std::fmt::Debug for Sim {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sim").field("seed", &self.config.seed).finish_non_exhaustive()
    }
}
