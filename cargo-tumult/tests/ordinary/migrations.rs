//! The schema and the locale of a real `PostgreSQL`, which must be in `PATH`: `scripts/setup/servers.sh postgres`.

use std::fs;

use crate::{Ran, User};

const MIGRATIONS: &str = "--server postgres --server-set postgres.migrations=db";

fn write(user: &User, files: &[(&str, &str)]) {
    let folder = user.0.join("project/db");
    fs::create_dir_all(&folder).unwrap();
    for (name, text) in files {
        fs::write(folder.join(name), text).unwrap();
    }
}

fn query(user: &User, options: &str, sql: &str) -> Ran {
    user.run(&format!("cd \"$OWN/project\" && cargo tumult exec --seed 1 {options} -- psql -Atc \"{sql}\""))
}

#[test]
fn up_sections_run_in_transactions_where_possible() {
    let user = User::new("migrations sections");
    let files = [
        ("1_a.sql", "\u{feff}-- +goose Up\r\nCREATE TABLE orders (id int)\r\n-- +goose Down\r\nDROP TABLE orders;"),
        ("2_größe.sql", "LOCK TABLE orders; CREATE TYPE size AS ENUM () -- no semicolon"),
        ("3_c.sql", "CREATE INDEX CONCURRENTLY ON orders (id);"),
        ("4_d.sql", "ALTER TYPE size ADD VALUE 'big'; ALTER TABLE orders ADD size size DEFAULT 'big';"),
        ("V5__e.sql", "SET search_path = nowhere"),
        ("6_f.sql", "INSERT INTO orders VALUES (1); BEGIN; DELETE FROM orders; ROLLBACK;"),
    ];
    write(&user, &files);
    assert_eq!(query(&user, MIGRATIONS, "TABLE orders").has(0, &[]).stdout, "1|big\n");
    write(&user, &[("V7__g.rs", "")]);
    query(&user, MIGRATIONS, "").has(1, &["`V7__g.rs`", "`migrate`"]);
}

#[test]
fn dump_needs_its_owner_and_hides_no_table_from_later_sql() {
    let user = User::new("migrations dump");
    let dump = "SELECT pg_catalog.set_config('search_path', '', false);\nCREATE TABLE public.orders (id int);\n\
                ALTER TABLE public.orders OWNER TO app;\nCOPY public.orders FROM stdin;\n1\n\\.\n";
    write(&user, &[("1_dump.sql", dump)]);
    query(&user, MIGRATIONS, "").has(1, &["1_dump.sql:3", "the server's `user`", "`migrate`"]);
    let options = "--server postgres://app@ --server-set postgres.migrations=db \
                   --server-set 'postgres.sql=INSERT INTO orders VALUES (2)'";
    assert_eq!(query(&user, options, "TABLE orders").has(0, &[]).stdout, "1\n2\n");
}

#[test]
fn own_command_runs_before_the_sql_and_again_after_a_change() {
    let user = User::new("migrations command");
    let options = "--server postgres://app:p%2Fw@localhost:5433/shop \
                   --server-set 'postgres.migrate=psql {url} -v ON_ERROR_STOP=1 -f db/all' \
                   --server-set 'postgres.sql=INSERT INTO orders VALUES (9)'";
    for id in [1, 22] {
        write(&user, &[("all", &format!("CREATE TABLE orders AS SELECT {id}"))]);
        assert_eq!(query(&user, options, "TABLE orders").has(0, &[]).stdout, format!("{id}\n9\n"));
    }
    write(&user, &[("all", "CREATE TABEL")]);
    query(&user, options, "").has(1, &["failed to prepare", "db/all:1"]);
}

#[test]
fn own_command_gets_the_parameters_of_the_url() {
    let user = User::new("migrations parameters");
    write(&user, &[("all", "CREATE SCHEMA own; CREATE TABLE orders AS SELECT 1")]);
    let options = "--server 'postgres://localhost?options=-csearch_path%3Down' \
                   --server-set 'postgres.migrate=psql {url} -f db/all'";
    assert_eq!(query(&user, options, "TABLE own.orders").has(0, &[]).stdout, "1\n");
}

#[test]
fn locale_decides_the_case_and_the_order_of_text() {
    let user = User::new("migrations locale");
    write(&user, &[]);
    let ask = |name| {
        query(&user, &format!("--server postgres --server-set postgres.locale={name}"), "SELECT lower('É'), 'a' < 'B'")
    };
    for (name, answer) in [("C.UTF-8", "é|f\n"), ("en-US-x-icu", "é|t\n")] {
        assert_eq!(ask(name).has(0, &[]).stdout, answer);
    }
    ask("xx_YY").has(1, &["invalid locale name \"xx_YY\""]);
    ask("en-YY-x-icu").has(1, &["collation \"en-YY-x-icu\""]);
}

#[test]
fn script_beside_plain_migrations_warns() {
    let user = User::new("migrations script");
    write(&user, &[("schema.sql", "CREATE TABLE orders (id int)"), ("1_a.sql", "INSERT INTO orders VALUES (1)")]);
    query(&user, MIGRATIONS, "TABLE orders").has(0, &["`schema.sql` has run before", "`script-errors`"]);
    fs::rename(user.0.join("project/db/schema.sql"), user.0.join("project/db/0_schema.sql")).unwrap();
    query(&user, &format!("{MIGRATIONS} --strict"), "TABLE orders").has(0, &[]);
}
