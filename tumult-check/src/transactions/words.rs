//! Explains anomalies in words.

use std::fmt::Write as _;

use super::cycle::{Cycle, Step};
use super::dependencies::Kind;
use super::intern::{Access, Interned, KeyId, Status, TransactionId, VersionId};
use super::micro_op::DataType;
use super::versions::{Evidence, Versions};

/// Writes the result of a read: `[1, 2]` for a list, `[…, 8, 9]` for a long one, and `2` for a register.
pub(super) fn observed(interned: &Interned<'_>, observed: &[VersionId]) -> String {
    const ELEMENTS_MAX: usize = 8;
    if interned.data_type == DataType::Register {
        return observed.last().map_or_else(|| "nothing".to_owned(), |&value| version(interned, value));
    }
    let skipped = observed.len().saturating_sub(ELEMENTS_MAX);
    let ellipsis = (skipped > 0).then(|| "…".to_owned());
    let names = observed[skipped..].iter().map(|&value| version(interned, value));
    format!("[{}]", ellipsis.into_iter().chain(names).collect::<Vec<_>>().join(", "))
}

/// Writes a version of a key: its last value, or "nothing" for the initial state.
pub(super) fn version(interned: &Interned<'_>, version: VersionId) -> String {
    interned.values.get(version as usize).map_or_else(|| "nothing".to_owned(), |value| value.name.to_string())
}

/// Writes a transaction in one line: `client 3 (operation 17): append 3 to x, read x = [1, 2, 3]`.
fn transaction(interned: &Interned<'_>, id: TransactionId) -> String {
    let transaction = &interned.transactions[id as usize];
    let accesses = transaction.accesses.iter().map(|access| match (access, interned.data_type) {
        (Access::Write { key, value }, DataType::List) => {
            format!("append {} to {}", version(interned, *value), interned.keys[*key as usize])
        }
        (Access::Write { key, value }, DataType::Register) => {
            format!("write {} = {}", interned.keys[*key as usize], version(interned, *value))
        }
        (Access::Read { key, observed: state }, _) => {
            format!("read {} = {}", interned.keys[*key as usize], observed(interned, state))
        }
    });
    let outcome = match transaction.status {
        Status::Committed => "",
        Status::Aborted => " (failed)",
        Status::Unknown | Status::Observed => " (unknown outcome)",
    };
    let accesses = accesses.collect::<Vec<_>>().join(", ");
    format!("client {} (operation {id}): {accesses}{outcome}", transaction.client)
}

/// Writes a line `T1 = …` for each transaction.
fn legend(interned: &Interned<'_>, transactions: impl IntoIterator<Item = TransactionId>) -> String {
    let lines = (1..).zip(transactions).map(|(number, id)| format!("    T{number} = {}\n", transaction(interned, id)));
    format!("  Let\n{}  Then", lines.collect::<String>())
}

/// Explains an anomaly in one sentence after the list of its transactions.
pub(super) fn sentence(interned: &Interned<'_>, transactions: &[TransactionId], sentence: &str) -> String {
    format!("{} {sentence}.", legend(interned, transactions.iter().copied()))
}

/// Explains that a committed write followed that of a failed transaction.
pub(super) fn dirty_update(interned: &Interned<'_>, aborted: VersionId, committed: VersionId) -> String {
    let writers = [aborted, committed].map(|version| interned.values[version as usize].writer.unwrap_or_default());
    let key = interned.keys[interned.key_of(aborted) as usize];
    let (aborted, committed) = (version(interned, aborted), version(interned, committed));
    let explanation = format!("T2 wrote {committed} to key {key} on top of {aborted} from T1, which failed");
    sentence(interned, &writers, &explanation)
}

/// Explains why a cycle is a contradiction, in the way of Elle.
pub(super) fn cycle(interned: &Interned<'_>, versions: &Versions, cycle: &Cycle) -> String {
    let mut text = legend(interned, cycle.steps.iter().map(|step| step.transaction));
    text.push('\n');
    let count = cycle.steps.len();
    for (position, step) in cycle.steps.iter().enumerate() {
        let (from, to) = (position + 1, (position + 1) % count + 1);
        let next = cycle.steps[(position + 1) % count].transaction;
        let reason = Reason { interned, versions, from, to };
        let reason = reason.explain(*step, next);
        if position + 1 < count {
            let _ = writeln!(text, "    T{from} precedes T{to}, because {reason}.");
        } else {
            let _ = write!(text, "    However, T{from} precedes T{to}, because {reason}: a contradiction.");
        }
    }
    text
}

/// Explains one step of a cycle, between the transactions with the numbers `from` and `to`.
struct Reason<'a> {
    interned: &'a Interned<'a>,
    versions: &'a Versions,
    from: usize,
    to: usize,
}

