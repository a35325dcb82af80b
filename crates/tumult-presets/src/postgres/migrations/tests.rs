//! The layouts and annotations of migration tools, without a server.

use std::fs;
use std::sync::atomic::{AtomicU32, Ordering};

use super::doubts::of_files;
use super::{File, layout};

/// Reads a directory with these paths and contents.
#[expect(clippy::disallowed_methods, reason = "the test runs outside the simulation")]
fn read(files: &[(&str, &str)]) -> Result<Vec<File>, String> {
    static COUNT: AtomicU32 = AtomicU32::new(0);
    let name = format!("tumult-migrations-{}-{}", std::process::id(), COUNT.fetch_add(1, Ordering::Relaxed));
    let project = std::env::temp_dir().join(name);
    let folder = project.join("src/main/resources");
    for (path, text) in files {
        fs::create_dir_all(folder.join(path).parent().unwrap()).unwrap();
        fs::write(folder.join(path), text).unwrap();
    }
    let result = layout::files(&folder);
    fs::remove_dir_all(project).unwrap();
    result
}

fn order(files: &[(&str, &str)]) -> String {
    read(files).unwrap().into_iter().map(|file| file.name.path).collect::<Vec<_>>().join(" ")
}

fn empty(paths: &str) -> Vec<(&str, &str)> {
    paths.split_whitespace().map(|path| (path, "")).collect()
}

fn one(text: &str) -> File {
    read(&[("1_a.sql", text)]).unwrap().remove(0)
}

#[test]
fn each_layout_runs_its_up_migrations_in_order() {
    for (expected, skipped) in [
        ("2_a.up.sql 10_b.up.sql", "2_a.down.sql README.md embed.go sqlite3.go ._2_a.up.sql 2_a.up.sql.bak"),
        ("schema.sql 1_a.sql 1b_größe.SQL 2_count_down.sql", "seeds/1_a.sql _archive/0_a.sql queries/users.sql"),
        ("1-a-up.sql 2_b.sql", "1-a-down.sql 2_b_rollback.sql"),
        ("1_a.up.sql 2_b.sql", "schema.sql seed.sql"),
        ("1.do.sql 2.do.undo.sql", "1.undo.sql 2.undo.b.sql"),
        ("1.a.sql post-apply.sql", "1.a.rollback.sql __init__.py"),
        ("20170101000000_a/up.sql 2026-01-02-000000_b/up.sql 2026-01-02-000000-0001_a/up.sql", ".keep"),
        ("2_a/up.sql 10_b/up.sql", "2_a/down.sql 2_a/data.sql backfill.sql"),
        ("20260101000000_a/migration.sql 20260102_b/migration.sql", "migration_lock.toml"),
        ("V1__a.sql V1_1__b.sql z/V1.9__c.sql a/b/V1.10__d.sql R__a_b.sql R__aB.sql", "U1__a.sql"),
        ("beforeMigrate.sql B2__b.sql V3__c.sql afterMigrate__a.sql", "B1__a.sql V2__b.sql afterMigrateError.sql"),
        ("V1__a.sql U2__b.sql V3__c.sql", "mod.rs"),
        ("committed/000001.sql committed/000002-b.sql current.sql", "fixtures/a.sql"),
    ] {
        assert_eq!(order(&[empty(expected), empty(skipped)].concat()), expected);
    }
}

#[test]
fn comments_of_a_tool_choose_its_order() {
    let (numbers, text) = ("20240105_b.sql 20231231120000_a.sql", "20231231120000_a.sql 20240105_b.sql");
    for (comment, expected) in [
        ("", numbers),
        ("-- +goose Up", numbers),
        ("-- migrate up to two tables", numbers),
        ("-- migrate:up transaction:false", text),
        ("--liquibase formatted sql", text),
        ("-- depends: ", "10.b.sql 9.a.sql z.sql post-apply.sql"),
        ("-- +migrate Up", "9_10_a.sql 9_9_b.sql 10_c.sql a.sql"),
        // The first and the last are a millisecond away from the second.
        ("-- Up Migration", "1709251199998_a.sql 20240229235959999_b.sql 1709251200000_c.sql"),
    ] {
        let files: Vec<_> = expected.split(' ').map(|path| (path, comment)).collect();
        assert_eq!(order(&files), expected, "{comment}");
    }
    for marker in ["atlas.sum", "20240105_b.rollback.sql"] {
        assert_eq!(order(&[empty(numbers), empty(marker)].concat()), text);
    }
    assert_eq!(order(&[("V9__a.sql", "-- migrate:up"), ("V10__b.sql", "")]), "V9__a.sql V10__b.sql");
}

