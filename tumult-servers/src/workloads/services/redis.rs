//! The workloads on Redis, with or without Sentinel.

use std::str::FromStr;
use std::time::Duration;

use serde_json::Value;
use tumult_sim::check::transactions::ListOp;

use crate::clients::{Error, RedisClient, before_commit, number};
use crate::workloads::scripts::has_append;
use crate::workloads::target::{Connector, Login, Service};
use crate::workloads::{AppendClient, BankClient, Kind, QueueClient, RegisterClient, SetClient, Target, Workload};

const COMPARE_AND_SET: &str =
    "if redis.call('GET', KEYS[1]) ~= ARGV[1] then return 0 end redis.call('SET', KEYS[1], ARGV[2]) return 1";
const TRANSFER: &str = "local balances = redis.call('HMGET', KEYS[1], ARGV[1], ARGV[2]) \
    if not balances[1] or not balances[2] or balances[1] - ARGV[3] < 0 then return 0 end \
    redis.call('HSET', KEYS[1], ARGV[1], balances[1] - ARGV[3], ARGV[2], balances[2] + ARGV[3]) return 1";

pub(super) fn connector(kind: Kind, workload: &Workload, target: &Target) -> Connector {
    let (name, awaited_replicas) = (workload.name, workload.awaited_replicas);
    let sentinels = match &target.service {
        Service::Sentinels(primary) => {
            Some(Sentinels { primary: primary.clone(), addresses: target.addresses.clone() })
        }
        _ => None,
    };
    let login = target.login.clone();
    let connect = move |address: &str, timeout| {
        let address = sentinels.as_ref().map_or_else(|| Ok(address.into()), |it| it.ask(address, timeout))?;
        let mut redis = RedisClient::connect(&address, timeout)?;
        if let Some(Login { user, password, .. }) = &login {
            let user = Some(user.as_str()).filter(|user| !user.is_empty());
            redis.call(["AUTH"].into_iter().chain(user).chain([password.as_str()]))?;
        }
        if redis.call(["ROLE"])?[0] != "master" {
            return Err(Error::Refused(format!("{address} is no primary")));
        }
        Ok(Primary { redis, address, timeout, name, awaited_replicas, sentinels: sentinels.clone() })
    };
    match kind {
        Kind::Register => Connector::register(connect),
        Kind::Set => Connector::set(connect),
        Kind::Append => Connector::append(connect),
        Kind::Bank => Connector::bank(connect),
        Kind::Queue => Connector::queue(connect),
    }
}

#[derive(Clone)]
struct Sentinels {
    primary: String,
    addresses: Vec<String>,
}

impl Sentinels {
    /// Returns the address of the primary, according to one sentinel.
    fn ask(&self, sentinel: &str, timeout: Duration) -> Result<String, Error> {
        let command = ["SENTINEL", "get-master-addr-by-name", &self.primary];
        let answer = RedisClient::connect(sentinel, timeout)?.call(command)?;
        let unknown = || Error::Refused(format!("the sentinel monitors no primary `{}`", self.primary));
        answer[0].as_str().zip(answer[1].as_str()).map(|(host, port)| format!("{host}:{port}")).ok_or_else(unknown)
    }
}

struct Primary {
    redis: RedisClient,
    address: String,
    timeout: Duration,
    name: &'static str,
    awaited_replicas: Option<usize>,
    sentinels: Option<Sentinels>,
}

impl Primary {
    fn key(&self, key: u64) -> String {
        format!("{}:{key}", self.name)
    }

    /// Sends a command that writes, and waits for the replicas.
    fn write(&mut self, command: &[&str]) -> Result<Value, Error> {
        let answer = self.redis.call(command)?;
        let Some(count) = self.awaited_replicas else { return Ok(answer) };
        let limit_ms = (self.timeout / 4).as_millis().max(1);
        // The write has taken effect on the primary, whatever the error of `WAIT` is.
        match self.redis.call(["WAIT", &count.to_string(), &limit_ms.to_string()]) {
            Ok(confirmed) if confirmed.as_u64() >= Some(count as u64) => Ok(answer),
            Ok(confirmed) => {
                Err(Error::Unknown(format!("only {confirmed} of {count} replicas have confirmed the write")))
            }
            Err(error) => Err(Error::Unknown(error.to_string())),
        }
    }

