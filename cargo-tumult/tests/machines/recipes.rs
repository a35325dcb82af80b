//! Runs the commands of the recipes in `docs/ci.md` in a shell, with the variables that each system sets by its
//! documentation.
//!
//! A script stands for cargo. It runs the tests of this binary, with fewer seeds than a recipe asks for.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::fs;
use std::path::Path;

use yaml_rust2::{Yaml, YamlLoader};

use super::{Folder, SEEDS, clean, said, script};

/// Stands for cargo, which runs tests in the folder of their package, and writes to the target folder by default.
const CARGO: &str = r#"#!/bin/sh
case "$1 $TUMULT_SEEDS" in
  "test 100000")
    cd "$CHECKOUT/package"
    TUMULT_SEEDS=23 TUMULT_OUT=${TUMULT_OUT:-$CHECKOUT/target/tumult} exec "$TESTS" planted --include-ignored ;;
  install*) ;;
  tumult*) exec "$COMMAND" "$@" ;;
  *) echo "unexpected: cargo $* with $TUMULT_SEEDS seeds"; exit 1 ;;
esac
"#;

/// The name or the ID that Kubernetes or Slurm gives to the job of a night.
const JOB: &str = "4711";

/// Variables and their values.
type Variables = Vec<(String, String)>;

/// A recipe, and the folder in which its commands run.
struct Recipe {
    folder: Folder,
    /// The first code block.
    text: String,
    /// The text below it.
    below: String,
}

impl Recipe {
    /// Returns the first code block of a recipe, and the text below it.
    fn text_of(title: &str) -> (String, String) {
        let page = fs::read_to_string(Path::new(env!("CARGO_MANIFEST_DIR")).join("../docs/ci.md")).unwrap();
        let section = page.split(&format!("### {title}\n")).nth(1).unwrap_or_else(|| panic!("no recipe for {title}"));
        let mut parts = section.split("```");
        let text = parts.nth(1).unwrap().split_once('\n').unwrap().1.to_owned();
        (text, parts.next().unwrap().to_owned())
    }

    fn of(title: &str) -> Self {
        let (text, below) = Self::text_of(title);
        let folder = Folder::new(&title.replace(' ', "-"));
        fs::create_dir(folder.0.join("package")).unwrap();
        script::write(&folder.0.join("cargo"), CARGO);
        Self { folder, text, below }
    }

    fn yaml(&self) -> Yaml {
        YamlLoader::load_from_str(&self.text).unwrap().remove(0)
    }

    /// Runs a command in the checkout. Fails unless it succeeds.
    fn run(&self, script: &str, variables: &[(String, String)]) -> String {
        let folder = &self.folder.0;
        let path = format!("{}:{}", folder.display(), std::env::var("PATH").unwrap());
        let mut shell = clean(Path::new("sh"));
        shell.args(["-c", script]).current_dir(folder).env("PATH", path).env("CHECKOUT", folder);
        shell.env("TESTS", std::env::current_exe().unwrap()).env("COMMAND", env!("CARGO_BIN_EXE_cargo-tumult"));
        shell.env(SEEDS, folder.join("all.seeds")).env("TUMULT_CHECK", "off").envs(variables.iter().cloned());
        let (passed, text) = said(&mut shell);
        assert!(passed, "{script}: {text}");
        text
    }

    /// Runs the command that merges the results, and checks that the four machines ran each seed once.
    fn merges(&self, script: &str) {
        let text = self.run(script, &[set("JOB", &JOB)]);
        assert!(text.contains("1 test with 23 seeds on 4 machines: all passed"), "{text}");
        let seeds = self.folder.seeds(&["all".to_owned()]);
        let distinct: BTreeSet<&String> = seeds.iter().collect();
        assert_eq!((seeds.len(), distinct.len()), (23, 23));
    }

    /// Returns the command in the text below the recipe.
    fn merge_below(&self) -> &str {
        let command = self.below.split('`').find(|text| text.starts_with("cargo tumult merge "));
        command.unwrap_or_else(|| panic!("no command in: {}", self.below))
    }
}

fn text(value: &Yaml) -> String {
    match value {
        Yaml::Integer(number) => number.to_string(),
        Yaml::String(text) => text.clone(),
        other => panic!("{other:?} is neither a number nor a text"),
    }
}

/// Returns the entries of a YAML map of variables. A missing map has none.
fn variables(map: &Yaml) -> Variables {
    map.as_hash().into_iter().flatten().map(|(name, value)| (text(name), text(value))).collect()
}

fn set(name: &str, value: &dyn Display) -> (String, String) {
    (name.to_owned(), value.to_string())
}

#[test]
fn each_recipe_limits_the_time_of_its_job_and_of_each_test() {
    for (title, limit) in [
        ("GitHub Actions", "timeout-minutes: "),
        ("GitLab", "timeout: "),
        ("Kubernetes", "activeDeadlineSeconds: "),
        ("Slurm", "#SBATCH --time="),
    ] {
        let text = Recipe::text_of(title).0;
        assert!(text.contains(limit) && text.contains("TUMULT_TIME"), "{text}");
    }
}

