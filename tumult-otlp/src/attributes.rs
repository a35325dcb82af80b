//! Converts a journal's attributes to those of OTLP.

use opentelemetry_proto::tonic::common::v1::any_value::Value;
use opentelemetry_proto::tonic::common::v1::{AnyValue, KeyValue};
use tumult_journal::{Attribute, AttributeValue};

/// The attribute that names the probe of a value.
pub(crate) const PROBE: &str = "resilience.probe";

/// Builds an attribute.
pub(crate) fn of(key: impl Into<String>, value: Value) -> KeyValue {
    KeyValue { key: key.into(), value: Some(AnyValue { value: Some(value) }), ..KeyValue::default() }
}

/// Builds an attribute whose value is text.
pub(crate) fn text(key: impl Into<String>, value: impl Into<String>) -> KeyValue {
    of(key, Value::StringValue(value.into()))
}

/// Returns those of `attributes` whose name begins with `group`, such as `resilience.baseline.`. An attribute of a
/// single probe has the probe's name appended to its own.
pub(crate) fn group(attributes: &[Attribute], group: &str) -> Vec<KeyValue> {
    let own = attributes.iter().filter(|a| a.name.starts_with(group));
    own.map(|a| of(name(a), value(&a.value))).collect()
}

fn name(attribute: &Attribute) -> String {
    match &attribute.probe {
        None => attribute.name.to_owned(),
        Some(probe) => format!("{}.{probe}", attribute.name),
    }
}

fn value(value: &AttributeValue) -> Value {
    match value {
        AttributeValue::Text(text) => Value::StringValue(text.clone()),
        AttributeValue::Int(n) => Value::IntValue(*n),
        AttributeValue::Real(x) => Value::DoubleValue(*x),
        AttributeValue::Bool(b) => Value::BoolValue(*b),
    }
}
