//! Parses plans. Every error names the line, the token, and the expected input.

use std::str::FromStr;
use std::time::Duration;

use super::duration;
use super::lex::{Token, lex};
use crate::fault::{Condition, FaultKind, Plan, PlannedFault, What, When};
use crate::requests::Pattern;
use tumult_base::{Error, Kind, Time};

impl FromStr for Plan {
    type Err = Error;

    fn from_str(text: &str) -> Result<Self, Error> {
        let mut plan = Self::default();
        for (number, line) in (1..).zip(text.lines()) {
            let line = line.trim();
            if line.is_empty() || line.starts_with('#') {
                continue;
            }
            let wrong = |(token, why): ParseError| {
                Error::new(Kind::Plan, format!("parse the plan, line {number}, `{token}`: {why}"))
            };
            let fault = fault(line).map_err(wrong)?;
            plan.insert(fault).map_err(wrong)?;
        }
        Ok(plan)
    }
}

impl FromStr for PlannedFault {
    type Err = Error;

    /// Parses one line of a plan.
    fn from_str(line: &str) -> Result<Self, Error> {
        fault(line.trim()).map_err(|(token, why)| {
            Error::new(Kind::Plan, format!("parse the fault `{}`, at `{token}`: {why}", line.trim()))
        })
    }
}

/// The wrong token, and why it is wrong.
pub(crate) type ParseError = (String, String);

/// The tokens of one line, and the position of the parser in them.
pub(crate) struct Tokens {
    all: Vec<Token>,
    at: usize,
    /// The kind of the fault, once its verb is parsed.
    pub(super) kind: Option<FaultKind>,
}

fn fault(line: &str) -> Result<PlannedFault, ParseError> {
    let all = lex(line).map_err(|(token, why)| (token, why.to_owned()))?;
    let mut t = Tokens { all, at: 0, kind: None };
    let id = t.name("a fault ID, such as f1")?;
    let when = t.when()?;
    let what = t.what()?;
    let lasts = if t.accept_word("for") { Some(t.span("a duration, such as 2s")?) } else { None };
    if let Some(extra) = t.peek() {
        let hint = "expected the end of the line, or `for` and a duration";
        return Err((extra.shown(), hint.into()));
    }
    let fault = PlannedFault { id, when, what, lasts };
    match fault.flaw() {
        None => Ok(fault),
        Some(flaw) => Err((line.to_owned(), flaw.to_owned())),
    }
}

/// Returns the pattern that has exactly this text form. Its quotes tell it from the name of a point.
pub(crate) fn parse_pattern(text: &str) -> Option<Pattern> {
    let all = text.contains('"').then(|| lex(text))?.ok()?;
    Tokens { all, at: 0, kind: None }.pattern(&mut None).ok().filter(|it| it.to_string() == text)
}

impl Tokens {
    fn peek(&self) -> Option<&Token> {
        self.all.get(self.at)
    }

    /// Returns the next token. At the end of the line, the error says what was `expected`.
    fn next(&mut self, expected: &str) -> Result<Token, ParseError> {
        let token = self.peek().cloned().ok_or_else(|| ("end of line".into(), format!("expected {expected}")))?;
        self.at += 1;
        Ok(token)
    }

    pub(super) fn accept_word(&mut self, word: &str) -> bool {
        let is = matches!(self.peek(), Some(Token::Word(w)) if w == word);
        self.at += usize::from(is);
        is
    }

    pub(super) fn accept_mark(&mut self, mark: &str) -> bool {
        let is = matches!(self.peek(), Some(Token::Mark(m)) if *m == mark);
        self.at += usize::from(is);
        is
    }

    pub(super) fn mark(&mut self, mark: &str) -> Result<(), ParseError> {
        if self.accept_mark(mark) {
            return Ok(());
        }
        let expected = format!("`{mark}`");
        let token = self.next(&expected)?;
        Err((token.shown(), format!("expected {expected}")))
    }

    pub(super) fn name(&mut self, expected: &str) -> Result<String, ParseError> {
        match self.next(expected)? {
            Token::Word(name) | Token::Quoted(name) => Ok(name),
            mark @ Token::Mark(_) => Err((mark.shown(), format!("expected {expected}"))),
        }
    }

