//! An executable that finds S3 through its environment, and uses both clients.

use object_store::ObjectStoreExt as _;
use object_store::aws::AmazonS3Builder;
use s3_clients::{BUCKET, sdk, store};

#[tokio::main(flavor = "current_thread")]
async fn main() {
    let endpoint = std::env::var("AWS_ENDPOINT_URL").expect("the test names its server in AWS_ENDPOINT_URL");
    let (sdk, store) = (sdk::client(&endpoint), store::build(AmazonS3Builder::from_env()));

    sdk.put_object().bucket(BUCKET).key("sdk").body(b"hello".to_vec().into()).send().await.unwrap();
    let data = store.get(&"sdk".into()).await.unwrap().bytes().await.unwrap();
    store.put(&"store".into(), data.into()).await.unwrap();
    assert_eq!(sdk::read(&sdk, "store").await, b"hello");
}
