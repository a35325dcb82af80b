//! Tests of drawn faults that wait until a process acts.

use std::time::Duration;

use super::{SearchOptions, Sim, SimConfig};
use crate::fault::{Fault, FaultKind, Plan, Profile, Style, What, When};
use tumult_base::Seed;
use tumult_runtime::disk;
use tumult_runtime::net;
use tumult_runtime::time;

/// A node that writes and syncs a record every second, which takes less than a millisecond.
async fn node() -> std::io::Result<()> {
    let socket = net::UdpSocket::bind("0.0.0.0:1").await?;
    let file = disk::File::create("/log").await?;
    for n in 0_u64.. {
        time::sleep(Duration::from_secs(1)).await;
        file.write_all_at(&n.to_le_bytes(), n * 8).await?;
        file.sync_all().await?;
        socket.send_to(b"synced", "client:1").await?;
    }
    Ok(())
}

/// Runs the node with drawn power losses, or with those of `plan`. Returns the plan and the times of all messages.
fn run(seed: u64, plan: Option<Plan>) -> (Plan, String) {
    let mut sim = Sim::with_config(SimConfig { seed: Seed(seed), plan, ..SimConfig::default() });
    sim.process("node", node);
    let client = sim.client("client", || async {
        let socket = net::UdpSocket::bind("0.0.0.0:1").await.unwrap();
        let mut seen = vec![];
        while let Ok(Ok(_)) = time::timeout(Duration::from_secs(20), socket.recv_datagram()).await {
            seen.push(time::now());
            if seen.len() == 60 {
                break;
            }
        }
        format!("{seen:?}")
    });
    let profile = Profile::none().weight(FaultKind::PowerLoss, 1).every(Duration::from_secs(10)).spare("client");
    sim.draw_faults(profile, Duration::from_secs(60));
    let seen = sim.run().output::<String>(client).unwrap().clone();
    (sim.plan().clone(), seen)
}

#[test]
fn drawn_faults_hit_the_moments_at_which_a_process_acts() {
    let plans: Vec<Plan> = (0..50).map(|seed| run(seed, None).0).collect();
    let times = plans.iter().flatten().map(|fault| match fault.when {
        When::At(at) => at.as_nanos() % 1_000_000,
        When::On(_) => unreachable!("drawn faults have a time"),
    });
    let (plain, acts): (Vec<u64>, Vec<u64>) = times.partition(|within| *within == 0);
    assert!(acts.len() > plain.len(), "{} of {}", acts.len(), acts.len() + plain.len());
}

#[test]
fn plan_of_a_run_contains_the_times_at_which_its_faults_occurred() {
    for seed in 0..50 {
        let (plan, seen) = run(seed, None);
        assert_eq!(run(seed, Some(plan.clone())), (plan, seen), "seed {seed}");
    }
}

#[test]
fn drawn_descriptor_limits_let_a_program_start_again() {
    let mut limits = vec![];
    for (seed, style) in (0..30).zip([Style::AsIs, Style::Dense(2)].iter().cycle()) {
        let search = SearchOptions { style: style.clone(), ..SearchOptions::default() };
        let mut sim = Sim::with_config(SimConfig { seed: Seed(seed), search, ..SimConfig::default() });
        let server = sim.process("server", || async {
            let sockets: Vec<_> = (1..=40).map(|port| net::UdpSocket::bind(("0.0.0.0", port))).collect();
            for socket in sockets {
                std::mem::forget(socket.await?);
            }
            std::future::pending::<std::io::Result<()>>().await
        });
        sim.client("client", || time::sleep(Duration::from_secs(100)));
        sim.draw_faults(Profile::none().weight(FaultKind::DescriptorLimit, 1).spare("client"), Duration::from_secs(90));
        for second in [30, 60] {
            sim.fault(Fault::kill(server).at(Duration::from_secs(second)).lasting(Duration::from_secs(5)));
        }
        sim.run();
        limits.extend(sim.plan().iter().filter_map(|fault| match fault.what {
            What::DescriptorLimit(_, limit) => Some(limit),
            _ => None,
        }));
    }
    assert!(limits.len() > 100 && limits.iter().all(|limit| (40..=56).contains(limit)), "{limits:?}");
}
