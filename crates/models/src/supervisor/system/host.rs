//! The machine of a kernel: starts and stops the kernel on the orders of the control plane.
//!
//! The process of this module is always there when the machine is up. The kernel is a task in it. When a fault kills the
//! process, it comes back without its kernel, and waits for an order.

use std::io;
use std::time::Duration;

use tumult_sim::disk::File;
use tumult_sim::mem::{self, Bytes};
use tumult_sim::net::rpc::Server;
use tumult_sim::net::{Mailbox, TcpStream};
use tumult_sim::process::{incarnation, random_duration};
use tumult_sim::task::{JoinHandle, spawn};
use tumult_sim::time::{Instant, now, sleep, sleep_until, timeout};
use tumult_sim::{cpu, select};

use super::messages::{BUS, Event, HOST, LIFELINE, Message, Order, READER};
use super::topic::CONTROL;
use super::{Kernel, Observers, Policy, Topic, api, author, bus, healer, library, log, store, triggers};

/// Memory of a kernel.
pub(super) const MEMORY: Bytes = Bytes::mib(256);
/// CPU time of a heartbeat, and of the background work between two heartbeats.
const BEAT: Duration = Duration::from_millis(1);
const BACKGROUND: Duration = Duration::from_millis(20);
/// Interval at which the machine connects to the control plane until it succeeds.
const RECONNECT: Duration = Duration::from_secs(1);
/// Interval at which a restarted kernel tries to bind its port.
const REBIND: Duration = Duration::from_millis(100);
/// Parts of a second in which [`Order::Stress`] spreads its operations.
const TICKS: u32 = 100;

/// The settings of a kernel's process.
#[derive(Clone)]
pub(super) struct Host {
    pub(super) kernel: Kernel,
    pub(super) policy: Policy,
    pub(super) seen: Observers,
    pub(super) workers: usize,
}

impl Host {
    /// Runs the process.
    pub(super) async fn run(self) -> io::Result<()> {
        let name = self.kernel.name();
        if incarnation().0 > 0 {
            self.seen.kernels.update(|k| k.fails(name, now()));
        }
        spawn(lifeline(self.kernel));
        let orders = Server::<Order, ()>::bind(HOST).await?;
        let mut running: Option<JoinHandle<io::Result<()>>> = None;
        loop {
            let (order, reply) = orders.next().await?;
            match order {
                Order::Start => {
                    stop(&mut running);
                    sleep(self.policy.start_takes).await;
                    running = Some(spawn(self.clone().work()));
                    self.seen.kernels.update(|k| k.runs(name, now()));
                }
                Order::Stop => {
                    stop(&mut running);
                    self.seen.kernels.update(|k| k.stops(name));
                }
                Order::Stress(operations, time) => {
                    spawn(stress(operations, time, self.seen.clone()));
                }
            }
            reply.send(&())?;
        }
    }

    /// Runs the kernel.
    async fn work(self) -> io::Result<()> {
        let _memory = mem::reserve(MEMORY).await;
        let serves = async {
            loop {
                match self.serve().await {
                    // Requests that the kernel began before its restart still hold the port.
                    Err(error) if error.kind() == io::ErrorKind::AddrInUse => sleep(REBIND).await,
                    ended => return ended,
                }
            }
        };
        select! {
            ended = serves => ended,
            ended = beat(self.policy) => ended,
        }
    }

    /// Serves the requests of the kernel.
    async fn serve(&self) -> io::Result<()> {
        let (policy, seen) = (self.policy, self.seen.clone());
        match self.kernel {
            Kernel::MessageBus => bus::run(policy, seen).await,
            Kernel::ImmutableLog => log::run(policy).await,
            Kernel::SelfHealing | Kernel::CodingAgent => healer::run(policy).await,
            Kernel::MemoryFusion => store::run(policy).await,
            Kernel::Librarian => library::run().await,
            Kernel::Scheduler | Kernel::LearningIntegration | Kernel::AgenticSpine => author::run(self.kernel).await,
            Kernel::TriggerMesh => triggers::run(policy, seen).await,
            Kernel::ApiServer => api::run(policy, self.workers).await,
            _ => std::future::pending().await,
        }
    }
}

fn stop(running: &mut Option<JoinHandle<io::Result<()>>>) {
    if let Some(kernel) = running.take() {
        kernel.abort();
    }
}

/// Sends heartbeats: regularly, with some jitter, and at each request.
async fn beat(policy: Policy) -> io::Result<()> {
    let mailbox = Mailbox::<Message>::bind(READER).await?;
    let mut postponed_until = now();
    sleep(random_duration(Duration::ZERO, policy.heartbeat_every)).await;
    loop {
        cpu::work(BEAT).await;
        mailbox.send((Kernel::MessageBus.name(), BUS), &Message::Publish(Topic::Heartbeat, Event::Heartbeat))?;
        let pause = random_duration(policy.heartbeat_every * 4 / 5, policy.heartbeat_every);
        match timeout(pause, mailbox.recv()).await {
            Ok(received) => {
                if let (Message::Postpone(time), _) = received? {
                    postponed_until = now() + time;
                }
            }
            Err(_) if now() >= postponed_until => cpu::work(BACKGROUND).await,
            Err(_) => {}
        }
    }
}

/// Keeps a connection to the control plane, which ends with this process.
async fn lifeline(kernel: Kernel) {
    loop {
        if let Ok(mut stream) = TcpStream::connect((CONTROL, LIFELINE)).await
            && stream.write_all(&[kernel as u8]).await.is_ok()
        {
            let _ = stream.read(&mut [0]).await;
        }
        sleep(RECONNECT).await;
    }
}

/// Writes single sectors to the disk: `operations` each second.
async fn stress(operations: u32, time: Duration, seen: Observers) -> io::Result<()> {
    let file = File::create("/scratch").await?;
    let begun = Instant::now();
    let sector = [0x5a; 512];
    for tick in 1..=(time.as_secs_f64() * f64::from(TICKS)) as u32 {
        for operation in 0..operations / TICKS {
            file.write_all_at(&sector, u64::from(operation) * 512).await?;
        }
        seen.operations.update(|count| *count += u64::from(operations / TICKS));
        sleep_until(begun + Duration::from_secs(1) * tick / TICKS).await;
    }
    Ok(())
}
