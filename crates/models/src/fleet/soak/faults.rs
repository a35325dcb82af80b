//! The faults of the soak. They begin after the first twelve rounds, and repeat with the same density for any duration.

use std::time::Duration;

use crate::fleet::Handle;
use tumult_sim::fault::{Condition, Fault};
use tumult_sim::{Bytes, mem};

use super::operator::PLANS;
use super::round::{INTERVAL, ROUNDS_A_DAY};

const SECOND: Duration = Duration::from_secs(1);
const MINUTE: Duration = Duration::from_secs(60);
const HOUR: Duration = Duration::from_secs(3600);
/// The memory that the control plane leaks with each plan, and its limit, which it reaches two and a half days after a
/// start.
pub(super) const LEAK: Bytes = Bytes::kib(16);
pub(super) const MEMORY: Bytes = Bytes::mib(19);
/// The time in which the supervisor starts the control plane again.
const RESTART: Duration = SECOND.saturating_mul(2);
/// The first round with a fault.
const FIRST: usize = 12;

/// Returns the faults for this number of days.
pub(super) fn faults(fleet: &Handle, days: u32) -> Vec<Fault> {
    (0..days as usize).flat_map(|day| of_day(fleet, day)).chain(out_of_memory(fleet, days)).collect()
}

fn of_day(fleet: &Handle, day: usize) -> Vec<Fault> {
    let (control, devices) = (fleet.control(), fleet.devices());
    let device = |n: usize| devices[(day * 7 + n * 31) % devices.len()];
    // Round `n` of the day, counted from the first one with a fault.
    let round = |n: u32| INTERVAL * (day * ROUNDS_A_DAY + FIRST) as u32 + INTERVAL * n;
    let mut faults = vec![
        // Real stalls: a device that cannot be reached, one that lags behind, and one that crashes.
        Fault::isolate(device(0)).at(round(0) + 7 * MINUTE).lasting(5 * HOUR),
        Fault::pause(device(1)).at(round(14) + 11 * MINUTE).lasting(150 * MINUTE),
        Fault::kill(device(2)).at(round(22) + 13 * MINUTE).lasting(20 * MINUTE),
    ];
    // A crash in the middle of a creation, after the plan is in the log. The port still has connections at the restart.
    let created = |n: usize| {
        let plans = (day * ROUNDS_A_DAY + FIRST + n) * PLANS as usize;
        Condition::point("control.created").by(control).nth(plans as u64 + 5)
    };
    match day % 7 {
        1 => faults.push(Fault::kill(control).on(created(3)).lasting(RESTART)),
        2 => faults.push(Fault::disk_stall(control).at(round(5) + SECOND / 100).lasting(4 * SECOND)),
        3 => faults.push(Fault::kill(fleet.promoter()).at(round(8) + MINUTE).lasting(40 * MINUTE)),
        4 => faults.push(Fault::isolate(device(3)).at(round(2)).lasting(20 * HOUR)),
        5 => faults.push(Fault::power_loss(control).on(created(9)).lasting(RESTART)),
        6 if day.is_multiple_of(2) => {
            faults.push(Fault::disk_full(control, Bytes::kib(1)).at(round(20)).lasting(20 * SECOND));
        }
        _ => faults.push(Fault::kill(control).at(round(17) + 10 * MINUTE).lasting(RESTART)),
    }
    faults
}

/// Restarts the control plane each time that it is killed for lack of memory.
fn out_of_memory(fleet: &Handle, days: u32) -> impl Iterator<Item = Fault> {
    let control = fleet.control();
    let killed = move |n: u32| Condition::point(mem::OUT_OF_MEMORY).by(control).nth(u64::from(n));
    (1..=days / 2 + 1).map(move |n| Fault::restart(control).on(killed(n)))
}
