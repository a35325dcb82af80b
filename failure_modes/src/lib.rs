//! The catalog of failure modes. Each has a directory with its `spec.md` and its scenario, from which its tests are
//! generated.
//!
//! `repro` shows the failure without the guard. `prevent` shows that the guard prevents it. `recover` exists if the
//! failure can be repaired, and shows that the declared action restores correctness. `docs/systems/job-queue-failure-modes.md`
//! and its counterparts in `docs/systems` list all failure modes with the results of their tests.

#[cfg(test)]
mod board;
#[cfg(test)]
mod causes;
pub mod fm_001_retry_duplication;
pub mod fm_002_partial_write;
pub mod fm_003_stuck_queue;
pub mod fm_004_partial_partition;
pub mod fm_005_retry_amplification;
pub mod fm_006_state_divergence;
pub mod fm_007_control_starvation;
pub mod fm_008_effect_outside;
pub mod fm_009_backpressure_collapse;
pub mod fm_010_clock_trap;
pub mod fm_011_zombie_worker;
pub mod fm_101_unsynced_acknowledgement;
pub mod fm_102_aborted_copies;
pub mod fm_103_order_of_arrival;
pub mod fm_104_repeated_acknowledgement;
pub mod fm_105_skewed_clock;
pub mod fm_106_disjoint_quorums;
pub mod fm_107_new_id;
pub mod fm_108_single_page;
pub mod fm_201_unanswered_creation;
pub mod fm_202_table_scan;
pub mod fm_203_port_in_use;
pub mod fm_204_recovery_amplification;
pub mod fm_205_shifting_pages;
pub mod fm_206_repeated_rollback;
pub mod fm_211_sequential_restarts;
pub mod fm_212_ignored_failure;
pub mod fm_213_corrupt_snapshot;
pub mod fm_214_trigger_storm;
pub mod fm_215_lost_healers;
#[cfg(test)]
mod goodput;
#[cfg(test)]
mod index;
#[cfg(test)]
mod invariants;
#[cfg(test)]
mod oracle;
#[cfg(test)]
mod page;
#[cfg(test)]
mod runs;
pub mod soak;
#[cfg(test)]
mod survival;
#[cfg(test)]
mod systems;
#[cfg(test)]
mod violations;
