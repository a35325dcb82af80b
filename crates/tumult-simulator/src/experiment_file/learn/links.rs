//! [`Recording`]: the calls of a test, and the earlier call from which each of their values comes.

use std::collections::BTreeSet;
use std::ops::Range;
use std::sync::OnceLock;

use percent_encoding::percent_decode_str;
use tumult_base::{VecMap, fixed_words, is_value};

use super::call::{COOKIE, Call, Part, Slot};

/// A value of this length does not occur twice by chance, if it has digits.
const UNIQUE_LEN: usize = 8;
/// The same for any word.
const UNIQUE_WORD_LEN: usize = 20;
/// An item of a list lies within this number of bytes around its ID.
const ITEM_LEN: usize = 400;
/// Maximum number of the calls of a preamble.
const PREAMBLE_MAX: usize = 3;
/// The last words in the names of IDs.
const IDS: [&str; 11] = ["id", "ids", "pk", "uid", "uuid", "guid", "slug", "key", "number", "code", "ref"];
/// The same for the texts by which users name things.
const CAPTIONS: [&str; 3] = ["name", "title", "label"];
/// The same for users.
const USERS: [&str; 5] = ["username", "user", "login", "email", "handle"];

#[derive(Debug)]
pub(super) struct Recording {
    pub(super) calls: Vec<Call>,
    slots: Vec<Vec<Slot>>,
    /// The origins of those values. Few calls become part of a flow, so they are found when they are needed.
    origins: Vec<OnceLock<Vec<Origin>>>,
}

/// The source of a value.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Origin {
    /// The test has chosen it, or it is a constant.
    Own,
    /// The test has stored it with this earlier write.
    Write(usize),
    /// The service has chosen it.
    Reply(Place),
    /// It repeats the cookie with this name.
    Cookie(String),
}

/// The place of a value in a reply.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct Place {
    pub(super) call: usize,
    pub(super) range: Range<usize>,
    /// If the reply may be a list: the write of its item, and the place of a text of that write.
    pub(super) item: Option<(usize, Range<usize>)>,
}

impl Recording {
    /// Takes the calls in their order. The reply to a call that redirects becomes that of its next page.
    pub(super) fn new(mut calls: Vec<Call>) -> Self {
        for index in (1..calls.len()).rev() {
            let [call, next] = calls.get_disjoint_mut([index - 1, index]).expect("the indexes differ");
            // After 307 and 308, the next call repeats the request. Otherwise a client may keep the method, but not the body.
            if call.leads_to(next) && call.status < 307 && next.body.as_deref() == Some("") {
                call.reply.clone_from(&next.reply);
                call.reply_headers.extend(next.reply_headers.iter().cloned());
                next.method = "GET".into();
            }
        }
        let mut of_service = BTreeSet::<String>::new();
        for call in &mut calls {
            let own = call.cookies().filter(|(name, _)| !of_service.contains(*name));
            call.own_cookies = own.map(|(name, value)| (name.into(), value.into())).collect();
            of_service.extend(call.new_cookies().map(|(name, _)| name.into()));
        }
        let (slots, origins) = calls.iter().map(|call| (call.slots(), OnceLock::new())).unzip();
        Self { calls, slots, origins }
    }

    /// Returns the writes of each route, in the order of their first use.
    pub(super) fn writing_routes(&self) -> Vec<(String, Vec<usize>)> {
        let (mut stored, mut routes) = (BTreeSet::new(), VecMap::<String, Vec<usize>>::new());
        for (index, call) in self.calls.iter().enumerate().filter(|(_, call)| call.writes()) {
            routes.get_or_default(route(call, &stored)).push(index);
            let reply = Call { body: Some(call.reply.clone()), ..Call::default() }.slots();
            let names = self.slots[index].iter().chain(&reply).filter(|slot| slot.part == Part::Body && is_name(slot));
            stored.extend(names.map(|slot| slot.text.clone()));
        }
        let mut routes: Vec<_> = routes.iter().map(|(route, calls)| (route.clone(), calls.clone())).collect();
        // A test also sends requests for things that do not exist, whose names no write has stored.
        let has_success = |calls: &[usize]| calls.iter().any(|call| self.calls[*call].has_succeeded());
        let working: Vec<String> =
            routes.iter().filter(|(_, calls)| has_success(calls)).map(|(route, _)| route.clone()).collect();
        routes.retain(|(route, calls)| has_success(calls) || !working.iter().any(|other| is_instance(route, other)));
        routes.sort_by_key(|(_, calls)| calls[0]);
        routes
    }

