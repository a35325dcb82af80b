//! Each way of writing to `PostgreSQL`, `MariaDB` and Redis shows in the data that searches compare.

use std::time::Duration;

use tumult_scenario::sim::SimInternals as _;
use tumult_servers::clients::{Error, MysqlClient, PostgresClient, RedisClient};
use tumult_servers::{MariaDb, Postgres, ROWS_MAX, Redis, Servers};
use tumult_sim::Sim;
use tumult_sim::data::{Data, Scope};
use tumult_sim::process::program;

const TIMEOUT: Duration = Duration::from_secs(60);

/// Returns the data of a server after a client has run `write`.
fn data_after(declare: impl FnOnce(&mut Sim) -> Servers, write: fn() -> Result<(), Error>) -> Data {
    let mut sim = Sim::new(1);
    let server = declare(&mut sim).process();
    let is_done = sim.observe("done", false);
    let flag = is_done.clone();
    let client = move || {
        write().unwrap();
        flag.update(|is_done| *is_done = true);
    };
    sim.process("client", program(client).shares_statics());
    sim.run_until(|| is_done.get());
    sim.read_server(server, Scope::WithSchema).unwrap().unwrap()
}

/// Asserts the rows, each as its collection, values, serials and references.
#[track_caller]
fn assert_rows(data: &Data, expected: &[&str]) {
    let mut rows: Vec<String> = (data.rows.iter())
        .map(|row| {
            let columns = [&row.values, &row.serials, &row.references].map(|columns| columns.join(" "));
            format!("{} {}", row.collection, columns.join("|").trim_end_matches('|'))
        })
        .collect();
    rows.sort();
    assert_eq!(rows, expected);
}

fn keys_of(data: &Data) -> Vec<String> {
    data.foreign_keys.iter().map(|[own, other]| format!("{}.{} {}.{}", own.0, own.1, other.0, other.1)).collect()
}

#[test]
fn postgres_shows_each_kind_of_write() {
    let write = || {
        let mut db = PostgresClient::connect("db:5432", TIMEOUT)?;
        db.query(
            "CREATE TABLE users (id serial PRIMARY KEY, name text UNIQUE, photo bytea, UNIQUE (id, name));
             CREATE TABLE events (day int, who int REFERENCES users, name text REFERENCES users (name),
                 FOREIGN KEY (who, name) REFERENCES users (id, name)) PARTITION BY LIST (day);
             CREATE TABLE events_1 PARTITION OF events FOR VALUES IN (1);
             CREATE TABLE logs (line text); CREATE TABLE logs_1 (level int) INHERITS (logs);
             CREATE UNLOGGED TABLE copied (n int); CREATE TABLE notes (n int); CREATE SCHEMA tenant; CREATE TABLE tenant.notes (n int);
             CREATE FUNCTION log() RETURNS trigger AS $$ BEGIN INSERT INTO logs_1 VALUES ('new', 1); RETURN NEW; END $$ LANGUAGE plpgsql;
             CREATE TRIGGER logged AFTER INSERT ON users FOR EACH ROW EXECUTE FUNCTION log();
             INSERT INTO users (name, photo) VALUES ('ann', '\\x00ff'); INSERT INTO events VALUES (1, 1, 'ann');
             INSERT INTO tenant.notes VALUES (1); SELECT lo_from_bytea(77, '');
             CREATE MATERIALIZED VIEW totals AS SELECT count(*) FROM users; CREATE MATERIALIZED VIEW later AS SELECT 1 WITH NO DATA;
             COPY (SELECT 5) TO '/data/numbers'; COPY copied FROM '/data/numbers'",
        )?;
        db.query(&format!("CREATE UNLOGGED TABLE large AS SELECT generate_series(0, {ROWS_MAX})"))?;
        db.query("BEGIN; INSERT INTO notes VALUES (2); PREPARE TRANSACTION 'kept'")?;
        db.query("BEGIN; INSERT INTO notes VALUES (3); PREPARE TRANSACTION 'open'")?;
        db.query("COMMIT PREPARED 'kept'")?;
        db.query("CREATE DATABASE other")?;
        let mut other =
            PostgresClient::connect_with("db:5432", &[("user", "postgres"), ("database", "other")], TIMEOUT)?;
        other.query("CREATE TABLE notes AS SELECT 4 AS n").map(drop)
    };
    let data = data_after(|sim| Postgres::new("db").option("max_prepared_transactions", 2).declare(sim), write);
    let rows = [
        "copied n=5",
        "events day=1 name=ann||who=1",
        "large rows=50001",
        "logs line=new level=1 in-table=postgres.logs_1",
        "notes n=1 in-table=postgres.tenant.notes",
        "notes n=2 in-table=postgres.notes",
        "notes n=4 in-table=other.notes",
        "pg_largeobject md5=d41d8cd98f00b204e9800998ecf8427e|oid=77",
        "totals count=1",
        r"users name=ann photo=\x00ff|id=1",
    ];
    assert_rows(&data, &rows);
    assert_eq!(keys_of(&data), ["events.name users.name", "events.who users.id"]);
    assert_eq!(data.omitted.unwrap(), "large");
}

