//! Searches of crash points: each missing sync is found, and correct programs pass.

use std::io;
use std::time::Duration;

use tumult_sim::disk::{self, DiskConfig, File};
use tumult_sim::fault::Profile;
use tumult_sim::net::{TcpListener, TcpStream};
use tumult_sim::search::{Found, Search};
use tumult_sim::time::sleep;
use tumult_sim::{Fault, Observed, Process, Sim};

const SECOND: Duration = Duration::from_secs(1);
/// The size of a version of the file: three sectors.
const SIZE: usize = 1_500;

/// The step that a replacement of a file leaves out.
#[derive(Clone, Copy, PartialEq)]
enum Missing {
    Nothing,
    FileSync,
    FolderSync,
    /// Only the last replacement lacks the sync of the folder, so that no change follows the defect.
    LastFolderSync,
}

/// Checks the file, and replaces it by each later version up to 2.
async fn replace(saved: &Observed<u8>, missing: Missing) -> io::Result<()> {
    let found = disk::read("/file").await.unwrap_or(vec![0; SIZE]);
    assert!(found == [saved.get(); SIZE] || found == [saved.get() + 1; SIZE], "the file is damaged or old");
    for version in found[0] + 1..=2 {
        disk::write("/new", [version; SIZE]).await?;
        if missing != Missing::FileSync {
            File::open("/new").await?.sync_all().await?;
        }
        disk::rename("/new", "/file").await?;
        if missing != Missing::FolderSync && (missing, version) != (Missing::LastFolderSync, 2) {
            disk::sync_dir("/").await?;
        }
        saved.update(|saved| *saved = version);
    }
    Ok(())
}

fn replacing(missing: Missing) -> impl Fn(&mut Sim) + Sync {
    move |sim| {
        let saved = sim.observe("saved", 0);
        sim.client("app", async move || replace(&saved, missing).await);
        sim.run();
    }
}

fn search(states: u32) -> Search {
    Search::new("crash points").crash_states(states).jobs(1)
}

/// Returns the only fault of the counterexample, without its ID.
#[track_caller]
fn counterexample(found: &Found) -> String {
    assert_eq!(found.crash_states(), None);
    let plan = found.plan().expect("a state fails").to_string();
    plan.strip_prefix("e1 ").unwrap_or_else(|| panic!("{plan}")).trim_end().to_owned()
}

#[test]
fn correct_replacement_passes_all_states() {
    let found = search(64).run(replacing(Missing::Nothing));
    found.assert_held();
    // Each version has five changes. Before them, these are pending: nothing, one name, three sectors with three lengths
    // and the name, one name, and two names. After the end, nothing is. Only sectors within the length show.
    let states = 2 * (1 + 2 + (1 + 1 + 2 + 4 + 8) + 2 + 3) + 1;
    let verdict = format!("no counterexample in {states} states at 11 crash points: all states at each");
    assert_eq!((found.crash_states().unwrap().to_string(), found.runs()), (verdict, states + 1));
}

#[test]
fn sample_is_stated_and_independent_of_jobs() {
    for jobs in [1, 3] {
        let verdict = search(10).jobs(jobs).run(replacing(Missing::Nothing)).crash_states().unwrap().to_string();
        assert_eq!(verdict, "no counterexample in 37 states at 11 crash points: all states at 9, and a sample at 2");
    }
}

#[test]
fn missing_sync_of_the_file_fails_with_one_lost_part_and_replays() {
    let found = search(8).explain(10 * SECOND).run(replacing(Missing::FileSync));
    let (fault, report) = (counterexample(&found), found.report().unwrap());
    assert!(fault.starts_with("at ") && fault.contains("power-cycle app losing {"), "{fault}");
    assert!(report.contains("it loses 1 of 8 unsynced parts, and needs each of these losses"), "{report}");
    let replay = Search::new("crash points").replay(found.token().unwrap()).unwrap();
    assert_eq!(replay.run(replacing(Missing::FileSync)).failure(), found.failure());
    replay.run(replacing(Missing::Nothing)).assert_held();
}

#[test]
fn missing_sync_of_the_folder_fails() {
    assert!(counterexample(&search(8).run(replacing(Missing::FolderSync))).contains("power-cycle app losing {"));
}

#[test]
fn power_is_also_cut_after_the_process_has_finished() {
    let found = search(8).explain(10 * SECOND).run(replacing(Missing::LastFolderSync));
    assert!(counterexample(&found).starts_with("on point process.finished by app #1 power-cycle app losing {"));
    assert!(found.report().unwrap().contains("the rename of /new to /file is lost"), "{}", found.report().unwrap());
}

#[test]
fn power_of_a_server_is_cut_after_its_last_change() {
    let serving = |missing| {
        move |sim: &mut Sim| {
            let saved = sim.observe("saved", 0);
            sim.process("server", async move || {
                replace(&saved, missing).await.unwrap();
                sleep(2 * SECOND).await;
            });
            sim.client("client", || sleep(SECOND));
            sim.run();
        }
    };
    assert!(counterexample(&search(8).run(serving(Missing::LastFolderSync))).contains("power-cycle server"));
    assert_eq!(search(8).run(serving(Missing::Nothing)).crash_states().unwrap().points, 11);
}

#[test]
fn declared_faults_stay_and_drawn_ones_are_left_out() {
    let found = search(8).run(|sim| {
        let saved = sim.observe("saved", 0);
        let app = sim.client("app", async move || replace(&saved, Missing::FileSync).await);
        sim.fault(Fault::disk_slow(app, SECOND));
        sim.draw_faults(Profile::default().every(SECOND), 10 * SECOND);
        sim.run();
    });
    let ids: Vec<String> = found.plan().unwrap().iter().map(|fault| fault.id.clone()).collect();
    assert_eq!(ids, ["f1", "e1"]);
}

