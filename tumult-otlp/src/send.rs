//! Clients for collectors: gRPC, and protobuf over HTTP.

use std::io::{ErrorKind, Write as _};
use std::path::Path;
use std::time::SystemTime;

use flate2::Compression;
use flate2::write::GzEncoder;
use opentelemetry_proto::tonic::collector::metrics::v1::metrics_service_client::MetricsServiceClient;
use opentelemetry_proto::tonic::collector::metrics::v1::{ExportMetricsServiceRequest, ExportMetricsServiceResponse};
use opentelemetry_proto::tonic::collector::trace::v1::trace_service_client::TraceServiceClient;
use opentelemetry_proto::tonic::collector::trace::v1::{ExportTraceServiceRequest, ExportTraceServiceResponse};
use prost::Message;
use tokio::runtime::Runtime;
use tonic::codec::CompressionEncoding;
use tonic::metadata::{AsciiMetadataKey, AsciiMetadataValue};
use tonic::transport::{Certificate, Channel, ClientTlsConfig, Endpoint, Identity};
use tonic::{Request, Response, Status};
use ureq::tls::{ClientCert, PemItem, PrivateKey, RootCerts, TlsConfig, parse_pem};

use tumult_journal::input::{self, Limit};

use crate::error::Error;
use crate::retry::{Failure, Reason, retried};
use crate::settings::{Protocol, Settings};

/// The data of one request.
#[derive(Debug)]
pub(crate) enum Part {
    Spans(ExportTraceServiceRequest),
    Metrics(ExportMetricsServiceRequest),
}

/// The answer to a request that has arrived.
#[derive(Debug)]
pub(crate) struct Answer {
    /// Whether the collector accepted all data. Rejected data must not be sent again (OTLP 1.0, "Partial Success").
    pub(crate) is_complete: bool,
    /// A warning of the collector, or an empty text.
    pub(crate) message: String,
}

/// A client for one signal.
#[derive(Debug)]
pub(crate) struct Client {
    settings: Settings,
    transport: Transport,
}

#[derive(Debug)]
enum Transport {
    Grpc { runtime: Runtime, channel: Channel },
    Http(ureq::Agent),
}

impl Client {
    /// Creates a client. It connects with the first request, so an unreachable collector is reported by
    /// [`send`](Self::send).
    ///
    /// # Errors
    /// Fails if an endpoint or a certificate is invalid, or if the async runtime cannot be started.
    pub(crate) fn connect(settings: &Settings) -> Result<Self, Error> {
        let transport = match settings.protocol {
            Protocol::Http => Transport::Http(agent(settings)?),
            Protocol::Grpc => {
                let runtime = tokio::runtime::Builder::new_current_thread().enable_all().build();
                let runtime = runtime.map_err(|e| Error::new(format!("start a runtime: {e}")))?;
                let channel = channel(settings, &runtime)?;
                Transport::Grpc { runtime, channel }
            }
        };
        Ok(Self { settings: settings.clone(), transport })
    }

    /// Sends a request, and repeats it after temporary failures.
    ///
    /// # Errors
    /// Fails if the collector cannot be reached or rejects the whole request. The error names the endpoint.
    pub(crate) fn send(&self, part: &Part) -> Result<Answer, Failure> {
        let (rejected, what, why) = retried(self.settings.timeout, || match part {
            Part::Spans(spans) => {
                let answer = self.spans(spans)?.partial_success.unwrap_or_default();
                Ok((answer.rejected_spans, "spans", answer.error_message))
            }
            Part::Metrics(metrics) => {
                let answer = self.metrics(metrics)?.partial_success.unwrap_or_default();
                Ok((answer.rejected_data_points, "points", answer.error_message))
            }
        })?;
        let message = if rejected > 0 { format!("{rejected} {what} rejected: {why}") } else { why };
        Ok(Answer { is_complete: rejected <= 0, message })
    }

    fn spans(&self, spans: &ExportTraceServiceRequest) -> Result<ExportTraceServiceResponse, Failure> {
        match &self.transport {
            Transport::Http(agent) => self.post(agent, spans),
            Transport::Grpc { runtime, channel } => {
                let mut client = TraceServiceClient::new(channel.clone());
                if self.settings.compresses {
                    client = client.send_compressed(CompressionEncoding::Gzip);
                }
                self.call(runtime, client.export(self.request(spans.clone())?))
            }
        }
    }

    fn metrics(&self, metrics: &ExportMetricsServiceRequest) -> Result<ExportMetricsServiceResponse, Failure> {
        match &self.transport {
            Transport::Http(agent) => self.post(agent, metrics),
            Transport::Grpc { runtime, channel } => {
                let mut client = MetricsServiceClient::new(channel.clone());
                if self.settings.compresses {
                    client = client.send_compressed(CompressionEncoding::Gzip);
                }
                self.call(runtime, client.export(self.request(metrics.clone())?))
            }
        }
    }

    /// Makes a gRPC call within the time-out. The time-outs of tonic would not end a TLS handshake without an answer.
    fn call<A>(
        &self,
        runtime: &Runtime,
        call: impl Future<Output = Result<Response<A>, Status>>,
    ) -> Result<A, Failure> {
        let answer = runtime.block_on(async {
            let Some(limit) = self.settings.timeout else { return call.await };
            let answer = tokio::time::timeout(limit, call).await;
            answer.unwrap_or_else(|_| Err(Status::deadline_exceeded(format!("timed out after {limit:?}"))))
        });
        answer.map(Response::into_inner).map_err(|e| self.refused(&e))
    }

