//! Checks the text of a recorded history, as `cargo tumult check` does.
//!
//! Unlike the functions that take a [`History`](crate::History), a [`Checker`] never passes a file that it could not check:
//! one without a successful operation, with a misspelt or missing field, or without the invocations that a claim about
//! real time needs. Its messages name the options of the command, which are the fields of [`Checker`].
//!
//! ```
//! use tumult_check::ModelName;
//! use tumult_check::checker::{Checker, Kind, Verdict};
//!
//! let checker = Checker::new(Kind::Object(ModelName::Register));
//! let judgement = checker.check("0 :invoke :write 1\n0 :ok :write 1\n1 :invoke :read nil\n1 :ok :read 1\n", &())?;
//! assert_eq!((judgement.verdict, judgement.text.as_str()), (Verdict::Consistent, "linearizable (2 operations)"));
//!
//! let error = checker.check("0 :invoke :write 1\n0 :fail :write 1\n", &()).unwrap_err();
//! assert!(error.to_string().starts_with("no operation succeeded"));
//! # Ok::<(), tumult_check::history::ReadError>(())
//! ```

mod independent;
mod kind;
mod objects;
mod validate;
mod workloads;

use serde_json::Value;

pub use kind::Kind;

use crate::ModelName;
use crate::history::{ReadError, RecordedHistory, read_recording};
use crate::linearizability::{Limits, Monitor};
use crate::text::count;
use crate::transactions::{
    Isolation, Level, RegisterOptions, Report, check_recorded_list_append, check_recorded_rw_register,
};

/// A kind of history, and the options of its check.
#[derive(Clone, Debug)]
#[non_exhaustive]
pub struct Checker {
    /// The object, the transactions or the workload that the operations belong to.
    pub model: Kind,
    /// The initial value of a register. For `multi-register`, the value of all registers, or a map from keys to values.
    pub initial: Option<Value>,
    /// The level that transactions must satisfy. `None` stands for strict serializability.
    pub level: Option<Isolation>,
    /// Whether each value is a pair `[key value]`. If `None`, the values decide.
    pub independent: Option<bool>,
    /// Follows Knossos: a read of `nil` matches any value of a register, and any process may release a mutex.
    pub knossos: bool,
    /// The total of a bank. If `None`, the first read defines it.
    pub total: Option<i64>,
    /// Allows negative balances in a bank.
    pub negative_balances: bool,
    /// Makes stale reads of `set-full` a violation.
    pub no_stale_reads: bool,
    /// The limits of a search for a linearization.
    pub limits: Limits,
}

/// The result of a check, with a human-readable description.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub struct Judgement {
    /// The result.
    pub verdict: Verdict,
    /// The result in one line. The explanation of a violation follows on additional lines.
    pub text: String,
}

/// The result of a check.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Verdict {
    /// The history was checked, and has the property.
    Consistent,
    /// The history does not have the property.
    Violated,
    /// The check reached a limit, or the history shows too little. This is not a pass.
    Undecided,
}

impl Verdict {
    fn with(self, text: String) -> Judgement {
        Judgement { verdict: self, text }
    }
}

impl Checker {
    /// Creates a checker without options.
    pub fn new(model: Kind) -> Self {
        Self {
            model,
            initial: None,
            level: None,
            independent: None,
            knossos: false,
            total: None,
            negative_balances: false,
            no_stale_reads: false,
            limits: Limits::default(),
        }
    }

    /// Checks that each option applies to the model.
    ///
    /// # Errors
    ///
    /// The error names the first option that does not, and the models to which it applies.
    pub fn validate(&self) -> Result<(), String> {
        type Applies = fn(Kind) -> bool;
        let options: [(&str, bool, Applies); 7] = [
            ("initial", self.initial.is_some(), Kind::has_registers),
            ("level", self.level.is_some(), Kind::has_levels),
            ("independent", self.independent.is_some(), |kind| !kind.has_levels()),
            ("knossos", self.knossos, |kind| kind.has_registers() || kind == Kind::Object(ModelName::Mutex)),
            ("total", self.total.is_some(), |kind| kind == Kind::Bank),
            ("negative-balances", self.negative_balances, |kind| kind == Kind::Bank),
            ("no-stale-reads", self.no_stale_reads, |kind| kind == Kind::SetFull),
        ];
        let Some((name, _, applies)) = options.into_iter().find(|(_, set, applies)| *set && !applies(self.model))
        else {
            return Ok(());
        };
        let models: Vec<_> =
            Kind::all().filter(|kind| applies(*kind)).map(|kind| format!("`--model {kind}`")).collect();
        Err(format!("`--{name}` applies to {} only: remove it", models.join(", ")))
    }

