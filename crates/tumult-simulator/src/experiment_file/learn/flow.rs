//! [`Flow`]: a learned client, and its text in an experiment file.

use std::collections::BTreeSet;
use std::fmt::{self, Display};
use std::time::Duration;

use super::call::encode;

const CONTENT_TYPE: &str = "content-type";

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Flow {
    pub(super) name: String,
    pub(super) every: Duration,
    pub(super) setup: Vec<Step>,
    pub(super) steps: Vec<Step>,
}

#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(super) struct Step {
    pub(super) url: String,
    pub(super) method: String,
    pub(super) headers: Vec<(String, String)>,
    pub(super) send: String,
    pub(super) form: Vec<(String, String)>,
    pub(super) status: Option<u16>,
    pub(super) expect: Option<String>,
    /// Whether it belongs to a setup, but only one client may send it, such as the registration of a common user.
    pub(super) is_shared: bool,
    /// Whether it is a write that a redirect has answered. A form that is refused often gets status 200 instead.
    pub(super) is_redirected: bool,
    /// Its own values that differ from pass to pass.
    pub(super) varied: Vec<String>,
}

impl Step {
    /// Sets the fields of a form. A table cannot have one name twice, so such a form becomes a plain body.
    pub(super) fn set_form(&mut self, fields: Vec<(String, String)>) {
        if fields.iter().map(|(name, _)| name).collect::<BTreeSet<_>>().len() == fields.len() {
            self.headers.retain(|(name, _)| !name.eq_ignore_ascii_case(CONTENT_TYPE));
            self.form = fields;
        } else {
            let pairs = fields.iter().map(|(name, value)| format!("{}={}", encode(name), encode(value)));
            self.send = pairs.collect::<Vec<_>>().join("&");
        }
    }

    /// Returns whether a header of its client would apply to it.
    fn takes(&self, header: &str) -> bool {
        !self.send.is_empty() || !header.eq_ignore_ascii_case(CONTENT_TYPE)
    }

    /// Returns its inline table, without the `common` headers.
    fn table(&self, common: &[&(String, String)]) -> String {
        let has_body = !self.send.is_empty() || !self.form.is_empty();
        let usual_method = if has_body { "POST" } else { "GET" };
        let own: Vec<_> =
            self.headers.iter().filter(|header| self.takes(&header.0) && !common.contains(header)).collect();
        let keys = [
            ("http", Some(string(&self.url))),
            ("method", (self.method != usual_method).then(|| string(&self.method))),
            ("headers", (!own.is_empty()).then(|| table(own))),
            ("send", (!self.send.is_empty()).then(|| string(&self.send))),
            ("form", (!self.form.is_empty()).then(|| table(&self.form))),
            ("status", self.status.map(|status| status.to_string())),
            // A client that logs in again would repeat a read of its setup.
            ("only_reads", (self.is_shared && self.method == "GET").then(|| false.to_string())),
            ("expect", self.expect.as_deref().map(string)),
        ];
        inline(keys.into_iter().filter_map(|(key, value)| Some((key.into(), value?))))
    }
}

impl Flow {
    /// Returns it without the shared steps that other clients have `sent`.
    pub(super) fn without(&self, sent: &BTreeSet<Step>) -> Self {
        Self { setup: self.setup.iter().filter(|step| !sent.contains(step)).cloned().collect(), ..self.clone() }
    }

    /// Returns the headers that all steps have alike. The setup gets a header of its client once its values are known.
    fn common_headers(&self) -> Vec<&(String, String)> {
        let all = self.steps.iter().flat_map(|step| step.headers.iter().filter(|(name, _)| step.takes(name)));
        let is_common = |header: &&(String, String)| {
            let has = |step: &Step| !step.takes(&header.0) || step.headers.contains(header);
            self.steps.iter().all(has) && (header.1.contains('{') || self.setup.iter().all(has))
        };
        all.filter(is_common).collect::<BTreeSet<_>>().into_iter().collect()
    }
}

/// Writes the keys of its entry in `workload`.
impl Display for Flow {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let common = self.common_headers();
        writeln!(f, "name = {}\nevery = \"{}s\"", string(&self.name), self.every.as_secs())?;
        common.iter().try_for_each(|(name, value)| writeln!(f, "headers.{} = {}", key(name), string(value)))?;
        for (name, steps) in [("setup", &self.setup), ("request", &self.steps)] {
            if !steps.is_empty() {
                writeln!(f, "{name} = [")?;
                steps.iter().try_for_each(|step| writeln!(f, "  {},", step.table(&common)))?;
                writeln!(f, "]")?;
            }
        }
        Ok(())
    }
}

/// Returns a string of TOML. It stays on one line, so that a conversion of the file's line breaks cannot change it.
pub(super) fn string(text: &str) -> String {
    let builder = toml_writer::TomlStringBuilder::new(text);
    let string = builder.as_basic_pretty().or_else(|| builder.as_literal()).unwrap_or_else(|| builder.as_basic());
    toml_writer::ToTomlValue::to_toml_value(&string)
}

fn key(name: &str) -> String {
    toml_writer::ToTomlKey::to_toml_key(name)
}

fn table<'a>(pairs: impl IntoIterator<Item = &'a (String, String)>) -> String {
    inline(pairs.into_iter().map(|(name, value)| (key(name), string(value))))
}

fn inline(pairs: impl Iterator<Item = (String, String)>) -> String {
    format!("{{ {} }}", pairs.map(|(key, value)| format!("{key} = {value}")).collect::<Vec<_>>().join(", "))
}
