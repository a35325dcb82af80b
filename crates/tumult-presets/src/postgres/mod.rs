//! `PostgreSQL`, alone or with a standby.

mod login;
mod migrations;

use std::ffi::OsStr;
use std::fmt::Display;
use std::path::{Path, PathBuf};

use tumult_scenario::process::{Command, command};
use tumult_scenario::sim::{Sim, SimInternals as _};

use self::login::{Login, quoted};
use self::migrations::Migration;
use crate::installation::Package;
use crate::options::Options;
use crate::preparation::{Preparation, shell_word};
use crate::servers::{Endpoint, Node, Servers};

const PACKAGE: Package = Package {
    program: "postgres",
    folders: || versioned_folders(Path::new("/usr")),
    install: "`apt install postgresql`, `dnf install postgresql-server` or `conda install -c conda-forge postgresql`",
};
const ENDPOINT: Endpoint =
    Endpoint { product: crate::Product::Postgres, prefix: "postgres://postgres@", port: 5432, path: "/postgres" };
/// For `*`, glibc would ask netlink how to sort the two addresses, and each report would name this refused call.
///
/// At each start, the server opens and closes as many descriptors as a process may use: by default 1,000.
const SETTINGS: &str =
    "listen_addresses = '0.0.0.0, ::'\nunix_socket_directories = '/tmp'\nmax_files_per_process = 100\n";
const ACCESS: &str = "local all all trust\nhost all all all trust\nhost replication all all trust\n";
const RESERVED: &[&str] = &[
    "port",
    "listen_addresses",
    "unix_socket_directories",
    "data_directory",
    "primary_conninfo",
    "synchronous_standby_names",
    "log_destination",
    "logging_collector",
    "lc_messages",
];
const REPEATABLE: &[&str] = &["include", "include_dir", "include_if_exists"];

/// `PostgreSQL` 11 or later; with a standby, 13 or later. It is ready when it accepts connections, and when its standby
/// receives the log.
///
/// `initdb` and the migrations run once, in a simulation of their own. Their result is cached until an input changes.
///
/// ```no_run
/// # let mut sim = tumult_sim::Sim::new(1);
/// let db = tumult_sim::servers::Postgres::new("db").sql("CREATE TABLE orders (id bigint PRIMARY KEY)").declare(&mut sim);
/// assert_eq!(db.url(), "postgres://postgres@db:5432/postgres");
/// ```
#[derive(Clone, Debug)]
#[must_use = "call `declare` to add the server to a simulation"]
pub struct Postgres {
    name: String,
    standby: Option<Replication>,
    executable: Option<PathBuf>,
    options: Options,
    locale: Option<String>,
    preparation: Preparation<Migration>,
    login: Login,
}

/// The replication mode of a standby of [`Postgres`] or [`MariaDb`](crate::MariaDb).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Replication {
    /// A commit returns when the standby has it on its disk. Without the standby, commits wait.
    Synchronous,
    /// A commit does not wait for the standby, so a failover can lose it.
    Asynchronous,
}

impl Postgres {
    /// Creates a preset with the given host name. Its superuser and its database are called `postgres`.
    pub fn new(name: impl Into<String>) -> Self {
        let options = Options::with_repeatable(REPEATABLE);
        Self {
            name: name.into(),
            standby: None,
            executable: None,
            options,
            locale: None,
            preparation: Preparation::new(),
            login: Login::default(),
        }
    }

    /// Adds a standby, which is called `NAME-standby` and serves read-only queries. It becomes a primary in a
    /// [failover](tumult_scenario::fault::Fault::failover), or when a client sends it `SELECT pg_promote()`.
    pub fn standby(self, replication: Replication) -> Self {
        Self { standby: Some(replication), ..self }
    }

    /// Sets the executable to use instead of the `postgres` in `PATH` or the latest in `/usr/lib/postgresql` and
    /// `/usr/pgsql-*`. Its directory must also contain `initdb`, `pg_ctl` and `psql`.
    pub fn executable(self, path: impl Into<PathBuf>) -> Self {
        Self { executable: Some(path.into()), ..self }
    }

