//! Memory accounting for one machine: reservations, limits, and the choice of the process to kill when memory runs out.
//!
//! This counts what processes report as reserved; it does not allocate. As on Linux, there are two limits. A process
//! can have its own, like that of a container, and is killed when it exceeds that. The machine has a total, and when
//! that is exceeded, the process that holds the most memory is killed, whichever process made the request.

use tumult_base::{Bytes, ProcessId, VecMap};

const MILLION: u128 = 1_000_000;

/// The memory account of one process.
#[derive(Clone, Copy, Debug, Default)]
struct Account {
    used: u64,
    /// The most memory that it has held at once, over all incarnations.
    peak: u64,
    /// The limit of this process, if it has one.
    limit: Option<u64>,
}

/// Whether a reservation fits.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Room {
    Enough,
    /// The process would exceed its own limit.
    OverOwn,
    /// The machine has too little memory left.
    OverMachine,
}

/// The memory of one machine.
#[derive(Debug)]
pub struct Memory {
    total: u64,
    /// The memory that faults take, in parts in a million, by the process that the fault targets.
    pressure: VecMap<ProcessId, u32>,
    accounts: VecMap<ProcessId, Account>,
    /// Number of times that the pressure of a fault affected a process.
    hit_count: u64,
}

impl Memory {
    pub(crate) fn new(total: Bytes) -> Self {
        Self { total: total.0, pressure: VecMap::new(), accounts: VecMap::new(), hit_count: 0 }
    }

    /// Sets the total memory of the machine.
    pub(crate) fn set_total(&mut self, total: Bytes) {
        self.total = total.0;
    }

    fn account(&self, p: ProcessId) -> Account {
        self.accounts.get(&p).copied().unwrap_or_default()
    }

    fn account_mut(&mut self, p: ProcessId) -> &mut Account {
        self.accounts.get_or_insert(p, Account::default())
    }

    /// Sets the limit of one process, which applies besides that of the machine.
    pub fn limit_own(&mut self, p: ProcessId, limit: Option<Bytes>) {
        self.account_mut(p).limit = limit.map(|b| b.0);
    }

    /// Returns the memory that faults take now.
    fn taken(&self) -> u64 {
        let ppm = self.pressure.values().copied().max().unwrap_or(0);
        (u128::from(self.total) * u128::from(ppm) / MILLION) as u64
    }

    fn used(&self) -> u64 {
        self.accounts.values().fold(0, |sum, a| sum.saturating_add(a.used))
    }

    /// Returns the memory that this process holds.
    pub fn used_by(&self, p: ProcessId) -> Bytes {
        Bytes(self.account(p).used)
    }

    /// Returns the most memory that this process has held at once.
    pub(crate) fn peak_of(&self, p: ProcessId) -> Bytes {
        Bytes(self.account(p).peak)
    }

    /// Returns the most memory that this process could hold if it were alone on the machine.
    pub fn limit_of(&self, p: ProcessId) -> Bytes {
        Bytes(self.account(p).limit.unwrap_or(u64::MAX).min(self.total))
    }

    /// Returns the memory that this process could reserve now. Under pressure, this counts as an effect of the fault.
    pub fn available_to(&mut self, p: ProcessId) -> Bytes {
        self.hit_count += u64::from(!self.pressure.is_empty());
        let Account { used, limit, .. } = self.account(p);
        let own = limit.unwrap_or(u64::MAX).saturating_sub(used);
        Bytes(own.min(self.total.saturating_sub(self.taken()).saturating_sub(self.used())))
    }

    /// Returns the used fraction of the memory, from 0 to 1, including what faults take.
    pub fn utilization(&mut self) -> f64 {
        self.hit_count += u64::from(!self.pressure.is_empty());
        let full = self.taken().saturating_add(self.used());
        if self.total == 0 { 1.0 } else { (full as f64 / self.total as f64).min(1.0) }
    }

    /// Returns whether `p` can reserve `bytes` more.
    pub(crate) fn room(&mut self, p: ProcessId, bytes: u64) -> Room {
        let Account { used, limit, .. } = self.account(p);
        if used.checked_add(bytes).is_none_or(|all| limit.is_some_and(|limit| all > limit)) {
            return Room::OverOwn;
        }
        let fits =
            |taken: u64| self.used().checked_add(bytes).is_some_and(|all| all <= self.total.saturating_sub(taken));
        if fits(self.taken()) {
            return Room::Enough;
        }
        self.hit_count += u64::from(fits(0));
        Room::OverMachine
    }

    /// Adds `bytes` to the account of `p`. The caller must have checked that there is room.
    pub(crate) fn hold(&mut self, p: ProcessId, bytes: u64) {
        let account = self.account_mut(p);
        account.used += bytes;
        account.peak = account.peak.max(account.used);
    }

