//! [`Login`]: the way into a ready server, for the requests `sql` and `redis` and for the variables of a test.

use std::time::Duration;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use tumult_servers::clients::{Error, PostgresClient, RedisClient};

use super::server_url::ClientParts;
use super::servers::ServerKind;

/// The characters that a part of a URL must escape.
const RESERVED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'-').remove(b'_').remove(b'.');

#[derive(Debug, PartialEq)]
pub(crate) struct Login {
    pub(crate) kind: ServerKind,
    pub(super) host: String,
    /// Empty for a server without users, like the database.
    pub(super) user: String,
    pub(super) password: Option<String>,
    pub(crate) database: String,
}

impl Login {
    pub(crate) fn address(&self) -> String {
        format!("{}:{}", self.host, self.kind.port())
    }

    pub(crate) fn postgres(&self, database: &str, timeout: Duration) -> Result<PostgresClient, Error> {
        let user = if self.password.is_some() { "tumult_check" } else { &self.user };
        let session = [("user", user), ("role", &self.user), ("database", database)];
        PostgresClient::connect_with(&self.address(), &session, timeout)
    }

    pub(crate) fn redis(&self, timeout: Duration) -> Result<RedisClient, Error> {
        let mut client = RedisClient::connect(&self.address(), timeout)?;
        self.password.iter().try_for_each(|password| client.call(["AUTH", password]).map(drop))?;
        Ok(client)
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
