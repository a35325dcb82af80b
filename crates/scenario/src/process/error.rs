//! Recognizes outputs of process functions that are errors, and returns their text for the report.

use std::any::Any;
use std::convert::Infallible;
use std::fmt::Debug;
use std::hash::{Hash, Hasher};

/// Returns the text of the error if `output` is an `Err`.
pub(crate) fn error_of<T: Debug + 'static>(output: &T) -> Option<String> {
    is_err(output).then(|| {
        let text = format!("{output:?}");
        let error = text.strip_prefix("Err(").and_then(|text| text.strip_suffix(')'));
        error.map_or_else(|| text.clone(), str::to_owned)
    })
}

/// Returns the text of the error if `output` is an `Err`, for outputs that may not implement `Debug`.
///
/// Only error types that are common in `main` functions are printed. The text for others names the type.
pub(crate) fn error_of_any<T: 'static>(output: &T) -> Option<String> {
    if !is_err(output) {
        return None;
    }
    let any: &dyn Any = output;
    let shown = shown::<String>(any)
        .or_else(|| shown::<Box<dyn std::error::Error>>(any))
        .or_else(|| shown::<Box<dyn std::error::Error + Send + Sync>>(any))
        .or_else(|| shown::<std::io::Error>(any))
        .or_else(|| shown::<&'static str>(any))
        .or_else(|| shown::<tumult_base::Error>(any));
    Some(shown.unwrap_or_else(|| {
        let name = std::any::type_name::<T>();
        format!("an `Err` of the type `{name}`; to see its text, return a `Result<(), Box<dyn std::error::Error>>`")
    }))
}

/// Returns the text of the error if `output` has the error type `E`, and no output or none that exists.
fn shown<E: Debug + 'static>(output: &dyn Any) -> Option<String> {
    let finite = output.downcast_ref::<Result<(), E>>().and_then(error_of);
    finite.or_else(|| output.downcast_ref::<Result<Infallible, E>>().and_then(error_of))
}

/// Returns whether `output` is a `Result` that is an `Err`.
///
/// The output may have any type, so this function cannot require a trait. It recognizes a `Result` by the name of its
/// type, and an `Err` by its discriminant. std promises the form of neither, so both are compared with known values.
///
/// # Panics
/// Panics if that fails for known values, because an error would then pass unnoticed.
fn is_err<T: 'static>(output: &T) -> bool {
    assert!(
        resembles_err(&Err::<u8, &str>("")) && !resembles_err(&Ok::<u8, &str>(0)) && !resembles_err(&Some(0)),
        "cannot tell whether a process has returned an `Err` with this version of Rust: update tumult, or use an older Rust"
    );
    resembles_err(output)
}

fn resembles_err<T>(value: &T) -> bool {
    variant_of(value) == variant_of(&Err::<(), ()>(()))
}

/// Returns the name of a value's type without its parameters, and a number for its variant.
fn variant_of<T>(value: &T) -> (Option<&'static str>, u64) {
    let mut number = Number(0);
    std::mem::discriminant(value).hash(&mut number);
    (std::any::type_name::<T>().split('<').next(), number.0)
}

/// A hasher that keeps the number of a discriminant.
struct Number(u64);

impl Hasher for Number {
    fn write(&mut self, bytes: &[u8]) {
        self.0 |= bytes.iter().fold(0, |all, b| all | u64::from(*b));
    }
    fn finish(&self) -> u64 {
        self.0
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::sim::Sim;

    #[derive(Debug)]
    #[expect(dead_code, reason = "the field is only printed")]
    struct Full {
        queue: u8,
    }

    /// An error type without `Debug`.
    struct Silent;

    /// Runs a client with this output, and returns the failure of the run.
    fn failure<T: Debug + 'static>(output: impl Fn() -> T + 'static) -> String {
        let mut sim = Sim::new(1);
        sim.client("client", move || {
            let output = output();
            async { output }
        });
        sim.try_run().unwrap_err().to_string()
    }

    #[test]
    fn failed_run_names_the_client_and_its_error() {
        let returned = |text| format!("client returned an error: {text}");
        assert!(failure(|| Err::<(), _>(Full { queue: 3 })).starts_with(&returned("Full { queue: 3 }")));
        assert!(failure(|| Err::<u64, _>(Full { queue: 3 })).starts_with(&returned("Full { queue: 3 }")));
        assert!(failure(|| Err::<Vec<u8>, _>("full")).starts_with(&returned("\"full\"")));
        let io = || Err::<u64, std::io::Error>(std::io::ErrorKind::TimedOut.into());
        assert!(failure(io).starts_with(&returned("Kind(TimedOut)")));
        let boxed = || Err::<u64, Box<dyn std::error::Error>>("full".into());
        assert!(failure(boxed).starts_with(&returned("\"full\"")));
    }

    #[test]
    fn failed_run_names_the_server_and_its_error() {
        let failure = |declare: fn(&mut Sim)| {
            let mut sim = Sim::new(1);
            declare(&mut sim);
            sim.client("client", || tumult_runtime::time::sleep(Duration::from_secs(1)));
            sim.try_run().unwrap_err().to_string()
        };
        let io = failure(|sim| {
            sim.process("server", || async { Err::<(), std::io::Error>(std::io::ErrorKind::TimedOut.into()) });
        });
        assert!(io.starts_with("server returned an error: Kind(TimedOut)"), "{io}");
        let silent = failure(|sim| {
            sim.process("server", || async { Err::<(), _>(Silent) });
        });
        assert!(silent.contains("Silent>`; to see its text, return a `Result<(), Box<dyn"), "{silent}");
    }

    #[test]
    fn other_outputs_are_not_errors() {
        assert_eq!(error_of(&5_u64), None);
        assert_eq!(error_of(&Ok::<u64, String>(5)), None);
        assert_eq!(error_of(&Some(5)), None);
        assert_eq!(error_of_any(&Ok::<u64, Silent>(5)), None);
    }

    #[test]
    fn error_in_a_niche_optimized_result_is_recognized() {
        assert!(is_err(&Err::<Infallible, Box<u8>>(Box::new(1))));
        assert!(is_err(&Err::<Box<u8>, ()>(())));
        assert!(!is_err(&Ok::<Box<u8>, ()>(Box::new(1))));
    }
}
