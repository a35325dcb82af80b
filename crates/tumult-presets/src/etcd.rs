//! A cluster of etcd.

use std::fmt::Display;
use std::path::PathBuf;

use tumult_scenario::process::command;
use tumult_scenario::sim::Sim;

use crate::installation::Package;
use crate::options::Options;
use crate::servers::{Endpoint, Node, Servers, member_names, start_together};

const PACKAGE: Package = Package {
    program: "etcd",
    folders: Vec::new,
    install: "`apt install etcd-server` or `conda install -c conda-forge etcd`",
};
const ENDPOINT: Endpoint = Endpoint { product: crate::Product::Etcd, prefix: "http://", port: 2379, path: "" };
const RESERVED: &[&str] = &[
    "name",
    "data-dir",
    "listen-client-urls",
    "listen-peer-urls",
    "advertise-client-urls",
    "initial-advertise-peer-urls",
    "initial-cluster",
    "config-file",
    "log-level",
    "log-outputs",
];

/// An etcd cluster. It is ready once every member has joined and is serving clients.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// let etcd = tumult_sim::servers::Etcd::new("etcd").nodes(3).option("election-timeout", 500).declare(&mut sim);
/// assert_eq!(etcd.addresses(), ["etcd-1:2379", "etcd-2:2379", "etcd-3:2379"]);
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the server to a simulation"]
pub struct Etcd {
    name: String,
    nodes: usize,
    executable: Option<PathBuf>,
    options: Options,
}

impl Etcd {
    /// Creates a single-member preset with the given host name.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), nodes: 1, executable: None, options: Options::default() }
    }

    /// Sets the number of members. If there are several, they are named `NAME-1`, `NAME-2` and so on.
    pub fn nodes(self, count: usize) -> Self {
        Self { nodes: count, ..self }
    }

    /// Sets the executable to use instead of the `etcd` in `PATH`.
    pub fn executable(self, path: impl Into<PathBuf>) -> Self {
        Self { executable: Some(path.into()), ..self }
    }

    /// Passes the flag `--name=value` to each member.
    ///
    /// # Panics
    /// Panics if the flag is malformed, or sets the names, addresses, data directory or log.
    #[track_caller]
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.options.set(name, value, RESERVED);
        self
    }

    /// Adds the members to a simulation.
    ///
    /// # Panics
    /// Panics if etcd is not installed, if the name is taken or is not a valid host name, or if there are no members.
    #[track_caller]
    pub fn declare(&self, sim: &mut Sim) -> Servers {
        let names = member_names(&self.name, self.nodes);
        let executable = PACKAGE.find(self.executable.as_deref());
        let peers: Vec<_> = names.iter().map(|name| format!("{name}=http://{name}:2380")).collect();
        let mut nodes = vec![];
        for name in &names {
            let member = command(&executable)
                .arg(format!("--name={name}"))
                .arg("--data-dir=/data")
                .args(["--listen-client-urls=http://0.0.0.0:2379", "--listen-peer-urls=http://0.0.0.0:2380"])
                .arg(format!("--advertise-client-urls=http://{name}:2379"))
                .arg(format!("--initial-advertise-peer-urls=http://{name}:2380"))
                .arg(format!("--initial-cluster={}", peers.join(",")))
                .args(self.options.written(|name, value| format!("--{name}={value}")))
                .ready_on_output("ready to serve client requests");
            nodes.push(Node::declare(sim, name, ENDPOINT, member));
        }
        start_together(sim, &nodes, &[]);
        Servers::new(nodes)
    }
}