    /// Removes `bytes` from the account of `p`.
    pub(crate) fn release(&mut self, p: ProcessId, bytes: u64) {
        let account = self.account_mut(p);
        account.used = account.used.saturating_sub(bytes);
    }

    /// Releases all memory of a process that has ended.
    pub(crate) fn end(&mut self, p: ProcessId) {
        if let Some(account) = self.accounts.get_mut(&p) {
            account.used = 0;
        }
    }

    /// Sets the memory that a fault takes, in parts in a million. Of several active faults, only the greatest counts.
    pub(crate) fn press(&mut self, by: ProcessId, ppm: u32) {
        if ppm == 0 {
            self.pressure.remove(&by);
        } else {
            self.pressure.insert(by, ppm);
        }
    }

    /// Returns what a fault that targets this process takes now, in parts in a million.
    pub fn pressed_by(&self, p: ProcessId) -> u32 {
        self.pressure.get(&p).copied().unwrap_or(0)
    }

    pub fn hit_count(&self) -> u64 {
        self.hit_count
    }

    /// Returns the process to kill if the held memory and the requested `more` exceed what the machine has. This is the
    /// process with the most memory, its request included; among equals, the one that was declared first.
    pub(crate) fn victim(&mut self, more: Option<(ProcessId, u64)>) -> Option<ProcessId> {
        let asked = more.map_or(0, |m| m.1);
        let excess = |taken: u64| self.used().saturating_add(asked) > self.total.saturating_sub(taken);
        if !excess(self.taken()) {
            return None;
        }
        let holds = |p: ProcessId, a: &Account| a.used.saturating_add(more.filter(|m| m.0 == p).map_or(0, |m| m.1));
        let most = self.accounts.entries().iter().map(|(p, a)| (holds(*p, a), *p)).filter(|h| h.0 > 0);
        let victim = most.max_by_key(|(bytes, p)| (*bytes, std::cmp::Reverse(*p))).map(|h| h.1);
        let hit_count = victim.is_some() && !excess(0);
        self.hit_count += u64::from(hit_count);
        victim.or(more.map(|m| m.0))
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const A: ProcessId = ProcessId(0);
    const B: ProcessId = ProcessId(1);

    fn memory() -> Memory {
        let mut m = Memory::new(Bytes(1000));
        m.hold(A, 300);
        m.hold(B, 500);
        m
    }

    #[test]
    fn reservation_must_fit_the_machine_and_the_process_limit() {
        let mut m = memory();
        assert_eq!((m.room(A, 200), m.room(A, 201)), (Room::Enough, Room::OverMachine));
        m.limit_own(A, Some(Bytes(400)));
        assert_eq!((m.room(A, 100), m.room(A, 101), m.room(A, u64::MAX)), (Room::Enough, Room::OverOwn, Room::OverOwn));
        assert_eq!((m.available_to(A), m.available_to(B)), (Bytes(100), Bytes(200)));
        assert_eq!((m.limit_of(A), m.limit_of(B)), (Bytes(400), Bytes(1000)));
        m.release(B, 500);
        m.end(A);
        assert_eq!((m.used_by(A), m.used_by(B)), (Bytes(0), Bytes(0)));
        assert_eq!(m.hit_count(), 0, "there is no pressure");
    }

    #[test]
    fn largest_process_is_killed_when_memory_runs_out() {
        let mut m = memory();
        assert_eq!(m.victim(None), None);
        assert_eq!(m.victim(Some((A, 200))), None);
        assert_eq!(m.victim(Some((A, 200 + 1))), Some(A), "A has 501 with its request, and B has 500");
        let mut m = Memory::new(Bytes(1000));
        m.hold(A, 100);
        m.hold(B, 800);
        assert_eq!(m.victim(Some((A, 150))), Some(B));
        m.end(B);
        assert_eq!(m.victim(Some((A, 150))), None);
    }

    #[test]
    fn memory_pressure_counts_only_where_it_changes_the_result() {
        let mut m = memory();
        m.press(A, 100_000);
        assert_eq!((m.room(A, 100), m.hit_count()), (Room::Enough, 0));
        assert_eq!((m.room(A, 101), m.hit_count()), (Room::OverMachine, 1));
        assert_eq!((m.room(A, 900), m.hit_count()), (Room::OverMachine, 1), "it would not fit without pressure either");
        assert!((m.utilization() - 0.9).abs() < 1e-9);
        m.press(B, 900_000);
        assert_eq!(m.victim(None), Some(B), "the held memory no longer fits");
        m.press(B, 0);
        assert_eq!(m.victim(None), None, "only the smaller pressure is left");
    }
}
