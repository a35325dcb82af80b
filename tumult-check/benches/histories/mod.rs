//! Histories that the benches check.

use tumult_check::History;
use tumult_check::models::{RegisterInput, RegisterOutput};

#[path = "../../tests/linearizability/recording.rs"]
pub(crate) mod recording;
pub(crate) use recording::Load;
use recording::{Random, record};

pub(crate) type Registers = History<RegisterInput<u64>, RegisterOutput<u64>>;

/// A history of a correct register with `values` different values. `cas` per cent of the operations compare and set.
pub(crate) fn registers(load: Load, values: u64, cas: u64) -> Registers {
    let mut value = 0;
    let input = |random: &mut Random, _| match random.below(100) {
        percent if percent < cas => {
            RegisterInput::CompareAndSet { expected: random.below(values), new: random.below(values) }
        }
        percent if percent % 2 == 0 => RegisterInput::Write(random.below(values)),
        _ => RegisterInput::Read,
    };
    let apply = |input: &RegisterInput<u64>| match *input {
        RegisterInput::Read => RegisterOutput::Value(value),
        RegisterInput::Write(new) => {
            value = new;
            RegisterOutput::Written
        }
        RegisterInput::CompareAndSet { expected, new } => {
            let swapped = value == expected;
            if swapped {
                value = new;
            }
            RegisterOutput::Swapped(swapped)
        }
    };
    record(&mut Random(1), load, input, apply)
}
