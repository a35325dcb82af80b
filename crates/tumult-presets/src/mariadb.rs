//! `MariaDB`, alone or with a standby.

use std::ffi::OsStr;
use std::fmt::Display;
use std::path::PathBuf;

use tumult_scenario::process::{Command, command};
use tumult_scenario::sim::{Sim, SimInternals as _};

use crate::Replication;
use crate::failover::{self, MARIADB_ROLE};
use crate::installation::Package;
use crate::options::Options;
use crate::preparation::{Preparation, shell_word, url_part};
use crate::servers::{Endpoint, Node, Servers};

const PACKAGE: Package = Package {
    program: "mariadbd",
    folders: || vec!["/usr/sbin".into(), "/usr/libexec".into()],
    install: "`apt install mariadb-server-core` or `dnf install mariadb-server`",
};
const ENDPOINT: Endpoint =
    Endpoint { product: crate::Product::MariaDb, prefix: "mysql://root@", port: 3306, path: "/test" };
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
/// The settings of both servers with a standby. A silent primary is noticed after 2 s, and not after a minute.
const REPLICATION: [&str; 7] = [
    "--log-bin=log",
    "--sync-binlog=1",
    "--relay-log=relay",
    "--sync-relay-log=1",
    "--skip-slave-start",
    "--slave-net-timeout=2",
    "--init-slave=SET SESSION TRANSACTION READ WRITE",
];
/// The settings with which a commit waits for the standby without a limit.
const SYNCHRONOUS: [&str; 3] = [
    "--rpl-semi-sync-master-enabled",
    "--rpl-semi-sync-master-wait-point=AFTER_SYNC",
    "--rpl-semi-sync-master-timeout=4000000000",
];
/// Creates the system table in which a standby keeps its position.
const POSITION: [&str; 2] = [
    "CREATE DATABASE mysql",
    "CREATE TABLE mysql.gtid_slave_pos (domain_id int unsigned, sub_id bigint unsigned, server_id int unsigned NOT NULL, \
     seq_no bigint unsigned NOT NULL, PRIMARY KEY (domain_id, sub_id))",
];
/// Ends the server's command in a shell script, and waits until the server listens.
const IN_BACKGROUND: &str =
    "--pid-file=/tmp/mariadb.pid &\nuntil [ -s /tmp/mariadb.pid ]; do kill -0 $!; sleep 0.1; done";

/// `MariaDB` 10.5 or later, with the empty database `test`. It is ready when it accepts connections.
///
/// The server has no system tables, so it accepts any user, and has no accounts, stored procedures or named time zones.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// let db = tumult_sim::servers::MariaDb::new("db").sql("CREATE TABLE orders (id bigint PRIMARY KEY)").declare(&mut sim);
/// assert_eq!(db.url(), "mysql://root@db:3306/test");
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the server to a simulation"]
pub struct MariaDb {
    name: String,
    standby: Option<Replication>,
    executable: Option<PathBuf>,
    options: Options,
    database: Option<String>,
    preparation: Preparation<String>,
}

impl MariaDb {
    /// Creates a preset with the given host name.
    pub fn new(name: impl Into<String>) -> Self {
        Self {
            name: name.into(),
            standby: None,
            executable: None,
            options: Options::default(),
            database: None,
            preparation: Preparation::new(),
        }
    }

    /// Adds a read-only replica, which is called `NAME-standby`. It becomes the primary in a
    /// [failover](tumult_scenario::fault::Fault::failover). A synchronous one uses semisynchronous replication.
    pub fn standby(self, replication: Replication) -> Self {
        Self { standby: Some(replication), ..self }
    }

    /// Sets the executable to use instead of the `mariadbd` in `PATH`, `/usr/sbin` or `/usr/libexec`.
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

    /// Adds a database with this name, which `sql` and `migrate` use instead of `test`. [`Servers::url`] still uses `test`.
    pub fn database(self, name: impl Into<String>) -> Self {
        Self { database: Some(name.into()), ..self }
    }

    /// Runs one statement in the database while the disk is being prepared, after any statements added earlier.
    pub fn sql(mut self, statement: impl Into<String>) -> Self {
        self.preparation.add_sql(statement.into());
        self
    }

