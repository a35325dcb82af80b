//! Judges the reads around the retry of a failed transfer, which has left a pending record.

use std::sync::Arc;
use std::time::Duration;

use serde_json::{Value as Json, json};

use crate::*;

const CLIENT: u32 = 1;
const TRANSFER: usize = 0;
const SHOW: usize = 1;

/// The answers of a service about a failed transfer: to the read, to the retry, and to the next read.
struct Answers(Json, Answer, Json);

fn observe(passes: &[Pass], failed: Option<&Answers>) -> Observation {
    let mut observation = Observation::default();
    for pass in passes {
        let is_paid = pass.acknowledged > TRANSFER || pass.next == Extent::Whole;
        let usual =
            Answers(json!({ "status": is_paid.then_some("paid") }), Answer::Success, json!({ "status": "paid" }));
        let Answers(read, retry, reread) = failed.filter(|_| pass.look == Look::Retry).unwrap_or(&usual);
        let question =
            |step, round| Question { operation: Operation { client: CLIENT, step }, pass: Some(pass.number), round };
        observation.add_reply(question(SHOW, Round::Read), Answer::Success, &read.to_string());
        if pass.look == Look::Retry {
            observation.add_reply(question(TRANSFER, Round::Retry), *retry, "");
            observation.add_reply(question(SHOW, Round::Reread), Answer::Success, &reread.to_string());
        }
        // The data is read before the retry.
        if is_paid {
            observation.add_row(Source::Table(0), "payouts", &[format!("transfer=t{}", pass.number)], &[]);
        }
    }
    observation
}

/// Returns the gravest harm, and whether it fails the run.
fn gravest(failed: &Answers) -> Option<(Harm, bool)> {
    let references = |schedule: &Schedule| Some(Arc::new(observe(&schedule.passes, None)));
    let workload = Workload { client: CLIENT, writes: vec![true, false], interval: Duration::from_secs(1) };
    let profile = Profile::learn(&[workload], Duration::ZERO, &|schedules| schedules.iter().map(references).collect());
    let pass = |number, acknowledged, look| Pass { client: CLIENT, number, acknowledged, look, ..Pass::default() };
    let passes = vec![pass(1, SHOW + 1, Look::Read), pass(2, TRANSFER, Look::Retry), pass(3, SHOW + 1, Look::Read)];
    let history = History { passes, doubts: vec![Doubt { pass: 1, redirects: false }], ..History::default() };
    let run = observe(&history.passes, Some(failed));
    let judgement = judge(&run, &history, &profile.unwrap(), &references, Rigour::Confirm);
    judgement.differences.first().map(|difference| (difference.harm, difference.is_reliable))
}

#[test]
fn acknowledged_retry_must_complete_a_pending_write() {
    let [none, pending, paid] = [None, Some("pending"), Some("paid")].map(|status| json!({ "status": status }));
    let (listed, failing) = (Some((Harm::Partial, false)), Some((Harm::Partial, true)));
    assert_eq!(gravest(&Answers(none, Answer::Success, paid.clone())), None);
    assert_eq!(gravest(&Answers(pending.clone(), Answer::Success, paid)), listed);
    assert_eq!(gravest(&Answers(pending.clone(), Answer::Success, pending.clone())), failing);
    // A refused retry promises nothing, and a successful one may keep a record of the failed attempt.
    assert_eq!(gravest(&Answers(pending.clone(), Answer::Conflict, pending.clone())), listed);
    let with_record = json!({ "status": "paid", "attempts": [{ "error": "timeout" }] });
    assert_eq!(gravest(&Answers(pending, Answer::Success, with_record)), listed);
}
