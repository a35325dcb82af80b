//! The transcripts and the programs that pass with the simulated server also pass with MinIO.

use std::net::TcpListener;
use std::path::{Path, PathBuf};
use std::process::{Child, Command};
use std::time::{Duration, SystemTime};
use std::{fs, io};

use aws_sigv4::http_request::{
    PercentEncodingMode, SignableBody, SignableRequest, SigningSettings, UriPathNormalizationMode, sign,
};
use aws_sigv4::sign::v4::SigningParams;
use s3_clients::{BUCKET, KEY, REGION, sdk, store};
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::TcpStream;

use crate::http::{Request, Response};
use crate::transcript;

/// A real MinIO without buckets, which ends when it is dropped.
struct Minio {
    process: Child,
    address: String,
    folder: PathBuf,
}

impl Minio {
    async fn start(name: &str) -> Self {
        let program = std::env::var_os("MINIO").expect("MINIO does not name the server: run `scripts/software/s3`");
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("minio-{name}"));
        let _ = fs::remove_dir_all(&folder);
        fs::create_dir_all(&folder).unwrap();
        let address = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().to_string();
        let process = Command::new(program)
            .args(["server", "--quiet", "--address", &address])
            .arg(folder.join("data"))
            .env_clear()
            .env("HOME", &folder)
            .envs([("MINIO_ROOT_USER", KEY), ("MINIO_ROOT_PASSWORD", KEY)])
            // The console would listen on all interfaces, and the others contact MinIO's servers.
            .envs([("MINIO_BROWSER", "off"), ("MINIO_UPDATE", "off"), ("MINIO_CALLHOME_ENABLE", "off")])
            // Allows a disk that it shares with the system.
            .env("MINIO_CI_CD", "on")
            .spawn()
            .unwrap();
        let mut minio = Self { process, address, folder };
        for _ in 0..1000 {
            tokio::time::sleep(Duration::from_millis(100)).await;
            assert_eq!(minio.process.try_wait().unwrap(), None, "MinIO has ended");
            let answer = minio.exchange(Request::parse("GET /")).await.ok();
            if answer.and_then(|bytes| Response::parse(&bytes)).is_some_and(|answer| answer.status == 200) {
                return minio;
            }
        }
        panic!("MinIO is not ready after 100 s");
    }

    fn endpoint(&self) -> String {
        format!("http://{}", self.address)
    }

    /// Signs and sends a request, and returns the bytes of the answer.
    async fn exchange(&self, mut request: Request) -> io::Result<Vec<u8>> {
        if !request.headers.iter().any(|(name, _)| name == "x-amz-content-sha256") {
            request.headers.push(("x-amz-content-sha256".into(), "UNSIGNED-PAYLOAD".into()));
        }
        request.headers.extend(self.signature(&request));
        let mut stream = TcpStream::connect(&self.address).await?;
        stream.write_all(&request.to_bytes(&self.address)).await?;
        let mut answer = vec![];
        stream.read_to_end(&mut answer).await?;
        Ok(answer)
    }

    fn signature(&self, request: &Request) -> Vec<(String, String)> {
        let mut settings = SigningSettings::default();
        settings.percent_encoding_mode = PercentEncodingMode::Single;
        settings.uri_path_normalization_mode = UriPathNormalizationMode::Disabled;
        let identity = sdk::credentials().into();
        let params = SigningParams::builder().identity(&identity).region(REGION).name("s3").time(SystemTime::now());
        let params = params.settings(settings).build().unwrap().into();

        let headers = request.headers.iter().map(|(name, value)| (name.as_str(), value.as_str()));
        let hash = headers.clone().find(|(name, _)| *name == "x-amz-content-sha256").unwrap().1;
        let url = format!("{}{}", self.endpoint(), request.target);
        let signable = SignableRequest::new(&request.method, url, headers, SignableBody::Precomputed(hash.into()));
        let signed = sign(signable.unwrap(), &params).unwrap();
        signed.output().headers().map(|(name, value)| (name.to_owned(), value.to_owned())).collect()
    }
}

impl Drop for Minio {
    fn drop(&mut self) {
        let _ = self.process.kill().and_then(|()| self.process.wait());
        let _ = fs::remove_dir_all(&self.folder);
    }
}

#[tokio::test]
async fn answers_are_those_of_the_transcripts() {
    let minio = Minio::start("transcripts").await;
    let mut differences = vec![];
    for text in transcript::ALL {
        let send = async |request| minio.exchange(request).await.unwrap();
        differences.extend(transcript::replay(text, transcript::Server::Minio, send).await);
    }
    assert!(differences.is_empty(), "\n{}", differences.join("\n"));
}

#[tokio::test]
async fn sdk_uses_all_operations() {
    let minio = Minio::start("sdk").await;
    sdk::use_all_operations(&minio.endpoint(), &minio.folder.join("file")).await;
}

#[tokio::test]
async fn published_tests_of_object_store_pass() {
    let minio = Minio::start("object-store").await;
    minio.exchange(Request::parse(&format!("PUT /{BUCKET}"))).await.unwrap();
    store::run_published_tests(&minio.endpoint()).await;
}
