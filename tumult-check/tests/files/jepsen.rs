//! Histories as Jepsen, Knossos and Maelstrom write them.

use crate::{checker, expect, serial};

#[test]
fn pairs_are_independent_keys_if_nothing_else_makes_sense() {
    let mut register = checker("cas-register");
    let history = |last| serial(&["write [0 1]", "write [1 2]", "cas [1 [2 3]]", last]);
    expect(&register, &history("read [0 nil] > [0 1]"), 0, "with independent keys");
    expect(&register, &history("read [1 nil] > [1 2]"), 1, "at key `1`");
    // This register contains pairs.
    expect(&register, &serial(&["write [0 1]", "write [1 2]", "read nil > [1 2]"]), 0, "linearizable (3 operations)");
    expect(&register, &serial(&["write [0 1]", "cas [[0 1] [1 2]]"]), 0, "linearizable (2 operations)");
    let other_key = history("read [0 nil] > [1 3]");
    expect(&register, &other_key, 1, "add `--independent`");
    register.independent = Some(true);
    expect(&register, &other_key, 2, "line 7: the reply to `read` is not a pair with the key 0");
    expect(&register, &serial(&["write 1"]), 2, "is not a pair");
    register.independent = Some(false);
    expect(&register, &history("read [0 nil] > [0 1]"), 1, "not linearizable: ");
}

#[test]
fn logs_are_read_with_each_prefix_and_among_other_messages() {
    let prefixes = [
        "INFO  jepsen.util - ",
        "INFO [2025-03-04 05:06:07,008] jepsen worker 0 - jepsen.util ",
        "2025-03-04 05:06:07,008{GMT}\tINFO\t[jepsen worker 0] jepsen.print: ",
        "[jepsen worker 0] INFO jepsen.util - ",
    ];
    let other = "WARN [2025-03-04 05:06:07,008] jepsen worker 1 - jepsen.generator.interpreter Process 1 crashed\n\
                 java.net.SocketTimeoutException: Read timed out\n\tat java.base/Socket.read(Socket.java:1)\n";
    let results =
        "INFO [2025-03-04 05:06:09,000] jepsen test runner - jepsen.core {:valid? true,\n :ok 3}\n\nAll good\n";
    for prefix in prefixes {
        let log = |read: &str| {
            let events = serial(&["write 1", &format!("read nil > {read}")]) + ":nemesis\t:info\t:start\t#<cut\n";
            let lines: String = events.lines().map(|event| [prefix, event, "\n", other].concat()).collect();
            format!("Starting 3 nodes\n{lines}{results}")
        };
        expect(&checker("register"), &log("1"), 0, "(2 operations)");
        expect(&checker("register"), &log("2"), 1, "read → 2");
        expect(&checker("register"), &log(""), 2, "not an event");
        expect(&checker("register"), &log("1").replace("0\t:ok\t:read", ":ok\t:read"), 2, "not an event");
        expect(&checker("set"), &log("#{1 2 ...}"), 2, "check `history.edn` instead");
        let twice = log("1") + "INFO [2025-03-04 05:07:00,000] jepsen test runner - jepsen.core Running test:\n";
        expect(&checker("register"), &twice, 2, "a second test begins");
    }
}

#[test]
fn errors_may_contain_dashes_and_line_breaks() {
    for error in ["no quorum - 2 of 5", "ERROR: aborted\n  Detail: \"a\" (1\n  Hint: retry", "[:timeout \"a - b\"]"] {
        let history = |read| format!("1\t:invoke\t:write\t2\n1\t:info\t:write\t2\t{error}\n{}", serial(&[read]));
        expect(&checker("register"), &history("read nil > 2"), 0, "(2 operations)");
        expect(&checker("register"), &history("read nil > 3"), 1, "read → 3");
    }
    expect(&checker("register"), &serial(&["write \"a - b\"", "read nil > \"a - b\""]), 0, "(2 operations)");
    expect(&checker("register"), &(serial(&["write 1"]) + "stray text\n"), 2, "line 3: not an event");
}

#[test]
fn conventions_of_knossos_are_offered_in_the_explanation() {
    let crashed = "0 :invoke :acquire nil\n0 :info :acquire nil\n5 :invoke :release nil\n5 :ok :release nil\n";
    let cases = [
        ("register", serial(&["write 1", "read nil"]), serial(&["write 1", "read nil", "read nil > 2"])),
        ("mutex", crashed.to_owned(), crashed.to_owned() + &serial(&["release nil"])),
        (
            "multi-register",
            serial(&["txn [[:write :x 1]]", "txn [[:read :x nil]]"]),
            serial(&["txn [[:write :x 1]]", "txn [[:read :x nil] [:read :y nil]] > [[:read :x nil] [:read :y 1]]"]),
        ),
    ];
    for (model, lenient, wrong) in cases {
        let mut checker = checker(model);
        expect(&checker, &lenient, 1, "add `--knossos`");
        checker.knossos = true;
        expect(&checker, &lenient, 0, "linearizable");
        expect(&checker, &wrong, 1, "not linearizable");
    }
}

#[test]
fn write_may_have_its_value_in_the_completion() {
    expect(&checker("register"), &serial(&["write nil > 4", "read nil > 4"]), 0, "linearizable");
    expect(&checker("register"), &serial(&["write nil > 4", "read nil"]), 1, "write 4");
}

#[test]
fn drain_takes_all_elements_of_a_queue_in_their_order() {
    let queue = checker("queue");
    let history = |drain| serial(&["enqueue 1", "enqueue 2", drain]);
    expect(&queue, &history("drain nil > [1 2]"), 0, "(3 operations)");
    for drain in ["drain nil > [2 1]", "drain nil > [1]", "drain nil", "drain nil > [1 2 2]"] {
        expect(&queue, &history(drain), 1, "not linearizable");
    }
    let crashed = |last| history("enqueue 3") + "1 :invoke :drain nil\n1 :info :drain nil\n" + &serial(&[last]);
    expect(&queue, &crashed("drain nil > [3]"), 0, "linearizable");
    expect(&queue, &crashed("drain nil > [3 1]"), 1, "not linearizable");
    let shared = "1 :invoke :drain nil\n".to_owned() + &serial(&["dequeue nil > 2"]) + "1 :ok :drain [1 3]\n";
    expect(&queue, &(history("enqueue 3") + &shared), 0, "linearizable");
}

#[test]
fn registers_start_with_their_initial_values() {
    let mut registers = checker("multi-register");
    let history = serial(&["txn [[:read :x nil] [:read 1 nil]] > [[:read :x 0] [:read 1 0]]"]);
    for (initial, status) in [("null", 1), ("0", 0), (r#"{"x":0,"1":0}"#, 0), (r#"{"x":0}"#, 1)] {
        registers.initial = serde_json::from_str(initial).ok();
        expect(&registers, &history, status, "linearizable");
    }
}
