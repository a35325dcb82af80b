//! Decides which failed requests are repeated, and when (OTLP 1.0, "Failures" and "Throttling").
//!
//! *Must never* repeat a request that the specification does not call retryable, or sooner than the collector asks.

use std::time::{Duration, Instant, SystemTime};

use tonic::{Code, Status};
use tonic_types::StatusExt as _;

use crate::error::Error;

/// Maximum number of attempts of a request.
const ATTEMPTS: u32 = 5;
/// The wait before the second attempt. It doubles with each further one.
const FIRST_WAIT: Duration = Duration::from_millis(250);

/// A failed request.
#[derive(Debug)]
pub(crate) struct Failure {
    pub(crate) reason: Reason,
    pub(crate) error: Error,
}

/// The reason why a request failed.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Reason {
    /// The collector cannot be reached or is busy. It may have named the time to wait.
    Temporary(Option<Duration>),
    /// The collector rejects this data and would reject it again.
    Rejected,
    /// The collector failed with this data; others may arrive.
    Failed,
    /// The collector does not accept this signal.
    Unsupported,
    /// The collector accepts nothing from this client.
    Denied,
}

impl Reason {
    /// Returns the reason for an HTTP status that is no success. `retry_after` is the header of that name.
    pub(crate) fn of_http(status: u16, retry_after: Option<&str>, now: SystemTime) -> Self {
        let wait = |text: &str| match text.parse() {
            Ok(seconds) => Some(Duration::from_secs(seconds)),
            Err(_) => httpdate::parse_http_date(text).ok()?.duration_since(now).ok(),
        };
        match status {
            429 | 502 | 503 | 504 => Self::Temporary(retry_after.map(str::trim).and_then(wait)),
            400 | 413 | 415 | 422 => Self::Rejected,
            404 | 405 | 501 => Self::Unsupported,
            500 => Self::Failed,
            _ => Self::Denied,
        }
    }

    /// Returns the reason for a gRPC status.
    pub(crate) fn of_grpc(status: &Status) -> Self {
        // An overloaded collector adds these details; one that finds the message too large does not.
        let retry = status.get_details_retry_info();
        let temporary = Self::Temporary(retry.as_ref().and_then(|retry| retry.retry_delay));
        match status.code() {
            Code::Cancelled
            | Code::DeadlineExceeded
            | Code::Aborted
            | Code::OutOfRange
            | Code::Unavailable
            | Code::DataLoss => temporary,
            Code::ResourceExhausted if retry.is_some() => temporary,
            // A status with a cause comes from the connection, not from the collector.
            Code::Unknown | Code::Internal if std::error::Error::source(status).is_some() => temporary,
            Code::InvalidArgument | Code::ResourceExhausted => Self::Rejected,
            Code::Unimplemented => Self::Unsupported,
            Code::Internal | Code::Unknown => Self::Failed,
            _ => Self::Denied,
        }
    }
}

/// Calls `attempt` again after temporary failures, with exponential back-off. No attempt begins after `timeout`.
pub(crate) fn retried<A>(
    timeout: Option<Duration>,
    mut attempt: impl FnMut() -> Result<A, Failure>,
) -> Result<A, Failure> {
    let begun = Instant::now();
    for n in 1..ATTEMPTS {
        let (asked, error) = match attempt() {
            Err(Failure { reason: Reason::Temporary(asked), error }) => (asked, error),
            other => return other,
        };
        // The random part keeps the jobs of a CI system from returning all at once.
        let wait = (FIRST_WAIT * 2_u32.pow(n - 1)).mul_f64(0.75 + fastrand::f64() / 2.0).max(asked.unwrap_or_default());
        if timeout.is_some_and(|timeout| begun.elapsed().saturating_add(wait) >= timeout) {
            let error = match asked {
                Some(asked) => error.and(&format!("the collector asks to wait {asked:.0?}: allow it with `--timeout`")),
                None => error,
            };
            return Err(Failure { reason: Reason::Temporary(asked), error });
        }
        std::thread::sleep(wait);
    }
    attempt()
}

#[cfg(test)]
mod tests {
    use tonic_types::ErrorDetails;

    use super::*;

    fn is_temporary(reason: Reason) -> bool {
        matches!(reason, Reason::Temporary(_))
    }

    #[test]
    fn exactly_the_codes_of_the_specification_are_retryable() {
        let http = (300..600).filter(|status| is_temporary(Reason::of_http(*status, Some("1"), SystemTime::now())));
        assert_eq!(http.collect::<Vec<_>>(), [429, 502, 503, 504]);
        let grpc = |status: fn(Code) -> Status| {
            (1..=16).filter(|code| is_temporary(Reason::of_grpc(&status(Code::from(*code))))).collect::<Vec<_>>()
        };
        assert_eq!(grpc(|code| Status::new(code, "")), [1, 4, 10, 11, 14, 15]);
        let with_retry_info = |code| Status::with_error_details(code, "", ErrorDetails::with_retry_info(None));
        assert_eq!(grpc(with_retry_info), [1, 4, 8, 10, 11, 14, 15]);
    }

    #[test]
    fn retry_after_is_a_number_of_seconds_or_a_date() {
        let now = httpdate::parse_http_date("Sun, 06 Nov 1994 08:49:37 GMT").unwrap();
        for (header, seconds) in [
            ("120", Some(120)),
            ("Sun, 06 Nov 1994 08:50:00 GMT", Some(23)),
            ("Sun, 06 Nov 1994 08:00:00 GMT", None),
            ("soon", None),
        ] {
            let expected = Reason::Temporary(seconds.map(Duration::from_secs));
            assert_eq!(Reason::of_http(503, Some(header), now), expected, "{header}");
        }
    }
}
