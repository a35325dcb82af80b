//! Tests of the S3 server with a minimal HTTP client. `scripts/software/s3` runs those with real clients and with another server.

mod declaration;
mod faults;
mod http;
mod requests;
mod transcript;
mod uploads;

use std::io;
use std::time::Duration;

use tumult_s3::S3;
use tumult_sim::Sim;
use tumult_sim::net::TcpStream;

use http::{Request, Response};

const SECOND: Duration = Duration::from_secs(1);

/// Sends `request` to the server `s3`, and returns all bytes until the server closes the connection.
async fn exchange(request: &Request) -> io::Result<Vec<u8>> {
    let mut stream = TcpStream::connect("s3:9000").await?;
    stream.write_all(&request.to_bytes("s3:9000")).await?;
    let (mut answer, mut buffer) = (vec![], [0; 4096]);
    loop {
        match stream.read(&mut buffer).await? {
            0 => return Ok(answer),
            count => answer.extend_from_slice(&buffer[..count]),
        }
    }
}

/// Sends a request in the form of [`Request::parse`]. Returns `None` if no head of an answer arrives.
async fn send(request: &str) -> Option<Response> {
    Response::parse(&exchange(&Request::parse(request)).await.ok()?)
}

/// Returns the text of the first element `name`.
fn element<'a>(xml: &'a str, name: &str) -> Option<&'a str> {
    xml.split(['<', '>']).skip_while(|piece| *piece != name).nth(1)
}

#[test]
fn answers_are_those_of_the_transcripts() {
    let mut differences = vec![];
    for text in transcript::ALL {
        let mut sim = Sim::new(1);
        S3::new("s3").declare(&mut sim);
        let client = sim.client("client", async || {
            transcript::replay(text, transcript::Server::Simulated, async |request| exchange(&request).await.unwrap())
                .await
        });
        differences.extend_from_slice(sim.run().output::<Vec<String>>(client).unwrap());
    }
    assert!(differences.is_empty(), "\n{}", differences.join("\n"));
}

#[test]
fn answer_that_differs_from_its_transcript_is_reported() {
    let text = "> DELETE /books/a\n< 204\n\n> DELETE /books/a\n< 200\nminio < 204\n";
    let mut sim = Sim::new(1);
    S3::new("s3").bucket("books").declare(&mut sim);
    let client = sim.client("client", async || {
        let send = async |request| exchange(&request).await.unwrap();
        let simulated = transcript::replay(text, transcript::Server::Simulated, send).await;
        (simulated.len(), transcript::replay(text, transcript::Server::Minio, send).await.len())
    });
    assert_eq!(sim.run().output::<(usize, usize)>(client), Some(&(1, 0)));
}
