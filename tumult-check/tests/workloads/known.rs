//! Small histories with known verdicts, for each workload.

use tumult_check::checker::{Checker, Verdict};

use crate::{checker, judge, notation};

/// Checks each line: `valid`, `undecided` or the name of a violation, and then a history.
fn expect(checker: &Checker, histories: &str) {
    for line in histories.lines().filter(|line| !line.is_empty()) {
        let (expected, history) = line.split_once(' ').unwrap();
        let (verdict, text) = judge(checker, &notation::history(history));
        let found = match verdict {
            Verdict::Consistent => "valid",
            Verdict::Undecided => "undecided",
            Verdict::Violated => text.lines().next().unwrap().rsplit(": ").next().unwrap(),
        };
        assert_eq!(found, expected, "{history}: {text}");
    }
}

#[test]
fn bank_keeps_its_total() {
    let histories = r#"
valid 0:read>{"0":7,"1":3} 0:transfer={"from":0,"to":1,"amount":2} 1:read>{"0":5,"1":5}
wrong-total 0:read>{"0":7,"1":3} 1:read>{"0":5,"1":3}
wrong-total 0:read>{"0":7,"1":3} 1:read>{"0":7}
wrong-total 0:read>{"0":9223372036854775807,"1":9223372036854775807,"2":2} 1:read>{"0":0}
negative-balance 0:read>{"0":11,"1":-1}
missing-balance 0:read>{"0":10,"1":null}
undecided 0:transfer={"from":0,"to":1,"amount":2} 1(read 1?
undecided 0:read>{}
undecided 0:transfer={"from":0,"to":1} 0:read>{"0":10}
"#;
    let mut bank = checker("bank");
    expect(&bank, histories);
    (bank.total, bank.negative_balances) = (Some(10), true);
    expect(&bank, "valid 0:read>{\"0\":11,\"1\":-1}\nwrong-total 0:read>{\"0\":9} 0:read>{\"0\":9}");
}

#[test]
fn set_keeps_its_elements() {
    let histories = "
valid 0:add=1 0:add=2 1:read>[2,1]
valid 0:broadcast=1 1:read 1:read>[1]
valid 0:add=1 0(add=2 0? 1:read>[1]
valid 0:add=1 1:read>[1] 0:add=2
lost-element 0:add=1 0:add=2 1:read>[2]
lost-element 0(add=1 0? 1:read>[1] 1:read>[]
unexpected-element 0:add=1 0(add=2 0! 1:read>[1,2]
unexpected-element 1:read>[1] 0:add=1
duplicate-element 0:add=1 1:read>[1,1]
undecided 0:add=1
undecided 0:read>[]
valid 0:add=[7,1] 0:add=[8,2] 1:read=[7,null]>[7,[1]] 1:read=[8,null]>[8,[2]]
lost-element 0:add=[7,1] 0:add=[8,2] 1:read=[7,null]>[7,[1]] 1:read=[8,null]>[8,[]]
";
    let mut set = checker("set-full");
    expect(&set, histories);
    set.no_stale_reads = true;
    expect(&set, "stale-read 0:add=1 1:read>[] 1:read>[1]\nvalid 0(add=1 1:read>[] 0) 1:read>[1]");
}

#[test]
fn reads_agree_on_the_order_of_writes() {
    let read = |x: &str, y: &str| format!(r#"0:read=[["r",0,null],["r",1,null]]>[["r",0,{x}],["r",1,{y}]]"#);
    let (x, y, both) = (read("1", "null"), read("null", "1"), read("1", "1"));
    let write = r#"1:write=[["w",0,1]]>[["w",0,1]]"#;
    let histories = [
        format!("valid {write} {both} {x}"),
        format!("long-fork {x} {both} {y}"),
        format!("conflicting-values {x} {}", read("2", "1")),
        format!("undecided {write} {write} {x} {y}"),
        format!("undecided {write} {x}"),
    ];
    expect(&checker("long-fork"), &histories.join("\n"));
}

#[test]
fn queue_delivers_each_element() {
    let histories = "
valid 0:enqueue=1 0:enqueue=2 1:dequeue>2 1:drain>[1]
valid 0:enqueue=1 1:dequeue>1 1:drain>[1]
valid 0:enqueue=1 0(enqueue=2 0? 1:drain>[1]
lost-element 0:enqueue=1 0:enqueue=2 1:drain>[2]
lost-element 0:enqueue=1 0:enqueue=1 1:drain>[1]
lost-element 0:enqueue=1 1:dequeue
lost-element 0:enqueue=1 0:enqueue=2 2(dequeue 2? 1:drain>[]
unexpected-element 0(enqueue=1 0! 1:drain>[1]
undecided 0:enqueue=1 0:enqueue=2 1:dequeue>1
undecided 0:enqueue=1 2(dequeue 2? 1:drain>[]
undecided 0:enqueue=1 0:enqueue=2 2(drain 2? 1:drain>[]
undecided 0:drain>[]
";
    expect(&checker("total-queue"), histories);
}

#[test]
fn ids_are_unique() {
    let histories = r#"
valid 0:generate>1 1:generate>"1" 0(generate>1 0!
duplicate-id 0:generate>[1,2] 1:generate>3 1:generate>[1,2]
undecided 0:generate>1
undecided 0:generate>1 0:generate
"#;
    expect(&checker("unique-ids"), histories);
}

#[test]
fn counter_stays_within_its_bounds() {
    let histories = "
valid 0:add=2 0(add=3 1:read>4 0) 1:read>5
valid 0(add=-3 0? 1:read>-3 1:read>0
out-of-bounds 0:add=2 1:read>1
out-of-bounds 0(add=2 0! 1:read>2
out-of-bounds 1:read>2 0:add=2
out-of-bounds 0:add-and-get=2>0
undecided 0:add=1
";
    expect(&checker("counter-bounds"), histories);
}

#[test]
fn violation_names_its_operations_and_lines() {
    let (_, text) = judge(&checker("set-full"), &notation::history("3:add=1 3:add=2 4:read>[]"));
    let expected = "not valid: lost-element\n\nlost-element (1 of 2): operation 2 of client 4 did not read 1, which was in \
                    the set when operation 0 of client 3 completed, and no later read returned it (invoked in line 1 and \
                    line 5)";
    assert_eq!(text, expected);
}
