//! The workloads on NATS `JetStream`. Each has a stream on the disks, whose name and subject are the workload's name.

use std::time::Duration;

use serde_json::{Value, json};

use super::decode;
use crate::clients::{Error, NatsClient, number};
use crate::workloads::target::Connector;
use crate::workloads::{Kind, QueueClient, SetClient, Target, Workload};

/// The message that marks the end of a read.
const MARK: &str = "read";
/// The code of the error "no message found".
const NO_MESSAGE: u64 = 10037;
const CONSUMER: &str = "workers";

pub(super) fn connector(kind: Kind, workload: &Workload, target: &Target) -> Option<Connector> {
    let (name, replicas) = (workload.name, workload.stream_replicas.unwrap_or(target.addresses.len().min(3)));
    let open = move |address: &str, timeout| Stream::open(address, timeout, name, replicas);
    match kind {
        Kind::Set => Some(Connector::set(open)),
        Kind::Queue => Some(Connector::queue(move |address, timeout| open(address, timeout)?.with_consumer(timeout))),
        Kind::Register | Kind::Append | Kind::Bank => None,
    }
}

struct Stream {
    nats: NatsClient,
    name: &'static str,
    /// The subject for the acknowledgement of the last delivery.
    delivery: String,
}

impl Stream {
    /// Connects, and creates the stream unless it exists, as applications do. So the loss of the whole stream appears as a
    /// loss of its elements.
    fn open(address: &str, timeout: Duration, name: &'static str, replicas: usize) -> Result<Self, Error> {
        let mut stream = Self { nats: NatsClient::connect(address, timeout)?, name, delivery: String::new() };
        let config = json!({ "name": name, "storage": "file", "num_replicas": replicas });
        stream.request(&format!("$JS.API.STREAM.CREATE.{name}"), &config.to_string())?;
        Ok(stream)
    }

    /// Creates the consumer unless it exists. It delivers a message again if no acknowledgement arrives within `timeout`.
    fn with_consumer(mut self, timeout: Duration) -> Result<Self, Error> {
        let config =
            json!({ "durable_name": CONSUMER, "ack_policy": "explicit", "ack_wait": timeout.as_nanos() as u64 });
        let request = json!({ "stream_name": self.name, "config": config });
        self.request(&self.of_consumer("DURABLE.CREATE"), &request.to_string())?;
        Ok(self)
    }

    fn of_consumer(&self, method: &str) -> String {
        format!("$JS.API.CONSUMER.{method}.{}.{CONSUMER}", self.name)
    }

    /// Sends a request to `JetStream`, and returns its answer, which can describe an error.
    fn exchange(&mut self, subject: &str, payload: &str) -> Result<Value, Error> {
        let answer = self.nats.request(subject, payload)?.payload;
        serde_json::from_str(&answer)
            .map_err(|_| Error::Unexpected(format!("NATS answered {answer:?} instead of JSON")))
    }

    fn request(&mut self, subject: &str, payload: &str) -> Result<Value, Error> {
        succeeded(self.exchange(subject, payload)?)
    }

    /// Appends a message to the stream, and returns its sequence number.
    fn publish(&mut self, message: &str) -> Result<u64, Error> {
        number(&self.request(self.name, message)?["seq"].to_string())
    }

    fn message(&mut self, sequence: u64) -> Result<Option<String>, Error> {
        let subject = format!("$JS.API.STREAM.MSG.GET.{}", self.name);
        let answer = self.exchange(&subject, &json!({ "seq": sequence }).to_string())?;
        if answer["error"]["err_code"] == NO_MESSAGE {
            return Ok(None);
        }
        decode("NATS", &succeeded(answer)?["message"]["data"]).map(Some)
    }
}

fn succeeded(answer: Value) -> Result<Value, Error> {
    match answer["error"]["description"].as_str() {
        Some(description) => Err(Error::Unknown(description.into())),
        None => Ok(answer),
    }
}

impl SetClient for Stream {
    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.publish(&element.to_string()).map(drop)
    }

    /// A replaced leader also answers queries. So the read appends a mark, and returns the elements before it.
    fn read(&mut self) -> Result<Vec<u64>, Error> {
        let (end, mut elements) = (self.publish(MARK)?, vec![]);
        for sequence in 1..end {
            let mut message = self.message(sequence)?;
            if message.is_none() {
                // A message counts as missing only on a broker that has the mark.
                self.message(end)?.ok_or_else(|| Error::Refused("the broker lags behind".into()))?;
                message = self.message(sequence)?;
            }
            elements.extend(message.filter(|it| it != MARK).map(|it| number::<u64>(&it)).transpose()?);
        }
        Ok(elements)
    }
}

impl QueueClient for Stream {
    fn enqueue(&mut self, element: u64) -> Result<(), Error> {
        self.publish(&element.to_string()).map(drop)
    }

    fn receive(&mut self) -> Result<Option<u64>, Error> {
        let message = self.nats.request(&self.of_consumer("MSG.NEXT"), r#"{"batch":1,"no_wait":true}"#)?;
        if let Some(reply) = message.reply {
            self.delivery = reply;
            return number(&message.payload).map(Some);
        }
        // The consumer's broker can lag behind the stream, so its own count of pending messages does not suffice.
        let end = self.request(&format!("$JS.API.STREAM.INFO.{}", self.name), "")?["state"]["last_seq"].as_u64();
        let consumer = self.request(&self.of_consumer("INFO"), "")?;
        if consumer["num_ack_pending"] == 0 && consumer["delivered"]["stream_seq"].as_u64() >= end {
            return Ok(None);
        }
        Err(Error::Aborted("the remaining messages are not ready for delivery".into()))
    }

    fn acknowledge(&mut self, _: u64) -> Result<(), Error> {
        self.nats.request(&self.delivery, "+ACK").map(drop)
    }
}
