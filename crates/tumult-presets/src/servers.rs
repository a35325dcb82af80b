//! The names, addresses and processes of declared servers.

use tumult_scenario::process::Command;
use tumult_scenario::sim::{Process, Sim};

/// The machines that `declare` added to a simulation.
#[derive(Clone, Debug)]
pub struct Servers {
    pub(crate) nodes: Vec<Node>,
    pub(crate) sentinels: Vec<Node>,
}

impl Servers {
    pub(crate) fn new(nodes: Vec<Node>) -> Self {
        Self { nodes, sentinels: vec![] }
    }

    /// Returns the first node's process, for use in faults. With a standby or replicas, this is the initial primary.
    pub fn process(&self) -> Process {
        self.nodes[0].process
    }

    /// Returns the address of the first node, such as `db:5432`.
    pub fn address(&self) -> String {
        self.nodes[0].address()
    }

    /// Returns the URL of the first node, such as `postgres://postgres@db:5432/postgres`.
    pub fn url(&self) -> String {
        self.nodes[0].url()
    }

    /// Returns the addresses of all [nodes](Self::nodes).
    pub fn addresses(&self) -> Vec<String> {
        self.nodes.iter().map(Node::address).collect()
    }

    /// Returns the processes of all nodes, followed by the sentinels' processes.
    pub fn processes(&self) -> Vec<Process> {
        self.nodes.iter().chain(&self.sentinels).map(Node::process).collect()
    }

    /// Returns the machines that serve data: the primary and then its standby or replicas, or the members of a cluster.
    pub fn nodes(&self) -> &[Node] {
        &self.nodes
    }

    /// Returns the Redis [sentinels](crate::Redis::sentinels). Other servers have none.
    pub fn sentinels(&self) -> &[Node] {
        &self.sentinels
    }
}

/// A machine that runs one server.
#[derive(Clone, Debug)]
pub struct Node {
    name: String,
    process: Process,
    pub(crate) endpoint: Endpoint,
}

/// The port for clients, and the parts of a URL before and after the address.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Endpoint {
    pub(crate) product: Product,
    pub(crate) prefix: &'static str,
    pub(crate) port: u16,
    pub(crate) path: &'static str,
}

/// The software of a preset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[expect(missing_docs, reason = "the variants are the names of the presets")]
pub enum Product {
    Postgres,
    MariaDb,
    Redis,
    Etcd,
    Nats,
}

impl Product {
    /// Returns the software of a server.
    pub const fn of(node: &Node) -> Self {
        node.endpoint.product
    }
}

impl Node {
    #[track_caller]
    pub(crate) fn declare(sim: &mut Sim, name: &str, endpoint: Endpoint, command: Command) -> Self {
        assert!(
            is_host_name(name),
            "invalid server name `{name}`: it is the host name, so expected a letter and then letters, digits or `-`"
        );
        let process = sim.process(name, command);
        sim.spare_startup(process);
        Self { name: name.into(), process, endpoint }
    }

    /// Returns the name of the process, which is also its host name.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// Returns the node's process, for use in faults.
    pub fn process(&self) -> Process {
        self.process
    }

    /// Returns the `host:port` address that clients connect to.
    pub fn address(&self) -> String {
        format!("{}:{}", self.name, self.endpoint.port)
    }

    /// Returns the URL that clients connect to.
    pub fn url(&self) -> String {
        format!("{}{}{}", self.endpoint.prefix, self.address(), self.endpoint.path)
    }
}

/// Returns whether a server can have this name.
pub fn is_host_name(name: &str) -> bool {
    name.starts_with(|c: char| c.is_ascii_alphabetic()) && name.chars().all(|c| c.is_ascii_alphanumeric() || c == '-')
}

/// Returns the names of the members of a cluster: `name` for a single one, otherwise `name-1` and so on.
#[track_caller]
pub(crate) fn member_names(name: &str, count: usize) -> Vec<String> {
    match count {
        0 => panic!("failed to declare `{name}` with 0 nodes: expected at least 1"),
        1 => vec![name.into()],
        _ => (1..=count).map(|number| format!("{name}-{number}")).collect(),
    }
}

/// Lets nodes that need each other to become ready start at the same time, after the processes `earlier`.
pub(crate) fn start_together(sim: &mut Sim, nodes: &[Node], earlier: &[Node]) {
    for node in nodes {
        sim.start_after(node.process, earlier.iter().map(Node::process));
    }
}