    /// Returns the values of a call with their origins.
    pub(super) fn values(&self, index: usize) -> Vec<(Slot, Origin)> {
        let find = || self.values_of(&self.calls[index], index).into_iter().map(|(_, origin)| origin).collect();
        self.slots[index].iter().cloned().zip(self.origins[index].get_or_init(find).iter().cloned()).collect()
    }

    /// The same for any call that follows this `count` of the recorded ones.
    pub(super) fn values_of(&self, call: &Call, count: usize) -> Vec<(Slot, Origin)> {
        let with_origin = |slot: Slot| {
            let origin = cookie_in(call, &slot)
                .or_else(|| self.write_of(call, &slot, count))
                .or_else(|| self.reply_with(&slot, count).map(Origin::Reply));
            (slot, origin.unwrap_or(Origin::Own))
        };
        call.slots().into_iter().map(with_origin).collect()
    }

    /// Returns the reads with which the test begins. One of them may create the tables, although it is a `GET`.
    pub(super) fn preamble(&self) -> impl Iterator<Item = usize> {
        let reads = self.calls.iter().take(PREAMBLE_MAX).take_while(|call| !call.writes());
        (0..reads.count()).filter(|index| self.calls[*index].has_succeeded())
    }

    /// Returns the write that has registered the user of a call with basic authentication.
    pub(super) fn registration(&self, index: usize) -> Option<usize> {
        let login = self.calls[index].basic_login()?;
        let has = |other: usize, text: &String| self.slots[other].iter().any(|slot| slot.text == *text);
        self.successes(index).map(|(other, _)| other).find(|other| login.iter().all(|text| has(*other, text)))
    }

    /// Returns the calls that have set the cookies of another. A session may be renewed with each reply, so a login counts most.
    pub(super) fn cookie_sources(&self, index: usize) -> impl Iterator<Item = usize> {
        self.calls[index].cookies().filter_map(move |(name, value)| {
            let mut setters = self.successes(index).filter(|(_, call)| call.sets_cookie(name).is_some());
            let login = setters.clone().rfind(|(_, call)| call.sends_password());
            Some(login.or_else(|| setters.find(|(_, call)| call.sets_cookie(name) == Some(value)))?.0)
        })
    }

    fn successes(&self, count: usize) -> impl DoubleEndedIterator<Item = (usize, &Call)> + Clone {
        self.calls[..count].iter().enumerate().filter(|(_, call)| call.has_succeeded())
    }

    /// Finds the write that has created the thing which a value names.
    fn write_of(&self, call: &Call, slot: &Slot, count: usize) -> Option<Origin> {
        let refers = slot.part == Part::Path && !slot.name.is_empty() || slot.part != Part::Header && is_name(slot);
        let is_source = |(index, write): &(usize, &Call)| {
            // A small number also has to be of the same kind of thing.
            let is_same = |own: &Slot| {
                // Two things of different kinds can have the same name.
                let is_namesake = slot.part == Part::Body && own.name == slot.name && CAPTIONS.contains(&&*slot.name);
                own.text == slot.text && !is_namesake && (!is_number(&own.text) || is_about(slot, write))
            };
            let creates =
                |(own, origin): &(Slot, Origin)| is_same(own) && *origin == Origin::Own && names_new(write, own);
            write.writes()
                && (&write.method, write.path()) != (&call.method, call.path())
                && self.slots[*index].iter().any(is_same)
                && self.values(*index).iter().any(creates)
        };
        self.successes(count).rfind(|write| refers && is_source(write)).map(|(index, _)| Origin::Write(index))
    }

