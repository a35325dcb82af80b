//! Extreme values for the public setters. Each value is either refused with an error that names the reason, or the run
//! works with it. Debug builds panic at every overflow, so a value that passes here gives the same run in a release build.
//!
//! A failure names its seed and its calls. `Pick` draws the values of a seed.

mod experiments;
mod pick;
mod searches;
mod setters;
mod system;

use std::panic::{AssertUnwindSafe, catch_unwind};

use pick::Pick;

/// The result of a case that is allowed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Verdict {
    Ran,
    Refused,
}

/// Runs a case. Returns the message of its panic as an error, unless it is a refusal or a possible end of a run.
fn judge(case: impl FnOnce()) -> Result<Verdict, String> {
    let Err(payload) = catch_unwind(AssertUnwindSafe(case)) else { return Ok(Verdict::Ran) };
    let text = payload.downcast_ref::<&str>().map(ToString::to_string);
    let text = text.or_else(|| payload.downcast_ref::<String>().cloned()).unwrap_or_default();
    // The failure of a run follows its seed and its time.
    let message = text.strip_prefix("seed ").and_then(|rest| rest.split_once("s: ")).map_or(&*text, |(_, rest)| rest);
    let begins = |words: &[&str]| words.iter().any(|word| message.starts_with(word));
    if begins(&["deadlock: ", "livelock: ", "time limit: ", "metastable failure: "])
        || message.contains(system::ENDLESS)
    {
        Ok(Verdict::Ran)
    } else if begins(&["invalid ", "failed to "]) && message.contains(": ")
        || message.ends_with(" must not be 0")
        || message.contains("copies of a packet: rules can make at most")
    {
        Ok(Verdict::Refused)
    } else {
        Err(text)
    }
}

/// Runs `case` with the values of each seed, and fails with the first case of each kind of failure.
fn check(seeds: u64, case: impl Fn(&Pick)) {
    let (mut failures, mut ran) = (std::collections::BTreeMap::new(), 0);
    for seed in 0..seeds {
        let pick = Pick::new(seed);
        match judge(|| case(&pick)) {
            Ok(verdict) => ran += u64::from(verdict == Verdict::Ran),
            Err(message) => {
                let kind = message.replace(|c: char| c.is_ascii_hexdigit(), "");
                failures.entry(kind).or_insert_with(|| format!("seed {seed}, {}: {message}", pick.calls()));
            }
        }
    }
    assert!(failures.is_empty(), "{}", failures.into_values().collect::<Vec<_>>().join("\n"));
    assert!(ran > seeds / 4, "only {ran} of {seeds} cases ran; the others were refused");
}

#[test]
fn overflows_are_told_from_refusals() {
    let panics = |message: &'static str| judge(|| panic!("{message}"));
    assert_eq!(panics("invalid size 0: it must be at least 1"), Ok(Verdict::Refused));
    assert_eq!(panics("seed 0x1, at 2.000s: time limit: client has not finished"), Ok(Verdict::Ran));
    assert!(panics("attempt to add with overflow").is_err());
    assert!(panics("seed 0x1, at 2.000s: client panicked: failed to add: overflow").is_err());
    assert!(judge(|| _ = std::time::Duration::MAX * 2).is_err());
}

#[test]
fn most_negative_drift_is_refused_by_name() {
    let refusal = catch_unwind(|| tumult_sim::time::ClockConfig::default().drift_ppm(i64::MIN)).unwrap_err();
    assert!(refusal.downcast_ref::<String>().unwrap().starts_with("invalid clock drift of -9223372036854775808 ppm"));
}

#[test]
fn end_of_virtual_time_is_never_reached() {
    let mut sim = tumult_sim::Sim::new(1);
    sim.time_limit(std::time::Duration::MAX);
    sim.client("client", || tumult_sim::time::sleep(std::time::Duration::MAX));
    assert!(matches!(sim.try_run().unwrap_err().cause, tumult_sim::Cause::TimeLimit { .. }));
}

#[test]
fn sizes_saturate() {
    use tumult_sim::Bytes;
    assert_eq!(
        [Bytes::kib(1 << 54), Bytes::mib(1 << 44), Bytes::kib(3)],
        [Bytes(u64::MAX), Bytes(u64::MAX), Bytes(3072)]
    );
}
