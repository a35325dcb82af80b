//! A program counts its starts in a database, while its machine loses power at times.

use std::error::Error;
use std::time::Duration;

use redb::{Database, ReadableTable as _, TableDefinition};
use tumult_sim::Sim;
use tumult_sim::fault::{FaultKind, Profile};
use tumult_sim::process::program;

const COUNTERS: TableDefinition<'_, &str, u64> = TableDefinition::new("counters");
const MS: Duration = Duration::from_millis(1);

fn count_start() -> Result<(), Box<dyn Error>> {
    let database = Database::create("/counters.redb")?;
    let write = database.begin_write()?;
    let mut table = write.open_table(COUNTERS)?;
    let starts = table.get("starts")?.map_or(0, |count| count.value());
    table.insert("starts", starts + 1)?;
    drop(table);
    Ok(write.commit()?)
}

#[tumult_sim::test(seeds = 100)]
fn program_starts_after_each_power_loss(sim: &mut Sim) {
    sim.client("store", program(count_start));
    let power = Profile::default().only([FaultKind::PowerLoss]);
    sim.draw_faults(power.every(20 * MS).lasting(MS, 10 * MS), 200 * MS);
    sim.run();
}
