//! `learn`, with the script `blog.sh` against `blog.py`.

use std::fs;
use std::path::{Path, PathBuf};
use std::process::Command;

use crate::{Ran, changed, folder_with, run_in};

const FILE: &str = "title = 'blog'\r\n# The service.\r\n[[machines]]\r\nname = 'web'\r\ncommand = 'python3 -S blog.py'\r\n\
                    files.'/blog.py' = 'blog.py'\r\nready.port = 8000";
/// It needs escapes in the shell, in JSON and in the file of variables.
const PASSPHRASE: &str = "it's {correct} horse";

fn project(name: &str, text: &str) -> PathBuf {
    let folder = folder_with(name, text);
    for file in ["blog.py", "blog.sh"] {
        fs::copy(Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/files").join(file), folder.join(file)).unwrap();
    }
    folder
}

fn learn(folder: &Path, name: &str, test: &[&str]) -> Ran {
    let mut command = Command::new(env!("CARGO_BIN_EXE_cargo-tumult-simulator"));
    command.args(["learn", name, &format!("PASSPHRASE={PASSPHRASE}"), "--"]).args(test).current_dir(folder);
    let output = command.output().unwrap();
    Ran {
        code: output.status.code().unwrap(),
        report: String::from_utf8(output.stderr).unwrap(),
        folder: folder.into(),
    }
}

#[test]
fn learned_flows_find_a_race_and_accept_its_fix() {
    let name = "learned.toml";
    let folder = project(name, FILE);
    let learned = learn(&folder, name, &["sh", "blog.sh"]);
    let text = fs::read_to_string(folder.join(name)).unwrap();
    assert_eq!(learned.code, 0, "{}", learned.report);
    insta::assert_snapshot!(format!("{}{}", learned.report, text.replace("\r\n", "\n")));
    assert!(text.starts_with(FILE) && !text.replace("\r\n", "").contains('\n'), "the file keeps its line breaks");
    assert_eq!(
        learn(&folder, name, &["sh", "blog.sh"]).line("added "),
        "0 flows to learned.toml, which covers 9 of 11 writing routes"
    );
    assert_eq!(fs::read_to_string(folder.join(name)).unwrap(), text);

    let only_likes = [("TUMULT_SEARCH", "races"), ("TUMULT_FOCUS", "POST likes"), ("TUMULT_FAIL_FAST", "1")];
    let short = changed(&text, "# The service.", "phases.during = '9s'");
    for (arguments, finding) in [("", ""), ("careless", "a race must not lose an update")] {
        fs::write(folder.join(name), changed(&short, "-S blog.py", &format!("-S blog.py {arguments}"))).unwrap();
        let ran = run_in(folder.clone(), name, &only_likes);
        ran.assert_finding(finding, "likes");
        assert!(!ran.report.contains("horse"), "{}", ran.report);
    }
    fs::remove_file(folder.join("learned.env")).unwrap();
    let ran = run_in(folder, name, &[]);
    assert!(
        ran.code == 2 && ran.report.contains("`PASSPHRASE` is not set; export it, or add it to learned.env"),
        "{ran:?}"
    );
}

#[test]
fn passed_secret_is_replaced_anywhere_and_a_refused_form_is_left_out() {
    let (name, secret) = ("refused.toml", "kq7vw2zx");
    let script = "s=localhost:8000/site; csrf=$(curl -c /tmp/jar $s/tags | cut -d'\"' -f4); post() { curl -b /tmp/jar -b own=c00kie \"$@\"; }
        post -d csrf=$csrf -d name=a \"$s/tags?key=$TENANT\"; post -d csrf=$csrf -d sum=$(curl -b /tmp/jar $s/riddle | tr -d ' ') $s/riddle";
    let (folder, mut command) = (project(name, FILE), Command::new(env!("CARGO_BIN_EXE_cargo-tumult-simulator")));
    command.args(["learn", name, "TENANT", "--", "sh", "-c", script]).env("TENANT", secret).current_dir(&folder);
    let report = String::from_utf8(command.output().unwrap().stderr).unwrap();
    let text = fs::read_to_string(folder.join(name)).unwrap();
    assert!(report.contains("left out  POST /site/riddle") && report.contains("the flow gets a page"), "{report}");
    assert!(text.contains("tags?key={env.TENANT}") && text.contains("own={env.TEST_COOKIE}"), "{text}");
    assert_eq!(fs::read_to_string(folder.join("refused.env")).unwrap(), "TEST_COOKIE=c00kie\n");
}

#[test]
fn useless_input_gets_its_reason_and_leaves_the_file() {
    let name = "unlearned.toml";
    let inline = format!("workload = [{{ name = 'a', request.http = 'http://web:8000/' }}]\n{FILE}");
    for (text, test, reason) in [
        (FILE, &[][..], "there is nothing to learn from"),
        (FILE, &["true"], "has sent no HTTP request"),
        (FILE, &["curl", "localhost:8000/site/tags"], "has sent 1 request, but no write"),
        (FILE, &["sh", "-c", "echo no fixture; exit 3"], "no fixture"),
        (
            FILE,
            &["curl", "--json", "{}", "localhost:8000/api/posts"],
            "it never succeeds in the test, which gets status 401",
        ),
        (&inline, &["true"], "under a heading `[[workload]]`"),
    ] {
        let ran = learn(&project(name, text), name, test);
        assert!(ran.code == 2 && ran.report.contains(reason), "{ran:?}");
        assert_eq!(fs::read_to_string(ran.folder.join(name)).unwrap(), text);
    }
    let ran = learn(&project(name, FILE), "other.toml", &["true"]);
    assert!(ran.report.contains("has no Compose file") && !ran.folder.join("other.toml").exists(), "{ran:?}");
}
