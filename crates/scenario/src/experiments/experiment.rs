//! [`Experiment`]: the declaration of an experiment.

use std::collections::BTreeMap;
use std::ops::{Deref, DerefMut};
use std::time::Duration;

use super::action::{self, Action};
use super::hypothesis::Source;
use super::{
    ActionOutput, BaselineRules, Estimate, Hypothesis, OnAnomaly, Phases, PostRules, Probe, Reading, RollbackPolicy,
    Series, Tolerance,
};
use crate::fault::{Fault, Plan};
use crate::sim::{Sim, TriggerStart};
use tumult_base::OrPanic as _;
use tumult_journal::{BlastRadius, EstimateRecord, RegulatoryRecord, Severity, Unit};

/// Identifies which of a failure mode's tests an experiment is running.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub enum Role {
    /// An independent experiment.
    #[default]
    Plain,
    /// The repro test: runs without the guard.
    Repro,
    /// The prevent test: runs with the guard.
    Prevent,
    /// The recover test: runs without the guard and with the trigger of the recovery.
    Recover {
        /// Whether the recovery action runs. A run without it shows that the action is needed.
        act: bool,
    },
}

/// An experiment: a simulation with probes, hypotheses, a prediction, faults, and the durations of its phases.
///
/// It dereferences to [`Sim`], so everything that a simulation can declare can be declared here. Trigger times are
/// relative to the start of DURING.
#[derive(Debug)]
pub struct Experiment<'a> {
    sim: &'a mut Sim,
    pub(super) role: Role,
    /// Whether the system must work. Without its guard, it may get stuck or break a hypothesis.
    pub(super) requires_health: bool,
    is_disarmed: bool,
    pub(super) declared: Declared,
    pub(super) phases: Phases,
}

/// Everything that the author declared.
#[derive(Debug)]
pub(super) struct Declared {
    pub(super) title: String,
    pub(super) target: Option<String>,
    pub(super) tags: BTreeMap<String, String>,
    pub(super) regulatory: Vec<RegulatoryRecord>,
    pub(super) estimate: Option<EstimateRecord>,
    pub(super) recovery_target_s: Option<f64>,
    pub(super) probes: Vec<Sampled>,
    pub(super) hypotheses: Vec<Hypothesis>,
    pub(super) baseline: Duration,
    pub(super) during: Duration,
    pub(super) post_length: Duration,
    pub(super) warmup: u32,
    pub(super) rules: BaselineRules,
    pub(super) post: PostRules,
    pub(super) severity: Option<Severity>,
    pub(super) blast_radius: Option<BlastRadius>,
    /// The actions of the method, in declaration order.
    pub(super) actions: Vec<action::Declared>,
    pub(super) recovery: Option<Recovery>,
    pub(super) rollback: RollbackPolicy,
    pub(super) rollback_actions: Vec<action::Declared>,
    pub(super) keep_samples: bool,
}

/// A probe, its source, and its samples.
pub(super) struct Sampled {
    pub(super) probe: Probe,
    pub(super) source: Box<dyn Fn() -> Option<f64>>,
    pub(super) series: Series,
}

impl std::fmt::Debug for Sampled {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Sampled").field("probe", &self.probe).finish_non_exhaustive()
    }
}

/// The trigger of the recover test and the recovery action.
pub(super) struct Recovery {
    pub(super) triggers: Vec<Fault>,
    pub(super) action: Action,
}

impl std::fmt::Debug for Recovery {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Recovery").field("triggers", &self.triggers).finish_non_exhaustive()
    }
}

/// One fault or several, as the argument of a trigger.
pub trait IntoFaults {
    #[doc(hidden)]
    fn into_faults(self) -> Vec<Fault>;
}

impl IntoFaults for Fault {
    fn into_faults(self) -> Vec<Fault> {
        vec![self]
    }
}

impl<I: IntoIterator<Item = Fault>> IntoFaults for I {
    fn into_faults(self) -> Vec<Fault> {
        self.into_iter().collect()
    }
}

