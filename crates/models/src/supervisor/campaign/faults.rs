//! The faults of the scenarios. Times count from the start of the faults, and faults without a duration last until the
//! rollback.

use std::cell::RefCell;
use std::time::Duration;

use tumult_sim::disk::Zone;
use tumult_sim::fault::{ahead, behind};
use tumult_sim::net::{PacketAction, PacketView, decode, packets, rpc};
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, Fault, Process};

use super::super::{
    AGES, ApiReply, ApiRequest, BUS_PORT, CURRENT, Kernel, LogReply, Operator, OperatorRequest, SNAPSHOTS, StoreReply,
    System, connect, load_disk, part_name,
};
use crate::draws::Draws;

pub(super) const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);

/// The kernels that are killed.
pub(super) const KILLED: [Kernel; 3] = [Kernel::MessageBus, Kernel::SelfHealing, Kernel::CodingAgent];
/// Shares of the CPU time and of the memory that the siege takes. The kernels use another 30 % of the memory.
const CPU: f64 = 0.95;
const MEMORY: f64 = 0.62;
/// Number of disk operations of the siege in a second: 10,000, and a reserve for the time that they take.
const OPERATIONS: u32 = 10_200;

/// Kills three critical kernels for two minutes, and then suppresses the heartbeats of two others.
pub(super) fn kill_kernels(x: &mut Experiment<'_>, system: &System) {
    x.trigger(KILLED.map(|kernel| Fault::kill(system.kernel(kernel)).lasting(2 * MINUTE)));
    let silence = lose_heartbeats(x, system);
    x.trigger(silence.at(2 * MINUTE));
}

/// Returns a fault that drops the heartbeats of two kernels.
pub(super) fn lose_heartbeats(x: &mut Experiment<'_>, system: &System) -> Fault {
    const HEARTBEATS: &str = "heartbeats";
    let silent = [Kernel::Governance, Kernel::MemoryFusion].map(|kernel| system.kernel(kernel));
    x.rule(HEARTBEATS, packets().to_port(BUS_PORT).matching(move |packet| silent.contains(&packet.from)).drop());
    Fault::rule(HEARTBEATS)
}

/// Corrupts all snapshots of the current state, each time that they are read.
pub(super) fn corrupt_snapshots(x: &mut Experiment<'_>, system: &System) {
    x.trigger(CURRENT.map(|name| corrupt(system, name)));
}

/// Corrupts one of the five snapshots of the oldest state.
pub(super) fn corrupt_history(x: &mut Experiment<'_>, system: &System) {
    x.trigger(corrupt(system, &part_name(2, AGES)));
}

/// Corrupts a snapshot each time that it is read.
pub(super) fn corrupt(system: &System, name: &str) -> Fault {
    let zone = Zone { under: Some(format!("{SNAPSHOTS}/{name}")), ..Zone::WHOLE };
    Fault::disk_bit_rot(system.control(), 1.0).within(zone)
}

/// Loads CPU, memory and disk. The load of the disk lasts for `disk`.
pub(super) fn besiege(x: &mut Experiment<'_>, system: &System, disk: Duration) {
    x.trigger([Fault::steal_cpu(system.control(), CPU), Fault::memory_pressure(system.control(), MEMORY)]);
    // Each process has a disk of its own, so the load runs on the machine of the log.
    x.action("load the disk", Duration::ZERO, async move || {
        load_disk(Kernel::ImmutableLog, OPERATIONS, disk).await.then_some(()).ok_or("the machine does not answer")
    });
}

/// Kills two of the four workers of the API, and the librarian.
pub(super) fn lose_workers(x: &mut Experiment<'_>, system: &System) {
    let lost = [system.workers()[0], system.workers()[1], system.kernel(Kernel::Librarian)];
    x.trigger(lost.map(Fault::kill));
}

