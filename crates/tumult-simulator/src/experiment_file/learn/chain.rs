//! [`Chain`]: a recorded write with the calls that it needs, and one guess at how a flow can repeat them.

use std::collections::{BTreeMap, BTreeSet};

use tumult_base::is_value;
use tumult_runner::command::secrets::is_password_field;

use super::call::{Call, Part, Slot};
use super::credentials::Credentials;
use super::flow::{Flow, Step};
use super::links::{Origin, Place, Recording, has_last_word, is_number, label, names_new, stem};
use super::{free_name, patterns};

/// Maximum number of the earlier writes to the same thing that a chain repeats.
const HISTORY_MAX: usize = 4;
/// Number of the calls after a write among which its reads are looked for, and maximum number of those that are tried.
const FOLLOWING: usize = 8;
const READS_MAX: usize = 6;
/// The last words in the names of free texts.
const TEXTS: [&str; 9] = ["text", "body", "content", "description", "message", "comment", "subject", "url", "value"];

#[derive(Clone, Debug)]
pub(super) struct Chain {
    /// The index of the write.
    pub(super) write: usize,
    pub(super) user: User,
    pub(super) varied: Varied,
    /// Whether it also has the earlier writes to the same things, as an order must be filled before it is paid.
    pub(super) has_history: bool,
    /// Whether it sends the recorded `Host`, and takes a redirect of the write as its result.
    pub(super) keeps_host: bool,
    /// Whether its setup begins with the first reads of the test.
    pub(super) has_preamble: bool,
    pub(super) read: Option<Read>,
}

/// The owner of the data of a flow.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum User {
    /// All clients log in as the user of the test.
    Common,
    /// Each client registers a user.
    OfClient,
    /// Each pass does, and logs in.
    OfPass,
}

/// The values of the test that differ from pass to pass.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Varied {
    /// Names and free texts, except the one at this position.
    Names(Option<usize>),
    /// All texts.
    Texts,
    Nothing,
}

/// The last step, which shows the effect of the write.
#[derive(Clone, Debug, Default)]
pub(super) struct Read {
    pub(super) target: String,
    pub(super) status: Option<u16>,
    /// The position, among the varied values of the write, of one that its reply must have.
    pub(super) shown: Option<usize>,
}

/// A call of a chain.
struct Member<'a> {
    call: &'a Call,
    values: Vec<(Slot, Origin)>,
    is_setup: bool,
}

/// The members by their positions in the recording.
type Members<'a> = BTreeMap<usize, Member<'a>>;

/// The placeholders that a flow has instead of recorded values.
struct Replacements<'a> {
    credentials: &'a Credentials,
    /// The form of each varied text.
    templates: BTreeMap<&'a str, String>,
    captures: Vec<(String, Place)>,
}

impl Replacements<'_> {
    /// Returns the values that are taken from the reply to a call, with their names.
    fn captures_of(&self, call: usize) -> impl Iterator<Item = (&String, &Place)> {
        self.captures.iter().filter(move |(_, place)| place.call == call).map(|(name, place)| (name, place))
    }

    /// Returns the step for the call with this `index`.
    fn step(&self, index: usize, Member { call, values, .. }: &Member<'_>) -> Step {
        let (mut origins, mut varied) = (values.iter().map(|(_, origin)| origin), vec![]);
        let step = call.rewrite(&mut |slot| match origins.next()? {
            Origin::Reply(place) => {
                self.captures.iter().find(|(_, own)| own == place).map(|(name, _)| format!("{{{name}}}"))
            }
            Origin::Cookie(name) => Some(format!("{{cookie.{name}}}")),
            origin => self.credentials.hide(&slot).or_else(|| {
                let template =
                    self.templates.get(&*slot.text).filter(|_| *origin != Origin::Own || may_vary(call, &slot))?;
                varied.extend((slot.part == Part::Body && *origin == Origin::Own).then(|| template.clone()));
                Some(template.clone())
            }),
        });
        let template = |text: &str| self.templates.get(text).map_or_else(|| text.into(), String::clone);
        let expect = match &self.captures_of(index).collect::<Vec<_>>()[..] {
            [] => patterns::of_success(&call.reply).filter(|_| call.writes()),
            own => Some(patterns::capturing(&call.reply, own, &template)),
        };
        Step { expect, varied, ..step }
    }
}

