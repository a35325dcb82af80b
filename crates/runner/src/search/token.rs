//! The replay token: identifies one run in a text that can be pasted into a shell.
//!
//! A token is `tm1:` and the base64url encoding of these parts:
//!
//! | part | encoding |
//! |---|---|
//! | length of everything after it except the checksum | varint |
//! | version of tumult that made it | varint length, text |
//! | `package::test` | varint length, text |
//! | seed | 8 bytes, little-endian |
//! | sections, until the end | varint tag, varint length, bytes |
//! | CRC-32 of everything before | 4 bytes, little-endian |
//!
//! A later version may add sections. A version that does not know a section's tag skips the section and warns. A change
//! to the meaning of the other parts requires a new prefix.

use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use tumult_base::{Choices, Error, Kind, Seed};
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::TraceHash;
use tumult_scenario::fault::{Plan, Style};
use tumult_scenario::sim::{SearchOptions, SimConfig};

const PREFIX: &str = "tm1:";
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Tags of the sections.
const PLAN: u64 = 1;
const SCHEDULE: u64 = 2;
// Tag 3 was reserved for the workload, which is now part of the choices, and was never written.
const CHOICES: u64 = 4;
const TRACE: u64 = 5;
const RATE: u64 = 6;

/// Maximum number of words into which a copied token may be broken.
const WORDS: usize = 64;

/// Identifies one run, to replay it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Token {
    /// `package::crate::module::test`.
    pub(crate) test: String,
    pub(crate) seed: Seed,
    /// The fault plan, if it does not follow from the seed.
    pub(crate) plan: Option<Vec<u8>>,
    /// The factor by which drawn faults are more frequent than in their profile. Without it, they occur exactly as drawn,
    /// as in the versions that wrote no rate.
    pub(crate) rate: Option<u8>,
    pub(crate) schedule: Schedule,
    /// Other decisions that do not follow from the seed.
    pub(crate) choices: Choices,
    /// The trace hash of the run from which the token was made.
    pub(crate) trace: Option<TraceHash>,
    /// The version of tumult that made the token.
    pub(crate) made_by: String,
    /// Tags of sections that this version does not know.
    pub(crate) unknown: Vec<u64>,
}

impl Token {
    pub(crate) fn new(test: &str, seed: Seed, schedule: Schedule) -> Self {
        Self {
            test: test.to_owned(),
            seed,
            plan: None,
            rate: None,
            schedule,
            choices: Choices::default(),
            trace: None,
            made_by: VERSION.to_owned(),
            unknown: vec![],
        }
    }

    /// Parses the token's own fault plan, if it has one.
    ///
    /// # Errors
    /// Returns an error if the plan is invalid.
    pub(crate) fn plan(&self) -> Result<Option<Plan>, Error> {
        self.plan.as_ref().map(|text| String::from_utf8_lossy(text).parse()).transpose()
    }

    /// Creates the token of the run with these settings.
    pub(crate) fn of(test: &str, config: &SimConfig) -> Self {
        let plan = config.plan.as_ref().map(|plan| plan.to_string().into_bytes());
        let rate = match config.search.style {
            Style::Dense(times) if plan.is_none() => u8::try_from(times).ok(),
            Style::AsIs if plan.is_none() => Some(1),
            _ => None,
        };
        Self { plan, rate, choices: config.choices.clone(), ..Self::new(test, config.seed, config.schedule) }
    }

    /// Returns whether both tokens identify the same run, regardless of the version that made them and of the trace.
    pub(crate) fn is_same_run(&self, other: &Self) -> bool {
        let run = |t: &Self| (t.test.clone(), t.seed, t.plan.clone(), t.rate, t.schedule, t.choices.clone());
        run(self) == run(other)
    }

    /// Returns the settings of the token's run, based on `config`, the settings of the search.
    ///
    /// # Errors
    /// Returns an error if the token's plan is invalid.
    pub(crate) fn settings(&self, config: &SimConfig) -> Result<SimConfig, Error> {
        let (seed, schedule, choices) = (self.seed, self.schedule, self.choices.clone());
        let style = match self.rate {
            None if self.plan.is_none() => Style::Exact,
            None | Some(1) => Style::AsIs,
            Some(times) => Style::Dense(times.into()),
        };
        let search = SearchOptions { style, ..config.search.clone() };
        Ok(SimConfig { seed, schedule, plan: self.plan()?, choices, search, ..config.clone() })
    }

