//! The command line.

use std::ffi::OsString;
use std::path::PathBuf;

use clap::Parser;

use crate::error::Error;
use crate::resource::Attributes;
use crate::settings::{Given, Protocol, Settings, Signal};

/// Sends the journals of runs to an OpenTelemetry collector.
///
/// The standard `OTEL_EXPORTER_OTLP_…` environment variables configure headers, certificates, compression and any
/// option that is not given here. Their trace-specific and metric-specific variants are supported too.
#[derive(Debug, Parser)]
#[command(name = "cargo-tumult-export", bin_name = "cargo tumult export", version)]
struct Cli {
    /// URL of the collector [default: `OTEL_EXPORTER_OTLP_ENDPOINT`, else localhost with the protocol's standard port].
    #[arg(long, value_name = "URL")]
    endpoint: Option<String>,
    /// Transport protocol [default: `OTEL_EXPORTER_OTLP_PROTOCOL`, else http/protobuf; grpc on port 4317].
    #[arg(long)]
    protocol: Option<Protocol>,
    /// Directory that contains the run artifacts [default: `TUMULT_OUT`, else target/tumult].
    #[arg(long, value_name = "DIR")]
    out: Option<PathBuf>,
    /// Also send runs that were already sent to this collector.
    #[arg(long)]
    again: bool,
    /// Fail if the collector cannot be reached or rejects part of a run, instead of printing a warning.
    #[arg(long)]
    strict: bool,
    /// Timeout for each request and its retries, in seconds; 0 means no limit [default: `OTEL_EXPORTER_OTLP_TIMEOUT` in
    /// milliseconds, else 10 s].
    #[arg(long)]
    timeout: Option<u64>,
}

/// The settings of an export, from the command line and the environment.
#[derive(Debug)]
pub(crate) struct Args {
    pub(crate) traces: Settings,
    pub(crate) metrics: Settings,
    /// The signals that are not disabled.
    pub(crate) signals: Vec<Signal>,
    pub(crate) resource: Attributes,
    pub(crate) out: PathBuf,
    pub(crate) again: bool,
    pub(crate) strict: bool,
}

impl Args {
    /// Reads the settings of this process. An invalid command line ends the process.
    pub(crate) fn of_process() -> Result<Self, Error> {
        Self::read(Cli::parse(), &|name| std::env::var_os(name).filter(|value| !value.is_empty()))
    }

    pub(crate) fn of(&self, signal: Signal) -> &Settings {
        match signal {
            Signal::Traces => &self.traces,
            Signal::Metrics => &self.metrics,
        }
    }

    fn read(cli: Cli, lookup: &dyn Fn(&str) -> Option<OsString>) -> Result<Self, Error> {
        let given = Given { endpoint: cli.endpoint, protocol: cli.protocol, timeout_s: cli.timeout };
        let is_on = |signal: &Signal| lookup(&signal.switch()).is_none_or(|value| !value.eq_ignore_ascii_case("none"));
        let signals: Vec<Signal> = [Signal::Traces, Signal::Metrics].into_iter().filter(is_on).collect();
        if signals.is_empty() {
            return Err(Error::new(
                "export: OTEL_TRACES_EXPORTER and OTEL_METRICS_EXPORTER are both `none`; unset one",
            ));
        }
        Ok(Self {
            signals,
            resource: Attributes::read(lookup)?,
            traces: Settings::read(Signal::Traces, &given, lookup)?,
            metrics: Settings::read(Signal::Metrics, &given, lookup)?,
            out: cli.out.or_else(|| lookup("TUMULT_OUT").map(PathBuf::from)).unwrap_or_else(|| "target/tumult".into()),
            again: cli.again,
            strict: cli.strict,
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn read(line: &str, variables: &[(&str, &str)]) -> Result<Args, Error> {
        let cli = Cli::try_parse_from(line.split_whitespace()).map_err(|e| Error::new(e.to_string()))?;
        Args::read(cli, &|name| variables.iter().find(|v| v.0 == name).map(|v| v.1.into()))
    }

    #[test]
    fn command_line_overrides_variables() {
        let variables = [("OTEL_EXPORTER_OTLP_PROTOCOL", "http/protobuf"), ("TUMULT_OUT", "/out")];
        let by_variable = read("export", &variables).unwrap();
        assert_eq!((by_variable.traces.protocol, by_variable.out), (Protocol::Http, PathBuf::from("/out")));
        let by_line = read("export --protocol grpc --endpoint https://c:1/ --out here", &variables).unwrap();
        assert_eq!((&*by_line.traces.endpoint, by_line.metrics.protocol), ("https://c:1", Protocol::Grpc));
        assert_eq!(by_line.out, PathBuf::from("here"));
        assert_eq!(read("export --timeout 0", &[("OTEL_EXPORTER_OTLP_TIMEOUT", "5")]).unwrap().traces.timeout, None);
    }
}
