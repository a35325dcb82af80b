//! A file does not pass silently if a server misbehaves, or if one of its declarations has no effect.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;

use crate::{Ran, WEB_STORE, run};

const WORKLOAD: &str = "consistency = [{ workload = 'set', of = 'store:80', duration = '3s', pause = '300ms', \
                        http = { add = 'PUT /items/{element}', read = 'GET /items' } }]";
const PHASES: &str = "phases = { warmup = '0s', baseline = '2s', during = '2s' }\n\
                      workload = [{ name = 'c', request.command = 'true' }]\nhypotheses = [{ title = 'up', of = 'c', min = 1 }]";
const IDLE: &str = "command = 'sleep 999'";

/// Returns a file with these `keys`, a correct store, and the keys of an `other` machine.
fn file(keys: &str, other: &str) -> String {
    let store = format!("name = 'store'\ncommand = ['{}', 'none']\nready.port = 80", *WEB_STORE);
    format!("title = 'obligations'\n{keys}\n[[machines]]\n{store}\n[[machines]]\nname = 'other'\n{other}")
}

/// Runs a strict file in both of its forms.
fn both(name: &str, keys: &str, other: &str) -> [Ran; 2] {
    [WORKLOAD, PHASES]
        .map(|form| run(name, file(&format!("seeds = 2\n{form}\n{keys}"), other), &[("TUMULT_STRICT", "1")]))
}

#[test]
fn executables_and_the_clients_of_a_file_need_no_assumption() {
    for (form, assumption) in [(WORKLOAD, "CallTraps"), (PHASES, "CallTraps"), (PHASES, "MallocHeader")] {
        let variables = [("TUMULT_STRICT", "1"), ("TUMULT_TEST_BROKEN", assumption)];
        run("gaps.toml", file(&format!("seeds = 1\n{form}"), IDLE), &variables).assert_finding("", "");
    }
}

#[test]
fn declarations_without_effect_and_unexplained_crashes_are_reported() {
    let upgrade = |command: &str| format!("{IDLE}\nupgrade = '{command}'");
    let crashes = "command = ['sh', '-c', 'sleep 2.9; kill -SEGV $$']";
    for (keys, other, message) in [
        ("", &*upgrade("sleep 998"), "the new release of other ran in no seed"),
        ("faults = ['at 500ms upgrade other for 100ms']", &upgrade("false"), "other ended by exit(1)"),
        ("faults = ['at 500ms upgrade other for 100ms']", &upgrade("sleep 999"), "is the same as its `command`"),
        ("faults = ['at 100ms pause other for 1ms']", crashes, "other ended by SIGSEGV"),
        ("random_faults = { every = '100h' }", IDLE, "had no random fault"),
        ("random_faults = { kinds = 'kill', max_down = 0 }", IDLE, "none was drawn"),
    ] {
        for ran in both("unused.toml", keys, other) {
            ran.assert_fails_with(&[message]);
        }
    }
    for (keys, other) in [
        ("allow = ['unused_upgrades']", &*upgrade("sleep 998")),
        ("faults = ['at 500ms upgrade other for 100ms']", &upgrade("sleep 998")),
        ("random_faults = { kinds = 'kill', every = '200ms', lasting = ['1ms', '9ms'], spare = 'store' }", IDLE),
    ] {
        for ran in both("unused.toml", keys, other) {
            assert_eq!(ran.code, 0, "{}", ran.report);
        }
    }
}

/// `cut` buffers its output like the SDK for C++, and Python writes `Infinity`.
#[test]
fn violated_assertion_of_antithesis_fails_although_it_is_not_flushed() {
    for (holds, code) in [(true, 0), (false, 1)] {
        let other = format!(
            r#"command = ['sh', '-c', '(sleep 1; echo "$LINE"; sleep 999) | cut -b1- >$ANTITHESIS_SDK_LOCAL_OUTPUT']
            env.LINE = '{{"antithesis_assert":{{"assert_type":"always","message":"sound","hit":true,"must_hit":true,"condition":{holds},"details":[-Infinity]}}}}'"#
        );
        for ran in both("assertion.toml", "", &other) {
            assert!(ran.code == code && (holds || ran.report.contains("sound (always)")), "{}", ran.report);
        }
    }
}

