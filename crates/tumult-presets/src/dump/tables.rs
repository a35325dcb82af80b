//! [`Tables`]: the contents of an SQL server, from the catalogue of each of its databases.

use std::collections::{BTreeMap, BTreeSet};

use tumult_scenario::data::{Data, Row, Scope};

use super::ROWS_MAX;
use crate::clients::{Error, number};

/// The queries of a kind of server.
pub(super) struct Catalogue {
    /// Lists each column as its table in a query, the name of its rows, an expression, a role, and the table's full name.
    pub(super) columns: &'static str,
    pub(super) keys: &'static str,
    pub(super) schema: &'static str,
}

#[derive(Default)]
pub(super) struct Tables {
    /// All but the rows.
    data: Data,
    /// The name, the full name and the rows of each table.
    tables: Vec<(String, String, Vec<Row>)>,
}

impl Tables {
    /// Adds the tables that a `catalogue` lists.
    pub(super) fn read(
        &mut self,
        scope: Scope,
        catalogue: &Catalogue,
        mut query: impl FnMut(&str) -> Result<Vec<Vec<String>>, Error>,
    ) -> Result<(), Error> {
        if scope == Scope::WithSchema {
            self.data.schema.extend(query(catalogue.schema)?.concat());
        }
        let all = query(catalogue.columns)?;
        if !all.is_empty() {
            let ends = |key: &Vec<String>| [0, 2].map(|table| (key[table].clone(), key[table + 1].clone()));
            self.data.foreign_keys.extend(query(catalogue.keys)?.iter().map(ends));
        }
        for columns in all.chunk_by(|one, next| one[0] == next[0]) {
            let (table, name, origin) = (&columns[0][0], &columns[0][1], &columns[0][4]);
            let expressions: Vec<&str> = columns.iter().map(|column| &*column[2]).collect();
            let rows = query(&format!("SELECT {} FROM {table} LIMIT {}", expressions.join(", "), ROWS_MAX + 1))?;
            if rows.len() > ROWS_MAX {
                let count = query(&format!("SELECT count(*) FROM {table}"))?.concat().concat();
                self.data.add_too_large(name, number(&count)?);
                continue;
            }
            let row = |all: &Vec<String>| {
                let [values, serials, references] = ["value", "serial", "reference"].map(|role| {
                    let own = all.iter().zip(columns).filter(|(_, column)| column[3] == role);
                    own.map(|(value, _)| value.clone()).collect()
                });
                Row { collection: name.clone(), values, serials, references, is_item: true }
            };
            self.tables.push((name.clone(), origin.clone(), rows.iter().map(row).collect()));
        }
        Ok(())
    }

    /// Returns all data. Tables with one name, such as those of tenants, form one collection, whose rows name their table.
    /// Their IDs overlap, so no foreign key refers to them.
    pub(super) fn into_data(self) -> Data {
        let (mut data, mut origins) = (self.data, BTreeMap::<String, BTreeSet<String>>::new());
        for (name, origin, _) in &self.tables {
            origins.entry(name.clone()).or_default().insert(origin.clone());
        }
        for (name, origin, mut rows) in self.tables {
            if origins[&name].len() > 1 {
                for row in &mut rows {
                    row.values.push(format!("in-table={origin}"));
                }
            }
            data.rows.append(&mut rows);
        }
        data.foreign_keys.retain(|[(child, _), (parent, _)]| {
            origins.contains_key(child) && origins.get(parent).is_some_and(|tables| tables.len() == 1)
        });
        data.foreign_keys.sort();
        data.foreign_keys.dedup();
        data
    }
}
