//! Fails a run that was not the planned experiment: a server has crashed by itself, or a fault was skipped.

use tumult_sim::invariant::InvariantInfo;
use tumult_sim::{Invariant, Sim, Surprise, Verdict, violated};

use super::definition::{Allowed, Definition};
use tumult_scenario::sim::SimInternals as _;

/// The invariant of the descriptions that [`forbidden`] returns.
pub(super) const AS_PLANNED: Invariant<Vec<String>> = Invariant {
    info: &InvariantInfo {
        id: "PLAN",
        title: "exactly the planned faults occur",
        tags: &[],
        name: "allow",
        module: "",
        file: "",
        line: 0,
    },
    check: |lines| if lines.is_empty() { Verdict::Holds } else { violated!("{}", lines.join("\n")) },
};

/// Describes the surprises that the file does not allow, and the fix.
pub(super) fn forbidden(sim: &Sim, definition: &Definition) -> Vec<String> {
    let (mut lines, mut values) = (vec![], vec![]);
    for surprise in sim.surprises() {
        let (kind, value) = match &surprise {
            // The crash of a client's command is a failed request.
            Surprise::Crash { process, .. } if definition.machine_names().all(|name| name != process) => continue,
            Surprise::Crash { .. } => (Allowed::Crashes, "crashes"),
            // A drawn fault can find its machine down, or take it down before a planned one.
            _ if definition.random_faults.is_some() => continue,
            _ => (Allowed::SkippedFaults, "skipped_faults"),
        };
        if !definition.allow.contains(&kind) {
            lines.push(surprise.to_string());
            values.push(value);
        }
    }
    values.dedup();
    lines.extend((!values.is_empty()).then(|| format!("if that is expected, write `allow = {values:?}`")));
    lines
}
