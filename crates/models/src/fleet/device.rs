//! A device: it polls the control plane, installs the versions that it should run, and reports the results with its
//! next poll.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_invariants::PlanId;
use tumult_sim::Process;
use tumult_sim::disk::File;
use tumult_sim::net::{decode, encode};
use tumult_sim::process::{random_bool, random_duration};
use tumult_sim::time::{Instant, sleep, sleep_until};

use super::client::{Agent, Client};
use super::plan::Outcome;
use super::polling::{Report, Wanted};
use super::{Observers, Policy};
use crate::frame::{bodies, frame};

const FILE: &str = "/installed";
const DEADLINE: Duration = Duration::from_secs(30);
const RETRY: Duration = Duration::from_secs(1);

/// A device of the fleet.
#[derive(Clone, Debug)]
pub(super) struct Device {
    pub(super) number: u32,
    pub(super) control: Process,
    pub(super) policy: Policy,
    pub(super) seen: Observers,
}

/// The instruction that a device has carried out for a plan.
#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Done {
    revision: u32,
    outcome: Outcome,
}

/// The installations that a device remembers, also after a crash.
#[derive(Debug)]
struct Memory {
    done: BTreeMap<PlanId, Done>,
    file: File,
}

impl Device {
    pub(super) async fn run(self) {
        let client = Client::new(self.control, DEADLINE);
        let mut agent = Agent::new(client);
        let mut memory = loop {
            match Memory::open().await {
                Ok(memory) => break memory,
                Err(_) => sleep(RETRY).await,
            }
        };
        // After a restart, the device does not know which reports have arrived, so it repeats them.
        let mut reports: Vec<Report> = memory.done.iter().map(|(plan, done)| report(*plan, *done)).collect();
        let mut next = Instant::now() + random_duration(Duration::ZERO, self.policy.poll_every);
        loop {
            sleep_until(next).await;
            // Missed polls are skipped. A late poll does not move the later ones: otherwise, devices that were paused until
            // the same time would poll at the same time from then on.
            while next <= Instant::now() {
                next += self.policy.poll_every;
            }
            // Without an answer, the reports are sent again with the next poll.
            if let Ok(wanted) = agent.poll(self.number, &reports).await {
                reports = self.obey(&client, &wanted, &mut memory).await;
            }
        }
    }

    /// Carries out the new instructions and returns the reports on them.
    async fn obey(&self, client: &Client, wanted: &[Wanted], memory: &mut Memory) -> Vec<Report> {
        memory.done.retain(|plan, _| wanted.iter().any(|wanted| wanted.plan == *plan));
        let is_new =
            |wanted: &&Wanted| memory.done.get(&wanted.plan).is_none_or(|done| done.revision < wanted.revision);
        let new: Vec<Wanted> = wanted.iter().filter(is_new).copied().collect();
        let mut reports = vec![];
        for wanted in &new {
            let outcome = self.install(client, *wanted).await;
            let done = Done { revision: wanted.revision, outcome };
            memory.done.insert(wanted.plan, done);
            reports.push(report(wanted.plan, done));
        }
        if !new.is_empty() {
            // A device that forgets an installation repeats it after its next restart, which does no harm.
            let _ = memory.write().await;
        }
        reports
    }

    async fn install(&self, client: &Client, wanted: Wanted) -> Outcome {
        if !self.policy.download.is_zero() && client.download(wanted.version).await.is_err() {
            return Outcome::Failed;
        }
        sleep(self.policy.install).await;
        if self.policy.install_fails > 0.0 && random_bool(self.policy.install_fails) {
            return Outcome::Failed;
        }
        self.seen.devices.update(|devices| devices.runs(self.number, wanted.plan, wanted.version));
        Outcome::Installed
    }
}

fn report(plan: PlanId, done: Done) -> Report {
    Report { plan, revision: done.revision, outcome: done.outcome }
}

impl Memory {
    async fn open() -> io::Result<Self> {
        let mut file = File::options().read(true).write(true).create(true).open(FILE).await?;
        let mut bytes = vec![];
        file.read_to_end(&mut bytes).await?;
        let done = bodies(&bytes).0.first().copied().and_then(decode).unwrap_or_default();
        Ok(Self { done, file })
    }

    /// Overwrites the file. A checksum detects a write that was torn by a power loss.
    async fn write(&self) -> io::Result<()> {
        self.file.write_all_at(&frame(&encode(&self.done)?), 0).await
    }
}
