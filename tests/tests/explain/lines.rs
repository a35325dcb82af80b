//! The source lines of events. These tests need line tables, which the runner's own tests lack.

use tumult_sim::Sim;
use tumult_sim::net::UdpSocket;

use super::{explained, part};

/// The messages that a client exchanges with the server before it fails.
const MESSAGES: usize = 6;

fn assert_each_message_has_its_line(name: &str, declare: fn(&mut Sim)) {
    let report: String = explained(name, declare).report().unwrap().to_owned();
    let is_located = |line: &&String| line.contains(" -> ") && line.contains("explain/lines.rs:");
    assert_eq!(part(&report, "HOW").iter().filter(is_located).count(), MESSAGES, "{report}");
}

#[test]
fn messages_of_models_have_source_lines() {
    assert_each_message_has_its_line("lines of models", |sim| {
        sim.process("echo", async || {
            let (socket, mut buffer) = (UdpSocket::bind("0.0.0.0:7").await.unwrap(), [0; 16]);
            loop {
                let (length, sender) = socket.recv_from(&mut buffer).await.unwrap();
                socket.send_to(&buffer[..length], sender).await.unwrap();
            }
        });
        sim.client::<(), _>("client", async || {
            let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
            for word in ["one", "three", "eleven"] {
                socket.send_to(word.as_bytes(), "echo:7").await.unwrap();
                socket.recv_from(&mut [0; 16]).await.unwrap();
            }
            panic!("planted");
        });
        sim.run();
    });
}

#[test]
fn messages_of_unmodified_programs_have_source_lines() {
    assert_each_message_has_its_line("lines of programs", |sim| {
        let echo = || {
            let (socket, mut buffer) = (std::net::UdpSocket::bind("0.0.0.0:7").unwrap(), [0; 16]);
            let serve = move || {
                loop {
                    let (length, sender) = socket.recv_from(&mut buffer).unwrap();
                    socket.send_to(&buffer[..length], sender).unwrap();
                }
            };
            std::thread::spawn(serve).join().unwrap();
        };
        let client = || {
            std::thread::sleep(std::time::Duration::from_millis(5));
            let socket = std::net::UdpSocket::bind("0.0.0.0:0").unwrap();
            for word in ["one", "three", "eleven"] {
                socket.send_to(word.as_bytes(), "echo:7").unwrap();
                socket.recv_from(&mut [0; 16]).unwrap();
            }
            panic!("planted");
        };
        sim.process("echo", tumult_sim::process::program(echo));
        sim.client::<(), _>("client", tumult_sim::process::program(client));
        sim.run();
    });
}

#[test]
fn only_both_ends_of_a_long_output_have_source_lines() {
    use tumult_kernel::trace::Kind;
    use tumult_scenario::sim::{SearchOptions, SimConfig, SourceLines};

    let located = |lines: u64| {
        let search = SearchOptions { lines: SourceLines::OfEvents, output_lines: lines, ..SearchOptions::default() };
        let mut sim = Sim::with_config(SimConfig { record: true, search, ..SimConfig::default() });
        let text = "line\n".repeat(lines as usize);
        let main = move || std::fs::write("/dev/stdout", &text).unwrap();
        sim.client("talker", tumult_sim::process::program(main).shares_statics());
        sim.run();
        let recording = sim.recording().unwrap();
        let output = recording.iter().enumerate().filter(|(_, event)| event.kind == Kind::Output);
        output.map(|(index, _)| recording.site(index).is_some()).collect::<Vec<_>>()
    };
    assert_eq!(located(2000), [true; 2000]);
    assert_eq!(located(3000), [[true; 1000], [false; 1000], [true; 1000]].concat());
}
