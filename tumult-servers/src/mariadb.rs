//! A single server of `MariaDB`.

use std::fmt::Display;
use std::path::PathBuf;

use tumult_sim::Sim;
use tumult_sim::process::command;

use crate::installation::Package;
use crate::options::Options;
use crate::servers::{Endpoint, Node, Servers};

const PACKAGE: Package =
    Package { program: "mariadbd", folders: || vec!["/usr/sbin".into()], install: "`apt install mariadb-server-core`" };
const ENDPOINT: Endpoint = Endpoint {
    #[cfg(feature = "workloads")]
    protocol: crate::workloads::Protocol::Mysql,
    prefix: "mysql://root@",
    port: 3306,
    path: "/test",
};
const RESERVED: &[&str] = &["port", "bind-address", "socket", "datadir", "log-error", "skip-networking"];
/// Each run restores the whole log and the first pages of the pool, so both are small. The simulation has no
/// asynchronous I/O.
const SETTINGS: [&str; 8] = [
    "--no-defaults",
    "--datadir=/data",
    "--socket=/tmp/mariadb.sock",
    "--skip-grant-tables",
    "--skip-name-resolve",
    "--innodb-use-native-aio=0",
    "--innodb-log-file-size=4M",
    "--innodb-buffer-pool-size=16M",
];

/// `MariaDB` 10.5 or later, with the empty database `test`. It is ready when it accepts connections.
///
/// The server has no system tables, so it accepts any user, and has no accounts, stored procedures or named time zones.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// let db = tumult_servers::MariaDb::new("db").sql("CREATE TABLE orders (id bigint PRIMARY KEY)").declare(&mut sim);
/// assert_eq!(db.url(), "mysql://root@db:3306/test");
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the server to a simulation"]
pub struct MariaDb {
    name: String,
    executable: Option<PathBuf>,
    options: Options,
    statements: Vec<String>,
}

impl MariaDb {
    /// Creates a preset with the given host name.
    pub fn new(name: impl Into<String>) -> Self {
        Self { name: name.into(), executable: None, options: Options::default(), statements: vec![] }
    }

    /// Sets the executable to use instead of the `mariadbd` in `PATH` or `/usr/sbin`.
    pub fn executable(self, path: impl Into<PathBuf>) -> Self {
        Self { executable: Some(path.into()), ..self }
    }

    /// Passes the flag `--name=value` to the server, including while its disk is being prepared.
    ///
    /// # Panics
    /// Panics if the flag is malformed, or sets the addresses, data directory or log.
    #[track_caller]
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        // The server treats `-` and `_` alike.
        self.options.set(&name.replace('_', "-"), value, RESERVED);
        self
    }

    /// Runs one statement in the `test` database while the disk is being prepared, after any statements added earlier.
    pub fn sql(mut self, statement: impl Into<String>) -> Self {
        self.statements.push(statement.into());
        self
    }

    /// Adds the server to a simulation.
    ///
    /// # Panics
    /// Panics if `MariaDB` is not installed, if the name is taken or is not a valid host name, or if a statement fails.
    #[track_caller]
    pub fn declare(&self, sim: &mut Sim) -> Servers {
        let found = PACKAGE.find(self.executable.as_deref());
        let executable = found.canonicalize().unwrap_or(found);
        let options = self.options.written(|name, value| format!("--{name}={value}"));
        let flags: Vec<_> = SETTINGS.map(String::from).into_iter().chain(options).collect();
        let statements =
            ["CREATE DATABASE test", "USE test"].into_iter().chain(self.statements.iter().map(String::as_str));
        let script: Vec<_> =
            statements.map(|statement| format!("{};\n", statement.trim().trim_end_matches(';'))).collect();
        let bootstrap = command("/bin/sh")
            .args(["-c", r#"exec "$0" "$@" --bootstrap < /tmp/bootstrap.sql"#])
            .arg(&executable)
            .args(&flags)
            .file_with("/tmp/bootstrap.sql", script.concat())
            .current_dir("/data")
            .read_only(executable.with_file_name(".."));
        let server = command(&executable).args(&flags).prepare(bootstrap).ready_on_output("ready for connections");
        Servers::new(vec![Node::declare(sim, &self.name, ENDPOINT, server)])
    }
}
