//! Clients read and set prices. The shop caches them, and asks a supplier for each price that it lacks.

use std::io;
use std::sync::Arc;
use std::time::Duration;

use quick_cache::sync::Cache;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::sleep;
use tumult_sim::Sim;
use tumult_sim::process::{self, random_below};

const GET: u8 = 0;
const DISCOUNT: u8 = 1;
const LIST_PRICE: u8 = 100;
const SALE_PRICE: u8 = 80;

async fn supplier() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (mut stream, _) = listener.accept().await?;
        stream.read_u8().await?;
        stream.write_u8(LIST_PRICE).await?;
    }
}

async fn fetch(product: u8) -> io::Result<u8> {
    let mut stream = TcpStream::connect("supplier:80").await?;
    stream.write_u8(product).await?;
    stream.read_u8().await
}

async fn handle(mut stream: TcpStream, prices: Arc<Cache<u8, u8>>) -> io::Result<()> {
    loop {
        let [command, product] = stream.read_u16().await?.to_be_bytes();
        let price = if command == DISCOUNT {
            prices.insert(product, SALE_PRICE);
            SALE_PRICE
        } else {
            prices.get_or_insert_async(&product, fetch(product)).await?
        };
        stream.write_u8(price).await?;
    }
}

async fn shop() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let prices = Arc::new(Cache::new(1000));
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(handle(stream, Arc::clone(&prices)));
    }
}

async fn send_requests() -> io::Result<()> {
    let mut stream = TcpStream::connect("shop:80").await?;
    for product in 0..30 {
        let command = if random_below(4) == 0 { DISCOUNT } else { GET };
        stream.write_all(&[command, product]).await?;
        let price = stream.read_u8().await.expect("the shop replies");
        assert!(matches!(price, LIST_PRICE | SALE_PRICE), "product {product} costs {price}");
        sleep(Duration::from_millis(random_below(10))).await;
    }
    Ok(())
}

#[tumult_sim::test]
fn every_request_gets_a_price(sim: &mut Sim) {
    sim.process("supplier", process::tokio(supplier));
    sim.process("shop", process::tokio_multi_thread(async || shop().await));
    for n in 0..4 {
        sim.client(&format!("client{n}"), process::tokio(send_requests));
    }
    sim.run();
}
