//! Tests of the text of tokens.

use super::*;
use tumult_base::{Drawn, MessageName, Time};
use tumult_kernel::trace::TraceHashInternals as _;

fn token() -> Token {
    Token::new("kv::kv::tests::linearizable", Seed(0x5eed_1f3a), Schedule::default())
}

fn message(text: &str) -> String {
    let error = text.parse::<Token>().unwrap_err();
    assert!(error.is_token());
    error.to_string()
}

/// Encodes a body as a token with a valid checksum.
fn seal(body: &[u8]) -> String {
    let mut all = vec![];
    put_bytes(&mut all, body);
    let sum = crc32fast::hash(&all);
    all.extend(sum.to_le_bytes());
    format!("{PREFIX}{}", URL_SAFE_NO_PAD.encode(&all))
}

#[test]
fn token_round_trips_through_text() {
    let full = Token {
        plan: Some(b"a plan".to_vec()),
        schedule: Schedule::Pct(3),
        choices: Choices {
            messages: Some(vec![MessageName { from: "a".into(), to: "b c".into(), number: u64::MAX }]),
            latency: Drawn::Within(Time::ZERO, Time::from_nanos(9)),
            absent: vec!["z".into()],
            ..Choices::default()
        },
        trace: Some(TraceHash::from_bits(7)),
        files: FileHashes::from_bytes(&[1, 2, 3, 4, 5, 6, 7, 8]).unwrap(),
        is_unexplained: true,
        disk: Some(DiskModel::Ext4),
        realism: Some(tumult_kernel::Realism::Typical),
        keeps_start_up: true,
        site: Some(FaultSite { part: "a b".into(), work: "c: d".into(), follows_rewrite: true }),
        only_flow: Some("a user".into()),
        ..token()
    };
    for t in [token(), full] {
        assert_eq!(t.to_string().parse::<Token>().unwrap(), t);
    }
    let text = token().to_string();
    assert!(text.len() < 80, "{text}");
    assert!(text[4..].bytes().all(|b| b.is_ascii_alphanumeric() || b"-_".contains(&b)), "{text}");
}

#[test]
fn token_format_is_stable() {
    // A change here makes tokens in bug reports unreadable.
    let text = Token { made_by: "0.1.0".into(), ..token() }.to_string();
    assert_eq!(text, "tm1:KgUwLjEuMBtrdjo6a3Y6OnRlc3RzOjpsaW5lYXJpemFibGU6H-1eAAAAAKqtjlA");
}

#[test]
fn token_with_a_changed_character_is_rejected() {
    let text = token().to_string();
    for at in 0..text.len() {
        for new in ['A', 'b', '7', '_', '!'] {
            let mut changed = text.clone();
            changed.replace_range(at..=at, &new.to_string());
            if changed != text {
                message(&changed);
            }
        }
    }
    let at = text.len() / 2;
    let old = text.as_bytes()[at];
    let mut flipped = text.clone();
    flipped.replace_range(at..=at, if old == b'A' { "B" } else { "A" });
    assert_eq!(
        message(&flipped),
        "failed to replay: the token is damaged: its checksum does not match: a character was changed or added; \
         copy the whole token from the REPLAY line of the report"
    );
    assert!(message(&text.replace(':', "+")).contains("is not a token"));
    assert!(message(&format!("{}+", &text[..20])).contains("character 21 is `+`, which is not allowed"));
}

#[test]
fn copied_token_is_found_in_its_surroundings() {
    let text = Token { plan: Some(b"f1 at 1s kill a, and a long text after it".to_vec()), ..token() }.to_string();
    let (start, end) = text.split_at(40);
    for copied in [
        format!(" {text}\r\n"),
        format!(" REPLAY  TUMULT_REPLAY={text} cargo test -p kv -- --exact tests::linearizable"),
        format!("cargo tumult pin {text}          (writes it to tumult-regressions/)"),
        format!("{start}\n{end}"),
        format!("TUMULT_REPLAY={start} {end} cargo test"),
        format!("`{text}`,"),
        format!("“{text}”"),
        format!("<{text}>."),
        format!("\u{200b}{text}\u{200b}"),
        format!("{text} # lost a key"),
    ] {
        assert_eq!(copied.parse::<Token>().map(|t| t.to_string()), Ok(text.clone()), "{copied}");
    }
    assert!(message(&format!("TUMULT_REPLAY={start} cargo test")).contains("cut off"));
    assert!(message(&format!("{start}…")).contains("cut off"));
}

