//! A lease: exclusive ownership that expires.

use serde_json::Value;

use super::recorded::{call, from_json, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// Exclusive ownership that expires. The lease is initially free.
///
/// The service decides on its own clock when a lease begins and ends, and tells the client. The model verifies that no
/// two clients hold the lease at the same time of that clock. It cannot verify that a refusal was necessary if the
/// lease had expired by then.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `acquire` | | `[from, until]`, or `false` if another client is the holder |
/// | `renew` | | `[from, until]`, or `false` if the client is no longer the holder |
/// | `release` | | |
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Lease;

/// An operation on a [`Lease`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum LeaseInput {
    /// Makes the client the holder, or extends its lease.
    Acquire(ClientId),
    /// Extends the lease of the client, which must not have expired.
    Renew(ClientId),
    /// Ends the lease, if the client is the holder.
    Release(ClientId),
}

/// A reply from a [`Lease`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum LeaseOutput {
    /// The client holds the lease.
    Granted {
        /// The time of the grant by the service's clock.
        from: u64,
        /// The first instant at which the lease has expired, by the same clock.
        until: u64,
    },
    /// The client does not get the lease.
    Refused,
    /// The client no longer holds the lease.
    Released,
}

/// The state of a [`Lease`].
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash)]
pub struct LeaseState {
    holder: Option<ClientId>,
    /// The earliest time at which the holder can have got the lease, or the last holder if it was released.
    since: u64,
    /// The earliest time at which the lease is free for others.
    until: u64,
    /// Whether the lease expires later than `until`, at a time that the holder never learned.
    later: bool,
}

impl Model for Lease {
    type State = LeaseState;
    type Input = LeaseInput;
    type Output = LeaseOutput;

    fn initial(&self) -> LeaseState {
        LeaseState::default()
    }

    fn step(&self, state: &LeaseState, input: &LeaseInput, output: Option<&LeaseOutput>) -> Option<LeaseState> {
        let (LeaseInput::Acquire(client) | LeaseInput::Renew(client) | LeaseInput::Release(client)) = *input;
        let own = state.holder == Some(client);
        let LeaseState { since, until, later, .. } = *state;
        let next = match (input, output) {
            (LeaseInput::Release(_), None | Some(LeaseOutput::Released)) if own => {
                LeaseState { holder: None, until: since, later: false, ..*state }
            }
            (LeaseInput::Acquire(_) | LeaseInput::Renew(_), None) if own => LeaseState { later: true, ..*state },
            // The client can have got the lease as soon as it was free.
            (LeaseInput::Acquire(_), None) => LeaseState { holder: Some(client), since: until, until, later: true },
            (LeaseInput::Acquire(_) | LeaseInput::Renew(_), Some(LeaseOutput::Granted { from, until: next })) => {
                let expired = until <= *from && !later;
                let allowed = match input {
                    LeaseInput::Acquire(_) => until <= *from || own && since <= *from,
                    _ => own && since <= *from && !expired,
                };
                if !allowed {
                    return None;
                }
                LeaseState { holder: Some(client), since: *from, until: *next, later: false }
            }
            (LeaseInput::Acquire(_), Some(LeaseOutput::Refused)) if state.holder.is_some() && !own => state.clone(),
            // The lease may have expired before.
            (LeaseInput::Release(_), None | Some(LeaseOutput::Released))
            | (LeaseInput::Renew(_), None | Some(LeaseOutput::Refused)) => state.clone(),
            _ => return None,
        };
        Some(next)
    }

    fn access(&self, input: &LeaseInput) -> Access {
        match input {
            LeaseInput::Acquire(_) | LeaseInput::Renew(_) => Access::ReadWrite,
            LeaseInput::Release(_) => Access::Write,
        }
    }

    fn describe(&self, input: &LeaseInput, output: Option<&LeaseOutput>) -> String {
        let name = match input {
            LeaseInput::Acquire(_) => "acquire",
            LeaseInput::Renew(_) => "renew",
            LeaseInput::Release(_) => "release",
        };
        match output {
            None => format!("{name} → ?"),
            Some(LeaseOutput::Granted { from, until }) => format!("{name} → {from} to {until}"),
            Some(LeaseOutput::Refused) => format!("{name} → refused"),
            Some(LeaseOutput::Released) => name.to_owned(),
        }
    }
}

impl Recordable for Lease {
    fn input(client: ClientId, call: &Call) -> Result<LeaseInput, String> {
        match call.f.as_str() {
            "acquire" => Ok(LeaseInput::Acquire(client)),
            "renew" => Ok(LeaseInput::Renew(client)),
            "release" => Ok(LeaseInput::Release(client)),
            _ => unknown(call, "`acquire`, `renew` or `release`"),
        }
    }

    fn output(input: &LeaseInput, answer: &Value) -> Result<LeaseOutput, String> {
        match (input, answer) {
            (LeaseInput::Release(_), _) => Ok(LeaseOutput::Released),
            (_, Value::Bool(false)) => Ok(LeaseOutput::Refused),
            _ => from_json(answer).map(|(from, until)| LeaseOutput::Granted { from, until }),
        }
    }

    fn call(input: &LeaseInput) -> Call {
        match input {
            LeaseInput::Acquire(_) => call("acquire", ()),
            LeaseInput::Renew(_) => call("renew", ()),
            LeaseInput::Release(_) => call("release", ()),
        }
    }

    fn answer(output: &LeaseOutput) -> Value {
        match output {
            LeaseOutput::Granted { from, until } => vec![*from, *until].into(),
            LeaseOutput::Refused => false.into(),
            LeaseOutput::Released => Value::Null,
        }
    }
}
