//! Methods of [`Sim`] for liveness: requirements on the system once the faults have ended.

use std::panic::Location;
use std::time::Duration;

use super::Sim;
use super::states::States;
use crate::invariant::{History, Load, Logs, Observed, Replicas, Requirement};
use tumult_base::judge::{Ledger, Obligation};
use tumult_base::{Time, nanos};

/// The requirements of a simulation, and how its faults end.
#[derive(Debug, Default)]
pub(super) struct Liveness {
    pub(super) requirements: Vec<Requirement>,
    /// Those that an experiment has begun to judge.
    pub(super) open: Vec<super::judge::OpenRequirement>,
    /// The time at which a core is healed, instead of waiting for the end of the faults.
    pub(super) heals_core_at: Option<Time>,
    /// The names of all replicas that are compared.
    pub(super) replicas: Vec<String>,
    /// The operations of each group of them.
    logs: Vec<Observed<Logs>>,
    /// The loads whose goodput must recover.
    loads: Vec<Load>,
    /// Whether the run has begun to decide requirements.
    pub(super) was_required: bool,
    /// The reason that the system did not have to recover.
    pub(super) excused: Option<String>,
    /// The states that the report of a failure prints.
    pub(super) states: States,
}

impl Liveness {
    /// Records whether the requirements of a passing run were met, or only excused.
    pub(super) fn record(&self, ledger: &mut Ledger) {
        for logs in &self.logs {
            let why = || "`replicas_converge` compared nothing: no replica called `applied` on its result".to_owned();
            ledger.record(Obligation::Check, "replicas_converge", logs.was_updated(), &why);
        }
        for load in self.loads.iter().filter(|_| self.excused.is_none()) {
            load.record(ledger);
        }
        match &self.excused {
            Some(why) => {
                ledger.miss(Obligation::Recovery, "", &|| format!("the system had to recover in no seed: {why}"));
            }
            None if self.was_required => ledger.meet(Obligation::Recovery, "", 1),
            None => {}
        }
    }
}

impl Sim {
    /// Requires that `condition` becomes true at most `within` after the faults have ended. [`run`](Self::run) then lasts
    /// at least until that is decided. The condition can read observed state.
    ///
    /// The faults have ended when no more faults are due to begin or end. A fault without a duration stays active, and
    /// the system must recover despite it, unless it breaks a quorum of the declared [`budget`](Self::budget). In an
    /// experiment, the time begins when the last fault is healed, at the latest in POST.
    ///
    /// A failure report distinguishes a deadlock, in which nothing happens, from a livelock, in which events
    /// continue. It prints the observed states; see [`show`](Self::show).
    ///
    /// ```
    /// use std::time::Duration;
    /// use tumult_sim::{Fault, Sim, time::sleep};
    ///
    /// let mut sim = Sim::new(1);
    /// let ready = sim.observe("ready", false);
    /// let seen = ready.clone();
    /// let server = sim.process("server", move || {
    ///     let ready = seen.clone();
    ///     async move {
    ///         sleep(Duration::from_secs(3)).await; // reads its log
    ///         ready.update(|ready| *ready = true);
    ///     }
    /// });
    /// sim.fault(Fault::kill(server).at(Duration::from_secs(1)).lasting(Duration::from_secs(1)));
    /// sim.recovers(Duration::from_secs(5), move || ready.get());
    /// sim.run();
    /// ```
    #[track_caller]
    pub fn recovers(&mut self, within: Duration, condition: impl FnMut() -> bool + 'static) {
        self.require(Requirement::condition(within, caller_location(), condition));
    }

    /// Requires that `count` still grows after the faults have ended: in the second half of `within`. In the first half
    /// the system may recover, and finish what it began before. See [`recovers`](Self::recovers) for the end of the
    /// faults.
    ///
    /// `count` returns the progress of the system, such as the number of committed entries. A system that elects one
    /// leader after another makes none.
    #[track_caller]
    pub fn progresses(&mut self, within: Duration, count: impl FnMut() -> u64 + 'static) {
        self.require(Requirement::progress(within, caller_location(), count));
    }

