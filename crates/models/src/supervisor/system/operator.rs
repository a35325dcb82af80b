//! The requests of operators to the control plane: snapshots, rollbacks, and the state of kernels.

use std::io;
use std::rc::Rc;
use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_sim::net::rpc::{Client, Server};
use tumult_sim::time::sleep;

use super::control::{ANSWER, Control};
use super::healer::order;
use super::library::{LibraryRequest, PARTS, Part};
use super::messages::{OPERATOR, Order, SERVICE, Subject};
use super::record::{Playbook, Safeguard};
use super::snapshots::{parse, part_name};
use super::topic::CONTROL;
use super::{Kernel, KernelState, SystemState};

/// The time between two parts of a rollback that replaces one part after the other.
const PART: Duration = Duration::from_millis(200);

/// A request of an operator.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum OperatorRequest {
    /// Restores a snapshot of the current state.
    Restore(String),
    /// Replaces the state by the one that is this many snapshots old.
    RollBack(u32),
    /// Pauses a kernel.
    Pause(Kernel),
    /// Lets a paused kernel continue.
    Resume(Kernel),
    /// Stops all kernels in reverse boot order.
    Stop,
}

/// A client for operators. Its requests are repeated until they succeed or time runs out.
#[derive(Debug)]
pub struct Operator(Client<OperatorRequest, bool>);

impl Operator {
    /// Creates a client in the current process.
    ///
    /// # Errors
    /// Returns an error if the simulation has no control plane.
    pub async fn connect() -> io::Result<Self> {
        Ok(Self(Client::connect((CONTROL, OPERATOR)).await?))
    }

    /// Sends a request. Returns whether it has succeeded within the given time.
    pub async fn ask(&self, request: &OperatorRequest, within: Duration) -> bool {
        self.0.call(request, within).await.unwrap_or(false)
    }
}

/// Serves the requests of operators. The answer is whether the request has succeeded.
pub(super) async fn serve(control: Rc<Control>) -> io::Result<()> {
    let server = Server::<OperatorRequest, bool>::bind(OPERATOR).await?;
    server.serve(move |request, _| answer(Rc::clone(&control), request)).await
}

async fn answer(control: Rc<Control>, request: OperatorRequest) -> bool {
    let start = control.policy.start_takes + ANSWER;
    match request {
        OperatorRequest::Restore(name) => restore(&control, &name).await.is_some(),
        OperatorRequest::RollBack(age) => roll_back(&control, age).await,
        OperatorRequest::Pause(kernel) => {
            control.set(kernel, KernelState::Paused);
            order(kernel, Order::Stop, start).await
        }
        OperatorRequest::Resume(kernel) => {
            let started = order(kernel, Order::Start, start).await;
            control.set(kernel, if started { KernelState::Running } else { KernelState::Failed });
            started
        }
        OperatorRequest::Stop => {
            control.change(|status| status.system = SystemState::Stopping);
            for kernel in Kernel::ALL.into_iter().rev() {
                control.set(kernel, KernelState::Stopped);
                order(kernel, Order::Stop, start).await;
            }
            control.change(|status| status.system = SystemState::Stopped);
            true
        }
    }
}

/// Returns the content of a snapshot.
async fn restore(control: &Rc<Control>, name: &str) -> Option<Vec<u8>> {
    let loaded = control.snapshots.load(name, control.policy.verifies_snapshots).await.ok()?;
    if loaded.was_damaged {
        let subject = Subject::Named(name.to_owned());
        control.handle(Safeguard::SnapshotHygieneManager, subject, Playbook::SnapshotRepair);
    }
    control.snapshots.served(name, &loaded.content);
    Some(loaded.content)
}

/// Replaces the state of the librarian. Returns whether all parts were replaced.
async fn roll_back(control: &Rc<Control>, age: u32) -> bool {
    let mut parts: Vec<Part> = vec![];
    for number in 0..PARTS.len() as u8 {
        let content = restore(control, &part_name(number, age)).await;
        parts.extend(content.as_deref().and_then(parse));
    }
    let is_complete = parts.len() == PARTS.len();
    if control.policy.atomic_rollback {
        return is_complete && install(parts).await;
    }
    for part in parts {
        install(vec![part]).await;
        sleep(PART).await;
    }
    is_complete
}

async fn install(parts: Vec<Part>) -> bool {
    let Ok(librarian) = Client::<LibraryRequest, Vec<Part>>::connect((Kernel::Librarian.name(), SERVICE)).await else {
        return false;
    };
    librarian.call(&LibraryRequest::Install(parts), ANSWER).await.is_ok()
}
