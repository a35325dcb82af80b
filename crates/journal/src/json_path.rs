//! Names the field of a JSON text at which an error occurred.

use std::fmt::Write as _;

/// One step from the root of a JSON text to a value.
enum Step<'a> {
    /// A key of an object; empty before the first one.
    Key(&'a str),
    Index(usize),
}

/// Returns the path of the value at which `serde_json` stopped, such as `during.probes[0].shape`, or `.` for the root.
pub(super) fn at(json: &str, error: &serde_json::Error) -> String {
    let lines = json.split_inclusive('\n').take(error.line().saturating_sub(1));
    let end = lines.map(str::len).sum::<usize>() + error.column();
    let mut path = vec![];
    let mut expects_key = false;
    let mut rest = json.get(..end).unwrap_or(json);
    while let Some(at) = rest.find(['"', '{', '[', '}', ']', ',', ':']) {
        let found = rest.as_bytes()[at];
        rest = &rest[at + 1..];
        match found {
            b'"' => {
                let end = string_end(rest);
                if let (true, Some(Step::Key(key))) = (expects_key, path.last_mut()) {
                    *key = &rest[..end];
                }
                rest = rest.get(end + 1..).unwrap_or("");
            }
            b'{' => path.push(Step::Key("")),
            b'[' => path.push(Step::Index(0)),
            b'}' | b']' => drop(path.pop()),
            b',' => {
                if let Some(Step::Index(index)) = path.last_mut() {
                    *index += 1;
                }
            }
            _ => {}
        }
        expects_key = matches!(found, b'{' | b',') && matches!(path.last(), Some(Step::Key(_)));
    }
    print(&path)
}

/// Returns the position of the quotation mark that ends a string, or the length if the string is cut off.
fn string_end(text: &str) -> usize {
    let mut escaped = false;
    let ends = |byte: u8| {
        let ends = byte == b'"' && !escaped;
        escaped = byte == b'\\' && !escaped;
        ends
    };
    text.bytes().position(ends).unwrap_or(text.len())
}

fn print(path: &[Step<'_>]) -> String {
    let mut text = String::new();
    for step in path {
        match step {
            Step::Key("") => {}
            Step::Key(key) if text.is_empty() => text.push_str(key),
            Step::Key(key) => drop(write!(text, ".{key}")),
            Step::Index(index) => drop(write!(text, "[{index}]")),
        }
    }
    if text.is_empty() { ".".to_owned() } else { text }
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;

    #[derive(Debug, Deserialize)]
    #[serde(deny_unknown_fields)]
    #[allow(dead_code, reason = "the tests only parse")]
    struct Tree {
        size: u8,
        #[serde(default)]
        children: Vec<Tree>,
    }

    #[test]
    fn error_path_leads_to_the_value() {
        for (json, path) in [
            (r#"{"size": "x"}"#, "size"),
            (r#"{"size": 1, "children": [{"size": 1}, {"size": 300}]}"#, "children[1].size"),
            ("{\"size\": 1,\n \"children\": [{\"size\": 1,\n \"children\": [{}]}]}", "children[0].children[0]"),
            (r#"{"size": 1, "co\"lour": "{[,"}"#, r#"co\"lour"#),
            (r#"{"children": []}"#, "."),
            ("7", "."),
        ] {
            let error = serde_json::from_str::<Tree>(json).unwrap_err();
            assert_eq!(super::at(json, &error), path, "{json}: {error}");
        }
    }
}
