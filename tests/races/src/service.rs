//! Runs a handler behind a TCP socket, with each client on a machine of its own.

use std::io;
use std::time::Duration;

use tokio::io::{AsyncBufReadExt as _, AsyncWriteExt as _, BufReader};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::search::{Check, Found, Search};
use tumult_sim::{Sim, process};

use crate::with_std::handlers::{Case, Client, Handler, Replies, Version};

/// Runs search number `number` for a case, until it fails or has made `limit` runs. `explain` is the time for its report.
pub fn search(case: &'static Case, version: Version, number: u64, limit: u64, explain: Duration) -> Found {
    let search = Search::new(&format!("{} {version:?}, search {number}", case.name)).seeds(limit).jobs(1);
    search.check(Check::Off).explain(explain).run(|sim| simulate(sim, case, version))
}

fn simulate(sim: &mut Sim, case: &'static Case, version: Version) {
    // Behind a reference, the function would run with the statics of the test.
    let start = case.start;
    sim.process("service", process::tokio_multi_thread(async move || serve(start(version)).await));
    let replies = sim.observe("replies", vec![None; case.clients.len()]);
    for (index, &client) in case.clients.iter().enumerate() {
        let replies = replies.clone();
        let main = async move || call(client).await.map(|own| replies.update(|all| all[index] = Some(own)));
        sim.client(&format!("client-{index}"), process::tokio(main));
    }
    sim.run_until(|| replies.read(|all| all.iter().all(Option::is_some)));

    let clients: Vec<Vec<String>> = replies.get().into_iter().flatten().collect();
    let last = Client::immediate(case.final_requests);
    let check =
        async move || call(last).await.map(|finals| (case.check)(&Replies { clients: clients.clone(), finals }));
    sim.client("checker", process::tokio(check));
    sim.run();
}

async fn serve(handler: Handler) -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        tokio::spawn(answer(listener.accept().await?.0, handler.clone()));
    }
}

async fn answer(mut stream: TcpStream, handler: Handler) -> io::Result<()> {
    let (reader, mut writer) = stream.split();
    let mut lines = BufReader::new(reader).lines();
    while let Some(request) = lines.next_line().await? {
        writer.write_all((handler(request).await + "\n").as_bytes()).await?;
    }
    Ok(())
}

async fn call(client: Client) -> io::Result<Vec<String>> {
    let start = tokio::time::sleep(client.delay);
    let (reader, mut writer) = TcpStream::connect("service:80").await?.into_split();
    start.await;
    let (mut lines, mut replies) = (BufReader::new(reader).lines(), vec![]);
    for request in client.requests {
        writer.write_all(format!("{request}\n").as_bytes()).await?;
        replies.push(lines.next_line().await?.ok_or(io::ErrorKind::UnexpectedEof)?);
    }
    Ok(replies)
}