    /// Finds the reply that has brought a value.
    fn reply_with(&self, slot: &Slot, count: usize) -> Option<Place> {
        let (text, is_unique) = (&*slot.text, is_unique(&slot.text));
        let may_be_id = slot.part == Part::Path && !slot.name.is_empty() || has_last_word(&slot.name, &IDS);
        if text.is_empty() || !is_unique && !may_be_id {
            return None;
        }
        let is_echo = |index: usize| {
            let is_same = |own: &Slot| own.text == text && (!is_number(text) || stem(&own.name) == stem(&slot.name));
            self.slots[index].iter().any(is_same)
        };
        // A unique value that the test has sent comes from before that.
        let count = (0..count).find(|index| is_unique && is_echo(*index)).unwrap_or(count);
        let places = self.successes(count).filter(|(index, _)| !is_echo(*index)).filter_map(|(index, call)| {
            let is_id = |range: &Range<usize>| {
                let label = label(&call.reply[..range.start]);
                has_last_word(label, &IDS) || slot.part == Part::Path && label == slot.name && is_value(text)
            };
            let all = || occurrences(&call.reply, text);
            // The ID of a new thing can equal that of an object within it, such as its author.
            let depth = |range: &Range<usize>| {
                let [opened, closed] = ['{', '}'].map(|brace| call.reply[..range.start].matches(brace).count());
                opened.saturating_sub(closed)
            };
            let range = all().filter(is_id).min_by_key(depth).or_else(|| all().next().filter(|_| is_unique))?;
            let is_related =
                is_unique || is_about(slot, call) || stem(label(&call.reply[..range.start])) == stem(&slot.name);
            Some(((is_related, call.writes(), index), range))
        });
        // A later write can mention a unique value without having created it.
        let rank = |(is_related, writes, index): (bool, bool, usize)| {
            (is_related, writes, if is_unique && writes { count - index } else { index })
        };
        let ((is_related, _, call), range) = places.max_by_key(|(properties, _)| rank(*properties))?;
        let source = &self.calls[call];
        let is_page = !source.writes() || source.status >= 300;
        let item = (is_page && may_be_id).then(|| self.item_around(call, &range)).flatten();
        // An item that no write explains is part of the initial data.
        (is_unique || item.is_some() || !is_page && (is_related || slot.part == Part::Path)).then_some(Place {
            call,
            range,
            item,
        })
    }

    /// Finds the text of a write that is nearest to a place in a reply.
    fn item_around(&self, call: usize, id: &Range<usize>) -> Option<(usize, Range<usize>)> {
        let reply = &self.calls[call].reply;
        let start = reply.floor_char_boundary(id.start.saturating_sub(ITEM_LEN));
        let near = &reply[start..reply.floor_char_boundary(id.end + ITEM_LEN)];
        let writes = self.successes(call + 1).filter(|(_, write)| write.writes() && !write.sends_password());
        let texts = writes.flat_map(|(index, _)| self.slots[index].iter().map(move |slot| (index, slot)));
        let found = texts.filter(|(_, slot)| slot.part == Part::Body && slot.text.contains(char::is_alphabetic));
        let found = found.flat_map(|(index, slot)| occurrences(near, &slot.text).map(move |at| (index, slot, at)));
        let found = found.map(|(index, slot, at)| (index, slot, at.start + start..at.end + start));
        let distance = |at: &Range<usize>| {
            let between = reply.get(at.end.min(id.end)..at.start.max(id.start))?;
            Some((between.contains('}'), between.matches('\n').count(), between.len()))
        };
        let ranked = found.filter_map(|(index, slot, at)| {
            let (is_other_object, lines, len) = distance(&at)?;
            Some(((is_other_object, !is_name(slot), lines, len), index, at))
        });
        ranked.min_by_key(|(rank, ..)| *rank).map(|(_, index, at)| (index, at))
    }
}

/// Returns the method and the path of a call, without IDs and without the names of `stored` things.
fn route(call: &Call, stored: &BTreeSet<String>) -> String {
    let step = call.rewrite(&mut |Slot { part, name, text }| {
        let is_of_api = matches!(&*name, "" | "api") && text.contains('.');
        let number = text.strip_prefix('v').or(is_of_api.then_some(&text));
        let is_version = number.is_some_and(|number| number.chars().all(|c| c.is_numeric() || c == '.'));
        let is_id = is_value(&text) && !is_version || !name.is_empty() && stored.contains(&text);
        (part == Part::Path && is_id).then(|| "{id}".into())
    });
    format!("{} {}", call.method, step.url[call.origin.len()..].split('?').next().unwrap_or_default())
}

/// Returns whether a route is a `general` one with names in place of IDs.
fn is_instance(route: &str, general: &str) -> bool {
    let [ours, theirs] = [route, general].map(|route| route.split('/').collect::<Vec<_>>());
    ours.len() == theirs.len() && ours.iter().zip(theirs).all(|(own, other)| *own == other || other == "{id}")
}

fn cookie_in(call: &Call, slot: &Slot) -> Option<Origin> {
    let has_value = |(_, value): &(&str, &str)| percent_decode_str(value).decode_utf8_lossy() == slot.text;
    call.cookies()
        .find(has_value)
        .filter(|_| is_unique(&slot.text) && slot.name != COOKIE)
        .map(|(name, _)| Origin::Cookie(name.into()))
}

