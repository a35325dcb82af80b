//! The partial order of the values of each register.

use std::collections::{BTreeMap, VecDeque};

use super::{Evidence, Versions};
use crate::transactions::findings::Findings;
use crate::transactions::graph::{Components, Graph, components};
use crate::transactions::intern::{Access, Interned, KeyId, Status, Transaction, TransactionId, VersionId};
use crate::transactions::{Anomaly, words};

/// Guarantees of the database that reveal more of the order of a register's values.
///
/// Without them, the order follows from the initial state and from transactions that read a register before they write
/// it, and from the level that is judged. A database that breaks an assumed guarantee is reported with `cyclic-versions` or another anomaly.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct RegisterOptions {
    /// Assumes that each client uses the versions of each key in their order.
    pub sequential_keys: bool,
    /// Assumes that a transaction uses no older version of a key than the transactions that completed before it was
    /// invoked.
    pub linearizable_keys: bool,
}

/// Derives the order of the values of each register, and reports contradictions.
pub(in crate::transactions) fn register_versions(
    interned: &Interned<'_>,
    options: RegisterOptions,
    findings: &mut Findings,
) -> Versions {
    let uses = uses(interned);
    report_dirty_updates(interned, &uses, findings);
    let mut edges = Vec::new();
    for (key, uses) in (0..).zip(&uses) {
        let initial = interned.initial(key);
        let mut link = |from: VersionId, evidence, to: VersionId| {
            if from != to {
                edges.push((from, if from == initial { Evidence::Initial } else { evidence }, to));
            }
        };
        for used in uses {
            link(used.first, Evidence::Overwritten, used.last);
        }
        if options.sequential_keys {
            client_order(uses, |before, after| link(before.last, Evidence::ClientOrder, after.first));
        }
        if options.linearizable_keys {
            real_time_order(uses, |before, after| link(before.last, Evidence::RealTime, after.first));
        }
    }
    let versions = interned.values.len() + interned.keys.len();
    let mut has_predecessor = vec![false; versions];
    for &(.., to) in &edges {
        has_predecessor[to as usize] = true;
    }
    for (key, uses) in (0..).zip(&uses) {
        let initial = interned.initial(key);
        let minimal = uses.iter().flat_map(|used| [used.first, used.last]);
        let minimal = minimal.filter(|&version| version != initial && !has_predecessor[version as usize]);
        edges.extend(minimal.map(|version| (initial, Evidence::Initial, version)));
    }
    let graph = Graph::new(versions as u32, edges);
    let cycles = components(&graph);
    if cycles.count == 0 {
        return graph;
    }
    report_cycles(interned, &graph, &cycles, findings);
    Graph::new(versions as u32, graph.iter().filter(|&(from, _, to)| cycles.common(from, to).is_none()).collect())
}

/// The versions of one key that a transaction used.
struct Use<'a> {
    id: TransactionId,
    transaction: &'a Transaction,
    /// The version that it read before its first write, or else the version that it wrote.
    first: VersionId,
    /// The version that it wrote last, or else the version that it read.
    last: VersionId,
}

/// For each key, the transactions that used it, in the order of their invocation.
fn uses<'a>(interned: &'a Interned<'_>) -> Vec<Vec<Use<'a>>> {
    let mut uses: Vec<Vec<Use<'_>>> = interned.keys.iter().map(|_| Vec::new()).collect();
    for (id, transaction) in (0..).zip(&interned.transactions).filter(|(_, it)| it.status.took_effect()) {
        let mut keys: BTreeMap<KeyId, (VersionId, VersionId)> = BTreeMap::new();
        for access in &transaction.accesses {
            match access {
                Access::Write { key, value } => keys.entry(*key).or_insert((*value, *value)).1 = *value,
                Access::Read { key, observed } => {
                    let version = interned.version(*key, observed);
                    keys.entry(*key).or_insert((version, version));
                }
            }
        }
        for (key, (first, last)) in keys {
            uses[key as usize].push(Use { id, transaction, first, last });
        }
    }
    uses
}