#[test]
fn mariadb_shows_each_kind_of_write() {
    let write = || {
        let mut db = MysqlClient::connect("db:3306", TIMEOUT)?;
        let statements = [
            "CREATE DATABASE a",
            "CREATE DATABASE b",
            "CREATE TABLE a.users (id int AUTO_INCREMENT PRIMARY KEY, photo blob, total float, place point, secret int INVISIBLE)",
            "CREATE TABLE a.orders (who int, FOREIGN KEY (who) REFERENCES a.users (id))",
            "CREATE TABLE a.notes (n int) ENGINE = MyISAM",
            "CREATE TABLE b.notes (n int) ENGINE = MEMORY",
            "CREATE TABLE b.files ENGINE = Aria AS SELECT cast(repeat('x', 70000) AS binary) AS content",
            "CREATE TRIGGER a.noted AFTER INSERT ON a.orders FOR EACH ROW INSERT INTO b.notes VALUES (2)",
            "INSERT INTO a.users (photo, total, place, secret) VALUES (x'00ff', 1234567, point(0, 1), 7)",
            "INSERT INTO a.orders VALUES (1)",
            "BEGIN NOT ATOMIC INSERT INTO a.notes VALUES (1); END",
        ];
        statements.iter().try_for_each(|statement| db.query(statement).map(drop))
    };
    let data = data_after(|sim| MariaDb::new("db").declare(sim), write);
    let rows = [
        "files content=bbe08e77a44b51de811b3d30272b9916",
        "notes n=1 in-table=a.notes",
        "notes n=2 in-table=b.notes",
        "orders ||who=1",
        "users photo=00ff total=1234567 place=0000000001010000000000000000000000000000000000f03f secret=7|id=1",
    ];
    assert_rows(&data, &rows);
    assert_eq!(keys_of(&data), ["orders.who users.id"]);
    assert!(data.schema.contains(&"trigger noted on orders".into()), "{:?}", data.schema);
}

#[test]
fn redis_shows_each_kind_of_write() {
    let write = || {
        let mut db = RedisClient::connect("db:6379", TIMEOUT)?;
        let commands = [
            r#"SET json {"name":"zoë\n100%"} EX 100"#,
            "SETBIT bits 0 1",
            "HSET hash a 1",
            "SADD set a",
            "ZADD sorted 2 a",
            "XADD stream 1 a 1 b 2",
            "XADD stream 2 a 3",
            "XGROUP CREATE stream workers 0",
            "XREADGROUP GROUP workers one COUNT 1 STREAMS stream >",
            "PFADD counted a",
            "PFADD uncounted a",
            "PFCOUNT counted",
            "SELECT 3",
            "RPUSH list a",
        ];
        commands.iter().try_for_each(|command| db.call(command.split(' ')).map(drop))
    };
    let mut data = data_after(|sim| Redis::new("db").declare(sim), write);
    let counters: Vec<_> = data.rows.extract_if(.., |row| row.collection.ends_with("counted")).collect();
    assert_eq!(counters[0].values, counters[1].values);
    let rows = [
        r"bits \x80",
        "hash a=1",
        r#"json {"name":"zoë\n100%"} expires=yes"#,
        "list a in-database=3",
        "set a",
        "sorted a=2",
        "stream a=1 b=2",
        "stream a=3",
        "stream[groups] group=workers pending=1 unread=1",
    ];
    assert_rows(&data, &rows);
    assert_eq!(data.expiring, ["json"]);
}
