//! A mutex: exclusive ownership by one client.

use serde_json::Value;

use super::recorded::{call, unknown};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// Exclusive ownership by one client, without an expiry time. The mutex is initially unlocked.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | `acquire` | | `false` if another client is the owner |
/// | `release` | | `false` if the client is not the owner |
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Mutex;

/// An operation on a [`Mutex`].
#[derive(Clone, Debug, PartialEq, Eq, Hash)]
pub enum MutexInput {
    /// Makes the client the owner. An owner cannot acquire the mutex again.
    Acquire(ClientId),
    /// Releases the mutex.
    Release(ClientId),
}

/// A reply from a [`Mutex`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum MutexOutput {
    /// The mutex was acquired or released.
    Done,
    /// The mutex was not acquired because it has an owner, or not released because the client is not the owner.
    Refused,
}

impl Model for Mutex {
    type State = Option<ClientId>;
    type Input = MutexInput;
    type Output = MutexOutput;

    fn initial(&self) -> Option<ClientId> {
        None
    }

    fn step(
        &self,
        owner: &Option<ClientId>,
        input: &MutexInput,
        output: Option<&MutexOutput>,
    ) -> Option<Option<ClientId>> {
        let next = match input {
            MutexInput::Acquire(client) if owner.is_none() => Some(Some(*client)),
            MutexInput::Release(client) if *owner == Some(*client) => Some(None),
            _ => None,
        };
        let answer = if next.is_some() { MutexOutput::Done } else { MutexOutput::Refused };
        output.is_none_or(|output| *output == answer).then(|| next.unwrap_or(*owner))
    }

    fn access(&self, _: &MutexInput) -> Access {
        Access::ReadWrite
    }

    fn describe(&self, input: &MutexInput, output: Option<&MutexOutput>) -> String {
        let name = match input {
            MutexInput::Acquire(_) => "acquire",
            MutexInput::Release(_) => "release",
        };
        match output {
            None => format!("{name} → ?"),
            Some(MutexOutput::Done) => name.to_owned(),
            Some(MutexOutput::Refused) => format!("{name} → refused"),
        }
    }
}

impl Recordable for Mutex {
    fn input(client: ClientId, call: &Call) -> Result<MutexInput, String> {
        match call.f.as_str() {
            "acquire" => Ok(MutexInput::Acquire(client)),
            "release" => Ok(MutexInput::Release(client)),
            _ => unknown(call, "`acquire` or `release`"),
        }
    }

    fn output(_: &MutexInput, answer: &Value) -> Result<MutexOutput, String> {
        Ok(if *answer == Value::Bool(false) { MutexOutput::Refused } else { MutexOutput::Done })
    }

    fn call(input: &MutexInput) -> Call {
        match input {
            MutexInput::Acquire(_) => call("acquire", ()),
            MutexInput::Release(_) => call("release", ()),
        }
    }

    fn answer(output: &MutexOutput) -> Value {
        (*output == MutexOutput::Done).into()
    }
}