    /// Sets a `postgresql.conf` option for the migrations, the primary and the standby. The value needs no quotes.
    ///
    /// # Panics
    /// Panics if the option is malformed, or sets the addresses, data directory, replication or log destination.
    #[track_caller]
    pub fn option(mut self, name: &str, value: impl Display) -> Self {
        self.options.set(name, value, RESERVED);
        self
    }

    /// Sets the locale of all databases, which decides the order and the case of text. Default: `C`, which knows the case
    /// only of ASCII letters.
    ///
    /// The name is one that `locale -a` lists, such as `C.UTF-8`. `PostgreSQL` 15 and later also accept an ICU collation
    /// such as `en-US-x-icu`, which needs no installed locale.
    pub fn locale(self, name: impl Into<String>) -> Self {
        Self { locale: Some(name.into()), ..self }
    }

    /// Adds a superuser with this name, which runs the migrations. [`Servers::url`] still uses `postgres`.
    pub fn user(mut self, name: impl Into<String>) -> Self {
        self.login.user = name.into();
        self
    }

    /// Makes the server require this password from the user. This also adds the superuser `tumult_check`, which needs
    /// no password.
    pub fn password(mut self, password: impl Into<String>) -> Self {
        self.login.password = Some(password.into());
        self
    }

    /// Adds a database with this name, in which the migrations run. [`Servers::url`] still uses `postgres`.
    pub fn database(mut self, name: impl Into<String>) -> Self {
        self.login.database = name.into();
        self
    }

    /// Runs SQL while the disk is being prepared, after any migrations and SQL added earlier.
    pub fn sql(mut self, statements: impl Into<String>) -> Self {
        self.preparation.add_sql(Migration::Text(statements.into()));
        self
    }

    /// Runs a real SQL file, or all migrations in a real directory, while the disk is being prepared.
    ///
    /// The directory can have the plain SQL layout of sqlx, Diesel, refinery, Flyway, Prisma, goose or another tool in
    /// `docs/reference/migrations.md`. The migrations are not recorded in that tool's history table. For that, and for
    /// migrations that are code, use [`migrate`](Self::migrate).
    pub fn migrations(mut self, path: impl Into<PathBuf>) -> Self {
        self.preparation.add_sql(Migration::Path(path.into()));
        self
    }

    /// Describes the files of [`migrations`](Self::migrations) that their own tool may skip or rewrite, such as a
    /// `schema.sql` beside `1_a.sql`, or a Flyway migration with a placeholder. A test can assert that there are none.
    pub fn migration_warnings(&self) -> Vec<String> {
        let later = self.preparation.later.iter().flat_map(|(_, sql)| sql);
        self.preparation.first.iter().chain(later).flat_map(migrations::doubts).collect()
    }

    /// Checks that the files of [`migrations`](Self::migrations) can be read and run. [`declare`](Self::declare) panics
    /// otherwise.
    ///
    /// # Errors
    /// Returns a message with the file, the reason and the fix.
    pub fn check_migrations(&self) -> Result<(), String> {
        let later = self.preparation.later.iter().flat_map(|(_, sql)| sql);
        self.preparation.first.iter().chain(later).try_for_each(migrations::check)
    }

    /// Runs a project's own migration command while the disk is being prepared, after any SQL added earlier.
    ///
    /// The command runs on the server's simulated machine, in the real directory `project`, which it can only read.
    /// `DATABASE_URL`, libpq's variables, and `{url}` in an argument lead to the database. The command runs again only if
    /// a file that it has used changes.
    ///
    /// ```no_run
    /// # let mut sim = tumult_sim::Sim::new(1);
    /// tumult_sim::servers::Postgres::new("db").migrate(".", ["sqlx", "migrate", "run"]).declare(&mut sim);
    /// ```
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

