//! The settings of a signal: the variables that the OpenTelemetry specification defines for exporters ("OpenTelemetry
//! Protocol Exporter", "Configuration Options"). A variable of one signal, such as `OTEL_EXPORTER_OTLP_TRACES_ENDPOINT`,
//! takes precedence over the general one, and the command line over both.

use std::ffi::OsString;
use std::fmt;
use std::path::PathBuf;
use std::time::Duration;

use clap::ValueEnum;
use percent_encoding::percent_decode_str;

use crate::error::Error;

/// A kind of data with settings of its own.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Signal {
    Traces,
    Metrics,
}

/// The OTLP transports that every collector supports.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub(crate) enum Protocol {
    /// gRPC over HTTP/2.
    Grpc,
    /// Protobuf in the body of a POST request.
    #[value(name = "http/protobuf")]
    Http,
}

/// The settings with which a signal is sent.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Settings {
    pub(crate) protocol: Protocol,
    /// The URL of the requests: with the path of the signal for HTTP, and without a path for gRPC.
    pub(crate) url: String,
    /// The endpoint as the user gave it, which identifies the collector in the markers of sent runs.
    pub(crate) endpoint: String,
    pub(crate) headers: Vec<(String, String)>,
    /// The time limit of a request; `None` is no limit.
    pub(crate) timeout: Option<Duration>,
    pub(crate) compresses: bool,
    /// Files with the trusted certificates, and with the certificate and the key of this client.
    pub(crate) certificate: Option<PathBuf>,
    pub(crate) client: Option<(PathBuf, PathBuf)>,
}

/// Settings of the command line, which apply to both signals.
#[derive(Debug, Default)]
pub(crate) struct Given {
    pub(crate) endpoint: Option<String>,
    pub(crate) protocol: Option<Protocol>,
    pub(crate) timeout_s: Option<u64>,
}

impl Signal {
    const fn as_str(self) -> &'static str {
        match self {
            Self::Traces => "TRACES",
            Self::Metrics => "METRICS",
        }
    }

    /// Returns the variable whose value `none` disables the signal.
    pub(crate) fn switch(self) -> String {
        format!("OTEL_{}_EXPORTER", self.as_str())
    }

    const fn path(self) -> &'static str {
        match self {
            Self::Traces => "/v1/traces",
            Self::Metrics => "/v1/metrics",
        }
    }
}

impl fmt::Display for Signal {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.as_str().to_lowercase())
    }
}

impl fmt::Display for Protocol {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Grpc => "grpc",
            Self::Http => "http/protobuf",
        })
    }
}

impl Protocol {
    /// Returns the default endpoint of a collector on this machine.
    const fn default_endpoint(self) -> &'static str {
        match self {
            Self::Grpc => "http://localhost:4317",
            Self::Http => "http://localhost:4318",
        }
    }

    /// Returns the protocol if none is given: HTTP, except for the standard port of gRPC.
    fn usual(endpoint: Option<&str>) -> Self {
        let host = endpoint.and_then(|url| url.split("://").nth(1)?.split('/').next());
        if host.is_some_and(|host| host.ends_with(":4317")) { Self::Grpc } else { Self::Http }
    }
}

