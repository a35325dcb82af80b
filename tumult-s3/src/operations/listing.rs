//! Operations that list objects, uploads, parts and buckets in pages.

use std::ops::Bound;

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use s3s::dto::{
    self, ChecksumAlgorithm, CommonPrefix, EncodingType, ListBucketsInput, ListBucketsOutput,
    ListMultipartUploadsInput, ListMultipartUploadsOutput, ListObjectsInput, ListObjectsOutput, ListObjectsV2Input,
    ListObjectsV2Output, ListPartsInput, ListPartsOutput, MultipartUpload, Part, StorageClass,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use super::Answer;
use super::uploads::find_upload;
use crate::checksum::{Checksum, with_checksum};
use crate::request::header;
use crate::store::{Object, Objects, PAGE_SIZE_MAX, Store};

pub(super) fn list_objects_v2(
    store: &mut Store,
    request: &S3Request<ListObjectsV2Input>,
) -> Answer<ListObjectsV2Output> {
    let input = &request.input;
    let after = input.continuation_token.as_deref().map(decode_token).transpose()?.or(input.start_after.clone());
    let query = Query {
        prefix: input.prefix.as_deref().unwrap_or_default(),
        delimiter: input.delimiter.as_deref(),
        after: after.as_deref().unwrap_or_default(),
        limit: page_limit(store, input.max_keys)?,
    };
    let encode = encoder(input.encoding_type.as_ref())?;
    let page = query.objects(&store.bucket(&input.bucket)?.objects);
    Ok(S3Response::new(ListObjectsV2Output {
        name: Some(input.bucket.clone()),
        prefix: Some(encode(query.prefix)),
        delimiter: query.delimiter.map(encode),
        start_after: input.start_after.as_deref().map(encode),
        continuation_token: input.continuation_token.clone(),
        encoding_type: input.encoding_type.clone(),
        max_keys: Some(input.max_keys.unwrap_or(PAGE_SIZE_MAX as i32)),
        key_count: Some(page.len() as i32),
        is_truncated: Some(page.next.is_some()),
        next_continuation_token: page.next.map(|name| BASE64.encode(name)),
        contents: Some(page.items.iter().map(|(key, object)| listed_object(encode(key), object)).collect()),
        common_prefixes: Some(page.common_prefixes(encode)),
        ..Default::default()
    }))
}

pub(super) fn list_objects(store: &mut Store, request: &S3Request<ListObjectsInput>) -> Answer<ListObjectsOutput> {
    let input = &request.input;
    let query = Query {
        prefix: input.prefix.as_deref().unwrap_or_default(),
        delimiter: input.delimiter.as_deref(),
        after: input.marker.as_deref().unwrap_or_default(),
        limit: page_limit(store, input.max_keys)?,
    };
    let encode = encoder(input.encoding_type.as_ref())?;
    let page = query.objects(&store.bucket(&input.bucket)?.objects);
    Ok(S3Response::new(ListObjectsOutput {
        name: Some(input.bucket.clone()),
        prefix: Some(encode(query.prefix)),
        delimiter: query.delimiter.map(encode),
        marker: Some(encode(query.after)),
        encoding_type: input.encoding_type.clone(),
        max_keys: Some(input.max_keys.unwrap_or(PAGE_SIZE_MAX as i32)),
        is_truncated: Some(page.next.is_some()),
        // Without a delimiter, clients of S3 must continue from the last key.
        next_marker: page.next.filter(|_| query.delimiter.is_some()).map(encode),
        contents: Some(page.items.iter().map(|(key, object)| listed_object(encode(key), object)).collect()),
        common_prefixes: Some(page.common_prefixes(encode)),
        ..Default::default()
    }))
}

fn listed_object(key: String, object: &Object) -> dto::Object {
    let content = &object.content;
    let checksum = content.checksum.as_ref();
    let class = header(&object.metadata, "x-amz-storage-class").unwrap_or(StorageClass::STANDARD);
    dto::Object {
        key: Some(key),
        e_tag: Some(content.etag.clone()),
        size: Some(content.size()),
        last_modified: Some(content.modified.into()),
        storage_class: Some(class.to_owned().into()),
        checksum_algorithm: checksum.map(|checksum| vec![ChecksumAlgorithm::from_static(checksum.algorithm.name())]),
        checksum_type: checksum.map(Checksum::kind),
        ..Default::default()
    }
}

pub(super) fn list_multipart_uploads(
    store: &mut Store,
    request: &S3Request<ListMultipartUploadsInput>,
) -> Answer<ListMultipartUploadsOutput> {
    let input = &request.input;
    let query = Query {
        prefix: input.prefix.as_deref().unwrap_or_default(),
        delimiter: input.delimiter.as_deref(),
        after: input.key_marker.as_deref().unwrap_or_default(),
        limit: page_limit(store, input.max_uploads)?,
    };
    let encode = encoder(input.encoding_type.as_ref())?;
    let id_marker = input.upload_id_marker.as_deref().filter(|id| !id.is_empty());
    let is_later = |key: &str, id: &str| key > query.after || key == query.after && id_marker.is_some_and(|m| id > m);
    let uploads = store.bucket(&input.bucket)?.uploads.iter().filter(|((key, id), _)| is_later(key, id));
    let page = query.page(uploads.map(|((key, id), upload)| (key.as_str(), (id, upload))));
    let last_item = page.items.last().filter(|(key, _)| Some(*key) == page.next);
    let listed = page.items.iter().map(|(key, (id, upload))| MultipartUpload {
        key: Some(encode(key)),
        upload_id: Some((*id).clone()),
        initiated: Some(upload.initiated.into()),
        ..Default::default()
    });
    Ok(S3Response::new(ListMultipartUploadsOutput {
        bucket: Some(input.bucket.clone()),
        prefix: input.prefix.as_deref().map(encode),
        delimiter: query.delimiter.map(encode),
        key_marker: Some(encode(query.after)),
        upload_id_marker: input.upload_id_marker.clone(),
        encoding_type: input.encoding_type.clone(),
        max_uploads: Some(input.max_uploads.unwrap_or(PAGE_SIZE_MAX as i32)),
        is_truncated: Some(page.next.is_some()),
        next_key_marker: page.next.map(encode),
        next_upload_id_marker: last_item.map(|(_, (id, _))| (*id).clone()),
        uploads: Some(listed.collect()),
        common_prefixes: Some(page.common_prefixes(encode)),
        ..Default::default()
    }))
}

pub(super) fn list_parts(store: &mut Store, request: &S3Request<ListPartsInput>) -> Answer<ListPartsOutput> {
    let input = &request.input;
    let limit = page_limit(store, input.max_parts)?;
    let after = input.part_number_marker.unwrap_or(0);
    let upload = find_upload(store, &input.bucket, &input.key, &input.upload_id)?;
    let mut rest = upload.parts.range((Bound::Excluded(after), Bound::Unbounded));
    let listed = rest.by_ref().take(limit).map(|(number, part)| {
        let listed = Part {
            part_number: Some(*number),
            e_tag: Some(part.etag.clone()),
            size: Some(part.size()),
            last_modified: Some(part.modified.into()),
            ..Default::default()
        };
        with_checksum!(listed, part.checksum)
    });
    let parts: Vec<Part> = listed.collect();
    let next = parts.last().and_then(|part| part.part_number).filter(|_| rest.next().is_some());
    Ok(S3Response::new(ListPartsOutput {
        bucket: Some(input.bucket.clone()),
        key: Some(input.key.clone()),
        upload_id: Some(input.upload_id.clone()),
        part_number_marker: Some(after),
        max_parts: Some(input.max_parts.unwrap_or(PAGE_SIZE_MAX as i32)),
        is_truncated: Some(next.is_some()),
        next_part_number_marker: next,
        parts: Some(parts),
        ..Default::default()
    }))
}

pub(super) fn list_buckets(store: &mut Store, request: &S3Request<ListBucketsInput>) -> Answer<ListBucketsOutput> {
    let input = &request.input;
    let after = input.continuation_token.as_deref().map(decode_token).transpose()?.unwrap_or_default();
    // S3 divides this list only on request.
    let limit = if input.max_buckets.is_some() { page_limit(store, input.max_buckets)? } else { usize::MAX };
    let query = Query { prefix: input.prefix.as_deref().unwrap_or_default(), delimiter: None, after: &after, limit };
    let later = store.buckets.iter().filter(|(name, _)| **name > after);
    let page = query.page(later.map(|(name, bucket)| (name.as_str(), bucket)));
    let listed = page.items.iter().map(|(name, bucket)| dto::Bucket {
        name: Some((*name).to_owned()),
        creation_date: Some(bucket.created.into()),
        ..Default::default()
    });
    Ok(S3Response::new(ListBucketsOutput {
        buckets: Some(listed.collect()),
        continuation_token: page.next.map(|name| BASE64.encode(name)),
        prefix: input.prefix.clone(),
        owner: None,
    }))
}

/// The selection of one page.
struct Query<'a> {
    prefix: &'a str,
    delimiter: Option<&'a str>,
    /// The last key or common prefix of the previous page.
    after: &'a str,
    limit: usize,
}

