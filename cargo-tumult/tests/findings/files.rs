//! Keeps, accepts and confirms the failures of experiment files.

use crate::{Project, RESULTS, SEARCH, ids, line};

const NAME: &str = "lost write after power cycle";
const MODE: &str = "fm_001_lost_write_after_power_cycle.toml";
const VERIFY: &str = "verify = { http = 'http://web:8000/note-{n}', expect = 'text' }\nrequest =";

#[test]
fn finding_is_kept_fixed_and_confirmed() {
    let project = Project::new();
    project.run("git init; git add .; git -c user.name=A -c user.email=a@example.com commit -m Begin", 0, &[]);
    project.run("python3 -m venv --without-pip .venv", 0, &[]);
    project.edit("notes.toml", "python3", ".venv/bin/python");
    // The machine's speed decides whether a crash point or a fault at a request shows the loss first.
    let found = project.run(SEARCH, 1, &["2 new failure modes", "'lost write after power "]);
    assert!(!found.contains("during the work of web"));
    let [lost, partial] = ids(&found)[..] else { panic!("expected two findings") };

    // A replay replaces the summary, but the IDs stay valid.
    project.run(line(&found, "REPLAY"), 1, &["LOST_EFFECT", "notes fails"]);
    project.run(&line(&found, " KEEP").replace("power loss", "power cycle"), 0, &[MODE]);
    assert!(
        project.read(MODE).starts_with(&format!("# A service that forgets to sync.\ntitle = \"{NAME}\" # One file"))
    );
    project.run(&format!("tumult new FM_1 other --from {partial}"), 1, &["the next free ID is FM_2"]);
    project.run(&format!("tumult accept {partial} --reason ' '"), 2, &["expected a few words"]);
    project.run(&format!("tumult accept {partial} --reason 'clients retry'"), 0, &["commit the file"]);

    project.edit("notes.py", "    if method", "    print(method, flush=True)\n    if method");
    let known = project.run(&format!("{SEARCH} --strict"), 0, &["kept as FM_001", "accepted (clients retry)"]);
    assert_eq!(ids(&known), [lost, partial]);
    assert!(project.read(line(&known, " OPEN")).contains("no new failure mode, 2 known"));
    assert!(!project.has(&format!("{RESULTS}/findings/{lost}")) && !known.contains("score"));
    let (run, confirm) = (format!("tumult run --strict {MODE}"), format!("tumult confirm {MODE}"));
    project.run(&run, 0, &["open"]);

    project.edit(MODE, "open = true", "fixed = '1.1', bug_revision = 'HEAD'");
    project.run(&confirm, 1, &["has the bug of FM_001", "does not pass with the current code"]);
    project.run(SEARCH, 1, &["1 new failure mode, 1 known", "FM_001, which is no longer", "tumult new FM_002"]);

    project.edit("notes.py", "DURABLE = False", "DURABLE = True");
    // In the new code, a pinned crash point can lie within a write, so the other bug must go too.
    project.edit("notes.py", "posix.open(path,", "posix.open(b'draft', posix.O_TRUNC |");
    project.edit("notes.py", "posix.close(file)", "posix.close(file); posix.sync(); posix.rename(b'draft', path)");
    let fixed = project.read("notes.py");
    project.run(&run, 0, &["fixed (1.1)"]);
    project.run(&confirm, 0, &["caught: LOST_EFFECT", "caught again: 1 of 1"]);
    assert_eq!(project.read("notes.py"), fixed);

    project.run(&format!("tumult new FM_002 late --from {lost}"), 1, &["does not reproduce the failure"]);
    assert!(!project.has("fm_002_late.toml") && !project.has("tumult-regressions/experiment__fm_002__repro.txt"));
}