#[test]
fn interrupted_search_is_inconclusive_and_resumes_only_with_the_same_files() {
    let script = concat!(env!("CARGO_TARGET_TMPDIR"), "/recovery.sh");
    fs::write(script, "old").unwrap();
    let text = file(&format!("crash_states = 2\n{WORKLOAD}"), &format!("{IDLE}\nfiles = {{ '/unread' = {script:?} }}"));
    let brief = [("TUMULT_TIME", "1ms")];
    let first = run("resumed.toml", text, &brief);
    first.assert_fails_with(&["inconclusive: ", "run the test again to continue"]);
    // A fresh checkout changes only the time of a file.
    fs::File::options().write(true).open(script).unwrap().set_modified(std::time::UNIX_EPOCH).unwrap();
    crate::run_in(first.folder.clone(), "resumed.toml", &brief)
        .assert_fails_with(&["continuing an interrupted search"]);
    fs::write(script, "new").unwrap();
    crate::run_in(first.folder, "resumed.toml", &brief).assert_fails_with(&["starts from the beginning"]);
}

#[test]
fn file_that_checks_only_before_its_faults_warns() {
    for (when, warns) in [("before", true), ("after", false)] {
        let keys = PHASES.replace("min = 1", &format!("min = 1, when = ['{when}']"));
        let ran = run("before.toml", file(&format!("seeds = 1\nfaults = ['at 1s kill other']\n{keys}"), IDLE), &[]);
        assert!(ran.code == 0 && ran.report.contains("nothing is checked after") == warns, "{}", ran.report);
    }
}

#[test]
fn file_whose_faults_only_end_its_clients_warns() {
    for (victim, warns) in [("c", true), ("other", false)] {
        let keys = PHASES.replace("min = 1", "min = 1, when = ['after']");
        let ran = run("victim.toml", file(&format!("seeds = 1\nfaults = ['at 1s kill {victim}']\n{keys}"), IDLE), &[]);
        assert!(ran.code == 0 && ran.report.contains("own clients") == warns, "{}", ran.report);
    }
}

#[test]
fn verified_requests_that_end_with_a_fault_warn() {
    for (request, warns) in [("test {n} -lt 12", true), ("test {n} -lt 999", false)] {
        let keys = format!(
            "seeds = 1\nfaults = ['at 1s kill other for 1s']\nphases = {{ warmup = '0s', during = '3s' }}\n\
             workload = [{{ name = 'c', every = '1s', request.command = '{request}', verify.command = 'test {{n}}' }}]"
        );
        let ran = run("stopped.toml", file(&keys, IDLE), &[]);
        assert!(ran.code == 0 && ran.report.contains("no write succeeded after") == warns, "{}", ran.report);
    }
}

#[test]
fn settings_that_lack_their_fault_warn() {
    let estimate = "estimate.expected_outcome = 'degraded'";
    for (form, setting, useless, useful, warning) in [
        (PHASES, estimate, "", "'at 1s kill other'", "the file has no `faults`"),
        (PHASES, "disk = 'posix'", "'at 1s kill other'", "'at 1s power-loss other'", "applies only to a `power-loss`"),
        (WORKLOAD, "", "'at 1s duplicate everyone 0.5 for 1s'", "'at 1s pause store for 1s'", "TCP hides"),
    ] {
        for faults in [useless, useful] {
            let ran =
                run("lacking.toml", file(&format!("seeds = 1\nfaults = [{faults}]\n{setting}\n{form}"), IDLE), &[]);
            assert!(ran.code == 0 && ran.report.contains(warning) == (faults == useless), "{}", ran.report);
        }
    }
}