    /// Parses the next word with `make`. The error contains the word.
    pub(super) fn word<T>(&mut self, expected: &str, make: fn(&str) -> Result<T, String>) -> Result<T, ParseError> {
        let word = self.bare_word(expected)?;
        make(&word).map_err(|why| (word, why))
    }

    fn bare_word(&mut self, expected: &str) -> Result<String, ParseError> {
        match self.next(expected)? {
            Token::Word(word) => Ok(word),
            other => Err((other.shown(), format!("expected {expected}"))),
        }
    }

    pub(super) fn span(&mut self, expected: &str) -> Result<Duration, ParseError> {
        self.word(expected, |w| duration::parse(w).map(Duration::from_nanos))
    }

    pub(super) fn process(&mut self) -> Result<String, ParseError> {
        self.name("the name of a process")
    }

    fn when(&mut self) -> Result<When, ParseError> {
        const EXPECTED: &str = "`at` and a time, or `on` and a condition";
        let token = self.next(EXPECTED)?;
        match &token {
            Token::Word(w) if w == "at" => Ok(When::At(Time::ZERO + self.span("a time, such as 1.5s")?)),
            Token::Word(w) if w == "on" => self.condition().map(When::On),
            other => Err((other.shown(), format!("expected {EXPECTED}"))),
        }
    }

    /// Parses a request or a reply. Its clauses can have any order, also that of the sender.
    fn pattern(&mut self, by: &mut Option<String>) -> Result<Pattern, ParseError> {
        const EXPECTED: &str = "`point` and the name of a point, or `request` or `reply` and the text to match";
        const WORDS: &str = "words in double quotes, such as \"COMMIT\"";
        let reply = self.accept_word("reply").then(String::new);
        if reply.is_none() && !self.accept_word("request") {
            return Err((self.next(EXPECTED)?.shown(), format!("expected {EXPECTED}")));
        }
        let mut pattern = Pattern { request: self.quoted(WORDS)?, reply, ..Pattern::default() };
        loop {
            if self.accept_word("with") {
                let why = "a request has no reply yet; write `on reply`";
                *pattern.reply.as_mut().ok_or_else(|| ("with".into(), why.into()))? = self.quoted(WORDS)?;
            } else if self.accept_word("after") {
                pattern.after = Some(self.quoted(WORDS)?);
            } else if self.accept_word("to") {
                pattern.to = Some(self.process()?);
            } else if self.accept_word("during") {
                self.keyword("startup", "the rest of the fault")?;
                pattern.is_of_startup = true;
            } else if self.accept_word("plus") {
                pattern.delay = Some(self.span("a duration, such as 50ms")?);
            } else if self.accept_word("by") {
                *by = Some(self.process()?);
            } else {
                return Ok(pattern);
            }
        }
    }

    fn quoted(&mut self, expected: &str) -> Result<String, ParseError> {
        match self.next(expected)? {
            Token::Quoted(text) => Ok(text),
            other => Err((other.shown(), format!("expected {expected}"))),
        }
    }

    fn condition(&mut self) -> Result<Condition<String>, ParseError> {
        let mut by = None;
        let point = if self.accept_word("point") {
            self.name("the name of a point")?
        } else {
            self.pattern(&mut by)?.to_string()
        };
        if self.accept_word("by") {
            by = Some(self.process()?);
        }
        let nth = if self.accept_mark("#") {
            self.word("the number of the occurrence, such as #1", |w| {
                w.parse().map_err(|_| "invalid number: expected the number of the occurrence, such as #1".to_owned())
            })?
        } else {
            1
        };
        Ok(Condition { point, by, nth })
    }

    /// Consumes the keyword `word`. The error also mentions `then`, which must follow it.
    pub(super) fn keyword(&mut self, word: &str, then: &str) -> Result<(), ParseError> {
        if self.accept_word(word) {
            return Ok(());
        }
        let expected = format!("`{word}` and {then}");
        Err((self.next(&expected)?.shown(), format!("expected {expected}")))
    }

    fn what(&mut self) -> Result<What, ParseError> {
        let kind = self.word("a fault, such as `kill`", |verb| {
            FaultKind::of_verb(verb).ok_or_else(|| {
                let verbs: Vec<&str> = FaultKind::ALL.iter().map(|k| k.verb()).collect();
                format!("unknown fault: expected one of {}", verbs.join(", "))
            })
        })?;
        self.kind = Some(kind);
        kind.parse_fields(self)
    }
}
