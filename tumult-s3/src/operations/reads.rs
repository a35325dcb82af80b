//! Operations that read an object.

use std::ops;

use bytes::Bytes;
use hyper::StatusCode;
use hyper::header::{ACCEPT_RANGES, CONTENT_LENGTH, CONTENT_RANGE, CONTENT_TYPE, ETAG, LAST_MODIFIED};
use hyper::header::{HeaderMap, HeaderValue};
use percent_encoding::percent_decode_str;
use s3s::dto::{GetObjectInput, GetObjectOutput, HeadObjectInput, HeadObjectOutput, Range};
use s3s::{Body, S3Error, S3ErrorCode, S3Request, S3Response, S3Result, s3_error};

use super::Answer;
use crate::conditions::{Freshness, check_read, precondition_failed};
use crate::request::{header, no_versions, parameter};
use crate::store::{Object, Store, http_date};

/// The headers of an answer that a parameter of the request can replace.
const OVERRIDABLE_HEADERS: [&str; 6] =
    ["cache-control", "content-disposition", "content-encoding", "content-language", "content-type", "expires"];

pub(super) fn get_object(store: &mut Store, request: &S3Request<GetObjectInput>) -> Answer<GetObjectOutput> {
    let input = &request.input;
    let (data, headers) = read(store.object(&input.bucket, &input.key)?, request, input.range, input.part_number)?;
    let output = GetObjectOutput { body: Some(Body::from(data).into()), ..Default::default() };
    Ok(S3Response::with_headers(output, headers))
}

pub(super) fn head_object(store: &mut Store, request: &S3Request<HeadObjectInput>) -> Answer<HeadObjectOutput> {
    let input = &request.input;
    let (_, headers) = read(store.object(&input.bucket, &input.key)?, request, input.range, input.part_number)?;
    Ok(S3Response::with_headers(HeadObjectOutput::default(), headers))
}

/// Returns the selected data, and the headers of the answer.
fn read<T>(
    object: &Object,
    request: &S3Request<T>,
    range: Option<Range>,
    part_number: Option<i32>,
) -> S3Result<(Bytes, HeaderMap)> {
    let text = |text: &str| HeaderValue::try_from(text).expect("ranges are ASCII");
    let content = &object.content;
    let etag = content.etag.to_http_header().map_err(S3Error::internal_error)?;
    let mut headers = HeaderMap::from_iter([(ETAG, etag), (LAST_MODIFIED, http_date(content.modified))]);
    if check_read(&request.headers, "", content)? == Freshness::NotModified {
        let mut not_modified = S3Error::new(S3ErrorCode::NotModified);
        not_modified.set_status_code(StatusCode::NOT_MODIFIED);
        not_modified.set_headers(headers);
        return Err(not_modified);
    }

    let size = content.data.len();
    let selected = match (range, part_number) {
        (None, None) => None,
        (Some(range), None) => Some(range.check(size as u64).map(|range| range.start as usize..range.end as usize)?),
        (None, Some(number)) => Some(part_range(object, number)?),
        (Some(_), Some(_)) => return Err(s3_error!(InvalidRequest, "Cannot specify both Range and partNumber.")),
    };
    let data = if let Some(range) = selected.filter(|range| !range.is_empty()) {
        headers.insert(CONTENT_RANGE, text(&format!("bytes {}-{}/{size}", range.start, range.end - 1)));
        content.data.slice(range)
    } else if part_number.is_some() {
        Bytes::new()
    } else {
        content.data.clone()
    };

    headers.insert(CONTENT_LENGTH, data.len().into());
    headers.insert(ACCEPT_RANGES, text("bytes"));
    headers.insert(CONTENT_TYPE, text("binary/octet-stream"));
    headers.extend(object.metadata.clone());
    for name in OVERRIDABLE_HEADERS {
        if let Some(value) = parameter(&request.uri, &format!("response-{name}")) {
            let invalid = |_| s3_error!(InvalidArgument, "Invalid `response-{name}`: expected the value of a header.");
            headers.insert(name, HeaderValue::from_bytes(value.as_bytes()).map_err(invalid)?);
        }
    }
    if part_number.is_some() && !object.part_sizes.is_empty() {
        headers.insert("x-amz-mp-parts-count", object.part_sizes.len().into());
    }
    let wants_checksum = header(&request.headers, "x-amz-checksum-mode") == Some("ENABLED");
    if let Some(checksum) = content.checksum.as_ref().filter(|_| wants_checksum && data.len() == size) {
        checksum.add_to(&mut headers);
    }
    Ok((data, headers))
}

/// Returns the position of a part. An object that was stored at once has one part.
fn part_range(object: &Object, number: i32) -> S3Result<ops::Range<usize>> {
    let whole = [object.content.data.len()];
    let sizes = if object.part_sizes.is_empty() { &whole[..] } else { &object.part_sizes };
    let index = super::uploads::check_part_number(number)? as usize - 1;
    let Some(size) = sizes.get(index) else {
        let code = S3ErrorCode::Custom("InvalidPartNumber".into());
        let mut error = S3Error::with_message(code, "The requested partnumber is not satisfiable.");
        error.set_status_code(StatusCode::RANGE_NOT_SATISFIABLE);
        return Err(error);
    };
    let start = sizes[..index].iter().sum();
    Ok(start..start + size)
}

/// The source of a copy.
pub(super) struct CopySource {
    pub(super) bucket: String,
    pub(super) key: String,
    pub(super) object: Object,
}

/// Returns the source of a copy, if its conditions hold. `s3s` would end the key at an encoded question mark.
pub(super) fn copy_source(store: &Store, headers: &HeaderMap) -> S3Result<CopySource> {
    let source = header(headers, "x-amz-copy-source").unwrap_or_default();
    if source.contains("?versionId=") {
        return Err(no_versions());
    }
    let source = percent_decode_str(source).decode_utf8_lossy();
    let Some((bucket, key)) = source.trim_start_matches('/').split_once('/') else {
        return Err(s3_error!(InvalidArgument, "Invalid copy source `{source}`: expected `bucket/key`."));
    };
    let object = store.object(bucket, key)?.clone();
    match check_read(headers, "x-amz-copy-source-", &object.content)? {
        Freshness::Modified => Ok(CopySource { bucket: bucket.to_owned(), key: key.to_owned(), object }),
        Freshness::NotModified => Err(precondition_failed()),
    }
}
