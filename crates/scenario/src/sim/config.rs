//! The settings of a simulation.

use std::borrow::Cow;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::fault::{Plan, Style};
use tumult_base::{Choices, Redraw, Seed, Time, VariedChoices as _};
use tumult_kernel::disk::DiskModel;
use tumult_kernel::task::Schedule;
use tumult_kernel::trace::LogFilter;
use tumult_runtime::runtime::Moment;
use tumult_runtime::runtime::snapshots::Wanted;
use tumult_runtime::runtime::steps::Inquiry;

/// Settings that apply from the start of a simulation.
#[derive(Clone, Debug, PartialEq)]
pub struct SimConfig {
    /// Determines every random decision of the run.
    pub seed: Seed,
    /// The order in which ready tasks run.
    pub schedule: Schedule,
    /// Whether all events are recorded, for [`Sim::recording`](crate::sim::Sim::recording).
    pub record: bool,
    /// Selects the `tracing` events that a recording keeps: [`Recording::logs`](tumult_kernel::trace::Recording::logs). They
    /// are not part of the trace and do not change its hash. Default: none.
    pub log: Option<LogFilter>,
    /// Wall-clock time at the start, in nanoseconds since the Unix epoch. Default: 2026-01-01 00:00 UTC, within the
    /// validity of common test certificates.
    pub epoch_ns: i64,
    /// The limit for work at one instant of virtual time. Default: 100,000.
    ///
    /// The run fails if the tasks of model processes are polled more often. An unmodified program can make this many
    /// calls for free; additional calls take a microsecond each, and the run fails after 1,000 times as many.
    /// Consecutive yields take a microsecond each, up to half this limit. Later ones take progressively longer, so that
    /// an endless loop reaches the time limit.
    pub microstep_limit: u64,
    /// Whether [`buggify!`](crate::buggify) sites may fire. Default: `false`.
    pub buggify: bool,
    /// Virtual time by which all client processes must have finished; otherwise the run fails. Default: one day.
    pub time_limit: Duration,
    /// A saved, edited or shrunk fault plan that replaces the declared and the random faults.
    pub plan: Option<Plan>,
    /// Overrides for the seed's random decisions.
    pub choices: Choices,
    #[doc(hidden)]
    pub search: SearchOptions,
}

/// The place of a fault of `search = "auto"`, by which a pin finds similar cases in changed code.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct FaultSite {
    /// The name of the part of that search.
    pub part: String,
    /// The work that the fault disturbs.
    pub work: String,
    /// Whether it is a crash while the workload's renaming, removal or truncation of a file is not yet durable.
    pub follows_rewrite: bool,
}

/// Options that a search sets for a run, in addition to its settings; not part of the public API.
#[derive(Clone, Debug, Default, PartialEq, Serialize, Deserialize)]
#[expect(clippy::struct_excessive_bools, reason = "each is set by another search")]
pub struct SearchOptions {
    /// The way in which faults are drawn.
    pub style: Style,
    /// The times from which a run that continues other runs draws with other keys, in ascending order.
    pub redraws: Vec<Redraw>,
    /// Whether the choices leave the random decisions of the start-up to the seed, so that runs with other choices share it.
    pub keeps_start_up: bool,
    /// Whether the run collects its features.
    pub features: bool,
    /// Set if the run collects the edges of instrumented code: the edges whose lines it looks up.
    pub edges: Option<Vec<u64>>,
    /// The code locations that a recording contains.
    pub lines: SourceLines,
    /// The number of lines that the run will print; 0 if it is unknown.
    pub output_lines: u64,
    /// Whether the given plan must keep the fault budgets of the profiles, as drawn faults do. Set for plans that a
    /// search made by mutation.
    pub budgeted: bool,
    /// If the run collects its crash points: the number of states up to which a point lists them.
    pub crash_states: Option<u32>,
    /// Whether the run belongs to a search of requests, and so lists them.
    pub lists_requests: bool,
    /// A time before which the request that the last fault of the plan waits for is known not to come.
    pub request_at: Option<Time>,
    /// The IDs of the declared faults that wait for their request during the start-up, although they do not say so.
    pub early_faults: Vec<String>,
    /// The plain test, in a format of the test function, if several share their servers.
    pub test: Option<String>,
    /// Whether a plain test must pass despite the faults of a search.
    pub must_pass: bool,
    /// Whether the `withhold` of the search also keeps its request from the server, while the client waits as usual.
    pub loses_withheld_request: bool,
    /// The inspection before which the run pauses.
    pub inspection: Option<crate::requests::Inspection>,
    /// The start after which the run reads the data of its servers, and ends.
    pub ends_after: Option<super::StartKind>,
    /// Set if the run belongs to a race.
    pub staging: Option<Box<crate::races::Staging>>,
    /// Whether the run has only its declared faults.
    pub skips_random_faults: bool,
    /// Set if the run belongs to `search = "auto"`.
    pub site: Option<FaultSite>,
    /// Set if the run is compared with an undisturbed one.
    pub audit: Option<crate::audit::Audit>,
    /// The name of the only client that sends its flow. The others stop after their setup.
    pub only_flow: Option<String>,
    /// Whether each process that has a new release begins with it.
    pub starts_new_release: bool,
    /// Set if the run is a reference, whose clients follow this schedule.
    pub schedule: Option<Box<tumult_oracle::Schedule>>,
    /// Set if the workload has effects that come late or expire.
    pub timing: Option<Box<crate::timing::Timing>>,
    /// The times after its schedule at which a reference takes samples, instead of its last state.
    pub samples: Vec<Duration>,
    /// Whether the search only needs the fingerprint of the disk after the last fault, so that the test can end there.
    pub wants_fingerprint: bool,
    /// The number of a workload and its pinned operations, for which the run looks among the workloads of other seeds.
    pub wanted_workload: Option<(usize, super::OperationPattern)>,
    /// The moment at which the run stops for a debugger.
    pub stop: Option<Moment>,
    /// The model that overrides those of all disks.
    pub disk: Option<DiskModel>,
    /// The realism that overrides the declared one.
    pub realism: Option<tumult_kernel::Realism>,
    /// The changes with which the explanation of an ordinary test repeats a run.
    pub inquiry: Inquiry,
    /// The place at which the run takes a snapshot, and the bytes that this may keep.
    pub snapshot: Option<(Wanted, u64)>,
}

/// The code locations that are found during a run.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum SourceLines {
    #[default]
    /// No line is looked for.
    None,
    /// The lines that caused events.
    OfEvents,
    /// Also those at which the async tasks of unmodified programs wait, for the report of a hang.
    OfEventsAndWaits,
}

impl SimConfig {
    /// Returns the choices that apply from the beginning of the run.
    pub(super) fn choices_of_start_up(&self) -> Cow<'_, Choices> {
        if self.search.keeps_start_up { Cow::Owned(self.choices.of_start_up()) } else { Cow::Borrowed(&self.choices) }
    }
}

impl Default for SimConfig {
    fn default() -> Self {
        Self {
            seed: Seed(0),
            schedule: Schedule::default(),
            record: false,
            log: None,
            epoch_ns: 1_767_225_600_000_000_000,
            microstep_limit: 100_000,
            buggify: false,
            time_limit: Duration::from_hours(24),
            plan: None,
            choices: Choices::default(),
            search: SearchOptions::default(),
        }
    }
}
