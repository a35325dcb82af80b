//! The example of `docs/searches.md`.

use std::time::Duration;
use tumult_sim::{
    Sim,
    net::UdpSocket,
    time::{sleep, timeout},
};

#[tumult_sim::test(max_faults = 1)]
fn greeting_arrives(sim: &mut Sim) {
    sim.process("greeter", || async {
        let socket = UdpSocket::bind("0.0.0.0:0").await.unwrap();
        for _ in 0..2 {
            socket.send_to(b"hello", "receiver:7").await.unwrap();
            sleep(Duration::from_millis(10)).await;
        }
    });
    let receiver = sim.client("receiver", || async {
        let socket = UdpSocket::bind("0.0.0.0:7").await.unwrap();
        timeout(Duration::from_secs(1), socket.recv_datagram()).await.is_ok()
    });
    let received = *sim.run().output::<bool>(receiver).unwrap();
    assert!(received || !sim.is_running(sim.process_named("greeter")));
}
