//! Operators who restore snapshots and roll the state back.

use std::io;
use std::time::Duration;

use tumult_sim::journal::Phase;
use tumult_sim::task::spawn;
use tumult_sim::time::sleep;
use tumult_sim::{Experiment, Observed};

use super::super::{AGES, CURRENT, Kernel, LibraryRequest, Operator, OperatorRequest, Part, connect, inconsistency};
use super::faults::SECOND;
use super::traffic::Traffic;

const ANSWER: Duration = Duration::from_secs(2);

/// Adds an operator who restores all snapshots of the current state each second.
pub(super) fn restore(x: &mut Experiment<'_>, traffic: &Observed<Traffic>) {
    let traffic = traffic.clone();
    x.process("operator", move || restore_all(traffic.clone()));
}

async fn restore_all(traffic: Observed<Traffic>) -> io::Result<()> {
    let operator = Operator::connect().await?;
    loop {
        sleep(SECOND).await;
        for name in CURRENT {
            let mut id = 0;
            traffic.update(|t| id = t.begins(1));
            let restored = operator.ask(&OperatorRequest::Restore(name.to_owned()), ANSWER).await;
            traffic.update(|t| t.ends(id, restored));
        }
    }
}

/// Adds an operator who rolls the state back by one snapshot before the faults, and by thirty minutes during them. An
/// auditor reads the state all the time, and records an inconsistency in `flaws`.
pub(super) fn roll_back(x: &mut Experiment<'_>, traffic: &Observed<Traffic>, flaws: &Observed<Vec<String>>) {
    let (phases, traffic, flaws) = (x.phases(), traffic.clone(), flaws.clone());
    x.process("operator", move || {
        let (phases, traffic, flaws) = (phases.clone(), traffic.clone(), flaws.clone());
        async move {
            let operator = Operator::connect().await?;
            // The librarian may not run yet.
            while !operator.ask(&OperatorRequest::RollBack(1), ANSWER).await {}
            spawn(audit(traffic, flaws.clone()));
            phases.reached(Phase::During).await;
            sleep(SECOND).await;
            if !operator.ask(&OperatorRequest::RollBack(AGES), ANSWER).await {
                flaws.update(|flaws| flaws.push("the rollback has failed".to_owned()));
            }
            std::future::pending::<io::Result<()>>().await
        }
    });
}

/// Reads the state ten times a second.
async fn audit(traffic: Observed<Traffic>, flaws: Observed<Vec<String>>) -> io::Result<()> {
    let librarian = connect::<LibraryRequest, Vec<Part>>(Kernel::Librarian).await?;
    loop {
        sleep(SECOND / 10).await;
        let mut id = 0;
        traffic.update(|t| id = t.begins(1));
        let state = librarian.call(&LibraryRequest::State, ANSWER).await;
        let flaw = state.as_ref().ok().and_then(|state| inconsistency(state));
        traffic.update(|t| t.ends(id, state.is_ok() && flaw.is_none()));
        if let Some(flaw) = flaw {
            flaws.update(|flaws| {
                if flaws.is_empty() {
                    flaws.push(format!("the state is inconsistent: {flaw}"));
                }
            });
        }
    }
}
