//! A program stores rows in a database, while its machine loses power at times.

use std::error::Error;
use std::fs::{self, File};
use std::time::Duration;

use redb::{Database, ReadableDatabase as _, ReadableTableMetadata as _, TableDefinition};
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::{program, random_below};
use tumult_sim::{Observed, Sim};

const ROWS: TableDefinition<'_, u64, &[u8]> = TableDefinition::new("rows");

const fn ms(count: u64) -> Duration {
    Duration::from_millis(count)
}

fn store(stored: &Observed<u64>) -> Result<(), Box<dyn Error>> {
    if stored.get() == 0 {
        // The previous start may have been interrupted while it created the file.
        let _ = fs::remove_file("/rows.redb");
    }
    let database = Database::create("/rows.redb")?;
    File::open("/")?.sync_all()?;
    let write = database.begin_write()?;
    let mut count = write.open_table(ROWS)?.len()?;
    write.commit()?;
    assert!(count >= stored.get(), "{count} of {} rows are left", stored.get());
    for _ in 0..10 {
        let write = database.begin_write()?;
        let mut table = write.open_table(ROWS)?;
        for _ in 0..1 << random_below(9) {
            table.insert(count, [0; 4096].as_slice())?;
            count += 1;
        }
        drop(table);
        write.commit()?;
        stored.update(|stored| *stored = count);
    }
    assert_eq!(database.begin_read()?.open_table(ROWS)?.len()?, count);
    Ok(())
}

#[tumult_sim::test(seeds = 300)]
fn committed_rows_are_kept(sim: &mut Sim) {
    let stored = sim.observe("stored rows", 0);
    sim.client("store", program(move || store(&stored)));
    let power = Profile::default().only([FaultKind::PowerLoss]);
    sim.draw_faults(power.every(ms(50)).lasting(ms(10), ms(100)), ms(500));
    sim.run();
}
