//! [`Quorum`]: the number of members of a group that must be up and reach each other.

use std::fmt;

use super::PlannedFault;
use tumult_base::VecMap;

/// The processes that each name stands for.
pub(super) type Names = VecMap<String, Vec<String>>;

/// A group of processes of which `size` must be up and reach each other.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Quorum {
    members: Vec<String>,
    size: usize,
}

impl Quorum {
    pub(super) fn majority<S: Into<String>>(members: impl IntoIterator<Item = S>) -> Self {
        let members: Vec<String> = members.into_iter().map(Into::into).collect();
        Self { size: members.len() / 2 + 1, members }
    }

    pub(super) fn of<S: Into<String>>(size: usize, members: impl IntoIterator<Item = S>) -> Self {
        Self { members: members.into_iter().map(Into::into).collect(), size }
    }

    pub(crate) fn members(&self) -> &[String] {
        &self.members
    }

    /// Returns how many members the system needs.
    pub(crate) const fn size(&self) -> usize {
        self.size
    }

    /// Whether a member that is up reaches enough members that are up, itself included, in both directions, although
    /// the faults in `active` are active. `useless` contains the processes that are down or cannot work.
    pub(super) fn holds(&self, useless: &VecMap<&str, &str>, active: &[&PlannedFault], names: &Names) -> bool {
        let up: Vec<&String> = self.members.iter().filter(|p| !useless.contains_key(p.as_str())).collect();
        // A name that is neither declared nor that of a member may stand for any process.
        let stands_for = |name: &str, p: &str| match names.get(name) {
            Some(processes) => processes.iter().any(|q| q == p),
            None => name == p || self.members.iter().all(|member| member != name),
        };
        let cut = |a: &str, b: &str| active.iter().any(|f| f.what.harm().cuts(a, b, stands_for));
        let reach = |a: &str, b: &str| a == b || !(cut(a, b) || cut(b, a));
        self.members.is_empty() || up.iter().any(|p| up.iter().filter(|q| reach(p, q)).count() >= self.size)
    }
}

/// Writes the second half of "no member of …".
impl fmt::Display for Quorum {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{{{}}} reaches ", self.members.join(","))?;
        if self.size == self.members.len() / 2 + 1 {
            f.write_str("a majority of it")
        } else {
            write!(f, "{} of its members", self.size)
        }
    }
}
