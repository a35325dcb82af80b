//! Work that several kernels do one after the other, and write to the log: 500 tasks, 100 artifacts and 1,000 entries.

use std::rc::Rc;
use std::time::Duration;

use tumult_sim::check::models::{Keyed, Log, LogInput, LogOutput};
use tumult_sim::history::History;
use tumult_sim::journal::Phase;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, Observed};

use super::super::{Kernel, LogReply, LogRequest, VectorClock, Write, connect};
use super::faults::SECOND;

const CHAINS: u32 = 100;
/// The writer of each entry of a chain: five tasks of the scheduler, ten entries of the agents, and an artifact of the
/// learning integration.
const WRITERS: [usize; 16] = [0, 2, 2, 0, 2, 2, 0, 2, 2, 0, 2, 2, 0, 2, 1, 2];
/// Number of chains at the same time, and the pause between two entries of a chain.
const LANES: u32 = 10;
const PAUSE: Duration = Duration::from_millis(300);
/// The time that the last entries need to arrive at the log, after the rollback.
const SETTLES: Duration = Duration::from_secs(15);

type Chain = History<Keyed<Log<u64>>>;

/// Adds the work, and a reader that compares the log with it after the rollback. Each entry depends on the one before
/// it, so the log must return the entries of a chain in the order in which they were written. `finished` counts the
/// chains that were read.
pub(super) fn work(x: &mut Experiment<'_>, finished: &Observed<u32>) {
    let history = x.history::<Keyed<Log<u64>>>("chains");
    x.linearizable(&history, Keyed(Log::new()));
    let (phases, finished) = (x.phases(), finished.clone());
    x.process("projects", move || {
        let (phases, history, finished) = (phases.clone(), history.clone(), finished.clone());
        async move {
            let mut writers = vec![];
            for kernel in [Kernel::Scheduler, Kernel::LearningIntegration, Kernel::AgenticSpine] {
                writers.push(connect::<Write, VectorClock>(kernel).await?);
            }
            let writers = Rc::new(writers);
            phases.reached(Phase::During).await;
            let lanes: Vec<_> =
                (0..LANES).map(|lane| spawn(write(Rc::clone(&writers), lane, history.clone()))).collect();
            for lane in lanes {
                let _ = lane.await;
            }
            phases.reached(Phase::Post).await;
            sleep(SETTLES).await;
            let log = connect::<LogRequest, LogReply>(Kernel::ImmutableLog).await?;
            for chain in 0..CHAINS {
                let call = history.invoke((chain.to_string(), LogInput::Read { from: 0 }));
                if let Ok(LogReply::Values(values)) = log.call(&LogRequest::Read { chain, from: 0 }, SECOND).await {
                    call.ok(LogOutput::Entries(values));
                    finished.update(|count| *count += 1);
                }
            }
            std::future::pending::<std::io::Result<()>>().await
        }
    });
}

/// Returns the number of chains that must be read.
pub(super) const fn count() -> u32 {
    CHAINS
}

/// Writes every tenth chain.
async fn write(writers: Rc<Vec<Client<Write, VectorClock>>>, lane: u32, history: Chain) {
    for chain in (lane..CHAINS).step_by(LANES as usize) {
        let mut after = VectorClock::default();
        for (value, writer) in (0..).zip(WRITERS) {
            let call = history.invoke((chain.to_string(), LogInput::Append(value)));
            let write = Write { id: u64::from(chain) << 8 | value, chain, value, after: after.clone() };
            after = loop {
                if let Ok(clock) = writers[writer].call(&write, SECOND).await {
                    break clock;
                }
            };
            call.ok(LogOutput::Appended);
            sleep(PAUSE).await;
        }
    }
}