/// Reports transactions that read a value of a failed transaction, and then wrote the key.
fn report_dirty_updates(interned: &Interned<'_>, uses: &[Vec<Use<'_>>], findings: &mut Findings) {
    for used in uses.iter().flatten().filter(|used| used.first != used.last) {
        let Some(writer) = interned.values.get(used.first as usize).and_then(|value| value.writer) else { continue };
        if interned.transactions[writer as usize].status == Status::Aborted {
            let transactions = [writer, used.id];
            findings.add(Anomaly::DirtyUpdate, &transactions, || words::dirty_update(interned, used.first, used.last));
        }
    }
}

/// Calls `link` for each transaction and the previous completed one of the same client.
fn client_order<'a>(uses: &'a [Use<'a>], mut link: impl FnMut(&Use<'_>, &Use<'_>)) {
    let mut previous: BTreeMap<u64, &Use<'_>> = BTreeMap::new();
    for used in uses {
        let client = used.transaction.client;
        if let Some(before) = previous.get(&client) {
            link(before, used);
        }
        if used.transaction.completed.is_some() {
            previous.insert(client, used);
        }
    }
}

/// Calls `link` for each pair of transactions where the first one completed before the second one was invoked, except
/// for pairs with a third transaction between them.
fn real_time_order<'a>(uses: &'a [Use<'a>], mut link: impl FnMut(&Use<'_>, &Use<'_>)) {
    let completed = |used: &Use<'_>| used.transaction.completed.unwrap_or(u64::MAX);
    let mut by_completion: Vec<_> = uses.iter().filter(|used| used.transaction.completed.is_some()).collect();
    by_completion.sort_by_key(|used| completed(used));
    let mut by_completion = by_completion.into_iter().peekable();
    let mut latest: Vec<&Use<'_>> = Vec::new();
    for used in uses {
        while let Some(before) = by_completion.next_if(|before| completed(before) < used.transaction.invoked) {
            latest.retain(|earlier| completed(earlier) >= before.transaction.invoked);
            latest.push(before);
        }
        for before in &latest {
            link(before, used);
        }
    }
}

fn report_cycles(interned: &Interned<'_>, graph: &Versions, cycles: &Components, findings: &mut Findings) {
    let mut reported = vec![false; cycles.count as usize + 1];
    for start in 0..graph.nodes() {
        let Some(component) = cycles.of(start) else { continue };
        if std::mem::replace(&mut reported[component as usize], true) {
            continue;
        }
        let walk = shortest_cycle(graph, cycles, start);
        let writers: Vec<_> =
            walk.iter().filter_map(|&(version, _)| interned.values.get(version as usize)?.writer).collect();
        findings.add(Anomaly::CyclicVersions, &writers, || words::version_cycle(interned, &walk));
    }
}

/// Returns a shortest cycle through `start`: each version with the evidence that it precedes the next one.
fn shortest_cycle(graph: &Versions, cycles: &Components, start: VersionId) -> Vec<(VersionId, Evidence)> {
    let mut reached_from = BTreeMap::new();
    let mut queue = VecDeque::from([start]);
    while let Some(node) = queue.pop_front().filter(|_| !reached_from.contains_key(&start)) {
        for edge in graph.edges(node).iter().filter(|edge| cycles.common(node, edge.to).is_some()) {
            reached_from.entry(edge.to).or_insert_with(|| {
                queue.push_back(edge.to);
                (node, edge.label)
            });
        }
    }
    let earlier = |&(node, _): &(VersionId, Evidence)| reached_from.get(&node).copied().filter(|_| node != start);
    let mut cycle: Vec<_> = std::iter::successors(reached_from.get(&start).copied(), earlier).collect();
    cycle.reverse();
    cycle
}
