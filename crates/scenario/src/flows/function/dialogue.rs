//! [`Dialogue`]: the requests of the pass that is under way, as steps.

use super::Error;
use super::call::Call;
use super::model::Model;
use crate::audit::{Answer, Pass, Reading};
use crate::requests::Exchange;
use tumult_base::Time;

const OTHER_PROTOCOL: &str = "it uses another protocol than plain HTTP/1.1";
const CONCURRENT: &str = "it sends several requests at once";

/// A pass that has ended.
#[derive(Clone, Debug)]
pub(crate) struct SentPass {
    pub(super) pass: Pass,
    /// Its steps. In a reference, the last one may have been kept from arriving.
    pub(super) calls: Vec<Call>,
}

impl AsRef<Pass> for SentPass {
    fn as_ref(&self) -> &Pass {
        &self.pass
    }
}

impl AsMut<Pass> for SentPass {
    fn as_mut(&mut self) -> &mut Pass {
        &mut self.pass
    }
}

#[derive(Debug)]
pub(super) struct Dialogue {
    begun: Time,
    /// Number of the steps that may arrive.
    limit: usize,
    pub(super) calls: Vec<Call>,
    /// The index of the last call in the log.
    latest: Option<usize>,
    /// Whether a request was kept from arriving, so that the function must not go on.
    pub(super) is_stopped: bool,
    /// The method and the target of that request, if the model has another step in its place.
    deviation: Option<String>,
    /// The reason for which its requests are no steps.
    pub(super) irregularity: Option<&'static str>,
    /// Whether it has had a request of HTTP/1.1 that no decoder has read.
    pub(super) lacks_decoder: bool,
    pub(super) has_repetitions: bool,
}

/// The way in which the function has ended.
pub(super) struct Ending {
    pub(super) at: Time,
    pub(super) result: Result<(), Error>,
    /// The last time at which the client has begun to open a connection.
    pub(super) connected_at: Option<Time>,
}

impl Dialogue {
    pub(super) const fn new(begun: Time, limit: usize) -> Self {
        Self {
            begun,
            limit,
            calls: vec![],
            latest: None,
            is_stopped: false,
            deviation: None,
            irregularity: None,
            lacks_decoder: false,
            has_repetitions: false,
        }
    }

    /// Returns whether `all` exchanges have more of the reply to its last call.
    pub(super) fn lacks_reply(&self, all: &[Exchange]) -> bool {
        let reply = self.latest.and_then(|index| all[index].reply.as_ref());
        reply.zip(self.calls.last()).is_some_and(|(reply, call)| reply.bytes.len() > call.reply.len())
    }

    pub(super) fn add_reply(&mut self, all: &[Exchange]) {
        if let Some((reply, call)) = self.latest.and_then(|index| all[index].reply.as_ref()).zip(self.calls.last_mut())
        {
            call.reply.extend(&reply.bytes[call.reply.len()..]);
            call.time.end = reply.ended;
        }
    }

    /// Adds the request with this `index` in the log. Returns whether it may arrive, as any does without a `model`.
    pub(super) fn admit(&mut self, index: usize, exchange: &Exchange, model: Option<&Model>) -> bool {
        if self.is_stopped {
            return false;
        }
        let (mut call, has_failed) = (Call::of(exchange), self.last_failure(model).is_some());
        let next = model.and_then(|model| model.0.get(self.calls.len()));
        // A retry or a poll belongs to the step that it repeats. The next step may differ from it only in a header.
        let is_step = !call.is_read()
            && match next {
                Some(step) if step.repeats_previous => {
                    !has_failed || self.calls.last().is_some_and(|last| last.request != call.request)
                }
                _ => model.is_none() && !has_failed,
            };
        if let Some(earlier) = self.calls.pop_if(|last| exchange.is_http && !is_step && call.repeats(last)) {
            self.has_repetitions |= !call.is_read();
            call.time.start = earlier.time.start;
        } else if model.is_none() {
            let is_concurrent = self.calls.last().is_some_and(|last| last.reply.is_empty());
            let irregularity =
                if exchange.is_http { is_concurrent.then_some(CONCURRENT) } else { Some(OTHER_PROTOCOL) };
            self.irregularity = self.irregularity.or(irregularity);
            self.lacks_decoder |= exchange.is_http && !exchange.is_decoded;
        } else if has_failed || !next.is_some_and(|step| exchange.is_http && step.fits(&call)) {
            (self.is_stopped, self.deviation) = (true, Some(call.line().join(" ")));
            return false;
        } else {
            self.is_stopped = self.calls.len() == self.limit;
        }
        self.calls.push(call);
        self.latest = Some(index);
        !self.is_stopped
    }