#[test]
fn probe_that_never_succeeds_again_warns() {
    for (test, warns) in [("-lt 7", true), ("-ne 7", false)] {
        let probe = format!("probes = [{{ name = 'p', request.command = 'test {{n}} {test}' }}]");
        let ran = run("probe.toml", file(&format!("seeds = 1\n{probe}\n{PHASES}"), IDLE), &[]);
        assert!(ran.code == 0 && ran.report.contains("availability of `p` did not return") == warns, "{}", ran.report);
    }
}

#[test]
fn pins_beside_an_invalid_file_may_belong_to_it() {
    let folder = run("sibling.toml", crate::REDIS, &[]).folder;
    std::fs::create_dir(folder.join("tumult-regressions")).unwrap();
    std::fs::write(folder.join("tumult-regressions/experiment__other.txt"), "").unwrap();
    for (sibling, is_named) in [("[package]", false), ("title = 'other'\nmachines =", true)] {
        std::fs::write(folder.join("other.toml"), sibling).unwrap();
        let report = crate::run_in(folder.clone(), "sibling.toml", &[]).report;
        assert!(report.contains("experiment__other.txt"), "{report}");
        assert_eq!(report.contains("unless it belongs to other.toml"), is_named, "{report}");
    }
}

#[test]
fn load_generator_that_outlasts_the_run_is_reported() {
    let k6 = format!("{}/k6", env!("CARGO_TARGET_TMPDIR"));
    fs::write(&k6, "#!/bin/sh\nexec sleep $1").unwrap();
    fs::set_permissions(&k6, fs::Permissions::from_mode(0o755)).unwrap();
    for ran in both("load.toml", "", &format!("command = ['{k6}', '999']")) {
        ran.assert_fails_with(&["the run ends before the machine other", "`test`"]);
    }
    for ran in both("load.toml", "", &format!("command = ['{k6}', '1']")) {
        assert_eq!(ran.code, 0, "{}", ran.report);
    }
}

#[test]
fn load_generator_behind_a_script_is_reported() {
    let folder = format!("{}/runners", env!("CARGO_TARGET_TMPDIR"));
    fs::create_dir_all(&folder).unwrap();
    fs::copy("/bin/sh", format!("{folder}/k6")).unwrap();
    for name in ["locust", "server"] {
        fs::write(format!("{folder}/{name}"), "#!/bin/sh\nsleep $1; true").unwrap();
        fs::set_permissions(format!("{folder}/{name}"), fs::Permissions::from_mode(0o755)).unwrap();
    }
    for (script, warns) in [
        (r#"exec k6 -c "sleep 999; true""#, true),
        ("locust 999; true", true),
        ("cd $RUNNERS; sh -e ./locust 999; true", true),
        ("locust 1; sleep 999", false),
        ("tail -f $RUNNERS/locust; sleep 999", false),
        ("server 999; true", false),
    ] {
        let other = format!(
            "command = ['sh', '-c', 'PATH={folder}:$PATH; {script}']\nenv.RUNNERS = '{folder}'\nread_only = ['{folder}']"
        );
        let ran = run("script.toml", file(&format!("seeds = 1\n{PHASES}"), &other), &[]);
        assert!(ran.code == 0 && ran.report.contains("ends before the machine other") == warns, "{}", ran.report);
    }
}

#[test]
fn built_in_clients_log_in_with_the_password_of_their_server() {
    let file = |options: &str| {
        let text = format!(
            "title = 'login'\nseeds = 1\nfaults = ['at 500ms power-loss cache for 100ms']\n\
             servers = [{{ name = 'db', kind = 'postgres', password = 'planted' }}, \
             {{ name = 'cache', kind = 'redis', user = 'app', password = 'planted', options = {{ {options} }} }}]\n\
             consistency = [{{ workload = 'register', of = 'db', duration = '2s' }}, {{ workload = 'set', of = 'cache', duration = '2s' }}]"
        );
        run("login.toml", text, &[("TUMULT_STRICT", "1")])
    };
    file("appendonly = 'yes', appendfsync = 'always'").assert_finding("", "");
    let lost = file("appendonly = 'no'");
    lost.assert_finding("lost", "power-loss cache");
    assert!(!lost.report.contains("planted"), "{}", lost.report);
}
