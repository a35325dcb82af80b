//! Reports of safeguards in kernels to the control plane.

use std::cell::RefCell;
use std::collections::BTreeMap;
use std::io;
use std::time::Duration;

use tumult_sim::Time;
use tumult_sim::net::rpc::Client;
use tumult_sim::task::spawn;
use tumult_sim::time::now;

use super::messages::{Fired, RECORD};
use super::record::Safeguard;
use super::topic::CONTROL;

/// The time in which a safeguard that keeps firing for the same subject counts as one incident.
const INCIDENT: Duration = Duration::from_secs(60);
const RETRY: Duration = Duration::from_secs(1);

/// The last time of each incident.
#[derive(Debug, Default)]
pub(super) struct Recent(RefCell<BTreeMap<(Safeguard, String), Time>>);

impl Recent {
    /// Returns whether a safeguard that fires now has found a new incident.
    pub(super) fn is_new(&self, safeguard: Safeguard, subject: &str) -> bool {
        let before = self.0.borrow_mut().insert((safeguard, subject.to_owned()), now());
        before.is_none_or(|before| now() > before + INCIDENT)
    }
}

/// Reports each incident once.
#[derive(Debug, Default)]
pub(super) struct Reporter(Recent);

impl Reporter {
    /// Reports that a safeguard has fired, unless it belongs to an incident that is already reported.
    pub(super) fn fires(&self, safeguard: Safeguard, subject: &str) {
        if self.0.is_new(safeguard, subject) {
            spawn(send(Fired { safeguard, subject: subject.to_owned() }));
        }
    }
}

/// Sends a report until the control plane has it.
async fn send(fired: Fired) -> io::Result<()> {
    let control = Client::<Fired, bool>::connect((CONTROL, RECORD)).await?;
    while control.call(&fired, RETRY).await.is_err() {}
    Ok(())
}
