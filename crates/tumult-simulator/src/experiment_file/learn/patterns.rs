//! Writes the regular expression that captures some values of a recorded reply from similar replies.

use std::ops::Range;

use regex_lite::escape;
use serde_json::{Map, Value};
use tumult_base::OrderBy;

use super::links::{Place, is_number, label};

/// Maximum number of the words before a value by which it is recognized.
const WORDS_MAX: usize = 3;

/// Returns the pattern for some named `places` in a `reply`. `template` gives the form that a recorded text has in the flow.
pub(super) fn capturing(reply: &str, places: &[(&String, &Place)], template: &dyn Fn(&str) -> String) -> String {
    let mut pieces: Vec<(Range<usize>, Option<&String>)> =
        places.iter().map(|(name, place)| (place.range.clone(), Some(*name))).collect();
    pieces.extend(places.iter().find_map(|(_, place)| Some((place.item.clone()?.1, None))));
    pieces.order_by(|(range, _)| range.start);
    let has_item = pieces.iter().any(|(_, name)| name.is_none());
    let (mut parts, mut end) = (vec![], 0);
    for (range, name) in &pieces {
        let before = reply.get(end..range.start).unwrap_or_default();
        parts.push(match name {
            // The greedy start leads to the last ID before the text of the item.
            Some(name) if has_item && end == 0 => {
                format!(".*{}", group(escape(context(before, 1)), name, reply, range))
            }
            Some(name) => group(lead(before), name, reply, range),
            None => literal(&template(&reply[range.clone()])),
        });
        end = range.end;
    }
    let pattern = parts.join(".*?");
    if pattern.contains(".*") { format!("(?s){pattern}") } else { pattern }
}

/// Returns the pattern for the field by which a reply reports its success. Such a service may refuse with status 200 too.
pub(super) fn of_success(reply: &str) -> Option<String> {
    let fields: Map<String, Value> = serde_json::from_str(reply).ok()?;
    let is_success = |value: &Value| {
        *value == true || value.as_str().is_some_and(|text| ["ok", "success"].contains(&&*text.to_ascii_lowercase()))
    };
    let (name, value) =
        ["status", "success", "ok", "result"].into_iter().find_map(|name| fields.get_key_value(name))?;
    is_success(value).then(|| format!(r#""{name}": *{value}"#))
}

/// Returns the pattern for a text with `{n}`, which a larger number does not match.
pub(super) fn literal(template: &str) -> String {
    let end = if template.ends_with('}') { r"\b" } else { "" };
    escape(template).replace(r"\{n\}", "{n}").replace(r"\{n:08\}", "{n:08}") + end
}

fn group(lead: String, name: &str, reply: &str, range: &Range<usize>) -> String {
    let class = match reply[range.end..].chars().next().filter(|next| !next.is_whitespace()) {
        _ if is_number(&reply[range.clone()]) => r"\d".to_owned(),
        Some(next) => format!("[^{}]", escape(&next.to_string())),
        None => r"\S".to_owned(),
    };
    lead + &format!("(?<{name}>{class}+)")
}

/// Returns the pattern whose first match ends with the text `before` a value.
fn lead(before: &str) -> String {
    let all = (1..=WORDS_MAX).map(|words| context(before, words));
    let mut fixed = all.take_while(|context| !context.contains(char::is_numeric));
    if let Some(unique) = fixed.find(|context| before.find(context) == Some(before.len() - context.len())) {
        return escape(unique);
    }
    let last = context(before, 1);
    format!("(?:.*?{}){{{}}}", escape(last), before.matches(last).count())
}

/// Returns the end of a text from its last `words` on, with their opening quote.
fn context(before: &str, words: usize) -> &str {
    let rest = (0..words).fold(before, |rest, _| &rest[..rest.rfind(label(rest)).unwrap_or_default()]);
    &before[rest.strip_suffix('"').unwrap_or(rest).len()..]
}

#[cfg(test)]
mod tests {
    use regex_lite::Regex;

    use super::*;

    /// Returns what the pattern for the `value` in a `recorded` reply captures from a `later` one.
    fn captured(recorded: &str, value: &str, item: Option<&str>, later: &str) -> String {
        let range = |text: &str| recorded.rfind(text).map(|at| at..at + text.len()).unwrap();
        let place = Place { call: 0, range: range(value), item: item.map(|item| (0, range(item))) };
        let pattern = capturing(recorded, &[(&"x".into(), &place)], &|text| format!("{text}{{n}}"));
        Regex::new(&pattern.replace("{n}", "1")).unwrap().captures(later).expect(&pattern)["x"].into()
    }

    #[test]
    fn value_is_distinguished_from_others_with_its_label() {
        assert_eq!(captured(r#"{"by":{"id":1},"id":5}"#, "5", None, r#"{"by":{"id":22},"id":66}"#), "66");
        let form = |token: &str| format!("<input name=\"a\" value=\"b\">\n<input name=\"csrf\" value=\"{token}\">");
        assert_eq!(captured(&form("k3y"), "k3y", None, &form("x+/9=")), "x+/9=");
        assert_eq!(captured("t0ken\n", "t0ken", None, "0ther\n"), "0ther");
    }

    #[test]
    fn only_a_reported_success_is_expected() {
        assert_eq!(of_success(r#"{"id": 1, "status": "OK"}"#).unwrap(), r#""status": *"OK""#);
        assert_eq!(of_success(r#"{"status": "draft"}"#).or(of_success(r#"{"ok": false}"#)), None);
    }

    #[test]
    fn id_in_a_list_is_that_of_the_own_item() {
        let later = r#"[{"id":1,"t":"a12"},{"id":2,"t":"a1"},{"id":3,"t":"a2"}]"#;
        assert_eq!(captured(r#"[{"id":7,"t":"a"}]"#, "7", Some("a"), later), "2");
        let later = "<li>x12 <a href=/e/1>\n<li>x1 <a href=/e/2>\n<li>x2 <a href=/e/3>";
        assert_eq!(captured("<li>x <a href=/e/7>", "7", Some("x"), later), "2");
    }
}