/// Declares a server that writes its file at its first start, and listens after a second. Its client does not retry.
fn declare_first_start(sim: &mut Sim, missing: Missing) -> Process {
    let saved = sim.observe("saved", 0);
    let server = sim.process("server", async move || {
        replace(&saved, missing).await.unwrap();
        sleep(SECOND).await;
        let _listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
        std::future::pending::<()>().await;
    });
    sim.ready_on_port(server, 80);
    sim.client("client", async || TcpStream::connect("server:80").await.map(drop));
    sim.crash_first_start(true);
    server
}

#[test]
fn missing_sync_in_the_first_start_fails_and_replays() {
    let starting = |missing| {
        move |sim: &mut Sim| {
            declare_first_start(sim, missing);
            sim.run();
        }
    };
    assert_eq!(search(8).run(starting(Missing::Nothing)).crash_states().unwrap().points, 11);
    for missing in [Missing::FileSync, Missing::FolderSync, Missing::LastFolderSync] {
        let found = search(8).run(starting(missing));
        assert!(found.plan().unwrap().to_string().starts_with("e0 at "), "{found:?}");
        assert!(found.report().unwrap().contains("it occurs during startup"), "{found:?}");
        let replay = Search::new("crash points").replay(found.token().unwrap()).unwrap();
        assert_eq!(replay.run(starting(missing)).failure(), found.failure());
        replay.run(starting(Missing::Nothing)).assert_held();
    }
}

#[test]
fn first_start_can_be_excluded() {
    let found = search(8).run(|sim| {
        declare_first_start(sim, Missing::FileSync);
        sim.client("writer", || disk::write("/file", "text"));
        sim.crash_first_start(false);
        sim.run();
    });
    assert_eq!(found.crash_states().unwrap().points, 3);
}

#[test]
fn server_that_was_ready_must_become_ready_again() {
    let found = search(8).run(|sim| {
        let server = sim.process("server", async || {
            sleep(2 * SECOND).await;
            let _listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            disk::write("/late", "text").await.unwrap();
            std::future::pending::<()>().await;
        });
        sim.ready_on_port(server, 80);
        let slow = sim.process("slow", async || {
            sleep(SECOND).await;
            let _listener = TcpListener::bind("0.0.0.0:80").await.unwrap();
            std::future::pending::<()>().await;
        });
        sim.ready_on_port(slow, 80);
        sim.crash_first_start(true);
        sim.client("client", async || TcpStream::connect("server:80").await.map(drop));
        sim.run();
    });
    found.assert_held();
    assert_eq!(found.crash_states().unwrap().points, 3);
}

#[test]
fn declared_fault_keeps_its_distance_from_a_start_up_that_a_power_cycle_prolongs() {
    let found = search(2).run(|sim| {
        let server = declare_first_start(sim, Missing::Nothing);
        sim.fault(Fault::kill(server).at(SECOND));
        sim.client("late", async || {
            sleep(SECOND).await;
            assert!(TcpStream::connect("server:80").await.is_err(), "the kill is late");
        });
        sim.client("early", async || {
            sleep(Duration::from_millis(995)).await;
            TcpStream::connect("server:80").await.map(drop)
        });
        sim.run();
    });
    found.assert_held();
    assert_eq!(found.crash_states().unwrap().points, 11);
}

#[test]
fn failure_without_a_power_cycle_is_reported_as_such() {
    let found = search(8).run(|sim| {
        sim.client("app", || disk::read("/missing"));
        sim.run();
    });
    assert!(found.report().unwrap().contains("the run fails without a power cycle"));
}

#[test]
fn search_that_its_time_budget_ends_has_no_verdict_but_advances() {
    let folder = tempfile::tempdir().unwrap();
    let short = |missing| search(8).time(Duration::ZERO).out(folder.path()).run(replacing(missing));
    let whole = search(8).run(replacing(Missing::Nothing)).crash_states().unwrap();
    for _ in 1..whole.points {
        let found = short(Missing::Nothing);
        assert!(found.failure().is_none() && found.crash_states().is_none());
    }
    assert_eq!(short(Missing::Nothing).crash_states(), Some(whole));
    assert!((0..whole.points).any(|_| short(Missing::FileSync).failure().is_some()));
}

#[test]
#[should_panic(expected = "no process changes its disk")]
fn search_without_a_crash_point_is_refused() {
    search(8).run(|sim| {
        sim.client("app", || sleep(SECOND));
        sim.run();
    });
}

#[test]
#[should_panic(expected = "changes of the disk of `app` take no time")]
fn search_on_an_instant_disk_is_refused() {
    search(8).run(|sim| {
        let app = sim.client("app", || disk::write("/file", "text"));
        sim.disk(app, DiskConfig::default().write(Duration::ZERO..Duration::ZERO));
        sim.run();
    });
}

#[test]
fn power_cycle_loses_exactly_the_chosen_parts() {
    let mut sim = Sim::new(1);
    let app = sim.client("app", async || {
        if let Ok(bytes) = disk::read("/file").await {
            return [bytes[0], bytes[512], bytes[1024]];
        }
        disk::write("/file", [7; SIZE]).await.unwrap();
        std::future::pending().await
    });
    sim.fault(Fault::power_cycle(app, Some(2..=2)).at(SECOND));
    assert_eq!(sim.run().output(app), Some(&[7_u8, 0, 7]));
}
