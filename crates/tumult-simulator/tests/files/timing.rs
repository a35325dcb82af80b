//! `search = "auto"` against `timers.py`, whose effects come late or expire.

use crate::run_in;
use crate::sqlite::{assert_clean, search};

const KILLS: &str = "crash_first_start = false\nrandom_faults.kinds = ['kill']";

#[test]
fn reply_is_read_before_its_data_expires() {
    let codes = |options| search("timers.py", options, KILLS, &["POST", "GET"]);
    codes("codes volatile").assert_finding("LOST_EFFECT", "`GET /{n}`");
    assert_clean(&codes("codes"));
    assert_clean(&codes("codes lease"));
}

#[test]
fn data_that_expires_before_the_first_look_gives_no_pass() {
    let ran = search("timers.py", "codes brief", &format!("{KILLS}\nfocus = 'GET'"), &["POST", "GET"]);
    let message = "inconclusive: stores: the data of `POST /{n}` vanishes from `GET /{n}`";
    assert!(ran.code == 1 && ran.report.contains(message), "{}", ran.report);
}

#[test]
fn key_is_read_before_it_expires() {
    let keys = "servers = [{ name = 'db', kind = 'redis', options.hz = 1 }]\nspare = ['db', 'web']\nallow = ['serial-services']";
    search("timers.py", "keys optimistic", keys, &["POST"]).assert_finding("LOST_EFFECT", "code:");
    assert_clean(&search("timers.py", "keys", keys, &["POST"]));
}

#[test]
fn delayed_job_is_awaited() {
    let reminders = |options| search("timers.py", options, KILLS, &["POST"]);
    let lost = reminders("reminders volatile");
    lost.assert_finding("LOST_EFFECT", "shop.db:reminders");
    let replay: Vec<&str> = lost.line("REPLAY").split(' ').collect();
    let [.., token, _, file] = replay[..] else { panic!("{replay:?}") };
    run_in(lost.folder.clone(), file, &[("TUMULT_REPLAY", token)]).assert_finding("LOST_EFFECT", "shop.db:reminders");
    assert_clean(&reminders("reminders lease"));
}