impl Chain {
    /// Returns the flow. Its `tag` keeps its values apart from those of other flows.
    pub(super) fn flow(&self, recording: &Recording, credentials: &Credentials, tag: usize) -> Flow {
        let read = self.read.as_ref().map(|read| recording.calls[self.write].read_of(&read.target));
        let mut members = self.members(recording);
        if let Some(call) = &read {
            let values = recording.values_of(call, self.write + 1);
            members.insert(self.write + 1, Member { call, values, is_setup: false });
        }
        let (templates, captures) = (self.templates(&members, tag), name_captures(&members));
        let (replacements, mut flow) = (Replacements { credentials, templates, captures }, Flow::default());
        let needed = members.keys().filter(|index| **index <= self.write);
        let logins: BTreeSet<usize> = needed.flat_map(|index| recording.cookie_sources(*index)).collect();
        for (&index, member @ Member { call, is_setup, .. }) in &members {
            let mut step = replacements.step(index, member);
            let captures = replacements.captures_of(index).next().is_some();
            step.is_shared =
                *is_setup && (self.user == User::Common || !call.writes()) && !captures && !logins.contains(&index);
            if self.keeps_host {
                step.headers.extend(call.header("host").map(|host| ("Host".into(), host.into())));
                step.status = Some(call.status).filter(|status| *status >= 300 && index == self.write && !captures);
            }
            credentials.hide_in(&mut step);
            if *is_setup { &mut flow.setup } else { &mut flow.steps }.push(step);
        }
        if let (Some(Read { status, shown, .. }), [.., write, last]) = (&self.read, &mut flow.steps[..]) {
            (last.status, last.expect) = (*status, shown.map(|shown| patterns::literal(&write.varied[shown])));
        }
        flow
    }

    /// Returns the number of its calls.
    pub(super) fn len(&self, recording: &Recording) -> usize {
        self.members(recording).len()
    }

    /// Returns the targets of the reads that may show the effect of the write, beginning with those of a single item.
    pub(super) fn reads(&self, recording: &Recording) -> Vec<String> {
        let (write, members) = (&recording.calls[self.write], self.members(recording));
        let later = recording.calls[self.write + 1..].iter().take(FOLLOWING);
        let recorded = later.filter(|call| call.method == "GET" && call.origin == write.origin);
        let reply = Call { body: Some(write.reply.clone()), ..Call::default() }.slots();
        let ids = reply.iter().filter(|slot| has_last_word(&slot.name, &["id", "slug"]) && write.method == "POST");
        let (path, slash) = write.path().strip_suffix('/').map_or((write.path(), ""), |path| (path, "/"));
        let items = ids.take(1).map(|id| format!("{path}/{}{slash}", super::call::encode(&id.text)));
        let parents = std::iter::successors(Some(path), |path| Some(path.rsplit_once('/')?.0)).take(3);
        let guesses = items.chain(parents.filter(|path| !path.is_empty()).map(|path| format!("{path}{slash}")));
        let (mut known, mut all) = (BTreeSet::new(), vec![]);
        for target in
            recorded.map(|call| call.target.clone()).chain(guesses).filter(|target| known.insert(target.clone()))
        {
            let mut values = recording.values_of(&write.read_of(&target), self.write + 1);
            values.retain(|(slot, _)| slot.part != Part::Header);
            let is_foreign = |(slot, origin): &(Slot, Origin)| {
                let is_unknown_id =
                    slot.part == Part::Path && is_value(&slot.text) && !write.target.contains(&slot.text);
                *origin == Origin::Own && is_unknown_id || sources(origin).any(|source| !members.contains_key(&source))
            };
            if !values.iter().any(is_foreign) {
                all.push((values.iter().all(|(_, origin)| *origin == Origin::Own), target));
            }
        }
        all.sort_by_key(|(is_common, _)| *is_common);
        all.into_iter().take(READS_MAX).map(|(_, target)| target).collect()
    }

