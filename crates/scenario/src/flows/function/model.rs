//! [`Model`]: the steps of a function, as two of its passes show them.
//!
//! A pass that ends early never sends its later reads, although these show what it has left behind. So each word in which the
//! reads of the two passes differ is traced to the number of the pass, or to an earlier request or reply.

use super::call::Call;
use crate::audit::Step;
use crate::requests::http;

/// A shorter word is no token.
const TOKEN_LEN_MIN: usize = 16;
/// The parts of the names of the headers that carry one.
const CREDENTIALS: [&str; 5] = ["auth", "cookie", "token", "session", "api-key"];

#[derive(Clone, Debug)]
pub(crate) struct Model(pub(super) Vec<UsualStep>);

#[derive(Clone, Debug)]
#[expect(clippy::struct_excessive_bools, reason = "these facts are independent")]
pub(super) struct UsualStep {
    /// Its call in the second pass.
    call: Call,
    pub(super) status: u16,
    /// The parts of its target, with `None` for each that differs between passes.
    target: Vec<Option<Vec<u8>>>,
    pub(super) words: String,
    /// Whether it is a write that equals the one before it.
    pub(super) repeats_previous: bool,
    /// Whether all passes send the same bytes.
    pub(super) is_shared: bool,
    pub(super) is_read: bool,
    logs_in: bool,
    /// The parts of its request, if it is a read and all are known.
    template: Option<Vec<Part>>,
}

/// A word, or the bytes between two words.
#[derive(Clone, Debug)]
enum Part {
    Fixed(Vec<u8>),
    /// The texts between which the number of the pass stands.
    Numbered(Vec<String>),
    /// The part with this `index` in an earlier message, which has `len` parts.
    Copied {
        message: usize,
        index: usize,
        len: usize,
    },
}

/// A complete pass, with the value of its `n`.
pub(super) type Example<'a> = (u64, &'a [Call]);