impl Experiment<'_> {
    /// Whether the guard is active: `false` in the repro test, `true` in the prevent test.
    pub fn guarded(&self) -> bool {
        self.role == Role::Prevent
    }

    /// Returns a handle to the current phase, on which processes can wait.
    pub fn phases(&self) -> Phases {
        self.phases.clone()
    }

    /// Sets the name of the system under test.
    pub fn target(&mut self, name: impl Into<String>) -> &mut Self {
        self.declared.target = Some(name.into());
        self
    }

    /// Adds a tag to the journal, such as `team`.
    pub fn tag(&mut self, key: impl Into<String>, value: impl Into<String>) -> &mut Self {
        self.declared.tags.insert(key.into(), value.into());
        self
    }

    /// Marks the run as evidence for a regulatory requirement, such as `("DORA", "Art. 25")`.
    pub fn regulatory(&mut self, framework: impl Into<String>, requirement: impl Into<String>) -> &mut Self {
        let record =
            RegulatoryRecord { framework: framework.into(), requirement: requirement.into(), _non_exhaustive: () };
        self.declared.regulatory.push(record);
        self
    }

    /// Sets the author's prediction, declared before the run.
    #[expect(clippy::needless_pass_by_value, reason = "reads as a declaration: x.estimate(Estimate::degraded())")]
    pub fn estimate(&mut self, estimate: Estimate) -> &mut Self {
        self.declared.estimate = Some(estimate.record().clone());
        self
    }

    /// Sets the time within which the system must recover. The default is the estimate's recovery time.
    pub fn recovery_target(&mut self, within: Duration) -> &mut Self {
        self.declared.recovery_target_s = Some(within.as_secs_f64());
        self
    }

    /// Adds a probe that is sampled every `interval` in all phases. `source` returns the value, or `None` if the
    /// reading failed.
    ///
    /// # Panics
    /// Panics if `interval` is zero.
    #[track_caller]
    pub fn probe<V: Into<Option<f64>>>(
        &mut self,
        name: impl Into<String>,
        unit: Unit,
        interval: Duration,
        source: impl Fn() -> V + 'static,
    ) -> &mut Probe {
        let probe = Probe::new(name, unit, interval);
        self.declared.probes.push(Sampled {
            probe,
            source: Box::new(move || source().into()),
            series: Series::default(),
        });
        &mut self.declared.probes.last_mut().expect("just pushed").probe
    }

    /// Adds a claim about the steady state. It is checked at the end of BASELINE, at each sample in DURING, and at the
    /// end of POST; [`Hypothesis::only`] restricts this. A failed check fails the test, except after the trigger of a failure
    /// mode without its guard.
    pub fn hypothesis<V: Into<Reading>>(
        &mut self,
        title: impl Into<String>,
        source: impl Fn() -> V + 'static,
        tolerance: impl Into<Tolerance>,
    ) -> &mut Hypothesis {
        self.late_hypothesis(title.into(), Box::new(move |_, _| Some(source().into())), tolerance.into())
    }

    /// Sets the duration of BASELINE, and of POST. Default: 10 s.
    pub fn baseline(&mut self, duration: Duration) -> &mut Self {
        (self.declared.baseline, self.declared.post_length) = (duration, duration);
        self
    }

    /// Adds a warm-up to the start of BASELINE, long enough for `samples` samples of the probe with the longest
    /// interval. Its samples are discarded. BASELINE lasts longer by this time, so that it has as many samples as POST.
    /// Default: none.
    pub fn warmup(&mut self, samples: u32) -> &mut Self {
        self.declared.warmup = samples;
        self
    }

    /// Sets the minimum number of good samples; the baseline is anomalous if any probe has fewer. Default: 10.
    pub fn min_samples(&mut self, samples: usize) -> &mut Self {
        self.declared.rules.min_samples = samples;
        self
    }

    /// Sets the number of consecutive samples within the thresholds after which a probe has recovered. Default: 10.
    pub fn recovered_after(&mut self, samples: usize) -> &mut Self {
        self.declared.post.recovered_samples = samples.max(1);
        self
    }

    /// Ends the experiment as `aborted` if the baseline is anomalous. By default, the journal marks the baseline.
    pub fn abort_on_anomaly(&mut self) -> &mut Self {
        self.declared.rules.on_anomaly = OnAnomaly::Abort;
        self
    }

    /// Sets the duration of DURING. Default: 30 s.
    pub fn during(&mut self, duration: Duration) -> &mut Self {
        self.declared.during = duration;
        self
    }

    /// Adds faults to DURING. Each occurs at a time, counted from the start of DURING, or on a condition.
    ///
    /// If a failure mode with `open`, `fixed` or `symptom` then calls [`run`](Sim::run), the times count from that call.
    ///
    /// # Panics
    /// Panics after [`trigger_plan`](Self::trigger_plan).
    #[track_caller]
    pub fn trigger(&mut self, faults: impl IntoFaults) -> &mut Self {
        self.refuse_fault_beside_plan();
        if !self.is_disarmed {
            self.declared_triggers_mut().faults.extend(faults.into_faults());
        }
        self
    }

    /// Makes a [`Plan`] the trigger, in place of the scenario's random faults. `cargo tumult new --from` writes this
    /// call, with the shrunk faults of a finding.
    ///
    /// # Panics
    /// Panics if the plan is invalid or empty, if there is another trigger or a declared fault, or if the simulation has started.
    #[track_caller]
    pub fn trigger_plan(&mut self, plan: &str) -> &mut Self {
        assert!(
            !self.has_started(),
            "failed to set the trigger: the simulation has started; call `trigger_plan` first"
        );
        let plan: Plan = plan.parse().or_panic();
        assert!(!plan.is_empty(), "failed to set the trigger: the plan has no faults; remove `trigger_plan`");
        self.sim.set_trigger_plan(if self.is_disarmed { Plan::new() } else { plan });
        self
    }

    /// Sets the trigger of the recover test, and the action that restores correctness after it.
    ///
    /// POST begins with the action, in a process named `recovery`. The faults are healed when it has finished, or after
    /// 10 s. Many systems recover by themselves without faults, and the action would then prove nothing. From the start
    /// of the action, no new violation of an invariant with the tag `recovery` is allowed.
    pub fn recover<T: ActionOutput>(
        &mut self,
        trigger: impl IntoFaults,
        action: impl AsyncFn() -> T + 'static,
    ) -> &mut Self {
        self.declared.recovery = Some(Recovery { triggers: trigger.into_faults(), action: Action::new(action) });
        self
    }

    /// Sets the intended severity of the trigger, for the journal.
    pub fn severity(&mut self, severity: Severity) -> &mut Self {
        self.declared.severity = Some(severity);
        self
    }

    /// Sets the blast radius of the trigger, for the journal. By default, it follows from the processes that each fault
    /// names.
    pub fn blast_radius(&mut self, radius: BlastRadius) -> &mut Self {
        self.declared.blast_radius = Some(radius);
        self
    }

    /// Adds an action other than a fault. It starts `at` after the start of DURING, in the process `action NAME`. If it
    /// fails, or has not finished at the end of DURING, the experiment fails.
    pub fn action<T: ActionOutput>(
        &mut self,
        name: impl Into<String>,
        at: Duration,
        action: impl AsyncFn() -> T + 'static,
    ) -> &mut Self {
        self.declared.actions.push(action::Declared { name: name.into(), at, action: Action::new(action) });
        self
    }

    /// Adds an action to the rollback. The actions run at the start of POST, before the faults are healed, in
    /// declaration order, each in a process `rollback NAME`; the [policy](Self::rollback) decides whether they run. If
    /// an action fails or takes more than 10 s, the experiment fails, and the other actions still run.
    pub fn rollback_action<T: ActionOutput>(
        &mut self,
        name: impl Into<String>,
        action: impl AsyncFn() -> T + 'static,
    ) -> &mut Self {
        let at = Duration::ZERO;
        self.declared.rollback_actions.push(action::Declared { name: name.into(), at, action: Action::new(action) });
        self
    }

    /// Sets the policy for the declared rollback actions.
    pub fn rollback(&mut self, policy: RollbackPolicy) -> &mut Self {
        self.declared.rollback = policy;
        self
    }

    /// Keeps every sample in the journal.
    pub fn keep_samples(&mut self) -> &mut Self {
        self.declared.keep_samples = true;
        self
    }

    /// Returns the triggers for the role of this experiment.
    pub(super) fn triggers(&self) -> &[Fault] {
        match (self.role, &self.declared.recovery) {
            (Role::Recover { .. }, Some(recovery)) => &recovery.triggers,
            _ => &self.declared_triggers().faults,
        }
    }

    /// Returns whether the phases run. They do unless the scenario of a failure mode has done all its work by `run`.
    pub(super) fn has_phases(&self) -> bool {
        let Declared { probes, hypotheses, actions, rollback_actions, recovery, recovery_target_s, .. } =
            &self.declared;
        let counts = [probes.len(), hypotheses.len(), actions.len(), rollback_actions.len(), self.triggers().len()];
        self.declared_triggers().start == TriggerStart::During
            || !self.has_run()
            || counts != [0; 5]
            || recovery.is_some()
            || recovery_target_s.is_some()
    }
}

