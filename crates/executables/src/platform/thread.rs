//! The loop of a proxy: it lets its thread of the executable run, and handles each stop.

use std::cell::{Cell, RefCell};
use std::ffi::{c_int, c_long};
use std::io;
use std::rc::Rc;

use tumult_linux::inspection;
use tumult_linux::remote::{Proxy, Remote as _};
use tumult_runtime::runtime;

use crate::computation::Computation;
use crate::confinement::TICK;
use crate::counter::CounterReads;
use crate::cpuid;
use crate::frames::Origin;
use crate::instrumentation;
use crate::overdue;
use crate::process::Process;
use crate::stacks::InspectedThread;
use crate::start_up::StartUp;
use crate::tracee::{Context, Registers, STOP, Stop};

/// The length of the instruction `syscall`.
const SYSCALL_LEN: u64 = 2;

/// One thread of an executable.
pub(crate) struct Thread {
    pub(crate) process: Rc<Process>,
    pub(crate) proxy: Proxy,
    pub(crate) context: Rc<Context>,
    /// The address of the word that is cleared when the thread ends, or 0.
    pub(crate) end_word: Cell<usize>,
    /// The address of the list of its robust mutexes, or 0.
    pub(crate) robust_list: Cell<usize>,
    /// The stack pointer at its start.
    pub(crate) first_stack: Cell<u64>,
    /// Whether it has used up the free edges of an instrumented build.
    pub(crate) has_computed: Cell<bool>,
    /// Set during the start-up of an ordinary program.
    pub(crate) start_up: RefCell<Option<StartUp>>,
}

impl Thread {
    pub(crate) const fn new(process: Rc<Process>, proxy: Proxy, context: Rc<Context>) -> Self {
        let (end_word, robust_list, first_stack) = (Cell::new(0), Cell::new(0), Cell::new(0));
        let (has_computed, start_up) = (Cell::new(false), RefCell::new(None));
        Self { process, proxy, context, end_word, robust_list, first_stack, has_computed, start_up }
    }

    /// Runs the thread until it is dismissed. If the whole machine ends, this never returns.
    pub(crate) fn run(&self) {
        self.first_stack.set(self.context.registers.get().rsp);
        inspection::inspect_by(Box::new(InspectedThread(Rc::clone(&self.process), Rc::clone(&self.context))));
        self.start_handlers(None);
        let (mut work, mut reads) = (None, CounterReads::default());
        while let Some(number) =
            self.run_until_call(&mut work, &mut reads).unwrap_or_else(|error| self.lose_control(&error))
        {
            runtime::current().executables.borrow_mut().counters.calls += u64::from(self.proxy.is_ordinary_program());
            let Registers { rdi, rsi, rdx, r10, r8, r9, .. } = self.context.registers.get();
            let result = self.system_call(number, [rdi, rsi, rdx, r10, r8, r9].map(|argument| argument as usize));
            self.update(|registers| registers.rax = result.unwrap_or_else(|error| -error as usize) as u64);
            self.proxy.finish_call();
            self.start_handlers(Some(number));
            if !self.computes_beyond(number) {
                work = None;
                if number != libc::SYS_sched_yield {
                    reads = CounterReads::default();
                }
            }
        }
        self.release_robust_mutexes();
    }

    /// Changes the registers with which the thread continues.
    pub(crate) fn update(&self, change: impl FnOnce(&mut Registers)) {
        let mut registers = self.context.registers.get();
        change(&mut registers);
        self.context.registers.set(registers);
    }

    /// Fails the run, because the real process no longer obeys.
    pub(crate) fn lose_control(&self, error: &io::Error) -> ! {
        self.proxy.fail(format!("failed to run `{}`: {error}", self.process.executable()))
    }

    /// Makes the thread continue in the handlers of its pending signals. `last_call` is the call that has just returned.
    fn start_handlers(&self, last_call: Option<c_long>) {
        while let Some(caught) = self.proxy.take_caught() {
            let is_interrupted = self.context.registers.get().rax.cast_signed() == -i64::from(libc::EINTR);
            if let Some(number) = last_call.filter(|_| caught.restarts && is_interrupted) {
                self.update(|registers| (registers.rip, registers.rax) = (registers.rip - SYSCALL_LEN, number as u64));
            }
            self.enter_handler(&caught, Origin::Sent);
        }
    }

