//! The choices of a workload that a file can name, and the error for an invalid one.

use std::fmt;
use std::str::FromStr;

use tumult_sim::check::transactions::{Isolation, Level};

/// The reason that a workload or one of its settings is invalid, with the fix.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct InvalidWorkload(pub(super) String);

impl fmt::Display for InvalidWorkload {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl std::error::Error for InvalidWorkload {}

/// The operations of a workload.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Kind {
    /// Reads, writes and compare-and-sets of registers.
    Register,
    /// Insertions into a set, and reads of the whole set.
    Set,
    /// Transactions that append to lists and read them.
    Append,
    /// Transfers between accounts, and reads of all balances.
    Bank,
    /// Elements that pass through a queue, whose consumers acknowledge them.
    Queue,
}

impl Kind {
    /// Returns all kinds.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::Register, Self::Set, Self::Append, Self::Bank, Self::Queue].into_iter()
    }

    /// Returns the name: `register`, `set`, `append`, `bank` or `queue`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Register => "register",
            Self::Set => "set",
            Self::Append => "append",
            Self::Bank => "bank",
            Self::Queue => "queue",
        }
    }

    /// Returns the guarantee that the workload claims by default.
    pub fn default_guarantee(self) -> Guarantee {
        match self {
            Self::Register => Guarantee::Linearizable,
            Self::Set => Guarantee::Durable,
            Self::Append => Level::Serializable.into(),
            Self::Bank => Guarantee::ConstantTotal,
            Self::Queue => Guarantee::AtLeastOnce,
        }
    }
}

/// A property that the history of a workload must have.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Guarantee {
    /// Register: each operation takes effect at one instant between its request and its reply.
    Linearizable,
    /// Set: the final read returns every acknowledged element.
    Durable,
    /// Set: each read returns all elements that were acknowledged or read before. The clients also read while they add.
    NoStaleReads,
    /// Append: the transactions satisfy this level.
    Isolation(Isolation),
    /// Bank: every read returns all accounts, the initial total, and no negative balance.
    ConstantTotal,
    /// Queue: each acknowledged element is delivered, in any order and possibly more than once.
    AtLeastOnce,
}

impl Guarantee {
    /// Returns all guarantees.
    pub fn all() -> impl Iterator<Item = Self> {
        let others = [Self::Linearizable, Self::Durable, Self::NoStaleReads, Self::ConstantTotal, Self::AtLeastOnce];
        others.into_iter().chain(Isolation::all().map(Self::Isolation))
    }

    /// Returns the name in lower case with hyphens, such as `no-stale-reads` or `snapshot-isolation`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Linearizable => "linearizable",
            Self::Durable => "durable",
            Self::NoStaleReads => "no-stale-reads",
            Self::Isolation(isolation) => isolation.name(),
            Self::ConstantTotal => "constant-total",
            Self::AtLeastOnce => "at-least-once",
        }
    }

    /// Returns the kind of workload that checks this guarantee.
    pub fn kind(self) -> Kind {
        match self {
            Self::Linearizable => Kind::Register,
            Self::Durable | Self::NoStaleReads => Kind::Set,
            Self::Isolation(_) => Kind::Append,
            Self::ConstantTotal => Kind::Bank,
            Self::AtLeastOnce => Kind::Queue,
        }
    }
}

impl From<Isolation> for Guarantee {
    fn from(isolation: Isolation) -> Self {
        Self::Isolation(isolation)
    }
}

impl From<Level> for Guarantee {
    fn from(level: Level) -> Self {
        Self::Isolation(level.into())
    }
}

/// A protocol for which the workloads have clients.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Protocol {
    /// `PostgreSQL`, as the user `postgres` without a password. The clients use only a primary.
    Postgres,
    /// `MariaDB` or `MySQL`, as the user `root` without a password. The tables are in the database `test`.
    Mysql,
    /// Redis. The clients use only a primary.
    Redis,
    /// The JSON gateway of etcd.
    Etcd,
    /// NATS with `JetStream`.
    Nats,
}

impl Protocol {
    /// Returns all protocols.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::Postgres, Self::Mysql, Self::Redis, Self::Etcd, Self::Nats].into_iter()
    }

    /// Returns the name: `postgres`, `mysql`, `redis`, `etcd` or `nats`.
    pub fn name(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Mysql => "mysql",
            Self::Redis => "redis",
            Self::Etcd => "etcd",
            Self::Nats => "nats",
        }
    }
}

/// The isolation level that a workload's transactions request from an SQL database.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum SqlIsolation {
    /// `READ COMMITTED`.
    ReadCommitted,
    /// `REPEATABLE READ`, which in `PostgreSQL` is snapshot isolation.
    RepeatableRead,
    /// `SERIALIZABLE`.
    Serializable,
}

impl SqlIsolation {
    /// Returns all levels.
    pub fn all() -> impl Iterator<Item = Self> {
        [Self::ReadCommitted, Self::RepeatableRead, Self::Serializable].into_iter()
    }

    /// Returns the name: `read-committed`, `repeatable-read` or `serializable`.
    pub fn name(self) -> &'static str {
        match self {
            Self::ReadCommitted => "read-committed",
            Self::RepeatableRead => "repeatable-read",
            Self::Serializable => "serializable",
        }
    }
}

/// Implements `Display` and `FromStr` by the methods `name` and `all`.
macro_rules! named {
    ($($type:ty: $noun:literal),+) => {$(
        impl fmt::Display for $type {
            fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
                f.write_str(self.name())
            }
        }

        impl FromStr for $type {
            type Err = InvalidWorkload;

            fn from_str(name: &str) -> Result<Self, InvalidWorkload> {
                let unknown = || InvalidWorkload(format!("unknown {} `{name}`: expected {}", $noun, one_of(Self::all())));
                Self::all().find(|known| known.name() == name).ok_or_else(unknown)
            }
        }
    )+};
}

named!(Kind: "workload", Guarantee: "guarantee", Protocol: "protocol", SqlIsolation: "isolation level");

/// Lists alternatives: `` `a`, `b` or `c` ``.
pub(super) fn one_of(names: impl IntoIterator<Item = impl fmt::Display>) -> String {
    let mut names: Vec<_> = names.into_iter().map(|name| format!("`{name}`")).collect();
    let last = names.pop().unwrap_or_default();
    if names.is_empty() { last } else { format!("{} or {last}", names.join(", ")) }
}

#[cfg(test)]
mod tests {
    use super::{Guarantee, Kind, Protocol, SqlIsolation};

    #[test]
    fn each_choice_is_parsed_from_its_name() {
        assert!(Kind::all().all(|kind| kind.to_string().parse() == Ok(kind)));
        assert!(Guarantee::all().all(|guarantee| guarantee.to_string().parse() == Ok(guarantee)));
        assert!(Protocol::all().all(|protocol| protocol.to_string().parse() == Ok(protocol)));
        assert!(SqlIsolation::all().all(|level| level.to_string().parse() == Ok(level)));
    }

    #[test]
    fn unknown_name_is_refused_with_the_alternatives() {
        let message = "sets".parse::<Kind>().unwrap_err().to_string();
        assert_eq!(message, "unknown workload `sets`: expected `register`, `set`, `append`, `bank` or `queue`");
    }

    #[test]
    fn each_kind_checks_its_default_guarantee() {
        assert!(Kind::all().all(|kind| kind.default_guarantee().kind() == kind));
    }
}