    /// Checks that a majority of the sentinels names this primary, and that none names another. A replaced primary still
    /// has the elements that it is about to discard, and lacks the later ones.
    fn check_agreement(&self) -> Result<(), Error> {
        let Some(sentinels) = &self.sentinels else { return Ok(()) };
        let named: Vec<_> = sentinels.addresses.iter().flat_map(|it| sentinels.ask(it, self.timeout)).collect();
        if 2 * named.len() > sentinels.addresses.len() && named.iter().all(|address| *address == self.address) {
            return Ok(());
        }
        Err(Error::Refused(format!("the sentinels do not agree on {} as the primary", self.address)))
    }
}

/// Parses an answer that is a number as a string, or `null`.
fn optional_number<T: FromStr>(answer: &Value) -> Result<Option<T>, Error> {
    (!answer.is_null()).then(|| number(answer.as_str().unwrap_or(&answer.to_string()))).transpose()
}

fn numbers<T: FromStr>(answer: &Value) -> Result<Vec<T>, Error> {
    let items =
        answer.as_array().ok_or_else(|| Error::Unexpected(format!("Redis answered {answer} instead of a list")))?;
    items.iter().map(|item| number(item.as_str().unwrap_or(&item.to_string()))).collect()
}

impl RegisterClient for Primary {
    fn read(&mut self, key: u64) -> Result<u64, Error> {
        Ok(optional_number(&self.redis.call(["GET", &self.key(key)])?)?.unwrap_or(0))
    }

    fn write(&mut self, key: u64, value: u64) -> Result<(), Error> {
        self.write(&["SET", &self.key(key), &value.to_string()]).map(drop)
    }

    fn compare_and_set(&mut self, key: u64, expected: u64, value: u64) -> Result<bool, Error> {
        Ok(self.write(&["EVAL", COMPARE_AND_SET, "1", &self.key(key), &expected.to_string(), &value.to_string()])? == 1)
    }
}

impl SetClient for Primary {
    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.write(&["SADD", self.name, &element.to_string()]).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        self.check_agreement()?;
        numbers(&self.redis.call(["SMEMBERS", self.name])?)
    }
}

impl AppendClient for Primary {
    fn transact(&mut self, operations: &mut [ListOp]) -> Result<(), Error> {
        self.redis.call(["MULTI"]).map_err(before_commit)?;
        for operation in &*operations {
            let queued = match *operation {
                ListOp::Append { key, value } => self.redis.call(["RPUSH", &self.key(key), &value.to_string()]),
                ListOp::Read { key, .. } => self.redis.call(["LRANGE", &self.key(key), "0", "-1"]),
            };
            queued.map_err(before_commit)?;
        }
        let answers = if has_append(operations) { self.write(&["EXEC"]) } else { self.redis.call(["EXEC"]) }?;
        for (position, operation) in operations.iter_mut().enumerate() {
            if let ListOp::Read { values, .. } = operation {
                *values = Some(numbers(&answers[position])?);
            }
        }
        Ok(())
    }
}

impl BankClient for Primary {
    fn open_accounts(&mut self, count: u64, balance: i64) -> Result<(), Error> {
        (0..count).try_for_each(|account| {
            self.write(&["HSETNX", self.name, &account.to_string(), &balance.to_string()]).map(drop)
        })
    }

    fn transfer(&mut self, from: u64, to: u64, amount: i64) -> Result<(), Error> {
        let (from, to, amount) = (from.to_string(), to.to_string(), amount.to_string());
        if self.write(&["EVAL", TRANSFER, "1", self.name, &from, &to, &amount])? == 1 {
            return Ok(());
        }
        Err(Error::Aborted("the balance is too low, or an account is missing".into()))
    }

    fn balances(&mut self) -> Result<Vec<(u64, i64)>, Error> {
        let fields = numbers::<i64>(&self.redis.call(["HGETALL", self.name])?)?;
        Ok(fields.as_chunks::<2>().0.iter().map(|pair| (pair[0] as u64, pair[1])).collect())
    }
}

/// The queue is a circular list: a delivery moves an element to its end, and the acknowledgement removes it.
impl QueueClient for Primary {
    fn enqueue(&mut self, element: u64) -> Result<(), Error> {
        self.write(&["LPUSH", self.name, &element.to_string()]).map(drop)
    }

    fn receive(&mut self) -> Result<Option<u64>, Error> {
        let element = optional_number(&self.redis.call(["RPOPLPUSH", self.name, self.name])?)?;
        if element.is_none() {
            self.check_agreement()?;
        }
        Ok(element)
    }

    fn acknowledge(&mut self, element: u64) -> Result<(), Error> {
        self.redis.call(["LREM", self.name, "1", &element.to_string()]).map(drop)
    }
}
