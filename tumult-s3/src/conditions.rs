//! The conditions of requests: `If-Match`, `If-None-Match`, `If-Modified-Since` and `If-Unmodified-Since`.

use hyper::header::HeaderMap;
use s3s::{S3Error, S3Result, s3_error};

use crate::request::header;
use crate::store::{Content, Object, no_such_key};

/// The result of the conditions of a read.
#[derive(Debug, PartialEq, Eq)]
pub(crate) enum Freshness {
    Modified,
    /// The client has this version already.
    NotModified,
}

/// Evaluates the conditions of a read, whose headers begin with `prefix`. As in RFC 9110, a condition on the entity tag
/// replaces the corresponding one on the time.
pub(crate) fn check_read(headers: &HeaderMap, prefix: &str, content: &Content) -> S3Result<Freshness> {
    let value = |name: &str| header(headers, &format!("{prefix}{name}"));
    let is_modified_since = |name| Some(content.modified > httpdate::parse_http_date(value(name)?).ok()?);
    let differs = |name| value(name).map(|etags| !matches(etags, content));
    if differs("if-match").or_else(|| is_modified_since("if-unmodified-since")) == Some(true) {
        return Err(precondition_failed());
    }
    Ok(match differs("if-none-match").or_else(|| is_modified_since("if-modified-since")) {
        Some(false) => Freshness::NotModified,
        _ => Freshness::Modified,
    })
}

/// Evaluates the conditions of a write that replaces `current`.
pub(crate) fn check_write(headers: &HeaderMap, current: Option<&Object>) -> S3Result<()> {
    match header(headers, "if-none-match") {
        Some("*") if current.is_some() => Err(precondition_failed()),
        Some("*") | None => check_match(header(headers, "if-match"), current),
        Some(other) => Err(s3_error!(NotImplemented, "Invalid If-None-Match `{other}`: a write accepts only `*`.")),
    }
}

/// Evaluates the `If-Match` of a write or a deletion.
pub(crate) fn check_match(etags: Option<&str>, current: Option<&Object>) -> S3Result<()> {
    match (etags, current) {
        (Some(_), None) => Err(no_such_key()),
        (Some(etags), Some(object)) if !matches(etags, &object.content) => Err(precondition_failed()),
        _ => Ok(()),
    }
}

fn matches(etags: &str, content: &Content) -> bool {
    etags == "*" || etags.split(',').any(|etag| content.has_etag(etag))
}

pub(crate) fn precondition_failed() -> S3Error {
    s3_error!(PreconditionFailed, "At least one of the pre-conditions you specified did not hold.")
}
