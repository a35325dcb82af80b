//! Reads the rows, the keys and the schema of an open `SQLite` database.

use rusqlite::types::ValueRef;
use rusqlite::{Connection, Params, Result};
use tumult_servers::ROWS_MAX;
use tumult_sim::data::{Data, Row, Scope};

use super::unless_damaged;

/// Lists the tables that hold data of the program.
///
/// The index of a full-text table depends on its merges, unlike the shadow tables with its documents and their sizes. These
/// can also be read without the program's tokenizer. An R-tree has only an index, so it is read through its module.
const TABLES: &str = r"
    WITH own AS MATERIALIZED (SELECT name, type FROM pragma_table_list WHERE schema = 'main' AND name NOT LIKE 'sqlite\_%' ESCAPE '\')
    SELECT name FROM own AS listed
    WHERE type = 'table'
        OR type = 'shadow' AND (name GLOB '*_content' OR name GLOB '*_docsize')
        OR type = 'virtual' AND (listed.name || '_node', 'shadow') IN (SELECT * FROM own)
    ORDER BY name";

/// Lists the stored columns of a table, each with its description and whether it is the rowid, a key without an index.
const COLUMNS: &str = "
    SELECT name, type || iif(\"notnull\", ' NOT NULL', '') || ifnull(' DEFAULT ' || dflt_value, ''),
        iif(pk AND NOT EXISTS (SELECT 1 FROM pragma_index_list(?1) WHERE origin = 'pk'), 'rowid', '')
    FROM pragma_table_xinfo(?1) WHERE hidden IN (0, 3) ORDER BY cid";

/// Lists the foreign keys of a table that have one column, with the table and the column that they refer to. A key can
/// spell these in another case, and can leave out a primary key.
const KEYS: &str = r#"
    SELECT own."from", parent.name, other.name
    FROM (SELECT * FROM pragma_foreign_key_list(?1) GROUP BY id HAVING count(*) = 1) AS own
        JOIN sqlite_schema AS parent ON parent.type = 'table' AND parent.name = own."table" COLLATE NOCASE
        JOIN pragma_table_xinfo(parent.name) AS other ON ifnull(other.name = own."to" COLLATE NOCASE, other.pk = 1)"#;

/// Describes the objects other than columns. Programs keep the number of their last migration in `user_version`.
const OBJECTS: &str = "
    SELECT type || ' ' || name || iif(name = tbl_name, '', ' on ' || tbl_name) || ifnull(': ' || iif(rootpage AND type = 'table', NULL, sql), '')
    FROM sqlite_schema WHERE tbl_name NOT GLOB 'sqlite_*'
    UNION ALL SELECT 'user_version ' || user_version FROM pragma_user_version";

struct Table {
    name: String,
    columns: Vec<[String; 3]>,
    keys: Vec<[String; 3]>,
}

/// Adds the contents of the database at `path`.
pub(super) fn read(data: &mut Data, connection: &Connection, path: &str, scope: Scope) -> Result<()> {
    let mut tables: Vec<Table> = vec![];
    for [name] in query(connection, TABLES, [])? {
        unless_damaged(query(connection, COLUMNS, [&name]).and_then(|columns| {
            tables.push(Table { columns, keys: query(connection, KEYS, [&name])?, name });
            Ok(())
        }))?;
    }
    let collection = |table: &str| format!("{path}:{table}");
    for table in &tables {
        let name = collection(&table.name);
        let ends =
            |[own, parent, other]: &[String; 3]| [(name.clone(), own.clone()), (collection(parent), other.clone())];
        data.foreign_keys.extend(table.keys.iter().map(ends));
        if scope == Scope::WithSchema {
            data.schema.extend(
                table.columns.iter().map(|[column, kind, _]| format!("{path}: column {}.{column} {kind}", table.name)),
            );
        }
        let mut rows = vec![];
        unless_damaged(table.read_rows(connection, &name, &tables, &mut rows))?;
        if rows.len() > ROWS_MAX {
            let count =
                connection.query_row(&format!("SELECT count(*) FROM {}", quoted(&table.name)), [], |row| row.get(0));
            unless_damaged(count.map(|count: i64| data.add_too_large(&name, count as usize)))?;
        } else {
            data.rows.append(&mut rows);
        }
    }
    if scope == Scope::WithSchema {
        let line =
            |[object]: [String; 1]| format!("{path}: {}", object.split_whitespace().collect::<Vec<_>>().join(" "));
        data.schema.extend(query(connection, OBJECTS, [])?.into_iter().map(line));
    }
    Ok(())
}

impl Table {
    fn is_rowid(&self, column: &str) -> bool {
        self.columns.iter().any(|[name, _, role]| name == column && !role.is_empty())
    }

    /// Collects up to one row more than the limit. After an error, `rows` has those before it.
    fn read_rows(&self, connection: &Connection, collection: &str, all: &[Self], rows: &mut Vec<Row>) -> Result<()> {
        let names: Vec<&str> = self.columns.iter().map(|[name, ..]| name.as_str()).collect();
        let is_serial =
            |[_, parent, other]: &[String; 3]| all.iter().any(|table| table.name == *parent && table.is_rowid(other));
        let is_reference = |name: &&str| self.keys.iter().any(|key| key[0] == *name && is_serial(key));
        let roles: Vec<(bool, bool)> = names.iter().map(|name| (is_reference(name), self.is_rowid(name))).collect();
        let list = names.iter().map(|name| quoted(name)).collect::<Vec<_>>().join(", ");
        let sql = format!("SELECT {list} FROM {} NOT INDEXED LIMIT {}", quoted(&self.name), ROWS_MAX + 1);
        let mut statement = connection.prepare(&sql)?;
        let mut results = statement.query([])?;
        while let Some(result) = results.next()? {
            let mut row = Row::new(collection, []);
            for (index, (name, role)) in names.iter().zip(&roles).enumerate() {
                let columns = match role {
                    (true, _) => &mut row.references,
                    (_, true) => &mut row.serials,
                    _ => &mut row.values,
                };
                columns.push(format!("{name}={}", text_of(result.get_ref(index)?)));
            }
            rows.push(row);
        }
        Ok(())
    }
}

fn query<const N: usize>(connection: &Connection, sql: &str, parameters: impl Params) -> Result<Vec<[String; N]>> {
    let texts = |row: &rusqlite::Row<'_>| Ok(std::array::from_fn(|index| text_of(row.get_ref_unwrap(index))));
    connection.prepare(sql)?.query_map(parameters, texts)?.collect()
}

fn quoted(name: &str) -> String {
    format!("\"{}\"", name.replace('"', "\"\""))
}

fn text_of(value: ValueRef<'_>) -> String {
    match value {
        ValueRef::Null => "NULL".into(),
        ValueRef::Integer(number) => number.to_string(),
        ValueRef::Real(number) => number.to_string(),
        ValueRef::Text(bytes) | ValueRef::Blob(bytes) => Row::text_of(bytes),
    }
}
