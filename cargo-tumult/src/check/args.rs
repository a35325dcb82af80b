//! The options of `cargo tumult check`.

use std::path::PathBuf;
use std::time::Duration;

use clap::builder::{PossibleValuesParser, TypedValueParser};
use clap::{Args, value_parser};
use serde_json::Value;
use tumult_check::checker::{Checker, Kind};
use tumult_check::transactions::Isolation;

use super::watch::Bounds;

/// Options of `cargo tumult check`.
#[derive(Debug, Args)]
pub(crate) struct Check {
    /// Files with one history each, or Jepsen store directories; `-` reads standard input.
    #[arg(required = true, value_name = "FILE")]
    pub(super) files: Vec<PathBuf>,
    /// Model to check against: an object, a transaction type or a workload.
    #[arg(long, short, value_name = "MODEL", value_parser = model())]
    model: Kind,
    /// Initial value of registers, for example 0; for `multi-register` also a JSON map by key [default: null].
    #[arg(long, value_name = "VALUE", allow_negative_numbers = true)]
    initial: Option<String>,
    /// Isolation level that transactions must satisfy, for example `serializable` [default: strict-serializable].
    #[arg(long, value_name = "LEVEL", value_parser = level())]
    level: Option<Isolation>,
    /// Whether each value is a key-value pair, as with Jepsen's independent keys [default: detected from the values].
    #[arg(long, value_name = "BOOL", num_args = 0..=1, require_equals = true, default_missing_value = "true")]
    independent: Option<bool>,
    /// As in Jepsen's Knossos: a read of `nil` matches any value of a register, and any process may release a mutex.
    #[arg(long)]
    knossos: bool,
    /// Sum of all balances of a `bank` [default: the sum in the first read].
    #[arg(long, value_name = "AMOUNT", allow_negative_numbers = true)]
    total: Option<i64>,
    /// Allow negative balances in a `bank`.
    #[arg(long)]
    negative_balances: bool,
    /// Require that every read of `set-full` contains all elements that were added before it began.
    #[arg(long)]
    no_stale_reads: bool,
    /// Time limit for checking each history. Explaining a violation may take an additional sixth of this time.
    #[arg(long, value_name = "SECONDS", default_value_t = 60, value_parser = value_parser!(u32).range(1..))]
    time_limit: u32,
    /// Memory limit per history, in MiB. Input files are limited to a quarter of this size.
    #[arg(long, value_name = "MIB", default_value_t = 1024, value_parser = value_parser!(u32).range(1..))]
    memory_limit: u32,
}

impl Check {
    pub(super) fn bounds(&self) -> Bounds {
        Bounds { time: Duration::from_secs(self.time_limit.into()), bytes: u64::from(self.memory_limit) << 20 }
    }

    pub(super) fn checker(&self) -> Checker {
        let mut checker = Checker::new(self.model);
        // A text that is not JSON, such as `a`, is a string.
        let value = |text: &str| serde_json::from_str(text).unwrap_or_else(|_| Value::from(text));
        checker.initial = self.initial.as_deref().map(value);
        checker.level = self.level;
        checker.independent = self.independent;
        checker.knossos = self.knossos;
        checker.total = self.total;
        checker.negative_balances = self.negative_balances;
        checker.no_stale_reads = self.no_stale_reads;
        // The time limit takes the place of that of steps. The rest of the memory is for the history and for growing tables.
        checker.limits.steps = u64::MAX;
        checker.limits.bytes = usize::try_from(self.bounds().bytes / 2).unwrap_or(usize::MAX);
        checker
    }
}

fn model() -> impl TypedValueParser<Value = Kind> {
    let names = PossibleValuesParser::new(Kind::all().map(Kind::name));
    names.map(|name| Kind::from_name(&name).expect("only known names are accepted"))
}

fn level() -> impl TypedValueParser<Value = Isolation> {
    let names = PossibleValuesParser::new(Isolation::all().map(Isolation::name));
    names.map(|name| Isolation::from_name(&name).expect("only known names are accepted"))
}