    /// Adds the server and its standby to a simulation.
    ///
    /// # Panics
    /// Panics if `PostgreSQL` is not installed, if the name is taken or is not a valid host name, or if a migration is
    /// missing, is unsupported or fails.
    #[track_caller]
    pub fn declare(&self, sim: &mut Sim) -> Servers {
        let server = self.prepared_server();
        let mut primary = server.clone().ready_on_output("database system is ready to accept connections");
        if self.standby == Some(Replication::Synchronous) {
            primary = primary.arg("--synchronous_standby_names=standby");
        }
        let mut nodes = vec![Node::declare(sim, &self.name, ENDPOINT, primary)];
        let Login { user, password, database } = self.login.clone();
        let user = if password.is_some() { "tumult_check".into() } else { user };
        let superuser = user.clone();
        crate::dump::declare(sim, (nodes[0].process(), nodes[0].address()), move |at, scope| {
            crate::dump::postgres(at, scope, [&user, "", &database])
        });
        if let Some(replication) = self.standby {
            // The files of a server that was shut down are a valid base backup.
            let standby = server
                .file_with("/data/standby.signal", "")
                .arg(format!("--primary_conninfo=host={} user=postgres application_name=standby", self.name))
                .ready_on_output("ready to accept read")
                .ready_on_output("started streaming WAL from primary");
            nodes.push(Node::declare(sim, &format!("{}-standby", self.name), ENDPOINT, standby));
            let standby =
                crate::failover::postgres([&nodes[0], &nodes[1]], &superuser, replication == Replication::Synchronous);
            sim.declare_standby(nodes[0].process(), standby);
        }
        Servers::new(nodes)
    }

    /// Returns the names and the scripts of the migrations at `new` that `old` lacks.
    ///
    /// # Errors
    /// Returns a message for the user if a file is unreadable, or differs between the two.
    #[doc(hidden)]
    pub fn pending_migrations(old: &Path, new: &Path) -> Result<Vec<(String, Vec<u8>)>, String> {
        migrations::pending(old, new)
    }

    /// Returns the command with which another machine migrates the running server: it runs the `pending` scripts once, and then
    /// the last command of [`migrate`](Self::migrate).
    #[doc(hidden)]
    #[track_caller]
    pub fn remote_migration(&self, pending: &[(String, Vec<u8>)]) -> Command {
        let tools = self.real_executable().with_file_name("");
        let mut shell = command("/bin/sh").read_only(tools.join("..")).envs(self.login.variables(&self.name));
        let mut psql = format!("{} --no-psqlrc --quiet --set=ON_ERROR_STOP=1", shell_word(tools.join("psql")));
        for (name, script) in pending {
            let path = format!("/tmp/migrations/{name}");
            psql = format!("{psql} --file {}", shell_word(&path));
            shell = shell.file_with(path, script.clone());
        }
        let once = format!("if [ -d /tmp/migrations ] && [ ! -e /tmp/migrated ]; then {psql}; : >/tmp/migrated; fi");
        match self.preparation.later.last() {
            Some((migration, _)) => migration.step(shell, &once, "", &self.login.url(&self.name)),
            None => shell.args(["-ec", &once]),
        }
    }

    /// The tools and the shared files are beside the executable itself, and not beside a link to it.
    #[track_caller]
    fn real_executable(&self) -> PathBuf {
        let found = PACKAGE.find(self.executable.as_deref());
        found.canonicalize().unwrap_or(found)
    }

