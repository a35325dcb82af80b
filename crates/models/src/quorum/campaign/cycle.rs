//! One cycle of the campaign: a burst of writes, during which a fault occurs, as an experiment of six phases.

use std::cell::RefCell;
use std::collections::BTreeSet;
use std::io;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::rc::Rc;
use std::time::Duration;

use tumult_invariants::{Conclusion, RecordId, Shortfall, WriteAnswer};
use tumult_sim::experiments::{Estimate, Phases};
use tumult_sim::failure_modes::{Part, once};
use tumult_sim::fault::quiet_since;
use tumult_sim::journal::Phase;
use tumult_sim::task::spawn;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Experiment, Observed};

use super::super::{Client, Connector, Federation, NewRecord, Observers, Record, Written};
use super::Settings;
use super::class::FaultClass;
use crate::draws::Draws;

/// Number of writes that are in flight at the same time.
const LANES: u64 = 4;
/// Number of changes to a shared record, through all nodes in turn.
const CHANGES: u64 = 5;
/// Duration of the burst phase without the time for each write. It covers several timeouts and retries.
const BURST: Duration = Duration::from_secs(20);
const NAMESPACE: &str = "burst";

/// The result of a cycle.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Cycle {
    /// Number of writes.
    pub writes: u64,
    /// Writes that were accepted.
    pub ok: u64,
    /// Writes whose last reply was a 503.
    pub quorum_not_met: u64,
    /// Writes with another last reply, or with none.
    pub fail: u64,
    /// Writes that were in flight while a fault was active.
    pub fault_overlap: u64,
    /// Number of records on each node after the convergence time; `None` if the node did not answer.
    pub counts: Vec<Option<u64>>,
    /// Accepted writes that all live nodes have after the convergence time.
    pub converged: u64,
    /// Accepted writes that no node has after the convergence time.
    pub lost: u64,
    /// Whether all live nodes have the same records after the convergence time.
    pub identical: bool,
    /// Copies that nodes aborted when the quorum was reached.
    pub aborted_copies: u64,
    /// The reason for the first acknowledgement with too few durable copies.
    pub shortfall: Option<Shortfall>,
    /// Descriptions of violated invariants, each with its ID.
    pub violations: Vec<String>,
    /// The reason why the cycle has no result, for example that time ran out.
    pub unfinished: Option<String>,
}

/// The results of the clients, as they arrive.
#[derive(Clone, Debug, Default)]
struct Burst {
    results: Vec<Written>,
    overlap: u64,
    running: u64,
}

/// Runs a cycle. Without `retries`, the clients send each write once, to node 0.
pub(super) fn run(settings: &Settings, class: FaultClass, seed: u64, retries: bool) -> Cycle {
    let result = Rc::new(RefCell::new(None));
    let declare = |x: &mut Experiment<'_>| declare(x, settings, class, seed, retries, &result);
    let run = catch_unwind(AssertUnwindSafe(|| once(seed, Part::Prevent, declare)));
    let unfinished = |why: String| Cycle { writes: settings.writes, unfinished: Some(why), ..Cycle::default() };
    if let Err(panic) = run {
        let text =
            panic.downcast_ref::<String>().cloned().or_else(|| panic.downcast_ref::<&str>().map(|s| (*s).into()));
        return unfinished(text.unwrap_or_else(|| "the run failed".into()));
    }
    let cycle = result.borrow_mut().take();
    cycle.unwrap_or_else(|| unfinished("the nodes did not answer the final query in time".into()))
}

fn declare(
    x: &mut Experiment<'_>,
    settings: &Settings,
    class: FaultClass,
    seed: u64,
    retries: bool,
    result: &Rc<RefCell<Option<Cycle>>>,
) {
    let federation = Federation { quorum: settings.quorum, policy: settings.policy, ..Federation::new(settings.nodes) };
    let converged = federation.convergence_time();
    let federation = federation.install_in(x);
    x.estimate(Estimate::degraded().recovery_s(1.0).confidence(0.9).because("a quorum stays available"));
    x.baseline(converged + Duration::from_secs(2))
        .during(BURST + Duration::from_millis(settings.writes.saturating_mul(20)));
    class.declare(x, &federation, settings.writes, &mut Draws::new(seed));

    let burst = x.observe("burst", Burst { running: LANES, ..Burst::default() });
    let mut connector = federation.connector();
    if !retries {
        connector = connector.without_retries();
    }
    let writer = Writer {
        connector,
        phases: x.phases(),
        burst: burst.clone(),
        writes: settings.writes,
        content: class.content(),
    };
    x.process("writer", move || writer.clone().run());
    let (connector, phases) = (federation.connector(), x.phases());
    x.process("editor", move || edit(connector.clone(), phases.clone()));
    let (connector, phases) = (federation.connector(), x.phases());
    let (seen, result, nodes) = (federation.observers().clone(), Rc::clone(result), settings.nodes);
    x.process("auditor", move || {
        let auditor = Auditor { connector: connector.clone(), burst: burst.clone(), seen: seen.clone(), nodes };
        let (phases, result) = (phases.clone(), Rc::clone(&result));
        async move {
            phases.reached(Phase::Post).await;
            sleep(converged).await;
            let cycle = auditor.audit().await?;
            result.replace(Some(cycle));
            Ok::<_, io::Error>(())
        }
    });
}

