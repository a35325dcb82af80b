//! An experiment file as a failure mode, in each of its states.

use crate::{Ran, run, run_in};

fn redis(state: &str, sync: &str, guard: &str, variables: &[(&str, &str)]) -> Ran {
    let text = format!(
        "title = 'a power loss takes writes'\nseeds = 2\nphases = {{ warmup = '0s', baseline = '2s', during = '2s' }}\n\
         failure_mode = {{ id = 'FM_007', symptom = 'LOST_EFFECT'{state} }}\nfaults = ['at 1s power-loss db for 100ms']\n\
         workload = [{{ name = 'c', request.redis = 'set k{{n}} v', verify = {{ redis = 'get k{{n}}', expect = 'v' }} }}]\n\
         [[servers]]\nname = 'db'\nkind = 'redis'\noptions = {{ hz = 1, appendfsync = 'always', appendonly = '{sync}' }}\n{guard}"
    );
    run("mode.toml", text, variables)
}

#[test]
fn each_state_passes_only_with_its_bug_or_its_fix() {
    for (state, sync, guard, failure) in [
        (", open = true", "no", "", None),
        (", open = true", "yes", "", Some("not reproduced")),
        (", fixed = '2.0'", "yes", "", None),
        (", fixed = '2.0'", "no", "", Some("which is marked as fixed")),
        ("", "no", "guard.appendonly = 'yes'", None),
        ("", "no", "guard.hz = 2", Some("WHAT    LOST_EFFECT")),
        ("", "yes", "guard.hz = 2", Some("the guard has no effect")),
    ] {
        let ran = redis(state, sync, guard, &[("TUMULT_STRICT", "1")]);
        failure.map_or_else(|| ran.assert_finding("", ""), |part| ran.assert_fails_with(&[part]));
    }
    assert!(redis("", "no", "", &[]).report.contains("expected exactly one of `open = true`"));

    let shown = redis(", open = true", "no", "", &[("TUMULT_SHOW", "1")]);
    let token = shown.line("REPLAY ").split(' ').find(|word| word.starts_with("tm1:")).unwrap();
    run_in(shown.folder.clone(), "mode.toml", &[("TUMULT_REPLAY", token)]).assert_finding("LOST_EFFECT", "");
}
