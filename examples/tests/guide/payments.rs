//! The tokio service of "Getting started", with its defect: a repeated request is paid again.

#![expect(unreachable_pub, reason = "on the page, this file is a library")]

use std::io;
use std::time::Duration;

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::{TcpListener, TcpStream};
use tokio::time::timeout;

/// Pays each order that it receives, and answers with the number of its payments.
pub async fn bank() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    let mut paid = Vec::new();
    loop {
        let (mut stream, _) = listener.accept().await?;
        let Ok(order) = stream.read_u64().await else { continue };
        paid.push(order);
        stream.write_u8(paid.iter().filter(|other| **other == order).count() as u8).await.ok();
    }
}

/// Sends an order to the bank, and returns the answer. Repeats a request that is not answered in time.
pub async fn pay(order: u64) -> Option<u8> {
    for _attempt in 0..100 {
        let request = async {
            let mut stream = TcpStream::connect("bank:80").await?;
            stream.write_u64(order).await?;
            stream.read_u8().await
        };
        if let Ok(Ok(payments)) = timeout(Duration::from_millis(100), request).await {
            return Some(payments);
        }
    }
    None
}
