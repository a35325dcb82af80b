//! A client uploads several files at once over one HTTP/2 connection.

use std::error::Error;
use std::io;

use bytes::Bytes;
use h2::client::SendRequest;
use h2::{RecvStream, client, server};
use http::{Request, Response};
use tokio::net::{TcpListener, TcpStream};
use tumult_sim::Sim;
use tumult_sim::process::program;

#[tokio::main(flavor = "current_thread")]
async fn serve() -> io::Result<()> {
    let listener = TcpListener::bind("0.0.0.0:80").await?;
    loop {
        let (stream, _) = listener.accept().await?;
        tokio::spawn(answer(stream));
    }
}

/// Answers the requests of a connection, at most four at a time.
async fn answer(stream: TcpStream) -> Result<(), h2::Error> {
    let mut connection = server::Builder::new().max_concurrent_streams(4).handshake(stream).await?;
    while let Some(request) = connection.accept().await {
        let (request, answer) = request?;
        tokio::spawn(receive(request.into_body(), answer));
    }
    Ok(())
}

async fn receive(mut file: RecvStream, mut answer: server::SendResponse<Bytes>) -> Result<(), h2::Error> {
    while let Some(part) = file.data().await {
        file.flow_control().release_capacity(part?.len())?;
    }
    answer.send_response(Response::new(()), true)?;
    Ok(())
}

async fn upload(client: SendRequest<Bytes>) -> Result<(), h2::Error> {
    let request = Request::put("http://server/file").body(()).expect("the request is valid");
    let (answer, mut file) = client.ready().await?.send_request(request, false)?;
    file.send_data(vec![0; 50_000].into(), true)?;
    assert_eq!(answer.await?.status(), 200);
    Ok(())
}

#[tokio::main(flavor = "current_thread")]
async fn upload_files() -> Result<(), Box<dyn Error>> {
    let (client, connection) = client::handshake(TcpStream::connect("server:80").await?).await?;
    tokio::spawn(connection);
    // With the first answer, the client knows the limits of the server.
    upload(client.clone()).await?;
    let uploads: Vec<_> = (0..10).map(|_| tokio::spawn(upload(client.clone()))).collect();
    for upload in uploads {
        upload.await??;
    }
    Ok(())
}

#[tumult_sim::test]
fn all_files_arrive(sim: &mut Sim) {
    sim.process("server", program(serve));
    sim.client("client", program(upload_files));
    sim.run();
}
