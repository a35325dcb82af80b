//! Says how the data after a race or a start differs from that of its reference, as in "`a.b` is `1` instead of `2`".

use std::collections::BTreeSet;

use tumult_base::{OrderBy, shortened, words};
use tumult_oracle::{Answer, Difference, Row, Source};
use tumult_scenario::audit::Item;
use tumult_scenario::sim::RunOutcome;

use crate::secrets::masked;

/// Number of values that a description lists, and the maximum number of characters of each.
const SHOWN: usize = 3;
const VALUE_MAX: usize = 60;

/// Number of the fields that name a row.
const NAMING: usize = 2;

/// The words in the requests of the clients of a run. A reader recognizes these values, unlike those that a service makes up.
pub(super) struct Given<'a>(BTreeSet<&'a str>);

impl<'a> Given<'a> {
    pub(super) fn of(run: &'a RunOutcome) -> Self {
        let requests = run.listing.exchanges.iter().filter(|request| run.roles.clients.contains(&request.sender));
        let texts = requests.flat_map(|request| &request.request).flat_map(|message| {
            let parts = message.operation().into_iter().flat_map(|operation| &operation.parts);
            parts.chain([&message.text]).chain(&message.idempotency_key)
        });
        Self(texts.flat_map(|text| words(text).map(move |word| &text[word])).collect())
    }

    pub(super) fn has(&self, value: &str) -> bool {
        words(value).next().is_some() && words(value).all(|word| self.0.contains(&value[word]))
    }

    /// Returns a difference whose rows begin with their given values. Of these, a mere number says the least.
    pub(super) fn first_in(&self, difference: &Difference) -> Difference {
        let mut sorted = difference.clone();
        for row in sorted.expected.iter_mut().chain(&mut sorted.actual).chain([&mut sorted.identity]) {
            row.order_by(|(_, value)| match value.text().filter(|text| self.has(text)) {
                Some(text) => usize::from(!text.contains(char::is_alphabetic)),
                None => 2,
            });
        }
        sorted.identity.truncate(NAMING);
        sorted
    }
}

/// Returns the facts by which a story finds the item of a difference.
pub(super) fn item_of(Difference { place, expected, actual, identity, .. }: &Difference) -> Item {
    let changed = expected.iter().chain(actual).flatten();
    let names = changed.clone().filter(|_| expected.is_some() && actual.is_some()).map(|(path, _)| &**path);
    let values = changed.chain(identity).filter_map(|(_, value)| value.text());
    let all = names.chain(values).flat_map(|text| words(text).map(move |word| text[word].to_owned()));
    // Statements name a table without its schema.
    let table = place.name.rsplit('.').next().filter(|_| matches!(place.source, Source::Table(_)));
    let place = table.map_or_else(|| place.name.rsplit(' ').next().unwrap_or_default().to_owned(), str::to_lowercase);
    Item { place, words: all.collect(), request: None }
}

/// Describes a difference. `reply` names the reply at which it shows, if it does.
pub(super) fn contrast(
    Difference { place, expected, actual, identity, sizes: [ours, theirs], .. }: &Difference,
    reply: &str,
) -> String {
    let subject = |path: &str| {
        // The path of a word in a text says nothing to a reader.
        let path = Some(path).filter(|path| path.len() > 1 && path.starts_with('.')).unwrap_or_default();
        match place.source {
            Source::Reply(_) if path.is_empty() => reply.to_owned(),
            Source::Reply(_) => format!("`{}` in {reply}", &path[1..]),
            _ => format!("`{}{path}`", place.name),
        }
    };
    let (Some(expected), Some(actual)) = (expected, actual) else {
        let row = actual.as_ref().or(expected.as_ref()).map(described).filter(|row| !row.is_empty());
        let verb = if actual.is_some() { "has an additional" } else { "lacks a" };
        return match place.source {
            Source::Schema => format!("the schema {} `{}`", if actual.is_some() { "has" } else { "lacks" }, place.name),
            Source::Call => format!("the request `{}` is sent {ours} times instead of {theirs}", place.name),
            _ => format!("{} {verb} row{}", subject(""), row.map_or_default(|row| format!(": `{row}`"))),
        };
    };
    if let [Some(ours), Some(theirs)] = [actual, expected].map(|row| row.iter().find_map(Answer::of_field)) {
        return format!("{reply} is {} instead of {}", name_of(ours), name_of(theirs));
    }
    let path = expected.iter().chain(actual).map(|(path, _)| &**path).next().unwrap_or_default();
    // In a text, each word has its own path.
    let values = |row: &'_ Row| -> Vec<String> {
        let own = row.iter().filter(|(other, _)| other == path || !path.starts_with('.'));
        own.map(|(_, value)| masked(&value.to_string())).take(SHOWN).collect()
    };
    let row = Some(described(identity)).filter(|row| !row.is_empty() && place.source.server().is_some());
    let field = subject(path) + &row.map_or_default(|row| format!(" of the row with `{row}`"));
    let [ours, theirs] = [actual, expected].map(values);
    match [listed(&ours, &theirs), listed(&theirs, &ours)] {
        [Some(ours), Some(theirs)] => format!("{field} is {ours} instead of {theirs}"),
        [Some(ours), None] => format!("{field} has the additional value {ours}"),
        [None, theirs] => format!("{field} lacks the value {}", theirs.unwrap_or_default()),
    }
}

const fn name_of(answer: Answer) -> &'static str {
    match answer {
        Answer::Success => "a success",
        Answer::Absent => "\"not found\"",
        Answer::Conflict => "a conflict",
        Answer::Refusal => "a refusal",
        Answer::Error => "an error",
    }
}

fn described(row: &Row) -> String {
    let columns = row.iter().filter(|(_, value)| !value.is_anonymous()).filter_map(|(path, value)| {
        let name = path.strip_prefix('.')?;
        Some(if name.is_empty() { value.to_string() } else { format!("{name}={value}") })
    });
    shortened(&masked(&columns.collect::<Vec<_>>().join(" ")), 2 * VALUE_MAX)
}

/// Lists some values. A long one is shown from the place at which it differs from the first of the `others`.
fn listed(values: &[String], others: &[String]) -> Option<String> {
    let other = others.first().map_or("", String::as_str);
    let show = |value: &String| {
        let common = value.chars().zip(other.chars()).take_while(|(one, other)| one == other).count();
        let skipped = common.saturating_sub(VALUE_MAX / 2);
        let rest: String = (skipped > 0).then_some('…').into_iter().chain(value.chars().skip(skipped)).collect();
        format!("`{}`", shortened(&rest, VALUE_MAX))
    };
    values.iter().map(show).reduce(|all, next| all + ", " + &next)
}