/// Returns whether a value of a write is probably the name of the thing that it creates.
pub(super) fn names_new(write: &Call, slot: &Slot) -> bool {
    match slot.part {
        Part::Path if is_number(&slot.text) => write.method == "PUT" && write.path().ends_with(&slot.text),
        Part::Path => is_unique(&slot.text) || write.method == "PUT" && write.path().ends_with(&slot.text),
        Part::Query | Part::Body if is_number(&slot.text) => slot.name == "id",
        Part::Query | Part::Body => is_name(slot) && !slot.text.is_empty(),
        Part::Header => slot.name.to_ascii_lowercase().contains("idempotency"),
    }
}

fn is_name(slot: &Slot) -> bool {
    [&IDS[..], &CAPTIONS, &USERS].iter().any(|words| has_last_word(&slot.name, words))
}

/// Returns whether the path of a call has the kind of thing that a value names.
fn is_about(slot: &Slot, call: &Call) -> bool {
    fixed_words(call.path()).last().is_some_and(|word| stem(word) == stem(&slot.name))
        || call.path().split('/').rev().nth(1).is_some_and(|word| call.method == "PUT" && word == slot.name)
}

/// Splits a name such as `postId` or `user[post_id]` into words in lower case.
fn words_of(name: &str) -> Vec<String> {
    let mut spaced = String::new();
    for (previous, c) in std::iter::once(' ').chain(name.chars()).zip(name.chars()) {
        spaced.extend((previous.is_lowercase() && c.is_uppercase()).then_some(' '));
        spaced.push(if c.is_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
    }
    spaced.split_whitespace().map(Into::into).collect()
}

pub(super) fn has_last_word(name: &str, words: &[&str]) -> bool {
    words_of(name).last().is_some_and(|last| words.contains(&&**last))
}

/// Returns the kind of thing in a name: `post` for `posts` and for `postId`.
pub(super) fn stem(name: &str) -> String {
    let word = words_of(name).into_iter().rfind(|word| !IDS.contains(&&**word)).unwrap_or_default();
    word.strip_suffix("ies").map_or_else(|| word.trim_end_matches('s').into(), |start| format!("{start}y"))
}

/// Returns the last word of a text, which names the value after it.
pub(super) fn label(before: &str) -> &str {
    let is_separator = |c: char| !c.is_alphanumeric() && c != '_';
    before.trim_end_matches(is_separator).rsplit(is_separator).next().unwrap_or_default()
}

pub(super) fn is_number(text: &str) -> bool {
    !text.is_empty() && text.bytes().all(|byte| byte.is_ascii_digit())
}

fn is_unique(text: &str) -> bool {
    let len_min = if text.contains(char::is_numeric) { UNIQUE_LEN } else { UNIQUE_WORD_LEN };
    text.len() >= len_min && !text.contains(char::is_whitespace)
}

/// Returns the places at which a value stands by itself.
fn occurrences<'a>(text: &'a str, value: &'a str) -> impl Iterator<Item = Range<usize>> {
    let joins = |c: char| c.is_alphanumeric() || matches!(c, '-' | '_');
    let all = text.match_indices(value).map(|(at, _)| at..at + value.len());
    all.filter(move |at| !text[..at.start].ends_with(joins) && !text[at.end..].starts_with(joins))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn version_of_an_api_is_no_id() {
        let of = |target: &str| route(&Call { target: target.into(), ..Call::default() }, &BTreeSet::new());
        assert_eq!(
            ["/3.1/lists/7", "/api/2.0/runs", "/v1/releases/2.0"].map(of),
            [" /3.1/lists/{id}", " /api/2.0/runs", " /v1/releases/{id}"]
        );
    }

    #[test]
    fn write_after_a_redirect_counts_only_if_it_has_a_body() {
        let post = |body: &str| Call {
            origin: "http://web".into(),
            method: "POST".into(),
            target: "/tags".into(),
            body: Some(body.into()),
            status: 303,
            reply_headers: vec![("Location".into(), "/tags".into())],
            ..Call::default()
        };
        let writes = |body| Recording::new(vec![post("first"), post(body)]).writing_routes().remove(0).1;
        assert_eq!([writes(""), writes("second")], [vec![0], vec![0, 1]]);
    }
}
