//! Several independent objects of the same kind, each with its key.

use serde_json::Value;

use super::{Access, Invocations, Model, Recordable};
use crate::ClientId;
use crate::history::Call;

/// Several independent objects of the same kind, each with its key.
///
/// The input of an operation is the key and the input of the object. In a file, the key is the `key` of the event.
///
/// # Examples
///
/// ```
/// use tumult_check::linearizability::check;
/// use tumult_check::models::{Keyed, Register, RegisterInput, RegisterOutput};
/// use tumult_check::{History, Operation, Outcome};
///
/// let write = Operation {
///     client: 0,
///     input: ("balance".to_owned(), RegisterInput::Write(100)),
///     outcome: Outcome::Ok(RegisterOutput::Written),
///     invoked: 0,
///     completed: Some(10),
/// };
/// let accounts = Keyed(Register { initial: 0 });
/// assert!(check(&accounts, &History { operations: vec![write] }).is_linearizable());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Keyed<M>(pub M);

impl<M: Model> Model for Keyed<M> {
    type State = M::State;
    type Input = (String, M::Input);
    type Output = M::Output;

    fn initial(&self) -> M::State {
        self.0.initial()
    }

    fn step(&self, state: &M::State, (_, input): &Self::Input, output: Option<&M::Output>) -> Option<M::State> {
        self.0.step(state, input, output)
    }

    fn key(&self, (key, _): &Self::Input) -> Option<String> {
        Some(key.clone())
    }

    fn access(&self, (_, input): &Self::Input) -> Access {
        self.0.access(input)
    }

    fn can_observe(&self, (_, input): &Self::Input, output: Option<&M::Output>, (_, effect): &Self::Input) -> bool {
        self.0.can_observe(input, output, effect)
    }

    fn overwrites(&self, (_, input): &Self::Input) -> bool {
        self.0.overwrites(input)
    }

    fn can_lead_to(&self, state: &M::State, (_, input): &Self::Input, output: &M::Output) -> bool {
        self.0.can_lead_to(state, input, output)
    }

    fn ranks(&self, operations: &mut Invocations<'_, '_, Self::Input, M::Output>) -> Vec<u64> {
        self.0.ranks(&mut operations.map(|((_, input), output, invoked)| (input, output, invoked)))
    }

    fn state_bytes(&self, state: &M::State) -> usize {
        self.0.state_bytes(state)
    }

    fn describe(&self, (key, input): &Self::Input, output: Option<&M::Output>) -> String {
        let operation = self.0.describe(input, output);
        if key.is_empty() { operation } else { format!("{key}: {operation}") }
    }
}

impl<M: Recordable> Recordable for Keyed<M> {
    fn input(client: ClientId, call: &Call) -> Result<Self::Input, String> {
        let key = match &call.key {
            Value::Null => String::new(),
            Value::String(key) => key.clone(),
            other => other.to_string(),
        };
        Ok((key, M::input(client, call)?))
    }

    fn output((_, input): &Self::Input, answer: &Value) -> Result<M::Output, String> {
        M::output(input, answer)
    }

    fn call((key, input): &Self::Input) -> Call {
        let key = if key.is_empty() { Value::Null } else { key.clone().into() };
        Call { key, ..M::call(input) }
    }

    fn answer(output: &M::Output) -> Value {
        M::answer(output)
    }
}
