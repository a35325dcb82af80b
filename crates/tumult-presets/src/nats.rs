//! NATS, as one broker or a cluster.

use std::fmt::Display;
use std::path::PathBuf;

use tumult_scenario::process::command;
use tumult_scenario::sim::Sim;

use crate::installation::Package;
use crate::options::Options;
use crate::servers::{Endpoint, Node, Servers, member_names};

const PACKAGE: Package =
    Package { program: "nats-server", folders: || vec!["/usr/sbin".into()], install: "`apt install nats-server`" };
const ENDPOINT: Endpoint = Endpoint { product: crate::Product::Nats, prefix: "nats://", port: 4222, path: "" };
const RESERVED: &[&str] = &["server_name", "listen", "host", "port", "cluster", "log_file", "logfile"];

/// NATS. It is ready when each broker serves clients and has a route to another one. A cluster with `JetStream` elects
/// its leader later, so clients must retry their first request.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// let nats = tumult_sim::servers::Nats::new("nats").jetstream().declare(&mut sim);
/// assert_eq!(nats.url(), "nats://nats:4222");
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the server to a simulation"]
pub struct Nats {
    name: String,
    nodes: usize,
    has_jetstream: bool,
    executable: Option<PathBuf>,
    options: Options,
}

impl Nats {
    /// Creates a single-broker preset with the given host name.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), nodes: 1, has_jetstream: false, executable: None, options: Options::default() }
    }

    /// Sets the number of brokers. Multiple brokers form a cluster, and are named `NAME-1`, `NAME-2` and so on.
    pub fn nodes(self, count: usize) -> Self {
        Self { nodes: count, ..self }
    }

    /// Enables `JetStream`, which stores streams on disk.
    pub fn jetstream(self) -> Self {
        Self { has_jetstream: true, ..self }
    }

    /// Sets the executable to use instead of the `nats-server` in `PATH` or `/usr/sbin`.
    pub fn executable(self, path: impl Into<PathBuf>) -> Self {
        Self { executable: Some(path.into()), ..self }
    }

    /// Adds the line `name: value` to every broker's configuration file. The value may be a map in braces.
    ///
    /// # Panics
    /// Panics if the option is malformed, or sets the name, addresses, cluster or log file.
    #[track_caller]
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.options.set(name, value, RESERVED);
        self
    }

    /// Adds the brokers to a simulation.
    ///
    /// # Panics
    /// Panics if NATS is not installed, if the name is taken or is not a valid host name, or if there are no brokers.
    #[track_caller]
    pub fn declare(&self, sim: &mut Sim) -> Servers {
        let names = member_names(&self.name, self.nodes);
        let mut broker = command(PACKAGE.find(self.executable.as_deref()))
            .file_with("/data/nats.conf", self.options.lines(|name, value| format!("{name}: {value}")))
            .arg("--config=/data/nats.conf")
            .ready_on_output("Server is ready");
        if self.has_jetstream {
            broker = broker.args(["--jetstream", "--store_dir=/data"]);
        }
        let mut nodes = vec![];
        for name in &names {
            let mut broker = broker.clone().arg(format!("--name={name}"));
            if names.len() > 1 {
                let others = names.iter().filter(|other| *other != name);
                let routes: Vec<_> = others.map(|other| format!("nats://{other}:6222")).collect();
                broker = broker.args(["--cluster=nats://0.0.0.0:6222", "--cluster_name", &self.name]);
                broker = broker.args(["--routes", &routes.join(",")]);
            }
            if !nodes.is_empty() {
                broker = broker.ready_on_output("Route connection created");
            }
            nodes.push(Node::declare(sim, name, ENDPOINT, broker));
        }
        Servers::new(nodes)
    }
}
