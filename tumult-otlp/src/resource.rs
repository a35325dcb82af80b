//! The OTLP resource and instrumentation scope of all requests.

use std::collections::BTreeMap;
use std::ffi::OsString;

use opentelemetry_proto::tonic::common::v1::InstrumentationScope;
use opentelemetry_proto::tonic::resource::v1::Resource;
use tumult_journal::Stored;

use crate::attributes::text;
use crate::error::Error;
use crate::settings::{pairs, wrong};

const SERVICE: &str = "service.name";

/// The attributes of the resource that the user sets.
#[derive(Debug, Default)]
pub(crate) struct Attributes(BTreeMap<String, String>);

impl Attributes {
    /// Reads `OTEL_RESOURCE_ATTRIBUTES`, and `OTEL_SERVICE_NAME`, which takes precedence.
    ///
    /// # Errors
    /// Fails if the attributes are not a list of pairs.
    pub(crate) fn read(lookup: &dyn Fn(&str) -> Option<OsString>) -> Result<Self, Error> {
        const LIST: &str = "OTEL_RESOURCE_ATTRIBUTES";
        let variable = |name| lookup(name).map(|value| value.to_string_lossy().into_owned());
        let list = variable(LIST).unwrap_or_default();
        let all =
            pairs(&list).ok_or_else(|| wrong(LIST, &list, "expected pairs such as `team=core,region=eu%20west`"))?;
        Ok(Self(all.into_iter().chain(variable("OTEL_SERVICE_NAME").map(|name| (SERVICE.to_owned(), name))).collect()))
    }
}

/// Returns the resource of a run: the system under test and the machine that simulated it, unless `given` names others.
pub(crate) fn resource(run: &Stored, given: &Attributes) -> Resource {
    let target = run.journal.target.as_ref().unwrap_or(&run.journal.experiment_title);
    let defaults = [(SERVICE, target), ("host.name", &run.run.host)];
    let defaults = defaults.into_iter().filter(|(name, _)| !given.0.contains_key(*name));
    let all = defaults.chain(given.0.iter().map(|(name, value)| (name.as_str(), value)));
    Resource { attributes: all.map(|(name, value)| text(name, value)).collect(), ..Resource::default() }
}

/// Returns the instrumentation scope, which is this command.
pub(crate) fn scope() -> InstrumentationScope {
    InstrumentationScope {
        name: "tumult".to_owned(),
        version: env!("CARGO_PKG_VERSION").to_owned(),
        ..InstrumentationScope::default()
    }
}
