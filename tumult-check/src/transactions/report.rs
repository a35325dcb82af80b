//! The verdict on a history.

use std::fmt;

use super::{Anomaly, Isolation, Level};

/// The anomalies of a history, and the isolation levels that they rule out.
///
/// The [`Display`](fmt::Display) form explains one example of each anomaly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    committed: usize,
    findings: Vec<Finding>,
}

/// One occurrence of an anomaly.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Finding {
    /// The name of the anomaly.
    pub anomaly: Anomaly,
    /// The transactions involved, as indices in [`History::operations`](crate::History::operations). The first one of a
    /// cycle is T1 in the explanation.
    pub transactions: Vec<usize>,
    /// The evidence for the anomaly. It may have several lines.
    pub explanation: String,
}

impl Report {
    /// Maximum number of findings for each anomaly.
    pub const EXAMPLES_MAX: usize = 8;

    pub(super) fn new(committed: usize, findings: Vec<Finding>) -> Self {
        Self { committed, findings }
    }

    /// The number of transactions that committed. If it is 0, the report proves nothing.
    pub fn committed(&self) -> usize {
        self.committed
    }

    /// The findings, the most severe anomaly first, with at most [`EXAMPLES_MAX`](Self::EXAMPLES_MAX) for each anomaly.
    pub fn findings(&self) -> &[Finding] {
        &self.findings
    }

    /// The anomalies found, each once, the most severe first.
    pub fn anomalies(&self) -> Vec<Anomaly> {
        let mut anomalies: Vec<_> = self.findings.iter().map(|finding| finding.anomaly).collect();
        anomalies.dedup();
        anomalies
    }

    /// Returns whether no anomaly was found that `level` prohibits.
    pub fn allows(&self, level: Level) -> bool {
        self.provides(level.into())
    }

    /// Like [`allows`](Self::allows), also for the stronger forms of snapshot isolation.
    pub fn provides(&self, isolation: Isolation) -> bool {
        !self.findings.iter().any(|finding| finding.anomaly.violates(isolation))
    }

    /// The levels that the history violates, from weak to strong.
    pub fn ruled_out(&self) -> Vec<Level> {
        Level::ALL.into_iter().filter(|&level| !self.allows(level)).collect()
    }

    /// The strongest levels that may still hold. There are two if both snapshot isolation and repeatable read hold, but
    /// not serializability; there is none if even read uncommitted is violated.
    pub fn strongest(&self) -> Vec<Level> {
        let possible: Vec<_> = Level::ALL.into_iter().filter(|&level| self.allows(level)).collect();
        let implied = |level: Level| possible.iter().any(|&other| other != level && other.implies(level));
        possible.iter().copied().filter(|&level| !implied(level)).collect()
    }
}

impl fmt::Display for Report {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let names = |levels: &[Level]| levels.iter().map(|level| level.name()).collect::<Vec<_>>().join(", ");
        if self.findings.is_empty() {
            return write!(f, "no anomaly in {} committed transactions", self.committed);
        }
        writeln!(f, "violated: {}", names(&self.ruled_out()))?;
        let strongest = self.strongest();
        writeln!(f, "may hold: {}", if strongest.is_empty() { "none".to_owned() } else { names(&strongest) })?;
        for findings in self.findings.chunk_by(|a, b| a.anomaly == b.anomaly) {
            write!(f, "\n{}", findings[0].anomaly)?;
            if findings.len() > 1 {
                write!(f, " (1 of {} examples)", findings.len())?;
            }
            writeln!(f, "\n{}", findings[0].explanation)?;
        }
        Ok(())
    }
}
