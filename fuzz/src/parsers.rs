//! Tests the parsers. Each function parses its input and, if that succeeds, writes the value and checks that
//! parsing the result returns the same value. Invalid input must return an error and never panic.

use libfuzzer_sys::Corpus;
use tumult_check::checker::{Checker, Kind};
use tumult_check::history::{read, write};
use tumult_sim::fault::{Plan, PlannedFault};
use tumult_sim::journal::{Journal, RunRecord};
use tumult_sim::search::{Replay, Search};

/// Tells the fuzzer to keep the input, whether or not it parsed: rejected inputs reach new code too.
pub fn keep(read: Option<()>) -> Corpus {
    let _ = read;
    Corpus::Keep
}

/// Tests replay tokens. The input is the text of a token or, if its first byte is 0, a token's body, which gets a valid
/// length and checksum.
pub fn token(data: &[u8]) -> Option<()> {
    let text = match data.split_first() {
        Some((0, body)) => seal(body),
        _ => String::from_utf8_lossy(data).into_owned(),
    };
    let replay: Replay = text.parse().ok()?;
    let (test, seed, plan) = (replay.test, replay.seed, replay.plan);
    assert!(test.ends_with(&replay.path) && test.starts_with(&replay.package));
    if let Some(plan) = &plan {
        assert_eq!(plan.parse::<Plan>().expect("the plan of a valid token must parse").to_string(), *plan);
    }
    // A search with the token's name accepts it, and a search with another name rejects it.
    Search::new(&test).replay(&text).expect("the token belongs to this search");
    assert!(Search::new(&format!("{test}x")).replay(&text).is_err());
    let again: Replay = text.parse().expect("the token was valid before");
    assert_eq!((again.test, again.seed, again.plan), (test, seed, plan));
    Some(())
}

/// Tests fault plans, which have one fault on each line.
pub fn plan(data: &[u8]) -> Option<()> {
    let text = String::from_utf8_lossy(data);
    for line in text.lines() {
        if let Ok(fault) = line.parse::<PlannedFault>() {
            assert_eq!(fault.to_string().parse::<PlannedFault>().expect("printed text must parse"), fault);
        }
    }
    let plan: Plan = text.parse().ok()?;
    assert_eq!(plan.to_string().parse::<Plan>().expect("printed text must parse"), plan);
    Some(())
}

/// Tests journals and run records.
pub fn journal(data: &[u8]) -> Option<()> {
    let text = String::from_utf8_lossy(data);
    if let Ok(run) = RunRecord::from_json(&text) {
        let json = run.to_json().expect("a parsed value must serialize");
        assert_eq!(RunRecord::from_json(&json).expect("written JSON must parse"), run);
    }
    let journal = Journal::from_json(&text).ok()?;
    let json = journal.to_json().expect("a parsed value must serialize");
    assert_eq!(Journal::from_json(&json).expect("written JSON must parse"), journal);
    Some(())
}

/// Tests recorded histories, with each model.
pub fn history(data: &[u8]) -> Option<()> {
    let text = String::from_utf8_lossy(data);
    let history = read(&text).ok()?;
    let again = read(&write(&history)).expect("written lines must parse");
    assert_eq!(again.operations.len(), history.operations.len());
    for kind in Kind::all() {
        let mut checker = Checker::new(kind);
        checker.limits.steps = 10_000;
        let _ = checker.check(&text, &());
    }
    Some(())
}

/// Returns the text of a token with this body.
fn seal(body: &[u8]) -> String {
    let (mut all, mut length) = (vec![], body.len());
    while length >= 0x80 {
        all.push(length as u8 | 0x80);
        length >>= 7;
    }
    all.push(length as u8);
    all.extend_from_slice(body);
    let sum = crc32fast::hash(&all);
    all.extend(sum.to_le_bytes());
    format!("tm1:{}", base64url(&all))
}

fn base64url(bytes: &[u8]) -> String {
    const ALPHABET: &[u8; 64] = b"ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789-_";
    let mut text = String::new();
    for piece in bytes.chunks(3) {
        let word = piece.iter().fold(0_u32, |word, byte| word << 8 | u32::from(*byte)) << (8 * (3 - piece.len()));
        text.extend((0..=piece.len()).map(|n| char::from(ALPHABET[(word >> (18 - 6 * n)) as usize & 63])));
    }
    text
}
