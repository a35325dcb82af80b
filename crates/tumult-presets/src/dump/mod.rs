//! Reads all committed data of a server, for the searches that compare it.

mod tables;

use std::time::Duration;

use percent_encoding::percent_decode_str;
use tumult_scenario::data::{Data, Row, Scope};
use tumult_scenario::sim::{Process, Sim};

use crate::clients::{Error, MysqlClient, PostgresClient, RedisClient};
use tables::{Catalogue, Tables};

/// The limit for each wait, in virtual time.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The number of rows up to which searches compare a table or a key. A larger one would make each check take seconds.
pub const ROWS_MAX: usize = 50_000;

const POSTGRES: Catalogue = Catalogue {
    columns: include_str!("postgres.sql"),
    keys: include_str!("postgres_keys.sql"),
    schema: include_str!("postgres_schema.sql"),
};
const MARIADB: Catalogue = Catalogue {
    columns: include_str!("mariadb.sql"),
    keys: include_str!("mariadb_keys.sql"),
    schema: include_str!("mariadb_schema.sql"),
};

/// Lets searches call `read` with the address of a server.
pub(crate) fn declare(
    sim: &mut Sim,
    (server, address): (Process, String),
    read: impl Fn(&str, Scope) -> Result<Data, Error> + Send + Sync + 'static,
) {
    let describe = |error| format!("reading the data failed: {error}");
    sim.data_of(server, move |scope| read(&address, scope).map_err(describe));
}

/// Reads all databases as a `user`, beginning with `first`.
pub(crate) fn postgres(address: &str, scope: Scope, [user, password, first]: [&str; 3]) -> Result<Data, Error> {
    let mut tables = Tables::default();
    let mut read = |database: &str| {
        // A policy that hides rows from this user must be an error.
        let session = [("user", user), ("password", password), ("database", database), ("row_security", "off")];
        let mut client = PostgresClient::connect_with(address, &session, TIMEOUT)?;
        tables.read(scope, &POSTGRES, |sql| client.query(sql)).map(|()| client)
    };
    let others =
        "SELECT datname FROM pg_database WHERE datallowconn AND datname NOT IN ('template1', current_database())";
    for database in read(first)?.query(others)?.concat() {
        read(&database)?;
    }
    Ok(tables.into_data())
}

pub(crate) fn mariadb(address: &str, scope: Scope, [user, password]: [&str; 2]) -> Result<Data, Error> {
    let (mut tables, mut client) = (Tables::default(), MysqlClient::connect_as(address, user, password, TIMEOUT)?);
    tables.read(scope, &MARIADB, |sql| client.query(sql))?;
    Ok(tables.into_data())
}

/// The name, the type and the rows of a key, its database, and 1 if it expires.
type Key = (String, String, Vec<Vec<String>>, u32, u8);

/// Reads all keys.
pub(crate) fn redis(address: &str, scope: Scope, password: Option<&str>) -> Result<Data, Error> {
    let (mut data, mut client) = (Data::default(), RedisClient::log_in(address, password, TIMEOUT)?);
    data.may_be_cache = true;
    let reply = client.call(["EVAL", include_str!("redis.lua"), "0"])?;
    let keys: Vec<Key> = serde_json::from_value(reply).map_err(|error| Error::Unexpected(error.to_string()))?;
    let text_of = |escaped: &String| Row::text_of(&percent_decode_str(escaped).collect::<Vec<u8>>());
    for (key, kind, rows, database, expires) in keys.iter().filter(|key| key.1 != "head" || scope == Scope::WithOrder) {
        let (key, is_item) = (text_of(key), ["list", "stream"].contains(&kind.as_str()));
        let properties =
            [(*database > 0).then(|| format!("in-database={database}")), (*expires == 1).then(|| "expires=yes".into())];
        let row = |values: &Vec<String>| {
            let columns = values.iter().map(text_of).chain(properties.iter().flatten().cloned());
            Row { is_item, ..Row::new(&key, columns) }
        };
        if rows.len() > ROWS_MAX {
            data.add_too_large(&key, rows.len());
        } else {
            data.rows.extend(rows.iter().map(row));
        }
        data.expiring.extend((*expires == 1).then_some(key));
    }
    Ok(data)
}
