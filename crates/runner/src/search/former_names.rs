//! The former names of built-in checks and of faults, which the stored data of earlier releases contains.

use super::findings::Key;
use super::findings::checks::{DUPLICATED, LOST_EFFECT, NO_RECOVERY, PARTIAL_EFFECT, WRONG_EFFECT};
use tumult_base::fixed_words;
use tumult_runtime::runtime::plain_checks;
use tumult_scenario::defect::{Defect, Sign};

/// A former ID, the current one, and the title. A plain failure has no ID any more.
type Renaming = (&'static str, &'static str, &'static str);

/// The checks that a test in Rust can violate. The first title follows the name of a machine.
const OF_ALL_TESTS: [Renaming; 7] = [
    ("NO_RESTART", NO_RECOVERY, " stays down"),
    ("LOST_UPDATE", LOST_EFFECT, "a race must not lose an update"),
    ("STALE_CACHE", WRONG_EFFECT, "a race must not leave a cache stale"),
    ("NEW_ERROR", WRONG_EFFECT, "a race must not cause a server error"),
    ("HALF_STARTED", PARTIAL_EFFECT, "an interrupted start must leave the usual schema and data"),
    ("DOUBLE_SUCCESS", DUPLICATED, "only one of two conflicting requests may succeed"),
    ("EXTRA_ROW", DUPLICATED, "a race must not add a row"),
];
const OF_THE_COMMAND: [Renaming; 6] = [
    ("LATE", NO_RECOVERY, "acknowledged requests take effect in time"),
    ("DATA", LOST_EFFECT, "acknowledged requests can be read back"),
    ("LOST", LOST_EFFECT, "each accepted job takes effect"),
    ("WRONG_REPLY", WRONG_EFFECT, "a request may fail, but its reply is never wrong"),
    ("TRANSACTION", WRONG_EFFECT, "a reused connection must not be in a transaction"),
    ("DUPLICATE", DUPLICATED, "a retry must not repeat a write"),
];

fn renamings() -> impl Iterator<Item = Renaming> {
    let plain = plain_checks::ALL.map(|(id, title)| (id, "", title));
    OF_ALL_TESTS.into_iter().chain(OF_THE_COMMAND).chain(plain)
}

/// Returns a text with the ID `to` instead of the ID `from` before this `title`.
fn renamed(text: &str, [from, to]: [&str; 2], title: &str) -> Option<String> {
    let rest = if from.is_empty() { text } else { text.strip_prefix(from)?.strip_prefix(' ')? };
    let has_title = rest.starts_with(title) || title.starts_with(' ') && rest.split(':').next()?.ends_with(title);
    has_title.then(|| format!("{to} {rest}").trim_start().into())
}

/// Returns the current ID of the check that had this one.
pub fn current_id(former: &str) -> Option<&'static str> {
    renamings().find(|(id, current, _)| *id == former && !current.is_empty()).map(|(_, current, _)| current)
}

/// Returns the symptom or the message of a failure with its former ID.
pub(super) fn former_wording(text: &str) -> String {
    renamings().find_map(|(former, id, title)| renamed(text, [id, former], title)).unwrap_or_else(|| text.into())
}

/// Returns a stored symptom with its current ID.
pub fn current_wording(text: &str) -> String {
    renamings().find_map(|(former, id, title)| renamed(text, [former, id], title)).unwrap_or_else(|| text.into())
}

/// Returns the text that matches the same failures today, if the `part` of a message begins with a former ID.
pub fn current_part(part: &str) -> Option<String> {
    let (first, rest) = part.split_once(' ').unwrap_or((part, ""));
    let (_, id, title) = renamings().find(|(former, ..)| *former == first)?;
    match (title.starts_with(' '), title.starts_with(rest)) {
        (true, _) if rest.is_empty() => Some(title.into()),
        (false, true) => Some(format!("{id} {title}").trim_start().into()),
        (has_machine, _) => {
            (has_machine || rest.starts_with(title)).then(|| format!("{id} {rest}").trim_start().into())
        }
    }
}

