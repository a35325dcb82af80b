//! Readers request articles from a caching proxy. The proxy fetches each article from the origin once.

use std::collections::BTreeSet;
use std::io;
use std::time::Duration;

use moka::future::Cache;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tumult_sim::Sim;
use tumult_sim::process::{self, random_below};

async fn origin() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let mut fetched = BTreeSet::new();
    loop {
        let (mut stream, _) = listener.accept().await?;
        let article = stream.read_u8().await?;
        assert!(fetched.insert(article), "article {article} was fetched twice");
        stream.write_u8(article).await?;
    }
}

async fn fetch(article: u8) -> io::Result<u8> {
    let mut stream = TcpStream::connect("origin:80").await?;
    stream.write_u8(article).await?;
    stream.read_u8().await
}

async fn handle(mut stream: TcpStream, articles: Cache<u8, u8>) -> io::Result<()> {
    loop {
        let article = stream.read_u8().await?;
        let content = articles.try_get_with(article, fetch(article)).await.expect("the origin replies");
        stream.write_u8(content).await?;
    }
}

async fn proxy() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let articles = Cache::new(1000);
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(handle(stream, articles.clone()));
    }
}

async fn read_articles() -> io::Result<()> {
    let mut stream = TcpStream::connect("proxy:80").await?;
    for article in 0..30 {
        stream.write_u8(article).await?;
        assert_eq!(stream.read_u8().await?, article);
        sleep(Duration::from_millis(random_below(10))).await;
    }
    Ok(())
}

#[tumult_sim::test]
fn cached_article_is_fetched_once(sim: &mut Sim) {
    sim.process("origin", process::tokio(origin));
    sim.process("proxy", process::tokio_multi_thread(async || proxy().await));
    for n in 0..4 {
        sim.client(&format!("reader{n}"), process::tokio(read_articles));
    }
    sim.run();
}
