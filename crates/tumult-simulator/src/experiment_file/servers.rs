//! The table `servers`: ready servers by name.

use std::collections::BTreeMap;
use std::fmt;
use std::num::{NonZeroU8, NonZeroU16};
use std::path::PathBuf;
use std::sync::OnceLock;

use serde::Deserialize;
use tumult_base::judge::Obligation;
use tumult_scenario::sim::SimInternals as _;
use tumult_servers::workloads::Protocol;
use tumult_servers::{Etcd, MariaDb, Nats, Postgres, Redis, Replication, Servers};
use tumult_sim::Sim;
use tumult_sim::process::Command;

use super::check::require;
use super::login::Login;
use super::problem::Problem;
use super::s3;
use super::values::Words;

/// The number of databases that Redis has by default.
const REDIS_DATABASES: u32 = 16;

/// A server preset: a single server or a cluster.
#[derive(Debug, Deserialize, PartialEq)]
#[serde(deny_unknown_fields, expecting = "a table with `name` and `kind`")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(super) struct Server {
    /// The host name, which is also the name prefix for additional machines.
    pub(super) name: String,
    pub(super) kind: ServerKind,
    /// The executable. Default: the installed one.
    pub(super) executable: Option<String>,
    /// Server options, named as in the server's manual.
    #[serde(default)]
    pub(super) options: BTreeMap<String, Value>,
    /// The options that prevent the failure of a failure mode.
    #[serde(default)]
    pub(super) guard: BTreeMap<String, Value>,
    /// etcd and NATS: the number of members. Multiple members are named `NAME-1`, `NAME-2` and so on.
    nodes: Option<NonZeroU8>,
    /// Postgres and Mariadb: adds the machine `NAME-standby`.
    standby: Option<Standby>,
    /// Postgres and Mariadb: SQL that prepares the database.
    sql: Option<String>,
    /// Postgres: an SQL file or a directory of migrations, which runs before `sql`.
    pub(super) migrations: Option<String>,
    /// Postgres and Mariadb: the project's own migration command, which runs once, after `migrations` and before `sql`.
    /// `DATABASE_URL`, and `{url}` in an argument, lead to the database.
    pub(super) migrate: Option<Words>,
    /// The real directory in which that command runs.
    #[serde(skip)]
    pub(super) project: PathBuf,
    /// The variables that give it the scheme and the parameters of a `--server` URL.
    #[serde(skip)]
    pub(super) migrate_env: Vec<(&'static str, String)>,
    /// The same server in the working tree, if this one is that of `deploy.from`, and a deploy migrates it.
    #[serde(skip)]
    pub(super) new_release: Option<Box<Self>>,
    /// The names and the scripts of the `migrations` that this deploy runs.
    #[serde(skip)]
    pub(super) pending: Vec<(String, Vec<u8>)>,
    /// Postgres: an installed locale such as `C.UTF-8`, or an ICU collation such as `en-US-x-icu`. Default: `C`.
    locale: Option<String>,
    /// Postgres, Mariadb and Redis: the application's user. Default: `postgres`, `root` or `default`.
    user: Option<String>,
    /// Postgres, Mariadb and Redis: the password. Mariadb accepts any.
    password: Option<String>,
    /// Postgres and Mariadb: the application's database. Default: `postgres` or `test`. Redis: its number, in quotes.
    database: Option<String>,
    /// A port on `localhost` through which every machine can also reach the server.
    pub(super) port: Option<NonZeroU16>,
    /// Redis: the number of replicas, named `NAME-replica-1` and so on.
    replicas: Option<u8>,
    /// Redis: the number of sentinels, named `NAME-sentinel-1` and so on.
    sentinels: Option<u8>,
    /// Redis: sentinel options, such as `down-after-milliseconds`.
    #[serde(default)]
    sentinel_options: BTreeMap<String, Value>,
    /// Redis: whether `redis-check-aof --fix` runs before each start.
    repair_at_start: Option<bool>,
    /// S3: the buckets that exist at the start.
    #[serde(default)]
    buckets: Vec<String>,
    #[serde(skip)]
    machine_names: OnceLock<Vec<String>>,
}

/// The server to run. NATS has streams enabled.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
pub(crate) enum ServerKind {
    Postgres,
    Mariadb,
    Redis,
    Etcd,
    Nats,
    S3,
}

impl ServerKind {
    /// Returns the user that a new server has; empty for a server without users.
    pub(super) const fn default_user(self) -> &'static str {
        match self {
            Self::Postgres => "postgres",
            Self::Mariadb => "root",
            Self::Redis | Self::Etcd | Self::Nats | Self::S3 => "",
        }
    }

    pub(super) const ALL: [Self; 6] = [Self::Postgres, Self::Mariadb, Self::Redis, Self::Etcd, Self::Nats, Self::S3];

    /// Returns its usual port.
    pub(super) const fn port(self) -> u16 {
        match self {
            Self::Postgres => 5432,
            Self::Mariadb => 3306,
            Self::Redis => 6379,
            Self::Etcd => 2379,
            Self::Nats => 4222,
            Self::S3 => 9000,
        }
    }

    pub(super) fn name(self) -> String {
        format!("{self:?}").to_lowercase()
    }
}

