//! The store of the control plane: a write-ahead log, the settled plans, and the audit log, all on its own disk.
//!
//! A change is one frame of the log, so a crash keeps or loses it as a whole. When the log is long, a checkpoint appends
//! the settled plans and the new audit entries to their files, and begins the next log with all other plans. A crash
//! during a checkpoint does no harm: until the next log exists, the old one contains everything that the checkpoint
//! wrote.
//!
//! A start reads the log and the heads of the settled plans, so it hardly depends on their number. A settled plan is read
//! when a client asks for it.

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::io;

use serde::{Deserialize, Serialize};
use tumult_invariants::PlanId;
use tumult_sim::disk::{self, File};
use tumult_sim::fault::point;
use tumult_sim::net::{decode, encode};

use super::audit::{Chain, Entry};
use super::plan::Plan;
use super::record::{Head, Record};
use super::rollouts::{Change, Rollouts};
use crate::frame::{bodies, frame, unframed};

const FOLDER: &str = "/cp-data";
const HEADS: &str = "/cp-data/heads";
const SETTLED: &str = "/cp-data/settled";
const AUDIT_FOLDER: &str = "/audit-store";
const AUDIT: &str = "/audit-store/audit.jsonl";
/// Size of the log at which a checkpoint takes place, in bytes. A start reads the whole log.
const LOG_MAX: u64 = 1 << 18;

/// The plans, and the files that make them durable.
#[derive(Debug)]
pub(super) struct Store {
    rollouts: Rollouts,
    chain: Chain,
    log: Growing,
    generation: u64,
    /// The heads of the settled plans: one frame for each checkpoint.
    heads: Growing,
    /// The settled plans, one frame for each.
    settled: Growing,
    audit: Growing,
    /// The lines of the audit log that only the log of changes contains.
    lines: String,
    syncs: bool,
}

/// A file to which data is only appended.
#[derive(Debug)]
struct Growing {
    file: File,
    end: u64,
}

/// The first frame of a log: the state at its start.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Start {
    /// The lengths of the other files.
    heads: u64,
    settled: u64,
    audit: u64,
    chain: Chain,
    /// The plans that are not settled.
    plans: Vec<Plan>,
}

/// Each further frame of a log: the changed plans, their lines in the audit log, and the end of its chain.
type Logged = (Vec<Plan>, String, Chain);

impl Growing {
    /// Opens or creates a file, and removes what an unfinished checkpoint has left after `end`.
    async fn open(path: &str, end: u64) -> io::Result<Self> {
        let file = open(path).await?;
        file.set_len(end).await?;
        Ok(Self { file, end })
    }

    async fn append(&mut self, bytes: &[u8]) -> io::Result<()> {
        self.file.write_all_at(bytes, self.end).await?;
        self.end += bytes.len() as u64;
        Ok(())
    }
}

impl Store {
    /// Opens or creates the store, and restores the state of the last durable change.
    pub(super) async fn open(syncs: bool) -> io::Result<Self> {
        disk::create_dir_all(FOLDER).await?;
        disk::create_dir_all(AUDIT_FOLDER).await?;
        let (generation, log, start, changes) = latest_log().await?;
        let heads = Growing::open(HEADS, start.heads).await?;
        let settled = Growing::open(SETTLED, start.settled).await?;
        let audit = Growing::open(AUDIT, start.audit).await?;
        for folder in [FOLDER, AUDIT_FOLDER, "/"] {
            disk::sync_dir(folder).await?;
        }
        let (rollouts, chain, lines) = (Rollouts::default(), start.chain, String::new());
        let mut store = Self { rollouts, chain, log, generation, heads, settled, audit, lines, syncs };
        store.restore(start.plans, changes).await?;
        Ok(store)
    }

    /// Reads the heads of the settled plans, and restores the other plans with the changes of the log.
    async fn restore(&mut self, plans: Vec<Plan>, changes: Vec<Logged>) -> io::Result<()> {
        let mut heads = vec![0; self.heads.end as usize];
        self.heads.file.read_exact_at(&mut heads, 0).await?;
        let heads: Vec<Head> = bodies(&heads).0.into_iter().filter_map(decode::<Vec<Head>>).flatten().collect();
        self.rollouts.reserve(heads.len());
        for head in heads {
            self.rollouts.settle(head);
        }
        let mut latest: BTreeMap<PlanId, Plan> = plans.into_iter().map(|plan| (plan.id, plan)).collect();
        for (plans, lines, chain) in changes {
            latest.extend(plans.into_iter().map(|plan| (plan.id, plan)));
            self.lines.push_str(&lines);
            self.chain = chain;
        }
        for plan in latest.into_values() {
            self.rollouts.apply(plan);
        }
        let mut ids = (1..=self.rollouts.len() as u64).map(PlanId);
        ids.find(|id| self.rollouts.record(*id).is_none()).map_or(Ok(()), |missing| Err(damaged(missing)))
    }

    /// Returns the plans.
    pub(super) fn rollouts(&self) -> &Rollouts {
        &self.rollouts
    }

    /// Returns the end of the audit log.
    pub(super) fn chain(&self) -> Chain {
        self.chain
    }