    fn last_failure(&self, model: Option<&Model>) -> Option<Reading> {
        self.calls.last()?.failure(model.map(|model| model.0[self.calls.len() - 1].status))
    }

    /// Returns the pass with this `number` as a single step, whose function alone has decided whether it has failed.
    pub(super) fn into_whole(self, number: u64, Ending { at, result, .. }: Ending) -> SentPass {
        let failure = result.err().map(|Error(text)| Reading { answer: Answer::Error, text });
        let sent = std::iter::once(self.begun..at).collect();
        SentPass { pass: Pass { number, sent, failure, ..Pass::default() }, calls: vec![] }
    }

    /// Returns the pass with this `number`, up to its first failed step.
    pub(super) fn into_steps(
        self,
        number: u64,
        model: &Model,
        Ending { at, result, connected_at }: Ending,
    ) -> SentPass {
        let mut sent: Vec<_> = self.calls.iter().map(|call| call.time.clone()).collect();
        let (last_reply, next) = (sent.last().map_or(self.begun, |time| time.end), model.0.get(sent.len()));
        let error = result.err().map(|Error(text)| text);
        let unusual = |text: String| Some(Reading { answer: Answer::Mismatch, text });
        let failure = match (self.last_failure(Some(model)), self.deviation, error, next) {
            (Some(Reading { answer: Answer::Error, text }), _, error, _) => {
                sent.last_mut().into_iter().for_each(|time| time.end = at);
                Some(Reading { answer: Answer::Error, text: error.filter(|_| !self.is_stopped).unwrap_or(text) })
            }
            (Some(failure), ..) => Some(failure),
            (None, Some(request), ..) => unusual(format!("a reply after which the flow sends the unusual `{request}`")),
            // The function has accepted the last reply, and cannot reach the next machine.
            (None, None, Some(text), Some(_)) if sent.is_empty() || connected_at >= Some(last_reply) => {
                sent.push(last_reply..at);
                Some(Reading { answer: Answer::Error, text })
            }
            (None, None, Some(text), _) => unusual(text),
            (None, None, None, Some(next)) => unusual(format!("a reply after which the flow omits `{}`", next.words)),
            (None, None, None, None) => None,
        };
        if sent.is_empty() {
            sent.push(self.begun..at);
        }
        SentPass { pass: Pass { number, sent, failure, ..Pass::default() }, calls: self.calls }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn transfer(key: &str) -> Exchange {
        let bytes = format!("POST /transfers HTTP/1.1\r\nidempotency-key: {key}\r\n\r\n60").into();
        Exchange { is_http: true, bytes, ..Exchange::default() }
    }

    #[test]
    fn step_that_differs_only_in_a_header_is_no_retry() {
        let answered = |key: &str| Call { reply: b"HTTP/1.1 200 OK\r\n\r\n".into(), ..Call::of(&transfer(key)) };
        let [first, second] = [["t98", "u98"], ["t99", "u99"]].map(|keys| keys.map(answered));
        let model = Model::of([(98, &first), (99, &second)]).unwrap();
        for (key, is_retry) in [("t101", true), ("u101", false)] {
            let mut dialogue = Dialogue::new(Time::ZERO, usize::MAX);
            assert!(dialogue.admit(0, &transfer("t101"), Some(&model)));
            assert_eq!(dialogue.admit(1, &transfer(key), Some(&model)), is_retry);
            assert_eq!((dialogue.calls.len(), dialogue.has_repetitions), (1, is_retry));
        }
    }
}
