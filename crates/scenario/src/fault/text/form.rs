//! [`Form`]: the text of one field of a fault, for both parsing and printing.

use std::fmt;
use std::ops::RangeInclusive;
use std::str::FromStr;
use std::time::Duration;

use super::lex::{name, quoted};
use super::{ParseError, Tokens, duration};
use crate::fault::{Between, FaultKind, OldPrimary, Rival, Rollout};
use tumult_base::{Bandwidth, Bytes, Latent, NameFailure, Part, Probability, Signal, Zone, nanos, parse_size};

/// The text of a field of type `T`.
pub(crate) struct Form<T> {
    lead: Lead,
    /// The expected input, for error messages. `parse` receives it.
    expected: &'static str,
    parse: Parse<T>,
    print: fn(&T) -> String,
}

type Parse<T> = fn(&mut Tokens, &str) -> Result<T, ParseError>;

/// The text before a field.
enum Lead {
    /// No text, because the field may be absent.
    Nothing,
    Space,
    /// A keyword, and a description of the field for the error if the keyword is missing.
    Keyword(&'static str, &'static str),
    Mark(&'static str),
    Hash,
}

impl<T> Form<T> {
    const fn new(expected: &'static str, parse: Parse<T>, print: fn(&T) -> String) -> Self {
        Self { lead: Lead::Space, expected, parse, print }
    }

    /// Puts `keyword` before the field. If it is missing, the error asks for the keyword and `then`.
    pub(crate) const fn after(self, keyword: &'static str, then: &'static str) -> Self {
        Self { lead: Lead::Keyword(keyword, then), ..self }
    }

    /// Puts a mark such as `->` before the field.
    pub(crate) const fn after_mark(self, mark: &'static str) -> Self {
        Self { lead: Lead::Mark(mark), ..self }
    }

    /// Puts `#` directly before the field.
    pub(crate) const fn after_hash(self) -> Self {
        Self { lead: Lead::Hash, ..self }
    }

    pub(crate) fn parse(&self, tokens: &mut Tokens) -> Result<T, ParseError> {
        match self.lead {
            Lead::Nothing | Lead::Space => {}
            Lead::Keyword(keyword, then) => tokens.keyword(keyword, then)?,
            Lead::Mark(mark) => tokens.mark(mark)?,
            Lead::Hash => tokens.mark("#")?,
        }
        (self.parse)(tokens, self.expected)
    }

