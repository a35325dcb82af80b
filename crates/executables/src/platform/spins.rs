//! Finds loops without calls that cannot end by themselves, such as a wait for a flag, or for Go's sweeper.
//!
//! The check begins at a moment of real time, which must not change the run. So a thread counts as spinning only if a round
//! of its loop restores all registers and all memory. It would then repeat these states forever, and it is stopped at one
//! that depends only on the loop. A *tick* is 10 ms of the real process's CPU time.

use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use yaxpeax_arch::LengthedInstruction as _;
use yaxpeax_x86::long_mode::{InstDecoder, Operand, RegSpec};

use crate::frames::saved;
use crate::space::PAGE;
use crate::thread::Thread;
use crate::tracee::{STOP, Stop, numbered};

/// Maximum number of instructions in a round.
const ROUND_LEN_MAX: usize = 4096;
/// Instructions that a check may execute for each tick that the thread has computed. They take about as long as the tick.
const STEPS_PER_TICK: usize = 256;
/// The same for the only thread of a process, which rarely spins.
const STEPS_PER_TICK_ALONE: usize = 64;
/// Maximum number of ticks between two checks.
const CHECK_INTERVAL_MAX: usize = 64;
/// The resume flag, which depends on the way in which the thread was stopped.
const RESUME_FLAG: u64 = 1 << 16;

/// The general registers.
pub(crate) type State = [u64; 18];

/// The wait of a spinning thread.
#[derive(Default)]
pub(crate) struct Spin {
    /// The states of its loop, from the one at which it is stopped. Empty if it is not spinning.
    round: Vec<State>,
    pub(crate) waited_us: u64,
}

impl Spin {
    /// Returns the CPU time of the two rounds that show that the thread spins.
    pub(crate) fn time_of_proof(&self) -> Duration {
        STOP * 2 * self.round.len() as u32
    }
}

impl Thread {
    /// Returns whether a thread that was suspended repeats the same loop. Otherwise its wait is over, and it works.
    pub(crate) fn still_spins(&self, spin: &mut Spin) -> io::Result<bool> {
        // A store of the first round may change the second.
        let mut repeats = !spin.round.is_empty();
        for state in spin.round.iter().chain(&spin.round) {
            repeats = repeats && self.state() == *state && self.step()?;
        }
        if !repeats || self.state() != spin.round[0] {
            *spin = Spin::default();
        }
        Ok(!spin.round.is_empty())
    }

    /// Checks now and then whether a thread that has computed for `ticks` is spinning. If it is, it is left at a fixed place.
    pub(crate) fn is_spinning(&self, ticks: usize, spin: &mut Spin) -> io::Result<bool> {
        // Checks would double the time of each short computation. Most programs never spin, so theirs count as a single one.
        let total = self.process.ticks_without_spin.get();
        self.process.ticks_without_spin.set(total.map(|total| total + usize::from(ticks > 0)));
        let count = total.map_or(ticks, |total| total + 1);
        let is_due = ticks > 0 && count.is_multiple_of(count.next_power_of_two().min(CHECK_INTERVAL_MAX));
        let steps = if self.proxy.threads() > 1 { STEPS_PER_TICK } else { STEPS_PER_TICK_ALONE };
        let len_max = ROUND_LEN_MAX.min(ticks * steps);
        // Most computations fail the first test, which needs no copy of the memory.
        if !is_due || self.step_round(len_max, &mut || true)?.is_none() {
            return Ok(false);
        }
        let tracee = &self.process.image().tracee;
        let (extended, mut pages) = (tracee.extended(&self.context)?.clone(), BTreeMap::new());
        let mut keep_pages = || {
            let code = tracee.code_at(self.context.registers.get().rip as usize);
            let Some(addresses) = self.addresses_of(&code) else { return false };
            // No access is longer than a page.
            for page in addresses.into_iter().flat_map(|at| [0, PAGE].map(|more| (at - at % PAGE).wrapping_add(more))) {
                pages.entry(page).or_insert_with(|| self.contents_of(page));
            }
            true
        };
        let Some(round) = self.step_round(len_max, &mut keep_pages)? else { return Ok(false) };
        if *tracee.extended(&self.context)? != extended
            || pages.into_iter().any(|(page, before)| self.contents_of(page) != before)
        {
            return Ok(false);
        }
        // Registers that occur twice in a round may go with different memory.
        let mut sorted = round.clone();
        sorted.sort_unstable();
        let Some([fixed]) = sorted.chunk_by(|a, b| a == b).find(|equal| equal.len() == 1) else { return Ok(false) };
        let start = round.iter().take_while(|state| *state != fixed).count();
        for _ in 0..start {
            self.step()?;
        }
        self.update(|registers| registers.eflags &= !RESUME_FLAG);
        self.process.ticks_without_spin.set(None);
        spin.round = [&round[start..], &round[..start]].concat();
        Ok(self.state() == *fixed)
    }

