//! Tasks that wait forever are shown with the code that waits.

use tumult_sim::net::Mailbox;

use super::{explained, part};

#[test]
fn deadlock_shows_the_code_that_waits() {
    let found = explained("waits", |sim| {
        sim.process("server", || async {
            let mailbox = Mailbox::<u64>::bind(9).await.unwrap();
            mailbox.recv().await.unwrap();
        });
        sim.client("client", || async {
            let mailbox = Mailbox::<u64>::bind(0).await.unwrap();
            mailbox.send("server:9", &1).unwrap();
            mailbox.recv().await.unwrap().0
        });
        sim.run();
    });
    let what = part(found.report().unwrap(), "WHAT");
    assert_eq!(what[0], "deadlock: no event is left, but client has not finished");
    let waits =
        what.iter().position(|line| line.ends_with("waits for `mailbox.recv().await.unwrap().0`, since 0.000s"));
    let (file, line) = what[waits.expect("the client's code") + 1].trim().rsplit_once(':').expect("a line");
    let code = include_str!("waits.rs").lines().nth(line.parse::<usize>().unwrap() - 1).unwrap();
    assert!(file.ends_with("explain/waits.rs") && code.trim() == "mailbox.recv().await.unwrap().0", "{what:#?}");
}

#[test]
fn deadlock_shows_a_wait_that_keeps_its_first_waker() {
    let found = explained("oneshot", |sim| {
        sim.client("client", || async {
            let (_sender, answer) = tokio::sync::oneshot::channel::<u64>();
            answer.await.unwrap()
        });
        sim.run();
    });
    let what = part(found.report().unwrap(), "WHAT");
    assert!(what.iter().any(|line| line.ends_with("waits for `answer.await.unwrap()`, since 0.000s")), "{what:#?}");
}
