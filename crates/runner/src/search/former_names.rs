//! The former names of built-in checks and of faults, which the stored data of earlier releases contains.

/// The ID of each check that finds an effect too often: that of retries, that of jobs, and that of `auto`.
pub const DUPLICATED: &str = "DUPLICATED";

/// The ID and the title of the check of retries.
pub(super) const RETRY: (&str, &str) = (DUPLICATED, "a retry must not repeat a write");

/// Its ID in 0.1.4.
const FORMER_RETRY: &str = "DUPLICATE";

/// Returns the current ID of the check that had this one.
pub fn current_id(former: &str) -> Option<&'static str> {
    (former == FORMER_RETRY).then_some(RETRY.0)
}

/// Returns the symptom or the message of a failure as 0.1.4 wrote it.
pub(super) fn former_wording(text: &str) -> String {
    let (id, title) = RETRY;
    text.replacen(&format!("{id} {title}"), &format!("{FORMER_RETRY} {title}"), 1)
}

/// Returns the symptom under which commit 139c9009 has listed a failure for review, if it never failed a run for it.
pub(super) fn former_review(symptom: &str) -> Option<String> {
    const LOSS: &str = "LOST_EFFECT an acknowledged request lacks its `";
    let is_change = |effect: &str| effect.starts_with("UPDATE ") || effect.starts_with("DELETE FROM ");
    let is_listed = symptom.strip_prefix(LOSS).is_some_and(is_change)
        || symptom
            .strip_prefix("DUPLICATED one request repeats its `")
            .is_some_and(|effect| !effect.starts_with("INSERT "));
    let (_, title) = symptom.split_once(' ').filter(|_| is_listed)?;
    Some(format!("Outcome: {}", title.replace(|c: char| c.is_ascii_digit(), "")))
}

/// Returns a stored value of `--faults` with the current names.
pub fn current_faults(stored: &str) -> String {
    stored.replace("slow-disk", "disk-slow")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_failure_that_used_to_be_listed_has_a_former_review() {
        let review = former_review("DUPLICATED one request repeats its `POST /v2/*`");
        assert_eq!(review.as_deref(), Some("Outcome: one request repeats its `POST /v/*`"));
        for failure in [
            "DUPLICATED one request repeats its `INSERT INTO jobs`",
            "LOST_EFFECT an acknowledged request lacks its `POST /mails`",
            "PARTIAL_EFFECT `PUT /notes` is left half done",
        ] {
            assert_eq!(former_review(failure), None, "{failure}");
        }
    }
}
