//! The workloads on `PostgreSQL`. Each has one table.

use std::time::Duration;

use tumult_sim::check::transactions::ListOp;
use tumult_sim::process::{random_bool, random_duration};

use super::after_transfer;
use crate::clients::{Error, PostgresClient, number};
use crate::workloads::driver::sleep;
use crate::workloads::target::Connector;
use crate::workloads::{AppendClient, BankClient, Kind, RegisterClient, SetClient, SqlIsolation, Workload};

pub(super) fn connector(kind: Kind, workload: &Workload) -> Option<Connector> {
    let (name, isolation) = (workload.name, workload.isolation.unwrap_or(SqlIsolation::Serializable));
    let connect = move |address: &str, timeout| Table::connect(address, timeout, name, isolation);
    match kind {
        Kind::Register => Some(Connector::register(connect)),
        Kind::Set => Some(Connector::set(connect)),
        Kind::Append => Some(Connector::append(connect)),
        Kind::Bank => Some(Connector::bank(connect)),
        Kind::Queue => None,
    }
}

struct Table {
    db: PostgresClient,
    name: String,
    isolation: SqlIsolation,
}

impl Table {
    fn connect(address: &str, timeout: Duration, name: &str, isolation: SqlIsolation) -> Result<Self, Error> {
        let mut db = PostgresClient::connect(address, timeout)?;
        // The server ends the transaction of a client that has lost power, which would otherwise keep its locks. A wait for
        // a lock ends well before the client's time-out, so that its outcome is known.
        let (idle_ms, lock_ms) = (timeout.as_millis().max(1), (timeout / 10).as_millis().max(1));
        let settings = format!("SET idle_in_transaction_session_timeout = {idle_ms}; SET lock_timeout = {lock_ms}");
        if db.query(&format!("{settings}; SELECT pg_is_in_recovery()"))? != [["f"]] {
            return Err(Error::Refused("the server is a standby".into()));
        }
        Ok(Self { db, name: format!("tumult_{}", name.replace('-', "_")), isolation })
    }

    /// Runs SQL in which `$table` stands for the table.
    fn query(&mut self, sql: &str) -> Result<Vec<Vec<String>>, Error> {
        self.db.query(&sql.replace("$table", &self.name))
    }

    /// Runs SQL, and returns the first column of each row.
    fn numbers<T: std::str::FromStr>(&mut self, sql: &str) -> Result<Vec<T>, Error> {
        self.query(sql)?.iter().map(|row| number(&row[0])).collect()
    }

    fn create(&mut self, columns: &str) -> Result<(), Error> {
        self.query(&format!("CREATE TABLE IF NOT EXISTS $table ({columns})"))?;
        // The table must survive even if commits are not synced.
        _ = self.query("CHECKPOINT");
        // PostgreSQL never syncs the names of a table's files, which the disk model `posix` may then lose. Compatible
        // servers may lack this statement, and need none.
        _ = self.query("COPY (SELECT WHERE false) TO PROGRAM 'sync'");
        Ok(())
    }

    fn transaction(&mut self, body: impl FnOnce(&mut Self) -> Result<(), Error>) -> Result<(), Error> {
        let level = self.isolation.name().replace('-', " ").to_uppercase();
        match self.query(&format!("BEGIN ISOLATION LEVEL {level}")).and_then(|_| body(self)) {
            Ok(()) => self.query("COMMIT").map(drop),
            Err(conflict @ Error::Aborted(_)) => {
                self.query("ROLLBACK").map_err(Error::before_commit)?;
                Err(conflict)
            }
            Err(error) => Err(error.before_commit()),
        }
    }
}

/// Waits at times, as applications do between their statements. Transactions would otherwise seldom overlap.
fn think() {
    if random_bool(0.25) {
        sleep(random_duration(Duration::ZERO, Duration::from_millis(50)));
    }
}

impl RegisterClient for Table {
    fn prepare(&mut self) -> Result<(), Error> {
        self.create("key bigint PRIMARY KEY, value bigint")
    }

    fn read(&mut self, key: u64) -> Result<u64, Error> {
        Ok(self.numbers(&format!("SELECT value FROM $table WHERE key = {key}"))?.pop().unwrap_or(0))
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        let sql = format!("INSERT INTO $table VALUES ({key}, {value}) ON CONFLICT (key) DO UPDATE SET value = {value}");
        self.query(&sql).map(drop)
    }

    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error> {
        let sql = format!("UPDATE $table SET value = {value} WHERE key = {key} AND value = {expected} RETURNING key");
        Ok(!self.query(&sql)?.is_empty())
    }
}

impl SetClient for Table {
    fn prepare(&mut self) -> Result<(), Error> {
        self.create("element bigint PRIMARY KEY")
    }

    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.query(&format!("INSERT INTO $table VALUES ({element})")).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        self.numbers("SELECT element FROM $table")
    }
}

impl AppendClient for Table {
    fn prepare(&mut self) -> Result<(), Error> {
        self.create("key bigint PRIMARY KEY, list bigint[]")
    }

    fn transact(&mut self, operations: &mut [ListOp]) -> Result<(), Error> {
        self.transaction(|table| {
            for operation in operations {
                match operation {
                    ListOp::Append { key, value } => drop(table.query(&format!(
                        "INSERT INTO $table VALUES ({key}, '{{{value}}}') \
                         ON CONFLICT (key) DO UPDATE SET list = $table.list || excluded.list"
                    ))?),
                    ListOp::Read { key, values } => {
                        *values = Some(table.numbers(&format!("SELECT unnest(list) FROM $table WHERE key = {key}"))?);
                    }
                }
                think();
            }
            Ok(())
        })
    }
}

impl BankClient for Table {
    fn open_accounts(&mut self, count: u64, balance: i64) -> Result<(), Error> {
        self.create("account bigint PRIMARY KEY, balance bigint")?;
        let sql =
            format!("INSERT INTO $table SELECT generate_series(0, {count} - 1), {balance} ON CONFLICT DO NOTHING");
        self.query(&sql).map(drop)
    }

    /// The client computes the new balances, so only the isolation level prevents a lost update.
    fn transfer(&mut self, from: u64, to: u64, amount: i64) -> Result<(), Error> {
        self.transaction(|table| {
            let mut balance = |account| {
                Ok::<_, Error>(table.numbers(&format!("SELECT balance FROM $table WHERE account = {account}"))?.pop())
            };
            let balances = after_transfer(balance(from)?, balance(to)?, amount)?;
            think();
            for (account, balance) in [(from, balances.0), (to, balances.1)] {
                table.query(&format!("UPDATE $table SET balance = {balance} WHERE account = {account}"))?;
            }
            Ok(())
        })
    }

    fn balances(&mut self) -> Result<Vec<(u64, i64)>, Error> {
        let rows = self.query("SELECT account, balance FROM $table")?;
        rows.iter().map(|row| Ok((number(&row[0])?, number(&row[1])?))).collect()
    }
}
