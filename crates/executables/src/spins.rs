//! Finds loops without calls that cannot end by themselves, such as a wait for a flag, or for Go's sweeper.
//!
//! The check begins at a moment of real time, which must not change the run. So a thread counts as spinning only if a round
//! of its loop restores all registers and all memory. It would then repeat these states forever, and it is stopped at one
//! that depends only on the loop. A *tick* is 10 ms of the real process's CPU time.

use std::fs::File;
use std::io;
use std::os::unix::fs::FileExt as _;

use crate::frames::saved;
use crate::space::{self, PAGE};
use crate::thread::Thread;
use crate::tracee::Stop;

/// Maximum number of instructions in a round.
const ROUND_LEN_MAX: usize = 4096;
/// Instructions that a check may execute for each tick that the thread has computed.
const STEPS_PER_TICK: usize = 256;
/// Maximum number of ticks between two checks.
const CHECK_INTERVAL_MAX: usize = 64;
/// The resume flag, which depends on the way in which the thread was stopped.
const RESUME_FLAG: u64 = 1 << 16;
/// The bits of an entry of `pagemap` for a page that is in memory or swapped out. Other pages were never written.
const PAGE_IS_USED: u64 = 0b11 << 62;

/// The general registers.
type State = [u64; 18];

impl Thread {
    /// Checks now and then whether a thread that has computed for `ticks` is spinning. If it is, it is left at a fixed place.
    pub(crate) fn is_spinning(&self, ticks: usize) -> io::Result<bool> {
        let is_due = ticks > 0 && ticks.is_multiple_of(ticks.next_power_of_two().min(CHECK_INTERVAL_MAX));
        let len_max = ROUND_LEN_MAX.min(ticks * STEPS_PER_TICK);
        // Most computations fail the first test, which needs no copy of the memory.
        if !is_due || self.step_round(len_max)?.is_none() {
            return Ok(false);
        }
        let before = self.other_state()?;
        let Some(round) = self.step_round(len_max)? else { return Ok(false) };
        if self.other_state()? != before {
            return Ok(false);
        }
        // Registers that occur twice in a round may go with different memory.
        let mut sorted = round.clone();
        sorted.sort_unstable();
        let Some([fixed]) = sorted.chunk_by(|a, b| a == b).find(|equal| equal.len() == 1) else { return Ok(false) };
        for _ in round.iter().take_while(|state| *state != fixed) {
            self.step()?;
        }
        self.update(|registers| registers.eflags &= !RESUME_FLAG);
        Ok(self.state() == *fixed)
    }

    /// Executes instructions until the registers are as before, and returns the registers before each of them.
    fn step_round(&self, len_max: usize) -> io::Result<Option<Vec<State>>> {
        let mut round = vec![self.state()];
        while round.len() <= len_max && self.step()? {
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
        Ok(is_readable
            && !is_special
            && matches!(tracee.step(&self.context)?, Stop::Fault { signal: libc::SIGTRAP, code: libc::TRAP_TRACE, .. }))
    }

    fn state(&self) -> State {
        let mut registers = self.context.registers.get();
        registers.eflags &= !RESUME_FLAG;
        saved(&mut registers).map(|register| *register)
    }

    /// Returns the extended registers, and the address and the contents of each writable page that is in use.
    fn other_state(&self) -> io::Result<Vec<u8>> {
        let tracee = &self.process.image().tracee;
        let (mut state, pagemap) =
            (tracee.extended(&self.context)?.clone(), File::open(format!("/proc/{}/pagemap", tracee.pid()?))?);
        let mut entries = [[0; 8]; 512];
        for mapping in space::real_mappings(tracee)?.iter().filter(|mapping| mapping.attributes.contains('w')) {
            for start in mapping.addresses.clone().step_by(entries.len() * PAGE) {
                let count = entries.len().min((mapping.addresses.end - start) / PAGE);
                pagemap.read_exact_at(entries[..count].as_flattened_mut(), (start / PAGE * 8) as u64)?;
                for index in (0..count).filter(|index| u64::from_ne_bytes(entries[*index]) & PAGE_IS_USED != 0) {
                    let mut page = [0; PAGE];
                    // The read fails for a page that the program cannot read either.
                    _ = tracee.read(start + index * PAGE, &mut page);
                    state.extend_from_slice(&(start + index * PAGE).to_ne_bytes());
                    state.extend_from_slice(&page);
                }
            }
        }
        Ok(state)
    }
}
