//! Judges the runs of two clients whose writes share their tables.

use std::sync::Arc;
use std::time::Duration;

use crate::*;

const CLIENTS: [u32; 2] = [1, 2];
const INTERVAL: Duration = Duration::from_secs(1);

/// Each client gets a rank with its first write, and each write adds a job. The client `first` wins at equal times.
fn run(passes: &[Pass], first: u32, lost: Option<u64>) -> Observation {
    let mut writes: Vec<&Pass> = passes.iter().filter(|pass| pass.acknowledged > 0).collect();
    writes.sort_by_key(|pass| (pass.at, pass.client != first));
    let (mut observation, mut ranked) = (Observation::default(), vec![]);
    for Pass { client, number, .. } in writes {
        if !ranked.contains(client) {
            let row = [format!("client={client}"), format!("rank={}", ranked.len())];
            observation.add_row(Source::Table(0), "ranks", &row, &[]);
            ranked.push(*client);
        }
        if lost != Some(*number) {
            observation.add_row(Source::Table(0), "jobs", &[format!("name=job-{client}-{number}")], &[]);
        }
    }
    observation
}

/// Returns the places and the writes that differ if some `clients` send three passes each, and the last one wins.
fn differences(clients: &[u32], lost: Option<u64>) -> Vec<(String, Option<u32>)> {
    let references = |schedule: &Schedule| Some(Arc::new(run(&schedule.passes, CLIENTS[0], None)));
    let workloads = CLIENTS.map(|client| Workload { client, writes: vec![true], interval: INTERVAL });
    let profile = Profile::learn(&workloads, Duration::ZERO, &|all| all.iter().map(references).collect()).unwrap();
    let pass = |client, n: u32| Pass { client, number: n.into(), at: INTERVAL * n, acknowledged: 1, ..Pass::default() };
    let passes = clients.iter().flat_map(|client| (1..=3).map(|n| pass(*client, n))).collect();
    let history = History { passes, ..History::default() };
    let judgement = judge(&run(&history.passes, CLIENTS[1], lost), &history, &profile, &references, Rigour::Confirm);
    let describe = |found: Difference| (found.place.name, found.operation.map(|write| write.client));
    judgement.differences.into_iter().map(describe).collect()
}

#[test]
fn order_of_simultaneous_clients_is_no_difference_and_hides_none() {
    assert_eq!(differences(&CLIENTS, None), []);
    assert_eq!(differences(&CLIENTS, Some(2)), [("jobs".into(), Some(CLIENTS[0]))]);
}

#[test]
fn difference_names_a_write_that_the_run_has_sent() {
    for client in CLIENTS {
        assert_eq!(differences(&[client], Some(2)), [("jobs".into(), Some(client))]);
    }
}
