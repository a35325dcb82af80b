//! The kernels `self_healing` and `coding_agent`, and the steps of the playbooks.

use std::io;
use std::net::IpAddr;
use std::rc::Rc;
use std::time::Duration;

use tumult_sim::net::Mailbox;
use tumult_sim::net::rpc::{Client, Server};
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;

use super::durable::Durable;
use super::messages::{BUS, HOST, HealerRequest, Message, Order, READER, SERVICE, Subject};
use super::record::Playbook;
use super::triggers::TriggerRequest;
use super::{Kernel, Policy};

/// The time for which kernels postpone their background work.
const POSTPONE: Duration = Duration::from_secs(60);
const ANSWER: Duration = Duration::from_millis(500);

/// Serves playbooks and coding tasks. The answer to a playbook is 1 if it has succeeded, and that to a coding task is its
/// number.
pub(super) async fn run(policy: Policy) -> io::Result<()> {
    let (mut file, mut tasks) = Durable::open::<String>("/tasks").await?;
    let server = Rc::new(Server::<HealerRequest, u64>::bind(SERVICE).await?);
    loop {
        let (request, reply) = server.next().await?;
        match request {
            HealerRequest::Run(playbook, subject) => {
                spawn(async move {
                    let done = perform(playbook, &subject, &policy).await.unwrap_or(false);
                    reply.send(&u64::from(done))
                });
            }
            HealerRequest::Task(title) => {
                let known = tasks.iter().position(|task| *task == title);
                if known.is_none() {
                    file.append(&title).await?;
                    tasks.push(title);
                }
                reply.send(&(known.map_or(tasks.len(), |at| at + 1) as u64))?;
            }
        }
    }
}

/// Runs the steps of a playbook. Returns whether they have succeeded.
pub(super) async fn perform(playbook: Playbook, subject: &Subject, policy: &Policy) -> io::Result<bool> {
    match (playbook, subject) {
        (_, Subject::Kernel(kernel)) => {
            sleep(policy.restart_pause).await;
            Ok(order(*kernel, Order::Start, policy.start_takes + ANSWER).await)
        }
        (Playbook::TriggerStormMitigation, _) => {
            let mesh = Client::<TriggerRequest, ()>::connect((Kernel::TriggerMesh.name(), SERVICE)).await?;
            Ok(mesh.call(&TriggerRequest::Drain, ANSWER).await.is_ok())
        }
        (Playbook::AclViolationFix, Subject::Address(address)) => block(*address).await.map(|()| true),
        (Playbook::SchedulerLoadShedding, _) => postpone(&[Kernel::Scheduler]).await.map(|()| true),
        (Playbook::ResourcePressure, _) => {
            postpone(&[Kernel::LearningIntegration, Kernel::MetaLoop]).await.map(|()| true)
        }
        // The sender belongs to the system, so its access list is wrong: a change of the code repairs it.
        _ => Ok(true),
    }
}

/// Sends an order to the machine of a kernel. Returns whether the machine has confirmed it.
pub(super) async fn order(kernel: Kernel, order: Order, within: Duration) -> bool {
    match Client::<Order, ()>::connect((kernel.name(), HOST)).await {
        Ok(host) => host.call(&order, within).await.is_ok(),
        Err(_) => false,
    }
}

async fn block(address: IpAddr) -> io::Result<()> {
    Mailbox::bind(0).await?.send((Kernel::MessageBus.name(), BUS), &Message::Block(address))
}

async fn postpone(kernels: &[Kernel]) -> io::Result<()> {
    let mailbox = Mailbox::bind(0).await?;
    kernels.iter().try_for_each(|kernel| mailbox.send((kernel.name(), READER), &Message::Postpone(POSTPONE)))
}
