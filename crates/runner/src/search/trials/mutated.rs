//! A mutated token is either rejected or identifies another run. It never panics, and never makes a run other than the
//! one that it describes.

use std::panic::{AssertUnwindSafe, catch_unwind};

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::{Dice, random, run, search_of, small};
use crate::search::token::Token;
use tumult_scenario::sim::SimConfig;

const MANY: usize = 10_000;
/// Number of accepted mutated tokens that are run.
const RUN: usize = 300;

/// Applies one to four random mutations: changed bits and bytes, truncation, duplicated pieces, and pieces of `other`.
fn mutate(dice: &mut Dice, bytes: &[u8], other: &[u8]) -> Vec<u8> {
    let mut bytes = bytes.to_vec();
    for _ in 0..=dice.below(3) {
        let (at, end) = (dice.below(bytes.len() + 1), dice.below(bytes.len() + 1));
        let (from, to) = (at.min(end), at.max(end));
        match dice.below(7) {
            0 if !bytes.is_empty() => {
                let n = dice.below(bytes.len());
                bytes[n] ^= 1 << dice.below(8);
            }
            1 if !bytes.is_empty() => {
                let n = dice.below(bytes.len());
                bytes[n] = [0, 0x7f, 0x80, 0xff][dice.below(4)];
            }
            2 => bytes.truncate(at),
            3 => {
                let cut = dice.below(other.len() + 1);
                bytes.truncate(at);
                bytes.extend_from_slice(&other[cut..]);
            }
            4 => {
                let piece = bytes[from..to].to_vec();
                bytes.splice(to..to, piece);
            }
            5 => drop(bytes.drain(from..to)),
            _ => {
                let n = dice.below(12);
                let noise: Vec<u8> = (0..n).map(|_| dice.next() as u8).collect();
                bytes.splice(at..at, noise);
            }
        }
    }
    bytes
}

/// Decodes the bytes of a token.
fn bytes(token: &str) -> Vec<u8> {
    URL_SAFE_NO_PAD.decode(&token[4..]).unwrap_or_else(|_| panic!("{token} is one"))
}

fn text(bytes: &[u8]) -> String {
    format!("tm1:{}", URL_SAFE_NO_PAD.encode(bytes))
}

/// Returns the body of a token, without its length and its checksum.
fn body(token: &str) -> Vec<u8> {
    let all = bytes(token);
    let length = all.iter().position(|byte| *byte < 0x80).unwrap() + 1;
    all[length..all.len() - 4].to_vec()
}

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
    text(&all)
}

/// Parses a text that may be a token. Fails the test if parsing panics.
fn parse(text: &str) -> Option<Token> {
    match catch_unwind(|| text.parse::<Token>()) {
        Ok(Ok(token)) => Some(token),
        Ok(Err(error)) => {
            assert!(error.is_token() || error.is_config(), "{text}: {error}");
            None
        }
        Err(panic) => panic!("it panics: {text}: {panic:?}"),
    }
}

#[test]
fn token_that_is_not_canonical_base64url_is_rejected_with_the_reason() {
    for (text, reason) in [
        ("tm1:Zm+v", "character 7 is `+`"),
        ("tm1:Zg==", "character 7 is `=`"),
        ("tm1:Zäm+", "character 6 is `ä`"),
        ("tm1:Zm9vY", "it is cut off, or its last character was changed"),
        ("tm1:Zh", "it is cut off, or its last character was changed"),
    ] {
        let message = text.parse::<Token>().unwrap_err().to_string();
        assert!(message.contains(reason), "{message}");
    }
}

#[test]
fn mutated_tokens_are_errors_and_never_panics_or_wrong_runs() {
    let mut dice = Dice(1_000_000);
    let tokens: Vec<String> = (0..40).map(|_| random(&mut dice).0.to_string()).collect();
    let mut others = vec![];
    for n in 0..MANY {
        let (token, other) = (&tokens[dice.below(tokens.len())], &tokens[dice.below(tokens.len())]);
        let changed = match n % 4 {
            0 => text(&mutate(&mut dice, &bytes(token), &bytes(other))),
            1 => String::from_utf8_lossy(&mutate(&mut dice, token.as_bytes(), other.as_bytes())).into_owned(),
            _ => seal(&mutate(&mut dice, &body(token), &body(other))),
        };
        let Some(read) = parse(&changed) else { continue };
        if n % 4 < 2 {
            // The mutation changed only the text around a token, or replaced the whole token by another one.
            let is_same = |token: &String| token.parse().is_ok_and(|token: Token| token == read);
            assert!(tokens.iter().any(is_same), "a changed token passed the checksum: {changed}");
        } else {
            others.push((changed, read));
        }
    }
    assert!(others.len() > 100, "{} with a checksum that fits are tokens", others.len());
    for (changed, read) in &others {
        let again = read.to_string().parse::<Token>().unwrap();
        let plain = Token { unknown: vec![], ..read.clone() };
        assert_eq!(again, Token { made_by: again.made_by.clone(), ..plain }, "{changed}");
    }
    let step = others.len() / RUN.min(others.len());
    for (changed, read) in others.iter().step_by(step) {
        let made = catch_unwind(AssertUnwindSafe(|| as_it_says(changed, read)));
        assert!(made.is_ok(), "it panics: {changed}");
    }
}

/// Checks that a search rejects the token, or makes exactly the run that it describes and warns if the trace differs.
fn as_it_says(changed: &str, read: &Token) {
    let search = match search_of(changed) {
        Ok(search) => search,
        Err(error) => {
            let other = read.test != "trials::trials::small";
            return assert!(other || read.plan().is_err(), "{error}: {changed}");
        }
    };
    let found = search.run(small);
    let outcome = run(&read.settings(&SimConfig::default()).unwrap());
    assert_eq!(found.failure(), outcome.failure.as_ref(), "{changed}");
    let another = read.trace.is_some_and(|trace| trace != outcome.trace);
    if let Some(report) = found.report() {
        assert_eq!(report.contains("the token was made from a run"), another, "{changed}");
    }
}
