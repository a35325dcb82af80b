//! A program saves a counter with atomic-write-file, while its machine loses power.

use std::io::{self, Write as _};
use std::time::Duration;
use std::{fs, thread};

use atomic_write_file::AtomicWriteFile;
use tumult_sim::{Experiment, Observed, failure_mode, process};

fn count(committed: &Observed<u8>) -> io::Result<()> {
    let saved = if fs::exists("/counter")? { fs::read("/counter")?[0] } else { 0 };
    assert!(saved >= committed.get(), "a commit was rolled back");
    for next in saved + 1..=20 {
        let mut file = AtomicWriteFile::open("/counter")?;
        file.write_all(&[next])?;
        file.commit()?;
        committed.update(|committed| *committed = next);
        thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

/// `commit` did not sync the directory, so a power loss could undo its rename.
/// <https://github.com/andreacorbellini/rust-atomic-write-file/issues/8>
#[failure_mode(
    id = "FM_008",
    fixed = "0.2.0",
    bug_version = "atomic-write-file@0.1.3",
    symptom = "a commit was rolled back"
)]
fn commit_is_durable(sim: &mut Experiment<'_>) {
    sim.trigger_plan("g1 at 0.467s power-loss counter for 1ms");
    let committed = sim.observe("committed", 0);
    sim.client("counter", process::program(move || count(&committed)));
    sim.run();
}
