//! The nodes of a federation and its write quorum.

use std::fmt;

/// The nodes of a federation and the number of copies that a write needs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Membership {
    names: Vec<String>,
    quorum: usize,
}

/// The reason why a federation cannot have these members or this quorum.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidMembership(String);

impl fmt::Display for InvalidMembership {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for InvalidMembership {}

/// Returns the smallest majority of `nodes`: ⌊N/2⌋ + 1. Any two majorities have a node in common.
pub const fn majority(nodes: usize) -> usize {
    nodes / 2 + 1
}

fn check_size(nodes: usize) -> Result<(), InvalidMembership> {
    if (1..=Membership::MAX).contains(&nodes) {
        return Ok(());
    }
    Err(InvalidMembership(format!("invalid number of nodes {nodes}: expected 1 to {}", Membership::MAX)))
}

impl Membership {
    /// Largest number of nodes.
    pub const MAX: usize = 64;

    /// Creates a federation of `nodes` nodes with the names `node-0`, `node-1` and so on.
    ///
    /// # Errors
    /// Returns an error for the same reasons as [`new`](Self::new).
    pub fn numbered(nodes: usize, quorum: Option<usize>) -> Result<Self, InvalidMembership> {
        check_size(nodes)?;
        Self::new((0..nodes).map(|n| format!("node-{n}")).collect(), quorum)
    }

    /// Creates a federation of the nodes `names`. Without a `quorum`, a write needs a [`majority`].
    ///
    /// # Errors
    /// Returns an error if there is no node, if a name occurs twice, or if the quorum is not between 1 and the number
    /// of nodes.
    pub fn new(names: Vec<String>, quorum: Option<usize>) -> Result<Self, InvalidMembership> {
        let nodes = names.len();
        let refuse = |why: String| Err(InvalidMembership(why));
        check_size(nodes)?;
        if let Some(twice) = names.iter().enumerate().find(|(n, name)| names[..*n].contains(name)) {
            return refuse(format!("duplicate peer `{}`: name each node once", twice.1));
        }
        let quorum = quorum.unwrap_or(majority(nodes));
        if !(1..=nodes).contains(&quorum) {
            return refuse(format!("invalid write quorum {quorum}: expected 1 to {nodes}, the number of nodes"));
        }
        Ok(Self { names, quorum })
    }

    /// Returns the names of the nodes.
    pub fn names(&self) -> &[String] {
        &self.names
    }

    /// Returns the number of nodes, N.
    pub fn nodes(&self) -> usize {
        self.names.len()
    }

    /// Returns the write quorum, W: the number of copies that a write needs, including the local one.
    pub fn quorum(&self) -> usize {
        self.quorum
    }

    /// Returns the read quorum, R = N − W + 1: the smallest one that has a node in common with every write quorum.
    pub fn read_quorum(&self) -> usize {
        self.nodes() - self.quorum + 1
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(names: &[&str], quorum: Option<usize>) -> Result<(usize, usize), String> {
        let names = names.iter().map(|name| (*name).to_owned()).collect();
        Membership::new(names, quorum).map(|m| (m.quorum(), m.read_quorum())).map_err(|e| e.to_string())
    }

    #[test]
    fn default_quorum_is_a_majority() {
        assert_eq!((1..=7).map(majority).collect::<Vec<_>>(), [1, 2, 2, 3, 3, 4, 4]);
        assert_eq!(of(&["a", "b", "c"], None), Ok((2, 2)));
        assert_eq!(of(&["a", "b", "c"], Some(3)), Ok((3, 1)));
    }

    #[test]
    fn invalid_membership_is_refused_with_the_reason() {
        assert_eq!(of(&[], None).unwrap_err(), "invalid number of nodes 0: expected 1 to 64");
        assert_eq!(of(&["a", "b", "a"], None).unwrap_err(), "duplicate peer `a`: name each node once");
        let quorum = "invalid write quorum 4: expected 1 to 3, the number of nodes";
        assert_eq!(of(&["a", "b", "c"], Some(4)).unwrap_err(), quorum);
        assert!(of(&["a"], Some(0)).is_err());
    }
}
