//! Judges races of models, whose state is a list of rows.

use std::sync::Arc;

use super::*;

/// The reply of a side, given the number of sides that it sees before it, and the chance of its run.
type Reply = fn(usize, u64) -> (Answer, String);

fn outcome(results: [(Answer, String); 2], rows: &[String]) -> Outcome {
    let mut state = Observation::default();
    for row in rows {
        state.add_row(Source::Table(0), "t", &row.split(' ').map(Into::into).collect::<Vec<_>>(), &[]);
    }
    for (_, reply) in results.iter().filter(|(answer, _)| *answer == Answer::Success) {
        state.add_reply(OWN, Answer::Success, reply);
    }
    Outcome {
        answers: results.clone().map(|(answer, _)| answer),
        replies: results.map(|(_, reply)| reply),
        state: state.into(),
    }
}

/// Judges a race of two copies that has left these `rows` and `results`. `after` has the rows after some serial requests, by chance too.
fn judge(
    after: fn(usize, u64) -> Vec<String>,
    reply: Reply,
    (rows, results): (&[&str], [(Answer, String); 2]),
) -> Vec<(Anomaly, bool)> {
    let references = |order: Order| {
        let (sides, chance) = match order {
            Order::Serial(sides) => (sides, 1),
            Order::Varied(sides) => (sides, 2),
            Order::Reseeded => (vec![HELD, RIVAL], 3),
            Order::Delayed => (vec![HELD], 1),
        };
        let result = |side| {
            sides.iter().position(|other| *other == side).map_or((Answer::Success, String::new()), |n| reply(n, chance))
        };
        Ok(Arc::new(outcome([HELD, RIVAL].map(result), &after(sides.len(), chance))))
    };
    let race = outcome(results, &rows.iter().map(|row| (*row).to_owned()).collect::<Vec<_>>());
    let has_sent = &|_: &Place, value: &str| value == "sent";
    Race {
        sides: [Side::Write; 2],
        is_copy: true,
        outcome: &race,
        has_sent,
        is_given: &|_| false,
        counters: vec![],
        references: &references,
    }
    .judge()
    .unwrap()
    .anomalies
}

fn both(reply: &str) -> [(Answer, String); 2] {
    [HELD, RIVAL].map(|_| (Answer::Success, reply.into()))
}

fn harms(anomalies: &[(Anomaly, bool)]) -> Vec<(Option<Harm>, bool)> {
    let harm = |anomaly: &Anomaly| if let Anomaly::Data(difference) = anomaly { Some(difference.harm) } else { None };
    anomalies.iter().map(|(anomaly, is_reliable)| (harm(anomaly), *is_reliable)).collect()
}

const SILENT: Reply = |_, _| (Answer::Success, String::new());

#[test]
fn value_of_one_side_alone_is_a_lost_update_unless_the_race_has_sent_the_other() {
    let counter = |rows: &[&str]| harms(&judge(|count, _| vec![format!("n={count}")], SILENT, (rows, both(""))));
    assert_eq!([counter(&["n=1"]), counter(&["n=2"])], [vec![(Some(Harm::Lost), true)], vec![]]);
    let codes = |count: usize, _| vec![format!("code={}", ["none", "first", "sent"][count])];
    assert_eq!(harms(&judge(codes, SILENT, (&["code=first"], both("")))), [(Some(Harm::Wrong), false)]);
}

#[test]
fn values_that_have_changed_rows_are_listed() {
    let rows = |_, _| vec!["a=1 b=x".into(), "a=2 b=y".into()];
    assert_eq!(harms(&judge(rows, SILENT, (&["a=1 b=y", "a=2 b=x"], both("")))), [(Some(Harm::Wrong), false)]);
}

#[test]
fn refusal_is_known_by_its_other_wording_in_any_language() {
    let once = |count: usize, _| vec![format!("used={}", count.min(1))];
    let polite: [Reply; 2] = [
        |earlier, _| (Answer::Success, if earlier == 0 { "gut" } else { "schon benutzt" }.into()),
        |earlier, _| (Answer::Success, if earlier == 0 { r#"{"a":1}"# } else { r#"{"b":1}"# }.into()),
    ];
    for reply in polite {
        assert_eq!(judge(once, reply, (&["used=1"], both(&reply(0, 1).1))), [(Anomaly::BothSucceed, true)]);
        assert_eq!(judge(once, reply, (&["used=1"], [reply(1, 1), reply(0, 1)])), []);
    }
}

#[test]
fn two_successes_with_one_token_are_only_listed() {
    let reply: Reply = |earlier, chance| {
        (if earlier == 0 { Answer::Success } else { Answer::Refusal }, format!(r#"{{"token":"t{chance}"}}"#))
    };
    let tokens = |count: usize, chance: u64| Vec::from_iter((count > 0).then(|| format!("token=t{chance}")));
    let race = |chances: [u64; 2]| judge(tokens, reply, (&["token=t1"], chances.map(|chance| reply(0, chance))));
    assert_eq!([race([1, 1]), race([1, 4])], [[(Anomaly::BothSucceed, false)], [(Anomaly::BothSucceed, true)]]);
}

#[test]
fn success_instead_of_an_error_fails_only_if_the_data_shows_it() {
    let once = |count: usize, _| vec![format!("used={}", count.min(1))];
    let reply: Reply = |earlier, _| (if earlier == 0 { Answer::Success } else { Answer::Error }, String::new());
    let race = |row: &str| judge(once, reply, (&[row], both("")));
    assert_eq!([race("used=1"), race("used=2")], [[(Anomaly::BothSucceed, false)], [(Anomaly::BothSucceed, true)]]);
}

#[test]
fn extra_row_fails_unless_it_is_of_a_new_kind() {
    let rows = |count: usize, _| {
        ["event=paid token=ab", "event=paid token=cd", "event=paid token=ef"][..2 + count.min(1)]
            .iter()
            .map(|row| (*row).into())
            .collect()
    };
    let race = |last: &str| {
        harms(&judge(
            rows,
            SILENT,
            (&["event=paid token=ab", "event=paid token=cd", "event=paid token=ef", last], both("")),
        ))
    };
    assert_eq!(race("event=paid token=gh"), [(Some(Harm::Duplicated), true)]);
    assert_eq!(race("event=clash token=gh"), [(Some(Harm::Wrong), false)]);
}