    /// Requires that the replicas are in the same state after the faults have ended: in the second half of `within`.
    /// Each replica reports its operations to the returned handle, and a failure names the first operation on which
    /// they differ. See [`recovers`](Self::recovers) for the end of the faults.
    ///
    /// ```
    /// use std::{collections::BTreeMap, time::Duration};
    /// use tumult_sim::Sim;
    ///
    /// let mut sim = Sim::new(1);
    /// let replicas = sim.replicas_converge(Duration::from_secs(5), ["n1", "n2"]);
    /// for name in ["n1", "n2"] {
    ///     let replicas = replicas.clone();
    ///     sim.process(name, move || {
    ///         let replicas = replicas.clone();
    ///         async move {
    ///             let mut state = BTreeMap::new();
    ///             for (index, key) in (1..).zip(["a", "b"]) {
    ///                 state.insert(key, index);
    ///                 replicas.applied(index, format!("put {key}"), &state);
    ///             }
    ///         }
    ///     });
    /// }
    /// sim.run();
    /// ```
    ///
    /// # Panics
    /// Panics if there are fewer than two replicas.
    #[track_caller]
    pub fn replicas_converge(
        &mut self,
        within: Duration,
        replicas: impl IntoIterator<Item = impl Into<String>>,
    ) -> Replicas {
        let named: Vec<String> = replicas.into_iter().map(Into::into).collect();
        assert!(
            named.len() > 1,
            "failed to compare {} replicas: name all processes that store the same data, at least two",
            named.len()
        );
        self.liveness.replicas.extend(named.iter().cloned());
        let logs = self.observe_unnamed(Logs::new(named));
        self.liveness.logs.push(logs.clone());
        let replicas = Replicas::new(logs);
        let (compared, explained) = (replicas.clone(), replicas.clone());
        self.require(Requirement {
            within,
            site: caller_location(),
            holds: Box::new(move |window, now| now >= window.half() && compared.have_converged(window)),
            why: Box::new(move |window| explained.difference(window)),
            load: None,
        });
        replicas
    }

    /// Requires that the system serves its load again after the faults have ended. See [`recovers`](Self::recovers) for
    /// the end of the faults. The clients report their requests to the returned handle, and must keep making requests.
    ///
    /// The second half of `within` is compared with the time before the first fault. The system has a metastable failure
    /// in either of these cases:
    ///
    /// - The requests that are done fall below 80 %, both as a share of all requests and per second. Requests that may
    ///   still be in flight do not count.
    /// - A request takes at least twice as many attempts.
    ///
    /// Fewer than eight requests before the first fault are no baseline. The system must then serve 40 % of the
    /// requests, with fewer than four attempts each.
    ///
    /// The run fails only if chance cannot explain the difference; a complete collapse takes about 15 requests. With too
    /// few requests, the test gets a warning instead. The run also fails if the clients only wait for earlier requests.
    #[track_caller]
    pub fn goodput_recovers(&mut self, within: Duration) -> Load {
        let load = Load::new(self.observe_unnamed(History::default()));
        self.liveness.loads.push(load.clone());
        let (measured, explained) = (load.clone(), load.clone());
        self.require(Requirement {
            within,
            site: caller_location(),
            holds: Box::new(move |window, now| measured.is_acceptable(window, now)),
            why: Box::new(move |window| explained.degradation(window)),
            load: Some(load.clone()),
        });
        load
    }

    /// Heals only a core of the system, `after` the start of the run: a quorum of the declared
    /// [`budget`](Self::budget), which the seed chooses, and all processes that belong to no quorum. The simulator
    /// heals these processes and the links between them. All other active faults persist, and no more faults begin or
    /// end.
    ///
    /// From then on the core has to fulfil the requirements, such as [`progresses`](Self::progresses), and the run ends
    /// when that is decided. A run in which the quorum is lost permanently is excused: too many members have finished,
    /// or have lost data on their disks. [`Report::excused`](super::Report::excused) says so.
    ///
    /// # Panics
    /// Panics if the simulation has started.
    #[track_caller]
    pub fn heal_core(&mut self, after: Duration) {
        assert!(!self.started, "failed to heal a core: the simulation has started; call `heal_core` before the run");
        self.liveness.heals_core_at = Some(Time::from_nanos(nanos(after)));
    }

    #[track_caller]
    fn require(&mut self, requirement: Requirement) {
        assert!(
            !self.finished && !requirement.within.is_zero(),
            "failed to require a recovery: declare it before the end of the run, with a time of more than 0 s"
        );
        self.liveness.requirements.push(requirement);
    }

    /// Declares an observed value without a name.
    fn observe_unnamed<T: Send + 'static>(&mut self, value: T) -> Observed<T> {
        self.observed_as((std::any::type_name::<T>(), ""), false, value)
    }
}

/// Returns the source location of the caller.
#[track_caller]
fn caller_location() -> String {
    let caller = Location::caller();
    format!("{}:{}", caller.file(), caller.line())
}
