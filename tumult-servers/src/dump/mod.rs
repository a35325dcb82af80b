//! Reads all committed data of a server, for the searches that compare it.

use std::time::Duration;

use tumult_sim::data::{Data, Row, Scope};
use tumult_sim::{Process, Sim};

use crate::clients::{Error, MysqlClient, PostgresClient, RedisClient};

/// The limit for each wait, in virtual time.
const TIMEOUT: Duration = Duration::from_secs(30);
/// The number of rows up to which searches compare a table or a key. A larger one would make each check take seconds.
pub const ROWS_MAX: usize = 50_000;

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
    let mut data = Data::default();
    let mut read = |database: &str| {
        let session = [("user", user), ("password", password), ("database", database)];
        let mut client = PostgresClient::connect_with(address, &session, TIMEOUT)?;
        let catalogues =
            [include_str!("postgres.sql"), include_str!("postgres_keys.sql"), include_str!("postgres_schema.sql")];
        read_tables(&mut data, scope, catalogues, |sql| client.query(sql)).map(|()| client)
    };
    let others =
        "SELECT datname FROM pg_database WHERE datallowconn AND datname NOT IN ('template1', current_database())";
    for database in read(first)?.query(others)?.concat() {
        read(&database)?;
    }
    Ok(data)
}

pub(crate) fn mariadb(address: &str, scope: Scope, [user, password]: [&str; 2]) -> Result<Data, Error> {
    let (mut data, mut client) = (Data::default(), MysqlClient::connect_as(address, user, password, TIMEOUT)?);
    let catalogues =
        [include_str!("mariadb.sql"), include_str!("mariadb_keys.sql"), include_str!("mariadb_schema.sql")];
    read_tables(&mut data, scope, catalogues, |sql| client.query(sql))?;
    Ok(data)
}

/// Reads the columns that one query lists, each as its quoted table, the table's name, an expression and a role. The other
/// queries list the foreign keys and the schema.
fn read_tables(
    data: &mut Data,
    scope: Scope,
    [of_columns, of_keys, of_schema]: [&str; 3],
    mut query: impl FnMut(&str) -> Result<Vec<Vec<String>>, Error>,
) -> Result<(), Error> {
    if scope == Scope::WithSchema {
        data.schema.extend(query(of_schema)?.concat());
    }
    let ends = |key: &Vec<String>| [0, 2].map(|table| (key[table].clone(), key[table + 1].clone()));
    data.foreign_keys.extend(query(of_keys)?.iter().map(ends));
    for columns in query(of_columns)?.chunk_by(|one, next| one[0] == next[0]) {
        let (table, name) = (&columns[0][0], &columns[0][1]);
        let expressions: Vec<&str> = columns.iter().map(|column| &*column[2]).collect();
        let rows = query(&format!("SELECT {} FROM {table} LIMIT {}", expressions.join(", "), ROWS_MAX + 1))?;
        let row = |all: Vec<String>| {
            let [values, serials, references] = ["value", "serial", "reference"].map(|role| {
                all.iter().zip(columns).filter(|(_, column)| column[3] == role).map(|it| it.0.clone()).collect()
            });
            Row { collection: name.clone(), values, serials, references, is_item: true }
        };
        add(data, name, rows.into_iter().map(row));
    }
    Ok(())
}

/// Reads all keys. The `password`, which can follow a user, is written as in a configuration file.
pub(crate) fn redis(address: &str, scope: Scope, password: Option<&str>) -> Result<Data, Error> {
    let (mut data, mut client) = (Data::default(), RedisClient::connect(address, TIMEOUT)?);
    data.may_be_cache = true;
    password.iter().try_for_each(|password| client.call_inline(&format!("AUTH {password}")).map(drop))?;
    let reply = client.call(["EVAL", include_str!("redis.lua"), "0"])?;
    let keys: Vec<(String, String, Vec<Vec<String>>)> =
        serde_json::from_value(reply).map_err(|error| Error::Unexpected(error.to_string()))?;
    for (key, kind, rows) in keys.into_iter().filter(|(_, kind, _)| kind != "head" || scope == Scope::WithOrder) {
        let is_item = ["list", "stream"].contains(&&*kind);
        add(&mut data, &key, rows.into_iter().map(|values| Row { is_item, ..Row::new(&key, values) }));
    }
    Ok(data)
}

fn add(data: &mut Data, name: &str, rows: impl ExactSizeIterator<Item = Row>) {
    if rows.len() > ROWS_MAX {
        data.omitted = Some(name.into());
    } else {
        data.rows.extend(rows);
    }
}
