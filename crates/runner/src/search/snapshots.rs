//! Decides from which snapshot a run continues, and where it takes the next one.
//!
//! Searches make similar runs in a row, so a run takes its snapshot where it parts from a run before it. No search needs to
//! know of that. A snapshot belongs to one worker, and ends with it.

use std::time::Duration;

use super::builder::Search;
use super::found::Found;
use super::main_loop::worker_action;
use super::padding::Padding;
use super::worker::SearchPosition;
use tumult_base::{Bytes, Key, OrderBy, Seed, Time, VecMap, VecSet};
use tumult_interpose::fork::{SLOTS, Slots};
use tumult_kernel::trace::TraceHash;
use tumult_runtime::runtime::snapshots::{Position, Snapshot, Wanted};
use tumult_scenario::sim::{Sim, SimConfig, common_past};

/// The default memory for all snapshots of a search.
pub(super) const BUDGET: Bytes = Bytes::mib(4096);

/// The snapshots of one worker, the one that was used last at the end. They descend from one run.
#[derive(Debug, Default)]
pub(super) struct Lineage(Vec<Kept>);

#[derive(Debug)]
struct Kept {
    slot: u8,
    /// The settings of the run that has taken it.
    config: SimConfig,
    snapshot: Snapshot,
}

impl Lineage {
    pub(super) const fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Returns the bytes that the snapshots keep.
    pub(super) fn size(&self) -> u64 {
        self.0.iter().map(|kept| kept.snapshot.size).sum()
    }

    /// Returns the position and the slot of the latest snapshot from which a run can continue.
    pub(super) fn latest_for(&self, config: &SimConfig) -> Option<(Position, u8)> {
        let fits =
            |kept: &&Kept| common_past(&kept.config, config).is_some_and(|past| kept.snapshot.position.is_within(past));
        // A snapshot lacks the crash points of its startup. Only the survey of a single flow needs none of them.
        let can_continue = config.search.crash_states.is_none() || config.search.only_flow.is_some();
        self.0.iter().filter(|_| can_continue).filter(fits).map(|kept| (kept.snapshot.position, kept.slot)).max()
    }

    /// Returns the slot for a new snapshot of a run that continues `from` one, and the bytes that it would free. The earliest
    /// snapshot stays, because it serves the most runs.
    pub(super) fn vacancy(&self, from: Option<u8>) -> (u8, u64) {
        let Some(from) = from else { return (0, self.size()) };
        match self.0.iter().find(|kept| kept.slot != 0 && kept.slot != from) {
            Some(unused) if self.0.len() == SLOTS => (unused.slot, unused.snapshot.size),
            _ => (self.0.len() as u8, 0),
        }
    }

    /// Notes a run that has used these slots, and the snapshot that it has taken.
    pub(super) fn update(&mut self, slots: Slots, config: &SimConfig, taken: Option<Snapshot>) {
        if let Some(used) = self.0.iter().position(|kept| Some(kept.slot) == slots.from) {
            self.0[used..].rotate_left(1);
        }
        if let Some((slot, snapshot)) = slots.into.zip(taken) {
            self.0.retain(|kept| slots.from.is_some() && kept.slot != slot);
            self.0.push(Kept { slot, config: config.clone(), snapshot });
        }
    }
}

/// Returns the part that a run shares with all runs of its kind, if such runs always follow. Their first snapshot belongs there.
pub(super) fn common_beginning(config: &SimConfig) -> Option<Position> {
    let search = &config.search;
    if search.test.is_some() {
        Some(Position::SERVERS)
    } else if let Some(Ok(script)) = search.staging.as_ref().map(|staging| &staging.script) {
        let before = script.earliest.as_nanos().checked_sub(1).map(Time::from_nanos);
        common_past(config, config).map(|own| Position { at: own.at.min(before), ..own })
    } else {
        let has_usual_start = common_past(config, &SimConfig { plan: None, ..config.clone() }).is_some();
        (search.audit.is_some() && search.ends_after.is_none() && has_usual_start).then_some(Position::STARTED)
    }
}

/// The use of snapshots in one search.
#[derive(Debug, Default)]
pub(super) struct Snapshots {
    /// The bytes that they may keep; 0 turns them off.
    pub(super) budget: u64,
    /// The bytes that they keep.
    pub(super) size: u64,
    /// The seeds of the runs that have taken one, and of those that have continued from one.
    pub(super) taken_by: VecSet<Seed>,
    pub(super) continued_by: VecSet<Seed>,
    /// Whether any run has had executables. Other runs are short, and may depend on the addresses of the simulator's heap.
    pub(super) has_executables: bool,
    pub(super) continued_runs: u64,
    /// Whether the test function is the library's own, and so changes nothing that a snapshot lacks.
    pub(super) is_trusted: bool,
    /// The first reason for which runs have started from zero.
    pub(super) obstacle: Option<String>,
    /// The latest run of each part of `auto`, and the latest other one. The references of a case come before the next case.
    previous: VecMap<Option<String>, SimConfig>,
}

