//! Network, disk and clock faults: at a time, at a point in the code, drawn from the seed, and during the run.

use std::io;
use std::time::Duration;

use tumult_sim::disk::File;
use tumult_sim::fault::{Condition, FaultKind, Profile, point};
use tumult_sim::net::rpc;
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Sim};

/// Returns the number after each request's number, and logs the request.
async fn server() -> io::Result<()> {
    let mut log = loop {
        match File::options().create(true).append(true).open("/log").await {
            Ok(log) => break log,
            Err(_) => sleep(Duration::from_millis(100)).await,
        }
    };
    let server = rpc::Server::<u64, u64>::bind(80).await?;
    loop {
        let (n, reply) = server.next().await?;
        if log.write_all(&n.to_le_bytes()).await.is_ok() && log.sync_data().await.is_ok() {
            point("logged").await;
            reply.send(&(n + 1))?;
        }
    }
}

/// Counts to 50. Repeats each request until it is answered.
async fn count() -> io::Result<u64> {
    let server = rpc::Client::<u64, u64>::connect("server:80").await?;
    let mut n = 0;
    while n < 50 {
        n = server.call(&n, Duration::from_millis(100)).await.unwrap_or(n);
        sleep(Duration::from_millis(100)).await;
    }
    Ok(n)
}

#[tumult_sim::test(seeds = 50)]
fn client_counts_despite_planned_faults(sim: &mut Sim) {
    let server = sim.process("server", server);
    let client = sim.client("client", count);
    let second = Duration::from_secs(1);

    sim.link(client, server).loss(0.01).jitter(Duration::from_millis(5));
    sim.fault(Fault::partition(&[&[client], &[server]]).at(second).lasting(second));
    sim.fault(Fault::disk_write_errors(server, 0.5).at(3 * second).lasting(second));
    sim.fault(Fault::power_loss(server).on(Condition::point("logged").nth(20)).lasting(second));
    sim.run();
}

#[tumult_sim::test(seeds = 50)]
fn client_counts_despite_random_faults(sim: &mut Sim) {
    sim.process("server", server);
    sim.client("client", count);
    let profile = Profile::swarm().every(Duration::from_secs(2)).weight(FaultKind::PowerLoss, 10).spare("client");
    sim.draw_faults(profile, Duration::from_secs(20));
    sim.run();
}

#[tumult_sim::test(seeds = 10)]
fn server_is_killed_while_the_run_is_paused(sim: &mut Sim) {
    let server = sim.process("server", server);
    sim.client("client", count);
    sim.run_for(Duration::from_secs(2));
    sim.fault(Fault::kill(server).lasting(Duration::from_secs(10)));
    assert!(sim.run().ended_at().as_secs_f64() > 12.0, "the client waited for the server");
}
