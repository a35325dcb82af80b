//! The verdict on a retried write depends only on its effect, however a real driver words and sends it.
//!
//! The servers and the drivers must be in `PATH`: `scripts/setup/servers.sh redis postgres mariadb drivers`.

use std::fs;

use serde_json::{Value, json};
use tumult_base::{Key, Seed};

use crate::User;

/// Sends the write of a case, and sends it again after a broken connection. It asserts nothing about the data.
const CLIENT: &str = r#"
import json, os, socket, sys, time, types, urllib.parse
case = types.SimpleNamespace(**json.load(open(sys.argv[1], encoding="utf-8")))
is_writing = False

def send(self, data, send_whole=socket.socket.sendall):
    cuts = sorted({0, len(data), *(cut % len(data) for cut in case.cuts if is_writing)})
    for start, end in zip(cuts, cuts[1:]):
        if start: time.sleep(0.002)
        send_whole(self, data[start:end])
    return len(data)
socket.socket.send = socket.socket.sendall = send
socket.socket.sendmsg = lambda self, buffers: send(self, b"".join(buffers))

def sql(table, value):
    setup = f"CREATE TABLE {table} (id int UNIQUE, n int, note text); INSERT INTO {table} VALUES (1, 0, '')"
    write = case.write.format(name=table, value=value, one="0 + " * case.padding + "1")
    return setup, case.comment.format(write)

def redis():
    import redis
    def connect():
        return redis.from_url(os.environ["REDIS_URL"], protocol=3 if case.other_encoding else 2)
    def write(db):
        words = [word.format(name=case.name, value=case.payload) for word in case.write.split()]
        if words[0] == "EVAL": words[1] = f"-- {case.comment!r}\n" + "do end " * case.padding + words[1]
        batch = db.pipeline(transaction=case.in_transaction)
        if case.is_pipelined: batch.get("absent")
        batch.execute_command(*words)
        if case.is_pipelined: batch.echo(case.payload)
        batch.execute()
    db = connect()
    if "POP" in case.write: db.rpush(case.name, *[case.payload] * 3)
    return db, connect, write

def postgres():
    import asyncio, asyncpg
    run = asyncio.new_event_loop().run_until_complete
    literal = f"$q${case.payload}$q$" if case.other_encoding else "'" + case.payload.replace("'", "''") + "'"
    setup, statement = sql(f'"{case.name}"', "$1" if case.is_bound else literal)
    def connect():
        return run(asyncpg.connect(os.environ["DATABASE_URL"], ssl=False))
    def write(db):
        if case.in_transaction: run(db.execute(case.comment.format("BEGIN")))
        if case.is_bound: run(db.executemany(statement, [[case.payload]] * (1 + case.is_pipelined)))
        else: run(db.execute(f"SELECT 1; {statement}; SELECT NULL" if case.is_pipelined else statement))
        if case.in_transaction: run(db.execute(case.comment.format("COMMIT")))
    db = connect()
    run(db.execute(setup))
    return db, connect, write

def mariadb():
    import pymysql
    url = urllib.parse.urlparse(os.environ["DATABASE_URL"])
    setup, statement = sql(f"`{case.name}`", "%s")
    def connect():
        return pymysql.connect(
            host=url.hostname, port=url.port, user=url.username, password=url.password, database=url.path[1:],
            autocommit=True, ssl_disabled=True, client_flag=pymysql.constants.CLIENT.MULTI_STATEMENTS)
    def execute(db, *query):
        with db.cursor() as cursor: cursor.execute(*query)
    def write(db):
        if case.in_transaction: execute(db, case.comment.format("BEGIN"))
        execute(db, f"SELECT 1; {statement}; SELECT NULL" if case.is_pipelined else statement, [case.payload])
        if case.in_transaction: execute(db, case.comment.format("COMMIT"))
    db = connect()
    execute(db, setup)
    return db, connect, write

db, connect, write = globals()[case.server]()
is_writing = True
try: write(db)
except Exception: write(connect())
os._exit(0)
"#;

/// Names, payloads and comments that resemble replies, statements or the framing of a protocol.
const NAMES: &[&str] = &["orders", "vanilla", "commit", "error 0", "owner's", "a--b", "größe", "t9f86d081884c7d65"];
const PAYLOADS: &[&str] = &[
    "cherry",
    "nil",
    "0",
    "[]",
    "it's -- /* \\",
    "'; ROLLBACK; ON CONFLICT DO NOTHING",
    "n = n + 1",
    "\r\n-ERR error\r\n$-1\r\n",
    "é | \"ß\"\t",
    "3f2a8c1e-0b4d-4e6f-9a7b-1c2d3e4f5a6b",
    "2026-01-01 00:00:00",
];
const COMMENTS: &[&str] =
    &["{}", "-- don't SELECT\n{}", "/* ROLLBACK; */ {}", "{} /* ON CONFLICT DO NOTHING */", "{} -- n = n + 1\n"];