/// Whether a commit waits for the standby.
#[derive(Clone, Copy, Debug, Deserialize, PartialEq, Eq)]
#[serde(rename_all = "snake_case")]
#[cfg_attr(test, derive(schemars::JsonSchema))]
enum Standby {
    Synchronous,
    Asynchronous,
}

/// The value of an option.
#[derive(Clone, Debug, Deserialize, PartialEq)]
#[serde(untagged, expecting = "expected a string or an integer; write words such as \"yes\" and \"true\" in quotes")]
#[cfg_attr(test, derive(schemars::JsonSchema), schemars(inline))]
pub(super) enum Value {
    Text(String),
    Integer(i64),
}

impl fmt::Display for Value {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Text(text) => text.fmt(f),
            Self::Integer(number) => number.fmt(f),
        }
    }
}

impl Server {
    /// Returns the names of its machines.
    pub(super) fn machine_names(&self) -> &[String] {
        let name = &self.name;
        let numbered =
            |role: &'static str, count: Option<u8>| (1..=count.unwrap_or(0)).map(move |n| format!("{name}{role}-{n}"));
        self.machine_names.get_or_init(|| match self.nodes.map(u8::from) {
            Some(nodes @ 2..) => numbered("", Some(nodes)).collect(),
            _ => ([name.clone()].into_iter().chain(self.standby.map(|_| format!("{name}-standby"))))
                .chain(numbered("-replica", self.replicas).chain(numbered("-sentinel", self.sentinels)))
                .collect(),
        })
    }

    /// Returns the way into its first machine.
    pub(super) fn login(&self) -> Login {
        let database: &str = match self.kind {
            ServerKind::Postgres => "postgres",
            ServerKind::Mariadb => "test",
            _ => "",
        };
        Login {
            kind: self.kind,
            host: self.machine_names()[0].clone(),
            port: self.kind.port(),
            is_preset: true,
            user: self.user.as_deref().unwrap_or(self.kind.default_user()).into(),
            password: self.password.clone(),
            database: self.database.as_deref().unwrap_or(database).into(),
        }
    }

    /// Returns the names of the rules that faults can enable.
    pub(super) fn rules(&self) -> Vec<String> {
        if self.kind == ServerKind::S3 { s3::rules(&self.name) } else { vec![] }
    }

    /// Returns the protocol of its ready workloads, if it has any.
    pub(super) const fn protocol(&self) -> Option<Protocol> {
        Some(match self.kind {
            ServerKind::Postgres => Protocol::Postgres,
            ServerKind::Mariadb => Protocol::Mysql,
            ServerKind::Redis => Protocol::Redis,
            ServerKind::Etcd => Protocol::Etcd,
            ServerKind::Nats => Protocol::Nats,
            ServerKind::S3 => return None,
        })
    }

    /// Refuses the keys of other kinds.
    pub(super) fn check(&self, key: &str) -> Result<(), Problem> {
        use ServerKind::{Etcd, Mariadb, Nats, Postgres, Redis, S3};
        require(self.kind != S3 || cfg!(feature = "s3"), format!("{key}.kind"), s3::MISSING)?;
        let is_configured = self.executable.is_some() || !self.options.is_empty() || !self.guard.is_empty();
        let reason = "S3 is built in; remove `executable`, `options` and `guard`";
        require(self.kind != S3 || !is_configured, key, reason)?;
        for (name, is_set, kinds) in [
            ("nodes", self.nodes.is_some(), &[Etcd, Nats][..]),
            ("buckets", !self.buckets.is_empty(), &[S3]),
            ("standby", self.standby.is_some(), &[Postgres, Mariadb]),
            ("sql", self.sql.is_some(), &[Postgres, Mariadb]),
            ("migrations", self.migrations.is_some(), &[Postgres]),
            ("migrate", self.migrate.is_some(), &[Postgres, Mariadb]),
            ("locale", self.locale.is_some(), &[Postgres]),
            ("user", self.user.is_some(), &[Postgres, Mariadb, Redis]),
            ("password", self.password.is_some(), &[Postgres, Mariadb, Redis]),
            ("database", self.database.is_some(), &[Postgres, Mariadb, Redis]),
            ("replicas", self.replicas.is_some(), &[Redis]),
            ("sentinels", self.sentinels.is_some(), &[Redis]),
            ("sentinel_options", !self.sentinel_options.is_empty(), &[Redis]),
            ("repair_at_start", self.repair_at_start.is_some(), &[Redis]),
        ] {
            let names: Vec<_> = kinds.iter().map(|kind| format!("`{}`", kind.name())).collect();
            let reason = format!("this key applies only to {}; remove it", names.join(" and "));
            require(!is_set || kinds.contains(&self.kind), format!("{key}.{name}"), reason)?;
        }
        let has_valid_database = self.kind != Redis || self.database.iter().all(|it| it.parse::<u16>().is_ok());
        require(
            has_valid_database,
            format!("{key}.database"),
            "Redis databases are numbered; write a number such as \"2\"",
        )?;
        let is_usable = |user: &String| user == "default" || self.password.is_some();
        let reason = "a Redis user needs a password; add `password`";
        require(self.kind != Redis || self.user.iter().all(is_usable), format!("{key}.user"), reason)?;
        let is_alone = self.replicas.or(self.sentinels).is_none();
        require(
            self.password.is_none() || is_alone,
            format!("{key}.password"),
            "a password is not supported with replicas or sentinels; remove it",
        )?;
        let reason = "there are no sentinels; add `sentinels`";
        require(self.sentinel_options.is_empty() || self.sentinels > Some(0), format!("{key}.sentinel_options"), reason)
    }

