//! The marks inside executables, and the assertions that they make with the SDKs of Antithesis.

use serde_json::Value;

use super::foreign::{ForeignSite, are_same};
use super::marks::{draw_buggify, record_visit, refuse};
use super::{InvariantInfo, SiteInfo, SiteKind, Violation, intern};
use tumult_base::Probability;
use tumult_kernel::world::World;
use tumult_marks::site::CATALOGUE;
use tumult_runtime::runtime::{Cause, Run, intern_str};

/// Adds the site of a record to the run. With a `value`, also visits the site. Returns whether it fires.
pub(crate) fn apply_mark(run: &Run, record: &[u8], value: Option<u64>) -> bool {
    let Some((kind, file, line, name)) = tumult_marks::traced::parse(record) else { return false };
    let kind = match kind {
        "Sometimes" => SiteKind::Sometimes,
        "Reachable" => SiteKind::Reachable,
        "Unreachable" => SiteKind::Unreachable,
        "Buggify" => SiteKind::Buggify,
        _ => return false,
    };
    let (index, site) = declare(&mut run.world.borrow_mut(), ForeignSite::new(kind, name, file, line));
    match (kind, value) {
        (_, None) => {}
        (SiteKind::Unreachable, _) => refuse(run, index, site),
        (SiteKind::Buggify, Some(bits)) => match Probability::new(f64::from_bits(bits)) {
            Ok(probability) => return draw_buggify(&mut run.world.borrow_mut(), index, site, probability),
            Err(error) => fail(run, format!("{site} at {file}:{line}: {error}")),
        },
        (_, Some(condition)) => record_visit(&mut run.world.borrow_mut(), index, site, condition != 0),
    }
    false
}

/// Applies one line of an SDK's output, and returns the violation if an assertion has failed.
///
/// An SDK lists each assertion with `hit` false, and reports at least its first success and its first failure.
pub(crate) fn apply_assertion(run: &Run, line: &[u8]) -> Option<Violation> {
    let message: Result<Value, _> = serde_json::from_slice(line).or_else(|_| parse_with_infinities(line));
    // The other messages describe the SDK, announce the end of the setup, or guide the search of Antithesis.
    let fields = message.as_ref().map(|message| message.get("antithesis_assert")).transpose()?;
    let Some(assertion) = fields.ok().and_then(Assertion::parse) else {
        let start = String::from_utf8_lossy(&line[..line.len().min(200)]);
        fail(run, format!("invalid line `{start}` in ANTITHESIS_SDK_LOCAL_OUTPUT: expected the JSON of an SDK"));
        return None;
    };
    let Assertion { kind, name, file, line, is_hit, must_be_hit, condition, details } = assertion;
    let world = &mut *run.world.borrow_mut();
    if must_be_hit {
        let is_sometimes = kind == Kind::Sometimes;
        let kind = if is_sometimes { SiteKind::Sometimes } else { SiteKind::Reachable };
        let (index, site) = declare(world, ForeignSite::new(kind, name, file, line));
        if is_hit {
            record_visit(world, index, site, condition || !is_sometimes);
        }
    }
    let (title, what) = match kind {
        Kind::Always if is_hit && !condition => ("(always)", "the condition is false"),
        Kind::Reachability if is_hit && !must_be_hit => ("(unreachable)", "the code was reached"),
        _ => return None,
    };
    let (name, file) = (intern_str(name), intern_str(file));
    let invariant = intern::invariant(InvariantInfo { id: name, title, tags: &[], name, module: "", file, line });
    let what = details.map_or_else(|| what.to_owned(), |details| format!("{what}\n{details}"));
    Some(Violation { invariant, what, at: world.now() })
}

/// Parses JSON with the numbers that only Python writes. They become `null`.
fn parse_with_infinities(line: &[u8]) -> serde_json::Result<Value> {
    let (mut json, mut is_string) = (String::new(), false);
    for part in String::from_utf8_lossy(line).split_inclusive('"') {
        if is_string {
            json.push_str(part);
        } else {
            json.push_str(&part.replace("-Infinity", "null").replace("Infinity", "null").replace("NaN", "null"));
        }
        let is_escaped = part.bytes().rev().skip(1).take_while(|byte| *byte == b'\\').count() % 2 == 1;
        is_string ^= !is_escaped;
    }
    serde_json::from_str(&json)
}

/// The fields of an `antithesis_assert`.
struct Assertion<'a> {
    kind: Kind,
    name: &'a str,
    file: &'a str,
    line: u32,
    is_hit: bool,
    must_be_hit: bool,
    condition: bool,
    details: Option<&'a Value>,
}

#[derive(Clone, Copy, PartialEq, Eq)]
enum Kind {
    Always,
    Sometimes,
    Reachability,
}

impl<'a> Assertion<'a> {
    fn parse(fields: &'a Value) -> Option<Self> {
        let kind = match fields["assert_type"].as_str()? {
            "always" => Kind::Always,
            "sometimes" => Kind::Sometimes,
            "reachability" => Kind::Reachability,
            _ => return None,
        };
        let is_empty =
            |details: &Value| details.is_null() || details.as_object().is_some_and(serde_json::Map::is_empty);
        Some(Self {
            kind,
            name: fields["message"].as_str()?,
            file: fields["location"]["file"].as_str().unwrap_or_default(),
            line: fields["location"]["begin_line"].as_u64().unwrap_or_default() as u32,
            is_hit: fields["hit"].as_bool()?,
            must_be_hit: fields["must_hit"].as_bool()?,
            condition: fields["condition"].as_bool()?,
            details: fields.get("details").filter(|details| !is_empty(details)),
        })
    }
}

/// Returns the index of a site in the counts of the run, and its facts. The test itself may have the site, from a library.
fn declare(world: &mut World, foreign: ForeignSite) -> (usize, &'static SiteInfo) {
    let (site, others) = (foreign.info(), &mut world.sites.others);
    let index = CATALOGUE.iter().position(|linked| are_same(linked, site)).unwrap_or_else(|| {
        let known = others.iter().position(|other| are_same(ForeignSite(*other).info(), site));
        CATALOGUE.len()
            + known.unwrap_or_else(|| {
                others.push(foreign.0);
                others.len() - 1
            })
    });
    (index, site)
}

fn fail(run: &Run, message: String) {
    let process = run.world.borrow().living_actor();
    run.fail(Cause::Error { message }, process);
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn infinities_become_null_only_outside_strings() {
        let parsed = parse_with_infinities(br#"["not NaN", NaN, "\"Infinity\\", -Infinity, "", Infinity]"#).unwrap();
        assert_eq!(parsed, serde_json::json!(["not NaN", null, "\"Infinity\\", null, "", null]));
    }
}
