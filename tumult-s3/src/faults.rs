//! The faults of the server, and their connection to fault plans.
//!
//! Each kind is a named packet rule of the simulation, so plans can contain, draw and shrink it. To find an active
//! fault, the server sends a datagram to itself. The rule of an active fault that applies drops this datagram, which
//! also tells the simulation that the fault took effect.

use std::cell::{Cell, RefCell};
use std::fmt;
use std::rc::Rc;

use tumult_sim::net::{PacketAction, UdpSocket};
use tumult_sim::{Process, Sim, verdict};

/// A way in which S3 fails a request. Plans and reports show it as `rule`, the server and the kind: `rule s3.slow-down`.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum S3Fault {
    /// A request has no effect, and gets `503 SlowDown`.
    SlowDown,
    /// A request has no effect, and gets `500 InternalError`.
    InternalError,
    /// A request takes effect only after a [delay](crate::S3::slow_delay), even if the client has given up.
    SlowRequest,
    /// A request takes effect at once, but its response is [delayed](crate::S3::slow_delay).
    SlowAnswer,
    /// The connection closes partway through a successful response's body.
    CutBody,
    /// A write takes effect, and the connection closes without a response.
    LostAnswer,
    /// A write takes effect, but gets `500 InternalError`.
    ErrorAfterWrite,
    /// Completing an upload, or copying an object or part, has no effect. The response has status 200, with
    /// `InternalError` in the body. [`with_faults`](crate::S3Server::with_faults) does not add this kind.
    ErrorInBody,
}

impl S3Fault {
    /// All kinds.
    pub const ALL: &[Self] = &[
        Self::SlowDown,
        Self::InternalError,
        Self::SlowRequest,
        Self::SlowAnswer,
        Self::CutBody,
        Self::LostAnswer,
        Self::ErrorAfterWrite,
        Self::ErrorInBody,
    ];

    /// The kinds that `with_faults` adds to a profile. A further one would change the faults that each seed draws.
    pub(crate) const DRAWN: &[Self] = Self::ALL.split_at(7).0;

    /// Returns the name under which plans and reports list this fault for `server`.
    pub fn rule_name(self, server: &str) -> String {
        format!("{server}.{self}")
    }
}

impl fmt::Display for S3Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::SlowDown => "slow-down",
            Self::InternalError => "internal-error",
            Self::SlowRequest => "slow-request",
            Self::SlowAnswer => "slow-answer",
            Self::CutBody => "cut-body",
            Self::LostAnswer => "lost-answer",
            Self::ErrorAfterWrite => "error-after-write",
            Self::ErrorInBody => "error-in-body",
        })
    }
}

/// The state that the server shares with its rules.
#[derive(Debug, Default)]
pub(crate) struct ActiveFaults {
    /// The kinds that the server asks for. Empty between its questions.
    candidates: RefCell<Vec<S3Fault>>,
    found: Cell<Option<S3Fault>>,
}

impl ActiveFaults {
    pub(crate) fn declare_rules(self: Rc<Self>, sim: &mut Sim, server: Process) {
        for &kind in S3Fault::ALL {
            let (faults, name) = (Rc::clone(&self), kind.rule_name(&sim.name(server)));
            // The test has not declared these rules, so it need not use them.
            verdict::allow(&format!("unused-faults: the rule `{name}` was never switched on"));
            sim.rule(&name, move |packet| {
                let is_question = packet.from == server && packet.tcp.is_none();
                if is_question && faults.found.get().is_none() && faults.candidates.borrow().contains(&kind) {
                    faults.found.set(Some(kind));
                    PacketAction::Drop
                } else {
                    PacketAction::Pass
                }
            });
        }
    }

    /// Returns the first kind in [`S3Fault::ALL`] that is active and among `candidates`. `socket` is connected to itself.
    pub(crate) fn find(&self, socket: &UdpSocket, candidates: Vec<S3Fault>) -> Option<S3Fault> {
        // Earlier questions that no rule has dropped.
        while socket.try_recv(&mut []).is_ok() {}
        self.candidates.replace(candidates);
        // The rules see a datagram before the call returns.
        socket.try_send(b"is a fault active?").expect("a process can send a datagram to itself");
        self.candidates.take();
        self.found.take()
    }
}
