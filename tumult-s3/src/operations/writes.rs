//! Operations that store, copy and delete objects.

use hyper::header::HeaderMap;
use s3s::dto::{
    CopyObjectInput, CopyObjectOutput, CopyObjectResult, DeleteObjectInput, DeleteObjectOutput, DeleteObjectsInput,
    DeleteObjectsOutput, DeletedObject, ETag, Error, MetadataDirective, PutObjectInput, PutObjectOutput,
};
use s3s::{S3Request, S3Response, S3Result, s3_error};

use super::Answer;
use super::reads::copy_source;
use crate::checksum::{Algorithm, with_checksum};
use crate::conditions::{check_match, check_write};
use crate::request::{Payload, header, no_versions};
use crate::store::{Content, Object, Objects, Store};

/// Maximum number of keys in one `DeleteObjects`.
const DELETED_KEYS_MAX: usize = 1000;

pub(super) fn put_object(store: &mut Store, request: &S3Request<PutObjectInput>) -> Answer<PutObjectOutput> {
    let Payload { data, checksum, .. } = Payload::of(request).clone();
    let metadata = Payload::of(request).checked_metadata()?;
    let mut headers = HeaderMap::new();
    if let Some(checksum) = &checksum {
        checksum.add_to(&mut headers);
    }
    let object = Object::new(Content::new(data, checksum), metadata);
    let output = PutObjectOutput { e_tag: Some(object.content.etag.clone()), ..Default::default() };
    write(&mut store.bucket_mut(&request.input.bucket)?.objects, &request.input.key, &request.headers, object)?;
    Ok(S3Response::with_headers(output, headers))
}

pub(super) fn copy_object(store: &mut Store, request: &S3Request<CopyObjectInput>) -> Answer<CopyObjectOutput> {
    let input = &request.input;
    let source = copy_source(store, &request.headers)?;
    let requested = Algorithm::requested(&request.headers)?;
    let changes_storage =
        input.storage_class.is_some() || input.server_side_encryption.is_some() || requested.is_some();
    let metadata = match input.metadata_directive.as_ref().map(MetadataDirective::as_str) {
        Some(MetadataDirective::REPLACE) => Payload::of(request).checked_metadata()?,
        None | Some(MetadataDirective::COPY) => {
            if (&source.bucket, &source.key) == (&input.bucket, &input.key) && !changes_storage {
                return Err(s3_error!(InvalidRequest, "A copy of an object to itself must change its metadata."));
            }
            copied_metadata(&source.object.metadata, &Payload::of(request).metadata)
        }
        Some(other) => {
            return Err(s3_error!(InvalidArgument, "Unknown metadata directive `{other}`: expected COPY or REPLACE."));
        }
    };
    let Content { data, checksum, .. } = source.object.content;
    let algorithm = requested.or(checksum.map(|checksum| checksum.algorithm));
    let content = Content::new(data.clone(), algorithm.map(|algorithm| algorithm.compute(&data)));
    let result = CopyObjectResult {
        e_tag: Some(content.etag.clone()),
        last_modified: Some(content.modified.into()),
        ..Default::default()
    };
    let copy_object_result = Some(with_checksum!(result, content.checksum));
    write(&mut store.bucket_mut(&input.bucket)?.objects, &input.key, &request.headers, Object::new(content, metadata))?;
    Ok(S3Response::new(CopyObjectOutput { copy_object_result, ..Default::default() }))
}

/// Returns the metadata of the source, but the storage class and the encryption of the request.
fn copied_metadata(source: &HeaderMap, request: &HeaderMap) -> HeaderMap {
    let is_storage = |name: &str| name == "x-amz-storage-class" || name.starts_with("x-amz-server-side-encryption");
    let kept = source.iter().filter(|(name, _)| !is_storage(name.as_str()));
    let added = request.iter().filter(|(name, _)| is_storage(name.as_str()));
    kept.chain(added).map(|(name, value)| (name.clone(), value.clone())).collect()
}

/// Stores `object` if the conditions in `headers` hold.
pub(super) fn write(objects: &mut Objects, key: &str, headers: &HeaderMap, object: Object) -> S3Result<()> {
    check_write(headers, objects.get(key))?;
    objects.insert(key.to_owned(), object);
    Ok(())
}

pub(super) fn delete_object(store: &mut Store, request: &S3Request<DeleteObjectInput>) -> Answer<DeleteObjectOutput> {
    let input = &request.input;
    delete(&mut store.bucket_mut(&input.bucket)?.objects, &input.key, header(&request.headers, "if-match"))?;
    Ok(S3Response::new(DeleteObjectOutput::default()))
}

pub(super) fn delete_objects(
    store: &mut Store,
    request: &S3Request<DeleteObjectsInput>,
) -> Answer<DeleteObjectsOutput> {
    let objects = &mut store.bucket_mut(&request.input.bucket)?.objects;
    let (targets, is_quiet) = (&request.input.delete.objects, request.input.delete.quiet == Some(true));
    if !request.headers.contains_key("content-md5") && Payload::of(request).checksum.is_none() {
        return Err(s3_error!(InvalidRequest, "Missing required header: Content-MD5 or x-amz-checksum-*."));
    }
    if !(1..=DELETED_KEYS_MAX).contains(&targets.len()) {
        return Err(s3_error!(MalformedXML, "Cannot delete {} keys: expected 1 to {DELETED_KEYS_MAX}.", targets.len()));
    }
    if targets.iter().any(|target| target.version_id.is_some()) {
        return Err(no_versions());
    }
    let (mut deleted, mut errors) = (vec![], vec![]);
    for target in targets {
        let key = Some(target.key.clone());
        match delete(objects, &target.key, target.e_tag.as_ref().map(ETag::value)) {
            Ok(()) if is_quiet => {}
            Ok(()) => deleted.push(DeletedObject { key, ..Default::default() }),
            Err(error) => {
                let (code, message) = (Some(error.code().as_str().to_owned()), error.message().map(str::to_owned));
                errors.push(Error { code, key, message, version_id: None });
            }
        }
    }
    Ok(S3Response::new(DeleteObjectsOutput { deleted: Some(deleted), errors: Some(errors), ..Default::default() }))
}

fn delete(objects: &mut Objects, key: &str, if_match: Option<&str>) -> S3Result<()> {
    check_match(if_match, objects.get(key))?;
    objects.remove(key);
    Ok(())
}
