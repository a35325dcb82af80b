//! Serializable forms of violations and invariants.

use serde::{Deserialize, Serialize};

use tumult_base::Time;
use tumult_runtime::runtime::intern_str;
use tumult_scenario::invariant::{InvariantInfo, Violation, intern};

/// A [`Violation`].
#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct ViolationWire {
    invariant: InvariantWire,
    what: String,
    at: Time,
}

/// An [`InvariantInfo`].
#[derive(Clone, Debug, Serialize, Deserialize)]
struct InvariantWire {
    id: String,
    title: String,
    tags: Vec<String>,
    name: String,
    module: String,
    file: String,
    line: u32,
}

impl From<&Violation> for ViolationWire {
    fn from(violation: &Violation) -> Self {
        let InvariantInfo { id, title, tags, name, module, file, line } = *violation.invariant;
        let tags = tags.iter().map(|tag| (*tag).to_owned()).collect();
        let [id, title, name, module, file] = [id, title, name, module, file].map(str::to_owned);
        let invariant = InvariantWire { id, title, tags, name, module, file, line };
        Self { invariant, what: violation.what.clone(), at: violation.at }
    }
}

impl From<ViolationWire> for Violation {
    fn from(wire: ViolationWire) -> Self {
        let InvariantWire { id, title, tags, name, module, file, line } = wire.invariant;
        let [id, title, name, module, file] = [&id, &title, &name, &module, &file].map(|text| intern_str(text));
        let info = InvariantInfo { id, title, tags: intern::tags(&tags), name, module, file, line };
        Self { invariant: intern::invariant(info), what: wire.what, at: wire.at }
    }
}
