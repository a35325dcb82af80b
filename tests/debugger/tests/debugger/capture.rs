//! A run with HTTP/2 over a link that loses packets: its report, and its capture.

use std::error::Error;
use std::fs;
use std::process::Command;
use std::time::Duration;

use tokio::net::{TcpListener, TcpStream, UdpSocket};
use tumult_sim::{Fault, Sim, process};

use super::{Failing, assert_in_order, output};

async fn serve() -> Result<(), Box<dyn Error>> {
    let mut connection = h2::server::handshake(TcpListener::bind("0.0.0.0:80").await?.accept().await?.0).await?;
    while let Some(request) = connection.accept().await {
        let (request, mut answer) = request?;
        tokio::spawn(async move {
            let mut body = request.into_body();
            while body.data().await.is_some() {}
            answer.send_response(http::Response::builder().status(507).body(()).unwrap(), true).map(drop)
        });
    }
    Ok(())
}

async fn upload() -> Result<(), Box<dyn Error>> {
    UdpSocket::bind("0.0.0.0:0").await?.send_to(b"odd", "server:6").await?;
    let (client, connection) = h2::client::handshake(TcpStream::connect("server:80").await?).await?;
    tokio::spawn(connection);
    let mut client = client.ready().await?;
    let (answer, mut body) = client.send_request(http::Request::put("http://server/file").body(())?, false)?;
    tokio::time::sleep(Duration::from_millis(100)).await;
    body.send_data(vec![7; 20_001].into(), true)?;
    assert_eq!(answer.await?.status(), 200);
    Ok(())
}

#[tumult_sim::test(seeds = 1)]
#[ignore = "planted failure, run by another test"]
fn upload_is_refused(sim: &mut Sim) {
    let server = sim.process("server", process::tokio(serve));
    let client = sim.client("client", process::tokio(upload));
    sim.fault(
        Fault::partition(&[&[server], &[client]]).at(Duration::from_millis(90)).lasting(Duration::from_millis(50)),
    );
    sim.run();
}

#[test]
fn report_and_page_describe_frames_in_words() {
    let run = Failing::of("capture::upload_is_refused");
    assert_in_order(
        &run.report,
        &[" HOW ", "client -> server  DATA stream 1", "dropped by f1", "HEADERS stream 1 507, end"],
    );
    let page = run.report.lines().find_map(|line| line.strip_prefix(" OPEN    ")).unwrap();
    assert!(fs::read_to_string(page).unwrap().contains("HEADERS stream 1 PUT /file"));
}

#[test]
fn tshark_decodes_the_capture_without_errors() {
    let run = Failing::of("capture::upload_is_refused");
    let file = run.path("run.pcapng");
    assert_in_order(&run.tumult("replay", &["--pcap", &file]).1, &["wrote the packets to"]);
    let tshark = |options: &[&str]| {
        let mut tshark = Command::new("tshark");
        // The names come from the file only.
        tshark.args(["-r", &file, "-N", "n", "-o", "ip.check_checksum:TRUE", "-o", "tcp.check_checksum:TRUE"]);
        let (is_read, text) = output(tshark.args(options));
        assert!(is_read, "{text}");
        text
    };
    let packets = tshark(&[]);
    assert_in_order(&packets, &["UDP", "Magic", "PUT /file", "Retransmission", "507 Insufficient Storage"]);
    assert_in_order(&packets, &["client", "server", "UDP"]);
    assert!(!packets.contains("not captured") && !packets.contains("unseen segment"), "{packets}");
    let errors = tshark(&["-Y", "_ws.malformed || _ws.expert.severity >= error || tcp.checksum.status != 1"]);
    assert!(!errors.contains("server"), "{errors}");
    assert_in_order(&tshark(&["-T", "fields", "-e", "frame.comment"]), &["event ", "not delivered: link cut"]);
}

#[test]
fn capture_in_a_missing_folder_is_refused() {
    let run = Failing::of("capture::upload_is_refused");
    let (_, text) = run.tumult("replay", &["--pcap", &run.path("missing/run.pcapng")]);
    assert_in_order(&text, &["failed to use `--pcap ", "name a file in an existing directory"]);
}