impl Reason<'_> {
    fn explain(&self, step: Step, next: TransactionId) -> String {
        let Self { interned, from, to, .. } = *self;
        let (before, after) =
            (&interned.transactions[step.transaction as usize], &interned.transactions[next as usize]);
        match step.dependency.kind {
            Kind::Process => format!("client {} ran T{from} before T{to}", before.client),
            Kind::RealTime => format!(
                "T{from} completed at {} ns, before T{to} was invoked at {} ns",
                before.completed.unwrap_or_default(),
                after.invoked
            ),
            kind => self.data(kind, step.dependency.key, step.transaction, next).unwrap_or_default(),
        }
    }

    fn data(&self, kind: Kind, key: KeyId, before: TransactionId, after: TransactionId) -> Option<String> {
        let Self { interned, from, to, .. } = *self;
        let name = interned.keys[key as usize];
        if kind == Kind::Read {
            let read =
                used(interned, after, key, true).find(|&read| interned.effective_writer(read) == Some(before))?;
            let read = version(interned, read);
            return Some(match interned.data_type {
                DataType::List => format!("T{to} observed T{from}'s append of {read} to key {name}"),
                DataType::Register => format!("T{to} read {read} from key {name}, which T{from} wrote"),
            });
        }
        let (earlier, evidence, later) =
            used(interned, before, key, kind == Kind::AntiDependency).find_map(|earlier| {
                let next = self.versions.edges(earlier).iter();
                let edge = next.into_iter().find(|edge| interned.effective_writer(edge.to) == Some(after))?;
                Some((earlier, edge.label, edge.to))
            })?;
        let initial = earlier == interned.initial(key);
        let (earlier, later) = (version(interned, earlier), version(interned, later));
        Some(match (kind, interned.data_type) {
            (Kind::Write, DataType::List) => {
                format!("T{to} appended {later} to key {name} after T{from} appended {earlier}")
            }
            (_, DataType::List) if initial => {
                format!("T{from} observed the initial state of key {name}, to which T{to} appended {later}")
            }
            (_, DataType::List) => format!("T{from} did not observe T{to}'s append of {later} to key {name}"),
            (Kind::Write, DataType::Register) => {
                format!("T{to} overwrote T{from}'s value {earlier} of key {name} with {later}{}", because(evidence))
            }
            (_, DataType::Register) => {
                format!(
                    "T{from} read {earlier} from key {name}, which T{to} overwrote with {later}{}",
                    because(evidence)
                )
            }
        })
    }
}

/// The versions of `key` that a transaction read, or those that it wrote.
fn used<'a>(
    interned: &'a Interned<'_>,
    transaction: TransactionId,
    key: KeyId,
    reads: bool,
) -> impl Iterator<Item = VersionId> + 'a {
    interned.transactions[transaction as usize].accesses.iter().filter_map(move |access| match access {
        Access::Write { key: written, value } if *written == key && !reads => Some(*value),
        Access::Read { key: read, observed } if *read == key && reads => Some(interned.version(key, observed)),
        _ => None,
    })
}

/// The reason for the order of two values of a register, where the transactions themselves do not show it.
fn because(evidence: Evidence) -> &'static str {
    match evidence {
        Evidence::Initial | Evidence::Listed | Evidence::Unread | Evidence::Overwritten => "",
        Evidence::ClientOrder => " (a client used the values in this order)",
        Evidence::RealTime => " (transactions used the values in this order of time)",
    }
}

/// Explains why the order of a register's values is a contradiction.
pub(super) fn version_cycle(interned: &Interned<'_>, walk: &[(VersionId, Evidence)]) -> String {
    /// Number of steps that are shown at each end of a long cycle.
    const SHOWN: usize = 5;
    let key = walk.first().map_or(0, |&(version, _)| interned.key_of(version));
    let mut text = format!("  The values of key {} have no order:", interned.keys[key as usize]);
    for (position, &(from, evidence)) in walk.iter().enumerate() {
        if (SHOWN..walk.len().saturating_sub(SHOWN)).contains(&position) {
            if position == SHOWN {
                let _ = write!(text, "\n    … {} further values in this order …", walk.len() - 2 * SHOWN);
            }
            continue;
        }
        let to = walk[(position + 1) % walk.len()].0;
        let (from, to) = (version(interned, from), version(interned, to));
        let reason = match evidence {
            Evidence::Initial => "it is the initial state".to_owned(),
            Evidence::Listed | Evidence::Unread | Evidence::Overwritten => {
                format!("a transaction read {from} and then wrote {to}")
            }
            Evidence::ClientOrder => format!("a client used {from} and then {to}"),
            Evidence::RealTime => format!("a transaction used {from} and completed before another one used {to}"),
        };
        let _ = write!(text, "\n    {from} precedes {to}, because {reason}.");
    }
    text
}
