//! The audit log: the events of each plan, as lines of JSON that are chained by hashes.

use serde::{Deserialize, Serialize};
use tumult_invariants::{Hash, PlanId, PlanPhase, chained};

/// An event in the audit log.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Event {
    /// The time, in milliseconds since the start of 1970.
    pub at_ms: u64,
    /// The plan.
    pub plan: PlanId,
    /// The recorded action.
    pub action: Action,
    /// The new phase of the plan, if the event changed it.
    pub phase: Option<PlanPhase>,
    /// The reason that an operator gave.
    pub reason: String,
}

/// An action that changes a plan or a device.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "snake_case")]
#[expect(missing_docs, reason = "the names are those of the API and of the phases")]
pub enum Action {
    Create,
    Publish,
    Activate,
    Promote,
    Halt,
    Complete,
    Approve,
    Pause,
    Resume,
    Cancel,
    Retry,
    Rollback,
    SkipFailed,
}

impl Event {
    /// Returns an event that does not change the phase.
    pub fn new(at_ms: u64, plan: PlanId, action: Action) -> Self {
        Self { at_ms, plan, action, phase: None, reason: String::new() }
    }

    /// Adds the new phase of the plan.
    pub fn to(self, phase: PlanPhase) -> Self {
        Self { phase: Some(phase), ..self }
    }

    /// Adds the reason that an operator gave.
    pub fn because(self, reason: &str) -> Self {
        Self { reason: reason.to_owned(), ..self }
    }
}

/// The end of the chain: the number of entries, and the hash of the last one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Chain {
    /// The number of entries.
    pub entries: u64,
    /// The hash of the last entry; zeros if there is none.
    pub head: Hash,
}

/// An entry that was appended to the chain.
#[derive(Clone, Debug)]
pub struct Entry {
    /// The number, from 0.
    pub number: u64,
    /// The hash of the entry before.
    pub previous: Hash,
    /// The text that the hash covers.
    pub text: String,
    /// The hash of `previous` and `text`.
    pub hash: Hash,
}

impl Chain {
    /// Appends an event and returns its entry.
    pub fn append(&mut self, event: &Event) -> Entry {
        let (number, previous) = (self.entries, self.head);
        let Event { at_ms, plan, action, phase, ref reason } = *event;
        let text = json(&Text { entry: number, at_ms, plan, action, phase, reason });
        let hash = chained(&previous, text.as_bytes());
        *self = Self { entries: number + 1, head: hash };
        Entry { number, previous, text, hash }
    }

    /// Verifies the lines of a log, from the first one.
    ///
    /// # Errors
    /// Returns the number of the first line that does not belong to the chain.
    pub fn verify(log: &str) -> Result<Self, u64> {
        let mut chain = Self::default();
        for line in log.lines() {
            let broken = Err(chain.entries);
            let Some((text, hash)) = line.strip_suffix("\"}").and_then(|line| line.rsplit_once(",\"hash\":\"")) else {
                return broken;
            };
            let head = chained(&chain.head, format!("{text}}}").as_bytes());
            if hash != hex(&head) {
                return broken;
            }
            chain = Self { entries: chain.entries + 1, head };
        }
        Ok(chain)
    }
}

impl Entry {
    /// Returns the line of the log: the text with the hash as its last field.
    pub fn line(&self) -> String {
        let open = self.text.strip_suffix('}').unwrap_or(&self.text);
        format!("{open},\"hash\":\"{}\"}}\n", hex(&self.hash))
    }
}

/// The text of an entry. It omits fields without a value.
#[derive(Serialize)]
struct Text<'a> {
    entry: u64,
    at_ms: u64,
    plan: PlanId,
    action: Action,
    #[serde(skip_serializing_if = "Option::is_none")]
    phase: Option<PlanPhase>,
    #[serde(skip_serializing_if = "str::is_empty")]
    reason: &'a str,
}

fn json(text: &Text<'_>) -> String {
    serde_json::to_string(text).expect("an entry has only text and numbers")
}

/// Returns the digits of a hash.
pub fn hex(bytes: &[u8]) -> String {
    let mut digits = String::with_capacity(bytes.len() * 2);
    for byte in bytes {
        for value in [byte >> 4, byte & 15] {
            digits.push(char::from(b"0123456789abcdef"[usize::from(value)]));
        }
    }
    digits
}

#[cfg(test)]
mod tests {
    use super::*;

    fn log() -> (Chain, String) {
        let mut chain = Chain::default();
        let events = [Action::Create, Action::Retry].map(|action| Event::new(5, PlanId(1), action).because("\"}"));
        let log = events.iter().map(|event| chain.append(event).line()).collect();
        (chain, log)
    }

    #[test]
    fn lines_are_json_and_verify() {
        let (chain, log) = log();
        assert_eq!(Chain::verify(&log), Ok(chain));
        let line: serde_json::Value = serde_json::from_str(log.lines().next().unwrap()).unwrap();
        assert_eq!((line["entry"].as_u64(), line["action"].as_str()), (Some(0), Some("create")));
    }

    #[test]
    fn altered_missing_and_torn_lines_are_reported() {
        let (_, log) = log();
        assert_eq!(Chain::verify(&log.replace("retry", "pause")), Err(1));
        assert_eq!(Chain::verify(log.lines().nth(1).unwrap()), Err(0));
        assert_eq!(Chain::verify(&log[..log.len() - 9]), Err(1));
    }
}