#[test]
fn journal_and_dependencies_override_the_names() {
    let drizzle = |journal| [empty("0_a.sql 1_b.sql 1_c.sql"), vec![("meta/_journal.json", journal)]].concat();
    assert_eq!(order(&drizzle(r#"{"entries": [{"tag": "1_c"}, {"tag": "0_a"}]}"#)), "1_c.sql 0_a.sql");
    assert_eq!(order(&drizzle("{}")), "0_a.sql 1_b.sql 1_c.sql");
    assert!(read(&drizzle(r#"{"entries": [{"tag": "2_d"}]}"#)).unwrap_err().contains("`2_d.sql`"));
    assert!(read(&drizzle("<<<<")).unwrap_err().contains("`meta/_journal.json` is invalid"));
    assert_eq!(order(&[("a.sql", "-- depends: B c"), ("B.sql", "-- depends: c"), ("c.sql", "")]), "c.sql B.sql a.sql");
    assert!(read(&[("a.sql", "-- depends: b"), ("b.sql", "-- depends: a")]).unwrap_err().contains("cycle"));
}

#[test]
fn unsupported_migration_is_named_with_the_way_out() {
    for files in [
        empty("V2__b.rs V1__a.sql"),
        empty("2_b.go 1_a.sql"),
        empty("2_b/index.ts 1_a/up.sql"),
        empty("src/m20260101_000001_a.rs src/lib.rs"),
        empty("versions/ae10_a.py env.py"),
        empty("later/2_b.sql 1_a.sql"),
        empty("postgres/1_a/up.sql"),
        empty("deploy/a.sql sqitch.plan"),
        empty("afterEachMigrate.sql V1__a.sql"),
        vec![("V1__a.sql", ""), ("V1__a.sql.conf", "shouldExecute=${a}==b")],
        vec![("V1__a.sql", "SELECT '${flyway:user}'")],
        vec![("1_a.sql", "-- +goose Up\n-- +goose ENVSUB ON")],
        vec![("1_a.sql", "--changeset ann:1 dbms:h2")],
    ] {
        let error = read(&files).unwrap_err();
        assert!(error.contains(&format!("`{}`", files[0].0)) && error.contains("`migrate`"), "{error}");
    }
    assert!(read(&[("1_a.sql", "S\0E\0")]).unwrap_err().contains("`1_a.sql` is binary or UTF-16"));
}

#[test]
fn flyway_migration_among_the_java_sources_is_named() {
    assert_eq!(order(&empty("V1__a.sql ../java/V2Api.java")), "V1__a.sql");
    assert!(read(&empty("V1__a.sql ../java/db/V2__b.java")).unwrap_err().contains("`src/main/java/db/V2__b.java`"));
}

#[test]
fn only_the_up_section_runs_and_keeps_its_lines() {
    for (up, down) in [
        ("-- +goose Up", "-- +goose down "),
        ("-- +migrate Up", "-- +migrate Down notransaction"),
        ("-- migrate:up", "--migrate:down transaction:false"),
        ("-- Up Migration", "---- down migration: orders"),
        ("-- Up", "-- Down"),
        ("# --- !Ups", "-- !Downs"),
        ("", "---- create above / drop below ----"),
        ("", "-- //@UNDO"),
    ] {
        for end in ["\n", "\r\n", "\r"] {
            let file = one(&format!("\u{feff}{up}{end}CREATE;{end}{down}{end}DROP;"));
            let script = String::from_utf8(file.script()).unwrap();
            assert_eq!(script.split(end).nth(1), Some("CREATE;"), "{down}");
            assert!(file.has_transaction() && !script.contains("DROP") && script.is_ascii(), "{script}");
        }
    }
}

#[test]
fn only_flyway_and_yoyo_restore_the_search_path() {
    for (paths, expected) in [("V1__a.sql", true), ("1.a.sql 1.a.rollback.sql", true), ("1_a.sql", false)] {
        assert_eq!(read(&empty(paths)).unwrap()[0].has_own_search_path, expected, "{paths}");
    }
}

#[test]
fn ordinary_comment_does_not_end_the_section() {
    for comment in ["-- Down migration is impossible", "-- migrate down to one table", "-- see +goose Down"] {
        assert!(one(&format!("{comment}\nCREATE;")).contains("CREATE"), "{comment}");
    }
    assert!(read(&[("1.up.sql", "-- Up migration\n-- Down migration: none\nCREATE;")]).unwrap()[0].contains("CREATE"));
}

#[test]
fn migration_has_a_transaction_unless_it_opts_out_or_cannot_have_one() {
    for sql in [
        "LOCK TABLE a; ALTER TYPE b ADD VALUE 'c'",
        "SAVEPOINT a; ROLLBACK TO a",
        "-- ; VACUUM\n/* /* é */ ; VACUUM */ SELECT ';VACUUM', \";VACUUM\", E'''\\';VACUUM'",
        "CREATE FUNCTION f() AS $a$ $$; BEGIN COMMIT; END $a$",
        "DO $$ BEGIN NULL; END $$; REFRESH MATERIALIZED VIEW CONCURRENTLY a",
        "SELECT E'\\",
    ] {
        assert!(one(sql).has_transaction(), "{sql}");
    }
    for sql in [
        "-- no-transaction",
        "--! no-transaction",
        "-- +goose NO TRANSACTION",
        "-- +migrate Up notransaction",
        "-- migrate:up transaction:false",
        "-- transactional: false",
        "BEGIN; LOCK TABLE a; COMMIT;",
        "SELECT '\\', $1, a$b$; create unique index\nconcurrently ON a (b)",
        "ALTER TYPE a ADD VALUE 'b'; SELECT 'b'::a",
        "DO $$ BEGIN COMMIT; END $$",
        "CREATE DATABASE a",
        "\\connect a",
    ] {
        assert!(!one(sql).has_transaction(), "{sql}");
    }
    for files in [
        empty("schema.sql"),
        vec![("1_a/up.sql", ""), ("1_a/metadata.toml", "run_in_transaction = false # index")],
        vec![("V1__a.sql", ""), ("V1__a.sql.conf", "executeInTransaction=false")],
    ] {
        assert!(!read(&files).unwrap()[0].has_transaction(), "{files:?}");
    }
}

#[test]
fn file_that_its_tool_may_skip_or_rewrite_is_doubted() {
    for (files, part) in [
        (empty("schema.sql 1_a.sql"), "`schema.sql` has run before the migration `1_a.sql`"),
        (vec![("V1__a.sql", "SELECT '${owner}'")], "`${owner}`"),
        (vec![("1_a.sql", "SELECT '{{.owner}}'"), ("tern.conf", "")], "`{{.owner}}`"),
        (vec![("1_a.sql", "SELECT '{{.owner}}'\n---- create above / drop below ----")], "`{{.owner}}`"),
    ] {
        let doubts = of_files(&read(&files).unwrap());
        assert!(doubts.len() == 1 && doubts[0].contains(part), "{doubts:?}");
    }
    for files in [
        empty("schema.sql seed.sql"),
        empty("schema.sql 1_a.up.sql"),
        empty("0_schema.sql 1_a.sql post-apply.sql"),
        empty("beforeMigrate.sql V1__a.sql"),
        vec![("base.sql", ""), ("1_a.sql", "-- depends: base")],
        vec![("1_a.sql", "INSERT INTO templates VALUES ('${name}', '{{.name}}')")],
        vec![("V1__a.sql", "-- no ${name}\nSELECT '{{1},{2}}'")],
    ] {
        assert_eq!(of_files(&read(&files).unwrap()), [""; 0], "{files:?}");
    }
}
