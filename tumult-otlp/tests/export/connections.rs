//! Certificates and time-outs, by both protocols.

use std::path::Path;
use std::sync::Arc;

use rcgen::{CertifiedKey, KeyPair};
use tokio::net::{TcpListener, TcpStream};
use tokio::runtime::Runtime;
use tokio_rustls::TlsAcceptor;
use tokio_rustls::rustls::server::WebPkiClientVerifier;
use tokio_rustls::rustls::{RootCertStore, ServerConfig};

use crate::receiver::Receiver;
use crate::{RUNS, export_with, protocol_name, stderr};

/// Creates a self-signed certificate. Returns it with the paths of its file and of its key's file.
fn identity(folder: &Path, name: &str) -> (CertifiedKey<KeyPair>, [String; 2]) {
    let made = rcgen::generate_simple_self_signed(["127.0.0.1".to_owned()]).unwrap();
    let files = [("pem", made.cert.pem()), ("key", made.signing_key.serialize_pem())].map(|(extension, text)| {
        let path = folder.join(name).with_extension(extension);
        std::fs::write(&path, text).unwrap();
        path.display().to_string()
    });
    (made, files)
}

/// Returns a TLS server that accepts only this client.
#[expect(deprecated, reason = "the features select `ring`")]
fn acceptor(server: &CertifiedKey<KeyPair>, client: &CertifiedKey<KeyPair>) -> TlsAcceptor {
    let mut clients = RootCertStore::empty();
    clients.add(client.cert.der().clone()).unwrap();
    let mut config = ServerConfig::builder()
        .with_client_cert_verifier(WebPkiClientVerifier::builder(Arc::new(clients)).build().unwrap())
        .with_single_cert(vec![server.cert.der().clone()], server.signing_key.serialize_der().try_into().unwrap())
        .unwrap();
    config.alpn_protocols = vec![b"h2".to_vec(), b"http/1.1".to_vec()];
    Arc::new(config).into()
}

/// Puts a TLS proxy in front of a receiver, and returns its endpoint.
fn proxy(runtime: &Runtime, tls: TlsAcceptor, receiver: &Receiver) -> String {
    let listener = runtime.block_on(TcpListener::bind("127.0.0.1:0")).unwrap();
    let (address, behind) = (listener.local_addr().unwrap(), ("127.0.0.1", receiver.port));
    runtime.spawn(async move {
        loop {
            let accepted = tls.accept(listener.accept().await.unwrap().0);
            tokio::spawn(async move {
                tokio::io::copy_bidirectional(&mut accepted.await?, &mut TcpStream::connect(behind).await?).await
            });
        }
    });
    format!("https://{address}")
}

#[test]
fn runs_arrive_only_if_both_sides_trust_each_other() {
    let (folder, runtime) = (tempfile::tempdir().unwrap(), Runtime::new().unwrap());
    let (server, [trusted, _]) = identity(folder.path(), "server");
    let (client, [certificate, key]) = identity(folder.path(), "client");
    let all = [
        ("OTEL_EXPORTER_OTLP_CERTIFICATE", &*trusted),
        ("OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE", &*certificate),
        ("OTEL_EXPORTER_OTLP_CLIENT_KEY", &*key),
    ];
    for protocol in ["grpc", "http"] {
        let receiver = Receiver::start(protocol);
        let endpoint = proxy(&runtime, acceptor(&server, &client), &receiver);
        let send = |vars| export_with(vars, &endpoint, protocol_name(protocol), RUNS.path(), &["--strict", "--again"]);
        let untrusted = send(&all[1..]);
        assert!(!untrusted.status.success() && stderr(&untrusted).contains("UnknownIssuer"), "{untrusted:?}");
        let anonymous = send(&all[..1]);
        assert!(!anonymous.status.success(), "{anonymous:?}");
        let sent = send(&all);
        assert!(sent.status.success(), "{sent:?}");
        assert_eq!(receiver.stop().iter().filter(|(path, _)| path == "/v1/traces").count(), 2);
    }
}

#[test]
fn silent_collector_is_given_up_after_the_timeout() {
    // The kernel accepts connections, and nobody answers.
    let silent = std::net::TcpListener::bind("127.0.0.1:0").unwrap();
    for (scheme, protocol) in [("http", "grpc"), ("https", "grpc"), ("http", "http"), ("https", "http")] {
        let endpoint = format!("{scheme}://{}", silent.local_addr().unwrap());
        let vars = [("OTEL_EXPORTER_OTLP_TIMEOUT", "100")];
        let sent = export_with(&vars, &endpoint, protocol_name(protocol), RUNS.path(), &["--again"]);
        let said = stderr(&sent).to_lowercase();
        assert!(["timeout", "timed out", "deadline"].iter().any(|word| said.contains(word)), "{said}");
        assert!(said.contains("2 runs remain unsent"), "{said}");
    }
}
