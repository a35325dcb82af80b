//! A token, and the command around it, work wherever the user takes them.

use crate::{Ran, User};

fn trace(ran: &Ran) -> &str {
    ran.line("SOUND ").split_once(", trace").expect(&ran.text).1
}

#[test]
fn run_has_the_same_trace_in_another_checkout_and_its_pin_notes_a_change() {
    let user = User::new("moved");
    let test = "cargo tumult test --test outcomes real_paths --seeds 1 --no-native";
    let found = user.run(test);
    // Unlike the first one, this checkout is in a folder that each simulated disk has.
    let folder = format!("/tmp/tumult-moved-{}", std::process::id());
    let copy = format!("{folder}/{}/copy", "long-".repeat(40));
    user.run(&format!("mkdir -p {copy} && cp -r .cargo Cargo.* macros src tests {copy}")).has(0, &[]);
    let there = |line: &str| user.run(&format!("cd {copy} && export CARGO_TARGET_DIR={folder}/built && {line}"));
    let race = user.run("cargo tumult test --test outcomes loses_an_update --seeds 200 --no-native");
    for found in [&found, &race] {
        let replayed = there(found.line("REPLAY "));
        assert_eq!(trace(replayed.has(1, &["fails with seed"])), trace(found));
        assert!(!replayed.text.contains("has changed"), "{}", replayed.text);
    }

    there(found.pin()).has(0, &["pinned in "]);
    there(&format!("touch repaired && {test}"))
        .has(0, &["no longer fails and stays pinned", "nearby runs found nothing"]);
    std::fs::remove_dir_all(folder).unwrap();
}

#[test]
fn commands_with_control_characters_work_when_pasted() {
    let user = User::new("pasted");
    let script = "printf \"\\033[2J\" >\"/\u{1b}[2J\"; echo \"\u{1b}[2J\"\ntest \"$TAB\" != \"a\tb\"\n";
    let found = user.run(&format!("cargo tumult exec --seeds 1 --env 'TAB=a\tb' -- sh -c '{script}'"));
    let merged = user.run(r#"cargo tumult merge "$TUMULT_OUT" --output "$OWN/merged""#);
    for printed in [&found, &merged] {
        let replayed = user.run(printed.line("REPLAY "));
        replayed.has(1, &["fails with seed", r"\u001b[2J"]);
        assert!(!printed.text.contains('\u{1b}') && !replayed.text.contains('\u{1b}'));
    }
}

#[test]
fn failed_replay_keeps_an_earlier_capture() {
    let user = User::new("capture");
    let found = user.run(r#"cargo tumult exec --seeds 1 false; echo earlier >"$OWN/packets""#);
    let replay = format!(r#"{} --pcap "$OWN/packets""#, found.line("REPLAY "));
    user.run(&replay.replace("--exec false", "--exec true")).has(1, &["a different command line"]);
    assert_eq!(user.read("packets"), "earlier\n");
    user.run(&format!(r#"{replay}; ! grep earlier "$OWN/packets""#)).has(0, &["wrote the packets"]);
}
