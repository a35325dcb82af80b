//! Operations on buckets.

use s3s::dto::{
    CreateBucketInput, CreateBucketOutput, DeleteBucketInput, DeleteBucketOutput, GetBucketLocationInput,
    GetBucketLocationOutput, HeadBucketInput, HeadBucketOutput,
};
use s3s::{S3Request, S3Response, s3_error};

use super::Answer;
use crate::store::{Bucket, REGION, Store};

/// Fails for an existing bucket, as S3 does in all regions but `us-east-1`.
pub(super) fn create_bucket(store: &mut Store, request: &S3Request<CreateBucketInput>) -> Answer<CreateBucketOutput> {
    let name = &request.input.bucket;
    if store.buckets.contains_key(name) {
        return Err(s3_error!(BucketAlreadyOwnedByYou, "The bucket `{name}` exists already, and you own it."));
    }
    store.buckets.insert(name.clone(), Bucket::new());
    Ok(S3Response::new(CreateBucketOutput { location: Some(format!("/{name}")), ..Default::default() }))
}

pub(super) fn delete_bucket(store: &mut Store, request: &S3Request<DeleteBucketInput>) -> Answer<DeleteBucketOutput> {
    let name = &request.input.bucket;
    if !store.bucket(name)?.objects.is_empty() {
        return Err(s3_error!(BucketNotEmpty, "The bucket `{name}` is not empty."));
    }
    store.buckets.remove(name);
    Ok(S3Response::new(DeleteBucketOutput::default()))
}

pub(super) fn head_bucket(store: &mut Store, request: &S3Request<HeadBucketInput>) -> Answer<HeadBucketOutput> {
    store.bucket(&request.input.bucket)?;
    Ok(S3Response::new(HeadBucketOutput { bucket_region: Some(REGION.to_owned()), ..Default::default() }))
}

pub(super) fn get_bucket_location(
    store: &mut Store,
    request: &S3Request<GetBucketLocationInput>,
) -> Answer<GetBucketLocationOutput> {
    store.bucket(&request.input.bucket)?;
    // The location of `us-east-1` is empty.
    Ok(S3Response::new(GetBucketLocationOutput::default()))
}
