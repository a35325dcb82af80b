//! Operations of multi-part uploads.

use std::collections::BTreeMap;

use bytes::Bytes;
use hyper::header::HeaderMap;
use s3s::dto::{
    AbortMultipartUploadInput, AbortMultipartUploadOutput, ChecksumAlgorithm, ChecksumType,
    CompleteMultipartUploadOutput, CompletedPart, CopyPartResult, CreateMultipartUploadInput,
    CreateMultipartUploadOutput, Range, UploadPartCopyInput, UploadPartCopyOutput, UploadPartInput, UploadPartOutput,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use super::Answer;
use super::reads::copy_source;
use super::writes::write;
use crate::checksum::{Algorithm, Checksum, checksum_field, with_checksum};
use crate::request::{Payload, header};
use crate::store::{Content, Object, Store, Upload, UploadChecksum, now};

const PART_NUMBER_MAX: i32 = 10_000;

pub(super) fn create_multipart_upload(
    store: &mut Store,
    request: &S3Request<CreateMultipartUploadInput>,
) -> Answer<CreateMultipartUploadOutput> {
    let input = &request.input;
    let kind = input.checksum_type.as_ref().map(ChecksumType::as_str);
    let checksum = upload_checksum(Algorithm::requested(&request.headers)?, kind)?;
    let metadata = Payload::of(request).checked_metadata()?;
    let id = format!("upload-{:010}", store.uploads_created);
    let upload = Upload { initiated: now(), metadata, checksum, parts: BTreeMap::new() };
    store.bucket_mut(&input.bucket)?.uploads.insert((input.key.clone(), id.clone()), upload);
    store.uploads_created += 1;
    Ok(S3Response::new(CreateMultipartUploadOutput {
        bucket: Some(input.bucket.clone()),
        key: Some(input.key.clone()),
        upload_id: Some(id),
        checksum_algorithm: checksum.map(|checksum| ChecksumAlgorithm::from_static(checksum.algorithm().name())),
        checksum_type: checksum.map(|checksum| match checksum {
            UploadChecksum::Composite(_) => ChecksumType::from_static(ChecksumType::COMPOSITE),
            UploadChecksum::FullObject(_) => ChecksumType::from_static(ChecksumType::FULL_OBJECT),
        }),
        ..Default::default()
    }))
}

/// Returns the checksum of an upload, if S3 allows this algorithm for this type.
fn upload_checksum(algorithm: Option<Algorithm>, kind: Option<&str>) -> S3Result<Option<UploadChecksum>> {
    use Algorithm::{Crc32, Crc32c, Crc64Nvme, Sha1, Sha256};
    match (algorithm, kind) {
        (None, None) => Ok(None),
        (Some(algorithm @ Crc64Nvme), None)
        | (Some(algorithm @ (Crc32 | Crc32c | Crc64Nvme)), Some(ChecksumType::FULL_OBJECT)) => {
            Ok(Some(UploadChecksum::FullObject(algorithm)))
        }
        (Some(algorithm @ (Crc32 | Crc32c | Sha1 | Sha256)), None | Some(ChecksumType::COMPOSITE)) => {
            Ok(Some(UploadChecksum::Composite(algorithm)))
        }
        (_, Some(kind)) => Err(s3_error!(InvalidRequest, "The checksum type {kind} needs another checksum algorithm.")),
    }
}

pub(super) fn upload_part(store: &mut Store, request: &S3Request<UploadPartInput>) -> Answer<UploadPartOutput> {
    let input = &request.input;
    let Payload { data, checksum, .. } = Payload::of(request).clone();
    let number = check_part_number(input.part_number)?;
    let upload = find_upload(store, &input.bucket, &input.key, &input.upload_id)?;
    match (upload.checksum, checksum.as_ref().map(|checksum| checksum.algorithm)) {
        (Some(expected), sent) if sent == Some(expected.algorithm()) => {}
        (None, _) | (Some(UploadChecksum::FullObject(_)), None) => {}
        (Some(expected), _) => {
            let name = expected.algorithm().name();
            return Err(s3_error!(InvalidRequest, "The upload was created with {name}: send it with each part."));
        }
    }
    let part = Content::new(data, checksum);
    let output = UploadPartOutput { e_tag: Some(part.etag.clone()), ..Default::default() };
    let output = with_checksum!(output, part.checksum);
    upload.parts.insert(number, part);
    Ok(S3Response::new(output))
}

pub(super) fn upload_part_copy(
    store: &mut Store,
    request: &S3Request<UploadPartCopyInput>,
) -> Answer<UploadPartCopyOutput> {
    let input = &request.input;
    let number = check_part_number(input.part_number)?;
    let source = copy_source(store, &request.headers)?.object.content.data;
    let data = copied_range(source, input.copy_source_range.as_deref())?;
    let upload = find_upload(store, &input.bucket, &input.key, &input.upload_id)?;
    let part = Content::new(data.clone(), upload.checksum.map(|checksum| checksum.algorithm().compute(&data)));
    let result = CopyPartResult {
        e_tag: Some(part.etag.clone()),
        last_modified: Some(part.modified.into()),
        ..Default::default()
    };
    let copy_part_result = Some(with_checksum!(result, part.checksum));
    upload.parts.insert(number, part);
    Ok(S3Response::new(UploadPartCopyOutput { copy_part_result, ..Default::default() }))
}

fn copied_range(source: Bytes, range: Option<&str>) -> S3Result<Bytes> {
    let Some(range) = range else { return Ok(source) };
    match Range::parse(range) {
        Ok(Range::Int { first, last: Some(last) }) if last < source.len() as u64 => {
            Ok(source.slice(first as usize..=last as usize))
        }
        _ => {
            let size = source.len();
            Err(s3_error!(InvalidArgument, "Invalid range `{range}`: expected `bytes=first-last` within {size} bytes."))
        }
    }
}

pub(super) fn abort_multipart_upload(
    store: &mut Store,
    request: &S3Request<AbortMultipartUploadInput>,
) -> Answer<AbortMultipartUploadOutput> {
    let input = &request.input;
    let uploads = &mut store.bucket_mut(&input.bucket)?.uploads;
    uploads.remove(&(input.key.clone(), input.upload_id.clone())).ok_or_else(no_such_upload)?;
    Ok(S3Response::new(AbortMultipartUploadOutput::default()))
}

/// A request to complete an upload.
pub(super) struct Completion<'a> {
    pub(super) bucket: &'a str,
    pub(super) key: &'a str,
    pub(super) upload_id: &'a str,
    pub(super) parts: Vec<CompletedPart>,
    pub(super) headers: &'a HeaderMap,
}

