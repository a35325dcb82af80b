//! [`Workload`]: the description of a workload.

use std::time::Duration;

use super::{Guarantee, Kind, SqlIsolation};

/// Clients that use a service, and the guarantee that their history must satisfy.
///
/// [`declare`](Self::declare) rejects a setting that does not apply to the kind or to the target.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// use tumult_servers::workloads::{Guarantee, Target, Workload};
///
/// let target = Target::new("etcd".parse()?, ["n1:2379", "n2:2379", "n3:2379"]);
/// let guarantee: Guarantee = "linearizable".parse()?;
/// Workload::new("register".parse()?).claims(guarantee).clients(5).try_declare(&mut sim, target)?;
/// # Ok::<(), tumult_servers::workloads::InvalidWorkload>(())
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the workload to a simulation"]
pub struct Workload {
    pub(super) kind: Kind,
    pub(super) name: &'static str,
    pub(super) guarantee: Guarantee,
    pub(super) clients: usize,
    pub(super) duration: Duration,
    pub(super) min_writes: u64,
    pub(super) pause: Duration,
    pub(super) timeout: Duration,
    pub(super) settle: Duration,
    pub(super) recovery: Duration,
    pub(super) keys: Option<u64>,
    pub(super) writes_per_key: Option<u64>,
    pub(super) isolation: Option<SqlIsolation>,
    pub(super) has_serializable_reads: bool,
    pub(super) awaited_replicas: Option<usize>,
    pub(super) stream_replicas: Option<usize>,
}

impl Workload {
    /// Creates a workload that claims the [default guarantee](Kind::default_guarantee) of its kind.
    pub fn new(kind: Kind) -> Self {
        Self {
            kind,
            name: kind.name(),
            guarantee: kind.default_guarantee(),
            clients: 3,
            duration: Duration::from_secs(5),
            min_writes: 10,
            pause: Duration::from_millis(50),
            timeout: Duration::from_secs(2),
            settle: Duration::ZERO,
            recovery: Duration::from_secs(60),
            keys: None,
            writes_per_key: None,
            isolation: None,
            has_serializable_reads: false,
            awaited_replicas: None,
            stream_replicas: None,
        }
    }

    /// Creates a workload of reads, writes and compare-and-sets on registers, which must be linearizable.
    pub fn register() -> Self {
        Self::new(Kind::Register)
    }

    /// Creates a workload that adds to a set, which must keep every acknowledged element.
    pub fn set() -> Self {
        Self::new(Kind::Set)
    }

    /// Creates a workload of transactions that append to lists and read them, which must be serializable.
    pub fn append() -> Self {
        Self::new(Kind::Append)
    }

    /// Creates a workload of transfers between accounts, whose total must be constant.
    pub fn bank() -> Self {
        Self::new(Kind::Bank)
    }

    /// Creates a workload of producers and consumers for a queue, which must deliver every acknowledged element.
    pub fn queue() -> Self {
        Self::new(Kind::Queue)
    }

    /// Sets the guarantee to check, such as an isolation [`Level`](tumult_sim::check::transactions::Level).
    pub fn claims(self, guarantee: impl Into<Guarantee>) -> Self {
        Self { guarantee: guarantee.into(), ..self }
    }

    /// Sets the name of the history, and the prefix of the clients and of their data. Default: the name of the kind.
    pub fn name(self, name: &'static str) -> Self {
        Self { name, ..self }
    }

    /// Sets the number of clients. Default: 3.
    pub fn clients(self, count: usize) -> Self {
        Self { clients: count, ..self }
    }

    /// Sets how long the clients perform operations. Like fault times, it is measured from the end of
    /// startup. Default: 5 s.
    pub fn duration(self, duration: Duration) -> Self {
        Self { duration, ..self }
    }

    /// Sets the number of writes that must succeed. The clients continue after the [`duration`](Self::duration) until
    /// they have. A compare-and-set that finds a different value does not count. Default: 10.
    pub fn min_writes(self, count: u64) -> Self {
        Self { min_writes: count, ..self }
    }

    /// Sets the mean time between a client's operations. Default: 50 ms.
    pub fn pause(self, mean: Duration) -> Self {
        Self { pause: mean, ..self }
    }

    /// Sets how long a client waits for a connection or a reply. Default: 2 s.
    pub fn timeout(self, timeout: Duration) -> Self {
        Self { timeout, ..self }
    }

    /// Sets the delay before the final reads, during which a service with stale reads can converge. Default: none.
    pub fn settle(self, wait: Duration) -> Self {
        Self { settle: wait, ..self }
    }

    /// Sets the time after the [`duration`](Self::duration) within which the [`min_writes`](Self::min_writes) must
    /// succeed. The final reads have the same time limit. Otherwise the run fails. Default: 60 s.
    pub fn recovery(self, within: Duration) -> Self {
        Self { recovery: within, ..self }
    }

    /// Sets the number of registers or lists that are in use at a time, or the number of accounts. Fewer keys cause more
    /// conflicts. Default: 3.
    pub fn keys(self, count: u64) -> Self {
        Self { keys: Some(count), ..self }
    }

    /// Sets the number of writes after which a register or list is replaced by a new one. This keeps the check fast.
    /// Default: 16.
    pub fn writes_per_key(self, count: u64) -> Self {
        Self { writes_per_key: Some(count), ..self }
    }

    /// SQL: sets the level that the transactions of `append` and `bank` request. Default: `SERIALIZABLE`.
    pub fn isolation(self, level: SqlIsolation) -> Self {
        Self { isolation: Some(level), ..self }
    }

    /// etcd: sets whether reads use the `serializable` option, with which a member replies without asking the others.
    /// The final reads never use it. Default: `false`.
    pub fn serializable_reads(self, is_serializable: bool) -> Self {
        Self { has_serializable_reads: is_serializable, ..self }
    }

    /// Redis: counts a write as acknowledged only when `WAIT` confirms it for `count` replicas.
    pub fn wait_for_replicas(self, count: usize) -> Self {
        Self { awaited_replicas: Some(count), ..self }
    }

    /// NATS: sets the number of stream replicas. Default: one for each address of the target, at most 3.
    pub fn stream_replicas(self, count: usize) -> Self {
        Self { stream_replicas: Some(count), ..self }
    }
}