impl Model {
    /// Returns `None` if the passes have sent different kinds of requests.
    pub(super) fn of(examples: [Example<'_>; 2]) -> Option<Self> {
        let len = examples[0].1.len();
        let steps = (0..len).map(|index| UsualStep::of(examples, index));
        (examples[1].1.len() == len).then(|| steps.collect::<Option<_>>().map(Self))?
    }

    pub(super) fn steps(&self) -> Vec<Step> {
        let step = |usual: &UsualStep| Step {
            words: usual.words.clone(),
            is_read: usual.is_read,
            is_specific: usual.target.contains(&None) || !usual.is_read && !usual.is_shared,
            status: Some(usual.status).filter(|status| *status >= 400),
            redirects: false,
            logs_in: usual.logs_in,
        };
        Step::numbered(self.0.iter().map(step).collect())
    }
}

impl UsualStep {
    fn of(examples: [Example<'_>; 2], index: usize) -> Option<Self> {
        let [first, call] = examples.map(|(_, calls)| &calls[index]);
        let status = call.status()?;
        let [ours, theirs] = [first, call].map(|call| parts(call.line()[1].as_bytes()));
        if first.line()[0] != call.line()[0] || first.failure(Some(status)).is_some() {
            return None;
        }
        // A token can contain any character.
        let is_aligned = ours.len() == theirs.len();
        let same = ours.iter().zip(&theirs).map(|(ours, theirs)| (ours == theirs).then(|| ours.to_vec()));
        let target: Vec<_> =
            if is_aligned { same.collect() } else { same.take_while(Option::is_some).chain([None]).collect() };
        let shown = |(index, part): (usize, &Option<Vec<u8>>)| match part {
            Some(fixed) => String::from_utf8_lossy(fixed).into_owned(),
            None => numbered(examples, [&ours, &theirs].map(|parts| parts.get(index).copied().unwrap_or_default()))
                .map_or_else(|| "*".into(), |texts| texts.join("{n}")),
        };
        let path: String = target.iter().enumerate().map(shown).collect();
        let is_read = call.is_read() && !is_read_back(examples, index);
        Some(Self {
            call: call.clone(),
            status,
            target,
            words: format!("{} {}", call.line()[0], path.split('?').next().unwrap_or_default()),
            repeats_previous: index > 0 && call.repeats(&examples[1].1[index - 1]),
            is_shared: first.request == call.request,
            is_read,
            logs_in: logs_in(examples[1].1, index),
            template: is_read.then(|| template(examples, index)).flatten(),
        })
    }

    /// Returns whether a call is this step. Only its method and the fixed beginning of its target count.
    pub(super) fn fits(&self, call: &Call) -> bool {
        let start: Vec<u8> = self.target.iter().map_while(Option::as_ref).flatten().copied().collect();
        let [start, target] = [&start[..], call.line()[1].as_bytes()];
        // A value that two passes share, such as the date, may still change.
        let len = start.iter().position(|byte| byte.is_ascii_digit() || *byte == b'?').unwrap_or(start.len());
        call.line()[0] == self.call.line()[0] && target.starts_with(&start[..len])
    }

    /// Returns this read for a pass that has not sent it, if its `calls` have all the values.
    pub(super) fn read_for(&self, (n, calls): Example<'_>) -> Option<Call> {
        let earlier = messages(calls);
        let bytes = |part: &Part| match part {
            Part::Fixed(bytes) => Some(bytes.clone()),
            Part::Numbered(texts) => Some(texts.join(&n.to_string()).into_bytes()),
            Part::Copied { message, index, len } => {
                earlier.get(*message).filter(|parts| parts.len() == *len).map(|parts| parts[*index].to_vec())
            }
        };
        let request = self.template.as_ref()?.iter().map(bytes).collect::<Option<Vec<_>>>()?.concat();
        // Its header has the length of the usual body.
        Some(Call { request, ..self.call.clone() }).filter(|call| call.body().len() == self.call.body().len())
    }
}

/// Returns whether the reply to a step has a long new word that a later request presents as a credential.
fn logs_in(calls: &[Call], step: usize) -> bool {
    let (earlier, later) = calls.split_at(step + 1);
    let is_credential = |header: &&[u8]| {
        let name = header.split(|byte| *byte == b':').next().map_or_default(String::from_utf8_lossy).to_lowercase();
        CREDENTIALS.iter().any(|part| name.contains(part))
    };
    let headers = later.iter().flat_map(|call| http::split(&call.request)[1].split(|byte| *byte == b'\n'));
    let mut presented = headers.filter(is_credential).flat_map(parts);
    let (given, known) =
        (parts(&calls[step].reply), earlier.iter().flat_map(|call| parts(&call.request)).collect::<Vec<_>>());
    presented.any(|word| word.len() >= TOKEN_LEN_MIN && given.contains(&word) && !known.contains(&word))
}

/// Returns whether a later reply shows a value of its pass that only this step has sent, as after `GET /set/key/value`.
fn is_read_back(examples: [Example<'_>; 2], step: usize) -> bool {
    let [ours, theirs] = examples.map(|(_, calls)| messages(calls));
    let is_shown = |word: &&[u8]| {
        let mut others =
            (0..ours.len()).filter(|message| message / 2 != step && ours[*message].contains(word)).peekable();
        let is_later_reply = |message: usize| message % 2 == 1 && message / 2 > step;
        !theirs[2 * step].contains(word) && others.peek().is_some() && others.all(is_later_reply)
    };
    parts(examples[0].1[step].line()[1].as_bytes()).iter().any(is_shown)
}

fn template(examples: [Example<'_>; 2], step: usize) -> Option<Vec<Part>> {
    let [ours, theirs] = examples.map(|(_, calls)| parts(&calls[step].request));
    let [our_earlier, their_earlier] = examples.map(|(_, calls)| messages(&calls[..step]));
    let first_header = ours.iter().position(|part| part.contains(&b'\n'))?;
    let copied = |words: [&[u8]; 2]| {
        our_earlier.iter().zip(&their_earlier).enumerate().find_map(|(message, (ours, theirs))| {
            let index = ours.iter().zip(theirs).position(|(ours, theirs)| [*ours, *theirs] == words)?;
            (ours.len() == theirs.len()).then_some(Part::Copied { message, index, len: ours.len() })
        })
    };
    let part = |(index, (ours, theirs)): (usize, (&&[u8], &&[u8]))| {
        let fixed = Part::Fixed(theirs.to_vec());
        if ours == theirs {
            return Some(fixed);
        }
        // A header with a value of unknown origin, such as the ID of a trace, names no data.
        let found = numbered(examples, [ours, theirs]).map(Part::Numbered).or_else(|| copied([ours, theirs]));
        found.or_else(|| (index > first_header).then_some(fixed))
    };
    (ours.len() == theirs.len()).then(|| ours.iter().zip(&theirs).enumerate().map(part).collect())?
}

/// Returns the texts around the number of the pass, if two `words` differ only in that.
fn numbered(examples: [Example<'_>; 2], words: [&[u8]; 2]) -> Option<Vec<String>> {
    let [ours, theirs] = [0, 1].map(|pass| {
        let (word, n) = (String::from_utf8_lossy(words[pass]), examples[pass].0.to_string());
        word.split(&n).map(str::to_owned).collect::<Vec<_>>()
    });
    (ours == theirs && ours.len() > 1).then_some(ours)
}

/// Returns the parts of each request and of each reply, in their order.
fn messages(calls: &[Call]) -> Vec<Vec<&[u8]>> {
    calls.iter().flat_map(|call| [parts(&call.request), parts(&call.reply)]).collect()
}

fn parts(bytes: &[u8]) -> Vec<&[u8]> {
    let is_in_word = |byte: &u8| byte.is_ascii_alphanumeric() || b"-_%".contains(byte);
    bytes.chunk_by(|one, next| is_in_word(one) == is_in_word(next)).collect()
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::requests::Exchange;

    #[test]
    fn only_a_word_that_returns_as_a_credential_is_a_login() {
        let call = |header: &str, reply: &str| {
            let bytes = format!("POST / HTTP/1.1\r\n{header}\r\n\r\n").into();
            Call { reply: reply.into(), ..Call::of(&Exchange { bytes, ..Exchange::default() }) }
        };
        let is_login =
            |name| logs_in(&[call("", "0123456789abcdef"), call(&format!("{name}: 0123456789abcdef"), "")], 0);
        assert_eq!(["Authorization", "X-Api-Key", "If-Match"].map(is_login), [true, true, false]);
    }
}
