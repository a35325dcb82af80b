//! The command line.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::{Parser, ValueEnum};

use crate::named::Named;

/// Queries the journals of all runs with SQL, as the view `journals`.
#[derive(Debug, Parser)]
#[command(name = "cargo-tumult-query", bin_name = "cargo tumult query", version, max_term_width = 120)]
pub(crate) struct Args {
    /// The query [default: read from standard input].
    #[arg(conflicts_with_all = ["file", "named"])]
    pub(crate) sql: Option<String>,
    /// Read the query from a file.
    #[arg(long, value_name = "FILE", conflicts_with = "named")]
    pub(crate) file: Option<PathBuf>,
    /// Run a predefined query.
    #[arg(long, value_name = "NAME")]
    pub(crate) named: Option<Named>,
    /// Output format.
    #[arg(long, value_name = "FORMAT", default_value = "table")]
    pub(crate) format: Format,
    /// Write the result to a file instead of standard output.
    #[arg(long, short, value_name = "FILE")]
    pub(crate) output: Option<PathBuf>,
    /// Directory that contains the journals [default: the artifacts of this workspace].
    #[arg(long, value_name = "DIR")]
    pub(crate) journals: Option<PathBuf>,
}

/// The output format of a result.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Format {
    /// Human-readable aligned columns.
    Table,
    /// An array with one object for each row.
    Json,
    /// CSV with the column names in the first line.
    Csv,
    /// A Parquet file.
    Parquet,
}

impl Args {
    /// Parses the arguments of this process. Invalid arguments end it with a message.
    pub(crate) fn of_process() -> Self {
        Self::parse_from(without_cargo(std::env::args_os()))
    }
}

/// Removes the argument `tumult-query` that cargo inserts: cargo runs `cargo-tumult-query tumult-query …`, a user may
/// run `cargo-tumult-query …`.
fn without_cargo(args: impl IntoIterator<Item = OsString>) -> impl Iterator<Item = OsString> {
    args.into_iter().enumerate().filter(|(i, arg)| *i != 1 || arg != "tumult-query").map(|(_, arg)| arg)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(args: &[&str]) -> Result<Args, String> {
        let args = ["cargo-tumult-query"].iter().chain(args).map(OsString::from);
        Args::try_parse_from(without_cargo(args)).map_err(|e| e.to_string())
    }

    #[test]
    fn clap_definition_is_valid() {
        use clap::CommandFactory as _;
        Args::command().debug_assert();
    }

    #[test]
    fn arguments_are_parsed() {
        let args =
            read(&["tumult-query", "SELECT 1", "--format", "json", "-o", "a.json", "--journals", "out"]).unwrap();
        assert_eq!((args.sql.as_deref(), args.format), (Some("SELECT 1"), Format::Json));
        assert_eq!((args.output, args.journals), (Some("a.json".into()), Some("out".into())));
        let args = read(&["--named", "worst-estimates"]).unwrap();
        assert_eq!((args.named, args.format), (Some(Named::WorstEstimates), Format::Table));
    }

    #[test]
    fn invalid_arguments_are_rejected_with_a_fix() {
        for (args, fix) in [
            (&["SELECT 1", "--named", "degrading"][..], "cannot be used with"),
            (&["SELECT 1", "--file", "a.sql"], "cannot be used with"),
            (&["--format", "xml"], "table, json, csv, parquet"),
            (&["--named", "best"], "recovery-trend, estimate-accuracy, degrading, worst-estimates"),
        ] {
            let message = read(args).unwrap_err();
            assert!(message.contains(fix), "{args:?}: {message}");
        }
    }
}
