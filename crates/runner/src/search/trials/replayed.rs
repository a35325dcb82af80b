//! Tokens replay to their runs in new processes.

use std::path::{Path, PathBuf};
use std::process::Command;

use super::{Dice, random, search_of, small};
use crate::search::builder::Search;
use crate::search::isolation::Isolation;
use crate::search::token::Token;
use tumult_base::ChoicesInternals as _;
use tumult_base::judge::Obligation;
use tumult_kernel::trace::{TraceHash, TraceHashInternals as _};

/// Names a file for the new process. Each line has a token and the failure of its run.
const TOKENS: &str = "TUMULT_TEST_TOKENS";

const MANY: usize = 200;
/// Number of tokens that get their own process.
const ALONE: usize = 20;

/// The harness name of the test that the new process runs.
const CHILD: &str = "search::trials::replayed::planted_tokens_replay_to_their_failures";

/// Runs in the new process: replays each token as a test of the harness would.
#[ignore = "planted: another test runs it"]
#[test]
fn planted_tokens_replay_to_their_failures() {
    let path = std::env::var_os(TOKENS).expect("this test is started by another test");
    for line in std::fs::read_to_string(path).unwrap().lines() {
        let (token, failure) = line.split_once(' ').unwrap();
        // A differing trace is reported on standard error.
        let found = search_of(token).unwrap().run(small);
        let now = found.failure().map_or_default(ToString::to_string);
        assert_eq!(now.lines().next().unwrap_or_default(), failure, "{token}");
        assert!(found.report().is_none_or(|report| !report.contains("the token was made from")), "{token}");
    }
}

/// Runs the tokens in a new process. Returns whether it passed, and its output.
fn child(lines: &[String], file: &Path) -> (bool, String) {
    std::fs::write(file, lines.concat()).unwrap();
    let mut command = Command::new(std::env::current_exe().unwrap());
    command.args(["--exact", CHILD, "--ignored", "--nocapture"]).env(TOKENS, file);
    let output = command.output().unwrap();
    let text = String::from_utf8_lossy(&output.stdout).into_owned() + &String::from_utf8_lossy(&output.stderr);
    assert!(text.contains("running 1 test"), "{text}");
    (output.status.success(), text)
}

fn line(token: &Token, failure: &str) -> String {
    format!("{token} {}\n", failure.lines().next().unwrap_or_default())
}

struct File(PathBuf);

impl File {
    fn new(name: &str) -> Self {
        Self(std::env::temp_dir().join(format!("tumult-{name}-{}", std::process::id())))
    }
}

impl Drop for File {
    fn drop(&mut self) {
        let _ = std::fs::remove_file(&self.0);
    }
}

#[test]
fn random_tokens_replay_to_their_traces_in_new_processes() {
    let mut dice = Dice(0);
    let made: Vec<_> = (0..MANY).map(|_| random(&mut dice)).collect();
    let failing = made.iter().filter(|(_, failure)| failure.is_some()).count();
    assert!((MANY / 10..MANY * 9 / 10).contains(&failing), "{failing} of {MANY} fail");
    let with = |part: fn(&Token) -> bool| made.iter().filter(|(token, _)| part(token)).count();
    assert!(with(|t| t.plan.is_some()) > MANY / 4 && with(|t| !t.choices.is_default()) > MANY / 4);

    let lines: Vec<String> = made
        .iter()
        .map(|(token, failure)| line(token, &failure.as_ref().map_or_default(ToString::to_string)))
        .collect();
    let file = File::new("tokens");
    let alone = lines.iter().take(ALONE).map(std::slice::from_ref);
    for batch in alone.chain([&lines[ALONE..]]) {
        let (passed, text) = child(batch, &file.0);
        assert!(passed && !text.contains("the token was made from"), "{text}");
    }
}

#[test]
fn replay_warns_if_the_trace_differs() {
    let mut dice = Dice(0);
    let (token, failure) = (0..MANY).map(|_| random(&mut dice)).find(|made| made.1.is_none()).unwrap();
    let other = Token { trace: Some(TraceHash::from_bits(7)), ..token };
    assert!(failure.is_none());
    let file = File::new("other-token");
    let (passed, text) = child(&[line(&other, "")], &file.0);
    assert!(passed && text.contains("note: the token was made from a run with trace 0000000000000007"), "{text}");
    assert!(text.contains("has changed since") && !text.contains("it was made on"), "{text}");
    let (passed, text) = child(&[line(&other, "it fails")], &file.0);
    assert!(!passed, "{text}");
}

#[test]
fn replay_names_another_architecture_only_if_the_trace_differs() {
    let mut dice = Dice(0);
    let (token, _) = (0..MANY).map(|_| random(&mut dice)).find(|made| made.1.is_none()).unwrap();
    let same = Token { architecture: "riscv64".into(), ..token };
    let other = Token { trace: Some(TraceHash::from_bits(7)), ..same.clone() };
    let file = File::new("other-architecture");
    let names_it = [same, other].map(|token| child(&[line(&token, "")], &file.0).1.contains("it was made on riscv64"));
    assert_eq!(names_it, [false, true]);
}

#[test]
fn pass_of_a_token_from_another_architecture_is_doubted_unless_its_trace_is_the_same() {
    let mut dice = Dice(0);
    let (own, _) = (0..MANY).map(|_| random(&mut dice)).find(|made| made.1.is_none()).unwrap();
    let doubts =
        |token: Token| search_of(&token.to_string()).unwrap().run(small).ledger.misses(Obligation::Pin).count();
    let traces = [own.trace, Some(TraceHash::from_bits(7)), None];
    assert_eq!(traces.map(|trace| doubts(Token { trace, architecture: "riscv64".into(), ..own.clone() })), [0, 1, 1]);
    assert_eq!(traces.map(|trace| doubts(Token { trace, ..own.clone() })), [0; 3]);
}

#[cfg(target_os = "linux")]
#[test]
fn passing_pin_from_another_architecture_is_doubted_if_its_isolated_run_differs() {
    let doubts = |architecture: &str, isolation: Isolation| {
        let token = Token::new("pinned", 1.into(), tumult_kernel::task::Schedule::Fifo);
        let token = Token { trace: Some(TraceHash::from_bits(7)), architecture: architecture.into(), ..token };
        let search = Search { pinned: vec![("pins.txt:1".into(), token)], ..Search::new("pinned") };
        let found = search.seeds(1).isolation(isolation).run(|sim| {
            sim.client("idle", || async {});
            sim.run();
        });
        found.ledger.misses(Obligation::Pin).filter(|text| text.contains("may miss its bug")).count()
    };
    assert_eq!(doubts("riscv64", Isolation::Process), 1);
    assert_eq!(doubts("riscv64", Isolation::Auto), 0);
    assert_eq!(doubts(std::env::consts::ARCH, Isolation::Process), 0);
}
