//! The results of an experiment as one serializable type: [`Journal`] with its records, its attributes, and its JSON
//! and TOON formats.
//!
//! A journal contains only data that follows from the seed and the code. It must never contain a wall-clock time, a run
//! number, a trend or a host name; those belong to the [`RunRecord`] beside it. So the same seed always gives the same
//! bytes, and two journals can be compared with `diff`.
//!
//! Points in time are `i64` nanoseconds since the Unix epoch (the run's virtual clock plus its fixed [`Epoch`]), and
//! their names end in `_ns`. Durations are `f64` seconds, and their names end in `_s`. Unknown values are absent
//! (`null`), never replaced by a number.

pub use tumult_journal::{
    ActionRecord, ActionStatus, AnalysisRecord, Attribute, AttributeValue, BaselineRecord, BlastRadius, Bounds,
    Compliance, DuringRecord, Epoch, EstimateRecord, ExitKind, FaultRecord, FaultType, History, HypothesisCheck,
    HypothesisRecord, Journal, LifeRecord, MethodName, Outcome, Phase, PhaseRecord, PostRecord, ProbeBaseline,
    ProbeDuring, ProbeMode, ProbePost, ProbeSamples, RegulatoryRecord, RunRecord, ScoreTerm, Severity, Shape, Status,
    Stored, Trend, Unit, VerifyRecord, ViolationRecord, history, read, read_run,
};