    /// Returns a plan. A settled one is read from the disk.
    pub(super) async fn plan(&self, id: PlanId) -> io::Result<Option<Cow<'_, Plan>>> {
        match self.rollouts.record(id) {
            None => Ok(None),
            Some(Record::Complete(plan)) => Ok(Some(Cow::Borrowed(plan))),
            Some(Record::Settled(head)) => {
                let mut bytes = vec![0; head.size as usize];
                self.settled.file.read_exact_at(&mut bytes, head.offset).await?;
                unframed(&bytes).and_then(decode).map(|plan| Some(Cow::Owned(plan))).ok_or_else(|| damaged(id))
            }
        }
    }

    /// Makes a change durable, and returns its audit entries. If the disk is full, the change has no effect. After any
    /// other error the store must be opened again: the change may or may not have become durable.
    pub(super) async fn commit(&mut self, change: &Change) -> io::Result<Vec<Entry>> {
        let mut chain = self.chain;
        let entries: Vec<Entry> = change.events.iter().map(|event| chain.append(event)).collect();
        let lines: String = entries.iter().map(Entry::line).collect();
        if let Err(error) = self.log.append(&frame(&encode(&(&change.plans, &lines, chain))?)).await {
            // A part of the frame may have been written.
            self.log.file.set_len(self.log.end).await?;
            return Err(error);
        }
        point("control.logged").await;
        if self.syncs {
            self.log.file.sync_data().await?;
        }
        self.chain = chain;
        self.lines.push_str(&lines);
        Ok(entries)
    }

    /// Applies a change that is durable.
    pub(super) fn apply(&mut self, change: Change) {
        change.plans.into_iter().for_each(|plan| self.rollouts.apply(plan));
    }

    /// Returns whether the log is long enough for a checkpoint.
    pub(super) fn needs_checkpoint(&self) -> bool {
        self.log.end > LOG_MAX
    }

    /// Appends the settled plans and the audit entries of the log to their files, and begins the next log. After an error
    /// the store must be opened again.
    pub(super) async fn checkpoint(&mut self) -> io::Result<()> {
        let (mut heads, mut settled, mut plans) = (vec![], vec![], vec![]);
        for (_, record) in self.rollouts.records() {
            match record {
                Record::Complete(plan) if plan.is_settled() => {
                    let frame = frame(&encode(plan)?);
                    heads.push(Head::new(plan, self.settled.end + settled.len() as u64, frame.len()));
                    settled.extend(frame);
                }
                Record::Complete(plan) => plans.push(Plan::clone(plan)),
                Record::Settled(_) => {}
            }
        }
        self.settled.append(&settled).await?;
        self.heads.append(&frame(&encode(&heads)?)).await?;
        self.audit.append(self.lines.as_bytes()).await?;
        for Growing { file, .. } in [&self.settled, &self.heads, &self.audit] {
            file.sync_data().await?;
        }
        let (chain, audit) = (self.chain, self.audit.end);
        let start = Start { heads: self.heads.end, settled: self.settled.end, audit, chain, plans };
        self.log = begin_log(self.generation + 1, &start).await?;
        disk::remove_file(path(self.generation)).await?;
        self.generation += 1;
        self.lines.clear();
        for head in heads {
            self.rollouts.settle(head);
        }
        Ok(())
    }
}

fn damaged(id: PlanId) -> io::Error {
    io::Error::new(io::ErrorKind::InvalidData, format!("{id} is missing or damaged"))
}

async fn open(path: &str) -> io::Result<File> {
    File::options().read(true).write(true).create(true).open(path).await
}

fn path(generation: u64) -> String {
    format!("{FOLDER}/log.{generation}")
}

/// Creates a log with its first frame. It replaces the log of the generation before as soon as this frame is durable.
async fn begin_log(generation: u64, start: &Start) -> io::Result<Growing> {
    let file = File::options().read(true).write(true).create(true).truncate(true).open(path(generation)).await?;
    let mut log = Growing { file, end: 0 };
    log.append(&frame(&encode(start)?)).await?;
    log.file.sync_data().await?;
    disk::sync_dir(FOLDER).await?;
    Ok(log)
}

/// Opens the latest log that has its first frame, cuts off an incomplete frame at its end, and removes all other logs.
/// Returns its generation, the file, its first frame, and its changes.
async fn latest_log() -> io::Result<(u64, Growing, Start, Vec<Logged>)> {
    let mut generations: Vec<u64> = vec![];
    for entry in disk::read_dir(FOLDER).await? {
        let name = entry.file_name().to_owned();
        generations.extend(name.strip_prefix("log.").and_then(|n| n.parse::<u64>().ok()));
    }
    generations.sort_unstable();
    let mut found = None;
    while let Some(generation) = generations.pop() {
        let mut file = open(&path(generation)).await?;
        let mut bytes = vec![];
        file.read_to_end(&mut bytes).await?;
        let (bodies, end) = bodies(&bytes);
        if let Some(start) = bodies.first().copied().and_then(decode::<Start>) {
            let changes: Vec<Logged> = bodies[1..].iter().copied().map_while(decode).collect();
            let log = Growing { file, end: end as u64 };
            log.file.set_len(log.end).await?;
            // A killed control plane may have written frames without syncing them.
            log.file.sync_all().await?;
            found = Some((generation, log, start, changes));
            break;
        }
        disk::remove_file(path(generation)).await?;
    }
    for generation in generations {
        disk::remove_file(path(generation)).await?;
    }
    match found {
        Some(found) => Ok(found),
        None => Ok((1, begin_log(1, &Start::default()).await?, Start::default(), vec![])),
    }
}
