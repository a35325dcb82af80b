//! Several registers that transactions read and write together.

use std::collections::BTreeMap;
use std::fmt::Debug;
use std::hash::Hash;

use serde::Serialize;
use serde::de::DeserializeOwned;
use serde_json::Value;

use super::recorded::{call, from_json, to_json};
use super::{Access, Model, Recordable};
use crate::ClientId;
use crate::history::Call;
use crate::transactions::RegisterOp;

/// Several registers that transactions read and write together. Each transaction takes effect at one instant.
///
/// Unlike [`check_rw_register`](crate::transactions::check_rw_register), a check with this model finds every violation and
/// allows a value to be written twice. Its time grows exponentially with the number of concurrent transactions.
///
/// | recorded operation | arguments | reply |
/// |---|---|---|
/// | any name | a list of `["read", key, null]` and `["write", key, value]`, or `r` and `w` | the list with the values |
///
/// # Examples
///
/// ```
/// use tumult_check::linearizability::check;
/// use tumult_check::models::MultiRegister;
/// use tumult_check::transactions::RegisterOp::{Read, Write};
/// use tumult_check::{History, Operation, Outcome};
///
/// let transaction = |client, steps: Vec<_>| {
///     Operation { client, input: steps.clone(), outcome: Outcome::Ok(steps), invoked: 0, completed: Some(10) }
/// };
/// let half_visible = History {
///     operations: vec![
///         transaction(1, vec![Write { key: 'x', value: 1 }, Write { key: 'y', value: 1 }]),
///         transaction(2, vec![Read { key: 'x', value: Some(1) }, Read { key: 'y', value: Some(0) }]),
///     ],
/// };
/// assert!(check(&MultiRegister { initial: [('x', 0), ('y', 0)].into() }, &half_visible).is_violation());
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct MultiRegister<K = u64, V = u64> {
    /// The values before the first transaction. A read of any other register returns `None`.
    pub initial: BTreeMap<K, V>,
}

impl<K: Clone + Ord + Hash + Debug, V: Clone + Eq + Hash + Debug> Model for MultiRegister<K, V> {
    type State = BTreeMap<K, V>;
    type Input = Vec<RegisterOp<K, V>>;
    type Output = Vec<RegisterOp<K, V>>;

    fn initial(&self) -> Self::State {
        self.initial.clone()
    }

    fn step(&self, state: &Self::State, input: &Self::Input, output: Option<&Self::Output>) -> Option<Self::State> {
        if output.is_some_and(|output| !is_answer(input, output)) {
            return None;
        }
        let mut state = state.clone();
        for step in output.unwrap_or(input) {
            match step {
                RegisterOp::Write { key, value } => _ = state.insert(key.clone(), value.clone()),
                RegisterOp::Read { key, value } if output.is_some() && state.get(key) != value.as_ref() => return None,
                RegisterOp::Read { .. } => {}
            }
        }
        Some(state)
    }

    fn access(&self, input: &Self::Input) -> Access {
        match input.iter().filter(|step| matches!(step, RegisterOp::Write { .. })).count() {
            0 => Access::Read,
            writes if writes == input.len() => Access::Write,
            _ => Access::ReadWrite,
        }
    }

    fn can_observe(&self, _: &Self::Input, output: Option<&Self::Output>, effect: &Self::Input) -> bool {
        let is_read = |step: &RegisterOp<K, V>| {
            let RegisterOp::Read { key: read, value: Some(seen) } = step else { return false };
            effect.iter().any(|step| matches!(step, RegisterOp::Write { key, value } if key == read && value == seen))
        };
        output.is_some_and(|output| output.iter().any(is_read))
    }

    fn state_bytes(&self, state: &Self::State) -> usize {
        // A node of the tree has room for 11 entries.
        size_of_val(state) + (2 * state.len()).max(11) * size_of::<(K, V)>()
    }

    fn describe(&self, input: &Self::Input, output: Option<&Self::Output>) -> String {
        let step = |step: &RegisterOp<K, V>| match step {
            RegisterOp::Write { key, value } => format!("write {key:?} = {value:?}"),
            RegisterOp::Read { key, .. } if output.is_none() => format!("read {key:?}"),
            RegisterOp::Read { key, value: Some(value) } => format!("read {key:?} → {value:?}"),
            RegisterOp::Read { key, value: None } => format!("read {key:?} → nothing"),
        };
        let steps: Vec<_> = output.unwrap_or(input).iter().map(step).collect();
        steps.join(", ") + if output.is_none() { " → ?" } else { "" }
    }
}

/// Whether `output` consists of the requested steps, whatever its reads returned.
fn is_answer<K: Eq, V: Eq>(input: &[RegisterOp<K, V>], output: &[RegisterOp<K, V>]) -> bool {
    let is_same = |steps: (&RegisterOp<K, V>, &RegisterOp<K, V>)| match steps {
        (RegisterOp::Read { key: asked, .. }, RegisterOp::Read { key, .. }) => asked == key,
        (asked, answered) => asked == answered,
    };
    input.len() == output.len() && input.iter().zip(output).all(is_same)
}

fn steps<K: DeserializeOwned, V: DeserializeOwned>(value: &Value) -> Result<Vec<RegisterOp<K, V>>, String> {
    let expected = r#"expected a list of operations such as ["write", "x", 1] and ["read", "x", null]"#;
    let steps: Vec<(String, Value, Value)> =
        from_json(value).map_err(|_| format!("invalid value {value}: {expected}"))?;
    let step = |(name, key, value): (String, Value, Value)| match name.as_str() {
        "r" | "read" => Ok(RegisterOp::Read { key: from_json(&key)?, value: from_json(&value)? }),
        "w" | "write" if value.is_null() => Err(format!("a write of null to {key} cannot be checked: write a value")),
        "w" | "write" => Ok(RegisterOp::Write { key: from_json(&key)?, value: from_json(&value)? }),
        _ => Err(format!("unknown operation `{name}`: {expected}")),
    };
    steps.into_iter().map(step).collect()
}

impl<K, V> Recordable for MultiRegister<K, V>
where
    K: Clone + Ord + Hash + Debug + Serialize + DeserializeOwned,
    V: Clone + Eq + Hash + Debug + Serialize + DeserializeOwned,
{
    fn input(_client: ClientId, call: &Call) -> Result<Self::Input, String> {
        steps(&call.value)
    }

    fn output(input: &Self::Input, answer: &Value) -> Result<Self::Output, String> {
        let output = steps(answer)?;
        let other = || format!("the reply {answer} and its request have different operations: record the same ones");
        is_answer(input, &output).then_some(output).ok_or_else(other)
    }

    fn call(input: &Self::Input) -> Call {
        call("txn", input)
    }

    fn answer(output: &Self::Output) -> Value {
        to_json(output)
    }
}