    /// Checks a history in one of the [formats](crate::history). `monitor` follows a search for a linearization.
    ///
    /// # Errors
    ///
    /// Returns an error if the text is not a history of the model, if it allows no verdict, or if an option does not
    /// apply.
    pub fn check(&self, text: &str, monitor: &dyn Monitor) -> Result<Judgement, ReadError> {
        self.validate().map_err(|reason| ReadError::new(0, reason))?;
        let recording = read_recording(text)?;
        validate::recording(&recording, self.model, text)?;
        let mut history = recording.history;
        let is_independent = self.independent.unwrap_or_else(|| independent::is_certain(&history, self.model));
        let hint = (self.independent.is_none() && !is_independent && independent::is_possible(&history, self.model))
            .then_some("If the values are pairs `[key value]` of independent keys, add `--independent`.");
        if is_independent {
            independent::split(&mut history, self.model)?;
        }
        validate::values(&history, self.model)?;
        let mut judgement = self.judge(history, monitor).map_err(|error| match hint {
            Some(hint) => error.with_hint(hint),
            None => error,
        })?;
        match judgement.verdict {
            Verdict::Violated => judgement.text.extend(hint.map(|hint| format!("\n{hint}"))),
            Verdict::Consistent if !recording.has_invocations && self.needs_real_time() => {
                let reason = "it has no `invoke` events, so real time cannot be judged: record the invocations too";
                return Err(ReadError::new(0, reason));
            }
            Verdict::Consistent if is_independent => judgement.text.push_str(", with independent keys"),
            Verdict::Consistent | Verdict::Undecided => {}
        }
        Ok(judgement)
    }

    fn level(&self) -> Isolation {
        self.level.unwrap_or(Level::StrictSerializable.into())
    }

    /// Whether a pass says something about the order of operations in time.
    fn needs_real_time(&self) -> bool {
        match self.model {
            Kind::ListAppend | Kind::RwRegister => {
                matches!(self.level(), Isolation::Level(Level::StrictSerializable) | Isolation::StrongSnapshot)
            }
            Kind::Bank | Kind::LongFork | Kind::UniqueIds => false,
            Kind::Object(_) | Kind::MultiRegister | Kind::SetFull | Kind::TotalQueue | Kind::CounterBounds => true,
        }
    }

    fn judge(&self, history: RecordedHistory, monitor: &dyn Monitor) -> Result<Judgement, ReadError> {
        match self.model {
            Kind::Object(model) => objects::object(self, model, history, monitor),
            Kind::MultiRegister => objects::multi_register(self, history, monitor),
            Kind::ListAppend => Ok(self.isolation(&check_recorded_list_append(&history)?)),
            Kind::RwRegister => Ok(self.isolation(&check_recorded_rw_register(&history, RegisterOptions::default())?)),
            Kind::Bank => workloads::bank(self, history),
            Kind::SetFull => workloads::set_full(self, history),
            Kind::LongFork => workloads::long_fork(history),
            Kind::TotalQueue => workloads::total_queue(history),
            Kind::UniqueIds => workloads::unique_ids(history),
            Kind::CounterBounds => workloads::counter_bounds(history),
        }
    }

    fn isolation(&self, report: &Report) -> Judgement {
        let level = self.level();
        if report.provides(level) {
            return Verdict::Consistent
                .with(format!("{level} ({})", count(report.committed(), "committed transaction")));
        }
        let prohibited = report.anomalies().into_iter().filter(|anomaly| anomaly.violates(level));
        let names: Vec<String> = prohibited.map(|anomaly| anomaly.to_string()).collect();
        Verdict::Violated.with(format!("not {level}: {}\n\n{}", names.join(", "), report.to_string().trim_end()))
    }
}
