//! The keys with which a file describes an ordinary deployment.

use std::fs;
use std::os::unix::fs::PermissionsExt as _;
use std::path::Path;
use std::process::Command;

use crate::{WEB_STORE, run, run_in};

/// Returns a file with these `keys`, a probe that must succeed at the end, and a last machine `app`.
fn file(keys: &str, request: &str, app: &str) -> String {
    format!(
        "title = 'deployment'\nphases = {{ warmup = '0s', baseline = '2s', during = '4s' }}\n\
         probes = [{{ name = 'p', every = '2s', request = {{ {request} }} }}]\n\
         hypotheses = [{{ title = 'up', of = 'p', min = 1, when = ['after'] }}]\n{keys}\n[[machines]]\nname = 'app'\n{app}"
    )
}

/// Returns the keys of a machine that runs a script, and then serves port 80.
fn serving_after(script: &str) -> String {
    format!("command = ['sh', '-ec', '{script}; exec {0} none']\nread_only = ['{0}']", *WEB_STORE)
}

const CONNECT: &str = "tcp = 'app:80'";

#[test]
fn policy_decides_whether_a_command_starts_again() {
    let fault = "faults = ['at 0s kill other for 1ms']";
    for (faults, status, policy, finding) in [
        (fault, 1, "restart = 'on-failure'", ""),
        ("", 0, "restart = 'always'", ""),
        (fault, 0, "restart = 'on-failure'", "hypothesis"),
        (fault, 1, "restart = 'always'\nrestart_delay = '1min'", "hypothesis"),
        ("faults = ['at 1500ms kill app']", 0, "restart = 'always'", ""),
        ("faults = ['at 1500ms power-loss app']", 0, "restart = 'always'", ""),
        ("", 1, "restart = 'always'", "app ended by exit(1) before any fault"),
    ] {
        let app = serving_after(&format!("if mkdir /ran; then sync; sleep 3; exit {status}; fi"));
        let keys = format!("seeds = 1\n{faults}\n[[machines]]\nname = 'other'\ncommand = 'sleep 999'");
        run("restart.toml", file(&keys, CONNECT, &format!("{app}\n{policy}")), &[]).assert_finding(finding, "");
    }
}

#[test]
fn command_stays_down_beyond_its_restart_limit() {
    let keys = "seeds = 1\nfaults = ['at 0s kill other for 1ms']\n[[machines]]\nname = 'other'\ncommand = 'sleep 999'";
    // The sixth start succeeds.
    let app = serving_after("test -e /n || sleep 3; echo >> /n; test $(wc -l < /n) = 6");
    let run_with = |limit: &str| {
        let app = format!("{app}\nrestart = 'on-failure'\nrestart_delay = '10ms'\n{limit}");
        run("restart-limit.toml", file(keys, CONNECT, &app), &[])
    };
    run_with("restart_limit = { starts = 5, within = '10s' }")
        .assert_fails_with(&["stays down after 5 starts in 10 s"]);
    run_with("restart_limit = { starts = 6, within = '10s' }").assert_finding("", "");
    let summary = fs::read_to_string(run_with("").folder.join("out/experiment-files/deployment/summary.json")).unwrap();
    assert!(summary.contains("systemd would give up after 5 starts in 10 s"), "{summary}");
}

#[test]
fn later_machines_wait_for_a_one_off_command_which_must_succeed() {
    for (end, finding) in [("true", ""), ("false", "migrate exited with 1")] {
        let keys = format!(
            "seeds = 1\nstart_date = '2031-05-06'\n\
             [[machines]]\nname = 'migrate'\ncommand = ['sh', '-c', 'sleep 9; {end}']\none_off = true"
        );
        let app = serving_after("test $(date +%F+%S) = 2031-05-06+09");
        run("one-off.toml", file(&keys, CONNECT, &app), &[]).assert_finding(finding, "");
    }
}

#[test]
fn drawn_shutdown_has_the_given_grace() {
    let script = r#"mkdir /busy; trap "sleep 1; rmdir /busy; exit" TERM; sleep 999 & wait"#;
    for (grace, finding) in [(", grace = '1500ms'", ""), ("", "exactly the planned faults occur")] {
        let keys = format!("seeds = 3\nrandom_faults = {{ kinds = 'shutdown', every = '1s'{grace} }}");
        let text = file(&keys, "command = 'true'", &format!("command = ['sh', '-ec', '{script}']"));
        run("grace.toml", text, &[]).assert_finding(finding, "app ended by exit(1)");
    }
}