    /// Executes instructions until the registers are as before, and returns the registers before each of them. It gives
    /// up if `may_step` returns false.
    fn step_round(&self, len_max: usize, may_step: &mut dyn FnMut() -> bool) -> io::Result<Option<Vec<State>>> {
        let mut round = vec![self.state()];
        while round.len() <= len_max && may_step() && self.step()? {
            if self.state() == round[0] {
                return Ok(Some(round));
            }
            round.push(self.state());
        }
        Ok(None)
    }

    /// Executes one instruction, and returns whether it has. It leaves alone those that enter the kernel, and those that
    /// would show the trap flag to the program. An instruction that faults has no effect, and faults again later.
    fn step(&self) -> io::Result<bool> {
        let (tracee, mut code) = (&self.process.image().tracee, [0; 2]);
        let is_readable = tracee.read(self.context.registers.get().rip as usize, &mut code).is_ok();
        // `syscall`, `pushf`, `popf`, and the instructions for interrupts.
        let is_special = matches!(code, [0x0f, 0x05] | [0x9c | 0x9d | 0xcc | 0xcd | 0xf1, _] | [0x66, 0x9c | 0x9d]);
        if !is_readable || is_special {
            return Ok(false);
        }
        match tracee.step(&self.context)? {
            // The real thread has only left the last call of another thread.
            Stop::Fault { signal: libc::SIGTRAP, code: libc::TRAP_BRKPT, .. } => self.step(),
            stop => Ok(matches!(stop, Stop::Fault { signal: libc::SIGTRAP, code: libc::TRAP_TRACE, .. })),
        }
    }

    pub(crate) fn state(&self) -> State {
        let mut registers = self.context.registers.get();
        registers.eflags &= !RESUME_FLAG;
        saved(&mut registers).map(|register| *register)
    }

    /// Returns the bytes of the page at an address, unless it is unreadable.
    pub(crate) fn contents_of(&self, page: usize) -> Option<Vec<u8>> {
        let mut bytes = vec![0; PAGE];
        self.process.image().tracee.read(page, &mut bytes).ok().map(|()| bytes)
    }

    /// Returns the addresses at which the next instruction may write, or `None` if they are unknown. It begins `code`.
    pub(crate) fn addresses_of(&self, code: &[u8]) -> Option<Vec<usize>> {
        let (registers, it) = (self.context.registers.get(), InstDecoder::default().decode_slice(code).ok()?);
        let value = |register: RegSpec| match register {
            _ if register == RegSpec::rip() => Some(registers.rip + it.len().to_const()),
            _ if register.width() == 8 => {
                numbered(&mut { registers }).get(usize::from(register.num())).map(|value| **value)
            }
            _ => None,
        };
        let segment = if it.prefixes.fs() {
            registers.fs_base
        } else if it.prefixes.gs() {
            registers.gs_base
        } else {
            0
        };
        let mut all = vec![registers.rsp.wrapping_sub(8) as usize];
        for operand in (0..it.operand_count()).map(|n| it.operand(n)).filter(Operand::is_memory) {
            let (base, index, scale, distance) = match operand {
                Operand::AbsoluteU32 { addr } => (0, 0, 0, addr.cast_signed()),
                Operand::AbsoluteU64 { addr } => (addr, 0, 0, 0),
                Operand::MemDeref { base } | Operand::MemDerefMasked { base, .. } => (value(base)?, 0, 0, 0),
                Operand::Disp { base, disp } | Operand::DispMasked { base, disp, .. } => (value(base)?, 0, 0, disp),
                Operand::MemIndexScale { index, scale } => (0, value(index)?, scale, 0),
                Operand::MemIndexScaleDisp { index, scale, disp } => (0, value(index)?, scale, disp),
                Operand::MemBaseIndexScale { base, index, scale } => (value(base)?, value(index)?, scale, 0),
                Operand::MemBaseIndexScaleDisp { base, index, scale, disp } => {
                    (value(base)?, value(index)?, scale, disp)
                }
                _ => return None,
            };
            let parts = [segment, base, index.wrapping_mul(scale.into()), i64::from(distance).cast_unsigned()];
            all.push(parts.into_iter().fold(0, u64::wrapping_add) as usize);
        }
        Some(all)
    }
}
