//! [`Login`]: the way into a server, for the requests `sql` and `redis` and for the variables of a test.

use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tumult_servers::Database;
use tumult_servers::clients::{Error, MysqlClient, PostgresClient, RedisClient};

use super::server_url::ClientParts;
use super::servers::ServerKind;

/// The characters that a part of a URL must escape.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

#[derive(Clone, Debug, PartialEq)]
pub(crate) struct Login {
    pub(crate) kind: ServerKind,
    pub(super) host: String,
    pub(super) port: u16,
    /// Whether the server is a preset, which lets tumult in without a password.
    pub(super) is_preset: bool,
    /// Empty for a server without users, like the database.
    pub(super) user: String,
    pub(super) password: Option<String>,
    pub(crate) database: String,
}

impl Login {
    pub(crate) fn address(&self) -> String {
        format!("{}:{}", self.host, self.port)
    }

    pub(crate) fn postgres(&self, database: &str, timeout: Duration) -> Result<PostgresClient, Error> {
        let user = if self.is_preset && self.password.is_some() { "tumult_check" } else { &self.user };
        let password = self.password.as_deref().unwrap_or_default();
        let session = [("user", user), ("password", password), ("role", &self.user), ("database", database)];
        PostgresClient::connect_with(&self.address(), &session, timeout)
    }

    pub(crate) fn mariadb(&self, timeout: Duration) -> Result<MysqlClient, Error> {
        let password = self.password.as_deref().unwrap_or_default();
        let (user, password) = if self.is_preset { ("root", "") } else { (&*self.user, password) };
        MysqlClient::connect_as(&self.address(), user, password, timeout)
    }

    pub(crate) fn redis(&self, timeout: Duration) -> Result<RedisClient, Error> {
        let mut client = RedisClient::connect(&self.address(), timeout)?;
        let user = Some(&*self.user).filter(|user| !self.is_preset && !user.is_empty());
        for password in self.password.iter().map(String::as_str) {
            client.call(["AUTH"].into_iter().chain(user).chain([password]))?;
        }
        Ok(client)
    }

    /// Returns whether the server refuses the default login of the built-in workloads.
    pub(super) fn is_needed_by_workloads(&self) -> bool {
        match self.kind {
            ServerKind::Redis => self.password.is_some(),
            ServerKind::Postgres if self.is_preset => self.password.is_some() && self.user == "postgres",
            _ => !self.is_preset,
        }
    }

    /// Describes a server that is no preset for the searches.
    pub(super) fn database(&self) -> Database {
        let database = match self.kind {
            ServerKind::Postgres => Database::postgres(self.address(), &self.database),
            ServerKind::Mariadb => Database::mariadb(self.address()),
            _ => Database::redis(self.address()),
        };
        self.password.iter().fold(database.user(&self.user), Database::password)
    }

    /// Returns the usual variables that lead to the server at this `port` of the loopback.
    pub(super) fn variables(&self, port: u16, for_clients: &ClientParts) -> Vec<(&'static str, String)> {
        let Self { user, password, database, .. } = self;
        let part = |before: &str, text: &str| {
            if text.is_empty() { String::new() } else { format!("{before}{}", utf8_percent_encode(text, RESERVED)) }
        };
        let credentials = part("", user) + &part(":", password.as_deref().unwrap_or_default());
        let at = if credentials.is_empty() { "" } else { "@" };
        let host = if for_clients.has_numeric_host { "127.0.0.1" } else { "localhost" };
        let mark = if for_clients.parameters.is_empty() { "" } else { "?" };
        let rest = part("/", database) + mark + &for_clients.parameters.join("&");
        let url = |usual: &str| {
            format!("{}://{credentials}{at}{host}:{port}{rest}", for_clients.scheme.as_deref().unwrap_or(usual))
        };
        match self.kind {
            ServerKind::Postgres => {
                let place = [("DATABASE_URL", url("postgres")), ("PGHOST", host.into()), ("PGPORT", port.to_string())];
                let names = [("PGUSER", user.clone()), ("PGDATABASE", database.clone())];
                let password = password.clone().map(|it| ("PGPASSWORD", it));
                place.into_iter().chain(names).chain(password).chain(for_clients.variables.clone()).collect()
            }
            ServerKind::Mariadb => vec![("DATABASE_URL", url("mysql")), ("MYSQL_URL", url("mysql"))],
            ServerKind::Redis => vec![("REDIS_URL", url("redis"))],
            ServerKind::Etcd => vec![("ETCD_ENDPOINTS", url("http")), ("ETCDCTL_ENDPOINTS", url("http"))],
            ServerKind::Nats => vec![("NATS_URL", url("nats"))],
            ServerKind::S3 => super::s3::variables(port),
        }
    }
}
