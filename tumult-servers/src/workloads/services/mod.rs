//! The clients of the workloads for each known protocol, and for requests and commands of the user.

mod etcd;
mod nats;
mod redis;
mod sql;
mod templates;

pub(super) use templates::Templates;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::Value;

use super::names::one_of;
use super::target::Connector;
use super::{Kind, Protocol, Target, Workload};
use crate::clients::Error;

/// Returns the connector of a workload to a target with a known protocol, or the reason that there is none.
pub(super) fn connector(workload: &Workload, target: &Target) -> Result<Connector, String> {
    let protocol = target.protocol().expect("the target has a known protocol");
    let of_kind = |kind| match protocol {
        Protocol::Postgres | Protocol::Mysql => sql::connector(kind, workload, protocol, target.login.clone()),
        Protocol::Redis => Some(redis::connector(kind, workload, target)),
        Protocol::Etcd => etcd::connector(kind, workload),
        Protocol::Nats => nats::connector(kind, workload, target),
    };
    of_kind(workload.kind).ok_or_else(|| {
        let kinds = one_of(Kind::all().filter(|kind| of_kind(*kind).is_some()));
        format!("the protocol `{protocol}` has no workload `{}`: expected {kinds}", workload.kind)
    })
}

/// Returns the balances of two accounts after a transfer.
fn after_transfer(from: Option<i64>, to: Option<i64>, amount: i64) -> Result<(i64, i64), Error> {
    match from.zip(to) {
        Some((from, to)) if from >= amount => Ok((from - amount, to + amount)),
        Some(_) => Err(Error::Aborted("the balance is too low".into())),
        None => Err(Error::Aborted("an account is missing".into())),
    }
}

/// Decodes a field in Base64 from an answer of `server`. An absent field is empty.
fn decode(server: &str, field: &Value) -> Result<String, Error> {
    let bytes = BASE64_STANDARD.decode(field.as_str().unwrap_or_default());
    let bytes = bytes.map_err(|_| Error::Unexpected(format!("{server} answered {field} instead of Base64")))?;
    Ok(String::from_utf8_lossy(&bytes).into_owned())
}
