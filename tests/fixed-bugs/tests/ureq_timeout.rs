//! ureq limits only the time to send its requests, and the server pauses.

use std::io::{self, BufRead as _, BufReader, Write as _};
use std::{net::TcpListener, thread, time::Duration};

use tumult_sim::{Experiment, failure_mode, process};

const SECOND: Duration = Duration::from_secs(1);

fn serve() -> io::Result<()> {
    TcpListener::bind("0.0.0.0:80")?.incoming().try_for_each(|stream| {
        let mut stream = stream?;
        BufReader::new(&stream).lines().map_while(Result::ok).find(String::is_empty);
        stream.write_all(b"HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
    })
}

fn poll() {
    for _ in 0..20 {
        let response = ureq::get("http://server/").config().timeout_send_request(Some(SECOND)).build().call();
        assert!(!matches!(response, Err(ureq::Error::Timeout(_))), "a sent request timed out");
        thread::sleep(SECOND / 4);
    }
}

/// The timeout of one phase of a request also applied to the next, here to the wait for the response.
/// <https://github.com/algesten/ureq/pull/1194>
#[failure_mode(id = "FM_1194", fixed = "3.4.1", bug_version = "ureq@3.4.0", symptom = "a sent request timed out")]
fn send_timeout_spares_the_response(sim: &mut Experiment<'_>) {
    sim.trigger_plan("g2 at 3.775s pause server for 1.045s");
    sim.process("server", process::program(serve));
    sim.client("client", process::program(poll));
    sim.run();
}
