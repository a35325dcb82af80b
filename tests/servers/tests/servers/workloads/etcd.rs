//! The workloads on etcd.

use serde_json::json;
use tumult_servers::Etcd;
use tumult_servers::clients::EtcdClient;

use super::*;

const KINDS: [Kind; 4] = [Kind::Register, Kind::Set, Kind::Append, Kind::Bank];

#[test]
fn serializable_reads_are_stale() {
    for (kind, expected) in
        [(Kind::Register, "must be linearizable"), (Kind::Set, "found stale-read"), (Kind::Append, "-realtime")]
    {
        let failure = first_failure(|sim| {
            let etcd = Etcd::new("etcd").nodes(3).declare(sim);
            let workload = strongest(kind).clients(4).pause(SECOND / 10).timeout(SECOND / 10);
            workload.serializable_reads(true).declare(sim, &etcd);
            let members = etcd.processes();
            sim.fault(Fault::partition(&[&members[..1], &members[1..]]).lasting(2 * SECOND));
        });
        assert_contains(&failure, &[expected]);
    }
}

#[test]
fn write_outside_of_a_transfer_changes_the_total_of_a_bank() {
    let failure = first_failure(|sim| {
        let etcd = Etcd::new("etcd").declare(sim);
        short(Kind::Bank).duration(SECOND / 2).declare(sim, &etcd);
        // In Base64, these are `bank/0` and `999`.
        let put = json!({ "key": "YmFuay8w", "value": "OTk5" });
        sim.client("forger", program(move || EtcdClient::connect(&etcd.address(), SECOND)?.call("kv/put", &put)));
    });
    assert_contains(&failure, &["bank must keep its total: found wrong-total"]);
}

#[tumult_sim::test(seeds = 2)]
fn cluster_keeps_all_guarantees_under_faults(sim: &mut Sim) {
    let etcd = Etcd::new("etcd").nodes(3).declare(sim);
    run_under_faults(sim, &etcd, &KINDS);
}
