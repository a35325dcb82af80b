//! A program stores records in a database, while its machine loses power at times.

use std::error::Error;
use std::fs::File;
use std::thread::sleep;
use std::time::Duration;

use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;
use tumult_sim::{Observed, Sim};

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn store(stored: &Observed<u64>) -> Result<(), Box<dyn Error>> {
    let database = sled::open("/data")?;
    File::open("/")?.sync_all()?;
    for n in 0..stored.get() {
        assert!(database.contains_key(n.to_be_bytes())?, "record {n} is lost");
    }
    for n in stored.get()..50 {
        database.insert(n.to_be_bytes(), vec![0; 100])?;
        database.flush()?;
        stored.update(|stored| *stored = n + 1);
        sleep(ms(10));
    }
    Ok(())
}

#[tumult_sim::test]
fn flushed_records_are_kept(sim: &mut Sim) {
    let stored = sim.observe("stored records", 0);
    sim.client("store", program(move || store(&stored)));
    let crashes = Profile::default().only([FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Restart]);
    sim.draw_faults(crashes.every(ms(200)).lasting(ms(10), ms(100)), ms(500));
    sim.run();
}
