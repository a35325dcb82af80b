//! The kernel `librarian`: answers queries, and holds the state that a rollback restores.

use std::collections::BTreeSet;
use std::io;

use serde::{Deserialize, Serialize};
use tumult_sim::net::rpc::Server;

use super::durable::Durable;
use super::messages::SERVICE;

/// The names of the parts of the state. Each part refers to the one before it.
pub const PARTS: [&str; 5] = ["users", "artifacts", "documents", "tasks", "links"];

/// A part of the state.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct Part {
    /// The position in [`PARTS`].
    pub part: u8,
    /// The age of the state from which the part comes, in snapshots.
    pub age: u32,
    /// The IDs that the part contains.
    pub items: Vec<u64>,
    /// The IDs in the part before it to which the items refer.
    pub refers_to: Vec<u64>,
}

/// Returns the first reason why parts do not form a consistent state: a part is missing or from another time, or refers
/// to an item that does not exist.
pub fn inconsistency(parts: &[Part]) -> Option<String> {
    if parts.len() != PARTS.len() {
        return Some(format!("{} of {} parts exist", parts.len(), PARTS.len()));
    }
    let name = |part: &Part| PARTS.get(part.part as usize).copied().unwrap_or("an unknown part");
    for pair in parts.windows(2) {
        let items: BTreeSet<u64> = pair[0].items.iter().copied().collect();
        if let Some(missing) = pair[1].refers_to.iter().find(|id| !items.contains(id)) {
            return Some(format!(
                "{} refer to item {missing}, which {} do not contain",
                name(&pair[1]),
                name(&pair[0])
            ));
        }
        if pair[0].age != pair[1].age {
            return Some(format!("{} and {} are from different times", name(&pair[0]), name(&pair[1])));
        }
    }
    None
}

/// A request to the librarian.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum LibraryRequest {
    /// Answers a query.
    Query,
    /// Replaces the given parts of the state, all at once.
    Install(Vec<Part>),
    /// Returns the state.
    State,
}

/// Serves queries. The answer contains the state if the request asks for it.
pub(super) async fn run() -> io::Result<()> {
    let (mut file, installed) = Durable::open::<Vec<Part>>("/state").await?;
    let mut state: Vec<Part> = vec![];
    for parts in installed {
        install(&mut state, parts);
    }
    let server = Server::<LibraryRequest, Vec<Part>>::bind(SERVICE).await?;
    loop {
        let (request, reply) = server.next().await?;
        let answer = match request {
            LibraryRequest::Query => vec![],
            LibraryRequest::State => state.clone(),
            LibraryRequest::Install(parts) => {
                file.append(&parts).await?;
                install(&mut state, parts);
                vec![]
            }
        };
        reply.send(&answer)?;
    }
}

fn install(state: &mut Vec<Part>, parts: Vec<Part>) {
    for part in parts {
        state.retain(|old| old.part != part.part);
        state.push(part);
    }
    state.sort_by_key(|part| part.part);
}

#[cfg(test)]
mod tests {
    use super::super::snapshots::part;
    use super::*;

    #[test]
    fn parts_of_one_time_are_consistent_and_mixed_parts_are_not() {
        let all = |age| (0..5).map(|n| part(n, age)).collect::<Vec<_>>();
        assert_eq!((inconsistency(&all(0)), inconsistency(&all(6))), (None, None));
        let mut mixed = all(6);
        mixed[2] = part(2, 0);
        let flaw = inconsistency(&mixed).unwrap();
        assert!(flaw.starts_with("documents refer to item"), "{flaw}");
        let mut mixed = all(0);
        mixed[4] = part(4, 6);
        assert_eq!(inconsistency(&mixed).unwrap(), "tasks and links are from different times");
        assert_eq!(inconsistency(&all(0)[1..]).unwrap(), "4 of 5 parts exist");
    }
}