impl Snapshots {
    /// Begins a search. The workers may still have the snapshots of an earlier one.
    pub(super) fn begin(&mut self, budget: Bytes, is_trusted: bool) {
        *self = Self { budget: budget.0, size: self.size, is_trusted, ..Self::default() };
    }

    /// Returns the place at which the next run, which has these settings, should take a snapshot.
    pub(super) fn wanted_by(&mut self, config: &SimConfig) -> Option<Wanted> {
        let pasts = self.previous.values().filter_map(|previous| common_past(previous, config));
        let divergence = || pasts.filter(|past| *past != Position::END).max().map(Wanted::Within);
        let wanted = config.search.snapshot.map(|(wanted, _)| wanted).or_else(divergence);
        if self.has_executables {
            self.previous.insert(config.search.site.as_ref().map(|site| site.part.clone()), config.clone());
        }
        wanted
    }

    /// Returns the bytes for a snapshot that replaces others with `freed` bytes.
    pub(super) const fn room(&self, freed: u64) -> u64 {
        self.budget.saturating_sub(self.size - freed)
    }

    /// Counts a run, after which the snapshots of its worker have the size `after`. Returns whether the budget allows them:
    /// other jobs may have used the same room.
    pub(super) fn count_run(&mut self, continued: Option<Seed>, before: u64, after: u64) -> bool {
        self.continued_runs += u64::from(continued.is_some());
        self.continued_by.extend(continued);
        let is_allowed = after <= self.room(before);
        self.size = self.size - before + if is_allowed { after } else { 0 };
        is_allowed
    }

    /// Lets all further runs start from zero.
    pub(super) fn give_up(&mut self, reason: String) {
        (self.budget, self.obstacle) = (0, Some(reason));
    }
}

/// For this project's tests: continues the run of each case from `moments` drawn times. Returns the hash of the run from zero
/// beside that of each run that has really continued from a snapshot.
#[track_caller]
pub fn continue_from_drawn_moments(
    search: &Search,
    moments: usize,
    test: impl Fn(&mut Sim) + Sync,
) -> Vec<[TraceHash; 2]> {
    let position = SearchPosition::next(&search.subject, search.in_harness);
    let runner = search.runner(&test, position.clone());
    let is_skipped = worker_action(&position, &runner).is_some();
    position.record(&Found::nothing());
    runner.isolator.allow_snapshots(search.snapshots, false);
    let mut hashes = vec![];
    for (_, seed) in (0..search.cases.len()).filter(|_| !is_skipped).map(|n| search.cases.get(n)) {
        let mut config = runner.config_of(seed);
        let whole = runner.run_one(&config, false, Padding::number(1));
        let (ready, mut stream) = (whole.executables.ready_at, Key::root(seed).child("moments").stream());
        let span_ns = whole.ended_at.as_nanos() - ready.as_nanos();
        let mut times: Vec<Time> = (0..moments).map(|_| ready + Duration::from_nanos(stream.below(span_ns))).collect();
        times.order();
        // Each run continues from the snapshot of the one before it.
        let mut has_snapshot = false;
        for at in times.into_iter().chain([Time::MAX]) {
            config.search.snapshot = Some((Wanted::At(at), 0));
            let before = runner.isolator.continued_runs();
            let outcome = runner.run_one(&config, false, Padding::NONE);
            if has_snapshot && runner.isolator.continued_runs() > before {
                hashes.push([whole.trace, outcome.trace]);
            }
            has_snapshot = matches!(outcome.executables.snapshot, Some(Ok(_)));
        }
    }
    runner.isolator.note().inspect(|note| eprintln!("note: {note}"));
    hashes
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_scenario::sim::FaultSite;

    #[test]
    fn case_takes_its_snapshot_where_it_parts_from_the_case_before_its_references() {
        let case = |second: u32| {
            let plan = format!("f1 at {second}s kill a").parse().unwrap();
            let mut config = SimConfig { plan: Some(plan), ..SimConfig::default() };
            config.search.site = Some(FaultSite::default());
            config
        };
        let mut snapshots = Snapshots { has_executables: true, ..Snapshots::default() };
        let late = Position { at: Some(Time::from_nanos(2_999_999_999)), ..Position::END };
        assert_eq!(
            [case(3), SimConfig::default(), case(4)].map(|config| snapshots.wanted_by(&config)),
            [None, Some(Wanted::Within(Position::STARTED)), Some(Wanted::Within(late))]
        );
    }
}
