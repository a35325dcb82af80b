//! The writes that the measurements make, one at a time and also outside the simulation.

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use tumult_server_tests::TIMEOUT;
use tumult_servers::clients::{Error, EtcdClient, PostgresClient, RedisClient};

/// The table of the elements in PostgreSQL.
pub(crate) const SCHEMA: &str = "CREATE TABLE elements (element bigint PRIMARY KEY)";

/// A connection that adds elements to a set.
pub(crate) trait Writer: Sized + 'static {
    fn open(address: &str) -> Result<Self, Error>;
    fn add(&mut self, element: u64) -> Result<(), Error>;
    fn read(&mut self) -> Result<Vec<u64>, Error>;
}

impl Writer for RedisClient {
    fn open(address: &str) -> Result<Self, Error> {
        Self::connect(address, TIMEOUT)
    }

    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.call(["SADD", "elements", &element.to_string()]).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        let elements = self.call(["SMEMBERS", "elements"])?;
        Ok(elements.as_array().unwrap().iter().map(|element| element.as_str().unwrap().parse().unwrap()).collect())
    }
}

impl Writer for PostgresClient {
    fn open(address: &str) -> Result<Self, Error> {
        Self::connect(address, TIMEOUT)
    }

    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.query(&format!("INSERT INTO elements VALUES ({element})")).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        Ok(self.query("SELECT element FROM elements")?.iter().map(|row| row[0].parse().unwrap()).collect())
    }
}

impl Writer for EtcdClient {
    fn open(address: &str) -> Result<Self, Error> {
        Self::connect(address, TIMEOUT)
    }

    fn add(&mut self, element: u64) -> Result<(), Error> {
        self.call("kv/put", &json!({ "key": BASE64_STANDARD.encode(element.to_string()) })).map(drop)
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        // All keys that begin with a digit.
        let range = json!({ "key": BASE64_STANDARD.encode("0"), "range_end": BASE64_STANDARD.encode(":") });
        let key =
            |pair: &Value| String::from_utf8(BASE64_STANDARD.decode(pair["key"].as_str()?).ok()?).ok()?.parse().ok();
        Ok(self.call("kv/range", &range)?["kvs"]
            .as_array()
            .into_iter()
            .flatten()
            .map(|pair| key(pair).unwrap())
            .collect())
    }
}
