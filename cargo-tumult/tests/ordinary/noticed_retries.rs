//! Retries of writes to a service whose data tumult cannot read, so that only the test can notice a second effect.

use std::fs;

use crate::{Ran, User};

const DEPLOYMENT: &str = "title = 'charges'
    [[machines]]
    name = 'web'
    command = 'python3 -SB /charges.py REPETITION'
    files = { '/charges.py' = 'charges.py' }
    ready.port = 8000";

/// Defines `send METHOD PATH`, which prints the body of a successful reply, and `charged`, the number of charges.
const CLIENT: &str = r"send() { curl -fsS -m 1 -X $1 http://web:8000/$2; }
    charged() { until send GET charges; do sleep 30; done; }";

const DUPLICATE: [&str; 2] = ["DUPLICATED", "ran twice, and the test fails; it passes if the first attempt is lost"];

/// Searches a script against a service that treats a `repetition` in this way.
fn search(name: &str, repetition: &str, script: &str) -> Ran {
    let user = User::new(&format!("noticed {name} {repetition}"));
    fs::create_dir_all(&user.0).unwrap();
    fs::write(user.0.join("charges.py"), include_str!("charges.py")).unwrap();
    fs::write(user.0.join("charges.toml"), DEPLOYMENT.replace("REPETITION", repetition)).unwrap();
    let exec = r#"cargo tumult exec --deployment "$OWN/charges.toml" --search requests --focus /order"#;
    user.run(&format!("{exec} -- sh -c '{CLIENT}; {script}'"))
}

#[test]
fn retry_that_charges_twice_fails_with_any_method() {
    for method in ["POST", "PUT"] {
        let script = format!("until send {method} order; do sleep 30; done; [ $(charged) = 1 ]");
        search(method, "repeats", &script).has(1, &DUPLICATE).has(1, &[&format!("`{method} /order")]);
        search(method, "ignores", &script).has(0, &["1 passed"]);
    }
}

#[test]
fn retry_that_only_follows_a_timeout_fails_too() {
    let script = "send POST order; [ $? != 28 ] || send POST order; [ $(charged) = 1 ]";
    search("timeout", "repeats", script).has(1, &DUPLICATE).has(1, &["withhold"]);
    search("timeout", "ignores", script).has(0, &["1 passed"]);
}

#[test]
fn second_effect_counts_although_it_changes_the_reply_to_the_retry() {
    search("reply", "counts", "[ $(send POST order || send POST order) = 1 ]").has(1, &DUPLICATE);
    search("reply", "lists", "send POST order || send POST order; [ $(charged) = 1 ]").has(1, &DUPLICATE);
}

#[test]
fn test_that_fails_because_the_service_recognizes_its_retry_is_not_blamed() {
    let script = r#"reply=$(send POST order || send POST order); charged; [ "$reply" = charged ]"#;
    for repetition in ["refuses", "reports"] {
        search("recognized", repetition, script).has(0, &["1 passed", "unchecked-retries"]);
    }
}

#[test]
fn test_that_fails_on_the_injected_error_is_not_blamed() {
    for (name, script) in [
        ("no retry", "send POST order; [ $(charged) = 1 ]"),
        ("any error", "send POST order || { send POST order; exit 1; }"),
        ("next step", "send POST order && n=2 || n=1; send POST order; [ $(charged) = $n ]"),
    ] {
        search(name, "repeats", script).has(0, &["1 passed"]);
    }
}
