//! The end of a run that has exceeded its limit of real time. Only the run itself can read the stacks of its executables.

use std::collections::BTreeMap;
use std::sync::atomic::Ordering;
use std::sync::{Mutex, PoisonError};

use tumult_interpose::{fork, outside};
use tumult_linux::inspection;
use tumult_runtime::runtime::{self, busy_thread};

use crate::stacks::Samples;
use crate::thread::Thread;
use crate::tracee::Stop;

/// Number of stops after which the run ends with too few samples. They take about a second.
const STOPS_MAX: u32 = 50_000;
/// Maximum number of lines of output, and of threads, in the description.
const OUTPUT_MAX: usize = 6;
const THREADS_MAX: usize = 2;

/// The time since the limit.
struct Overtime {
    stops: u32,
    /// The stacks at each tick, by the names of their threads.
    samples: BTreeMap<String, Samples>,
}

static OVERTIME: Mutex<Overtime> = Mutex::new(Overtime { stops: 0, samples: BTreeMap::new() });

/// Notes a stop of a thread if the run is overdue. After some of them, it describes the run and ends the process.
pub(crate) fn on_stop(thread: &Thread, stop: &Stop) {
    if fork::is_overdue() {
        busy_thread::ENDS_ITSELF.store(true, Ordering::Relaxed);
        outside(|| OVERTIME.lock().unwrap_or_else(PoisonError::into_inner).add(thread, stop));
    }
}

impl Overtime {
    fn add(&mut self, thread: &Thread, stop: &Stop) {
        self.stops += 1;
        if matches!(stop, Stop::Tick) {
            self.samples.entry(inspection::full_name()).or_default().add(thread);
        }
        if self.stops >= STOPS_MAX || self.samples.values().any(|it| it.count() >= Samples::NEEDED) {
            fork::exit_unfinished(|| eprintln!("{}", self.describe().join("\n")));
        }
    }

    fn describe(&self) -> Vec<String> {
        let (now, names) =
            runtime::with(|w| (w.now(), w.processes.iter().map(|(_, it)| it.name.to_string()).collect::<Vec<_>>()));
        let mut output = runtime::current().executables.borrow().describe_output(&names);
        let mut busiest: Vec<_> = self.samples.iter().collect();
        busiest.sort_by_key(|(_, samples)| std::cmp::Reverse(samples.count()));
        let mut lines = vec![];
        for (name, samples) in busiest.into_iter().take(THREADS_MAX) {
            lines.extend(runtime::executables::describe_loop(name, &*samples.usual_frames()));
        }
        lines.extend(output.split_off(output.len().saturating_sub(OUTPUT_MAX)));
        lines.push(format!("the run has reached {now} of virtual time"));
        lines
    }
}
