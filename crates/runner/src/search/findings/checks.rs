//! The built-in checks, and the title of each of their signs.
//!
//! *Must never* reword a title. The `symptom` of a failure mode can name it, and version 1 of known findings is read by it.

use tumult_runtime::runtime::plain_checks::{FAILED_TEST, UNPLANNED};
use tumult_scenario::defect::{Defect, Sign};

/// A machine or a flow does not work again.
pub const NO_RECOVERY: &str = "NO_RECOVERY";
/// An acknowledged write lacks an effect.
pub const LOST_EFFECT: &str = "LOST_EFFECT";
/// It has another effect than without faults.
pub const WRONG_EFFECT: &str = "WRONG_EFFECT";
/// Failed work has a part of its effects.
pub const PARTIAL_EFFECT: &str = "PARTIAL_EFFECT";
/// An effect occurs too often.
pub const DUPLICATED: &str = "DUPLICATED";
/// A shutdown drops a request, or does not end.
pub const UNCLEAN_STOP: &str = "UNCLEAN_STOP";
/// All of them, the gravest first.
pub const CHECKS: [&str; 6] = [NO_RECOVERY, LOST_EFFECT, WRONG_EFFECT, PARTIAL_EFFECT, DUPLICATED, UNCLEAN_STOP];

/// The checks that stand for any failure of a plain test, and for any crash in an experiment file.
pub(in crate::search) const CATCH_ALLS: [&str; 2] = [FAILED_TEST.0, UNPLANNED.0];

/// Each sign with its check and its title, which has at most one of its facts.
const TITLES: [(Sign, &str, &str); 24] = [
    (Sign::Down, NO_RECOVERY, "{machine} stays down"),
    (Sign::Outage, NO_RECOVERY, "`{operation}` keeps failing"),
    (Sign::SlowRecovery, NO_RECOVERY, "`{operation}` recovers slowly"),
    (Sign::Stalled, NO_RECOVERY, "the periodic write to `{data}` has stopped"),
    (Sign::Unreadable, LOST_EFFECT, "`{data}` cannot read an acknowledged write"),
    (Sign::NotShown, LOST_EFFECT, "`{data}` does not reflect an acknowledged write"),
    (Sign::Missing, LOST_EFFECT, "an acknowledged request lacks its `{data}`"),
    (Sign::LostUpdate, LOST_EFFECT, "a race must not lose an update"),
    (Sign::Mismatch, WRONG_EFFECT, "`{data}` does not match its pattern after an acknowledged write"),
    (Sign::OtherValue, WRONG_EFFECT, "`{data}` has another value than without faults"),
    (Sign::StaleCache, WRONG_EFFECT, "a race must not leave a cache stale"),
    (Sign::NewError, WRONG_EFFECT, "a race must not cause a server error"),
    (Sign::OpenTransaction, WRONG_EFFECT, "a reused connection must not be in a transaction"),
    (Sign::Undecided, WRONG_EFFECT, "the data of a run could not be compared"),
    (Sign::HalfDone, PARTIAL_EFFECT, "`{operation}` is left half done"),
    (Sign::PartShown, PARTIAL_EFFECT, "`{data}` shows a part of a failed request"),
    (Sign::HalfStarted, PARTIAL_EFFECT, "an interrupted start must leave the usual schema and data"),
    (Sign::ShownTwice, DUPLICATED, "`{data}` shows a write twice"),
    (Sign::Repeated, DUPLICATED, "one request repeats its `{data}`"),
    (Sign::DoubleSuccess, DUPLICATED, "only one of two conflicting requests may succeed"),
    (Sign::ExtraRow, DUPLICATED, "a race must not add a row"),
    (Sign::RepeatedRetry, DUPLICATED, "a retry must not repeat a write"),
    (Sign::Dropped, UNCLEAN_STOP, "{machine} drops a request when it shuts down"),
    (Sign::Killed, UNCLEAN_STOP, "{machine} has to be killed when it shuts down"),
];

fn fact<'a>(defect: &'a mut Defect, name: &str) -> &'a mut Option<String> {
    match name {
        "machine" => &mut defect.machine,
        "operation" => &mut defect.operation,
        _ => &mut defect.data,
    }
}

/// Returns the text before the fact of a title, the name of that fact, and the text after it.
fn parts(title: &str) -> Option<(&str, &str, &str)> {
    let (before, rest) = title.split_once('{')?;
    rest.split_once('}').map(|(name, after)| (before, name, after))
}

/// Returns the ID of a defect's check, and its title.
pub(in crate::search) fn heading(defect: &Defect) -> (&'static str, String) {
    let (_, id, title) = TITLES.iter().find(|(sign, ..)| *sign == defect.sign).expect("each sign has a title");
    let filled = parts(title).map(|(before, name, after)| {
        format!("{before}{}{after}", fact(&mut defect.clone(), name).take().unwrap_or_default())
    });
    (id, filled.unwrap_or_else(|| (*title).into()))
}

/// Returns the facts in a stored `symptom`, if it is the ID and the title of a sign.
pub(super) fn defect_in(symptom: &str) -> Option<Defect> {
    let (check, text) = symptom.split_once(' ')?;
    TITLES.iter().filter(|(_, id, _)| *id == check).find_map(|(sign, _, title)| {
        let mut defect = Defect::new(*sign);
        let Some((before, name, after)) = parts(title) else { return (text == *title).then_some(defect) };
        *fact(&mut defect, name) = Some(text.strip_prefix(before)?.strip_suffix(after)?.into());
        Some(defect)
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn each_title_yields_its_own_sign_and_fact() {
        let [machine, operation, data] = ["web", "PUT /{n}", "a `b`"].map(|fact| Some(fact.to_owned()));
        let whole = Defect { machine, operation, data, ..Defect::new(Sign::Down) };
        for (sign, ..) in TITLES {
            let defect = Defect { sign, ..whole.clone() };
            let (id, title) = heading(&defect);
            let read = defect_in(&format!("{id} {title}")).unwrap();
            assert!(read.covers(&defect) && heading(&read) == (id, title), "{read:?}");
        }
        assert_eq!(defect_in("LOST_EFFECT each accepted job takes effect"), None);
    }
}
