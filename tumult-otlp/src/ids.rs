//! IDs of traces and spans. They are derived from the run, so that a run that is sent twice has the same trace ID.

use tumult_journal::{Journal, RunRecord};

/// Returns the trace ID of 16 bytes: the experiment's ID (from its seed and title) and the run's start time.
pub(crate) fn trace(journal: &Journal, run: &RunRecord) -> Vec<u8> {
    let experiment =
        u64::from_str_radix(&journal.experiment_id, 16).unwrap_or_else(|_| hash(journal.experiment_id.as_bytes()));
    [experiment.to_be_bytes(), run.started_at.to_be_bytes()].concat()
}

/// Returns the span ID of 8 bytes for the `nth` span called `name` in the trace. It is never zero, which OTLP defines
/// as invalid.
pub(crate) fn span(trace: &[u8], name: &str, nth: usize) -> Vec<u8> {
    let text = [trace, name.as_bytes(), &nth.to_be_bytes()].concat();
    hash(&text).max(1).to_be_bytes().to_vec()
}

/// Returns the 64-bit FNV-1a hash (Fowler, Noll, Vo; RFC 9923). It distinguishes IDs and is not cryptographic.
fn hash(bytes: &[u8]) -> u64 {
    bytes.iter().fold(0xcbf2_9ce4_8422_2325, |hash, byte| (hash ^ u64::from(*byte)).wrapping_mul(0x0100_0000_01b3))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn span_ids_differ_by_trace_name_and_index() {
        let all = [span(b"a", "x", 0), span(b"a", "x", 1), span(b"a", "y", 0), span(b"b", "x", 0)];
        for (n, one) in all.iter().enumerate() {
            assert_eq!(one.len(), 8);
            assert!(!all[..n].contains(one));
        }
        assert_eq!(span(b"a", "x", 0), span(b"a", "x", 0));
    }
}
