//! [`FunctionSender`]: runs the passes of a function one after the other, on one tokio runtime.

use std::fmt::Display;
use std::future::poll_fn;
use std::pin::Pin;
use std::task::Poll;
use std::time::Duration;

use super::call::Call;
use super::dialogue::{Dialogue, Ending, SentPass};
use super::model::Model;
use super::{Error, Function, INTERVAL, Trial};
use crate::audit::{Answer, Flow, Pass, Reading};
use crate::flows::{POLL, Replies, Sender, answer_questions, repeat};
use crate::invariant::Observed;
use crate::{process, verdict};
use tumult_base::judge::Obligation;
use tumult_oracle::{Extent, Look};
use tumult_runtime::runtime::{Cause, current, with};
use tumult_runtime::time::{self, timeout};

/// Maximum number of trial passes. The first one may do more than the others, such as logging in.
const TRIALS: u64 = 3;
/// The time in which a trial pass must succeed, with its further attempts.
const TRIAL_TIME: Duration = Duration::from_secs(60);
/// The time that a later pass gets beyond twice that of a trial.
const PATIENCE: Duration = Duration::from_secs(10);

const NO_DECODER: &str = "a flow that sends HTTP needs the feature `protocols` of tumult-sim; enable it";

type PassFunction<'a> = &'a dyn Fn(u64) -> Pin<Box<dyn Future<Output = Result<(), Error>> + 'a>>;

struct FunctionSender<'a> {
    flow: &'a Observed<Function>,
    function: PassFunction<'a>,
    runtime: tokio::runtime::Runtime,
}

/// The process of a flow.
///
/// # Errors
/// Says why the trial passes fail.
pub(crate) fn run<'a>(flow: &'a Observed<Function>, function: PassFunction<'a>) -> Result<(), String> {
    let sender = FunctionSender { flow, function, runtime: process::current_thread_runtime() };
    // A declared fault may have ended an earlier incarnation.
    flow.update(|flow| flow.record.waiting.clear());
    if flow.read(|flow| flow.trial.is_none()) {
        let trial = sender.trial().map_err(|why| format!("its flow does not work: {why}"))?;
        flow.update(|flow| {
            flow.record.steps = trial.model.as_ref().map_or_default(Model::steps);
            flow.trial = Some(trial);
        });
    }
    while !flow.read(|flow| flow.may_begin) {
        sender.sleep(POLL);
    }
    repeat(&sender);
    answer_questions(&sender);
    Ok(())
}

impl FunctionSender<'_> {
    /// Runs passes until two in a row have the same steps.
    fn trial(&self) -> Result<Trial, String> {
        let mut trial = Trial { model: Err("it sends no request"), patience: PATIENCE };
        let mut earlier: Option<Vec<Call>> = None;
        for n in Flow::FUNCTION_OFFSET + 1 - TRIALS..=Flow::FUNCTION_OFFSET {
            let (Dialogue { calls, irregularity, .. }, took) = self.until_success(n)?;
            trial.patience = trial.patience.max(PATIENCE + 2 * took);
            if let Some(why) = irregularity {
                (trial.model, earlier) = (Err(why), None);
            } else if !calls.is_empty() {
                let model = earlier.and_then(|earlier| Model::of([(n - 1, &earlier), (n, &calls)]));
                (trial.model, earlier) = (model.ok_or("its passes send different kinds of requests"), Some(calls));
            }
            if trial.model.is_ok() {
                break;
            }
        }
        Ok(trial)
    }

    /// Repeats a trial pass, because a service may listen before it works. Returns its dialogue and its duration, or the first
    /// failure among those that have got furthest.
    fn until_success(&self, n: u64) -> Result<(Dialogue, Duration), String> {
        let (deadline, mut furthest) = (time::now() + TRIAL_TIME, None::<(usize, String)>);
        loop {
            let (begun, (dialogue, ending)) = (time::now(), self.send(n, usize::MAX, TRIAL_TIME));
            if dialogue.lacks_decoder {
                current().fail(Cause::Setup { message: NO_DECODER.into() }, None);
            }
            let mut steps = dialogue.calls.iter().filter(|_| dialogue.irregularity.is_none());
            let described =
                |call: &Call| Some(format!("`{}` gets {}", call.line().join(" "), call.failure(None)?.text));
            let reasons = steps.find_map(described).into_iter().chain(ending.result.err().map(|Error(text)| text));
            let Some(why) = reasons.reduce(|step, error| format!("{step}; {error}")) else {
                return Ok((dialogue, ending.at - begun));
            };
            furthest.take_if(|(sent, _)| *sent < dialogue.calls.len());
            let (_, why) = furthest.get_or_insert((dialogue.calls.len(), why));
            if time::now() >= deadline {
                return Err(why.clone());
            }
            self.sleep(INTERVAL);
        }
    }

    /// Runs the function until it ends, until it sends a request that must not arrive, or for at most `patience`.
    fn send(&self, n: u64, limit: usize, patience: Duration) -> (Dialogue, Ending) {
        self.flow.update(|flow| flow.dialogue = Some(Dialogue::new(time::now(), limit)));
        let result = self.runtime.block_on(async {
            let mut pass = (self.function)(n);
            let is_stopped = || self.flow.read(|flow| flow.dialogue.as_ref().is_some_and(|pass| pass.is_stopped));
            let guarded =
                poll_fn(|context| if is_stopped() { Poll::Ready(Ok(())) } else { pass.as_mut().poll(context) });
            timeout(patience, guarded).await.unwrap_or_else(|_| Err(format!("no end within {patience:.0?}").into()))
        });
        let (process, dialogue) = self
            .flow
            .try_update(|flow| Some((flow.record.process, flow.dialogue.take()?)))
            .flatten()
            .expect("the pass has a dialogue");
        let connected_at = with(|world| world.net.tcp.common.tap.as_ref()?.connected_at.get(&process).copied());
        (dialogue, Ending { at: time::now(), result, connected_at })
    }

    /// Sends at most `limit` steps of a pass. Also returns whether it has repeated a write.
    fn pass(&self, number: u64, limit: usize) -> (SentPass, bool) {
        let patience = self.flow.read(|flow| flow.trial.as_ref().map_or(PATIENCE, |trial| trial.patience));
        let (dialogue, ending) = self.send(number + Flow::FUNCTION_OFFSET, limit, patience);
        let has_repetitions = dialogue.has_repetitions;
        let sent = self.flow.read(|flow| match flow.model() {
            Some(model) => dialogue.into_steps(number, model, ending),
            None => dialogue.into_whole(number, ending),
        });
        (sent, has_repetitions)
    }

    fn model(&self) -> Model {
        self.flow.read(|flow| flow.model().cloned()).unwrap_or(Model(vec![]))
    }
}

