//! Files that allow no verdict, and values that only look equal.

use tumult_check::transactions::Level;

use crate::{checker, expect, serial};

/// A write and a read as JSON lines.
fn json(written: &str, read: &str) -> String {
    let events =
        [("invoke", "write", written), ("ok", "write", written), ("invoke", "read", "null"), ("ok", "read", read)];
    events
        .map(|(kind, f, value)| format!(r#"{{"process":0,"type":"{kind}","f":"{f}","value":{value}}}"#) + "\n")
        .concat()
}

#[test]
fn missing_and_misspelt_fields_are_refused() {
    let history = json("1", "1");
    for (from, to, reason) in [
        ("\"value\"", "\"val\"", "line 1: the event has `val`, but no `value`"),
        ("\"value\"", "\"data\"", "line 1: `write` has no `value`"),
        ("\"read\",\"value\":1", "\"read\"", "line 4: `read` has no `value`"),
        ("\"process\"", "\"proces\"", "has `proces`, but no `process`"),
        ("\"process\":0", "\"process\":0,\"Key\":1", "has `Key`, but no `key`"),
        ("\"process\":0,\"type\":\"ok\"", "\"type\":\"ok\"", "line 2: the event has no `process`"),
        ("\"ok\"", "\"ok\",\"key\":1", "write the same `key` in both events"),
    ] {
        expect(&checker("register"), &history.replace(from, to), 2, reason);
    }
    let times = history.replacen("\"ok\"", "\"ok\",\"time\":9", 1).replace("\"read\"", "\"read\",\"time\":1");
    expect(&checker("register"), &times, 2, "line 1: the event has no `time`");
}

#[test]
fn history_without_invocations_supports_no_claim_about_real_time() {
    expect(&checker("register"), "0 :ok :write 1\n1 :ok :read 1\n", 2, "no `invoke` events");
    expect(&checker("register"), "0 :ok :write 1\n1 :ok :read 2\n", 1, "not linearizable");
    let mut lists = checker("list-append");
    expect(&lists, "0 :ok :txn [[:append :x 1]]\n", 2, "no `invoke` events");
    lists.level = Some(Level::Serializable.into());
    expect(&lists, "0 :ok :txn [[:append :x 1]]\n", 0, "serializable");
}

#[test]
fn values_are_compared_exactly() {
    let numbers = [
        ("18446744073709551616", "18446744073709551617"),
        ("9007199254740992.0", "9007199254740993.0"),
        ("0.1", "0.10000000000000000001"),
        ("1e-400", "0"),
        (r#""\ud83d\ude00""#, r#""\ud83d\ude01""#),
        ("1", "\"1\""),
    ];
    let edn = |written: &str, read: &str| serial(&[&format!("write {written}"), &format!("read nil > {read}")]);
    for (written, read) in numbers {
        for format in [json as fn(&str, &str) -> String, edn] {
            expect(&checker("register"), &format(written, written), 0, "linearizable");
            expect(&checker("register"), &format(written, read), 1, "not linearizable");
        }
    }
    for (written, read, status) in
        [(":a", "\"a\"", 1), ("[1 2]", "[2 1]", 1), ("#{1 #{:b :a}}", "#{#{:a :b} 1}", 0), ("2.50M", "2.5", 0)]
    {
        expect(&checker("register"), &edn(written, read), status, "linearizable");
    }
    expect(&checker("kv"), &serial(&["put 1", "get nil > \"1\""]), 2, "the value 1 also occurs as a string");
    expect(&checker("register"), &serial(&["write [1 1]", "read [\"1\" nil] > [\"1\" 1]"]), 2, "the key 1 also occurs");
}

#[test]
fn option_of_another_model_is_refused() {
    let mut bank = checker("bank");
    bank.knossos = true;
    expect(&bank, &serial(&["read nil > {0 1}"]), 2, "`--knossos` applies to `--model register`");
}
