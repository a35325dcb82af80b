//! Sends arbitrary text through a capture into each kind of place. Real servers, the shell and Python decode it.

use serde_json::{Value, json};
use tumult_sim::Seed;
use tumult_sim::trace::Key;

use crate::{Ran, run};

/// Returns some known values, and drawn ones, without the `excluded` characters.
fn texts(excluded: fn(char) -> bool) -> Vec<String> {
    let known = ["ab", "a+b", "O'Brien", "O'B $x \"y", "$(echo ran)", "", "\\", "{hex}{n}", "%41", "007"];
    let ascii = (0..128).map(char::from);
    let chars: Vec<char> = ascii.chain("'\"\\$`%+&=/?# \né€😀".repeat(8).chars()).filter(|c| !excluded(*c)).collect();
    let mut stream = Key::root(Seed(1)).stream();
    let drawn = (0..70).map(|n| (0..=n % 16).map(|_| *stream.choose(&chars).unwrap()).collect());
    known.map(str::to_owned).into_iter().chain(drawn).collect()
}

/// Runs a file in which each of the `readers` verifies each of the `values`: `{v}`, which is `{hex}` in hexadecimal.
fn verify(name: &str, servers: &Value, values: &[String], readers: &[Value]) -> Ran {
    let request = json!({ "http": "http://web/new/{n}", "expect": r"(?s)^(?<hex>\w*);(?<v>.*)$" });
    // BASELINE and DURING alone have a request for each value.
    let every = format!("{}ms", (2000 / values.len()).min(200));
    let client = |(n, reader)| json!({ "name": format!("c{n}"), "every": every, "request": request, "verify": reader });
    let file = json!({
        "title": "captures",
        "seeds": 1,
        "phases": { "warmup": "0s", "baseline": "1s", "during": "1s" },
        "servers": servers,
        "machines": [{
            "name": "web",
            "command": "python3 -SB /captures.py",
            "files": { "/captures.py": concat!(env!("CARGO_MANIFEST_DIR"), "/tests/files/captures.py") },
            // The variables of a machine have placeholders too.
            "env": { "VALUES": json!(values).to_string().replace('{', r"\u007b") },
            "ready": { "port": 80 },
        }],
        "workload": readers.iter().enumerate().map(client).collect::<Vec<_>>(),
    });
    run(name, toml::to_string(&file).unwrap(), &[("TUMULT_CHECK", "off")])
}

fn by_http(path: &str, headers: &Value, body: &str) -> Value {
    json!({ "http": format!("http://web/{path}"), "headers": headers, "send": body, "expect": "^{hex}$" })
}

#[test]
fn urls_and_bodies_carry_any_text() {
    let (none, form) = (json!({}), json!({ "Content-Type": "application/x-www-form-urlencoded" }));
    let readers = |v: &str| {
        [
            by_http(&format!("path/{v}"), &none, ""),
            by_http(&format!("query/?a={v}&v={v}&b=1"), &none, ""),
            by_http("form/", &form, &format!("v={v}&b=1")),
            by_http("json/", &none, r#"{"a": {v:text}, "v": "{v}"}"#),
            by_http("json/", &none, r#"{"a": "{v}", "v": {v:text}}"#),
        ]
    };
    verify("urls.toml", &json!([]), &texts(|_| false), &readers("{v:text}")).assert_finding("", "");
    let mut without_syntax = texts(|c| "/=".contains(c));
    without_syntax.retain(|text| text != "%41");
    verify("urls.toml", &json!([]), &without_syntax, &readers("{v}")[..3]).assert_finding("", "");
    verify("urls.toml", &json!([]), &["a+b".into()], &readers("{v:raw}")[1..2])
        .assert_finding("LOST_EFFECT", "`612062`");
}

#[test]
fn header_carries_any_text_without_control_characters() {
    let readers = [by_http("header/", &json!({ "v": "<{v}>" }), "")];
    verify("header.toml", &json!([]), &texts(char::is_control), &readers).assert_finding("", "");
    let refused = verify("header.toml", &json!([]), &["a\nb".into()], &readers);
    refused.assert_fails_with(&[r#"cannot send `"a\nb"` as `{v}`: a header cannot contain"#]);
    assert!(!refused.report.contains("LOST_EFFECT"), "{}", refused.report);
}

#[test]
fn command_carries_any_text_without_a_zero_byte() {
    let script = r#"printf '<%s>' "{v}" '{v}' {v:text} "$0""#;
    let readers = [json!({ "command": ["sh", "-c", script, "{v}"], "expect": "^(?:<{v}>){4}$" })];
    verify("shell.toml", &json!([]), &texts(|c| c == '\0'), &readers).assert_finding("", "");
    verify("shell.toml", &json!([]), &["\0".into()], &readers).assert_fails_with(&["cannot contain a zero byte"]);
}

#[test]
fn redis_argument_carries_any_text() {
    let decoded = ["EVAL", "return cjson.decode(ARGV[1]).v", "0", r#"{"v": "{v}"}"#];
    let readers = [json!("ECHO {v}"), json!(decoded)].map(|words| json!({ "redis": words, "expect": "^{v}$" }));
    verify("redis.toml", &json!([{ "name": "db", "kind": "redis" }]), &texts(|_| false), &readers)
        .assert_finding("", "");
}

#[test]
fn postgres_carries_any_text_without_a_zero_byte() {
    let sql =
        "SELECT /* ' */ 'x' || encode(convert_to('{v}' || E'{v}' || -- '\n {v:text} || $q$z{v}$q$, 'UTF8'), 'hex')";
    let readers = [json!({ "sql": sql, "expect": "^x{hex}{hex}{hex}7a{hex}$" })];
    for setting in ["on", "off"] {
        let servers =
            json!([{ "name": "db", "kind": "postgres", "options": { "standard_conforming_strings": setting } }]);
        verify("postgres.toml", &servers, &texts(|c| c == '\0'), &readers).assert_finding("", "");
    }
}

#[test]
fn mariadb_carries_any_text() {
    let sql = "SELECT concat('x', lower(hex(concat('{v}', # '\n \"{v}\", {v:text}))))";
    let readers = [json!({ "sql": sql, "expect": "^x{hex}{hex}{hex}$" })];
    for mode in ["TRADITIONAL", "NO_BACKSLASH_ESCAPES"] {
        let servers = json!([{ "name": "db", "kind": "mariadb", "options": { "sql_mode": mode } }]);
        verify("mariadb.toml", &servers, &texts(|_| false), &readers).assert_finding("", "");
    }
}
