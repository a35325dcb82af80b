//! Prepares a request for `s3s`: removes its signature, decodes its body, and verifies its checksums.

use std::borrow::Cow;

use bytes::Bytes;
use hyper::header::{AUTHORIZATION, CONTENT_ENCODING, CONTENT_LENGTH, CONTENT_TYPE, EXPIRES, RANGE};
use hyper::header::{HeaderMap, HeaderName, HeaderValue};
use hyper::http::request::Parts;
use hyper::{Method, Request, Uri};
use s3s::dto::Range;
use s3s::{S3Request, S3Result, s3_error};

use crate::checksum::{self, Checksum};

/// The beginnings of the headers that S3 stores with an object, and returns with it.
const STORED_HEADERS: [&str; 9] = [
    "cache-control",
    "content-disposition",
    "content-encoding",
    "content-language",
    "content-type",
    "expires",
    "x-amz-meta-",
    "x-amz-server-side-encryption",
    "x-amz-storage-class",
];

/// The beginnings of headers that ask for behaviour which the server lacks. Ignoring them would give wrong answers.
const REFUSED_HEADERS: [&str; 8] = [
    "x-amz-bucket-object-lock-",
    "x-amz-checksum-md5",
    "x-amz-checksum-sha512",
    "x-amz-checksum-xxhash",
    "x-amz-if-match-",
    "x-amz-object-lock-",
    "x-amz-server-side-encryption-customer-",
    "x-amz-write-offset-bytes",
];

/// Maximum number of bytes in all names and values of the user's metadata. The prefix `x-amz-meta-` does not count.
const METADATA_BYTES_MAX: usize = 2048;

/// The verified contents of a request, which it carries as an extension.
#[derive(Clone, Debug)]
pub(crate) struct Payload {
    pub(crate) data: Bytes,
    pub(crate) checksum: Option<Checksum>,
    /// The headers to store with the object.
    pub(crate) metadata: HeaderMap,
}

impl Payload {
    pub(crate) fn of<T>(request: &S3Request<T>) -> &Self {
        request.extensions.get().expect("each request was prepared")
    }

    /// Returns the headers to store with a new object, or an error if the user's metadata is too large.
    pub(crate) fn checked_metadata(&self) -> S3Result<HeaderMap> {
        let size: usize = self
            .metadata
            .iter()
            .filter_map(|(name, value)| name.as_str().strip_prefix("x-amz-meta-").map(|key| key.len() + value.len()))
            .sum();
        if size <= METADATA_BYTES_MAX {
            return Ok(self.metadata.clone());
        }
        Err(s3_error!(MetadataTooLarge, "The metadata has {size} bytes: expected at most {METADATA_BYTES_MAX}."))
    }
}

/// Returns the value of a header. `s3s` refuses requests with values that are no text.
pub(crate) fn header<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    headers.get(name)?.to_str().ok()
}

/// Returns the decoded value of a parameter in the query of `uri`.
pub(crate) fn parameter<'a>(uri: &'a Uri, name: &str) -> Option<Cow<'a, str>> {
    form_urlencoded::parse(uri.query()?.as_bytes()).find(|pair| pair.0 == name).map(|pair| pair.1)
}

