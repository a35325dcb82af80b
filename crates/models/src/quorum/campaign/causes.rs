//! Diagnoses: the failure mode behind the observations of a class.

use tumult_invariants::Shortfall;

use super::figures::ClassResult;

/// Returns the causes that the observations prove.
pub(super) fn of(result: &ClassResult) -> Vec<String> {
    let (nodes, quorum) = result.nodes;
    let mut causes = vec![];
    let has = |shortfall| result.cycles.iter().any(|(_, c)| c.shortfall == Some(shortfall));
    if has(Shortfall::Unsynced) {
        causes.push("cause: FM_101, nodes acknowledge records before they sync them".to_owned());
    }
    let aborted: u64 = result.cycles.iter().map(|(_, c)| c.aborted_copies).sum();
    if aborted > 0 {
        causes.push(format!("cause: FM_102, {aborted} copies were aborted when the quorum was reached"));
    }
    if has(Shortfall::TooFewNodes) {
        causes.push(if 2 * quorum <= nodes {
            format!("cause: FM_106, the quorum is {quorum} of {nodes} nodes, so two disjoint quorums exist")
        } else {
            "cause: FM_104, acknowledgements of one peer count more than once".to_owned()
        });
    }
    causes
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::quorum::campaign::figures::tests::{class, cycle};

    #[test]
    fn correct_cycles_have_no_cause() {
        assert_eq!(of(&class(vec![cycle()])), [""; 0]);
    }

    #[test]
    fn too_few_copies_have_two_possible_causes() {
        let mut cycle = cycle();
        cycle.shortfall = Some(Shortfall::TooFewNodes);
        let mut class = class(vec![cycle]);
        assert!(of(&class)[0].contains("FM_104"));
        class.nodes = (4, 2);
        assert!(of(&class)[0].contains("FM_106"));
    }
}
