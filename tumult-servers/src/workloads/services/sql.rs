//! The workloads on `PostgreSQL`, `MariaDB` and `MySQL`. Each has one table.

use std::time::Duration;

use tumult_sim::check::transactions::ListOp;
use tumult_sim::process::{random_bool, random_duration};

use super::after_transfer;
use crate::clients::{Error, MysqlClient, PostgresClient, before_commit, number};
use crate::workloads::driver::sleep;
use crate::workloads::target::{Connector, Login};
use crate::workloads::{AppendClient, BankClient, Kind, Protocol, RegisterClient, SetClient, SqlIsolation, Workload};

pub(super) fn connector(
    kind: Kind,
    workload: &Workload,
    protocol: Protocol,
    login: Option<Login>,
) -> Option<Connector> {
    let (name, isolation) = (workload.name, workload.isolation.unwrap_or(SqlIsolation::Serializable));
    let connect = move |address: &str, timeout| {
        let open = if protocol == Protocol::Mysql { Database::mysql } else { Database::postgres };
        let own = login.as_ref().map(|login| &login.database).filter(|database| !database.is_empty());
        let schema = match (protocol, own) {
            (Protocol::Mysql, Some(database)) => format!("`{database}`."),
            (Protocol::Mysql, None) => "test.".into(),
            _ => String::new(),
        };
        Ok(Table {
            needs_database: protocol == Protocol::Mysql && own.is_none(),
            db: open(address, login.as_ref(), timeout)?,
            name: format!("{schema}tumult_{}", name.replace('-', "_")),
            isolation,
        })
    };
    match kind {
        Kind::Register => Some(Connector::register(connect)),
        Kind::Set => Some(Connector::set(connect)),
        Kind::Append => Some(Connector::append(connect)),
        Kind::Bank => Some(Connector::bank(connect)),
        Kind::Queue => None,
    }
}

/// A session whose server ends the transaction of a client that has lost power, which would otherwise keep its locks. A
/// wait for a lock ends before the client's time-out, so that its outcome is known.
enum Database {
    Postgres(PostgresClient),
    Mysql(MysqlClient),
}

impl Database {
    fn postgres(address: &str, login: Option<&Login>, timeout: Duration) -> Result<Self, Error> {
        let mut db = match login {
            Some(Login { user, password, database }) => {
                let session = [("user", &**user), ("password", password), ("database", database)];
                PostgresClient::connect_with(address, &session, timeout)?
            }
            None => PostgresClient::connect(address, timeout)?,
        };
        let (idle_ms, lock_ms) = (timeout.as_millis().max(1), (timeout / 10).as_millis().max(1));
        let settings = format!("SET idle_in_transaction_session_timeout = {idle_ms}; SET lock_timeout = {lock_ms}");
        if db.query(&format!("{settings}; SELECT pg_is_in_recovery()"))? != [["f"]] {
            return Err(Error::Refused("the server is a standby".into()));
        }
        Ok(Self::Postgres(db))
    }

    fn mysql(address: &str, login: Option<&Login>, timeout: Duration) -> Result<Self, Error> {
        let mut db = match login {
            Some(login) => MysqlClient::connect_as(address, &login.user, &login.password, timeout)?,
            None => MysqlClient::connect(address, timeout)?,
        };
        // The first limit also ends idle sessions without a transaction, so it is longer.
        let (idle_s, lock_s) = ((5 * timeout).as_secs().max(1), (timeout / 2).as_secs().max(1));
        db.query(&format!("SET wait_timeout = {idle_s}, innodb_lock_wait_timeout = {lock_s}"))?;
        if is_read_only(&db.query("SELECT @@read_only")?.concat().concat()) {
            return Err(Error::Refused("the server is read-only".into()));
        }
        Ok(Self::Mysql(db))
    }
}

/// Interprets the variable `read_only`. It is 0 or 1, except that `MariaDB` 12 has named levels.
fn is_read_only(value: &str) -> bool {
    !matches!(value, "0" | "OFF")
}

struct Table {
    db: Database,
    name: String,
    isolation: SqlIsolation,
    /// Whether it lies in the database `test`, which may be missing.
    needs_database: bool,
}

impl Table {
    /// Runs SQL in which `$table` stands for the table.
    fn query(&mut self, sql: &str) -> Result<Vec<Vec<String>>, Error> {
        let sql = sql.replace("$table", &self.name);
        match &mut self.db {
            Database::Postgres(db) => db.query(&sql),
            Database::Mysql(db) => db.query(&sql),
        }
    }

    fn is_mysql(&self) -> bool {
        matches!(self.db, Database::Mysql(_))
    }

    /// Inserts a row, or makes the assignment `update` if its `id` exists.
    fn upsert(&mut self, row: &str, update: &str) -> Result<(), Error> {
        let clause = if self.is_mysql() { "ON DUPLICATE KEY UPDATE" } else { "ON CONFLICT (id) DO UPDATE SET" };
        self.query(&format!("INSERT INTO $table VALUES ({row}) {clause} {update}")).map(drop)
    }

