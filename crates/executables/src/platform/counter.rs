//! `rdtsc` and `rdtscp`, which fault, and loops that only wait for them.
//!
//! Each read stops the process, and takes at most a microsecond of virtual time. A thread that polls for work until a timeout,
//! as those of `OpenBLAS` do for 2^28 cycles, would therefore need a quarter of a million stops.

use crate::space::PAGE;
use crate::spins::State;
use crate::thread::Thread;

/// Number of reads between two samples of a thread.
const SAMPLE_INTERVAL: u32 = 64;

/// The registers of a thread, and the pages around its stack pointer.
type Sample = (State, [Option<Vec<u8>>; 3]);

/// The reads of a thread since its last system call other than a yield.
#[derive(Default)]
pub(crate) struct CounterReads {
    count: u32,
    sample: Option<Sample>,
    waited_us: u64,
}

impl Thread {
    /// Executes the next instruction if it is `rdtsc` or `rdtscp`, and returns whether it is.
    pub(crate) fn emulate_counter_read(&self, reads: &mut CounterReads) -> bool {
        let rip = self.context.registers.get().rip as usize;
        let is_next = |code: &&[u8]| {
            let mut found = [0; 3];
            self.process.image().tracee.read(rip, &mut found[..code.len()]).is_ok() && found.starts_with(code)
        };
        let (rdtsc, rdtscp): (&[u8], &[u8]) = (&[0x0f, 0x31], &[0x0f, 0x01, 0xf9]);
        let Some(code) = [rdtsc, rdtscp].into_iter().find(is_next) else { return false };
        reads.count = (reads.count + 1) % SAMPLE_INTERVAL;
        if reads.count == 0 {
            self.pause_if_waiting(reads);
        }
        let count = self.proxy.read_counter();
        self.update(|registers| {
            (registers.rax, registers.rdx) = (count & 0xffff_ffff, count >> 32);
            if code == rdtscp {
                registers.rcx = 0;
            }
            registers.rip += code.len() as u64;
        });
        true
    }

    /// Suspends the thread like a spinning one, if its registers and its stack are those of its last sample.
    fn pause_if_waiting(&self, reads: &mut CounterReads) {
        let current = self.context.registers.get().rsp as usize / PAGE * PAGE;
        let stack =
            [current.wrapping_sub(PAGE), current, current.wrapping_add(PAGE)].map(|page| self.contents_of(page));
        let earlier = reads.sample.replace((self.state(), stack));
        reads.waited_us = if earlier == reads.sample { self.proxy.spin_once(reads.waited_us) } else { 0 };
    }
}