/// Says why the `symptom` of a test in Rust can no longer match, with the fix.
pub(crate) fn removed_id_in(symptom: &str) -> Option<String> {
    let (id, ..) = OF_ALL_TESTS.iter().find(|(id, ..)| symptom.split(' ').next() == Some(id))?;
    let current = current_part(symptom)?;
    Some(format!("the check `{id}` has been renamed, so its symptom would never match; write `symptom = {current:?}`"))
}

/// Returns whether commit 139c9009 has only listed a failure for review, under the `stored` symptom.
pub(super) fn was_listed_as(key: &Key, stored: &str) -> bool {
    let (Some(Defect { sign, data: Some(data), .. }), Some(subject)) = (&key.defect, stored.strip_prefix("Outcome: "))
    else {
        return false;
    };
    let has_title =
        key.symptom.split_once(' ').is_some_and(|(_, title)| title.replace(char::is_numeric, "") == subject);
    match sign {
        Sign::Missing => has_title && (data.starts_with("UPDATE ") || data.starts_with("DELETE FROM ")),
        Sign::Repeated => has_title && !data.starts_with("INSERT "),
        Sign::HalfStarted => {
            ["migrat", "schema", "changelog", "yoyo"].iter().any(|part| data.to_lowercase().contains(part))
                && subject.starts_with(&format!("afteraninterruptedstart{}", fixed_words(data).collect::<String>()))
        }
        _ => false,
    }
}

/// Returns a stored value of `--faults` with the current names.
pub fn current_faults(stored: &str) -> String {
    stored.replace("slow-disk", "disk-slow")
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::search::findings::Stop;
    use crate::search::findings::checks::heading;

    #[test]
    fn wording_changes_in_both_directions() {
        for (former, current) in [
            ("NO_RESTART web stays down: no port", "NO_RECOVERY web stays down: no port"),
            ("LOST each accepted job takes effect", "LOST_EFFECT each accepted job takes effect"),
            ("TEST the test must pass: no reply", "the test must pass: no reply"),
            ("NO_RECOVERY `GET /` keeps failing", "NO_RECOVERY `GET /` keeps failing"),
            ("DATA must be encrypted", "DATA must be encrypted"),
        ] {
            assert_eq!([current_wording(former), former_wording(current)], [current, former]);
        }
    }

    #[test]
    fn former_id_in_a_symptom_matches_no_more_than_before() {
        let parts = ["EXTRA_ROW", "PLAN exactly", "NO_RESTART", "NO_RESTART web", "DATA frame", "DUPLICATED"];
        let current = [
            "DUPLICATED a race must not add a row",
            "exactly the planned faults occur",
            " stays down",
            "NO_RECOVERY web",
            "",
            "",
        ];
        assert_eq!(parts.map(|part| current_part(part).unwrap_or_default()), current);
        assert!(removed_id_in("EXTRA_ROW").unwrap().contains(current[0]) && removed_id_in("DATA").is_none());
    }

    #[test]
    fn only_a_failure_that_used_to_be_listed_is_known_by_its_review() {
        let was_listed = |sign: Sign, data: &str| {
            let defect = Defect { data: Some(data.into()), ..Defect::new(sign) };
            let (id, title) = heading(&defect);
            let key = Key {
                symptom: format!("{id} {title}"),
                defect: Some(defect),
                work: None,
                class: None,
                stop: Stop::None,
            };
            was_listed_as(&key, &format!("Outcome: {}", title.replace('2', "")))
        };
        assert!(was_listed(Sign::Repeated, "POST /v2/*") && was_listed(Sign::Missing, "UPDATE jobs"));
        assert!(!was_listed(Sign::Repeated, "INSERT INTO jobs") && !was_listed(Sign::Missing, "POST /mails"));
    }
}