#[test]
fn recipe_for_github_actions_runs() {
    let recipe = Recipe::of("GitHub Actions");
    let (all, folder) = (recipe.yaml(), &recipe.folder.0);
    let (simulate, merge) = (&all["jobs"]["simulate"], &all["jobs"]["merge"]);
    let steps = |job: &Yaml| job["steps"].as_vec().unwrap().clone();
    let step = |job: &Yaml, action: &str| {
        let is_it = |step: &Yaml| step["uses"].as_str().is_some_and(|uses| uses.starts_with(action));
        steps(job).into_iter().find(is_it).unwrap_or_else(|| panic!("no step uses {action}"))
    };
    let (up, down) = (step(simulate, "actions/upload-artifact@"), step(merge, "actions/download-artifact@"));
    for shard in simulate["strategy"]["matrix"]["shard"].as_vec().unwrap() {
        let expanded = |value: &str| value.replace("${{ matrix.shard }}", &text(shard));
        let mut env =
            [vec![set("GITHUB_ACTIONS", &true)], variables(&all["env"]), variables(&simulate["env"])].concat();
        for (_, value) in &mut env {
            *value = expanded(value);
        }
        for step in steps(simulate) {
            if let Some(script) = step["run"].as_str() {
                recipe.run(script, &env);
            }
        }
        // The artifact of a job is a folder of its name below the path of the download.
        let name = expanded(up["with"]["name"].as_str().unwrap());
        assert!(name.starts_with(down["with"]["pattern"].as_str().unwrap().trim_end_matches('*')), "{name}");
        let machines = folder.join(down["with"]["path"].as_str().unwrap());
        fs::create_dir_all(&machines).unwrap();
        fs::rename(folder.join(up["with"]["path"].as_str().unwrap()), machines.join(name)).unwrap();
    }
    let scripts: Vec<String> = steps(merge).iter().filter_map(|step| step["run"].as_str().map(str::to_owned)).collect();
    assert!(scripts[0].starts_with("cargo install "), "a new machine lacks the command");
    recipe.merges(&scripts.join("\n").replace("${{ vars.TUMULT_GIT }}", "file:///tumult"));
    let last = step(merge, "actions/cache/save@")["with"]["path"].as_str().unwrap().to_owned();
    assert!(folder.join(last).is_file(), "the next night finds the results of this one");
}

#[test]
fn recipe_for_gitlab_runs() {
    let recipe = Recipe::of("GitLab");
    let all = recipe.yaml();
    let count = all["simulate"]["parallel"].as_i64().unwrap();
    for index in 1..=count {
        let mut env = variables(&all["simulate"]["variables"]);
        env.extend([set("GITLAB_CI", &true), set("CI_PROJECT_DIR", &recipe.folder.0.display())]);
        env.extend([set("CI_NODE_INDEX", &index), set("CI_NODE_TOTAL", &count)]);
        recipe.run(all["simulate"]["script"].as_str().unwrap(), &env);
    }
    recipe.merges(all["merge"]["script"].as_str().unwrap());
    for file in [&all["merge"]["cache"]["paths"][0], &all["merge"]["artifacts"]["reports"]["junit"]] {
        assert!(recipe.folder.0.join(file.as_str().unwrap()).is_file(), "{file:?}");
    }
}

#[test]
fn recipe_for_kubernetes_runs() {
    let recipe = Recipe::of("Kubernetes");
    let job = &recipe.yaml()["spec"];
    let container = &job["template"]["spec"]["containers"][0];
    let volume = container["volumeMounts"][0]["mountPath"].as_str().unwrap();
    // The volume is a folder of this test.
    let here = |script: &str| script.replace(volume, recipe.folder.0.join("volume").to_str().unwrap());
    for index in 0..job["completions"].as_i64().unwrap() {
        let listed = container["env"].as_vec().unwrap().iter();
        let value = |entry: &Yaml| match entry["valueFrom"]["fieldRef"]["fieldPath"].as_str() {
            Some("metadata.labels['batch.kubernetes.io/job-name']") => JOB.to_owned(),
            _ => text(&entry["value"]),
        };
        let mut env: Variables = listed.map(|entry| (text(&entry["name"]), value(entry))).collect();
        env.push(set("JOB_COMPLETION_INDEX", &index));
        let command: Vec<&str> =
            container["command"].as_vec().unwrap().iter().map(|word| word.as_str().unwrap()).collect();
        let ["sh", "-c", script] = command[..] else { panic!("{command:?}") };
        recipe.run(&here(script), &env);
    }
    recipe.merges(&here(recipe.merge_below()));
}

#[test]
fn recipe_for_slurm_runs() {
    let recipe = Recipe::of("Slurm");
    let array = recipe.text.lines().find_map(|line| line.strip_prefix("#SBATCH --array=")).unwrap();
    let (first, last) = array.split_once('-').unwrap();
    let (first, last): (u64, u64) = (first.parse().unwrap(), last.parse().unwrap());
    for index in first..=last {
        let of_array = [("ID", index), ("COUNT", last - first + 1), ("MIN", first), ("MAX", last), ("STEP", 1)];
        let mut env = of_array.map(|(name, value)| set(&format!("SLURM_ARRAY_TASK_{name}"), &value)).to_vec();
        env.push(set("SLURM_ARRAY_JOB_ID", &JOB));
        recipe.run(&recipe.text, &env);
    }
    recipe.merges(recipe.merge_below());
}
