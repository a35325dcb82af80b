//! Programs that use `object_store`.

use std::time::Duration;

use object_store::aws::{AmazonS3, AmazonS3Builder, Checksum, S3CopyIfNotExists};
use object_store::{ClientOptions, Error, ObjectStore as _, ObjectStoreExt as _, PutMode, integration};

use crate::{BUCKET, KEY, REGION};

pub fn builder(endpoint: &str) -> AmazonS3Builder {
    AmazonS3Builder::new()
        .with_endpoint(endpoint)
        // Reading the certificates of the system would take most of the time of each run.
        .with_client_options(ClientOptions::new().with_allow_http(true).with_no_system_certificates(true))
        .with_region(REGION)
        .with_access_key_id(KEY)
        .with_secret_access_key(KEY)
}

#[allow(deprecated, reason = "no connection uses TLS, and ring builds faster than AWS-LC")]
pub fn build(builder: AmazonS3Builder) -> AmazonS3 {
    // Fails if the process has a provider already.
    let _ = rustls::crypto::ring::default_provider().install_default();
    builder.with_bucket_name(BUCKET).build().unwrap()
}

/// Runs the tests that `object_store` publishes for implementations of its traits, except `put_opts`: it forbids
/// the update of a missing object, which MinIO accepts.
pub async fn run_published_tests(endpoint: &str) {
    let store = build(builder(endpoint).with_copy_if_not_exists(S3CopyIfNotExists::Multipart));
    integration::put_get_delete_list(&store).await;
    integration::list_with_offset_exclusivity(&store).await;
    integration::get_opts(&store).await;
    integration::list_uses_directories_correctly(&store).await;
    integration::list_with_delimiter(&store).await;
    integration::rename_and_copy(&store).await;
    integration::copy_if_not_exists(&store).await;
    integration::copy_rename_nonexistent_object(&store).await;
    integration::stream_get(&store).await;
    integration::multipart(&store, &store).await;
    integration::multipart_with_opts(&store, &store).await;
    integration::multipart_put_part_out_of_order(&store, &store).await;
    integration::multipart_race_condition(&store, true).await;
    integration::multipart_out_of_order(&store).await;
    integration::put_get_attributes(&store).await;
    integration::list_paginated(&store, &store).await;

    let with_checksums = build(builder(endpoint).with_checksum_algorithm(Checksum::SHA256));
    integration::put_get_delete_list(&with_checksums).await;
    integration::multipart(&with_checksums, &with_checksums).await;
}

/// Appends records to a log in which a conditional write claims each slot.
///
/// `object_store` repeats a write after an error of the server, and reports `AlreadyExists` if the first attempt took
/// effect. Unless the program `checks_owner`, it then appends its record a second time.
pub async fn append_records(endpoint: &str, checks_owner: bool) {
    let store = build(builder(endpoint));
    let mut slot = 0;
    for record in ["a", "b", "c", "d"] {
        slot += 1;
        loop {
            let path = slot.to_string().into();
            match store.put_opts(&path, record.into(), PutMode::Create.into()).await {
                Ok(_) => break,
                Err(Error::AlreadyExists { .. }) if checks_owner => {
                    match async { store.get(&path).await?.bytes().await }.await {
                        Ok(stored) if stored == record => break,
                        Ok(_) => slot += 1,
                        Err(_) => {}
                    }
                }
                Err(Error::AlreadyExists { .. }) => slot += 1,
                Err(_) => {}
            }
        }
        tokio::time::sleep(Duration::from_secs(1)).await;
    }
}
