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

mod files;
#[cfg(test)]
mod tests;

use std::env::consts::ARCH;
use std::fmt;
use std::str::FromStr;

use base64::Engine as _;
use base64::engine::general_purpose::URL_SAFE_NO_PAD;

use super::pins::Situation;
use tumult_base::{Choices, ChoicesInternals as _, Error, Kind, Redraw, Seed};
use tumult_kernel::disk::DiskModel;
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::{TraceHash, TraceHashInternals as _};
use tumult_scenario::audit::Audit;
use tumult_scenario::fault::{Plan, Style};
use tumult_scenario::sim::{FaultSite, SearchOptions, SimConfig};

pub(crate) use files::FileHashes;
pub(super) use files::checksum;

const PREFIX: &str = "tm1:";
const VERSION: &str = env!("CARGO_PKG_VERSION");

/// Tags of the sections.
const PLAN: u64 = 1;
const SCHEDULE: u64 = 2;
// Tag 3 was reserved for the workload, which is now part of the choices, and was never written.
const CHOICES: u64 = 4;
const TRACE: u64 = 5;
const RATE: u64 = 6;
const FILES: u64 = 7;
/// An empty section, which marks a run that no report has shrunk and explained.
const UNEXPLAINED: u64 = 12;
const REDRAWS: u64 = 20;
const DISK: u64 = 21;
/// An empty section, which marks a run whose choices apply only after its start-up.
const KEEPS_START_UP: u64 = 22;
const SITUATION: u64 = 23;
const REALISM: u64 = 24;
/// An empty section, which marks a run whose plain test must pass despite the faults of a search.
const MUST_PASS: u64 = 25;
const SITE: u64 = 26;
const AUDIT: u64 = 27;
const ARCHITECTURE: u64 = 28;
/// An empty section after that of the site, which marks a crash that follows a rewrite.
const FOLLOWS_REWRITE: u64 = 29;
const ONLY_FLOW: u64 = 30;

/// Stands between the part and the work in the section of the site.
const SEPARATOR: &str = ": ";

/// The architecture of a token without that section.
const USUAL_ARCHITECTURE: &str = "x86_64";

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
    /// The times at which the run leaves the runs that it continues.
    pub(crate) redraws: Vec<Redraw>,
    /// Whether the choices apply only after the start-up.
    pub(crate) keeps_start_up: bool,
    /// The model that has overridden those of all disks.
    pub(crate) disk: Option<DiskModel>,
    /// The realism that has overridden the declared one.
    pub(crate) realism: Option<tumult_kernel::Realism>,
    /// Whether a plain test must pass despite the faults of a search.
    pub(crate) must_pass: bool,
    /// The place of its fault, if the search `auto` has made the run.
    pub(crate) site: Option<FaultSite>,
    /// Set if the run is compared with an undisturbed one.
    pub(crate) audit: Option<Audit>,
    /// The only client that sends its flow.
    pub(crate) only_flow: Option<String>,
    /// The trace hash of the run from which the token was made.
    pub(crate) trace: Option<TraceHash>,
    /// The executables and libraries of that run.
    pub(crate) files: FileHashes,
    /// The logical places of its faults, by which a pin finds them in changed code.
    pub(crate) situation: Option<Situation>,
    /// Whether a report has only mentioned the run, so that its replay must shrink and explain it.
    pub(crate) is_unexplained: bool,
    /// The version of tumult that made the token.
    pub(crate) made_by: String,
    /// The architecture on which it was made.
    pub(crate) architecture: String,
    /// Tags of sections that this version does not know.
    pub(crate) unknown: Vec<u64>,
}

/// The architecture of a token that was made elsewhere. It prints as the reason why unchanged code can have another trace.
#[derive(Clone, Debug)]
pub(crate) struct OtherArchitecture(String);