struct Page<'a, T> {
    items: Vec<(&'a str, T)>,
    prefixes: Vec<&'a str>,
    /// The last key or common prefix, if more follow.
    next: Option<&'a str>,
}

impl Query<'_> {
    fn objects<'a>(&self, objects: &'a Objects) -> Page<'a, &'a Object> {
        let start = if self.after < self.prefix { Bound::Included(self.prefix) } else { Bound::Excluded(self.after) };
        self.page(objects.range::<str, _>((start, Bound::Unbounded)).map(|(key, object)| (key.as_str(), object)))
    }

    /// Returns the first page of `entries`, which are sorted by key and follow the previous page.
    fn page<'a, T>(&self, entries: impl Iterator<Item = (&'a str, T)>) -> Page<'a, T> {
        let mut page = Page { items: vec![], prefixes: vec![], next: None };
        let mut last = None;
        let entries = entries.skip_while(|(key, _)| *key < self.prefix);
        for (key, item) in entries.take_while(|(key, _)| key.starts_with(self.prefix)) {
            let common_prefix = self.common_prefix(key);
            if common_prefix.is_some_and(|common| common <= last.unwrap_or(self.after)) {
                continue;
            }
            if page.len() == self.limit {
                page.next = last;
                break;
            }
            match common_prefix {
                Some(common) => page.prefixes.push(common),
                None => page.items.push((key, item)),
            }
            last = common_prefix.or(Some(key));
        }
        page
    }

    /// Returns `key` up to the first delimiter after the prefix.
    fn common_prefix<'a>(&self, key: &'a str) -> Option<&'a str> {
        let delimiter = self.delimiter.filter(|delimiter| !delimiter.is_empty())?;
        let position = key[self.prefix.len()..].find(delimiter)?;
        Some(&key[..self.prefix.len() + position + delimiter.len()])
    }
}

