//! Reads real databases in the states that a crash can leave.

use tumult_servers::ROWS_MAX;

use super::*;

/// Returns the files of a database while the connection that has run `sql` is still open.
fn files_after(sql: &str) -> Files {
    let directory = tempfile::tempdir().unwrap();
    let connection = Connection::open(directory.path().join("db")).unwrap();
    connection.create_collation("backwards", |one, other| other.cmp(one)).unwrap();
    connection.execute_batch(sql).unwrap();
    let read = |name: &str| fs::read(directory.path().join(name)).ok();
    Files { main: read("db").unwrap(), log: read("db-wal"), journal: read("db-journal") }
}

fn data_of(files: &Files) -> Data {
    let mut data = Data::default();
    read_copy(&mut data, "a.db", files, Scope::WithSchema).unwrap();
    data
}

/// Describes each row by its table, values, serials and references.
fn rows_of(files: &Files) -> Vec<String> {
    let describe = |row: &tumult_sim::data::Row| {
        let columns = [&row.values, &row.serials, &row.references].map(|columns| columns.join(" "));
        format!("{} {}", &row.collection["a.db:".len()..], columns.join("|"))
    };
    data_of(files).rows.iter().map(describe).collect()
}

/// Returns a statement that inserts `count` rows with `len` letters.
fn filling(count: usize, len: usize) -> String {
    format!(
        "WITH RECURSIVE n(i) AS (SELECT 1 UNION ALL SELECT i + 1 FROM n WHERE i < {count}) \
         INSERT INTO t SELECT printf('%.{len}c', 'x') FROM n;"
    )
}

#[test]
fn columns_have_their_roles_and_keys() {
    let files = files_after(
        "CREATE TABLE users (id INTEGER PRIMARY KEY AUTOINCREMENT, name TEXT UNIQUE, loud AS (upper(name)));
         CREATE TABLE \"my orders\" (user REFERENCES USERS, buyer REFERENCES users (NAME), price, photo,
             FOREIGN KEY (price, photo) REFERENCES tags (n, word));
         CREATE TABLE tags (n INTEGER, word TEXT COLLATE backwards, PRIMARY KEY (word, n)) WITHOUT ROWID;
         CREATE TABLE words (n INTEGER PRIMARY KEY, word) WITHOUT ROWID;
         INSERT INTO users (name) VALUES ('zoë'); INSERT INTO \"my orders\" VALUES (1, 'zoë', NULL, x'00ff');
         INSERT INTO tags VALUES (7, 'new'); INSERT INTO words VALUES (8, 0.5); PRAGMA user_version = 3; ANALYZE",
    );
    let rows = [
        r"my orders buyer=zoë price=NULL photo=\x00\xff||user=1",
        "tags n=7 word=new||",
        "users name=zoë|id=1|",
        "words n=8 word=0.5||",
    ];
    assert_eq!(rows_of(&files), rows);
    let Data { mut foreign_keys, schema, .. } = data_of(&files);
    foreign_keys.sort();
    let key = |own: &str, other: &str| [("a.db:my orders".into(), own.into()), ("a.db:users".into(), other.into())];
    assert_eq!(foreign_keys, [key("buyer", "name"), key("user", "id")]);
    for line in ["a.db: column users.name TEXT", "a.db: table tags", "a.db: user_version 3"] {
        assert!(schema.iter().any(|own| own == line), "{schema:?}");
    }
}

#[test]
fn only_committed_rows_are_read_from_a_log_and_despite_a_hot_journal() {
    for mode in ["wal", "delete", "persist"] {
        let mut files = files_after(&format!(
            "PRAGMA journal_mode = {mode}; PRAGMA cache_size = 1; CREATE TABLE t (a); {} BEGIN; UPDATE t SET a = upper(a)",
            filling(200, 1000)
        ));
        let committed = vec![format!("t a={}||", "x".repeat(1000)); 200];
        assert!(rows_of(&files) == committed, "{mode}");
        (files.log, files.journal) = (None, None);
        assert!(rows_of(&files) != committed, "{mode}");
    }
}

#[test]
fn journal_is_hot_only_while_its_super_journal_exists() {
    let path = b"/data/a.db-mj01";
    let journal = [b"pages", &path[..], &[0, 0, 0, path.len() as u8], &[1; 4], &SUPER_JOURNAL_MAGIC].concat();
    let kept = without_super_journal(journal.clone(), |name| name == "a.db-mj01").unwrap();
    assert!(kept.starts_with(b"pages") && kept.ends_with(&[0; 8]));
    assert_eq!(without_super_journal(journal, |_| false), None);
    assert_eq!(without_super_journal(b"pages".into(), |_| false).unwrap(), b"pages");
}

#[test]
fn virtual_tables_show_their_documents_whatever_their_index_looks_like() {
    let with = |ending: &str| {
        rows_of(&files_after(&format!(
            "CREATE VIRTUAL TABLE new USING fts5 (body); CREATE VIRTUAL TABLE old USING fts4 (body);
             CREATE VIRTUAL TABLE places USING rtree (id, low, high); INSERT INTO places VALUES (1, 2, 3);
             INSERT INTO new VALUES ('one'); INSERT INTO new VALUES ('two');
             INSERT INTO old VALUES ('three'); INSERT INTO old VALUES ('four'); {ending}"
        )))
    };
    let rows = with("");
    for part in ["c0=two", "c0body=four", "low=2 high=3"] {
        assert!(rows.iter().any(|row| row.contains(part)), "{rows:?}");
    }
    assert_eq!(with("INSERT INTO new (new) VALUES ('optimize'); INSERT INTO old (old) VALUES ('optimize')"), rows);
    let unknown = "PRAGMA writable_schema = ON;
        INSERT INTO sqlite_schema VALUES ('table', 'vectors', 'vectors', 0, 'CREATE VIRTUAL TABLE vectors USING vec0 (a)')";
    assert_eq!(with(unknown), rows);
}

#[test]
fn damaged_rows_are_missing() {
    let mut files =
        files_after("CREATE TABLE t (a); CREATE TABLE u (a); INSERT INTO t VALUES (1); INSERT INTO u VALUES (2)");
    files.main[4096..8192].fill(0);
    assert_eq!(rows_of(&files), ["u a=2||"]);
    files.main.truncate(HEADER.len());
    assert_eq!(rows_of(&files), [""; 0]);
}

#[test]
fn large_table_is_only_counted() {
    let files = files_after(&format!("CREATE TABLE t (a); {}", filling(ROWS_MAX + 2, 1)));
    assert_eq!(rows_of(&files), [format!("t rows={}||", ROWS_MAX + 2)]);
    assert_eq!(data_of(&files).omitted.unwrap(), "a.db:t");
}