impl std::fmt::Display for OtherArchitecture {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        write!(f, "it was made on {}, and a run can differ on {ARCH}", self.0)
    }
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
            redraws: vec![],
            keeps_start_up: false,
            disk: None,
            realism: None,
            must_pass: false,
            site: None,
            audit: None,
            only_flow: None,
            trace: None,
            files: FileHashes::default(),
            situation: None,
            is_unexplained: false,
            made_by: VERSION.to_owned(),
            architecture: ARCH.to_owned(),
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
        let (choices, redraws) = (config.choices.clone(), config.search.redraws.clone());
        let SearchOptions { keeps_start_up, disk, realism, must_pass, audit, .. } = config.search;
        Self {
            plan,
            rate,
            choices,
            redraws,
            keeps_start_up,
            disk,
            realism,
            must_pass,
            site: config.search.site.clone(),
            audit,
            only_flow: config.search.only_flow.clone(),
            ..Self::new(test, config.seed, config.schedule)
        }
    }

    /// Returns whether both tokens identify the same run, regardless of the version that made them and of the trace.
    pub(crate) fn is_same_run(&self, other: &Self) -> bool {
        let run = |t: &Self| (t.test.clone(), t.seed, t.plan.clone(), t.rate, t.schedule, t.choices.clone());
        let options = |t: &Self| (t.redraws.clone(), t.keeps_start_up, t.disk, t.realism, t.must_pass, t.audit);
        run(self) == run(other) && options(self) == options(other) && self.only_flow == other.only_flow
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
        let (redraws, keeps_start_up, disk) = (self.redraws.clone(), self.keeps_start_up, self.disk);
        let search = SearchOptions {
            style,
            redraws,
            keeps_start_up,
            disk,
            realism: self.realism,
            must_pass: self.must_pass,
            site: self.site.clone(),
            audit: self.audit,
            only_flow: self.only_flow.clone(),
            ..config.search.clone()
        };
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

    /// Returns its architecture, unless that is the present one.
    pub(crate) fn other_architecture(&self) -> Option<OtherArchitecture> {
        (self.architecture != ARCH).then(|| OtherArchitecture(self.architecture.clone()))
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
            (!self.choices.is_default()).then(|| postcard::to_vec(&self.choices).expect("it is serializable"));
        let trace = self.trace.map(|trace| trace.bits().to_le_bytes().to_vec());
        let (plan, rate) = (self.plan.clone(), self.rate.map(|times| vec![times]));
        let files = self.files.to_bytes();
        let redraws = (!self.redraws.is_empty()).then(|| postcard::to_vec(&self.redraws).expect("it is serializable"));
        for (tag, section) in [
            (PLAN, plan),
            (SCHEDULE, schedule),
            (CHOICES, choices),
            (TRACE, trace),
            (RATE, rate),
            (FILES, files),
            (UNEXPLAINED, self.is_unexplained.then(Vec::new)),
            (REDRAWS, redraws),
            (DISK, self.disk.map(|model| model.to_string().into_bytes())),
            (KEEPS_START_UP, self.keeps_start_up.then(Vec::new)),
            (SITUATION, self.situation.as_ref().map(|it| postcard::to_vec(it).expect("it is serializable"))),
            (REALISM, self.realism.map(|it| it.to_string().into_bytes())),
            (MUST_PASS, self.must_pass.then(Vec::new)),
            (SITE, self.site.as_ref().map(|it| format!("{}{SEPARATOR}{}", it.part, it.work).into_bytes())),
            (FOLLOWS_REWRITE, self.site.as_ref().filter(|it| it.follows_rewrite).map(|_| vec![])),
            (AUDIT, self.audit.map(|it| postcard::to_vec(&it).expect("it is serializable"))),
            (ONLY_FLOW, self.only_flow.clone().map(String::into_bytes)),
            (ARCHITECTURE, (self.architecture != USUAL_ARCHITECTURE).then(|| self.architecture.clone().into_bytes())),
        ] {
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
            let missing = (length - have as u64).saturating_mul(4) / 3;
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
    let mut token =
        Token { made_by, architecture: USUAL_ARCHITECTURE.to_owned(), ..Token::new(&test, seed, Schedule::default()) };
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
            FILES => token.files = FileHashes::from_bytes(bytes)?,
            UNEXPLAINED => token.is_unexplained = true,
            REDRAWS => token.redraws = postcard::from_bytes(bytes).ok()?,
            SITUATION => token.situation = Some(postcard::from_bytes(bytes).ok()?),
            REALISM => token.realism = Some(std::str::from_utf8(bytes).ok()?.parse().ok()?),
            KEEPS_START_UP => token.keeps_start_up = true,
            MUST_PASS => token.must_pass = true,
            SITE => {
                let (part, work) = std::str::from_utf8(bytes).ok()?.split_once(SEPARATOR).unwrap_or_default();
                token.site = Some(FaultSite { part: part.into(), work: work.into(), follows_rewrite: false });
            }
            FOLLOWS_REWRITE => token.site.as_mut()?.follows_rewrite = true,
            AUDIT => token.audit = Some(postcard::from_bytes(bytes).ok()?),
            ONLY_FLOW => token.only_flow = Some(std::str::from_utf8(bytes).ok()?.into()),
            ARCHITECTURE => std::str::from_utf8(bytes).ok()?.clone_into(&mut token.architecture),
            DISK => match std::str::from_utf8(bytes).ok()?.parse() {
                Ok(model) => token.disk = Some(model),
                Err(error) => return Some(Err(refused(&error.to_string()))),
            },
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
