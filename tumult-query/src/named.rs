//! The predefined queries.

use clap::ValueEnum;

/// A predefined query.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Named {
    /// Recovery time by experiment and day, over the last 30 days.
    RecoveryTrend,
    /// Accuracy of the estimates by `team` tag.
    EstimateAccuracy,
    /// Median change in recovery time between runs, by system: degrading over 5 s, improving under -5 s.
    Degrading,
    /// The 20 runs with a wrong estimated outcome and the largest error in the estimated recovery time.
    WorstEstimates,
}

impl Named {
    /// Returns the text of the query.
    pub(crate) const fn sql(self) -> &'static str {
        match self {
            Self::RecoveryTrend => include_str!("../queries/recovery-trend.sql"),
            Self::EstimateAccuracy => include_str!("../queries/estimate-accuracy.sql"),
            Self::Degrading => include_str!("../queries/degrading.sql"),
            Self::WorstEstimates => include_str!("../queries/worst-estimates.sql"),
        }
    }
}