    /// Runs a project's own migration command, as [`Postgres::migrate`](crate::Postgres::migrate) does.
    ///
    /// # Panics
    /// Panics if `command` is empty.
    #[track_caller]
    pub fn migrate(
        mut self,
        project: impl Into<PathBuf>,
        command: impl IntoIterator<Item = impl AsRef<OsStr>>,
    ) -> Self {
        self.preparation.add_command(project.into(), command);
        self
    }

    /// Sets an environment variable of the last [`migrate`](Self::migrate) command. `DATABASE_URL` also changes `{url}`.
    ///
    /// # Panics
    /// Panics if there is no such command.
    #[track_caller]
    pub fn migrate_env(mut self, name: impl Into<String>, value: impl Into<String>) -> Self {
        self.preparation.set_variable(name.into(), value.into());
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
        let shell = command("/bin/sh").read_only(executable.with_file_name(".."));
        let bootstrap = |first: &[String], rest: &[String]| {
            let script: Vec<_> =
                first.iter().chain(rest).map(|it| format!("{};\n", it.trim().trim_end_matches(';'))).collect();
            let step = shell.clone().args(["-c", r#"exec "$0" "$@" --bootstrap < /tmp/bootstrap.sql"#]);
            step.arg(&executable).args(&flags).file_with("/tmp/bootstrap.sql", script.concat()).current_dir("/data")
        };
        let database = self.database.as_deref().unwrap_or("test");
        let quoted = format!("`{}`", database.replace('`', "``"));
        let mut creation: Vec<String> = self.standby.iter().flat_map(|_| POSITION).map(String::from).collect();
        creation.extend(["CREATE DATABASE test".into(), "USE test".into()]);
        if self.database.is_some() {
            creation.extend([format!("CREATE DATABASE IF NOT EXISTS {quoted}"), format!("USE {quoted}")]);
        }
        let mut server = command(&executable).args(&flags).prepare(bootstrap(&creation, &self.preparation.first));
        for (migration, statements) in &self.preparation.later {
            let words: Vec<_> = flags.iter().map(shell_word).collect();
            let start = format!("{} {} {IN_BACKGROUND}", shell_word(&executable), words.join(" "));
            server = server.prepare(migration.step(shell.clone(), &start, "kill $!; wait $!", &self.url("127.0.0.1")));
            if !statements.is_empty() {
                server = server.prepare(bootstrap(&[format!("USE {quoted}")], statements));
            }
        }
        let server = server.ready_on_output("ready for connections");
        let nodes = match self.standby {
            Some(replication) => self.declare_pair(sim, server.args(REPLICATION), replication),
            None => vec![Node::declare(sim, &self.name, ENDPOINT, server)],
        };
        crate::dump::declare(sim, (nodes[0].process(), nodes[0].address()), |at, scope| {
            crate::dump::mariadb(at, scope, ["root", ""])
        });
        Servers::new(nodes)
    }

    /// Adds the primary and the standby. Both begin with the prepared disk, and with an empty binary log.
    #[track_caller]
    fn declare_pair(&self, sim: &mut Sim, server: Command, replication: Replication) -> Vec<Node> {
        let is_synchronous = replication == Replication::Synchronous;
        let primary = server.clone().arg("--server-id=1").args(SYNCHRONOUS.into_iter().filter(|_| is_synchronous));
        let follow = failover::follow(&self.name);
        let start = format!("BEGIN NOT ATOMIC IF LOAD_FILE('{MARIADB_ROLE}') IS NULL THEN {follow}; END IF; END;\n");
        let standby = server
            .args(["--server-id=2", "--rpl-semi-sync-slave-enabled", "--init-file=/data/standby.sql"])
            .file_with("/data/standby.sql", start)
            .ready_on_output("replication starts at GTID position");
        let primary = Node::declare(sim, &self.name, ENDPOINT, primary);
        let standby = Node::declare(sim, &format!("{}-standby", self.name), ENDPOINT, standby);
        sim.declare_standby(primary.process(), failover::mariadb([&primary, &standby], is_synchronous));
        vec![primary, standby]
    }

    /// Returns the last command of [`migrate`](Self::migrate), as another machine runs it against the running server.
    #[doc(hidden)]
    #[track_caller]
    pub fn remote_migration(&self) -> Option<Command> {
        let (migration, _) = self.preparation.later.last()?;
        Some(migration.step(command("/bin/sh"), "", "", &self.url(&self.name)))
    }

    fn url(&self, host: &str) -> String {
        format!("mysql://root@{host}:3306/{}", url_part(self.database.as_deref().unwrap_or("test")))
    }
}
