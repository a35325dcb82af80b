//! Form logins. A lost session must look neither like lost data nor like a success.

use std::fs;
use std::path::Path;
use std::process::Command;

use crate::http::{client, run_text, site};
use crate::{changed, run};

const LOGIN: &str = r#"
    { http = 'http://web/login', expect = 'name="csrf" value="(?<csrf>[^"]+)"' },
    { http = 'http://web/login', form = { user = 'ann', password = 'p&ss =é', csrf = '{csrf}' } },"#;
const WRITE: &str = "{ http = 'http://web/notes/{n}', form.text = 'first{n}' }";
const VERIFY: &str = "verify = { http = 'http://web/notes/{n}', expect = 'first{n}' }";
const KILL: &str = "faults = ['at 1s kill web for 1s']";

/// Returns a file whose client logs in with its setup, and has these `keys`. The server restarts once.
fn restarted(options: &str, keys: &str) -> String {
    site(KILL, "'web'", options) + &format!("[[workload]]\nname = 'user'\nsetup = [{LOGIN}]\n{keys}\n")
}

#[test]
fn wrong_password_fails_even_without_expect() {
    for options in ["", "bounce"] {
        let text = site("", "'web'", options) + &client("user", &format!("request = [{LOGIN}]"));
        run_text(&text, &[]).assert_finding("", "");
        run_text(&changed(&text, "p&ss", "guess"), &[]).assert_fails_with(&["step 2: ", "the login page"]);
    }
}

#[test]
fn login_page_is_a_success_only_if_the_step_expects_it() {
    let text = |keys: &str| {
        site("", "'web'", "") + &client("user", &format!("request = {{ http = 'http://web/notes'{keys} }}"))
    };
    run_text(&text(""), &[]).assert_fails_with(&["the login page `http://web/login`; log in first"]);
    run_text(&text(", expect = 'csrf'"), &[]).assert_finding("", "");
    run_text(&text(", status = 302"), &[]).assert_finding("", "");
}

#[test]
fn lost_session_is_no_lost_write_and_hides_none() {
    // The second `expect` also matches the login page, which repeats the address.
    let weak = "verify = { http = 'http://web/notes/{n}', expect = '{n}' }";
    for (options, write, verify) in [
        ("", WRITE, VERIFY),
        ("home", WRITE, VERIFY),
        ("keep", WRITE, VERIFY),
        ("inline", WRITE, VERIFY),
        ("", WRITE, weak),
        ("", WRITE, "verify.http = 'http://web/notes/{n}'"),
        ("", "{ http = 'http://web/notes/{n}', form.text = 'first{n}', expect = '{n}', never_wrong = true }", VERIFY),
    ] {
        let keys = format!("request = {write}\n{verify}");
        let correct = run_text(&restarted(options, &keys), &[]);
        assert!(correct.code == 0 && !correct.report.contains("warning"), "{keys}\n{}", correct.report);
        run_text(&restarted(&format!("{options} volatile"), &keys), &[])
            .assert_finding("LOST_EFFECT", "request 1 of `user`");
    }
}

#[test]
fn session_that_expires_before_the_second_read_is_renewed() {
    let keys = format!("setup = [{LOGIN}]\nrequest = {WRITE}\n{VERIFY}\nsettle = '1min'");
    run_text(&(site("", "'web'", "brief") + "[[workload]]\nname = 'user'\n" + &keys), &[]).assert_finding("", "");
}

#[test]
fn overlapping_passes_keep_their_own_logins() {
    let login = changed(LOGIN, "'ann'", "'user{n}'");
    let keys = format!("request = [{login} {WRITE}, {{ http = 'http://web/notes', expect = 'user{{n}}$' }}]\n{VERIFY}");
    run_text(&(site("", "'web'", "slow") + &client("user", &keys)), &[]).assert_finding("", "");
}

#[test]
fn pass_repeats_its_own_login_before_it_is_read_back() {
    let text = |options: &str| {
        site(KILL, "'web'", options) + &format!("[[workload]]\nname = 'user'\nrequest = [{LOGIN} {WRITE}]\n{VERIFY}")
    };
    for options in ["home", "deny", "hide", "inline"] {
        run_text(&text(options), &[]).assert_finding("", "");
        run_text(&text(&format!("{options} volatile")), &[]).assert_finding("LOST_EFFECT", "request 1 of `user`");
    }
    // This server asks for a code, so that its login is not recognised.
    let locked_out = run_text(&changed(&text("deny"), "password =", "code ="), &[]);
    let report = &locked_out.report;
    assert!(
        locked_out.code != 0 && report.contains("cannot read request 1") && !report.contains("LOST_EFFECT"),
        "{report}"
    );
}

#[test]
fn auto_tells_a_lost_session_from_a_lost_write() {
    let search = |options: &str, keys: &str| {
        let machine = site("search = 'auto'", "'web'", options) + "restart = 'always'\n";
        run_text(&format!("{machine}[[workload]]\nname = 'user'\nevery = '1s'\n{keys}"), &[("TUMULT_FAIL_FAST", "1")])
    };
    let steps = format!("{WRITE}, {{ http = 'http://web/notes/{{n}}' }}");
    let (by_setup, by_flow) =
        (format!("setup = [{LOGIN}]\nrequest = [{steps}]"), format!("request = [{LOGIN} {steps}]"));
    for (options, keys) in [("", &by_setup), ("home", &by_setup), ("home", &by_flow)] {
        let ran = search(options, keys);
        assert!(ran.code == 0 && ran.report.contains("no new failure mode\n"), "{options} {keys}\n{}", ran.report);
    }
    for keys in [&by_setup, &by_flow] {
        search("volatile", keys).assert_finding("LOST_EFFECT", "`GET /notes/{n}`");
    }
}

/// Runs an example of `examples/logins` with its real framework, and again with a wrong password.
fn assert_example_logs_in(name: &str, packages: &[&str]) {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).join("../..").canonicalize().unwrap();
    let mut install = Command::new(root.join("scripts/setup/python.sh"));
    // With this variable, the bytecode is valid at any simulated time.
    let installed = install.args(packages).env("SOURCE_DATE_EPOCH", "1").output().unwrap();
    assert!(installed.status.success(), "{}", String::from_utf8_lossy(&installed.stderr));
    let python = String::from_utf8(installed.stdout).unwrap();

    let folder = root.join("examples/logins");
    let text = fs::read_to_string(folder.join(name)).unwrap();
    let text = changed(&text, ".venv/bin/python", python.trim());
    let text = text.replace("\"account.py", &format!("\"{}/account.py", folder.display()));
    run(name, &text, &[]).assert_finding("", "");
    let wrong = changed(&text, "password = \"correct horse\"", "password = \"wrong horse\"");
    run(name, wrong, &[]).assert_fails_with(&["(before the faults)", "step 2: ", "the login page"]);
}

#[test]
#[ignore = "installs Django; the long step `experiment-examples` runs it"]
fn django_admin_accepts_only_the_right_password() {
    assert_example_logs_in("django.toml", &["django", "5.2.20"]);
}

#[test]
#[ignore = "installs Flask; the long step `experiment-examples` runs it"]
fn flask_login_accepts_only_the_right_password() {
    assert_example_logs_in("flask.toml", &["flask", "3.1.3", "flask-login", "0.6.3", "flask-wtf", "1.3.0"]);
}
