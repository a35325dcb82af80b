//! The example of `docs/searches.md`.

#![cfg(all(target_os = "linux", target_env = "gnu"))]

use std::fs::{self, File};
use std::io::{self, Write as _};
use tumult_sim::{Sim, process::program};

fn save(version: u8) -> io::Result<()> {
    let mut file = File::create("/settings.new")?;
    file.write_all(&[version; 100])?;
    file.sync_all()?;
    fs::rename("/settings.new", "/settings")?;
    File::open("/")?.sync_all()
}

#[tumult_sim::test(crash_states = 16)]
fn saved_settings_survive(sim: &mut Sim) {
    let saved = sim.observe("saved version", 0);
    let main = move || {
        let found = fs::read("/settings").unwrap_or(vec![0; 100]);
        assert!(found == [saved.get(); 100] || found == [saved.get() + 1; 100]);
        for version in found[0] + 1..=3 {
            save(version)?;
            saved.update(|saved| *saved = version);
        }
        io::Result::Ok(())
    };
    sim.client("app", program(main));
    sim.run();
}