impl Settings {
    /// Reads the settings of a signal. `lookup` returns variables that are not empty.
    ///
    /// # Errors
    /// Fails if a variable has an invalid value. The error names the variable, the value and the fix.
    pub(crate) fn read(
        signal: Signal,
        given: &Given,
        lookup: &dyn Fn(&str) -> Option<OsString>,
    ) -> Result<Self, Error> {
        // Returns the variable that is set, and its value.
        let variable = |name: &str| {
            let names =
                [format!("OTEL_EXPORTER_OTLP_{}_{name}", signal.as_str()), format!("OTEL_EXPORTER_OTLP_{name}")];
            names
                .into_iter()
                .find_map(|name| lookup(&name).map(|value| (name, value.to_string_lossy().trim().to_owned())))
        };
        let own = lookup(&format!("OTEL_EXPORTER_OTLP_{}_ENDPOINT", signal.as_str())).is_some();
        let endpoint = given.endpoint.clone().or_else(|| variable("ENDPOINT").map(|(_, url)| url));
        let protocol = match (given.protocol, variable("PROTOCOL")) {
            (Some(protocol), _) => protocol,
            (None, None) => Protocol::usual(endpoint.as_deref()),
            (None, Some((name, value))) => match &*value {
                "grpc" => Protocol::Grpc,
                "http/protobuf" => Protocol::Http,
                _ => return Err(wrong(&name, &value, "expected `grpc` or `http/protobuf`")),
            },
        };
        let endpoint = endpoint.unwrap_or_else(|| protocol.default_endpoint().to_owned());
        if !(endpoint.starts_with("http://") || endpoint.starts_with("https://")) {
            let fix = format!("expected a URL with http:// or https://, such as {}", protocol.default_endpoint());
            return Err(Error::new(format!("read the endpoint `{endpoint}`: {fix}")));
        }
        // The endpoint of a single signal is its whole URL; the general one is the beginning of both.
        let is_whole = protocol == Protocol::Grpc || (own && given.endpoint.is_none());
        let base = endpoint.trim_end_matches('/').to_owned();
        let url = if is_whole { endpoint } else { format!("{base}{}", signal.path()) };
        let timeout = match (given.timeout_s, variable("TIMEOUT")) {
            (Some(seconds), _) => Duration::from_secs(seconds),
            (None, None) => Duration::from_secs(10),
            (None, Some((name, value))) => match value.parse() {
                Ok(ms) => Duration::from_millis(ms),
                Err(_) => {
                    return Err(wrong(&name, &value, "expected a number of milliseconds, such as `10000`, or `0`"));
                }
            },
        };
        // The specification makes 0 no limit. The clock cannot express the end of a very long one.
        let timeout = Some(timeout).filter(|timeout| !timeout.is_zero() && u32::try_from(timeout.as_secs()).is_ok());
        let compresses = match variable("COMPRESSION") {
            None => false,
            Some((name, value)) => match &*value {
                "gzip" => true,
                "none" => false,
                _ => return Err(wrong(&name, &value, "expected `gzip` or `none`")),
            },
        };
        let headers = variable("HEADERS").map_or(Ok(vec![]), |(name, value)| headers(&name, &value))?;
        let file = |name: &str| variable(name).map(|(_, path)| PathBuf::from(path));
        let client = match (file("CLIENT_CERTIFICATE"), file("CLIENT_KEY")) {
            (Some(certificate), Some(key)) => Some((certificate, key)),
            (None, None) => None,
            _ => {
                let message = "read the client's certificate: set both OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and \
                               OTEL_EXPORTER_OTLP_CLIENT_KEY";
                return Err(Error::new(message));
            }
        };
        let certificate = file("CERTIFICATE");
        Ok(Self { protocol, url, endpoint: base, headers, timeout, compresses, certificate, client })
    }
}

/// Parses headers such as `api-key=secret,tenant=a%20b`.
fn headers(variable: &str, value: &str) -> Result<Vec<(String, String)>, Error> {
    // The message does not contain the value, which is usually a secret.
    let fix = "expected pairs such as `api-key=secret,tenant=a`";
    let pairs = pairs(value).ok_or_else(|| Error::new(format!("read the variable {variable}: {fix}")))?;
    Ok(pairs.into_iter().map(|(name, value)| (name.to_lowercase(), value)).collect())
}

/// Parses names with percent-encoded values: the format of W3C Baggage, without properties.
pub(crate) fn pairs(text: &str) -> Option<Vec<(String, String)>> {
    let decoded = |text: &str| Some(percent_decode_str(text.trim()).decode_utf8().ok()?.into_owned());
    let parse = |pair: &str| {
        let (name, value) = pair.split_once('=')?;
        decoded(name).filter(|name| !name.is_empty()).zip(decoded(value))
    };
    text.split(',').map(str::trim).filter(|pair| !pair.is_empty()).map(parse).collect()
}

