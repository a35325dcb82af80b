//! Shell scripts, whose results are those of the real machine.

use std::path::Path;

use tumult_sim::process::command;

/// Pipelines, substitutions, a job in the background, a trap, and a writer that `SIGPIPE` ends.
const SCRIPT: &str = r#"
set -e
mkdir work && cd work
seq 1 20000 | sort -rn | head -n 3 | tr '\n' ' ' >../result
printf 'b\na\nb\n' | sort | uniq -c | sed 's/ *//' >counts
yes | head -n 2 | wc -l >>counts
echo "$(gzip <counts | gzip -d | sha256sum)" >>../result
sleep 3600 &
kill $!
wait $! || echo "killed: $?" >>../result
trap 'echo trapped >>../result' USR1
kill -USR1 $$
missing-program 2>/dev/null || echo "missing: $?" >>../result
cp counts copy && tar cf archive copy && rm copy && tar xf archive && cmp counts copy
find . -type f | sort | xargs wc -c >>../result
"#;

#[test]
fn pipelines_have_the_results_of_the_real_machine() {
    for shell in ["sh", "bash"] {
        let folder = Path::new(env!("CARGO_TARGET_TMPDIR")).join(format!("shell-{}", std::process::id()));
        std::fs::create_dir_all(&folder).unwrap();
        let real = std::process::Command::new(shell).args(["-c", SCRIPT]).current_dir(&folder).output().unwrap();
        assert!(real.status.success(), "{real:?}");
        let expected = std::fs::read_to_string(folder.join("result")).unwrap();
        std::fs::remove_dir_all(folder).unwrap();
        let test = |sim: &mut tumult_sim::Sim| {
            let client = sim.client("shell", command(shell).args(["-c", SCRIPT]));
            sim.run();
            assert_eq!(String::from_utf8_lossy(sim.snapshot_disk(client).read("/result").unwrap()), expected);
        };
        crate::search(shell, 1).run(test).assert_held();
    }
}