    /// Returns the write and all that it needs. Each call depends only on earlier ones, so the latest is completed first.
    fn members<'a>(&self, recording: &'a Recording) -> Members<'a> {
        let mut open = BTreeMap::from_iter(self.history(recording).chain([self.write]).map(|index| (index, false)));
        open.extend(recording.preamble().filter(|_| self.has_preamble).map(|index| (index, true)));
        let mut members = Members::new();
        while let Some((index, is_setup)) = open.pop_last() {
            let values = recording.values(index);
            let of_values =
                values.iter().flat_map(|(slot, origin)| sources(origin).map(|source| (source, is_credential(slot))));
            for (source, is_login) in of_values.chain(
                recording.cookie_sources(index).chain(recording.registration(index)).map(|source| (source, true)),
            ) {
                if source < index {
                    *open.entry(source).or_default() |= is_setup || is_login && self.user != User::OfPass;
                }
            }
            members.insert(index, Member { call: &recording.calls[index], values, is_setup });
        }
        members
    }

    /// Returns the earlier writes to the things that the write names. A removal always needs the write that it undoes.
    fn history(&self, recording: &Recording) -> impl Iterator<Item = usize> {
        let (write, values) = (&recording.calls[self.write], recording.values(self.write));
        let named: Vec<_> =
            values.into_iter().filter(|(slot, origin)| slot.part != Part::Header && *origin != Origin::Own).collect();
        let since =
            named.iter().flat_map(|(_, origin)| sources(origin)).min().unwrap_or(self.write.saturating_sub(FOLLOWING));
        let is_related = move |index: &usize| {
            let earlier = &recording.calls[*index];
            let is_undone = write.method == "DELETE" && earlier.method != "PATCH" && earlier.path() == write.path();
            let is_same =
                |(slot, origin): &(Slot, Origin)| named.iter().any(|own| (&own.0.text, &own.1) == (&slot.text, origin));
            earlier.writes()
                && earlier.has_succeeded()
                && (&earlier.method, earlier.path()) != (&write.method, write.path())
                && (is_undone || self.has_history && (named.is_empty() || recording.values(*index).iter().any(is_same)))
        };
        (since..self.write).rev().filter(is_related).take(if self.has_history { HISTORY_MAX } else { 1 })
    }

    /// Returns the form that each varied text has in the flow.
    fn templates<'m>(&self, members: &'m Members<'_>, tag: usize) -> BTreeMap<&'m str, String> {
        let (mut templates, mut position) = (BTreeMap::new(), 0);
        let mut constants = BTreeSet::new();
        for Member { call, values, is_setup } in members.values().filter(|member| member.call.writes()) {
            for (slot, _) in values.iter().filter(|(slot, origin)| *origin == Origin::Own && may_vary(call, slot)) {
                if constants.contains(&slot.text) || templates.contains_key(&*slot.text) {
                    continue;
                }
                let is_name = names_new(call, slot) || has_last_word(&slot.name, &TEXTS);
                position += usize::from(is_name && !is_setup);
                let is_varied = match self.varied {
                    _ if *is_setup => is_name && self.user == User::OfClient,
                    Varied::Names(except) => is_name && except != Some(position),
                    Varied::Texts => true,
                    Varied::Nothing => false,
                };
                if is_varied {
                    templates.insert(&*slot.text, template(&slot.text, tag, *is_setup));
                } else {
                    constants.insert(&slot.text);
                }
            }
        }
        templates
    }
}

/// Returns the calls that a value needs.
fn sources(origin: &Origin) -> impl Iterator<Item = usize> + use<> {
    let (first, second) = match origin {
        Origin::Write(call) => (Some(*call), None),
        Origin::Reply(place) => (Some(place.call), place.item.as_ref().map(|(write, _)| *write)),
        Origin::Own | Origin::Cookie(_) => (None, None),
    };
    first.into_iter().chain(second)
}

fn is_credential(slot: &Slot) -> bool {
    slot.part != Part::Path && slot.part != Part::Body && Credentials::is_secret(slot)
}

/// Returns whether a value that a write has chosen can take a suffix. An amount or a date cannot.
fn may_vary(call: &Call, slot: &Slot) -> bool {
    let is_text = slot.part == Part::Body && slot.text.starts_with(|c: char| c.is_alphabetic() || c == '<');
    (names_new(call, slot) || is_text) && !is_password_field(&slot.name)
}

/// Returns a text that differs for each `tag`, and for each pass unless it `is_constant`. It keeps the recorded format.
fn template(text: &str, tag: usize, is_constant: bool) -> String {
    let [number, padded] = if is_constant { ["0", "00000000"] } else { ["{n}", "{n:08}"] };
    let suffix = format!("{tag}x{number}");
    let groups: Vec<usize> = text.split('-').map(str::len).collect();
    let is_uuid =
        matches!(groups[..], [8, 4, 4, 4, 12] | [32]) && text.chars().all(|c| c.is_ascii_hexdigit() || c == '-');
    match text.split_once('@') {
        _ if is_uuid => format!("{}{tag:04}{padded}", &text[..text.len() - 12]),
        _ if is_number(text) => format!("{}{number}", 1000 + tag),
        _ if text.contains("://") && text.matches('/').count() == 2 => format!("{text}/{suffix}"),
        Some((user, domain)) if !text.contains(' ') => format!("{user}{suffix}@{domain}"),
        _ => format!("{text}{suffix}"),
    }
}

/// Gives a name to each value that a member takes from a reply.
fn name_captures(members: &Members<'_>) -> Vec<(String, Place)> {
    let mut all: Vec<(String, Place)> = vec![];
    for (slot, origin) in members.values().flat_map(|member| &member.values) {
        let Origin::Reply(place) = origin else { continue };
        let Some(source) = members.get(&place.call).filter(|_| all.iter().all(|(_, known)| known != place)) else {
            continue;
        };
        let in_reply = label(&source.call.reply[..place.range.start]);
        let words = if slot.part == Part::Header { [in_reply, &slot.name] } else { [&slot.name, in_reply] }.map(stem);
        let is_usable = |word: &String| word.len() > 2 && word.bytes().all(|byte| byte.is_ascii_lowercase());
        let word =
            words.into_iter().find(|word| is_usable(word) && word != "machine").unwrap_or_else(|| "value".into());
        let name = free_name(&word, "", |name| all.iter().all(|(known, _)| known != name));
        all.push((name, place.clone()));
    }
    all
}
