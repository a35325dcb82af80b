//! Numbers, keywords and sets as JSON values that are equal only if the originals are.

use rustc_hash::FxHashSet;
use serde_json::{Number, Value};

/// Begins the string of a keyword until the whole history is read. Unicode reserves it for internal use.
const KEYWORD: char = '\u{fdd0}';

/// The names of the operations in a transaction, which may be keywords or strings.
const MICRO_OPERATIONS: [&str; 5] = ["r", "w", "read", "write", "append"];

/// Converts the text of a number. It stays text if neither an integer of 64 bits nor an `f64` has the same digits.
pub(super) fn number(text: &str) -> Value {
    let is_decimal = text.contains('.') && !text.contains(['e', 'E']);
    let text = if is_decimal { text.trim_end_matches('0').trim_end_matches('.') } else { text };
    if let Ok(integer) = text.parse::<i64>().map(Value::from).or_else(|_| text.parse::<u64>().map(Value::from)) {
        return integer;
    }
    let digits = |text: &str| {
        let mantissa = text.split(['e', 'E']).next().unwrap_or_default();
        mantissa.replace(['.', '-'], "").trim_matches('0').to_owned()
    };
    let float = text.parse::<f64>().ok().filter(|_| text.contains(['.', 'e', 'E']));
    let exact = float.filter(|float| digits(&format!("{float:e}")) == digits(text));
    exact.and_then(Number::from_f64).map_or_else(|| text.into(), Value::Number)
}

/// Converts whole numbers that have a decimal point, as data frames write them.
pub(super) fn without_decimal_points(value: &mut Value) {
    for_each_leaf(value, &mut |leaf| {
        // Not all greater numbers are exact.
        let whole = leaf.as_f64().filter(|number| leaf.is_f64() && number.fract() == 0.0 && number.abs() <= 9e15);
        if let Some(whole) = whole {
            *leaf = Value::from(whole as i64);
        }
    });
}

/// Returns the elements of a set in an order that depends on the elements alone.
pub(super) fn set(mut elements: Vec<Value>) -> Value {
    elements.sort_by_cached_key(|element| {
        let integer = element.as_i64();
        (integer, integer.is_none().then(|| element.to_string()))
    });
    Value::Array(elements)
}

/// Returns a keyword, which [`plain`] or [`resolve_keywords`] converts to a string later.
pub(super) fn keyword(name: &str) -> Value {
    format!("{KEYWORD}{name}").into()
}

/// Converts each keyword to the string of its name.
pub(super) fn plain(mut value: Value) -> Value {
    rename_keywords(&mut value, &|_| false);
    value
}

/// Converts each keyword to the string of its name. It keeps its colon if that string occurs too.
pub(super) fn resolve_keywords(values: &mut [&mut Value]) {
    let mut keywords = FxHashSet::default();
    for_each_string(values, &mut |text| {
        if let Some(name) = text.strip_prefix(KEYWORD).filter(|name| !keywords.contains(*name)) {
            keywords.insert(name.to_owned());
        }
    });
    if keywords.is_empty() {
        return;
    }
    let mut ambiguous = FxHashSet::default();
    for_each_string(values, &mut |text| {
        if !MICRO_OPERATIONS.contains(&text) {
            ambiguous.extend(keywords.take(text));
        }
    });
    for value in values {
        rename_keywords(value, &|name| ambiguous.contains(name));
    }
}

fn rename_keywords(value: &mut Value, keeps_colon: &dyn Fn(&str) -> bool) {
    for_each_leaf(value, &mut |leaf| {
        if let Value::String(text) = leaf
            && let Some(name) = text.strip_prefix(KEYWORD)
        {
            let colon = if keeps_colon(name) { ":" } else { "" };
            text.replace_range(..KEYWORD.len_utf8(), colon);
        }
    });
}

fn for_each_string(values: &mut [&mut Value], visit: &mut dyn FnMut(&str)) {
    for value in values {
        for_each_leaf(value, &mut |leaf| leaf.as_str().into_iter().for_each(&mut *visit));
    }
}

fn for_each_leaf(value: &mut Value, visit: &mut dyn FnMut(&mut Value)) {
    match value {
        Value::Array(values) => values.iter_mut().for_each(|value| for_each_leaf(value, visit)),
        Value::Object(fields) => fields.values_mut().for_each(|value| for_each_leaf(value, visit)),
        leaf => visit(leaf),
    }
}
