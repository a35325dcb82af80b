//! A Rust service that keeps its data in memory: the report shows the requests that overlap.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tumult_sim::{Sim, Verdict, invariant, process, violated};

use super::{Failing, assert_in_order};

/// A seat is sold once.
#[invariant(id = "ONE_BUYER")]
fn one_buyer(buyers: &u32) -> Verdict {
    if *buyers < 2 { Verdict::Holds } else { violated!("both got it") }
}

async fn shop() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        tokio::spawn(async move {
            stream.read_to_end(&mut vec![]).await?;
            sleep(Duration::from_millis(100)).await;
            stream.write_all(b"HTTP/1.1 204 No Content\r\n\r\n").await
        });
    }
}

async fn book(seat: u32) -> io::Result<usize> {
    let mut stream = TcpStream::connect("shop:80").await?;
    stream.write_all(format!("POST /book/{seat} HTTP/1.1\r\n\r\n").as_bytes()).await?;
    stream.shutdown().await?;
    stream.read_to_end(&mut vec![]).await
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn seat_is_sold_twice(sim: &mut Sim) {
    let buyers = sim.observe("buyers", 0);
    sim.always(ONE_BUYER, &buyers);
    sim.process("shop", process::tokio(shop));
    for (name, seat) in [("ann", 1), ("bob", 1), ("eve", 2)] {
        let buyers = buyers.clone();
        let buy = async move || book(seat).await.map(|_| buyers.update(|it| *it += u32::from(seat == 1)));
        sim.client(name, process::tokio(buy));
    }
    sim.run();
}

#[test]
fn report_shows_only_the_requests_for_the_same_seat() {
    let run = Failing::of("seats::seat_is_sold_twice");
    let story = run.report.split(" HOW ").nth(1).unwrap();
    assert_in_order(story, &["A and B overlap", "POST /book/1   => 204", "POST /book/1   => 204"]);
    assert!(!story.contains("eve ->"), "{story}");
}