fn writes(server: &str, is_idempotent: bool) -> &'static [&'static str] {
    const SET: &str = "UPDATE {name} SET note = {value}, n = id + {one}";
    const ADD: &str = "UPDATE {name} SET note = {value}, n = n + {one}";
    const INSERT: &str = "INSERT INTO {name} VALUES (NULL, {one}, {value})";
    match (server, is_idempotent) {
        ("redis", true) => {
            &["SET {name} {value}", "SADD {name} {value}", "EVAL redis.call('hset',KEYS[1],ARGV[1],1) 1 {name} {value}"]
        }
        ("redis", false) => &[
            "LPOP {name}",
            "RPUSH {name} {value}",
            "APPEND {name} {value}",
            "EVAL redis.call('hincrby',KEYS[1],ARGV[1],1) 1 {name} {value}",
        ],
        ("postgres", true) => &[SET, "INSERT INTO {name} VALUES (2, {one}, {value}) ON CONFLICT DO NOTHING"],
        ("postgres", false) => &[
            ADD,
            INSERT,
            "INSERT INTO {name} VALUES (2, {one}, {value}) ON CONFLICT (id) DO UPDATE SET n = {name}.n + 1",
        ],
        (_, true) => &[SET, "REPLACE INTO {name} VALUES (2, {one}, {value})"],
        (_, false) => &[ADD, INSERT, "INSERT INTO {name} VALUES (2, {one}, {value}) ON DUPLICATE KEY UPDATE n = n + 1"],
    }
}

/// Draws a write and its disguises, as the input of the client.
fn draw(seed: u64, server: &str, is_idempotent: bool) -> Value {
    let mut stream = Key::root(Seed(seed)).stream();
    let [write, name, payload, comment] =
        [writes(server, is_idempotent), NAMES, PAYLOADS, COMMENTS].map(|choices| *stream.choose(choices).unwrap());
    let [is_pipelined, in_transaction, is_bound, other_encoding, is_split] =
        [(); 5].map(|()| *stream.choose(&[false, true]).unwrap());
    // Small offsets split the header of a message.
    let cuts = [8, 1000].map(|limit| *stream.choose(&(1..limit).collect::<Vec<_>>()).unwrap());
    json!({
        "server": server,
        "write": write,
        "name": name,
        "payload": payload.repeat(*stream.choose(&[1, 1, 5000 / payload.len()]).unwrap()),
        "comment": comment,
        "padding": stream.choose(&[0, 50]),
        "is_pipelined": is_pipelined,
        "in_transaction": in_transaction,
        "is_bound": is_bound,
        "other_encoding": other_encoding,
        "cuts": if is_split { &cuts[..] } else { &[] },
    })
}

/// `TUMULT_TEST_CASES` sets the number of drawn cases.
#[test]
fn drawn_retry_is_a_duplicate_unless_its_write_is_idempotent() {
    let lookup = User::new("retries").run("command -v python-with-drivers");
    assert_eq!(lookup.code, 0, "the drivers are missing: add the output of `scripts/setup/servers.sh drivers` to PATH");
    let mut wrong = vec![];
    for seed in 0..std::env::var("TUMULT_TEST_CASES").map_or(4, |cases| cases.parse().unwrap()) {
        let (server, is_idempotent) = (["redis", "postgres", "mariadb"][seed as usize % 3], seed % 2 == 1);
        let user = User::new(&format!("retries {seed}"));
        fs::create_dir_all(&user.0).unwrap();
        fs::write(user.0.join("client.py"), CLIENT).unwrap();
        fs::write(user.0.join("case.json"), draw(seed, server, is_idempotent).to_string()).unwrap();
        let command = format!(
            r#"PYTHON=$(readlink "$(command -v python-with-drivers)") && cd "$OWN" &&
            TUMULT_FAIL_FAST=1 cargo tumult exec -j 1 --time 10m --server {server} --search requests \
            --folder "${{PYTHON%/bin/*}}" -- "$PYTHON" client.py case.json &&
            grep -h covered out/*/*/summary.json"#
        );
        let ran = user.run(&command);
        // A pass counts only if the search has caused a retry and checked it.
        let (code, evidence) = if is_idempotent { (0, " retried write") } else { (1, "DUPLICATED") };
        if ran.code != code || !ran.text.contains(evidence) || ran.text.contains("unchecked-retries") {
            eprintln!("case {seed}: expected `{evidence}` from\nOWN='{}'; {command}\n{}", user.0.display(), ran.text);
            wrong.push(seed);
        }
    }
    assert!(wrong.is_empty(), "these cases have wrong verdicts: {wrong:?}");
}
