//! The disk operations that an unreported fault has corrupted. They are stored beside the trace, and are not part of its hash.

use super::Trace;

impl Trace {
    /// Notes that the fault whose event is `change` has corrupted the latest event in this way.
    pub(crate) fn note_corruption(&mut self, change: u32, text: String) {
        if self.records {
            let event = self.next_event() - 1;
            self.add_cause_of(event, change);
            self.recording.corruptions.push((event, text));
        }
    }
}