#[test]
fn accepted_finding_hides_neither_another_machine_nor_a_much_larger_loss() {
    let project = Project::new();
    project.edit("notes.toml", r#"baseline = "1s""#, r#"baseline = "4s""#);
    project.edit("notes.py", "posix.open(path,", "posix.open(b'draft', posix.O_TRUNC |");
    project.edit("notes.py", "posix.close(file)", "posix.close(file); posix.sync(); posix.rename(b'draft', path)");
    let found = project.run(SEARCH, 1, &["1 new failure mode"]);
    project.run(line(&found, " ACCEPT"), 0, &[]);
    project.run(SEARCH, 0, &["1 known"]);

    let file = project.read("notes.toml");
    project.write("notes.toml", &file.replace("web", "api"));
    project.run(SEARCH, 1, &["1 new failure mode"]);
    project.write("notes.toml", &file);
    project.edit("notes.py", " posix.sync();", "");
    project.run(SEARCH, 1, &["only for a much smaller loss"]);
}

/// After every second note, rewrites the one before it.
const COMPACTION: &str = r#"EVERY, paths = 2, []

def compact(path):
    text = handle(b"GET", path, b"")[1]
    draft = path
    file = posix.open(draft, posix.O_WRONLY | posix.O_CREAT | posix.O_TRUNC)
    posix.write(file, text)
    posix.sync()
    posix.rename(draft, path)
    posix.sync()

def handle("#;

#[test]
fn fixed_failure_mode_fails_if_its_compaction_no_longer_happens() {
    let project = Project::new();
    project.edit("notes.py", "def handle(", COMPACTION);
    let put = "posix.sync(); paths.append(path)\n        if len(paths) % EVERY == 0:\n            compact(paths[-2])";
    project.edit("notes.py", "if DURABLE:\n            posix.sync()", put);
    let found = project.run(SEARCH, 1, &["2 new failure modes"]);
    assert!(found.contains("web shuts down") && !found.contains("loses power"));
    let [lost, partial] = ids(&found)[..] else { panic!("expected two findings") };
    project.run(&format!("tumult accept {partial} --reason 'clients retry'"), 0, &[]);
    project.run(&format!("tumult new FM_001 '{NAME}' --from {lost}"), 0, &[MODE]);

    project.edit(MODE, "open = true", "fixed = '1.1'");
    let run = format!("tumult run --strict {MODE}");
    project.run(&run, 1, &["LOST_EFFECT"]);
    project.edit("notes.py", "EVERY, paths = 2,", "EVERY, paths = 1000,");
    project.run(&format!("tumult run {MODE}"), 1, &["which the workload no longer causes", "renew the pin"]);
    project.edit("notes.py", "EVERY, paths = 1000,", "EVERY, paths = 2,");
    project.edit("notes.py", "draft = path", "draft = b'draft'");
    project.run(&run, 0, &["fixed (1.1)"]);

    project.edit("notes.py", "draft = b'draft'", "draft = path");
    project.edit("tumult-regressions/experiment__notes.findings.json", "\"shutdown\"", "\"power-loss\"");
    project.run(SEARCH, 1, &["it was accepted (clients retry) only for a harsher way"]);
}

#[test]
fn fixed_failure_mode_fails_after_its_route_is_renamed_until_its_pin_is_renewed() {
    let project = Project::new();
    project.edit("notes.py", "posix.open(path,", "posix.open(b'draft', posix.O_TRUNC |");
    project.edit("notes.py", "posix.close(file)", "posix.close(file); posix.sync(); posix.rename(b'draft', path)");
    let lost = ids(&project.run(SEARCH, 1, &["LOST_EFFECT"]))[0].to_owned();
    project.run(&format!("tumult new FM_001 '{NAME}' --from {lost}"), 0, &[MODE]);
    project.edit(MODE, "open = true", "fixed = '1.1'");
    project.edit("notes.py", "DURABLE = False", "DURABLE = True");
    let run = format!("tumult run {MODE}");
    project.run(&format!("{run} --strict"), 0, &["fixed (1.1)"]);

    project.edit(MODE, "8000/note-", "8000/memo-");
    let stale = ["experiment__fm_001__repro.txt:", "/note-{n}`, which no case", "renew the pin"];
    project.run(&run, 1, &stale);
    project.edit("notes.py", "DURABLE = True", "DURABLE = False");
    project.run(&run, 1, &stale);

    // These are the steps of the message.
    project.run("sed -i /^tm1:/d tumult-regressions/experiment__fm_001__repro.txt", 0, &[]);
    project.edit(MODE, "/note-", "/memo-");
    project.run(line(&project.run(&run, 1, &["has the bug of FM_001"]), " PIN"), 0, &["pinned in "]);
    project.edit("notes.py", "DURABLE = False", "DURABLE = True");
    project.run(&format!("{run} --strict"), 0, &["fixed (1.1)"]);
    project.edit(MODE, "8000/memo-", "8000/note-");
    project.run(&run, 1, &["/memo-{n}`, which no case"]);
}

#[test]
fn failure_of_a_seed_is_kept_and_confirmed_with_a_patch_and_a_build() {
    let project = Project::new();
    project.edit("notes.toml", "request =", VERIFY);
    project.edit("notes.toml", "seeds = 1", "seeds = 1\nfaults = ['at 500ms power-loss web for 500ms']");
    project.edit("notes.toml", "= \"notes.py\"", "= 'out/notes.py'");
    let build = "mkdir -p out; touch out/CACHEDIR.TAG; cp notes.py out";
    let found = project.run(&format!("{build}; tumult run notes.toml"), 1, &[]);
    assert_eq!(found.matches("tm1:").count(), 1);
    let pin = line(&found, " PIN");
    project.run(&pin.replace("pin", "accept --reason none"), 1, &["have no finding for it"]);
    project.run(&pin.replace("pin", "debug --process web --disk disk"), 0, &["wrote the disk"]);
    project.run(pin, 0, &["pinned in "]);
    project.run(&format!("tumult pin ' PIN     {pin}' --file ./notes.toml"), 0, &["already contains this run"]);
    project.run("tumult pin 0123abcd", 1, &["failed to find `0123abcd`", "use the token"]);
    project.run(&format!("tumult new FM_001 '{NAME}' --from '{}'", line(&found, " REPLAY")), 0, &["still fails"]);

    let confirm = format!("tumult confirm {MODE}");
    project.edit(MODE, "open = true", "open = true, bug_patch = 'fix.patch'");
    project.run(&confirm, 1, &["add `fixed`"]);
    project.edit(MODE, "open = true", "fixed = '1.1'");
    project.edit("notes.py", "DURABLE = False", "DURABLE = True");
    project.run(&format!("diff -u -L a/notes.py -L b/notes.py out/notes.py notes.py >fix.patch || :; {build}"), 0, &[]);
    project.run(&confirm, 1, &["no run fails", "pass `--build`"]);
    project.run(&format!("{confirm} --build '{build}'"), 0, &["caught again: 1 of 1"]);
    assert!(project.read("out/notes.py").contains("DURABLE = True"));
}

#[test]
fn failures_of_other_searches_are_kept_with_a_search_that_finds_them() {
    for (key, option, search) in [("crash_states = 2", "", "auto"), ("", "--search requests", "requests")] {
        let project = Project::new();
        project.edit("notes.toml", "request =", VERIFY);
        project.edit("notes.toml", "seeds = 1", key);
        let found = project.run(&format!("tumult run notes.toml {option}"), 1, &[]);
        project.run(&line(&found, " PIN").replace("pin", &format!("new FM_001 '{NAME}' --from")), 0, &[]);
        assert!(project.read(MODE).contains(&format!("\nsearch = \"{search}\"\n")));
    }
}

#[test]
fn toon_file_is_kept_as_toon() {
    let project = Project::new();
    let text = "title: broken\nseeds: 1\nmachines[1]{name,command}:\n  idle,sleep 1000\ntest:\n  command: /bin/false\n";
    project.write("broken.toon", text);
    let keep = line(&project.run("tumult run broken.toon", 1, &[]), " PIN").replace("pin", "new FM_7 exit --from");
    project.run(&keep, 0, &["fm_7_exit.toon"]);
    project.run(&keep, 1, &["the next free ID is FM_8"]);
}