    /// Lets the thread compute, and returns the number of its next system call, or `None` if it was dismissed.
    fn run_until_call(&self, work: &mut Option<Computation>, reads: &mut CounterReads) -> io::Result<Option<c_long>> {
        if work.is_none() && !self.proxy.is_dismissed() {
            self.begin_computation()?;
        }
        let work = work.get_or_insert_default();
        while !self.proxy.is_dismissed() {
            self.prepare_hooks()?;
            self.prepare_breakpoints()?;
            let stop = self.process.image().clocks().during(&self.proxy, || self.compute(work))?;
            if self.may_end_start_up(&stop)? {
                continue;
            }
            match stop {
                Stop::Call(instrumentation::CALL) => {
                    if self.is_out_of_fuel() {
                        work.count_slice(self);
                    }
                    self.on_hook()?;
                    self.start_handlers(None);
                }
                Stop::Call(number) => return Ok(Some(number)),
                Stop::Fault { signal: libc::SIGTRAP, code: libc::SI_KERNEL, .. } if self.is_after_breakpoint() => {
                    self.pass_breakpoint()?;
                }
                Stop::Fault { signal, code, address } => self.on_fault(signal, code, address, reads),
                Stop::Tick => {
                    work.wait(self);
                    self.start_handlers(None);
                }
            }
        }
        Ok(None)
    }

    /// Lets the thread compute until it stops at a place that does not depend on real time. So it returns a tick only if the
    /// thread is spinning.
    fn compute(&self, work: &mut Computation) -> io::Result<Stop> {
        if self.still_spins(&mut work.spin)? {
            return Ok(Stop::Tick);
        }
        loop {
            let stop = self.proxy.while_remote_runs(|| self.process.image().tracee.run(&self.context))?;
            runtime::current().executables.borrow_mut().counters.cost +=
                if matches!(stop, Stop::Tick) { TICK } else { STOP };
            overdue::on_stop(self, &stop);
            if matches!(stop, Stop::Call(instrumentation::CALL)) && self.on_edge() {
                continue;
            }
            if !matches!(stop, Stop::Tick)
                || self.proxy.while_remote_runs(|| self.is_spinning(work.ticks as usize, &mut work.spin))?
            {
                return Ok(stop);
            }
            work.count_tick(self);
        }
    }

    fn on_fault(&self, signal: c_int, code: c_int, address: usize, reads: &mut CounterReads) {
        if signal == libc::SIGSYS {
            self.proxy.refuse("a system call of the 32-bit interface");
        }
        let is_emulated = match (signal, code) {
            (libc::SIGSEGV, libc::SI_KERNEL) => self.emulate_counter_read(reads) || self.emulate_cpuid(),
            (libc::SIGILL, _) => self.emulate_random(),
            _ => false,
        };
        if !is_emulated && let Some(caught) = self.proxy.catch_fault(signal, || format!("at {}", self.place())) {
            self.enter_handler(&caught, Origin::Fault { code, address });
        }
    }

    /// Executes the next instruction if it is `cpuid`, which faults only if it is fixed, and returns whether it is.
    fn emulate_cpuid(&self) -> bool {
        let (Registers { rip, rax, rcx, .. }, mut code) = (self.context.registers.get(), [0; 2]);
        let is_next = self.process.image().tracee.read(rip as usize, &mut code).is_ok() && code == cpuid::CODE;
        if is_next {
            self.update(|r| {
                [r.rax, r.rbx, r.rcx, r.rdx] = cpuid::answer(rax as u32, rcx as u32).map(u64::from);
                r.rip += code.len() as u64;
            });
        }
        is_next
    }

    /// Describes the next instruction for reports.
    pub(crate) fn place(&self) -> String {
        self.process.image().locate(self.context.registers.get().rip as usize)
    }
}
