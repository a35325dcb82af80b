//! Clients take a lock of etcd to read a list, add an element and write the list back. Any process may be paused.

use std::thread::sleep;

use base64::prelude::{BASE64_STANDARD, Engine as _};
use serde_json::{Value, json};
use tumult_server_tests::scenarios::SECOND;
use tumult_servers::Etcd;
use tumult_servers::clients::{Error, EtcdClient};
use tumult_servers::workloads::{Guarantee, SetClient, Target, Workload};
use tumult_sim::Sim;
use tumult_sim::fault::{FaultKind, Profile};

/// A list in one key. With `FENCED`, a write has the condition that the lock is still held.
struct LockedList<const FENCED: bool>(EtcdClient);

impl<const FENCED: bool> LockedList<FENCED> {
    fn add_under_lock(&mut self, lease: &Value, element: u64) -> Result<(), Error> {
        let lock = self.0.call("lock/lock", &json!({ "name": BASE64_STANDARD.encode("lock"), "lease": lease }))?;
        // The wait for the lock may have used up the lease.
        let left = self.0.call("lease/timetolive", &json!({ "ID": lease }))?;
        if left["TTL"].as_str().map_or(0, |seconds| seconds.parse::<i64>().unwrap()) < 1 {
            return Err(Error::Refused("the lease has less than a second left".into()));
        }
        let list = [self.read()?, vec![element]].concat();
        sleep(SECOND / 20);
        let value = BASE64_STANDARD.encode(json!(list).to_string());
        let put = json!({ "key": BASE64_STANDARD.encode("list"), "value": value });
        if !FENCED {
            return self.0.call("kv/put", &put).map(drop);
        }
        let is_held = json!({ "key": lock["key"], "target": "CREATE", "result": "GREATER", "create_revision": 0 });
        let answer = self.0.call("kv/txn", &json!({ "compare": [is_held], "success": [{ "request_put": put }] }))?;
        if answer["succeeded"] == true { Ok(()) } else { Err(Error::Refused("the lock is lost".into())) }
    }
}

impl<const FENCED: bool> SetClient for LockedList<FENCED> {
    fn add(&mut self, element: u64) -> Result<(), Error> {
        let lease = self.0.call("lease/grant", &json!({ "TTL": 2 }))?["ID"].take();
        let result = self.add_under_lock(&lease, element);
        // This releases the lock. After a time-out, the lease expires.
        if !matches!(result, Err(Error::Unknown(_))) {
            self.0.call("lease/revoke", &json!({ "ID": lease }))?;
        }
        result
    }

    fn read(&mut self) -> Result<Vec<u64>, Error> {
        let answer = self.0.call("kv/range", &json!({ "key": BASE64_STANDARD.encode("list") }))?;
        let Some(value) = answer["kvs"][0]["value"].as_str() else { return Ok(vec![]) };
        Ok(serde_json::from_slice(&BASE64_STANDARD.decode(value).unwrap()).unwrap())
    }
}

fn update_despite_pauses<const FENCED: bool>(sim: &mut Sim) {
    let etcd = Etcd::new("etcd").declare(sim);
    let connect = |address: &str, timeout| EtcdClient::connect(address, timeout).map(LockedList::<FENCED>);
    let workload = Workload::set().claims(Guarantee::NoStaleReads).clients(2).duration(8 * SECOND);
    workload.declare(sim, Target::set(etcd.addresses(), connect));
    let pauses = Profile::default().only([FaultKind::Pause]).every(4 * SECOND).lasting(SECOND / 2, 5 * SECOND);
    sim.draw_faults(pauses.spare("set-setup"), 8 * SECOND);
    sim.run();
}

#[tumult_sim::test(seeds = 20)]
fn updates_under_a_lock_are_kept(sim: &mut Sim) {
    update_despite_pauses::<false>(sim);
}

#[tumult_sim::test(seeds = 20)]
fn fenced_updates_are_kept(sim: &mut Sim) {
    update_despite_pauses::<true>(sim);
}