/// Replaces the upload by its object. After an error, the upload still exists.
pub(super) fn complete_multipart_upload(
    store: &mut Store,
    completion: Completion<'_>,
) -> S3Result<CompleteMultipartUploadOutput> {
    let Completion { bucket, key, upload_id, parts, headers } = completion;
    let min_size = store.limits.min_part_size;
    let upload = &*find_upload(store, bucket, key, upload_id)?;
    if parts.is_empty() {
        return Err(s3_error!(InvalidRequest, "You must specify at least one part."));
    }
    check_part_order(upload, &parts)?;
    let parts = parts.into_iter().map(|part| find_part(upload, part)).collect::<S3Result<Vec<_>>>()?;
    if let Some(size) = parts.iter().rev().skip(1).map(|part| part.data.len() as u64).find(|size| *size < min_size.0) {
        return Err(s3_error!(EntityTooSmall, "A part has {size} bytes: all but the last need {}.", min_size.0));
    }

    let mut content = Content::joined(&parts);
    check_object_size(headers, content.data.len())?;
    content.checksum = upload.checksum.map(|checksum| match checksum {
        UploadChecksum::FullObject(algorithm) => algorithm.compute(&content.data),
        UploadChecksum::Composite(algorithm) => {
            algorithm.compose(&parts.iter().filter_map(|part| part.checksum.as_ref()).collect::<Vec<_>>())
        }
    });
    if let Some(sent) = Checksum::from_headers(headers)? {
        sent.verify(&content.checksum.clone().unwrap_or_else(|| sent.algorithm.compute(&content.data)))?;
    }
    let output = CompleteMultipartUploadOutput {
        bucket: Some(bucket.to_owned()),
        key: Some(key.to_owned()),
        e_tag: Some(content.etag.clone()),
        checksum_type: content.checksum.as_ref().map(Checksum::kind),
        ..Default::default()
    };
    let output = with_checksum!(output, content.checksum);
    let part_sizes = parts.iter().map(|part| part.data.len()).collect();
    let object = Object { content, metadata: upload.metadata.clone(), part_sizes };

    let bucket = store.bucket_mut(bucket)?;
    write(&mut bucket.objects, key, headers, object)?;
    bucket.uploads.remove(&(key.to_owned(), upload_id.to_owned()));
    Ok(output)
}

