//! The workloads on etcd. Their keys are `NAME/0`, `NAME/1` and so on, and their values are text.

use std::collections::BTreeMap;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use tumult_sim::check::transactions::ListOp;

use super::{after_transfer, decode};
use crate::clients::{Error, EtcdClient, before_commit, number};
use crate::workloads::scripts::has_append;
use crate::workloads::target::Connector;
use crate::workloads::{AppendClient, BankClient, Kind, RegisterClient, SetClient, Workload};

pub(super) fn connector(kind: Kind, workload: &Workload) -> Option<Connector> {
    let (name, is_serializable) = (workload.name, workload.has_serializable_reads);
    let connect =
        move |address: &str, timeout| Ok(Keys { etcd: EtcdClient::connect(address, timeout)?, name, is_serializable });
    match kind {
        Kind::Register => Some(Connector::register(connect)),
        Kind::Set => Some(Connector::set(connect)),
        Kind::Append => Some(Connector::append(connect)),
        Kind::Bank => Some(Connector::bank(connect)),
        Kind::Queue => None,
    }
}

struct Keys {
    etcd: EtcdClient,
    name: &'static str,
    is_serializable: bool,
}

/// The values of those keys that exist.
type Values = BTreeMap<u64, String>;

impl Keys {
    fn key(&self, key: u64) -> String {
        BASE64_STANDARD.encode(format!("{}/{key}", self.name))
    }

    fn put_request(&self, key: u64, value: &str) -> Value {
        json!({ "key": self.key(key), "value": BASE64_STANDARD.encode(value) })
    }

    fn range_request(&self, key: u64) -> Value {
        json!({ "key": self.key(key), "serializable": self.is_serializable })
    }

    fn put(&mut self, key: u64, value: &str) -> Result<(), Error> {
        self.etcd.call("kv/put", &self.put_request(key, value)).map(drop)
    }

    fn all_values(&mut self) -> Result<Values, Error> {
        // The character `0` follows `/`.
        let [start, end] = ['/', '0'].map(|last| BASE64_STANDARD.encode(format!("{}{last}", self.name)));
        let request = json!({ "key": start, "range_end": end, "serializable": self.is_serializable });
        let answer = self.etcd.call("kv/range", &request)?;
        let entry = |pair: &Value| {
            let key = text(&pair["key"])?;
            Ok((number(key.rsplit('/').next().unwrap_or_default())?, text(&pair["value"])?))
        };
        answer["kvs"].as_array().into_iter().flatten().map(entry).collect()
    }

    /// Reads `keys` in one transaction. Returns their values, and the conditions that none of them has changed since.
    fn snapshot(&mut self, keys: &[u64]) -> Result<(Values, Vec<Value>), Error> {
        let ranges: Vec<_> = keys.iter().map(|key| json!({ "request_range": self.range_request(*key) })).collect();
        let answer = self.etcd.call("kv/txn", &json!({ "success": ranges })).map_err(before_commit)?;
        let (mut values, mut conditions) = (Values::new(), vec![]);
        for (position, &key) in keys.iter().enumerate() {
            let pair = &answer["responses"][position]["response_range"]["kvs"][0];
            if !pair.is_null() {
                values.insert(key, text(&pair["value"])?);
            }
            let revision = pair["mod_revision"].as_str().unwrap_or("0");
            conditions.push(json!({ "key": self.key(key), "target": "MOD", "mod_revision": revision }));
        }
        Ok((values, conditions))
    }

    /// Writes `values` if all `conditions` hold, and returns whether they did.
    fn put_if(&mut self, conditions: &[Value], values: &Values) -> Result<bool, Error> {
        let put = |(key, value): (&u64, &String)| json!({ "request_put": self.put_request(*key, value) });
        let request = json!({ "compare": conditions, "success": values.iter().map(put).collect::<Value>() });
        Ok(self.etcd.call("kv/txn", &request)?["succeeded"] == true)
    }

    fn commit(&mut self, conditions: &[Value], values: &Values) -> Result<(), Error> {
        let conflict = || Error::Aborted("another transaction has changed a key".into());
        self.put_if(conditions, values)?.then_some(()).ok_or_else(conflict)
    }
}

/// Decodes a key or a value. etcd omits an empty one.
fn text(field: &Value) -> Result<String, Error> {
    decode("etcd", field)
}

impl RegisterClient for Keys {
    fn read(&mut self, key: u64) -> Result<u64, Error> {
        let answer = self.etcd.call("kv/range", &self.range_request(key))?;
        answer["kvs"].get(0).map_or(Ok(0), |pair| number(&text(&pair["value"])?))
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        self.put(key, &value.to_string())
    }

    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error> {
        let expected = BASE64_STANDARD.encode(expected.to_string());
        let condition = json!({ "key": self.key(key), "target": "VALUE", "value": expected });
        self.put_if(&[condition], &[(key, value.to_string())].into())
    }
}

impl SetClient for Keys {
    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.put(element, "")
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        Ok(self.all_values()?.into_keys().collect())
    }
}

/// A transaction reads its keys, and writes them if none has changed.
impl AppendClient for Keys {
    fn transact(&mut self, operations: &mut [ListOp]) -> Result<(), Error> {
        let keys = operations.iter().map(|(ListOp::Append { key, .. } | ListOp::Read { key, .. })| *key);
        let (mut lists, conditions) = self.snapshot(&keys.collect::<Vec<_>>())?;
        let mut changed = Values::new();
        for operation in &mut *operations {
            match operation {
                ListOp::Append { key, value } => {
                    let list = lists.entry(*key).or_default();
                    *list = format!("{list} {value}");
                    changed.insert(*key, list.clone());
                }
                ListOp::Read { key, values } => {
                    let elements = lists.get(key).into_iter().flat_map(|list| list.split_whitespace());
                    *values = Some(elements.map(number).collect::<Result<_, _>>()?);
                }
            }
        }
        if has_append(operations) { self.commit(&conditions, &changed) } else { Ok(()) }
    }
}

impl BankClient for Keys {
    fn open_accounts(&mut self, count: u64, balance: i64) -> Result<(), Error> {
        (0..count).try_for_each(|account| {
            let is_missing = json!({ "key": self.key(account), "target": "VERSION", "version": 0 });
            self.put_if(&[is_missing], &[(account, balance.to_string())].into()).map(drop)
        })
    }

    fn transfer(&mut self, from: u64, to: u64, amount: i64) -> Result<(), Error> {
        let (values, conditions) = self.snapshot(&[from, to])?;
        let balance = |account| values.get(&account).map(|value| number(value)).transpose();
        let balances = after_transfer(balance(from)?, balance(to)?, amount)?;
        self.commit(&conditions, &[(from, balances.0.to_string()), (to, balances.1.to_string())].into())
    }

    fn balances(&mut self) -> Result<Vec<(u64, i64)>, Error> {
        self.all_values()?.into_iter().map(|(account, value)| Ok((account, number(&value)?))).collect()
    }
}