#[test]
fn truncated_token_is_reported_as_cut_off() {
    let text = token().to_string();
    for end in 5..text.len() {
        let message = message(&text[..end]);
        assert!(message.contains("cut off"), "{end}: {message}");
    }
    let half = message(&text[..36]);
    assert!(half.contains("it is cut off: about 30 characters are missing"), "{half}");
    assert!(message("tm1:").contains("cut off at its beginning"));
    // Its length field has the largest value.
    assert!(message("tm1:__________9_").contains("characters are missing"));
    // Their length field is 0, and they are too short for a checksum.
    for short in ["tm1:AA", "tm1:AAE", "tm1:AAEC", "tm1:AAAAAA"] {
        message(short);
    }
    assert!(message(&format!("{text}AAAA")).contains("changed or added"));
}

#[test]
fn error_distinguishes_other_formats_from_invalid_tokens() {
    assert_eq!(
        message("tm2:AAEC"),
        format!(
            "failed to replay: the token has format 2, but tumult {VERSION} reads only format 1 (`tm1:…`); use the \
             version of tumult that made it"
        )
    );
    assert_eq!(
        message("0x5eed"),
        "failed to replay: `0x5eed` is not a token: tokens begin with `tm1:`; copy it from the REPLAY line of a \
         report"
    );
    assert!(message("").contains("is not a token"));
    let other = Token { made_by: "9.0.0".into(), ..token() }.to_string().parse::<Token>().unwrap();
    assert!(other.warnings()[0].contains("made by tumult 9.0.0, but this is "), "{:?}", other.warnings());
    assert_eq!(token().warnings(), [""; 0]);
}

#[test]
fn token_of_another_test_is_rejected() {
    assert_eq!(
        token().for_test("kv::kv::tests::durable").unwrap_err().to_string(),
        "failed to replay: the token belongs to the test kv::kv::tests::linearizable, not to \
         kv::kv::tests::durable; add `linearizable` to the command to run only that test, or unset TUMULT_REPLAY"
    );
    assert!(token().for_test("kv::kv::tests::linearizable").is_ok());
}

#[test]
fn unknown_sections_are_skipped_with_a_warning() {
    let mut body = vec![];
    put_bytes(&mut body, VERSION.as_bytes());
    put_bytes(&mut body, b"a::b");
    body.extend(7u64.to_le_bytes());
    put_varint(&mut body, 200);
    put_bytes(&mut body, b"what is to come");
    put_varint(&mut body, SCHEDULE);
    put_bytes(&mut body, b"fifo");
    let token: Token = seal(&body).parse().unwrap();
    assert_eq!((token.seed, token.schedule, &*token.unknown), (Seed(7), Schedule::Fifo, &[200][..]));
    assert_eq!(token.warnings(), ["skipped section 200 of the token, which requires a later version of tumult"]);
}

#[test]
fn token_with_inconsistent_contents_is_rejected() {
    for body in [&[][..], &[200, 1], &[0, 0, 1, 2, 3], &[0, 0, 1, 2, 3, 4, 5, 6, 7, 8, 2, 9, 1]] {
        assert!(message(&seal(body)).contains("its contents are not"), "{body:?}");
    }
    let mut body = vec![0, 0, 1, 2, 3, 4, 5, 6, 7, 8, SCHEDULE as u8];
    put_bytes(&mut body, b"lifo");
    assert!(message(&seal(&body)).contains("`lifo`"));
}