    /// Returns the token if it belongs to this test, and an error otherwise.
    pub(crate) fn for_test(self, test: &str) -> Result<Self, Error> {
        if self.test == test {
            return Ok(self);
        }
        let name = self.test.rsplit_once("::").map_or(self.test.as_str(), |(_, name)| name);
        Err(refused(&format!(
            "the token belongs to the test {}, not to {test}; add `{name}` to the command to run only that test, or \
             unset TUMULT_REPLAY",
            self.test
        )))
    }

    /// Returns warnings that the replayed run may differ from the run from which the token was made.
    pub(crate) fn warnings(&self) -> Vec<String> {
        let mut warnings = vec![];
        if self.made_by != VERSION {
            warnings.push(format!(
                "the token was made by tumult {}, but this is {VERSION}: the run may differ",
                self.made_by
            ));
        }
        let name = |tag: &u64| format!("skipped section {tag} of the token, which requires a later version of tumult");
        warnings.extend(self.unknown.iter().map(name));
        warnings
    }
}

impl fmt::Display for Token {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let mut body = vec![];
        put_bytes(&mut body, self.made_by.as_bytes());
        put_bytes(&mut body, self.test.as_bytes());
        body.extend(self.seed.0.to_le_bytes());
        let schedule = (self.schedule != Schedule::default()).then(|| self.schedule.to_string().into_bytes());
        let choices =
            (!self.choices.is_default()).then(|| postcard::to_allocvec(&self.choices).expect("it is serializable"));
        let trace = self.trace.map(|trace| trace.bits().to_le_bytes().to_vec());
        let (plan, rate) = (self.plan.clone(), self.rate.map(|times| vec![times]));
        for (tag, section) in [(PLAN, plan), (SCHEDULE, schedule), (CHOICES, choices), (TRACE, trace), (RATE, rate)] {
            if let Some(bytes) = section {
                put_varint(&mut body, tag);
                put_bytes(&mut body, &bytes);
            }
        }
        let mut all = vec![];
        put_bytes(&mut all, &body);
        let sum = crc32fast::hash(&all);
        all.extend(sum.to_le_bytes());
        write!(f, "{PREFIX}{}", URL_SAFE_NO_PAD.encode(&all))
    }
}

impl FromStr for Token {
    type Err = Error;

    /// Parses a token. People copy it with the rest of its line, or with the line breaks of a terminal or an e-mail, so
    /// the text may begin before the token, and the token may be broken into words.
    fn from_str(text: &str) -> Result<Self, Error> {
        let Some(at) = text.find(PREFIX) else { return Err(other_version(text.trim())) };
        // Quotation marks, brackets and the end of a sentence. The others are characters of similar encodings.
        let is_around = |c: char| !c.is_alphanumeric() && !"-_+/=".contains(c);
        let mut joined = String::new();
        let mut first = None;
        for word in text[at + PREFIX.len()..].split_whitespace().take(WORDS) {
            joined += word.trim_end_matches(is_around);
            match Self::decode(&joined) {
                Ok(token) => return Ok(token),
                Err(error) => drop(first.get_or_insert(error)),
            }
        }
        Err(first.unwrap_or_else(|| damaged("it is cut off at its beginning")))
    }
}