/// The parts of [`Experiment`] that only tumult's own crates use.
#[doc(hidden)]
pub trait ExperimentInternals<'a> {
    /// Creates an experiment on `sim`, without declarations.
    fn new(sim: &'a mut Sim, title: impl Into<String>, role: Role) -> Self;

    /// Adds a claim whose reading for the check with a mode and a time can be unknown until later. BASELINE and POST last
    /// until all their readings are known, so `source` must bound that time.
    fn late_hypothesis(&mut self, title: String, source: Source, tolerance: Tolerance) -> &mut Hypothesis;

    /// Limits the duration of BASELINE, but not that of POST.
    fn limit_baseline(&mut self, limit: Duration);

    /// Whether a recovery was declared.
    fn has_recovery(&self) -> bool;

    /// Lets a call of `run` arm the trigger, and take the place of the phases.
    fn let_run_replace_phases(&mut self);

    /// Ignores the triggers that are declared from now on.
    fn disarm(&mut self);

    /// Checks clients, hypotheses and recoveries also without the guard, because their failure may be the symptom.
    fn require_health(&mut self);

    /// Calls a scenario that has the option `slow-threads`.
    fn declare_with_slow_threads(&mut self, scenario: fn(&mut Self));
}

impl<'a> ExperimentInternals<'a> for Experiment<'a> {
    fn new(sim: &'a mut Sim, title: impl Into<String>, role: Role) -> Self {
        let declared = Declared {
            title: title.into(),
            target: None,
            tags: BTreeMap::new(),
            regulatory: vec![],
            estimate: None,
            recovery_target_s: None,
            probes: vec![],
            hypotheses: vec![],
            baseline: Duration::from_secs(10),
            during: Duration::from_secs(30),
            post_length: Duration::from_secs(10),
            warmup: 0,
            rules: BaselineRules::default(),
            post: PostRules::default(),
            severity: None,
            blast_radius: None,
            actions: vec![],
            recovery: None,
            rollback: RollbackPolicy::default(),
            rollback_actions: vec![],
            keep_samples: false,
        };
        let requires_health = matches!(role, Role::Plain | Role::Prevent);
        Self { sim, role, requires_health, is_disarmed: false, declared, phases: Phases::default() }
    }

    fn late_hypothesis(&mut self, title: String, source: Source, tolerance: Tolerance) -> &mut Hypothesis {
        self.declared.hypotheses.push(Hypothesis::new(title, source, tolerance));
        self.declared.hypotheses.last_mut().expect("just pushed")
    }

    fn limit_baseline(&mut self, limit: Duration) {
        self.declared.baseline = self.declared.baseline.min(limit);
    }

    fn let_run_replace_phases(&mut self) {
        self.declared_triggers_mut().start = TriggerStart::DuringOrRun;
    }

    fn disarm(&mut self) {
        self.is_disarmed = true;
    }

    fn require_health(&mut self) {
        self.requires_health = true;
    }

    fn declare_with_slow_threads(&mut self, scenario: fn(&mut Self)) {
        self.begin_slow_threads();
        scenario(self);
        self.end_slow_threads();
    }

    fn has_recovery(&self) -> bool {
        self.declared.recovery.is_some()
    }
}

impl Deref for Experiment<'_> {
    type Target = Sim;
    fn deref(&self) -> &Sim {
        self.sim
    }
}

impl DerefMut for Experiment<'_> {
    fn deref_mut(&mut self) -> &mut Sim {
        self.sim
    }
}
