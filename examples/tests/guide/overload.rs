//! A retry storm: after a pause, a shop spends all its time on requests whose clients have given up.

use std::io;
use std::time::Duration;

use tumult_sim::invariant::Load;
use tumult_sim::net::UdpSocket;
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep, timeout};
use tumult_sim::{Fault, Sim};

const SECOND: Duration = Duration::from_secs(1);

/// Serves twenty requests a second. Each request contains its deadline.
async fn shop(skips_expired: bool) -> io::Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:80").await?;
    loop {
        let mut deadline = [0; 8];
        let (_, client) = socket.recv_from(&mut deadline).await?;
        let work = SECOND / 20;
        // The reply needs time too.
        if !skips_expired || (now() + 2 * work).as_nanos() < u64::from_le_bytes(deadline) {
            sleep(work).await;
            socket.send_to(b"quote", client).await?;
        }
    }
}

async fn ask_for_quote() -> io::Result<()> {
    let socket = UdpSocket::bind("0.0.0.0:0").await?;
    socket.send_to(&(now() + SECOND).as_nanos().to_le_bytes(), "shop:80").await?;
    socket.recv_datagram().await.map(drop)
}

/// Makes ten requests a second, each with up to four attempts.
async fn visitors(load: Load) {
    loop {
        sleep(SECOND / 10).await;
        let request = load.request();
        spawn(async move {
            for _ in 0..4 {
                request.attempt();
                if let Ok(Ok(())) = timeout(SECOND, ask_for_quote()).await {
                    return request.done();
                }
            }
        });
    }
}

fn paused_shop(sim: &mut Sim, skips_expired: bool) {
    let shop = sim.process("shop", move || shop(skips_expired));
    let load = sim.goodput_recovers(20 * SECOND);
    sim.process("visitors", move || visitors(load.clone()));
    sim.fault(Fault::pause(shop).at(5 * SECOND).lasting(3 * SECOND));
    sim.run();
}

#[tumult_sim::test(seeds = 1)]
#[should_panic(expected = "goodput 0.0/s of 10.0/s offered")]
fn retries_keep_the_shop_overloaded(sim: &mut Sim) {
    paused_shop(sim, false);
}

#[tumult_sim::test(seeds = 10)]
fn shop_that_skips_expired_requests_recovers(sim: &mut Sim) {
    paused_shop(sim, true);
}
