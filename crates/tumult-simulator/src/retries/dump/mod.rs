//! Reads all committed data of a server. It runs as a program in the simulation.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_servers::clients::{Error, MysqlClient};

use crate::experiment_file::login::Login;
use crate::experiment_file::servers::ServerKind;

/// The limit for each wait, in virtual time.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
/// A larger table or key would make each check take seconds.
const ROWS_MAX: usize = 50_000;

/// A row of a table, or an element of a key.
#[derive(Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Row {
    /// The name of the table or the key.
    pub(super) collection: String,
    pub(super) values: Vec<String>,
    /// Whether it can be an item of a queue: it belongs to a table, a list or a stream.
    pub(super) is_item: bool,
}

pub(super) const fn is_supported(login: &Login) -> bool {
    matches!(login.kind, ServerKind::Postgres | ServerKind::Mariadb | ServerKind::Redis)
}

/// Returns the rows in all databases of a [supported](is_supported) server.
pub(super) fn of(login: &Login) -> Result<Vec<Row>, Error> {
    match login.kind {
        ServerKind::Postgres => of_postgres(login),
        ServerKind::Mariadb => {
            let mut client = MysqlClient::connect(&login.address(), TIMEOUT)?;
            of_tables(include_str!("mariadb.sql"), |sql| client.query(sql))
        }
        _ => of_redis(login),
    }
}

fn of_postgres(login: &Login) -> Result<Vec<Row>, Error> {
    let mut client = login.postgres(&login.database, TIMEOUT)?;
    let mut all = of_tables(include_str!("postgres.sql"), |sql| client.query(sql))?;
    let others =
        "SELECT datname FROM pg_database WHERE datallowconn AND datname NOT IN ('template1', current_database())";
    for database in client.query(others)?.concat() {
        let mut client = login.postgres(&database, TIMEOUT)?;
        all.extend(of_tables(include_str!("postgres.sql"), |sql| client.query(sql))?);
    }
    Ok(all)
}

/// Reads the columns that a `catalogue` query lists, each as its quoted table, the table's name and an expression.
fn of_tables(
    catalogue: &str,
    mut query: impl FnMut(&str) -> Result<Vec<Vec<String>>, Error>,
) -> Result<Vec<Row>, Error> {
    let mut all = vec![];
    for columns in query(catalogue)?.chunk_by(|one, next| one[0] == next[0]) {
        let (table, name) = (&columns[0][0], &columns[0][1]);
        let expressions: Vec<&str> = columns.iter().map(|column| &*column[2]).collect();
        let rows = query(&format!("SELECT {} FROM {table} LIMIT {}", expressions.join(", "), ROWS_MAX + 1))?;
        all.extend(collection(name, rows, true)?);
    }
    Ok(all)
}

fn of_redis(login: &Login) -> Result<Vec<Row>, Error> {
    let reply = login.redis(TIMEOUT)?.call(["EVAL", include_str!("redis.lua"), "0"])?;
    let keys: Vec<(String, String, Vec<Vec<String>>)> =
        serde_json::from_value(reply).map_err(|error| Error::Unexpected(error.to_string()))?;
    let mut all = vec![];
    for (key, kind, rows) in keys {
        all.extend(collection(&key, rows, ["list", "stream"].contains(&&*kind))?);
    }
    Ok(all)
}

fn collection(name: &str, rows: Vec<Vec<String>>, is_item: bool) -> Result<Vec<Row>, Error> {
    if rows.len() > ROWS_MAX {
        return Err(Error::Unexpected(format!("`{name}` has more than {ROWS_MAX} rows")));
    }
    Ok(rows.into_iter().map(|values| Row { collection: name.into(), values, is_item }).collect())
}
