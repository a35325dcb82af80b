//! Reads all committed data of a server. It runs as a program in the simulation.

use std::time::Duration;

use serde::{Deserialize, Serialize};
use tumult_servers::clients::{Error, MysqlClient};

use crate::experiment_file::login::Login;
use crate::experiment_file::servers::ServerKind;

/// The limit for each wait, in virtual time.
pub(super) const TIMEOUT: Duration = Duration::from_secs(30);
/// A larger table or key would make each check take seconds.
pub(super) const ROWS_MAX: usize = 50_000;

#[derive(Debug, Default, Serialize, Deserialize)]
pub(super) struct Data {
    pub(super) rows: Vec<Row>,
    /// A table or key that is too large.
    pub(super) omitted: Option<String>,
}

/// A row of a table, or an element of a key.
#[derive(Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
pub(super) struct Row {
    /// The name of the table or the key.
    pub(super) collection: String,
    pub(super) values: Vec<String>,
    /// The columns that the server counts up, and those that refer to such a column.
    pub(super) serials: Vec<String>,
    pub(super) references: Vec<String>,
    /// Whether it can be an item of a queue: it belongs to a table, a list or a stream.
    pub(super) is_item: bool,
}

impl Row {
    /// Returns its columns, without the serial numbers.
    pub(super) fn data(&self) -> impl Iterator<Item = &String> {
        self.values.iter().chain(&self.references)
    }
}

pub(super) const fn is_supported(login: &Login) -> bool {
    matches!(login.kind, ServerKind::Postgres | ServerKind::Mariadb | ServerKind::Redis)
}

/// Returns the data in all databases of a [supported](is_supported) server.
pub(super) fn of(login: &Login) -> Result<Data, Error> {
    let mut data = Data::default();
    match login.kind {
        ServerKind::Postgres => data.read_postgres(login)?,
        ServerKind::Mariadb => {
            let mut client = MysqlClient::connect(&login.address(), TIMEOUT)?;
            data.read_tables(include_str!("mariadb.sql"), |sql| client.query(sql))?;
        }
        _ => data.read_redis(login)?,
    }
    Ok(data)
}

impl Data {
    fn read_postgres(&mut self, login: &Login) -> Result<(), Error> {
        let mut client = login.postgres(&login.database, TIMEOUT)?;
        self.read_tables(include_str!("postgres.sql"), |sql| client.query(sql))?;
        let others =
            "SELECT datname FROM pg_database WHERE datallowconn AND datname NOT IN ('template1', current_database())";
        for database in client.query(others)?.concat() {
            let mut client = login.postgres(&database, TIMEOUT)?;
            self.read_tables(include_str!("postgres.sql"), |sql| client.query(sql))?;
        }
        Ok(())
    }

    /// Reads the columns that a `catalogue` query lists, each as its quoted table, the table's name, an expression and a role.
    fn read_tables(
        &mut self,
        catalogue: &str,
        mut query: impl FnMut(&str) -> Result<Vec<Vec<String>>, Error>,
    ) -> Result<(), Error> {
        for columns in query(catalogue)?.chunk_by(|one, next| one[0] == next[0]) {
            let (table, name) = (&columns[0][0], &columns[0][1]);
            let expressions: Vec<&str> = columns.iter().map(|column| &*column[2]).collect();
            let rows = query(&format!("SELECT {} FROM {table} LIMIT {}", expressions.join(", "), ROWS_MAX + 1))?;
            let row = |all: Vec<String>| {
                let [values, serials, references] = ["value", "serial", "reference"].map(|role| {
                    all.iter().zip(columns).filter(|(_, column)| column[3] == role).map(|it| it.0.clone()).collect()
                });
                Row { collection: name.clone(), values, serials, references, is_item: true }
            };
            self.add(name, rows.into_iter().map(row));
        }
        Ok(())
    }

    fn read_redis(&mut self, login: &Login) -> Result<(), Error> {
        let reply = login.redis(TIMEOUT)?.call(["EVAL", include_str!("redis.lua"), "0"])?;
        let keys: Vec<(String, String, Vec<Vec<String>>)> =
            serde_json::from_value(reply).map_err(|error| Error::Unexpected(error.to_string()))?;
        for (key, kind, rows) in keys {
            let is_item = ["list", "stream"].contains(&&*kind);
            self.add(
                &key,
                rows.into_iter().map(|values| Row { collection: key.clone(), values, is_item, ..Row::default() }),
            );
        }
        Ok(())
    }

    fn add(&mut self, name: &str, rows: impl ExactSizeIterator<Item = Row>) {
        if rows.len() > ROWS_MAX {
            self.omitted = Some(name.into());
        } else {
            self.rows.extend(rows);
        }
    }
}
