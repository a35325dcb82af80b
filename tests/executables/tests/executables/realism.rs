//! Each difference between the two levels of realism.

use std::time::Duration;

use tumult_sim::disk::{DiskConfig, DiskModel};
use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::Search;
use tumult_sim::{Fault, Realism};

use super::*;

const SECOND: Duration = Duration::from_secs(1);

/// Returns the results of a typical and of an adversarial run.
fn both<T>(run: impl Fn(&mut Sim) -> T) -> [T; 2] {
    [Realism::Typical, Realism::Adversarial].map(|realism| {
        let mut sim = recorded(1);
        sim.realism(realism);
        run(&mut sim)
    })
}

#[test]
fn options_of_sockets_have_their_effects() {
    let program = compile("options", "options", &[]);
    let effects = both(|sim| {
        sim.client("client", command(&program));
        sim.run();
        output_of(sim).iter().filter_map(|line| line.chars().last()).collect::<String>()
    });
    assert_eq!(effects, ["1111111", "0000000"]);
}

#[test]
fn power_loss_keeps_old_files_and_empties_those_in_memory() {
    let script = "[ -e /run/app/declared ] || exit 1; if [ -e /booted ]; then echo $(cat /old /new /run/app/a /dev/shm/b 2>&-); \
                  else : >/booted; echo a >/run/app/a; echo b >/dev/shm/b; sync; echo old >/old; sleep 30; echo new >/new; sleep 99; fi";
    let found = both(|sim| {
        let machine = sim.client("client", command("/bin/sh").args(["-c", script]).file_with("/run/app/declared", ""));
        sim.disk(machine, DiskConfig::default().model(DiskModel::Ext4).survival(0.0));
        sim.fault(Fault::power_loss(machine).at(40 * SECOND).lasting(SECOND));
        sim.run();
        output_of(sim).concat()
    });
    assert_eq!(found, ["old", "a b"]);
}

/// Sends messages one by one over a slow link. Returns the lengths of the first reads, and the time.
fn transfer(sim: &mut Sim, count: usize, len: usize) -> (Vec<usize>, Duration) {
    sim.links().constant_latency(SECOND / 25);
    sim.process("server", async move || {
        let mut stream = TcpListener::bind("0.0.0.0:80").await.unwrap().accept().await.unwrap().0;
        while stream.read(&mut [0]).await.unwrap() > 0 {
            stream.write_all(&vec![0; len]).await.unwrap();
        }
    });
    let client = sim.client("client", async move {
        let (mut stream, mut room, mut reads) = (TcpStream::connect("server:80").await.unwrap(), vec![0; len], vec![]);
        for n in 0..count {
            stream.write_all(b"?").await.unwrap();
            reads.push(stream.read(&mut room).await.unwrap());
            stream.read_exact(&mut room[reads[n]..]).await.unwrap();
        }
        reads
    });
    (sim.run().output::<Vec<usize>>(client).unwrap().clone(), sim.now().since_start())
}

#[test]
fn messages_break_only_between_frames() {
    assert_eq!(both(|sim| transfer(sim, 100, 1000).0 == [1000; 100]), [true, false]);
    let [mut reads, _] = both(|sim| transfer(sim, 100, 2000).0);
    reads.sort_unstable();
    reads.dedup();
    assert_eq!(reads, [1448, 2000]);
}

#[test]
fn windows_grow_on_a_long_link() {
    assert_eq!(both(|sim| transfer(sim, 1, 8 << 20).1 < 2 * SECOND), [true, false]);
}

#[test]
fn report_says_if_a_failure_needs_the_adversary() {
    for (expected, is_noted) in [(1000, true), (999, false)] {
        let found = Search::new("whole").explain(SECOND).run(|sim| assert_eq!(transfer(sim, 5, 1000).0, [expected; 5]));
        assert_eq!(found.report().unwrap().contains("passes with the realism `typical`"), is_noted);
    }
}

#[test]
fn program_that_is_open_for_writing_is_busy() {
    let script = "exec 3>/s; echo '#!/bin/sh' >&3; chmod +x /s; /s 2>&-; echo $?; exec 3>&-; /s; echo $?";
    assert_eq!(printed(1, command("/bin/sh").args(["-c", script])), ["126", "0"]);
}
