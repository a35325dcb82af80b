//! Redis, with its replicas and sentinels.

use std::fmt::Display;
use std::path::{Path, PathBuf};

use tumult_scenario::process::{Command, command};
use tumult_scenario::sim::{Sim, SimInternals as _};

use crate::failover;
use crate::installation::{Package, search};
use crate::options::Options;
use crate::servers::{Endpoint, Node, Servers, start_together};

const PACKAGE: Package = Package {
    program: "redis-server",
    folders: Vec::new,
    install: "`apt install redis-server`, `dnf install valkey` or `conda install -c conda-forge redis-server`",
};
const ENDPOINT: Endpoint = Endpoint { product: crate::Product::Redis, prefix: "redis://", port: 6379, path: "" };
const SENTINEL: Endpoint = Endpoint { port: 26379, ..ENDPOINT };
const RESERVED: &[&str] = &["port", "bind", "dir", "daemonize", "replicaof", "slaveof", "logfile", "loglevel"];
const REPEATABLE: &[&str] = &["save", "client-output-buffer-limit", "rename-command", "user", "loadmodule", "include"];
const SENTINEL_REPEATABLE: &[&str] = &["rename-command", "known-replica", "known-slave", "known-sentinel"];

/// Redis 6.2 or later. It is ready once every replica has the primary's data, and every sentinel knows all replicas and
/// all other sentinels.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// let cache = tumult_sim::servers::Redis::new("cache").option("appendonly", "yes").declare(&mut sim);
/// assert_eq!(cache.url(), "redis://cache:6379");
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the server to a simulation"]
pub struct Redis {
    name: String,
    replicas: usize,
    sentinels: usize,
    repairs_at_start: bool,
    executable: Option<PathBuf>,
    options: Options,
    sentinel_options: Options,
}

impl Redis {
    /// Creates a preset for a primary with the given host name.
    pub fn new(name: impl Into<String>) -> Self {
        let redis = Self {
            name: name.into(),
            replicas: 0,
            sentinels: 0,
            repairs_at_start: false,
            executable: None,
            options: Options::with_repeatable(REPEATABLE),
            sentinel_options: Options::with_repeatable(SENTINEL_REPEATABLE),
        };
        redis.option("protected-mode", "no").option("repl-diskless-sync-delay", 0)
    }

    /// Adds replicas, named `NAME-replica-1` and so on.
    pub fn replicas(self, count: usize) -> Self {
        Self { replicas: count, ..self }
    }

    /// Adds sentinels, named `NAME-sentinel-1` and so on. They know the primary as `NAME`, and their quorum is a
    /// majority.
    pub fn sentinels(self, count: usize) -> Self {
        Self { sentinels: count, ..self }
    }

    /// Runs `redis-check-aof --fix` before each start, as an operator would. A power loss can leave zeros in the unsynced
    /// tail of the append-only file, and Redis does not start until that tail is truncated.
    pub fn repair_at_start(self) -> Self {
        Self { repairs_at_start: true, ..self }
    }

    /// Sets the executable to use instead of the `redis-server`, or else the `valkey-server`, in `PATH`.
    pub fn executable(self, path: impl Into<PathBuf>) -> Self {
        Self { executable: Some(path.into()), ..self }
    }