/// The client that writes the burst.
#[derive(Clone)]
struct Writer {
    connector: Connector,
    phases: Phases,
    burst: Observed<Burst>,
    writes: u64,
    content: usize,
}

impl Writer {
    async fn run(self) -> io::Result<()> {
        let client = Rc::new(self.connector.connect().await?);
        self.phases.reached(Phase::During).await;
        for lane in 0..LANES {
            spawn(self.clone().lane(Rc::clone(&client), lane));
        }
        std::future::pending().await
    }

    async fn lane(self, client: Rc<Client>, lane: u64) {
        for n in (lane..self.writes).step_by(LANES as usize) {
            let begun = now();
            let title = format!("record {n}");
            let content = "x".repeat(self.content);
            let written =
                client.write(NewRecord { id: RecordId(n), namespace: NAMESPACE.into(), title, content }).await;
            let overlaps = quiet_since().is_none_or(|ended| ended > begun);
            self.burst.update(|b| {
                b.results.push(written);
                b.overlap += u64::from(overlaps);
            });
        }
        self.burst.update(|b| b.running -= 1);
    }
}

/// Changes one shared record through all nodes in turn, so that replicas merge times from different clocks.
async fn edit(connector: Connector, phases: Phases) -> io::Result<()> {
    let client = connector.connect().await?;
    phases.reached(Phase::During).await;
    for n in 0..CHANGES {
        client.use_node(n as usize);
        let (namespace, title, content) = ("shared".into(), "shared".into(), format!("change {n}"));
        client.write(NewRecord { id: RecordId((1 << 30) + n), namespace, title, content }).await;
        sleep(Duration::from_millis(20)).await;
    }
    Ok(())
}

/// Compares the nodes after the convergence time, through their API.
struct Auditor {
    connector: Connector,
    burst: Observed<Burst>,
    seen: Observers,
    nodes: usize,
}

impl Auditor {
    async fn audit(&self) -> io::Result<Cycle> {
        let client = self.connector.connect().await?;
        let (mut lists, mut aborted_copies) = (vec![], 0);
        for n in 0..self.nodes {
            lists.push(client.list(n, NAMESPACE).await);
            aborted_copies += client.metrics(n).await.map_or(0, |metrics| metrics.fanout_aborted);
        }
        let burst = self.burst.get();
        let live: Vec<&Vec<Record>> = lists.iter().flatten().collect();
        let held: Vec<BTreeSet<RecordId>> =
            live.iter().map(|list| list.iter().map(|record| record.id).collect()).collect();
        let holders = |written: &Written| held.iter().filter(|ids| ids.contains(&written.record)).count();
        let count = |answer: fn(WriteAnswer) -> bool| burst.results.iter().filter(|w| answer(w.answer)).count() as u64;
        let accepted: Vec<&Written> = burst.results.iter().filter(|w| w.conclusion == Conclusion::Written).collect();
        let in_time =
            (burst.running > 0).then(|| format!("time ran out: {} writes have finished", burst.results.len()));
        Ok(Cycle {
            writes: burst.results.len() as u64,
            ok: accepted.len() as u64,
            quorum_not_met: count(|a| a == WriteAnswer::QuorumNotMet),
            fail: count(|a| matches!(a, WriteAnswer::Silence | WriteAnswer::Refused)),
            fault_overlap: burst.overlap,
            counts: lists.iter().map(|list| list.as_ref().map(|list| list.len() as u64)).collect(),
            converged: accepted.iter().filter(|w| holders(w) == live.len()).count() as u64,
            lost: accepted.iter().filter(|w| holders(w) == 0).count() as u64,
            identical: live.windows(2).all(|pair| pair[0] == pair[1]),
            aborted_copies,
            shortfall: self.seen.copies.read(tumult_invariants::CopyHistory::shortfall),
            violations: self.violations(),
            unfinished: in_time,
        })
    }

    fn violations(&self) -> Vec<String> {
        let named = |id: &str, flaw: Option<&str>| flaw.map(|flaw| format!("{id}: {flaw}"));
        let copies = self.seen.copies.read(|c| {
            [named("INV_101", c.lost()), named("INV_102", c.unsafe_acknowledgement()), named("INV_103", c.divergence())]
        });
        let merges =
            self.seen.merges.read(|m| [named("INV_104", m.different_values()), named("INV_106", m.different_ids())]);
        let reports = self.seen.reports.read(|r| named("INV_105", r.flaw()));
        copies.into_iter().chain(merges).chain([reports]).flatten().collect()
    }
}
