//! The findings on pages, in JSON and in JUnit XML.

use serde_json::{Value, json};
use tumult_runner::search::findings::Finding;

use crate::{Project, SEARCH, ids, line};

#[test]
fn findings_of_shards_are_joined() {
    let project = Project::new();
    project.edit("notes.toml", "<i>text", "<i>made&up-4711");
    project.edit("notes.toml", "ready.port", "env.PASSWORD = 'made&up-4711'\nready.port");
    let shard = |n: u32| {
        project.run(
            &format!("TUMULT_OUT=all/{n} TUMULT_SHARD={n}/2 {SEARCH} --message-format json >json || :"),
            0,
            &[],
        );
        serde_json::from_str::<Value>(project.read("json").lines().next().unwrap()).unwrap()["findings"].take()
    };
    let shards = [1, 2].map(shard);
    let (worst, page) = (&shards[0]["list"][0], project.read(shards[0]["page"].as_str().unwrap()));
    assert_eq!([&worst["standing"], &worst["catalogue"]["id"]], ["new", "FM_101"]);
    assert!(project.has(worst["page"].as_str().unwrap()));
    assert!(page.contains("&lt;i&gt;****") && !page.contains("<i>") && !page.contains("up-4711"), "{page}");
    project.run("TUMULT_OUT=all/1 tumult report", 0, &[]);
    assert!(project.read("all/1/report.html").contains("experiment-files/notes/findings/report.html#"));

    let cases = shards.iter().flat_map(|it| it["coverage"].as_array().unwrap()).filter(|it| it["part"] == "requests");
    let sum: u64 = cases.map(|it| it["tried"].as_u64().unwrap()).sum();
    let merged = project.run("tumult merge all --output merged", 1, &[&format!("request faults: {sum} of {sum}")]);
    assert_eq!([ids(&merged).len(), merged.matches("tm1:").count()], [2, 2]);
    project.run("cd merged/auto-*/findings; grep -q \"href='../2.html'\" report.html; test -f ../2.html", 0, &[]);
    assert_eq!(counts(&project.read("merged/junit.xml")), [3, 2, 0]);

    project.run(&format!("TUMULT_OUT=all/1 tumult accept {} --reason 'a <cache>'", worst["id"]), 0, &[]);
    _ = [1, 2].map(shard);
    project.run("tumult merge all --output merged", 1, &["1 new failure mode, 1 known"]);
    assert_eq!(counts(&project.read("merged/junit.xml")), [3, 1, 1]);
}

fn counts(junit: &str) -> [usize; 3] {
    let document = roxmltree::Document::parse(junit).unwrap();
    ["testcase", "failure", "skipped"].map(|tag| document.descendants().filter(|it| it.has_tag_name(tag)).count())
}

#[test]
fn finding_of_a_program_is_listed_once_and_accepted() {
    let project = Project::new();
    let file = project.read("notes.toml");
    project.write(
        "stack.toml",
        &format!("title = 'stack'\n{}", &file[file.find("[[machines]]").unwrap()..file.find("[[workload]]").unwrap()]),
    );
    project.write("client", r"exec 3<>/dev/tcp/web/8000; cat request >&3; grep -q 200 <&3");
    project.write("request", "PUT /note HTTP/1.1\r\nHost: web\r\nContent-Length: 2\r\n\r\nhi");
    let search = "tumult exec --search auto --must-pass --deployment stack.toml bash client";
    let found = project.run(search, 1, &[]);
    assert!(project.has(line(&found, " OPEN")) && !found.contains(" KEEP") && !found.contains(" FOUND"));
    project.run(&format!("tumult new FM_1 lost --from {}", ids(&found)[0]), 1, &["or `accept` the finding"]);
    for id in ids(&found) {
        project.run(&line(&found, " ACCEPT").replace(ids(&found)[0], id), 0, &[]);
    }
    let known = project.run(search, 0, &["no new failure mode", "against the undisturbed run"]);
    assert_eq!(ids(&known).len(), ids(&found).len());
}

fn finding(check: &str, pattern: Option<&str>) -> Finding {
    let comparison = json!({ "heading": null, "reference": null, "steps": [], "pattern": pattern, "setting": null });
    let finding = json!({
        "id": "", "key": { "symptom": "", "stop": "kill" }, "standing": "new", "check": check, "sentence": "", "part": "requests",
        "condition": "", "trigger": [], "fault": "kill", "story": [], "comparison": comparison, "runs": 1, "token": "", "replay": "",
    });
    serde_json::from_value(finding).unwrap()
}

#[test]
fn list_says_how_much_of_a_story_it_leaves_out() {
    let text = |len: u32| {
        let story = (1..=len).map(|n| format!("step {n}")).collect();
        Finding { story, ..finding("LOST_EFFECT", None) }.to_string()
    };
    assert!(text(20).contains("step 20\n REPLAY"));
    assert!(text(21).contains("step 19\n         … and 2 more lines on the page\n REPLAY"));
}

#[test]
fn guard_is_that_of_the_catalogue_and_needs_its_pattern_in_the_story() {
    let catalogue = ["job-queue", "quorum"].map(|system| {
        std::fs::read_to_string(format!("{}/../docs/systems/{system}-failure-modes.md", env!("CARGO_MANIFEST_DIR")))
            .unwrap()
    });
    for (check, pattern, expected) in [
        ("LOST_EFFECT", Some("unsynced-acknowledgement"), Some("FM_101")),
        ("LOST", Some("unsynced-acknowledgement"), Some("FM_101")),
        ("LOST_EFFECT", Some("repeated-write"), None),
        ("NO_RESTART", Some("torn-write"), Some("FM_002")),
        ("NO_RESTART", None, None),
        ("DUPLICATED", Some("repeated-write"), Some("FM_001")),
        ("DUPLICATED", Some("late-write"), Some("FM_011")),
        ("DUPLICATED", None, None),
        ("NO_RECOVERY", Some("backlog"), Some("FM_009")),
    ] {
        let precedent = finding(check, pattern).precedent();
        assert_eq!(precedent.as_ref().map(|it| it.id), expected, "{check} with {pattern:?}");
        if let Some(it) = precedent {
            let row = format!("| [{}](../../{}) | {} |", it.id, it.spec, it.name);
            assert!(line(&catalogue.concat(), &row).contains(it.guard));
        }
    }
}