/// Checks that the numbers of `parts` ascend. With a composite checksum, they must also begin at 1 and have no gap.
fn check_part_order(upload: &Upload, parts: &[CompletedPart]) -> S3Result<()> {
    if !parts.is_sorted_by(|a, b| a.part_number < b.part_number) {
        return Err(s3_error!(InvalidPartOrder, "The list of parts was not in ascending order."));
    }
    let mut numbers = parts.iter().zip(1..=PART_NUMBER_MAX);
    if matches!(upload.checksum, Some(UploadChecksum::Composite(_)))
        && let Some((_, gap)) = numbers.find(|(part, next)| part.part_number.is_some_and(|number| number > *next))
    {
        return Err(s3_error!(
            InvalidPartOrder,
            "Part {gap} is missing: a composite checksum needs consecutive parts."
        ));
    }
    Ok(())
}

/// Compares the header `x-amz-mp-object-size`, if there is one, with the `size` of the listed parts.
fn check_object_size(headers: &HeaderMap, size: usize) -> S3Result<()> {
    match header(headers, "x-amz-mp-object-size") {
        Some(sent) if sent.parse::<usize>() != Ok(size) => {
            Err(s3_error!(InvalidRequest, "Invalid x-amz-mp-object-size `{sent}`: the parts have {size} bytes."))
        }
        _ => Ok(()),
    }
}

/// Returns the stored part with the number, the entity tag and the checksum of `listed`.
fn find_part(upload: &Upload, mut listed: CompletedPart) -> S3Result<&Content> {
    let (Some(number), Some(etag)) = (listed.part_number, listed.e_tag.take()) else {
        return Err(s3_error!(MalformedXML, "Each part needs a PartNumber and an ETag."));
    };
    let invalid = || s3_error!(InvalidPart, "Part {number} was not uploaded, or has another entity tag or checksum.");
    let part = upload.parts.get(&number).filter(|part| part.has_etag(etag.value())).ok_or_else(invalid)?;
    let Some(checksum) = &part.checksum else { return Ok(part) };
    match (checksum_field!(listed, checksum.algorithm), upload.checksum) {
        (Some(value), _) if *value != checksum.value => Err(invalid()),
        (None, Some(UploadChecksum::Composite(algorithm))) => {
            Err(s3_error!(InvalidRequest, "The {} of part {number} is missing in the request.", algorithm.name()))
        }
        _ => Ok(part),
    }
}

pub(super) fn find_upload<'a>(store: &'a mut Store, bucket: &str, key: &str, id: &str) -> S3Result<&'a mut Upload> {
    store.bucket_mut(bucket)?.uploads.get_mut(&(key.to_owned(), id.to_owned())).ok_or_else(no_such_upload)
}

fn no_such_upload() -> s3s::S3Error {
    s3_error!(NoSuchUpload, "The upload does not exist. It may have been aborted or completed.")
}

pub(super) fn check_part_number(number: i32) -> S3Result<i32> {
    if (1..=PART_NUMBER_MAX).contains(&number) {
        return Ok(number);
    }
    Err(s3_error!(InvalidArgument, "Invalid part number {number}: expected 1 to {PART_NUMBER_MAX}."))
}
