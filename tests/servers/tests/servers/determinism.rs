//! The seed decides the whole run of a server, and runs leave nothing behind. `scripts/checks/repeat_servers.sh` runs these tests
//! with many seeds.

use std::collections::BTreeSet;
use std::io::Write as _;
use std::{env, fs};

use tumult_servers::Etcd;
use tumult_sim::search::Check;

use super::*;

fn declare(sim: &mut Sim, server: &str) {
    match server {
        "redis" => scenarios::redis(sim, "always"),
        "postgres" => scenarios::postgres(sim, "on"),
        "etcd" => scenarios::etcd(sim, Etcd::new("etcd")),
        _ => panic!("unknown server `{server}`: choose `redis`, `postgres` or `etcd`"),
    }
}

fn setting(name: &str) -> String {
    env::var(name).unwrap_or_else(|_| panic!("{name} is not set: use scripts/checks/repeat_servers.sh"))
}

fn append(file: &Path, line: &str) {
    fs::File::options().create(true).append(true).open(file).unwrap().write_all(line.as_bytes()).unwrap();
}

/// Appends a line with the seed and the trace hash of each run to a file.
#[test]
#[ignore = "another test and a script run it in child processes"]
fn records_hashes() {
    let (server, file) = (setting("TUMULT_TEST_SERVER"), setting("TUMULT_TEST_HASHES"));
    let search = Search::new(&server).seeds(setting("TUMULT_TEST_SEEDS").parse().unwrap()).check(Check::Off);
    let found = search.jobs(setting("TUMULT_TEST_JOBS").parse().unwrap()).run(|sim| {
        declare(sim, &server);
        let hash = sim.run().trace();
        append(Path::new(&file), &format!("{} {hash}\n", sim.seed()));
    });
    found.assert_held();
}

#[test]
fn same_seeds_give_the_same_hashes_with_two_jobs_and_another_environment() {
    for server in ["redis", "postgres", "etcd"] {
        let hashes = |jobs, padding: &str| {
            let file = folder("hashes").join(server);
            let (passed, _) = child::run(
                "determinism::records_hashes",
                &[
                    ("TUMULT_TEST_SERVER", server),
                    ("TUMULT_TEST_HASHES", file.to_str().unwrap()),
                    ("TUMULT_TEST_SEEDS", "2"),
                    ("TUMULT_TEST_JOBS", jobs),
                    ("PADDING", padding),
                ],
            );
            assert!(passed);
            fs::read_to_string(file).unwrap().lines().map(String::from).collect::<BTreeSet<_>>()
        };
        let first = hashes("1", "");
        assert_eq!(first.len(), 2);
        assert_eq!(first, hashes("2", &"x".repeat(5000)), "{server}");
    }
}

/// Returns the KiB of memory that this process uses, and the numbers of its mappings and descriptors.
fn footprint() -> [usize; 3] {
    let status = fs::read_to_string("/proc/self/status").unwrap();
    let kib = |field| {
        let line = status.lines().find_map(|line| line.strip_prefix(field)).unwrap();
        line.trim_end_matches("kB").trim().parse::<usize>().unwrap()
    };
    let mappings = fs::read_to_string("/proc/self/maps").unwrap().lines().count();
    [kib("RssAnon:") + kib("RssShmem:"), mappings, fs::read_dir("/proc/self/fd").unwrap().count()]
}

/// Each run begins with what earlier runs of the search have left in its process.
#[test]
#[ignore = "it takes minutes"]
fn memory_does_not_grow_over_a_thousand_runs() {
    let file = Path::new(env!("CARGO_TARGET_TMPDIR")).join("footprints");
    let found = Search::new("memory").seeds(1000).jobs(1).check(Check::Off).run(|sim| {
        append(&file, &format!("{}\n", footprint().map(|figure| figure.to_string()).join(" ")));
        let seed = sim.seed().0;
        declare(sim, ["redis", "postgres", "etcd"][usize::from(seed % 10 == 0) + usize::from(seed % 50 == 0)]);
        sim.run();
    });
    found.assert_held();
    let text = fs::read_to_string(&file).unwrap();
    fs::remove_file(file).unwrap();
    let runs: Vec<Vec<usize>> = text.lines().map(|line| line.split(' ').flat_map(str::parse).collect()).collect();
    let largest = |runs: &[Vec<usize>]| [0, 1, 2].map(|figure| runs.iter().map(|run| run[figure]).max().unwrap());
    let (early, late) = (largest(&runs[runs.len() - 1000..][..200]), largest(&runs[runs.len() - 800..]));
    println!("most KiB, mappings and descriptors in the first 200 runs: {early:?}; in the other 800: {late:?}");
    assert!(early.iter().zip(late).all(|(early, late)| late <= early + early / 5));
}

#[test]
#[ignore = "another test runs it in a child process, because it measures the whole process"]
fn counts_files_in_memory() {
    for server in ["postgres", "etcd"] {
        let mut sim = Sim::new(1);
        declare(&mut sim, server);
        sim.run();
    }
    let files = fs::read_dir("/proc/self/fd").unwrap().flat_map(|entry| fs::read_link(entry?.path()));
    // The code of the test program is kept once, for all its runs.
    let is_of_a_run = |path: &String| path.starts_with("/memfd:") && !path.starts_with("/memfd:tumult-code ");
    assert_eq!(files.map(|path| path.display().to_string()).filter(is_of_a_run).collect::<Vec<_>>(), [""; 0]);
}

#[test]
fn runs_outside_of_a_search_release_their_shared_memory() {
    let (passed, output) = child::run("determinism::counts_files_in_memory", &[]);
    assert!(passed, "{output}");
}
