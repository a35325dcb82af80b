//! The decision table: each kind of [`Obligation`], the runs that must meet it, and the result if they do not.

use serde::{Deserialize, Serialize};

/// The effect of a missed obligation, from the most to the least severe.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "lowercase")]
pub enum Severity {
    /// The system or the test is wrong.
    Failure,
    /// A requirement could not be decided.
    Inconclusive,
    /// The test probably checks less than its author thinks.
    Warning,
}

/// The runs that must meet an obligation.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Rule {
    EveryRun(Severity),
    SomeRun(Severity),
    /// Some run, if all runs have the obligation.
    SomeRunIfAlwaysDeclared(Severity),
    /// Some run, once there have been this many chances.
    SomeRunAfter(u64, Severity),
    HalfOfRuns(Severity),
    /// This number of runs, or half of them.
    SeveralRuns(u64, Severity),
    /// The records only say what a pass has covered.
    Counted,
}

/// Defines the obligations. Each needs a rule, and has a name if a test can allow it to be missed.
macro_rules! obligations {
    ($($(#[$doc:meta])* $variant:ident => $rule:expr, $name:expr;)*) => {
        /// Something that a test must show in order to pass. Result files contain the names of the variants.
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
        #[serde(rename_all = "kebab-case")]
        pub enum Obligation {
            $($(#[$doc])* $variant,)*
        }

        impl Obligation {
            pub(super) const ALL: &[Self] = &[$(Self::$variant),*];

            pub(super) const fn terms(self) -> (Rule, Option<&'static str>) {
                use {Rule::*, Severity::*};
                match self {
                    $(Self::$variant => ($rule, $name),)*
                }
            }
        }
    };
}

obligations! {
    /// A run ends without a failure.
    Run => EveryRun(Failure), None;
    /// An invariant holds in an experiment, which continues after a violation.
    Invariant => EveryRun(Failure), Some("violations");
    /// A hypothesis holds.
    Hypothesis => EveryRun(Failure), Some("hypotheses");
    /// An action of an experiment succeeds.
    Action => EveryRun(Failure), Some("failed-actions");
    /// A client has finished at the end of an experiment, or still works.
    Client => EveryRun(Failure), Some("stuck-clients");
    /// A plain test ends after a fault at a request, and after its threads have stalled.
    Hang => EveryRun(Failure), Some("hangs");
    /// A failure mode violates an invariant that it names, or shows its symptom.
    Reproduction => SomeRun(Failure), None;
    /// The trigger of a failure mode takes effect.
    Trigger => HalfOfRuns(Failure), None;
    /// The same seeds fail without the guard or the recovery action.
    Guard => SomeRun(Failure), None;

    /// An `eventually` is decided.
    Deadline => EveryRun(Inconclusive), Some("open-deadlines");
    /// The query of an invariant gets an answer at the end of a run.
    Sample => EveryRun(Inconclusive), Some("missing-samples");
    /// A requirement such as `recovers` is decided, and not excused by a lost quorum.
    Recovery => SomeRun(Inconclusive), Some("excused-recoveries");
    /// An experiment gets past its baseline.
    Baseline => SomeRun(Inconclusive), Some("aborted-experiments");
    /// An exhaustive search runs all its cases.
    Search => EveryRun(Inconclusive), Some("incomplete-searches");
    /// The workload of a fixed failure mode still does the work in which its pin has shown the bug.
    PinnedWork => EveryRun(Inconclusive), None;
    /// A reply, a store or a call shows the effect of each write, in a test that declares no check.
    Evidence => EveryRun(Inconclusive), Some("unchecked-outcomes");
    /// A run ends within the limits of real time.
    RealTime => EveryRun(Inconclusive), Some("long-runs");

    /// An invariant, a history, a probe or a hypothesis has something to check.
    Check => SomeRun(Warning), Some("idle-checks");
    /// A declared fault takes effect. One that only some seeds declare was drawn by the test, and may miss.
    Fault => SomeRunIfAlwaysDeclared(Warning), Some("unused-faults");
    /// One of several similar faults takes effect.
    FaultGroup => SomeRun(Warning), Some("unused-faults");
    /// Random faults take effect.
    RandomFaults => SeveralRuns(3, Warning), Some("rare-faults");
    /// Each kind of random fault that the test names takes effect.
    RandomKind => SomeRunAfter(8, Warning), Some("rare-faults");
    /// A fault installs a new release.
    Upgrade => SomeRun(Warning), Some("unused-upgrades");
    /// The violation of a failure mode needs its trigger.
    Causation => SomeRun(Warning), Some("needless-triggers");
    /// A failure mode has the same trigger with and without its guard.
    SameTrigger => SomeRun(Warning), Some("different-triggers");
    /// A client that finishes without the guard also finishes with it.
    Completion => SomeRun(Warning), Some("unfinished-clients");
    /// An operation of a workload succeeds.
    Operation => SomeRun(Warning), Some("failed-operations");
    /// The workload makes progress before the faults are over, afterwards, and with a new release.
    Progress => SomeRun(Warning), Some("missing-progress");
    /// The probes recover within the declared target.
    RecoveryTime => EveryRun(Warning), Some("slow-recoveries");
    /// They recover at all, if the estimate expects that or they measure availability.
    EstimatedRecovery => SomeRun(Warning), Some("slow-recoveries");
    /// A search of crash points can lose each unsynced change.
    PendingChanges => EveryRun(Warning), Some("dropped-changes");
    /// A filter, or a stored override, applies to a test.
    #[serde(alias = "override")]
    Filter => EveryRun(Warning), Some("unused-filters");
    /// A pinned run, or one near it, still reaches the situation in which it has failed.
    Pin => EveryRun(Warning), Some("stale-pins");
    /// A server crashes only if a fault explains it.
    Server => EveryRun(Warning), Some("crashes");
    /// No task or thread panics unnoticed.
    Task => EveryRun(Warning), Some("panics");
    /// A pass does not depend on a withheld environment variable.
    Variable => EveryRun(Warning), Some("withheld-variables");
    /// A pass does not depend on the absence of a server.
    Connection => EveryRun(Warning), Some("absent-servers");
    /// The simulation honours each key of a Compose service.
    ComposeKey => EveryRun(Warning), Some("compose-keys");
    /// No refused call makes a program write its files in another way.
    Call => EveryRun(Warning), Some("fallbacks");
    /// The children of a command end before it does.
    Child => EveryRun(Warning), Some("running-children");
    /// A plain test returns to its harness.
    Harness => EveryRun(Warning), Some("early-exits");
    /// The shell can run each command of a script.
    Command => EveryRun(Warning), Some("script-errors");
    /// A plain test gives up waiting for a very late reply.
    Timeout => Counted, Some("missing-timeouts");
    /// Stands for `Hang` in the results of version 0.1.4.
    Termination => EveryRun(Warning), Some("missing-timeouts");
    /// The server can tell whether a retry has repeated a write.
    Retry => EveryRun(Warning), Some("unchecked-retries");
    /// A race or an interrupted start has the usual outcome, also in the ways that are often harmless.
    Outcome => EveryRun(Warning), Some("unusual-outcomes");
    /// A search can stage the races of a request, and read the data that it must compare.
    Comparison => EveryRun(Warning), Some("unchecked-outcomes");
    /// A service works on a second request while it waits for a call of the first.
    Overlap => SomeRun(Warning), Some("serial-services");
    /// The machine supports each part of the simulation that the unmodified programs of a run use.
    Simulation => EveryRun(Warning), Some("simulation-gaps");

    /// The faults of one kind that took effect.
    Effects => Counted, None;
    /// The kinds of faults and of impaired links that a run declares.
    Disturbances => Counted, None;
    /// The operations that succeeded while a fault was active.
    OperationsUnderFaults => Counted, None;
    /// The runs in which a client of an experiment finished.
    Finishes => Counted, None;
    /// The runs that ended before such a client did.
    #[serde(alias = "load")]
    UnfinishedClients => Counted, None;
    /// The runs that the symptom of a failure mode has ended.
    Symptoms => Counted, None;
    /// The processes whose panic has shown that symptom, and all processes of a guarded scenario.
    Witnesses => Counted, None;
    /// The runs of a plain test that have connected to a server.
    Contacts => Counted, None;
    /// The runs of such a test in which a stalled thread has exceeded the timeout of a client.
    TrippedTimeouts => Counted, None;
    /// The replies to a client that have reported success, but lack the expected text.
    UnexpectedReplies => Counted, None;
    /// The crashes that a fault explains.
    ExcusedCrashes => Counted, None;
    /// The calls that the simulation refused.
    Refusals => Counted, None;
    /// The writes of the workload, each with the places at which it was compared.
    Compared => Counted, None;
    /// The behaviour that the test could have explored.
    Omissions => Counted, None;
    /// The runs of a search that have ended a suite early.
    EarlyEnds => Counted, None;
    /// The processes whose tokio runtime has one thread.
    SingleThreads => Counted, None;
}