pub(crate) fn wrong(variable: &str, value: &str, fix: &str) -> Error {
    Error::new(format!("read the variable {variable}=`{value}`: {fix}"))
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(signal: Signal, given: &Given, variables: &[(&str, &str)]) -> Result<Settings, String> {
        let lookup = |name: &str| {
            let name = name.strip_prefix("OTEL_EXPORTER_OTLP_").unwrap();
            variables.iter().find(|v| v.0 == name).map(|v| v.1.into())
        };
        Settings::read(signal, given, &lookup).map_err(|e| e.to_string())
    }

    fn urls(given: &Given, variables: &[(&str, &str)]) -> [String; 2] {
        [Signal::Traces, Signal::Metrics].map(|signal| read(signal, given, variables).unwrap().url)
    }

    #[test]
    fn urls_follow_the_specification() {
        let none = Given::default();
        assert_eq!(urls(&none, &[]), ["http://localhost:4318/v1/traces", "http://localhost:4318/v1/metrics"]);
        assert_eq!(urls(&Given::default(), &[("TRACES_ENDPOINT", "https://c:1/spans/")])[0], "https://c:1/spans/");
        let base = [("ENDPOINT", "https://c:1/otlp/")];
        assert_eq!(urls(&none, &base), ["https://c:1/otlp/v1/traces", "https://c:1/otlp/v1/metrics"]);
        let own = [base[0], ("TRACES_ENDPOINT", "https://traces:2/in")];
        assert_eq!(urls(&none, &own), ["https://traces:2/in", "https://c:1/otlp/v1/metrics"]);
        let grpc = [("PROTOCOL", "grpc")];
        assert_eq!(urls(&none, &grpc), ["http://localhost:4317"; 2]);
        let given = Given { endpoint: Some("http://line:3".into()), ..Given::default() };
        assert_eq!(urls(&given, &own), ["http://line:3/v1/traces", "http://line:3/v1/metrics"]);
    }

    #[test]
    fn protocol_is_http_except_for_the_standard_port_of_grpc() {
        let protocol =
            |variables: &[(&str, &str)]| read(Signal::Traces, &Given::default(), variables).unwrap().protocol;
        assert_eq!(protocol(&[]), Protocol::Http);
        assert_eq!(protocol(&[("ENDPOINT", "http://collector:4317")]), Protocol::Grpc);
        assert_eq!(protocol(&[("ENDPOINT", "http://c:4317"), ("PROTOCOL", "http/protobuf")]), Protocol::Http);
        assert_eq!(protocol(&[("PROTOCOL", "http/protobuf"), ("TRACES_PROTOCOL", "grpc")]), Protocol::Grpc);
    }

    #[test]
    fn other_settings_are_read_for_each_signal() {
        let variables = [
            ("HEADERS", "api-key=s%20e, Tenant = a"),
            ("METRICS_HEADERS", "api-key=other"),
            ("TIMEOUT", "1500"),
            ("COMPRESSION", "gzip"),
            ("CERTIFICATE", "ca.pem"),
            ("CLIENT_CERTIFICATE", "me.pem"),
            ("CLIENT_KEY", "me.key"),
        ];
        let traces = read(Signal::Traces, &Given::default(), &variables).unwrap();
        let pair = |name: &str, value: &str| (name.to_owned(), value.to_owned());
        assert_eq!(traces.headers, [pair("api-key", "s e"), pair("tenant", "a")]);
        assert_eq!((traces.timeout, traces.compresses), (Some(Duration::from_millis(1500)), true));
        assert_eq!(
            (traces.certificate, traces.client),
            (Some("ca.pem".into()), Some(("me.pem".into(), "me.key".into())))
        );
        let metrics = read(Signal::Metrics, &Given::default(), &variables).unwrap();
        assert_eq!(metrics.headers, [pair("api-key", "other")]);
    }

    #[test]
    fn timeout_of_zero_is_no_limit() {
        let timeout = |timeout_s, variables: &[(&str, &str)]| {
            read(Signal::Traces, &Given { timeout_s, ..Given::default() }, variables).unwrap().timeout
        };
        assert_eq!(timeout(None, &[]), Some(Duration::from_secs(10)));
        assert_eq!(
            [timeout(None, &[("TIMEOUT", "0")]), timeout(Some(0), &[]), timeout(Some(u64::MAX), &[])],
            [None; 3]
        );
    }

    #[test]
    fn invalid_variables_are_reported_with_a_fix() {
        for (name, value, fix) in [
            ("PROTOCOL", "http/json", "OTLP_PROTOCOL=`http/json`: expected `grpc` or `http/protobuf`"),
            ("TRACES_PROTOCOL", "udp", "OTLP_TRACES_PROTOCOL=`udp`"),
            ("ENDPOINT", "localhost:4317", "`localhost:4317`: expected a URL with http://"),
            ("TIMEOUT", "10s", "expected a number of milliseconds"),
            ("COMPRESSION", "zstd", "expected `gzip` or `none`"),
            ("CLIENT_KEY", "me.key", "set both OTEL_EXPORTER_OTLP_CLIENT_CERTIFICATE and"),
        ] {
            let message = read(Signal::Traces, &Given::default(), &[(name, value)]).unwrap_err();
            assert!(message.contains(fix), "{message}");
        }
        let message = read(Signal::Traces, &Given::default(), &[("HEADERS", "secret")]).unwrap_err();
        assert!(message.contains("expected pairs such as") && !message.contains("`secret`"), "{message}");
    }
}
