//! Recognizes the known causes in the steps of an operation, and the settings of stores that allow them.

use super::SLACK;
use super::acts::{Act, Fate, Outcome, Role};
use super::compare::Pair;
use super::plot::Plot;
use crate::report::story::Pattern;
use tumult_kernel::disk::Action;
use tumult_scenario::fault::FaultKind;

/// The settings under which the servers at their usual ports sync each write before they acknowledge it.
const SERVERS: [(u16, &str); 3] = [
    (5432, "PostgreSQL needs `synchronous_commit = on` and `fsync = on`"),
    (3306, "MariaDB and MySQL need `innodb_flush_log_at_trx_commit = 1`"),
    (6379, "Redis needs `appendonly yes` and `appendfsync always`"),
];
/// The same for the endings of files. The removal of a journal is the commit.
const FILES: [(&str, &str); 2] = [
    ("-journal", "SQLite needs `PRAGMA synchronous = EXTRA`, or a write-ahead log with `FULL`"),
    ("-wal", "SQLite needs `PRAGMA synchronous = FULL`"),
];

pub(super) fn pattern(plot: &Plot<'_>, pairs: &[Pair<'_>]) -> Option<Pattern> {
    let has_fault = |kind: FaultKind| plot.faults.iter().any(|outcome| outcome.fault.what.kind() == kind);
    let ours = || pairs.iter().filter_map(|pair| pair.ours);
    let lost: Vec<&Act> = ours().filter(|act| act.is_lost_change()).collect();
    let is_last_write = |act: &Act| {
        act.role == Role::File(Action::Write) && plot.disturbed.is_some_and(|last| last.event() == act.event())
    };
    let mut repeated = pairs.iter().filter_map(|pair| pair.ours.zip(pair.repeats)).peekable();
    let waits = |act: &Act| act.outcome == Outcome::Unanswered || act.answered_at > Some(act.at + SLACK);
    if unsynced(pairs).next().is_some() {
        Some(Pattern::UnsyncedAcknowledgement)
    } else if matches!(lost[..], [only] if is_last_write(only)) {
        Some(Pattern::TornWrite)
    } else if repeated.peek().is_some() {
        let is_taken_over = has_fault(FaultKind::Pause) && repeated.any(|(late, early)| late.from != early.from);
        Some(if is_taken_over { Pattern::LateWrite } else { Pattern::RepeatedWrite })
    } else {
        (has_fault(FaultKind::Surge) && ours().rfind(|act| act.is_request).is_some_and(waits))
            .then_some(Pattern::Backlog)
    }
}

/// Returns the setting that explains all acknowledged writes which were not synced.
pub(super) fn setting(pairs: &[Pair<'_>]) -> Option<String> {
    let port = |act: &Act| act.call.map(|(_, port, _)| port);
    let of_server = SERVERS
        .iter()
        .find(|(usual, _)| unsynced(pairs).next().is_some() && unsynced(pairs).all(|act| port(act) == Some(*usual)));
    let paths = || unsynced(pairs).flat_map(|act| &act.names);
    let of_file = FILES.iter().find(|(end, _)| {
        let mut databases = paths().filter_map(|path| path.strip_suffix(end));
        databases.any(|database| paths().all(|path| path.starts_with(database)))
    });
    let setting = of_server.map(|(_, setting)| setting).or(of_file.map(|(_, setting)| setting))?;
    Some(format!("{setting}, so that it syncs each write before it acknowledges it"))
}

fn unsynced<'a>(pairs: &[Pair<'a>]) -> impl Iterator<Item = &'a Act> {
    pairs
        .iter()
        .filter_map(|pair| pair.ours)
        .filter(|act| matches!(act.fate, Some(Fate::Unsynced { is_acknowledged: true, .. })))
}

#[cfg(test)]
mod tests {
    use super::super::compare::pairs;
    use super::*;

    #[test]
    fn setting_of_a_database_must_explain_all_unsynced_files() {
        let of = |paths: &[&str]| {
            let fate = Some(Fate::Unsynced { is_lost: false, is_acknowledged: true });
            let write = |path: &&str| {
                let path = (*path).to_owned();
                Act { kind: path.clone(), names: [path].into(), fate: fate.clone(), ..Act::default() }
            };
            let acts: Vec<Act> = paths.iter().map(write).collect();
            setting(&pairs(&acts, None))
        };
        assert!(of(&["/log.db-wal", "/log.db"]).unwrap().contains("synchronous = FULL"));
        assert_eq!([of(&["/log.db-wal", "/document"]), of(&["/document"]), of(&[])], [None, None, None]);
    }
}