#[test]
fn only_a_long_outage_outlasts_a_lease() {
    for (outage, lease, finding) in
        [("", 12, ""), (", long_outage = '1min'", 12, "hypothesis"), (", long_outage = '1min'", 99, "")]
    {
        let keys = format!("seeds = 6\nrandom_faults = {{ kinds = 'kill'{outage} }}");
        let app = serving_after(&format!("test $(($(date +%s) % 3600)) -lt {lease}"));
        run("outage.toml", file(&keys, CONNECT, &app), &[]).assert_finding(finding, "");
    }
}

#[test]
fn report_names_the_real_file_or_variable_that_a_machine_lacks() {
    for (script, hint) in [
        ("cat lacks.toml", "lacks.toml, which is next to the experiment file"),
        (concat!("cat ", env!("CARGO_MANIFEST_DIR"), "/README.md"), "README.md, which only the real machine has"),
        ("echo ${API_KEY?}", "your shell's variable API_KEY"),
    ] {
        let text = file("", CONNECT, &format!("{}\nready.port = 80", serving_after(script)));
        run("lacks.toml", text, &[("API_KEY", "1")]).assert_fails_with(&[hint]);
    }
}

#[test]
fn version_manager_is_asked_for_the_program_behind_its_wrapper() {
    let root = Path::new(env!("CARGO_TARGET_TMPDIR")).join(".webenv");
    for (path, script) in [("shims/web", "exit 127".into()), ("bin/webenv", format!("echo {}", *WEB_STORE))] {
        fs::create_dir_all(root.join(path).with_file_name("")).unwrap();
        fs::write(root.join(path), format!("#!/bin/sh\n{script}")).unwrap();
        fs::set_permissions(root.join(path), fs::Permissions::from_mode(0o755)).unwrap();
    }
    let text = file("seeds = 1", CONNECT, "command = 'web none'");
    run("shim.toml", text, &[("PATH", root.join("shims").to_str().unwrap())]).assert_finding("", "");
}

#[test]
fn https_checks_the_authority_and_the_date() {
    let folder = run("https.toml", "", &[]).folder;
    let script = "new() { n=$1; shift; openssl req -x509 -newkey ed25519 -nodes -days 36500 -keyout $n.key -out $n.pem -subj /CN=$n $*; }
                  new ca; new other
                  new app -CA ca.pem -CAkey ca.key -addext subjectAltName=DNS:app -addext basicConstraints=CA:FALSE";
    assert!(Command::new("sh").args(["-ec", script]).current_dir(&folder).output().unwrap().status.success());
    let app = "command = 'openssl s_server -www -port 443 -cert app.pem -key app.key'\nready.port = 443\n\
               files = { '/app.pem' = 'app.pem', '/app.key' = 'app.key' }";
    for (year, ca, finding, part) in [
        (2100, ", ca = 'ca.pem'", "", ""),
        (2020, "", "", ""),
        (2100, ", ca = 'other.pem'", "hypothesis", "UnknownIssuer"),
        (2020, ", ca = 'ca.pem'", "hypothesis", "not valid yet"),
    ] {
        let keys = format!("seeds = 2\nstart_date = '{year}-01-01'");
        fs::write(folder.join("https.toml"), file(&keys, &format!("http = 'https://app/'{ca}"), app)).unwrap();
        run_in(folder.clone(), "https.toml", &[]).assert_finding(finding, part);
    }
}

#[test]
fn crash_loop_and_missing_outage_warn() {
    for (keys, option, warning) in [
        ("faults = ['at 0s kill app for 1s']", "-p", None),
        ("faults = ['at 0s kill app for 1s']", "", Some("starts after the last fault")),
        ("random_faults = { kinds = 'restart', long_outage = '1min' }", "-p", Some("no seed had a long outage")),
    ] {
        let app = format!("{}\nrestart = 'always'", serving_after(&format!("mkdir {option} /lock")));
        let ran = run("loop.toml", file(&format!("seeds = 2\n{keys}"), "command = 'true'", &app), &[]);
        assert!(
            ran.code == 0 && ran.report.contains(warning.unwrap_or("warning")) == warning.is_some(),
            "{}",
            ran.report
        );
    }
}