    /// Adds the line `name value` to the configuration file of the primary and of each replica.
    ///
    /// As in that file, the values of `save`, `client-output-buffer-limit`, `rename-command`, `user`, `loadmodule` and
    /// `include` accumulate, and an empty `save` removes the earlier ones. For other options, the last value applies.
    ///
    /// # Panics
    /// Panics if the option is malformed, or sets the address, data directory, primary or log.
    #[track_caller]
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.options.set(name, value, RESERVED);
        self
    }

    /// Adds the line `sentinel name NAME value` to every sentinel's configuration file, for example for
    /// `down-after-milliseconds`. The values of `rename-command`, `known-replica` and `known-sentinel` accumulate.
    ///
    /// # Panics
    /// Panics if the option is malformed, or is `monitor`.
    #[track_caller]
    pub fn sentinel_option(mut self, name: &str, value: impl Display) -> Self {
        self.sentinel_options.set(name, value, &["monitor"]);
        self
    }

    /// Adds the primary, the replicas and the sentinels to a simulation.
    ///
    /// # Panics
    /// Panics if Redis is not installed, if the name is taken or is not a valid host name, or if there are options for
    /// sentinels but no sentinels.
    #[track_caller]
    pub fn declare(&self, sim: &mut Sim) -> Servers {
        let installed =
            || [PACKAGE.program, "valkey-server"].iter().find_map(|it| search(it.as_ref(), PACKAGE.folders));
        let executable = PACKAGE.find(self.executable.clone().or_else(installed).as_deref());
        let launcher = if self.repairs_at_start { self.repair_and_start(&executable) } else { command(&executable) };
        // The settings are in files, because a sentinel rewrites them at a failover.
        let settings = self.options.lines(|name, value| match value {
            "" => format!("{name} \"\""),
            _ => format!("{name} {value}"),
        });
        let server = |name: &str, role: &str| {
            let text = format!("{settings}replica-announce-ip {name}\n{role}");
            launcher.clone().file_with("/data/redis.conf", text).arg("/data/redis.conf").current_dir("/data")
        };
        let primary = server(&self.name, "").ready_on_port(ENDPOINT.port);
        let mut nodes = vec![Node::declare(sim, &self.name, ENDPOINT, primary)];
        for name in self.names("replica", self.replicas) {
            let replica = server(&name, &format!("replicaof {} {}\n", self.name, ENDPOINT.port))
                .ready_on_output("REPLICA sync: Finished with success");
            nodes.push(Node::declare(sim, &name, ENDPOINT, replica));
        }
        let sentinels = self.declare_sentinels(sim, &executable, &nodes);
        let password = self.options.get("requirepass").map(str::to_owned);
        if let [primary, replica, ..] = &nodes[..] {
            let standby = failover::redis([primary, replica], sentinels.first(), password.as_deref());
            sim.declare_standby(primary.process(), standby);
        }
        let (name, sentinel) = (self.name.clone(), sentinels.first().map(Node::address));
        crate::dump::declare(sim, (nodes[0].process(), nodes[0].address()), move |at, scope| {
            let elected = sentinel.as_ref().map(|sentinel| failover::elected(sentinel, &name)).transpose()?;
            crate::dump::redis(elected.as_deref().unwrap_or(at), scope, password.as_deref())
        });
        Servers { nodes, sentinels }
    }

    #[track_caller]
    fn declare_sentinels(&self, sim: &mut Sim, executable: &Path, nodes: &[Node]) -> Vec<Node> {
        let primary = &self.name;
        let options = self.sentinel_options.lines(|name, value| format!("sentinel {name} {primary} {value}"));
        assert!(
            self.sentinels > 0 || options.is_empty(),
            "failed to declare `{primary}`: it has a `sentinel_option` but no sentinel; call `sentinels(3)`"
        );
        let names = self.names("sentinel", self.sentinels);
        let (port, quorum) = (ENDPOINT.port, self.sentinels / 2 + 1);
        let mut sentinels = vec![];
        for name in &names {
            let text = format!(
                "sentinel resolve-hostnames yes\nsentinel announce-hostnames yes\nsentinel announce-ip {name}\n\
                 sentinel monitor {primary} {primary} {port} {quorum}\n{options}"
            );
            let mut sentinel = command(executable)
                .file_with("/data/sentinel.conf", text)
                .args(["/data/sentinel.conf", "--sentinel"])
                .current_dir("/data")
                .ready_on_port(SENTINEL.port);
            // A sentinel logs each peer that it discovers as `… HOST PORT @ PRIMARY …`.
            let replicas = nodes[1..].iter().map(|replica| (replica.name(), ENDPOINT.port));
            let others = names.iter().filter(|other| *other != name).map(|other| (other.as_str(), SENTINEL.port));
            for (host, port) in replicas.chain(others) {
                sentinel = sentinel.ready_on_output(format!(" {host} {port} @ "));
            }
            sentinels.push(Node::declare(sim, name, SENTINEL, sentinel));
        }
        start_together(sim, &sentinels, nodes);
        sentinels
    }

    fn names(&self, role: &str, count: usize) -> Vec<String> {
        (1..=count).map(|number| format!("{}-{role}-{number}", self.name)).collect()
    }

    /// Returns a command that repairs the append-only file, and then starts the server with the further arguments.
    #[track_caller]
    fn repair_and_start(&self, executable: &Path) -> Command {
        const SCRIPT: &str = r#"for file in "$1" "$2"; do [ ! -f "$file" ] || echo y | "$0" --fix "$file"; done
shift 2
exec "$@""#;
        let setting = |name, default| self.options.get(name).unwrap_or(default).trim_matches(['"', '\'']);
        // Redis 6 has a single file. Later versions have a folder of files, which a manifest lists.
        let file = setting("appendfilename", "appendonly.aof");
        let manifest = format!("{}/{file}.manifest", setting("appenddirname", "appendonlydir"));
        // The tool is the server under another name, which decides what it does. Links to the server may lack it.
        let tool = executable.file_name().unwrap_or_default().to_string_lossy().replace("server", "check-aof");
        let installed = executable.canonicalize().unwrap_or_else(|_| executable.into());
        let tool = PACKAGE.find(Some(&installed.with_file_name(tool)));
        let server = tool.with_file_name(executable.file_name().unwrap_or_default());
        let script = command("/bin/sh").args(["-c", SCRIPT]).arg(tool).args([&manifest, file]);
        script.arg(server).read_only(installed.with_file_name(".."))
    }
}

#[cfg(test)]
mod tests {
    use super::{Options, Redis};

    fn lines(options: &Options) -> Vec<String> {
        options.written(|name, value| format!("{name} {value}")).collect()
    }

    #[test]
    fn repeatable_directive_keeps_each_value_in_order() {
        for name in ["save", "SAVE", "client-output-buffer-limit", "rename-command", "user", "loadmodule", "include"] {
            let redis = Redis::new("cache").option(name, "a").option(name, "b").option(name, "a");
            assert_eq!(lines(&redis.options)[2..], ["a", "b", "a"].map(|value| format!("{name} {value}")));
        }
    }

    #[test]
    fn other_directive_replaces_its_earlier_value_or_default() {
        let redis = Redis::new("cache").option("hz", 1).option("repl-diskless-sync-delay", 5).option("hz", 2);
        assert_eq!(lines(&redis.options), ["protected-mode no", "repl-diskless-sync-delay 5", "hz 2"]);
    }

    #[test]
    fn last_value_follows_each_line_that_could_override_it() {
        for name in ["HZ", "include"] {
            let redis = Redis::new("cache").option("hz", 1).option(name, 2).option("hz", 3);
            assert_eq!(lines(&redis.options).last().unwrap(), "hz 3", "{name}");
        }
    }

    #[test]
    fn sentinel_keeps_each_value_only_of_a_repeatable_directive() {
        for (name, count) in [("rename-command", 2), ("known-replica", 2), ("parallel-syncs", 1)] {
            let redis = Redis::new("cache").sentinel_option(name, 1).sentinel_option(name, 2);
            assert_eq!(lines(&redis.sentinel_options).len(), count, "{name}");
        }
    }
}