    /// Gives Redis the password, the user and the database.
    fn with_login(&self, mut redis: Redis) -> Redis {
        if let Some(password) = self.password.as_ref().map(|it| it.as_bytes().escape_ascii()) {
            redis = redis.option("requirepass", format!("\"{password}\""));
            if let Some(user) = self.user.as_ref().filter(|user| *user != "default") {
                let user = user.as_bytes().escape_ascii();
                redis = redis.option("user", format!("\"{user}\" on \">{password}\" ~* &* +@all"));
            }
        }
        match self.database.as_ref().and_then(|it| it.parse::<u32>().ok()) {
            Some(number @ REDIS_DATABASES..) => redis.option("databases", number + 1),
            _ => redis,
        }
    }

    /// Adds the machines to a simulation, and returns them if they have ready workloads.
    ///
    /// # Panics
    /// Panics with a message for the user if the server is not installed, or refuses an option.
    pub(super) fn declare(&self, sim: &mut Sim) -> Option<Servers> {
        macro_rules! declare {
            ($server:expr) => {{
                let server = self.executable.iter().fold($server, |server, path| server.executable(path));
                Some(self.options.iter().fold(server, |server, (name, value)| server.option(name, value)).declare(sim))
            }};
        }
        let (name, nodes) = (&self.name, self.nodes.map_or(1, |nodes| usize::from(nodes.get())));
        match self.kind {
            ServerKind::Postgres => {
                let server = self.postgres();
                for why in server.migration_warnings() {
                    sim.inner().with_ledger(|ledger| ledger.miss(Obligation::Command, &why, &|| why.clone()));
                }
                declare!(self.sql.iter().fold(server, Postgres::sql))
            }
            ServerKind::Redis => {
                let [replicas, sentinels] = [self.replicas, self.sentinels].map(|count| count.unwrap_or(0).into());
                let server = Redis::new(name).replicas(replicas).sentinels(sentinels);
                let server = if self.repair_at_start == Some(true) { server.repair_at_start() } else { server };
                let server = self.with_login(server);
                let options = self.sentinel_options.iter();
                declare!(options.fold(server, |server, (name, value)| server.sentinel_option(name, value)))
            }
            ServerKind::Mariadb => declare!(self.sql.iter().fold(self.mariadb(), MariaDb::sql)),
            ServerKind::Etcd => declare!(Etcd::new(name).nodes(nodes)),
            ServerKind::Nats => declare!(Nats::new(name).nodes(nodes).jetstream()),
            ServerKind::S3 => {
                s3::declare(sim, name, &self.buckets);
                None
            }
        }
    }

    /// Returns the command with which a deploy brings the running server to this release.
    pub(super) fn remote_migration(&self) -> Option<Command> {
        match self.kind {
            ServerKind::Postgres => {
                let server = self.executable.iter().fold(self.postgres(), Postgres::executable);
                Some(server.remote_migration(&self.pending))
            }
            _ => self.mariadb().remote_migration(),
        }
    }

    fn replication(&self) -> Option<Replication> {
        self.standby.map(|standby| match standby {
            Standby::Synchronous => Replication::Synchronous,
            Standby::Asynchronous => Replication::Asynchronous,
        })
    }

    fn postgres(&self) -> Postgres {
        let server = self.replication().into_iter().fold(Postgres::new(&self.name), Postgres::standby);
        let server = self.user.iter().fold(server, Postgres::user);
        let server = self.password.iter().fold(server, Postgres::password);
        let server = self.database.iter().fold(server, Postgres::database);
        let server = self.migrations.iter().fold(server, Postgres::migrations);
        let server = self.migrate.iter().fold(server, |server, words| server.migrate(&self.project, &words.0));
        let server = self.migrate_env.iter().fold(server, |server, (name, value)| server.migrate_env(*name, value));
        self.locale.iter().fold(server, Postgres::locale)
    }

    fn mariadb(&self) -> MariaDb {
        let server = self.replication().into_iter().fold(MariaDb::new(&self.name), MariaDb::standby);
        let server = self.database.iter().fold(server, MariaDb::database);
        let server = self.migrate.iter().fold(server, |server, words| server.migrate(&self.project, &words.0));
        self.migrate_env.iter().fold(server, |server, (name, value)| server.migrate_env(*name, value))
    }
}
