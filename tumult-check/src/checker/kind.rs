//! The kinds of histories, by the names that users write.

use std::fmt;

use crate::ModelName;

/// The object, the transactions or the workload that the operations of a history belong to.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// A linearizable object.
    Object(ModelName),
    /// `multi-register`: a linearizable [`MultiRegister`](crate::models::MultiRegister).
    MultiRegister,
    /// `list-append`: [transactions](crate::transactions) that append to lists.
    ListAppend,
    /// `rw-register`: [transactions](crate::transactions) that write registers.
    RwRegister,
    /// `bank`: the workload [`Bank`](crate::workloads::Bank).
    Bank,
    /// `set-full`: the workload [`SetFull`](crate::workloads::SetFull).
    SetFull,
    /// `long-fork`: the workload [`LongFork`](crate::workloads::LongFork).
    LongFork,
    /// `total-queue`: the workload [`TotalQueue`](crate::workloads::TotalQueue).
    TotalQueue,
    /// `unique-ids`: the workload [`UniqueIds`](crate::workloads::UniqueIds).
    UniqueIds,
    /// `counter-bounds`: the workload [`CounterBounds`](crate::workloads::CounterBounds).
    CounterBounds,
}

impl Kind {
    const OTHERS: [(Self, &str); 9] = [
        (Self::MultiRegister, "multi-register"),
        (Self::ListAppend, "list-append"),
        (Self::RwRegister, "rw-register"),
        (Self::Bank, "bank"),
        (Self::SetFull, "set-full"),
        (Self::LongFork, "long-fork"),
        (Self::TotalQueue, "total-queue"),
        (Self::UniqueIds, "unique-ids"),
        (Self::CounterBounds, "counter-bounds"),
    ];

    fn named() -> impl Iterator<Item = (Self, &'static str)> {
        ModelName::ALL.into_iter().map(|(model, name)| (Self::Object(model), name)).chain(Self::OTHERS)
    }

    /// Returns all kinds.
    pub fn all() -> impl Iterator<Item = Self> {
        Self::named().map(|(kind, _)| kind)
    }

    /// Returns the name, such as `cas-register`.
    pub fn name(self) -> &'static str {
        Self::named().find(|(kind, _)| *kind == self).map_or("", |(_, name)| name)
    }

    /// Returns the kind with this [`name`](Self::name).
    pub fn from_name(name: &str) -> Option<Self> {
        Self::named().find(|(_, known)| *known == name).map(|(kind, _)| kind)
    }

    pub(super) fn has_registers(self) -> bool {
        matches!(self, Self::Object(ModelName::Register | ModelName::CasRegister) | Self::MultiRegister)
    }

    pub(super) fn has_levels(self) -> bool {
        matches!(self, Self::ListAppend | Self::RwRegister)
    }

    /// Whether each value is a list of reads and writes.
    pub(super) fn has_transactions(self) -> bool {
        self.has_levels() || matches!(self, Self::MultiRegister | Self::LongFork)
    }

    /// Whether the invocation of `f` must have arguments.
    pub(super) fn has_arguments(self, f: &str) -> bool {
        let is_counter = matches!(self, Self::Object(ModelName::Counter) | Self::CounterBounds);
        let names = ["write", "put", "append", "cas", "enqueue", "push", "remove", "contains", "transfer", "broadcast"];
        self.has_transactions() || names.contains(&f) || f == "add" && !is_counter
    }

    /// Whether the completion of `f` must have an answer.
    pub(super) fn has_answer(self, f: &str) -> bool {
        self.has_transactions() || ["read", "get", "dequeue", "pop", "drain", "generate"].contains(&f)
    }
}

impl fmt::Display for Kind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(self.name())
    }
}
