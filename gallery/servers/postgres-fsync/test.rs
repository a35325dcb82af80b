//! A client imports batches of rows, while some syncs of the server's disk fail. Then the machine is restarted.

use std::thread::sleep;
use std::time::Instant;

use tumult_server_tests::scenarios::SECOND;
use tumult_server_tests::{TIMEOUT, retry};
use tumult_servers::clients::{Error, PostgresClient};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::{command, program};
use tumult_sim::{Fault, Sim};

const ADDRESS: &str = "db:5432";
const ROWS: u32 = 500;

/// Imports batches until an error occurs or `end` is reached.
fn import(batches: &mut impl Iterator<Item = u32>, committed: &mut Vec<u32>, end: Instant) -> Result<(), Error> {
    let mut db = PostgresClient::connect(ADDRESS, TIMEOUT)?;
    for batch in batches.take_while(|_| Instant::now() < end) {
        db.query(&format!("INSERT INTO readings SELECT {batch}, generate_series(1, {ROWS})"))?;
        committed.push(batch);
        // The server's own checkpoints are five minutes apart.
        db.query("CHECKPOINT")?;
        sleep(SECOND / 5);
    }
    Ok(())
}

fn import_and_count() {
    let (mut batches, mut committed, end) = (1.., vec![], Instant::now() + 3 * SECOND);
    while import(&mut batches, &mut committed, end).is_err() && Instant::now() < end {
        sleep(SECOND / 5);
    }
    sleep(3 * SECOND);
    let counts = "SELECT batch || ': ' || count(*) FROM readings GROUP BY batch";
    let counts = retry(|| match PostgresClient::connect(ADDRESS, TIMEOUT)?.query(counts) {
        // The whole table can be lost.
        Err(error) if error.to_string().contains("does not exist") => Ok(vec![]),
        result => result.map(|rows| rows.concat()),
    });
    for batch in committed {
        assert!(counts.contains(&format!("{batch}: {ROWS}")), "committed rows of batch {batch} are lost");
    }
}

#[tumult_sim::test(seeds = 40)]
fn committed_rows_are_kept(sim: &mut Sim) {
    // PostgreSQL never syncs the name of a table's file. On ext4 and XFS, the sync of the file does that too.
    let schema = ["--command=CREATE TABLE readings (batch int, reading int)", r"--command=\! sync"];
    // `tumult_servers::Postgres` needs version 11 or later.
    let postgres = command("postgres")
        .args(["-D", "/data", "-h", "*"])
        .prepare(command("initdb").args(["-D", "/data", "--username=postgres", "--locale=C", "--no-sync"]))
        .file_with("/data/pg_hba.conf", "host all all all trust")
        .ready_on_output("ready to accept connections")
        .ready_on_command(command("psql").args(["--host=db", "--username=postgres"]).args(schema));
    let db = sim.process("db", postgres);
    sim.client("importer", program(import_and_count));
    let disk = Profile::default().only([FaultKind::DiskSyncErrors, FaultKind::DiskSyncDrops]);
    sim.draw_faults(disk.every(2 * SECOND).lasting(SECOND / 10, SECOND).spare("importer"), 3 * SECOND);
    sim.fault(Fault::power_loss(db).at(4 * SECOND).lasting(SECOND));
    sim.time_limit(60 * SECOND);
    sim.run();
}