impl Sender for FunctionSender<'_> {
    type Client = Function;

    fn client(&self) -> &Observed<Function> {
        self.flow
    }

    /// The tasks of a client that outlives its pass go on meanwhile, and so notice closed connections.
    fn sleep(&self, duration: Duration) {
        self.runtime.block_on(time::sleep(duration));
    }

    fn start_pass(&self) {
        self.flow.update(|flow| flow.record.begin_pass());
        let number = self.flow.read(|flow| flow.record.begun);
        let (sent, has_repetitions) = self.pass(number, usize::MAX);
        let result = sent.pass.failure.as_ref().map_or(Ok(()), |failure| Err::<(), &dyn Display>(&failure.text));
        verdict::record_write(&process::name(), result);
        self.flow.update(|Function { record, .. }| {
            record.has_repetitions |= has_repetitions;
            record.waiting.remove(&number);
            record.passes.insert(number, sent);
        });
    }

    fn replay(&self, wanted: &tumult_oracle::Pass) -> SentPass {
        let limit = wanted.acknowledged + usize::from(wanted.next != Extent::Nothing);
        if limit == 0 && wanted.look != Look::Retry {
            return SentPass { pass: Pass { number: wanted.number, ..Pass::default() }, calls: vec![] };
        }
        let (mut sent, _) = self.pass(wanted.number, limit);
        if sent.pass.acknowledged() >= wanted.acknowledged {
            sent.pass.sent.truncate(wanted.acknowledged);
            sent.pass.failure = None;
            sent.calls.truncate(
                wanted.acknowledged + usize::from(wanted.next != Extent::Nothing || wanted.look == Look::Retry),
            );
            // The client of the disturbed run has not seen this reply either.
            sent.calls.iter_mut().skip(wanted.acknowledged).for_each(|call| call.reply.clear());
        }
        sent
    }

    fn read(&self, passes: &mut [SentPass], reads_shared_data: bool, only: Option<&[usize]>) -> Replies {
        let (model, mut replies) = (self.model(), Replies::new());
        let is_wanted = |index: &usize| only.is_none_or(|steps| steps.contains(index));
        for (index, step) in model.0.iter().enumerate().filter(|(index, _)| is_wanted(index)) {
            if step.is_shared {
                let call = step.read_for((0, &[])).filter(|_| reads_shared_data);
                let reply = call.and_then(|call| evidence(call, step.status, &step.words, true));
                replies.extend(reply.map(|reply| ((index, None), reply)));
                continue;
            }
            for SentPass { pass, calls } in passes.iter().filter(|sent| sent.pass.look > Look::None) {
                let call = match calls[..pass.acknowledged()].get(index) {
                    Some(own) => step.is_read.then(|| own.clone()),
                    None => step.read_for((pass.number + Flow::FUNCTION_OFFSET, calls)),
                };
                let reply = call.and_then(|call| evidence(call, step.status, &step.words, pass.acknowledged() > index));
                replies.extend(reply.map(|reply| ((index, Some(pass.number)), reply)));
            }
        }
        replies
    }

    fn can_retry(&self, sent: &SentPass) -> bool {
        sent.calls.len() > sent.pass.acknowledged()
    }

    fn retry(&self, SentPass { pass, calls }: &mut SentPass) {
        let (begun, step) = (time::now(), pass.sent.len());
        let reply = calls.get_mut(step).map(|call| call.send(self.model().0[step].status));
        pass.sent.push(begun..time::now());
        let unknown = || Reading { answer: Answer::Error, text: "the flow has not sent this request".into() };
        pass.failure = Some(reply.unwrap_or_else(unknown)).filter(|reply| reply.answer != Answer::Expected);
    }
}

/// Sends a read. Returns `None` if its reply says nothing about the data, and records that if the read `has_worked` before.
fn evidence(mut call: Call, usual: u16, words: &str, has_worked: bool) -> Option<Reading> {
    let mut reading = call.send(usual);
    for _ in 1..Reading::ATTEMPTS {
        if reading.answer.is_error() {
            reading = call.send(usual);
        }
    }
    if reading.answer.is_denial() && has_worked {
        let why = || format!("`{words}` is denied after a fault, so its data or only its session is lost");
        current().with_ledger(|ledger| ledger.miss(Obligation::Comparison, words, &why));
    }
    (!reading.answer.is_denial() && reading.answer != Answer::Status(429)).then_some(reading)
}