    pub(crate) fn print(&self, value: &T, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = (self.print)(value);
        match self.lead {
            Lead::Nothing => f.write_str(&text),
            Lead::Space => write!(f, " {text}"),
            Lead::Keyword(lead, _) | Lead::Mark(lead) => write!(f, " {lead} {text}"),
            Lead::Hash => write!(f, " #{text}"),
        }
    }
}

/// The form `n1`.
pub(crate) const PROCESS: Form<String> = Form::new("", |t, _| t.process(), |p| name(p));
/// The form `{n1,n2}`.
pub(crate) const GROUP: Form<Vec<String>> = Form::new("", |t, _| group(t), |g| print_group(g));
/// The form `{n1} | {n2,n3}`.
pub(crate) const GROUPS: Form<Vec<Vec<String>>> =
    Form::new("", |t, _| groups(t), |all| all.iter().map(|g| print_group(g)).collect::<Vec<_>>().join(" | "));
/// The form `{1-8,12}`.
pub(crate) const RANGES: Form<Vec<RangeInclusive<u32>>> = Form::new(
    "a number or a range, such as 1-8",
    |t, expected| list(t, |t| t.word(expected, range)),
    |ranges| print_ranges(ranges),
);
pub(crate) const LINKS: Form<Between> =
    Form::new("two processes, as in `a <-> b`, or `everyone`", links, Between::to_string);
pub(crate) const NAME: Form<String> = Form::new("a name that the simulation declares", Tokens::name, |n| name(n));
pub(crate) const RULE: Form<String> = Form::new("the name of a rule", Tokens::name, |rule| name(rule));
pub(crate) const PROBABILITY: Form<Probability> =
    Form::new("a probability, such as 0.01", |t, e| t.word(e, probability), Probability::to_string);
pub(crate) const SIZE: Form<Bytes> =
    Form::new("a size, such as 4096B", |t, e| t.word(e, parse_size), |size| format!("{}B", size.0));
pub(crate) const BANDWIDTH: Form<Bandwidth> =
    Form::new("a bandwidth, such as 10KiB/s", |t, e| t.word(e, bandwidth), Bandwidth::to_string);
pub(crate) const OFFSET: Form<i64> =
    Form::new("an offset, such as -800ms", |t, e| t.word(e, duration::parse_signed), |ns| duration::print_signed(*ns));
pub(crate) const RATE: Form<i64> =
    Form::new("a rate, such as +200ppm", |t, e| t.word(e, ppm), |ppm| format!("{ppm:+}ppm"));
pub(crate) const SIGNAL: Form<Signal> =
    Form::new("a signal, such as SIGTERM", |t, e| t.word(e, signal), Signal::to_string);
pub(crate) const NAME_FAILURE: Form<NameFailure> =
    Form::new("a failure, such as `timeout`", |t, e| t.word(e, name_failure), NameFailure::to_string);
/// The form `under /wal part 1+2/5 by 4096B`. Both halves are optional.
pub(crate) const ZONE: Form<Zone> =
    Form { lead: Lead::Nothing, expected: "", parse: |t, _| zone(t), print: print_zone };
/// The form `named checkpointer`, which is absent for an empty name.
pub(crate) const CHILD: Form<String> = Form {
    lead: Lead::Nothing,
    expected: "a part of the child's command line",
    parse: |t, expected| if t.accept_word("named") { t.name(expected) } else { Ok(String::new()) },
    print: |part| if part.is_empty() { String::new() } else { format!(" named {}", name(part)) },
};
pub(crate) const RIVAL: Form<Rival> =
    Form::new("a rival: `copy`, `background`, `instance`, or `request` and its words", rival, print_rival);
/// The form `at-commit`, which is absent for `false`.
pub(crate) const AT_COMMIT: Form<bool> = Form {
    lead: Lead::Nothing,
    expected: "",
    parse: |t, _| Ok(t.accept_word("at-commit")),
    print: |is_set| if *is_set { " at-commit".into() } else { String::new() },
};
/// The form `and-back`, which is absent for [`Rollout::Forward`].
pub(crate) const ROLLOUT: Form<Rollout> = Form {
    lead: Lead::Nothing,
    expected: "",
    parse: |t, _| {
        Ok(Rollout::WORDS.into_iter().find(|(_, word)| t.accept_word(word)).map_or(Rollout::Forward, |(own, _)| own))
    },
    print: |rollout| {
        Rollout::WORDS.iter().find(|(own, _)| own == rollout).map_or_default(|(_, word)| format!(" {word}"))
    },
};
pub(crate) const OLD_PRIMARY: Form<OldPrimary> = Form::new(
    "the state of the old primary: `refuses`, `silent`, `read-only` or `keeps-name`",
    |t, expected| t.word(expected, old_primary),
    |fate| OldPrimary::WORDS[*fate as usize].1.into(),
);
/// The form of a field without text, because the verb determines its value.
pub(crate) const LATENT: Form<Latent> = Form {
    lead: Lead::Nothing,
    expected: "",
    parse: |t, _| Ok(t.kind.and_then(FaultKind::latent).expect("the verb is that of a latent disk fault")),
    print: |_| String::new(),
};

/// Returns the form of a duration. Error messages ask for `expected`.
pub(crate) const fn span(expected: &'static str) -> Form<Duration> {
    Form::new(expected, Tokens::span, |d| duration::print(nanos(*d)))
}

/// Returns the form of a whole number.
pub(crate) const fn number<N: FromStr + ToString>() -> Form<N> {
    Form::new("a number, such as 64", |t, e| t.word(e, whole_number), N::to_string)
}

fn links(t: &mut Tokens, expected: &str) -> Result<Between, ParseError> {
    if t.accept_word("everyone") {
        return Ok(Between::Everyone);
    }
    let a = t.name(expected)?;
    t.mark("<->")?;
    Ok(Between::Two(a, t.process()?))
}

fn rival(t: &mut Tokens, expected: &str) -> Result<Rival, ParseError> {
    if t.accept_word("request") {
        let words = t.name("the words of a request, such as \"POST /orders\"")?;
        return Ok(Rival::Request(words, if t.accept_mark("#") { number().parse(t)? } else { 1 }));
    }
    t.word(expected, |word| {
        let known = [Rival::Copy, Rival::Background, Rival::Instance].into_iter().find(|it| print_rival(it) == word);
        known.ok_or_else(|| "unknown rival: expected `copy`, `background`, `instance` or `request`".into())
    })
}

fn print_rival(rival: &Rival) -> String {
    match rival {
        Rival::Copy => "copy".into(),
        Rival::Request(words, nth) => format!("request {} #{nth}", quoted(words)),
        Rival::Background => "background".into(),
        Rival::Instance => "instance".into(),
    }
}

fn groups(t: &mut Tokens) -> Result<Vec<Vec<String>>, ParseError> {
    let mut groups = vec![group(t)?];
    while t.accept_mark("|") {
        groups.push(group(t)?);
    }
    Ok(groups)
}

fn group(t: &mut Tokens) -> Result<Vec<String>, ParseError> {
    list(t, Tokens::process)
}

/// Parses items between braces, separated by commas.
fn list<T>(t: &mut Tokens, item: impl Fn(&mut Tokens) -> Result<T, ParseError>) -> Result<Vec<T>, ParseError> {
    t.mark("{")?;
    let mut items = vec![];
    while !t.accept_mark("}") {
        if !items.is_empty() {
            t.mark(",")?;
        }
        items.push(item(t)?);
    }
    Ok(items)
}

fn range(word: &str) -> Result<RangeInclusive<u32>, String> {
    let (first, last) = word.split_once('-').unwrap_or((word, word));
    Ok(whole_number(first)?..=whole_number(last)?)
}

fn print_ranges(ranges: &[RangeInclusive<u32>]) -> String {
    let print = |range: &RangeInclusive<u32>| match (range.start(), range.end()) {
        (first, last) if first == last => first.to_string(),
        (first, last) => format!("{first}-{last}"),
    };
    format!("{{{}}}", ranges.iter().map(print).collect::<Vec<_>>().join(","))
}

fn print_group(processes: &[String]) -> String {
    let names: Vec<String> = processes.iter().map(|p| name(p)).collect();
    format!("{{{}}}", names.join(","))
}

fn zone(t: &mut Tokens) -> Result<Zone, ParseError> {
    let under = if t.accept_word("under") { Some(t.name("a path, such as /wal")?) } else { None };
    let part = if t.accept_word("part") { Some(part(t)?) } else { None };
    Ok(Zone { under, part })
}

fn print_zone(zone: &Zone) -> String {
    let under = zone.under.as_ref().map(|under| format!(" under {}", name(under)));
    under.into_iter().chain(zone.part.map(|part| format!(" part {part}"))).collect()
}

fn part(t: &mut Tokens) -> Result<Part, ParseError> {
    let blocks = |word: &str| {
        let numbers = word.split_once('+').and_then(|(first, rest)| {
            let (count, of) = rest.split_once('/')?;
            Some((first.parse().ok()?, count.parse().ok()?, of.parse().ok()?))
        });
        numbers.ok_or_else(|| "invalid part: expected FIRST+COUNT/OF, such as 1+2/5".to_owned())
    };
    let (first, count, of) = t.word("a part of the blocks, such as 1+2/5", blocks)?;
    Ok(Part { first, count, of, block: SIZE.after("by", "a size").parse(t)? })
}

fn whole_number<N: FromStr>(word: &str) -> Result<N, String> {
    word.parse().map_err(|_| "invalid or too large: expected a number such as 64".into())
}

fn probability(word: &str) -> Result<Probability, String> {
    let p = word.parse().map_err(|_| "invalid probability: expected a number within 0..=1, such as 0.01 for 1 %")?;
    Probability::new(p).map_err(|_| "invalid probability: expected a number within 0..=1 (1 % is 0.01)".into())
}

fn name_failure(word: &str) -> Result<NameFailure, String> {
    let words = NameFailure::ALL.map(NameFailure::word).join(", ");
    let failure = NameFailure::ALL.into_iter().find(|f| f.word() == word);
    failure.ok_or_else(|| format!("unknown failure: expected one of {words}"))
}

fn old_primary(word: &str) -> Result<OldPrimary, String> {
    let found = OldPrimary::WORDS.into_iter().find(|(_, own)| *own == word);
    found
        .map(|(fate, _)| fate)
        .ok_or_else(|| "unknown state: expected `refuses`, `silent`, `read-only` or `keeps-name`".into())
}

fn signal(word: &str) -> Result<Signal, String> {
    let found = Signal::ALL.into_iter().find(|s| s.name() == word);
    found.ok_or_else(|| format!("unknown signal: expected one of {}", Signal::ALL.map(Signal::name).join(", ")))
}

fn ppm(word: &str) -> Result<i64, String> {
    let digits = word.strip_suffix("ppm").and_then(|digits| digits.parse().ok());
    digits.ok_or_else(|| "invalid rate: expected parts per million, such as +200ppm".into())
}

fn bandwidth(word: &str) -> Result<Bandwidth, String> {
    let size = word.strip_suffix("/s").ok_or("invalid bandwidth: expected a size and `/s`, such as 10KiB/s")?;
    parse_size(size).map(|size| Bandwidth::bytes_per_second(size.0))
}
