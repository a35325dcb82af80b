//! Describes in one line what the runs of a test have exercised, and what they have left out.

use super::{Ledger, Obligation, Problem};
use crate::counted;

/// Maximum number of items in each list.
const ITEMS_MAX: usize = 6;

/// Describes a ledger, and the problems that its test has `allowed`.
pub(super) fn describe(ledger: &Ledger, allowed: &[Problem]) -> String {
    let total = |obligation| ledger.counts(obligation).fold(0, |sum: u64, (_, met)| sum.saturating_add(met));
    let subjects = |obligation| ledger.counts(obligation).map(|(subject, _)| subject.to_owned()).collect::<Vec<_>>();
    let faults = ledger.counts(Obligation::Effects).map(|(kind, count)| format!("{count} {kind}")).collect();
    let (checks, operations) = (total(Obligation::Check), total(Obligation::Operation));
    let (under_faults, retries) = (total(Obligation::OperationsUnderFaults), total(Obligation::Retry));
    let of_operations = ledger.entries.all().filter(|entry| entry.obligation == Obligation::Operation);
    let failed = of_operations.fold(0, |sum: u64, entry| sum.saturating_add(entry.missed));
    let first_line = |problem: &Problem| problem.text.lines().next().unwrap_or_default().to_owned();
    let unexpected = ledger.entries.all().filter(|entry| entry.obligation == Obligation::UnexpectedReplies);
    let unexpected = unexpected
        .filter_map(|entry| Some(format!("{} to `{}` ({})", entry.missed, entry.subject, entry.example.as_ref()?.1)));
    let parts = [
        Some(counted(total(Obligation::Run), "run")),
        list("faults that took effect", faults).or_else(|| Some("no fault took effect".into())),
        (checks > 0).then(|| counted(checks, "check")),
        (retries > 0).then(|| counted(retries, "retried write") + " checked"),
        (operations > 0).then(|| {
            format!(
                "{} succeeded, {under_faults} during faults, and {failed} did not",
                counted(operations, "operation")
            )
        }),
        list("compared", subjects(Obligation::Compared)),
        list("unexpected replies", unexpected.collect()),
        list("unfinished clients", subjects(Obligation::UnfinishedClients)),
        list("excused", subjects(Obligation::ExcusedCrashes)),
        list("not simulated", subjects(Obligation::Refusals)),
        list("not explored", [subjects(Obligation::Omissions), subjects(Obligation::EarlyEnds)].concat()),
        list("tokio had one thread and a fixed task order in", subjects(Obligation::SingleThreads)),
        list("allowed", allowed.iter().map(first_line).collect()),
    ];
    parts.into_iter().flatten().collect::<Vec<_>>().join("; ")
}

fn list(label: &str, mut items: Vec<String>) -> Option<String> {
    if let more @ 1.. = items.len().saturating_sub(ITEMS_MAX) {
        items.truncate(ITEMS_MAX);
        items.push(format!("and {more} more"));
    }
    (!items.is_empty()).then(|| format!("{label}: {}", items.join(", ")))
}
