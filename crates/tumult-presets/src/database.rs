//! [`Database`]: a server that the test declares itself, and that searches treat like a preset.

use tumult_scenario::sim::{Process, Sim};

use crate::dump;

/// A `PostgreSQL`, `MariaDB` or Redis server that is no preset, such as one in a container image.
///
/// Searches then compare its data, and leave its startup alone.
///
/// ```no_run
/// use tumult_sim::servers::Database;
/// use tumult_sim::{Sim, process};
///
/// let mut sim = Sim::new(1);
/// let cache = sim.process("cache", process::command("redis-server").args(["--requirepass", "secret"]).ready_on_port(6379));
/// Database::redis("cache:6379").password("secret").declare(&mut sim, cache);
/// ```
#[derive(Clone, Debug)]
pub struct Database {
    kind: Kind,
    address: String,
    user: String,
    password: String,
}

#[derive(Clone, Debug)]
enum Kind {
    /// The name of a database to which the user can connect.
    Postgres(String),
    MariaDb,
    Redis,
}

impl Database {
    /// Describes `PostgreSQL` at `host:port`, with one of its databases. The default user is `postgres`.
    pub fn postgres(address: impl Into<String>, database: impl Into<String>) -> Self {
        Self::new(Kind::Postgres(database.into()), address.into(), "postgres")
    }

    /// Describes `MariaDB` at `host:port`. The default user is `root`.
    pub fn mariadb(address: impl Into<String>) -> Self {
        Self::new(Kind::MariaDb, address.into(), "root")
    }

    /// Describes Redis at `host:port`.
    pub fn redis(address: impl Into<String>) -> Self {
        Self::new(Kind::Redis, address.into(), "")
    }

    fn new(kind: Kind, address: String, user: &str) -> Self {
        Self { kind, address, user: user.into(), password: String::new() }
    }

    /// Sets the user as whom searches read the data.
    pub fn user(mut self, user: impl Into<String>) -> Self {
        self.user = user.into();
        self
    }

    /// Sets the password of that user. Default: none.
    pub fn password(mut self, password: impl Into<String>) -> Self {
        self.password = password.into();
        self
    }

    /// Tells a simulation that its `process` is this server.
    pub fn declare(self, sim: &mut Sim, process: Process) {
        let Self { kind, address, user, password } = self;
        let words = [&user, &password].into_iter().filter(|word| !word.is_empty() && !password.is_empty());
        let quoted: Vec<String> = words.map(|word| format!("\"{}\"", word.as_bytes().escape_ascii())).collect();
        let for_redis = (!quoted.is_empty()).then(|| quoted.join(" "));
        sim.spare_startup(process);
        dump::declare(sim, (process, address), move |at, scope| match &kind {
            Kind::Postgres(database) => dump::postgres(at, scope, [&user, &password, database]),
            Kind::MariaDb => dump::mariadb(at, scope, [&user, &password]),
            Kind::Redis => dump::redis(at, scope, for_redis.as_deref()),
        });
    }
}
