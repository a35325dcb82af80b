//! The catalogue of linked failure modes and invariants, in which each ID is unique.

use crate::failure_modes::FailureMode;
use tumult_base::{Error, Kind, OrderBy};
use tumult_scenario::invariant::InvariantInfo;

/// Every linked `#[invariant]`.
#[linkme::distributed_slice]
pub static INVARIANTS: [&'static InvariantInfo];

/// Every linked `#[failure_mode]`.
#[linkme::distributed_slice]
pub static FAILURE_MODES: [&'static FailureMode];

/// Returns all linked failure modes, sorted by ID.
///
/// # Errors
/// Returns an error that names both locations if two failure modes have the same ID.
pub fn failure_modes() -> Result<Vec<&'static FailureMode>, Error> {
    let place = |m: &FailureMode| format!("{}:{}", m.decl.file, m.decl.line);
    unique(FAILURE_MODES.iter().copied().collect(), |m| m.id, place)
}

/// Returns all linked invariants, sorted by ID.
///
/// # Errors
/// Returns an error that names both locations if two invariants have the same ID.
pub fn invariants() -> Result<Vec<&'static InvariantInfo>, Error> {
    unique(INVARIANTS.iter().copied().collect(), |i| i.id, |i| format!("{}:{}", i.file, i.line))
}

/// Checks that every ID in the catalogue is unique.
pub(super) fn check() -> Result<(), Error> {
    failure_modes()?;
    invariants().map(drop)
}

fn unique<T: Copy>(
    mut all: Vec<T>,
    id: impl Fn(T) -> &'static str,
    place: impl Fn(T) -> String,
) -> Result<Vec<T>, Error> {
    all.order_by(|item| (id(*item), place(*item)));
    match all.windows(2).find(|pair| id(pair[0]) == id(pair[1])) {
        None => Ok(all),
        Some(pair) => Err(Error::new(
            Kind::Config,
            format!(
                "read the catalogue: {} is defined twice, at {} and at {}; give one of them the next free number",
                id(pair[0]),
                place(pair[0]),
                place(pair[1]),
            ),
        )),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn info(id: &'static str, line: u32) -> &'static InvariantInfo {
        let info = InvariantInfo { id, title: "", tags: &[], name: "", module: "", file: "a.rs", line };
        Box::leak(Box::new(info))
    }

    fn sorted(all: Vec<&'static InvariantInfo>) -> Result<Vec<&'static InvariantInfo>, Error> {
        unique(all, |i| i.id, |i| format!("{}:{}", i.file, i.line))
    }

    #[test]
    fn catalogue_is_sorted_by_id() {
        let ids = sorted(vec![info("INV_002", 1), info("INV_001", 9)]).unwrap();
        assert_eq!(ids.iter().map(|i| i.id).collect::<Vec<_>>(), ["INV_001", "INV_002"]);
    }

    #[test]
    fn duplicate_id_error_names_both_locations() {
        let error = sorted(vec![info("INV_001", 9), info("INV_002", 1), info("INV_001", 4)]).unwrap_err();
        assert!(error.is_config());
        assert_eq!(
            error.to_string(),
            "failed to read the catalogue: INV_001 is defined twice, at a.rs:4 and at a.rs:9; give one of them the \
             next free number"
        );
    }
}