/// Drops 30 % of the messages inside of the system, for 10 to 60 s. Messages of users arrive.
pub(super) fn lose_messages(x: &mut Experiment<'_>, users: Process, draws: &mut Draws) {
    const MESSAGES: &str = "lost messages";
    let lasts = 10 * SECOND + SECOND * draws.below(51) as u32;
    let draws = RefCell::new(Draws::new(draws.bits()));
    let inside = packets().matching(move |packet| packet.from != users && packet.to != users);
    x.rule(
        MESSAGES,
        inside.decide(move |_| if draws.borrow_mut().below(10) < 3 { PacketAction::Drop } else { PacketAction::Pass }),
    );
    x.trigger(Fault::rule(MESSAGES).lasting(lasts));
}

/// Takes the protections of the API away while the load is ten times as high: a healer is paused, the rate limit is off,
/// and the workers have little memory.
pub(super) fn weaken(x: &mut Experiment<'_>, system: &System) {
    x.trigger(system.workers().iter().map(|worker| Fault::memory_pressure(*worker, 0.85)).collect::<Vec<_>>());
    x.action("pause self_healing", Duration::ZERO, async || {
        let operator = Operator::connect().await?;
        operator.ask(&OperatorRequest::Pause(Kernel::SelfHealing), 5 * SECOND).await;
        sleep(45 * SECOND).await;
        operator.ask(&OperatorRequest::Resume(Kernel::SelfHealing), 5 * SECOND).await;
        Ok::<_, std::io::Error>(())
    });
    x.action("switch the rate limit off", Duration::ZERO, async || {
        let api = connect::<ApiRequest, ApiReply>(Kernel::ApiServer).await?;
        // A lost answer does not matter, because the second request sets the limit again.
        let _ = api.call(&ApiRequest::Limit(false), SECOND).await;
        sleep(30 * SECOND).await;
        let _ = api.call(&ApiRequest::Limit(true), SECOND).await;
        Ok::<_, std::io::Error>(())
    });
}

/// Drops the answers to all writes for two minutes. Reads are answered.
pub(super) fn partition_writes(x: &mut Experiment<'_>, system: &System) {
    const WRITES: &str = "answers to writes";
    let (log, memory) = (system.kernel(Kernel::ImmutableLog), system.kernel(Kernel::MemoryFusion));
    let of_write = move |packet: &PacketView<'_>| {
        if packet.from == log {
            let reply = decode::<rpc::Frame<(), LogReply>>(packet.bytes);
            matches!(reply, Some(rpc::Frame::Reply { body: LogReply::Offset(_), .. }))
        } else {
            let reply = decode::<rpc::Frame<(), StoreReply>>(packet.bytes).filter(|_| packet.from == memory);
            matches!(reply, Some(rpc::Frame::Reply { body: StoreReply::Committed | StoreReply::Conflict, .. }))
        }
    };
    x.rule(WRITES, packets().datagrams().matching(of_write).drop());
    x.trigger(Fault::rule(WRITES).lasting(2 * MINUTE));
}

/// Sets the clocks of the writers up to five minutes ahead or behind, with a jitter of up to 5 s.
pub(super) fn skew_clocks(x: &mut Experiment<'_>, system: &System, draws: &mut Draws) {
    let writers = [Kernel::Scheduler, Kernel::LearningIntegration, Kernel::AgenticSpine];
    for (kernel, skew) in writers.into_iter().zip([ahead(5 * MINUTE), behind(5 * MINUTE), 0]) {
        let clock = system.kernel(kernel);
        if skew != 0 {
            x.trigger(Fault::clock_step(clock, skew));
        }
        for n in 0..10 {
            let jitter = ahead(Duration::from_millis(1 + draws.below(5000)));
            let jitter = if draws.below(2) == 0 { jitter } else { -jitter };
            x.trigger(Fault::clock_step(clock, jitter).at(5 * SECOND * n).lasting(5 * SECOND));
        }
    }
}
