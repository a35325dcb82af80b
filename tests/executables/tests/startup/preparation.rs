//! Prepared disks and their cache.

use std::fs;
use std::os::unix::fs::{FileExt as _, MetadataExt as _};
use std::panic::catch_unwind;

use tumult_sim::process::{Command, command, program};
use tumult_sim::search::{Check, Search};

use super::*;

/// Returns the `.disk` files of the entries of the cache whose key contains `marker`.
fn entries(marker: &str) -> Vec<PathBuf> {
    let cache = Path::new(env!("TUMULT_CACHE")).join("prepared");
    let paths = cache.read_dir().into_iter().flatten().map(|entry| entry.unwrap().path());
    let has_marker =
        |path: &PathBuf| fs::read(path).is_ok_and(|bytes| String::from_utf8_lossy(&bytes).contains(marker));
    let manifests = paths.filter(|path| path.extension().unwrap() == "inputs").filter(has_marker);
    manifests.map(|path| path.with_extension("disk")).collect()
}

/// Returns the times at which these entries were made.
fn versions(marker: &str) -> Vec<(i64, i64)> {
    let files = entries(marker).into_iter().map(|path| path.metadata().unwrap());
    files.map(|file| (file.ctime(), file.ctime_nsec())).collect()
}

fn forget(marker: &str) {
    for disk in entries(marker) {
        _ = fs::remove_file(disk.with_extension("inputs"));
        _ = fs::remove_file(disk);
    }
}

/// Returns a step that writes random bytes to `/data`.
fn random_data(marker: &str) -> Command {
    command("dd").args(["if=/dev/urandom", "of=/data", "bs=5000", "count=2"]).env("MARKER", marker)
}

/// Runs a client, and returns its output and the hash of the run.
fn run(client: Command) -> (Vec<String>, String) {
    let mut sim = recorded(1);
    sim.client("client", client);
    let hash = sim.run().trace().to_string();
    (output_of(&mut sim), hash)
}

#[test]
fn steps_run_in_order_and_own_files_come_last() {
    let client = command("stat")
        .args(["-c", "%n %a %s", "/db", "/db/copy", "/db/settings"])
        .file_with("/db/settings", "port = 1")
        .prepare(command("mkdir").args(["-m", "700", "/db"]))
        .prepare(command("cp").args(["/schema", "copy"]).current_dir("/db").file_with("/schema", "table"));
    let lines = run(client).0;
    assert!(lines[0].starts_with("/db 700"), "{lines:?}");
    assert_eq!(lines[1..], ["/db/copy 644 5", "/db/settings 644 8"]);
}

#[test]
fn step_runs_once_and_a_damaged_entry_is_made_again() {
    let marker = "test of damage";
    let checksum = || run(command("cksum").arg("/data").prepare(random_data(marker)));
    forget(marker);
    let (cold, made) = (checksum(), versions(marker));
    assert_contains(&cold.0[0], &[" 10000 /data"]);
    assert_eq!((&checksum(), versions(marker), made.len()), (&cold, made.clone(), 1));

    let disk = entries(marker).remove(0);
    let open = |path: &Path| fs::File::options().write(true).open(path).unwrap();
    let damages: [&dyn Fn(); 5] = [
        &|| {
            let (file, modified) = (open(&disk), disk.metadata().unwrap().modified().unwrap());
            file.write_all_at(b"damage", 5000).unwrap();
            file.set_modified(modified).unwrap();
        },
        &|| open(&disk).set_len(100).unwrap(),
        &|| fs::remove_file(&disk).unwrap(),
        &|| open(&disk.with_extension("inputs")).write_all_at(b"damage", 3).unwrap(),
        &|| open(&disk.with_extension("inputs")).set_len(0).unwrap(),
    ];
    for damage in damages {
        let before = versions(marker);
        // Times of files may have a resolution of 10 ms.
        std::thread::sleep(Duration::from_millis(20));
        damage();
        assert_eq!(checksum(), cold);
        assert!(versions(marker) > before);
    }
}

#[test]
fn changed_input_runs_the_step_again_and_not_those_before() {
    let (marker, real) = ("test of inputs", folder("inputs").join("input"));
    let copied = |step: Command| run(command("cat").arg("/out").prepare(random_data(marker)).prepare(step)).0;
    forget(marker);
    run(command("true").prepare(random_data(marker)));
    let first = versions(marker).remove(0);
    for text in ["one", "another"] {
        fs::write(&real, text).unwrap();
        let copy = || command("cp").args(["/in", "/out"]);
        assert_eq!(copied(copy().file("/in", &real)), [text]);
        assert_eq!(copied(copy().file_with("/in", text)), [text]);
        assert_eq!(copied(command("cp").arg(&real).arg("/out").read_only(folder("inputs"))), [text]);
        assert_eq!(copied(command("sh").args(["-c", "echo $TEXT >/out"]).env("TEXT", text)), [text]);
        assert_eq!(copied(command("sh").args(["-c", &format!("echo {text} >/out")])), [text]);
    }
    assert!(versions(marker).contains(&first));
}

#[test]
fn replaced_executable_runs_the_step_again() {
    let tool = folder("executable").join("tool");
    let kind_after = |installed: &str| {
        _ = fs::remove_file(&tool);
        fs::copy(installed, &tool).unwrap();
        run(command("stat").args(["-c", "%F", "/made"]).prepare(command(&tool).arg("/made"))).0
    };
    assert_eq!(kind_after("/bin/mkdir"), ["directory"]);
    assert_eq!(kind_after("/bin/touch"), ["regular empty file"]);
}

#[test]
fn failing_step_is_named_with_its_output_and_is_not_cached() {
    let marker = "test of a failure";
    let server = command("true").prepare(command("true")).prepare(command("cat").arg("/none").env("MARKER", marker));
    let panic = catch_unwind(|| Sim::new(1).process("db", server)).unwrap_err();
    let parts = ["failed to prepare the disk of `db`: step 2, `cat`", "exit(1)", "/none: No such file"];
    assert_contains(panic.downcast_ref::<String>().unwrap(), &parts);
    assert!(entries(marker).is_empty());
}

#[test]
fn parallel_runs_with_a_cold_cache_repeat_with_a_warm_one() {
    let marker = "test of a search";
    // Each worker process gets here too, so entries also disappear while other runs use them.
    forget(marker);
    let found = Search::new("cold").seeds(4).jobs(2).check(Check::All).out(folder("cold")).run(|sim| {
        sim.client("reader", command("cksum").arg("/data").prepare(random_data(marker)));
        // The preparation must leave no traces in the heap.
        sim.client("allocator", program(|| tumult_sim::process::note(format!("{:p}", Box::new([0; 100])))));
        sim.run();
    });
    found.assert_held();
}

#[test]
fn replaced_executable_of_a_child_runs_the_step_again() {
    let tools = folder("child");
    let kind_after = |installed: &str| {
        _ = fs::remove_file(tools.join("tool"));
        fs::copy(installed, tools.join("tool")).unwrap();
        let step = command("sh").args(["-c", "$0/tool /made && true"]).arg(&tools).read_only(&tools);
        run(command("stat").args(["-c", "%F", "/made"]).prepare(step)).0
    };
    assert_eq!(kind_after("/bin/mkdir"), ["directory"]);
    assert_eq!(kind_after("/bin/touch"), ["regular empty file"]);
}
