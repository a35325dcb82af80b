//! The observed states of a federation, which the invariants check.

use std::hash::Hasher as _;
use std::time::Duration;

use tumult_invariants::{
    CopyHistory, INV_101, INV_102, INV_103, INV_104, INV_105, INV_106, MergeHistory, ReportHistory, Shown, Spread,
};
use tumult_sim::collections::StableHasher;
use tumult_sim::fault::quiet_since;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Observed, Sim};

use super::Record;

/// Interval of the checks for overdue copies, short compared with their limits.
const LOOK: Duration = Duration::from_millis(250);

/// The observed states of a federation.
#[derive(Clone, Debug)]
pub struct Observers {
    /// The copies of each write.
    pub copies: Observed<CopyHistory>,
    /// The versions that each node has merged, and the results.
    pub merges: Observed<MergeHistory>,
    /// The conclusions that clients drew from the replies.
    pub reports: Observed<ReportHistory>,
}

impl Observers {
    pub(super) fn install(sim: &mut Sim, nodes: usize, quorum: usize, spread: Spread) -> Self {
        let copies = sim.observe("copies", CopyHistory::new(nodes, quorum, spread));
        let merges = sim.observe("merges", MergeHistory::default());
        let reports = sim.observe("reports", ReportHistory::default());
        sim.always(INV_101, &copies);
        sim.always(INV_102, &copies);
        sim.always(INV_103, &copies);
        sim.always(INV_104, &merges);
        sim.always(INV_105, &reports);
        sim.always(INV_106, &merges);
        Self { copies, merges, reports }
    }

    /// Checks regularly for copies that do not arrive: the process function of the observer.
    pub(super) async fn watch(self) {
        loop {
            sleep(LOOK).await;
            // The state is updated only if the check changes it.
            if self.copies.read(|c| c.overdue(now(), quiet_since()).is_some()) {
                self.copies.update(|c| c.looks(now(), quiet_since()));
            }
        }
    }

    /// Records that `node` has stored the record `id` of the time `updated_at`, and now shows `shown` for its title.
    pub(super) fn stores(
        &self,
        node: usize,
        (id, updated_at): (tumult_invariants::RecordId, u64),
        shown: &Record,
        synced: bool,
    ) {
        let title = title(&shown.namespace, &shown.title);
        let result = Shown { record: shown.id, digest: digest(shown) };
        self.copies.update(|c| c.stores(node, title, id, shown.id, synced));
        self.merges.update(|m| m.merges(node, title, updated_at, id, result));
    }
}

/// Returns a digest of a title and its namespace.
pub(super) fn title(namespace: &str, title: &str) -> u64 {
    let mut hasher = StableHasher::default();
    hasher.write(namespace.as_bytes());
    hasher.write(&[0]);
    hasher.write(title.as_bytes());
    hasher.finish()
}

/// Returns a digest of a record without its ID.
fn digest(record: &Record) -> u64 {
    let mut hasher = StableHasher::default();
    hasher.write(&record.updated_at.to_le_bytes());
    hasher.write(&record.accesses.to_le_bytes());
    hasher.write(record.content.as_bytes());
    hasher.finish()
}
