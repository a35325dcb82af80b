//! A program appends entries to a database, and loses power at each change of its file.

use std::error::Error;
use std::fs::{self, File};

use jammdb::DB;
use tumult_sim::process::program;
use tumult_sim::{Observed, Sim};

fn append(committed: &Observed<u8>) -> Result<(), Box<dyn Error>> {
    if committed.get() == 0 {
        // The previous start may have been interrupted while it created the file.
        let _ = fs::remove_file("/log.db");
    }
    let database = DB::open("/log.db")?;
    File::open("/")?.sync_all()?;
    for n in 0..committed.get() {
        assert!(database.tx(false)?.get_bucket("log")?.get([n]).is_some(), "entry {n} is lost");
    }
    for n in committed.get()..3 {
        let write = database.tx(true)?;
        write.get_or_create_bucket("log")?.put([n], "entry")?;
        write.commit()?;
        committed.update(|committed| *committed = n + 1);
    }
    Ok(())
}

#[tumult_sim::test(crash_states = 16)]
fn committed_entries_are_kept(sim: &mut Sim) {
    let committed = sim.observe("committed entries", 0);
    sim.client("store", program(move || append(&committed)));
    sim.run();
}