    /// Returns the command of a server whose disk has the configuration and the results of the migrations.
    #[track_caller]
    fn prepared_server(&self) -> Command {
        let executable = self.real_executable();
        let tools = executable.with_file_name("");
        let run = |program: PathBuf| command(program).env("PGDATA", "/data");

        // Each run restores the whole log, so its segments are small.
        let initdb = run(PACKAGE.find(Some(&tools.join("initdb"))))
            .args(["--username=postgres", "--auth=trust", "--encoding=UTF8"])
            .args(self.locale_flags())
            .args(["--no-sync", "--wal-segsize=1"]);
        let mut server = self.configure(run(executable)).prepare(initdb);
        let shell = self.configure(run("/bin/sh".into()).read_only(tools.join("..")));
        // ICU accepts any name, so a typo would silently select its default order. Names with options (`-u-`) are not
        // in the catalogue.
        let icu = self.locale.iter().filter(|name| name.ends_with("-x-icu") && !name.contains("-u-"));
        let check = icu.map(|name| format!("SELECT '' COLLATE {}", quoted(name)));
        let own = check.chain(self.login.commands()).map(Migration::Text);
        let first: Vec<_> = own.chain(self.preparation.first.clone()).collect();
        if !first.is_empty() {
            server = server.prepare(migrations::step(shell.clone(), &tools, &first));
        }
        for (migration, sql) in &self.preparation.later {
            let pg_ctl = |action| format!("{} {action} --silent --wait", shell_word(tools.join("pg_ctl")));
            let client = shell.clone().envs(self.login.variables("localhost"));
            server =
                server.prepare(migration.step(client, &pg_ctl("start"), &pg_ctl("stop"), &self.login.url("localhost")));
            if !sql.is_empty() {
                let sql = [&[Migration::Text(self.login.connect())], &sql[..]].concat();
                server = server.prepare(migrations::step(shell.clone(), &tools, &sql));
            }
        }
        server
    }

    /// Returns the flags of `initdb` for the locale. Messages stay in English, because readiness depends on them.
    fn locale_flags(&self) -> Vec<String> {
        let Some(locale) = &self.locale else { return vec!["--locale=C".into()] };
        match locale.strip_suffix("-x-icu") {
            Some(tag) => vec!["--locale=C.UTF-8".into(), "--locale-provider=icu".into(), format!("--icu-locale={tag}")],
            None => vec![format!("--locale={locale}"), "--lc-messages=C".into()],
        }
    }

    /// Adds the configuration files. A later line overrides an earlier one.
    fn configure(&self, command: Command) -> Command {
        let quoted = |value: &str| value.replace('\\', r"\\").replace('\'', "''");
        let options = self.options.lines(|name, value| format!("{name} = '{}'", quoted(value)));
        // With the log that the primary keeps, a standby can catch up after an outage.
        let retention = if self.standby.is_some() { "wal_keep_size = '1GB'\n" } else { "" };
        command
            .file_with("/data/postgresql.auto.conf", format!("{SETTINGS}{retention}{options}"))
            .file_with("/data/pg_hba.conf", self.login.access_rule() + ACCESS)
    }
}

/// Returns the folders of the versions that packages for Debian and Red Hat have installed in `usr`, the latest first.
fn versioned_folders(usr: &Path) -> Vec<PathBuf> {
    let mut found = vec![];
    for (parent, prefix) in [(usr.join("lib/postgresql"), ""), (usr.to_owned(), "pgsql-")] {
        for entry in parent.read_dir().into_iter().flatten().flatten() {
            let version = entry.file_name().to_str().and_then(|name| name.strip_prefix(prefix)?.parse::<u32>().ok());
            found.extend(version.map(|version| (version, entry.path().join("bin"))));
        }
    }
    found.sort();
    found.into_iter().rev().map(|(_, folder)| folder).collect()
}

#[cfg(test)]
mod tests {
    #[test]
    #[expect(clippy::disallowed_methods, reason = "the test runs outside the simulation")]
    fn latest_version_of_either_distribution_comes_first() {
        let usr = std::env::temp_dir().join(format!("tumult-usr-{}", std::process::id()));
        let all = ["pgsql-17/bin", "lib/postgresql/15/bin", "pgsql-9/bin", "local/bin"].map(|it| usr.join(it));
        all.iter().try_for_each(std::fs::create_dir_all).unwrap();
        assert_eq!(super::versioned_folders(&usr), all[..3]);
        std::fs::remove_dir_all(usr).unwrap();
    }
}
