//! The journal records of all process incarnations.

use super::Experiment;
use tumult_journal::{Epoch, ExitKind, LifeRecord, LifeRecordInternals as _};
use tumult_kernel::process::Exit;

/// Returns one record for each incarnation, ordered by the declaration of the processes and then by start.
pub(super) fn records(x: &Experiment<'_>, epoch: Epoch) -> Vec<LifeRecord> {
    let incarnations = x.lives().into_iter().map(|span| {
        let begun = LifeRecord::begun(x.name(span.process), span.incarnation.0, epoch.at(span.from));
        match span.end {
            None => begun,
            Some((at, exit)) => {
                let status = if let Exit::Exited(status) = exit { Some(status) } else { None };
                begun.ended(epoch.at(at), kind(exit), status)
            }
        }
    });
    incarnations.collect()
}

/// Returns the journal's name of an exit.
fn kind(exit: Exit) -> ExitKind {
    match exit {
        Exit::Finished => ExitKind::Finished,
        Exit::Killed => ExitKind::Killed,
        Exit::PowerLost => ExitKind::PowerLost,
        Exit::Panicked => ExitKind::Panicked,
        Exit::OutOfMemory => ExitKind::OutOfMemory,
        Exit::Exited(_) => ExitKind::Exited,
        Exit::Aborted => ExitKind::Aborted,
    }
}
