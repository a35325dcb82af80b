//! The verdict of `auto` depends only on the defect of a service, and not on its names, wording, values or date.

use tumult_base::{Key, Seed};

use crate::sqlite::search;

/// Each defect, and the check that it violates.
const DEFECTS: [(&str, &str); 4] =
    [("none", ""), ("lost", "LOST_EFFECT"), ("duplicated", "DUPLICATED"), ("partial", "PARTIAL_EFFECT")];
/// Words that suggest a meaning, and some that suggest none.
const WORDS: [&str; 14] = [
    "migrations",
    "schema_log",
    "error",
    "invalid",
    "user_id",
    "updated_at",
    "cache",
    "token",
    "ok",
    "a",
    "x1",
    "größe",
    "failed",
    "t9f86d081884c7d65",
];
const AMOUNTS: [&str; 5] = ["1", "250", "-3", "0.5", "1767225600"];
const DATES: [&str; 5] =
    ["2026-01-01", "1999-12-31 23:59:55", "1971-03-01", "2038-01-19 03:14:00", "2031-06-15 18:42:50"];

/// `TUMULT_TEST_CASES` sets the number of drawn cases.
#[test]
fn drawn_service_fails_exactly_if_it_has_a_defect() {
    let mut wrong = vec![];
    for seed in 0..std::env::var("TUMULT_TEST_CASES").map_or(8, |cases| cases.parse().unwrap()) {
        let (mut stream, (defect, check)) = (Key::root(Seed(seed)).stream(), DEFECTS[seed as usize % DEFECTS.len()]);
        let mut words = WORDS;
        stream.shuffle(&mut words);
        let [amount, date, stamp, reply] =
            [&AMOUNTS[..], &DATES, &["seconds", "date", "day", "token"], &["none", "json", "text"]]
                .map(|choices| *stream.choose(choices).unwrap());
        let options =
            format!("defect={defect} words={} amount={amount} stamp={stamp} reply={reply}", words[..7].join(","));
        let steps = if reply == "none" { &["POST"][..] } else { &["POST", "GET"] };
        let ran =
            search("drawn_services.py", &options, &format!("start_date = '{date}'\ncrash_first_start = false"), steps);
        let is_right = if check.is_empty() {
            ran.code == 0 && ran.report.contains("no new failure mode\n")
        } else {
            ran.code == 1 && ran.report.contains(&format!("WHAT    {check} "))
        };
        if !is_right {
            eprintln!("case {seed}, from {date} with {options}:\n{}", ran.report);
            wrong.push(seed);
        }
    }
    assert!(wrong.is_empty(), "these cases have wrong verdicts: {wrong:?}");
}
