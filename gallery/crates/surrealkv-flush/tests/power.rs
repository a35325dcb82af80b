//! A program stores records in a database, while its machine loses power at times.

use std::error::Error;
use std::fs::{File, create_dir_all};
use std::time::Duration;

use surrealkv::{Durability, TreeBuilder};
use tokio::time::sleep;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;
use tumult_sim::{Observed, Sim};

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

#[tokio::main(flavor = "current_thread")]
async fn store(stored: &Observed<u64>) -> Result<(), Box<dyn Error>> {
    create_dir_all("/data")?;
    let database = TreeBuilder::new().with_path("/data".into()).with_max_memtable_size(20_000).build()?;
    // The program keeps the names of the folders, and the database those of its files.
    File::open("/")?.sync_all()?;
    File::open("/data")?.sync_all()?;
    let read = database.begin()?;
    for n in 0..stored.get() {
        assert!(read.get(&n.to_be_bytes())?.is_some(), "record {n} is lost");
    }
    drop(read);
    for n in stored.get()..100 {
        let mut write = database.begin()?.with_durability(Durability::Immediate);
        write.set(&n.to_be_bytes(), &[0; 1000])?;
        write.commit().await?;
        stored.update(|stored| *stored = n + 1);
        sleep(ms(10)).await;
    }
    Ok(database.close().await?)
}

#[tumult_sim::test]
fn committed_records_are_kept(sim: &mut Sim) {
    let stored = sim.observe("stored records", 0);
    sim.client("store", program(move || store(&stored)));
    let crashes = Profile::default().only([FaultKind::Kill, FaultKind::PowerLoss, FaultKind::Restart]);
    sim.draw_faults(crashes.every(ms(300)).lasting(ms(10), ms(100)), ms(1000));
    sim.run();
}