/// Returns an anonymous request with a plain body and a [`Payload`].
pub(crate) fn prepare(mut head: Parts, mut data: Bytes) -> S3Result<Request<s3s::Body>> {
    remove_signature(&mut head)?;
    let headers = &mut head.headers;
    if header(headers, "x-amz-content-sha256").is_some_and(|hash| hash.starts_with("STREAMING-")) {
        data = decode_chunks(&data, headers).ok_or_else(|| s3_error!(IncompleteBody, "Invalid aws-chunked body."))?;
    }
    headers.insert(CONTENT_LENGTH, data.len().into());
    refuse_unsupported(&head)?;

    checksum::verify_md5(&head.headers, &data)?;
    let checksum = Checksum::from_headers(&head.headers)?;
    // The checksum of `CompleteMultipartUpload` is that of the object.
    if let Some(checksum) = checksum.as_ref().filter(|_| !is_completion(&head.method, &head.uri)) {
        checksum.verify(&checksum.algorithm.compute(&data))?;
    }

    let is_stored = |name: &HeaderName| STORED_HEADERS.iter().any(|start| name.as_str().starts_with(start));
    let stored = head.headers.iter().filter(|(name, _)| is_stored(name));
    let metadata = stored.map(|(name, value)| (name.clone(), value.clone())).collect();
    // `s3s` refuses values of these headers that S3 stores or ignores.
    head.headers.remove(CONTENT_TYPE);
    head.headers.remove(EXPIRES);
    if header(&head.headers, "range").is_some_and(|range| Range::parse(range).is_err()) {
        head.headers.remove(RANGE);
    }
    head.extensions.insert(Payload { data: data.clone(), checksum, metadata });
    Ok(Request::from_parts(head, data.into()))
}

/// Returns whether the request is a `CompleteMultipartUpload`.
pub(crate) fn is_completion(method: &Method, uri: &Uri) -> bool {
    method == Method::POST && parameter(uri, "uploadId").is_some()
}

fn refuse_unsupported(head: &Parts) -> S3Result<()> {
    let mut names = head.headers.keys().map(HeaderName::as_str);
    if let Some(name) = names.find(|name| REFUSED_HEADERS.iter().any(|start| name.starts_with(start))) {
        return Err(s3_error!(NotImplemented, "The simulated S3 does not implement the header `{name}`: omit it."));
    }
    if parameter(&head.uri, "versionId").is_some() {
        return Err(no_versions());
    }
    Ok(())
}

pub(crate) fn no_versions() -> s3s::S3Error {
    s3_error!(NotImplemented, "The simulated S3 has no versions of objects: omit the version ID.")
}

/// Removes the signature from the headers, or from the query of a presigned URL. So all credentials are accepted.
fn remove_signature(head: &mut Parts) -> S3Result<()> {
    head.headers.remove(AUTHORIZATION);
    if let Some(query) = head.uri.query() {
        let is_signature = |pair: &str| pair.starts_with("X-Amz-Signature=") || pair.starts_with("Signature=");
        let kept: Vec<_> = query.split('&').filter(|pair| !is_signature(pair)).collect();
        head.uri = format!("{}?{}", head.uri.path(), kept.join("&")).parse().map_err(|_| s3_error!(InvalidURI))?;
    }
    Ok(())
}

/// Decodes a body in the encoding `aws-chunked`, and moves its trailers to `headers`. Returns `None` if it is malformed.
fn decode_chunks(mut rest: &[u8], headers: &mut HeaderMap) -> Option<Bytes> {
    let mut data = vec![];
    loop {
        let (line, after) = rest.split_at(rest.iter().position(|byte| *byte == b'\n')? + 1);
        // A signature may follow the size.
        let size = usize::from_str_radix(str::from_utf8(line).ok()?.split([';', '\r']).next()?, 16).ok()?;
        if size == 0 {
            rest = after;
            break;
        }
        let (chunk, after) = after.split_at_checked(size)?;
        data.extend_from_slice(chunk);
        rest = after.strip_prefix(b"\r\n")?;
    }
    for (name, value) in str::from_utf8(rest).ok()?.lines().filter_map(|line| line.split_once(':')) {
        headers.insert(HeaderName::try_from(name).ok()?, HeaderValue::try_from(value.trim()).ok()?);
    }
    let encodings = headers.get_all(CONTENT_ENCODING).iter().filter_map(|value| value.to_str().ok());
    let encodings = encodings.flat_map(|list| list.split(',')).map(str::trim);
    let others = encodings.filter(|encoding| *encoding != "aws-chunked").collect::<Vec<_>>().join(",");
    headers.remove(CONTENT_ENCODING);
    if !others.is_empty() {
        headers.insert(CONTENT_ENCODING, others.try_into().ok()?);
    }
    (header(headers, "x-amz-decoded-content-length")?.parse() == Ok(data.len())).then(|| data.into())
}
