//! The SQL engine: `DataFusion` over the data set, with the view `journals`.

use std::sync::Arc;

use datafusion::arrow::array::RecordBatch;
use datafusion::arrow::datatypes::{DataType, SchemaRef};
use datafusion::common::DataFusionError;
use datafusion::common::config::{ConfigOptions, Dialect};
use datafusion::datasource::file_format::parquet::ParquetFormat;
use datafusion::datasource::listing::{ListingOptions, ListingTable, ListingTableConfig, ListingTableUrl};
use datafusion::prelude::{SQLOptions, SessionConfig, SessionContext};
use url::Url;

use crate::columns::{self, DAY, PARTITION};
use crate::dataset::DataSet;
use crate::error::Error;

/// The name of the view.
const VIEW: &str = "journals";
/// The name of the table below the view.
const FILES: &str = "journal_files";

/// The result of a query.
#[derive(Debug)]
pub(crate) struct Rows {
    pub(crate) schema: SchemaRef,
    pub(crate) batches: Vec<RecordBatch>,
}

impl Rows {
    /// Returns the batches, or one empty batch if there are none, so that the columns are known.
    pub(crate) fn some(&self) -> Vec<RecordBatch> {
        if self.batches.is_empty() { vec![RecordBatch::new_empty(self.schema.clone())] } else { self.batches.clone() }
    }
}

/// Runs a query on the data set.
///
/// # Errors
/// Fails if `sql` is not a valid query or the data set cannot be read.
pub(crate) fn query(data_set: &DataSet, sql: &str) -> Result<Rows, Error> {
    let runtime = tokio::runtime::Builder::new_multi_thread().build();
    let runtime = runtime.map_err(|e| Error::new(format!("start the query engine: {e}")))?;
    runtime.block_on(async {
        let session = session(data_set)
            .await
            .map_err(|e| Error::at("open the data set", data_set.folder(), e.strip_backtrace()))?;
        answer(&session, sql).await.map_err(|e| explained(&e))
    })
}

/// Creates a session with the view and the JSON operators.
async fn session(data_set: &DataSet) -> Result<SessionContext, DataFusionError> {
    let mut options = ConfigOptions::new();
    options.catalog.information_schema = true;
    // Timestamps are in UTC, as in the journals, independent of the machine's time zone.
    options.execution.time_zone = Some("UTC".to_owned());
    // In this dialect `tags->>'team' IS NULL` tests the value of `team`; in others it would test the string `'team'`.
    options.sql_parser.dialect = Dialect::PostgreSQL;
    // Nulls come last in both directions, as in DuckDB, so that `ORDER BY … DESC LIMIT 20` shows the largest values.
    "nulls_last".clone_into(&mut options.sql_parser.default_null_ordering);
    let mut session = SessionContext::new_with_config(SessionConfig::from(options));
    datafusion_functions_json::register_all(&mut session)?;

    // A URL is used because the characters of a plain path could be taken for a glob pattern.
    let url = Url::from_directory_path(data_set.folder());
    let url = url.map_err(|()| DataFusionError::Execution("its path is not absolute".to_owned()))?;
    let folder = ListingTableUrl::try_new(url, None)?;
    let listing = ListingOptions::new(Arc::new(ParquetFormat::default()))
        .with_file_extension(".parquet")
        .with_table_partition_cols(vec![(PARTITION.to_owned(), DataType::Date32)]);
    let config = ListingTableConfig::new(folder).with_listing_options(listing).with_schema(columns::schema());
    session.register_table(FILES, Arc::new(ListingTable::try_new(config)?))?;

    let names: Vec<&str> = columns::of_view().filter(|name| *name != DAY).collect();
    let view = format!("CREATE VIEW {VIEW} AS SELECT {}, {PARTITION} AS {DAY} FROM {FILES}", names.join(", "));
    session.sql(&view).await?;
    Ok(session)
}

/// Runs `sql`, which must be a read-only query.
async fn answer(session: &SessionContext, sql: &str) -> Result<Rows, DataFusionError> {
    let only_queries = SQLOptions::new().with_allow_ddl(false).with_allow_dml(false).with_allow_statements(false);
    let frame = session.sql_with_options(sql, only_queries).await?;
    let schema = Arc::new(frame.schema().as_arrow().clone());
    let batches = frame.collect().await?;
    // The batches may differ from the planned schema in whether a column is nullable.
    let schema = batches.first().map_or(schema, RecordBatch::schema);
    Ok(Rows { schema, batches })
}

/// Returns the error of a query, with the list of valid columns.
fn explained(error: &DataFusionError) -> Error {
    let names: Vec<&str> = columns::of_view().collect();
    let said = error.strip_backtrace();
    let said = said.trim_end_matches('.');
    Error::new(format!("run the query: {said}\nThe view `{VIEW}` has the columns {}", names.join(", ")))
}