    /// Runs SQL, and returns the first column of each row.
    fn numbers<T: std::str::FromStr>(&mut self, sql: &str) -> Result<Vec<T>, Error> {
        self.query(sql)?.iter().map(|row| number(&row[0])).collect()
    }

    /// Creates the table, with the key `id` and these further `columns`, and inserts the `rows` that it lacks.
    fn create(&mut self, columns: &str, rows: &[String]) -> Result<(), Error> {
        if self.needs_database {
            self.query("CREATE DATABASE IF NOT EXISTS test")?;
        }
        self.query(&format!("CREATE TABLE IF NOT EXISTS $table (id bigint PRIMARY KEY{columns})"))?;
        rows.iter().try_for_each(|row| self.upsert(row, "id = $table.id"))?;
        if !self.is_mysql() {
            // The table must survive even if commits are not synced.
            _ = self.query("CHECKPOINT");
            // PostgreSQL never syncs the names of a table's files, which the disk model `posix` may then lose. Compatible
            // servers may lack this statement, and need none.
            _ = self.query("COPY (SELECT WHERE false) TO PROGRAM 'sync'");
        }
        Ok(())
    }

    fn begin(&mut self) -> Result<(), Error> {
        let level = self.isolation.name().replace('-', " ").to_uppercase();
        if self.is_mysql() {
            self.query(&format!("SET TRANSACTION ISOLATION LEVEL {level}"))?;
            return self.query("BEGIN").map(drop);
        }
        self.query(&format!("BEGIN ISOLATION LEVEL {level}")).map(drop)
    }

    fn transaction(&mut self, body: impl FnOnce(&mut Self) -> Result<(), Error>) -> Result<(), Error> {
        match self.begin().and_then(|()| body(self)) {
            Ok(()) => self.query("COMMIT").map(drop),
            Err(conflict @ Error::Aborted(_)) => {
                self.query("ROLLBACK").map_err(before_commit)?;
                Err(conflict)
            }
            Err(error) => Err(before_commit(error)),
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
        self.create(", value bigint", &[])
    }

    fn read(&mut self, key: u64) -> Result<u64, Error> {
        Ok(self.numbers(&format!("SELECT value FROM $table WHERE id = {key}"))?.pop().unwrap_or(0))
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        self.upsert(&format!("{key}, {value}"), &format!("value = {value}"))
    }

    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error> {
        let update = format!("UPDATE $table SET value = {value} WHERE id = {key} AND value = {expected}");
        if !self.is_mysql() {
            return Ok(!self.query(&format!("{update} RETURNING id"))?.is_empty());
        }
        self.query(&update)?;
        Ok(self.query("SELECT ROW_COUNT()")? == [["1"]])
    }
}

impl SetClient for Table {
    fn prepare(&mut self) -> Result<(), Error> {
        self.create("", &[])
    }

    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.query(&format!("INSERT INTO $table VALUES ({element})")).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        self.numbers("SELECT id FROM $table")
    }
}

/// A list is a text, with a space before each element.
impl AppendClient for Table {
    fn prepare(&mut self) -> Result<(), Error> {
        self.create(", list text", &[])
    }

    fn transact(&mut self, operations: &mut [ListOp]) -> Result<(), Error> {
        self.transaction(|table| {
            for operation in operations {
                match operation {
                    ListOp::Append { key, value } => {
                        table.upsert(
                            &format!("{key}, ' {value}'"),
                            &format!("list = concat($table.list, ' {value}')"),
                        )?;
                    }
                    ListOp::Read { key, values } => {
                        let list = table.query(&format!("SELECT list FROM $table WHERE id = {key}"))?.concat().concat();
                        *values = Some(list.split_whitespace().map(number).collect::<Result<_, _>>()?);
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
        self.create(", balance bigint", &(0..count).map(|account| format!("{account}, {balance}")).collect::<Vec<_>>())
    }

    /// The client computes the new balances, so only the isolation level prevents a lost update.
    fn transfer(&mut self, from: u64, to: u64, amount: i64) -> Result<(), Error> {
        self.transaction(|table| {
            let mut balance = |account| {
                Ok::<_, Error>(table.numbers(&format!("SELECT balance FROM $table WHERE id = {account}"))?.pop())
            };
            let balances = after_transfer(balance(from)?, balance(to)?, amount)?;
            think();
            for (account, balance) in [(from, balances.0), (to, balances.1)] {
                table.query(&format!("UPDATE $table SET balance = {balance} WHERE id = {account}"))?;
            }
            Ok(())
        })
    }

    fn balances(&mut self) -> Result<Vec<(u64, i64)>, Error> {
        let rows = self.query("SELECT id, balance FROM $table")?;
        rows.iter().map(|row| Ok((number(&row[0])?, number(&row[1])?))).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::is_read_only;

    #[test]
    fn read_only_is_understood_as_a_number_and_as_a_level() {
        assert_eq!(["0", "OFF"].map(is_read_only), [false; 2]);
        assert_eq!(["1", "ON", "NO_LOCK", "NO_LOCK_NO_ADMIN"].map(is_read_only), [true; 4]);
    }
}
