//! Says how the data after a race or a start differs from that of its reference, as in "`a.b` is `1` instead of `2`".

use tumult_base::{counted, shortened};
use tumult_oracle::{Difference, Row, Source};

use crate::secrets::masked;

/// Number of values that a description lists, and the maximum number of characters of each.
const SHOWN: usize = 3;
const VALUE_MAX: usize = 60;

/// Describes a difference. `reply` names the reply at which it shows, if it does.
pub(super) fn contrast(
    Difference { place, expected, actual, sizes: [ours, theirs], .. }: &Difference,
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
        let example =
            actual.as_ref().map(described).filter(|row| !row.is_empty()).map(|row| format!(", such as `{row}`"));
        return match place.source {
            Source::Schema => format!("the schema {} `{}`", if actual.is_some() { "has" } else { "lacks" }, place.name),
            Source::Call => format!("the request `{}` is sent {ours} times instead of {theirs}", place.name),
            _ => format!(
                "{} has {} instead of {theirs}{}",
                subject(""),
                counted(*ours, "row"),
                example.unwrap_or_default()
            ),
        };
    };
    let path = expected.iter().chain(actual).map(|(path, _)| &**path).next().unwrap_or_default();
    // In a text, each word has its own path.
    let values = |row: &'_ Row| -> Vec<String> {
        let own = row.iter().filter(|(other, _)| other == path || !path.starts_with('.'));
        own.map(|(_, value)| masked(&value.to_string())).take(SHOWN).collect()
    };
    let (field, [ours, theirs]) = (subject(path), [actual, expected].map(values));
    match [listed(&ours, &theirs), listed(&theirs, &ours)] {
        [Some(ours), Some(theirs)] => format!("{field} is {ours} instead of {theirs}"),
        [Some(ours), None] => format!("{field} has the additional value {ours}"),
        [None, theirs] => format!("{field} lacks the value {}", theirs.unwrap_or_default()),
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
