//! The enumerated values of a journal. Each has the same spelling in JSON, TOON and SQL.

use std::fmt;

use serde::{Deserialize, Serialize};

/// Declares an enum whose variants have the same spelling in serde, `as_str` and `Display`.
macro_rules! words {
    ($(#[$meta:meta])* $name:ident { $($(#[$doc:meta])* $variant:ident = $word:literal,)+ }) => {
        $(#[$meta])*
        #[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Hash, Serialize, Deserialize)]
        pub enum $name {
            $($(#[$doc])* #[serde(rename = $word)] $variant,)+
        }

        impl $name {
            /// All variants, in order.
            pub const ALL: &'static [Self] = &[$(Self::$variant),+];

            /// Returns the spelling in a journal.
            pub const fn as_str(self) -> &'static str {
                match self { $(Self::$variant => $word,)+ }
            }
        }

        impl fmt::Display for $name {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.pad(self.as_str())
            }
        }
    };
}

words! {
    /// The impact of a fault.
    Outcome {
        /// All probes stayed within their thresholds.
        NoImpact = "no_impact",
        /// At least one probe left its thresholds.
        Degraded = "degraded",
        /// Fewer than 95 % of the availability samples succeeded.
        PartialOutage = "partial_outage",
        /// Ten consecutive availability samples failed.
        FullOutage = "full_outage",
    }
}

impl Outcome {
    /// Returns 0 for no impact up to 3 for a full outage. The difference of two ranks is the error of an estimate.
    pub const fn rank(self) -> u8 {
        self as u8
    }
}

words! {
    /// The result of an experiment.
    Status {
        /// The experiment ran to completion, and all hypotheses and invariants held.
        Completed = "completed",
        /// A hypothesis or an invariant was violated.
        Deviated = "deviated",
        /// An action of the experiment failed.
        Failed = "failed",
        /// The steady state did not hold before the fault, so the experiment was not run.
        Aborted = "aborted",
        /// The experiment was stopped early.
        Interrupted = "interrupted",
    }
}

words! {
    /// The shape of a degradation curve.
    Shape {
        /// All samples stayed within the thresholds.
        None = "none",
        /// The values degraded gradually, or recovered during the fault.
        Graceful = "graceful",
        /// The values degraded at once and stayed outside the thresholds for at least half of the fault.
        Catastrophic = "catastrophic",
    }
}

words! {
    /// A phase of the lifecycle.
    Phase {
        /// The author's prediction.
        Estimate = "estimate",
        /// Measurement before the fault.
        Baseline = "baseline",
        /// Observation under the fault.
        During = "during",
        /// Recovery after the fault was lifted.
        Post = "post",
        /// Comparison of prediction and result, and the score.
        Analysis = "analysis",
        /// Checks that run across baseline, during and post.
        Verify = "verify",
    }
}

words! {
    /// The category of a fault.
    FaultType {
        /// A process or machine ends.
        Termination = "termination",
        /// CPU, memory or disk space becomes scarce.
        ResourceStress = "resource-stress",
        /// Links lose, delay or reorder messages, or are cut.
        Network = "network",
        /// A process is paused, or its clock is changed.
        State = "state",
        /// A dependency of the system misbehaves.
        Dependency = "dependency",
        /// A setting is wrong.
        Configuration = "configuration",
        /// Stored data is lost or damaged.
        Data = "data",
    }
}

words! {
    /// Describes how an incarnation of a process ended.
    ExitKind {
        /// The process function returned.
        Finished = "finished",
        /// A fault killed it, immediately or after its grace period.
        Killed = "killed",
        /// The machine lost power.
        PowerLost = "power-lost",
        /// The process panicked.
        Panicked = "panicked",
        /// The process was killed because its machine ran out of memory.
        OutOfMemory = "out-of-memory",
        /// The process exited with a status other than 0.
        Exited = "exited",
        /// The process aborted, or caused a fatal signal.
        Aborted = "aborted",
    }
}

words! {
    /// The intended severity of a fault.
    Severity {
        /// The impact is hardly noticeable.
        Minor = "minor",
        /// The impact is noticeable.
        Moderate = "moderate",
        /// The service is impaired.
        Major = "major",
        /// The service is unavailable.
        Catastrophic = "catastrophic",
    }
}

words! {
    /// The intended extent of a fault.
    BlastRadius {
        /// One process.
        SingleInstance = "single-instance",
        /// All processes of a service.
        Service = "service",
        /// Everything in one zone.
        AvailabilityZone = "availability-zone",
        /// Everything in one region.
        Region = "region",
        /// Everything.
        Global = "global",
    }
}

words! {
    /// The phase in which a hypothesis or a probe is checked.
    ProbeMode {
        /// Before the fault.
        Before = "before",
        /// After the fault was lifted and the recovery time has passed.
        After = "after",
        /// During the whole experiment.
        Continuous = "continuous",
    }
}

words! {
    /// The trend of the recovery times over several runs.
    Trend {
        /// Recovery times decrease by more than 5 s from run to run, on average.
        Improving = "improving",
        /// Recovery times change by at most 5 s from run to run, on average.
        Stable = "stable",
        /// Recovery times increase by more than 5 s from run to run, on average.
        Degrading = "degrading",
    }
}

words! {
    /// The unit of a probe's values.
    Unit {
        /// Milliseconds.
        Milliseconds = "ms",
        /// Seconds.
        Seconds = "s",
        /// A ratio from 0 to 1.
        Ratio = "ratio",
        /// A value that can rise and fall, such as the length of a queue.
        Gauge = "gauge",
        /// Events per second.
        PerSecond = "per_second",
        /// Bytes.
        Bytes = "bytes",
    }
}

impl Unit {
    /// Returns the unit's symbol in UCUM, which OpenTelemetry requires.
    pub const fn ucum(self) -> &'static str {
        match self {
            Self::Milliseconds => "ms",
            Self::Seconds => "s",
            Self::Ratio | Self::Gauge => "1",
            Self::PerSecond => "1/s",
            Self::Bytes => "By",
        }
    }
}

words! {
    /// The method that derives thresholds from a baseline.
    MethodName {
        /// From 0 to the 95th percentile plus a margin.
        Percentile = "percentile",
        /// The mean plus and minus some standard deviations.
        MeanStddev = "mean-stddev",
        /// The quartiles, extended by 1.5 times the interquartile range.
        Iqr = "iqr",
        /// The error rate plus a tolerance.
        ErrorRate = "error-rate",
        /// The availability minus a tolerance.
        Availability = "availability",
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Checks that serde and `Display` write these words.
    fn spelled<T: Serialize + Copy + fmt::Display>(all: &[T], words: &[&str]) {
        let json: Vec<String> = all.iter().map(|w| serde_json::to_string(w).unwrap().replace('"', "")).collect();
        let display: Vec<String> = all.iter().map(ToString::to_string).collect();
        assert_eq!(json, words);
        assert_eq!(display, words);
    }

    #[test]
    fn values_keep_their_stored_spellings() {
        spelled(Outcome::ALL, &["no_impact", "degraded", "partial_outage", "full_outage"]);
        spelled(Status::ALL, &["completed", "deviated", "failed", "aborted", "interrupted"]);
        spelled(Shape::ALL, &["none", "graceful", "catastrophic"]);
        spelled(Phase::ALL, &["estimate", "baseline", "during", "post", "analysis", "verify"]);
        spelled(
            FaultType::ALL,
            &["termination", "resource-stress", "network", "state", "dependency", "configuration", "data"],
        );
        spelled(ExitKind::ALL, &["finished", "killed", "power-lost", "panicked", "out-of-memory", "exited", "aborted"]);
        spelled(Severity::ALL, &["minor", "moderate", "major", "catastrophic"]);
        spelled(BlastRadius::ALL, &["single-instance", "service", "availability-zone", "region", "global"]);
        spelled(ProbeMode::ALL, &["before", "after", "continuous"]);
        spelled(MethodName::ALL, &["percentile", "mean-stddev", "iqr", "error-rate", "availability"]);
    }

    #[test]
    fn outcomes_are_ranked_from_0_to_3() {
        assert_eq!(Outcome::ALL.iter().map(|o| o.rank()).collect::<Vec<_>>(), [0, 1, 2, 3]);
    }
}
