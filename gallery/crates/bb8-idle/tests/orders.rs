//! Customers place occasional orders. The shop stores their items concurrently in an embedded database with one writer.

use std::io;
use std::time::Duration;

use async_trait::async_trait;
use bb8::{ManageConnection, Pool, RunError};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tumult_sim::Sim;
use tumult_sim::process::{self, random_below};

struct Database;

#[async_trait]
impl ManageConnection for Database {
    type Connection = Vec<u8>;
    type Error = io::Error;

    async fn connect(&self) -> io::Result<Vec<u8>> {
        Ok(Vec::new())
    }

    async fn is_valid(&self, _: &mut Vec<u8>) -> io::Result<()> {
        Ok(())
    }

    fn has_broken(&self, _: &mut Vec<u8>) -> bool {
        false
    }
}

async fn store(pool: Pool<Database>, item: u8) -> Result<(), RunError<io::Error>> {
    pool.get().await?.push(item);
    Ok(())
}

async fn handle(mut stream: TcpStream, pool: Pool<Database>) -> io::Result<()> {
    loop {
        let count = stream.read_u8().await?;
        let writes: Vec<_> = (0..count).map(|item| tokio::spawn(store(pool.clone(), item))).collect();
        let mut stored = 0;
        for write in writes {
            stored += u8::from(write.await?.is_ok());
        }
        stream.write_u8(stored).await?;
    }
}

async fn shop() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let pool = Pool::builder().max_size(1).connection_timeout(Duration::from_secs(5)).build(Database).await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(handle(stream, pool.clone()));
    }
}

async fn place_orders() -> io::Result<()> {
    let mut stream = TcpStream::connect("shop:80").await?;
    for _ in 0..10 {
        let count = 1 + random_below(5) as u8;
        stream.write_u8(count).await?;
        let stored = stream.read_u8().await?;
        assert!(stored == count, "{stored} of {count} items were stored");
        sleep(Duration::from_millis(random_below(60_000))).await;
    }
    Ok(())
}

#[tumult_sim::test]
fn lightly_loaded_shop_stores_every_item(sim: &mut Sim) {
    sim.process("shop", process::tokio_multi_thread(async || shop().await));
    for n in 0..4 {
        sim.client(&format!("customer{n}"), process::tokio(place_orders));
    }
    sim.run();
}