impl Token {
    /// Decodes the part of a token after its prefix.
    fn decode(encoded: &str) -> Result<Self, Error> {
        let all = URL_SAFE_NO_PAD.decode(encoded).map_err(|_| {
            // The error of the decoder names a byte, and not always the first wrong one.
            let is_foreign = |(_, c): &(usize, char)| !c.is_ascii_alphanumeric() && !matches!(c, '-' | '_');
            match encoded.chars().enumerate().find(is_foreign) {
                Some((at, c)) => {
                    damaged(&format!("character {} is `{c}`, which is not allowed", PREFIX.len() + at + 1))
                }
                None => damaged("it is cut off, or its last character was changed"),
            }
        })?;
        let mut input = Input(&all);
        let length = input.varint().ok_or_else(|| damaged("it is cut off at its beginning"))?;
        let have = input.0.len().saturating_sub(4);
        if (have as u64) < length {
            let missing = (length - have as u64) * 4 / 3;
            return Err(damaged(&format!("it is cut off: about {missing} characters are missing")));
        }
        let Some((sealed, sum)) = all.split_last_chunk::<4>() else {
            return Err(damaged("it is cut off at its beginning"));
        };
        if crc32fast::hash(sealed).to_le_bytes() != *sum {
            return Err(damaged("its checksum does not match: a character was changed or added"));
        }
        let length = length as usize;
        let end = sealed.len() - have + length;
        parse_body(&sealed[end - length..end])
            .filter(|_| end == sealed.len())
            .ok_or_else(|| damaged("its checksum is valid, but its contents are not"))?
    }
}

/// Parses the part between length and checksum. Returns `None` if it is inconsistent.
fn parse_body(body: &[u8]) -> Option<Result<Token, Error>> {
    let mut input = Input(body);
    let made_by = input.text()?;
    let test = input.text()?;
    let seed = Seed(u64::from_le_bytes(input.take(8)?.try_into().ok()?));
    let mut token = Token { made_by, ..Token::new(&test, seed, Schedule::default()) };
    while !input.0.is_empty() {
        let tag = input.varint()?;
        let bytes = input.bytes()?;
        match tag {
            PLAN => token.plan = Some(bytes.to_vec()),
            SCHEDULE => match std::str::from_utf8(bytes).ok()?.parse() {
                Ok(schedule) => token.schedule = schedule,
                Err(error) => return Some(Err(refused(&error.to_string()))),
            },
            CHOICES => token.choices = postcard::from_bytes(bytes).ok()?,
            TRACE => token.trace = Some(TraceHash::from_bits(u64::from_le_bytes(bytes.try_into().ok()?))),
            RATE => token.rate = Some(u8::from_le_bytes(bytes.try_into().ok()?)),
            unknown => token.unknown.push(unknown),
        }
    }
    Some(Ok(token))
}

fn refused(why: &str) -> Error {
    Error::new(Kind::Token, format!("replay: {why}"))
}

fn damaged(why: &str) -> Error {
    refused(&format!("the token is damaged: {why}; copy the whole token from the REPLAY line of the report"))
}

fn other_version(text: &str) -> Error {
    let version = text.strip_prefix("tm").and_then(|rest| rest.split_once(':')).map(|(digits, _)| digits);
    match version {
        Some(digits) if !digits.is_empty() && digits.bytes().all(|b| b.is_ascii_digit()) => refused(&format!(
            "the token has format {digits}, but tumult {VERSION} reads only format 1 (`{PREFIX}…`); use the version of \
             tumult that made it"
        )),
        _ => {
            let shown: String = text.chars().take(20).collect();
            refused(&format!(
                "`{shown}` is not a token: tokens begin with `{PREFIX}`; copy it from the REPLAY line of a report"
            ))
        }
    }
}

fn put_varint(out: &mut Vec<u8>, mut n: u64) {
    while n >= 0x80 {
        out.push(n as u8 | 0x80);
        n >>= 7;
    }
    out.push(n as u8);
}

fn put_bytes(out: &mut Vec<u8>, bytes: &[u8]) {
    put_varint(out, bytes.len() as u64);
    out.extend_from_slice(bytes);
}

struct Input<'a>(&'a [u8]);

impl<'a> Input<'a> {
    fn take(&mut self, n: usize) -> Option<&'a [u8]> {
        let (head, rest) = self.0.split_at_checked(n)?;
        self.0 = rest;
        Some(head)
    }

    fn varint(&mut self) -> Option<u64> {
        let mut n = 0;
        for shift in (0..63).step_by(7) {
            let byte = self.take(1)?[0];
            n |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Some(n);
            }
        }
        None
    }

    fn bytes(&mut self) -> Option<&'a [u8]> {
        let n = self.varint()?;
        self.take(usize::try_from(n).ok()?)
    }

    fn text(&mut self) -> Option<String> {
        String::from_utf8(self.bytes()?.to_vec()).ok()
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{Drawn, MessageName, Time};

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
}
