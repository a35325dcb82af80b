//! Requests that the transcripts lack, because the other server checks signatures or has other features.

use tumult_s3::S3;
use tumult_sim::Sim;

use super::{element, send};

#[test]
fn unsupported_request_is_refused_and_has_no_effect() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").declare(&mut sim);
    s3.put("books", "a", "old");
    sim.client("client", async || {
        for request in [
            "DELETE /books/a?versionId=1",
            "PUT /books/a | x-amz-write-offset-bytes: 3 | = new",
            "PUT /books/a | x-amz-object-lock-legal-hold: ON | = new",
            "PUT /books/b | x-amz-copy-source: books/a?versionId=1",
            "PUT /books/a | x-amz-checksum-xxhash3: AAAAAAAAAAA= | = new",
            "DELETE /books/a?tagging",
            "GET /books?versions",
        ] {
            assert_eq!(send(request).await.unwrap().status, 501, "{request}");
        }
    });
    sim.run();
    assert_eq!(s3.keys("books"), ["a"]);
    assert_eq!(s3.object("books", "a").unwrap(), "old");
}

#[test]
fn metadata_is_limited_to_2048_bytes_of_names_and_values() {
    for (size, status, code, count) in [(2048, 200, None, 1), (2049, 400, Some("MetadataTooLarge"), 0)] {
        let mut sim = Sim::new(1);
        let s3 = S3::new("s3").bucket("books").declare(&mut sim);
        s3.put("books", "a", "old");
        sim.client("client", async move || {
            let value = "x".repeat(size - "authorAdanote".len());
            let headers = format!("cache-control: no-cache | x-amz-meta-author: Ada | x-amz-meta-note: {value}");
            for request in [
                "PUT /books/b",
                "PUT /books/b | x-amz-copy-source: books/a | x-amz-metadata-directive: REPLACE",
                "POST /books/b?uploads",
            ] {
                let answer = send(&format!("{request} | {headers}")).await.unwrap();
                assert_eq!((answer.status, element(&answer.body, "Code")), (status, code), "{request}");
            }
            assert_eq!(send("GET /books?uploads").await.unwrap().body.matches("<Upload>").count(), count);
        });
        sim.run();
        assert_eq!(s3.keys("books").len(), 1 + count);
    }
}

#[test]
fn presigned_url_and_signed_chunks_are_accepted() {
    let mut sim = Sim::new(1);
    let s3 = S3::new("s3").bucket("books").declare(&mut sim);
    sim.client("client", async || {
        let presigned = "PUT /books/a?X-Amz-Algorithm=AWS4-HMAC-SHA256&X-Amz-Signature=00 | = plain";
        assert_eq!(send(presigned).await.unwrap().status, 200);
        let head = "PUT /books/b | x-amz-content-sha256: STREAMING-AWS4-HMAC-SHA256-PAYLOAD";
        let chunks = r"3;chunk-signature=00\nabc\n0;chunk-signature=00\n\n";
        for (length, chunks, status) in [(3, chunks, 200), (4, chunks, 400), (3, r"3\nxyz\n", 400)] {
            let request = format!("{head} | x-amz-decoded-content-length: {length} | = {chunks}");
            assert_eq!(send(&request).await.unwrap().status, status, "{request}");
        }
    });
    sim.run();
    assert_eq!(s3.object("books", "a").unwrap(), "plain");
    assert_eq!(s3.object("books", "b").unwrap(), "abc");
}

#[test]
fn pages_of_uploads_contain_each_upload_and_common_prefix_once() {
    let mut sim = Sim::new(1);
    S3::new("s3").bucket("books").page_size(1).declare(&mut sim);
    sim.client("client", async || {
        for key in ["c", "a", "b/1", "a", "b/2"] {
            send(&format!("POST /books/{key}?uploads")).await.unwrap();
        }
        let mut markers = String::new();
        for (expected, is_truncated) in [("a", "true"), ("a", "true"), ("b/", "true"), ("c", "false")] {
            let page = send(&format!("GET /books?uploads&delimiter=/{markers}")).await.unwrap().body;
            assert_eq!(element(&page, "Key").or(element(&page, "Prefix")), Some(expected), "{page}");
            assert_eq!(element(&page, "IsTruncated"), Some(is_truncated), "{page}");
            let [key, id] = ["NextKeyMarker", "NextUploadIdMarker"].map(|name| element(&page, name).unwrap_or(""));
            markers = format!("&key-marker={key}&upload-id-marker={id}");
        }
    });
    sim.run();
}

#[test]
fn buckets_are_listed_in_pages_on_request() {
    let mut sim = Sim::new(1);
    S3::new("s3").bucket("films").bucket("books").page_size(1).declare(&mut sim);
    sim.client("client", async || {
        assert_eq!(send("GET /").await.unwrap().body.matches("<Name>").count(), 2);
        let first = send("GET /?max-buckets=1").await.unwrap().body;
        let token = element(&first, "ContinuationToken").unwrap();
        let second = send(&format!("GET /?max-buckets=1&continuation-token={token}")).await.unwrap().body;
        assert_eq!([element(&first, "Name"), element(&second, "Name")], [Some("books"), Some("films")]);
        assert_eq!(element(&second, "ContinuationToken"), None);
    });
    sim.run();
}