    /// Adds the headers to a gRPC request.
    fn request<M>(&self, message: M) -> Result<Request<M>, Failure> {
        let mut request = Request::new(message);
        for (name, value) in &self.settings.headers {
            let pair = name.parse::<AsciiMetadataKey>().ok().zip(value.parse::<AsciiMetadataValue>().ok());
            let Some((key, value)) = pair else {
                let error = Error::new(format!("use the header `{name}`: it is not valid in gRPC"));
                return Err(Failure { reason: Reason::Denied, error });
            };
            request.metadata_mut().insert(key, value);
        }
        Ok(request)
    }

    /// Returns the error of a failed gRPC call: the status code, its message and the underlying causes, such as
    /// "connection refused".
    fn refused(&self, status: &Status) -> Failure {
        let below = std::iter::successors(std::error::Error::source(status), |error| error.source());
        let below: Vec<String> = below.map(ToString::to_string).collect();
        let said = format!("{}: {}", status.code(), status.message());
        let why = if below.is_empty() { said } else { format!("{said} ({})", below.join(": ")) };
        let error = Error::new(format!("send to {} by grpc: {why}", self.settings.url));
        Failure { reason: Reason::of_grpc(status), error }
    }

    fn post<A: Message + Default>(&self, agent: &ureq::Agent, message: &impl Message) -> Result<A, Failure> {
        let url = &self.settings.url;
        let failure = |reason, why: &str| Failure { reason, error: Error::new(format!("send to {url}: {why}")) };
        let unreachable = |error: ureq::Error| failure(reason_of(&error), &error.to_string());
        let mut body = message.encode_to_vec();
        let mut request = agent.post(url).header("content-type", "application/x-protobuf");
        if self.settings.compresses {
            let mut gzip = GzEncoder::new(vec![], Compression::default());
            body = gzip.write_all(&body).and_then(|()| gzip.finish()).expect("a vector accepts all bytes");
            request = request.header("content-encoding", "gzip");
        }
        for (name, value) in &self.settings.headers {
            request = request.header(name, value.as_bytes());
        }
        let mut answer = request.send(&body[..]).map_err(unreachable)?;
        let status = answer.status();
        // The status decides, also if the body is cut off: accepted data must not be sent again.
        let said = answer.body_mut().read_to_vec().unwrap_or_default();
        if status.is_success() {
            // The collector answered with success, so a body that does not decode counts as an empty response.
            return Ok(A::decode(&said[..]).unwrap_or_default());
        }
        let text: String = String::from_utf8_lossy(&said).chars().filter(|c| !c.is_control()).take(200).collect();
        let retry_after = answer.headers().get("retry-after").and_then(|value| value.to_str().ok());
        let reason = Reason::of_http(status.as_u16(), retry_after, SystemTime::now());
        Err(failure(reason, format!("http status: {status} {text}").trim_end()))
    }
}

/// Returns the reason for an HTTP request without an answer. Connections may recover; certificates and URLs do not.
fn reason_of(error: &ureq::Error) -> Reason {
    match error {
        ureq::Error::Io(e) if e.kind() != ErrorKind::InvalidData => Reason::Temporary(None),
        ureq::Error::Timeout(_) | ureq::Error::HostNotFound | ureq::Error::ConnectionFailed => Reason::Temporary(None),
        _ => Reason::Denied,
    }
}

fn agent(settings: &Settings) -> Result<ureq::Agent, Error> {
    // It fails only if a provider is installed already.
    #[expect(deprecated, reason = "the other provider takes minutes to build")]
    let _ = rustls::crypto::ring::default_provider().install_default();
    let mut tls = TlsConfig::builder();
    if let Some(path) = &settings.certificate {
        tls = tls.root_certs(RootCerts::new_with_certs(&certificates(path)?));
    }
    if let Some((certificate, key)) = &settings.client {
        let key = PrivateKey::from_pem(&read(key)?).map_err(|e| unusable(key, &e))?;
        tls = tls.client_cert(Some(ClientCert::new_with_certs(&certificates(certificate)?, key)));
    }
    let config = ureq::Agent::config_builder().timeout_global(settings.timeout).http_status_as_error(false);
    // A redirect would drop the body, and the answer of its target would count as success.
    Ok(config.max_redirects(0).tls_config(tls.build()).build().into())
}

fn channel(settings: &Settings, runtime: &Runtime) -> Result<Channel, Error> {
    let url = &settings.url;
    let wrong = |e: tonic::transport::Error| Error::new(format!("read the endpoint `{url}`: {e}"));
    let mut to = Endpoint::from_shared(url.clone()).map_err(wrong)?;
    if url.starts_with("https://") {
        let mut tls = ClientTlsConfig::new();
        tls = match &settings.certificate {
            Some(path) => tls.ca_certificate(Certificate::from_pem(read(path)?)),
            None => tls.with_native_roots(),
        };
        if let Some((certificate, key)) = &settings.client {
            tls = tls.identity(Identity::from_pem(read(certificate)?, read(key)?));
        }
        to = to.tls_config(tls).map_err(wrong)?;
    }
    // tonic spawns a task for the channel, which requires a runtime.
    let _within = runtime.enter();
    Ok(to.connect_lazy())
}

fn certificates(path: &Path) -> Result<Vec<ureq::tls::Certificate<'static>>, Error> {
    let pem = read(path)?;
    let mut found = vec![];
    for item in parse_pem(&pem) {
        if let PemItem::Certificate(certificate) = item.map_err(|e| unusable(path, &e))? {
            found.push(certificate);
        }
    }
    if found.is_empty() {
        return Err(unusable(path, &"it contains no certificate in PEM format"));
    }
    Ok(found)
}

fn read(path: &Path) -> Result<Vec<u8>, Error> {
    input::read_argument(path, Limit::SETTINGS).map_err(|e| unusable(path, &e))
}

fn unusable(path: &Path, why: &dyn std::fmt::Display) -> Error {
    Error::new(format!("read the certificate or key `{}`: {why}", path.display()))
}