impl<T> Page<'_, T> {
    fn len(&self) -> usize {
        self.items.len() + self.prefixes.len()
    }

    fn common_prefixes(&self, encode: fn(&str) -> String) -> Vec<CommonPrefix> {
        self.prefixes.iter().map(|prefix| CommonPrefix { prefix: Some(encode(prefix)) }).collect()
    }
}

fn page_limit(store: &Store, requested: Option<i32>) -> S3Result<usize> {
    let Some(requested) = requested else { return Ok(store.limits.page_size) };
    let limit = usize::try_from(requested).map(|requested| requested.min(store.limits.page_size));
    limit.map_err(|_| s3_error!(InvalidArgument, "Invalid page size {requested}: expected 0 or more."))
}

fn decode_token(token: &str) -> S3Result<String> {
    let name = BASE64.decode(token).ok().and_then(|bytes| String::from_utf8(bytes).ok());
    name.ok_or_else(|| s3_error!(InvalidArgument, "The continuation token provided is incorrect."))
}

/// Returns the function that writes keys in the requested encoding.
fn encoder(encoding: Option<&EncodingType>) -> S3Result<fn(&str) -> String> {
    const ESCAPED: &AsciiSet = &NON_ALPHANUMERIC.remove(b'/').remove(b'-').remove(b'_').remove(b'.').remove(b'*');
    match encoding.map(EncodingType::as_str) {
        None => Ok(str::to_owned),
        Some(EncodingType::URL) => Ok(|key| utf8_percent_encode(key, ESCAPED).to_string().replace("%20", "+")),
        Some(other) => Err(s3_error!(InvalidArgument, "Unknown encoding type `{other}`: expected `url`.")),
    }
}
