//! Operations as JSON arrays: `["append", 3, 2]`, `["w", 3, 1]`, `["r", 3, null]`.

use std::fmt;
use std::marker::PhantomData;

use serde::de::{Error, SeqAccess, Visitor};
use serde::{Deserialize, Deserializer, Serialize, Serializer};
use serde_json::Value;

use super::{HistoryError, ListOp, RegisterOp, RegisterOptions, Report, check_list_append, check_rw_register};
use crate::history::{Call, ReadError, RecordedHistory};
use crate::{History, Operation};

/// Checks a history of list-append transactions that was read from a file.
///
/// # Errors
///
/// A value is not a list of operations such as `["append", 3, 2]` and `["r", 3, [1, 2]]`, or [`check_list_append`]
/// rejects the history. The error names the line.
///
/// # Examples
///
/// ```
/// use tumult_check::{history, transactions::check_recorded_list_append};
///
/// let history = history::read(
///     "{:process 0, :type :ok, :f :txn, :value [[:append :x 1] [:append :y 1]]}
///      {:process 1, :type :ok, :f :txn, :value [[:r :x [1]] [:r :y nil]]}",
/// )?;
/// let report = check_recorded_list_append(&history)?;
/// assert_eq!(report.anomalies()[0].to_string(), "G-single");
/// # Ok::<(), history::ReadError>(())
/// ```
pub fn check_recorded_list_append(history: &RecordedHistory) -> Result<Report, ReadError> {
    let transactions: History<Vec<ListOp<Value, Value>>, _> = transactions(history)?;
    check_list_append(&transactions).map_err(|error| at_line(history, &error))
}

/// Checks a history of read-write-register transactions that was read from a file.
///
/// # Errors
///
/// A value is not a list of operations such as `["w", 3, 1]` and `["r", 3, 1]`, or [`check_rw_register`] rejects the
/// history. The error names the line.
pub fn check_recorded_rw_register(history: &RecordedHistory, options: RegisterOptions) -> Result<Report, ReadError> {
    let transactions: History<Vec<RegisterOp<Value, Value>>, _> = transactions(history)?;
    check_rw_register(&transactions, options).map_err(|error| at_line(history, &error))
}

fn at_line(history: &RecordedHistory, error: &HistoryError) -> ReadError {
    ReadError::new(history.operations[error.transaction()].input.line, error.to_string())
}

fn transactions<M: for<'de> Deserialize<'de>>(history: &RecordedHistory) -> Result<History<Vec<M>, Vec<M>>, ReadError> {
    let convert = |operation: &Operation<Call, Value>| {
        let read = |value: &Value| {
            let error = |error| ReadError::new(operation.input.line, format!("invalid transaction: {error}"));
            Vec::<M>::deserialize(value).map_err(error)
        };
        Ok(operation.with(read(&operation.input.value)?, operation.outcome.map(read).transpose()?))
    };
    Ok(History { operations: history.operations.iter().map(convert).collect::<Result<_, _>>()? })
}

impl<K: Serialize, V: Serialize> Serialize for ListOp<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Append { key, value } => ("append", key, value).serialize(serializer),
            Self::Read { key, values } => ("r", key, values).serialize(serializer),
        }
    }
}

impl<K: Serialize, V: Serialize> Serialize for RegisterOp<K, V> {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        match self {
            Self::Write { key, value } => ("w", key, value).serialize(serializer),
            Self::Read { key, value } => ("r", key, value).serialize(serializer),
        }
    }
}

impl<'de, K: Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for ListOp<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match deserializer.deserialize_seq(Parts::new("append"))? {
            Parsed::Write(key, value) => Self::Append { key, value },
            Parsed::Read(key, values) => Self::Read { key, values },
        })
    }
}

impl<'de, K: Deserialize<'de>, V: Deserialize<'de>> Deserialize<'de> for RegisterOp<K, V> {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Self, D::Error> {
        Ok(match deserializer.deserialize_seq(Parts::new("w"))? {
            Parsed::Write(key, value) => Self::Write { key, value },
            Parsed::Read(key, value) => Self::Read { key, value },
        })
    }
}

/// An operation that writes a `V` or reads an `R`.
enum Parsed<K, V, R> {
    Write(K, V),
    Read(K, Option<R>),
}

/// Reads the name of an operation, its key, and its value.
struct Parts<K, V, R> {
    write: &'static str,
    parsed: PhantomData<Parsed<K, V, R>>,
}

impl<K, V, R> Parts<K, V, R> {
    fn new(write: &'static str) -> Self {
        Self { write, parsed: PhantomData }
    }
}

impl<'de, K, V, R> Visitor<'de> for Parts<K, V, R>
where
    K: Deserialize<'de>,
    V: Deserialize<'de>,
    R: Deserialize<'de>,
{
    type Value = Parsed<K, V, R>;

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "an operation such as [\"{}\", 3, 1] or [\"r\", 3, null]", self.write)
    }

    fn visit_seq<A: SeqAccess<'de>>(self, mut parts: A) -> Result<Self::Value, A::Error> {
        let missing = |position| A::Error::invalid_length(position, &self);
        let name: String = parts.next_element()?.ok_or_else(|| missing(0))?;
        let key = parts.next_element()?.ok_or_else(|| missing(1))?;
        match name.as_str() {
            "r" => Ok(Parsed::Read(key, parts.next_element()?.flatten())),
            write if write == self.write => Ok(Parsed::Write(key, parts.next_element()?.ok_or_else(|| missing(2))?)),
            _ => Err(A::Error::custom(format!("unknown operation `{name}`: expected `{}` or `r`", self.write))),
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::{Value, from_str, to_string};

    use crate::history;
    use crate::transactions::{ListOp, RegisterOp, check_recorded_list_append};

    #[test]
    fn operations_are_written_as_they_are_read() {
        let lists = r#"[["append",3,2],["r",3,[1,2]],["r",4,null]]"#;
        assert_eq!(to_string(&from_str::<Vec<ListOp>>(lists).unwrap()).unwrap(), lists);
        let registers = r#"[["w","x",2],["r","x",2],["r","y",null]]"#;
        assert_eq!(to_string(&from_str::<Vec<RegisterOp<String>>>(registers).unwrap()).unwrap(), registers);
    }

    #[test]
    fn an_invalid_operation_is_refused_with_the_reason() {
        let error = |json| from_str::<ListOp<Value, Value>>(json).unwrap_err().to_string();
        assert!(error(r#"["w", 3, 1]"#).starts_with("unknown operation `w`: expected `append` or `r`"));
        assert!(error(r#"["append", 3]"#).contains(r#"expected an operation such as ["append", 3, 1]"#));
        assert!(error("7").contains(r#"expected an operation such as ["append", 3, 1]"#));
    }

    #[test]
    fn a_refused_history_names_the_line() {
        let refused = |text: &str| {
            let history = history::read(text).unwrap();
            check_recorded_list_append(&history).unwrap_err()
        };
        let append = "{:process 0, :type :ok, :f :txn, :value [[:append :x 1]]}";
        let twice = refused(&format!("{append}\n{append}"));
        assert_eq!(twice.line(), 2);
        assert!(twice.to_string().contains("write each value to a key at most once"));
        assert!(refused("{:process 0, :type :ok, :f :txn, :value 3}").to_string().contains("invalid transaction"));
    }
}
