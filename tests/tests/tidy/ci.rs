//! Checks that CI names each test target with `test = false`. Cargo runs such a target only on request.

use super::packages::manifests;
use super::source::Tree;

/// Returns the targets that `cargo test` omits and that no `--test` option in `.ci/steps` names.
pub(crate) fn forgotten_targets(tree: &Tree) -> Vec<String> {
    let named = named_targets(tree.text(".ci/steps"));
    let mut found = vec![];
    for (package, manifest) in manifests(tree) {
        for target in manifest.get("test").and_then(toml::Value::as_array).into_iter().flatten() {
            let name = target["name"].as_str().expect("a target has a name");
            if target.get("test") == Some(&toml::Value::Boolean(false)) && !named.contains(&name) {
                found.push(format!("CI never runs `{name}` of {package}: add `--test {name}` to a step in .ci/steps"));
            }
        }
    }
    found
}

/// Returns the names in options such as `--test a` and `--test={a,b}`.
fn named_targets(steps: &str) -> Vec<&str> {
    let commands = steps.lines().filter_map(|line| line.split('#').next());
    let values =
        commands.flat_map(|line| line.split("--test").skip(1)).filter_map(|rest| rest.split_whitespace().next());
    values.flat_map(|value| value.split(['=', '{', ',', '}'])).collect()
}

#[cfg(test)]
mod tests {
    use super::*;

    fn forgotten_by(steps: &str) -> Vec<String> {
        let manifest = "package.name = 'a'\ntest = [{ name = 'quick' }, { name = 'slow', test = false }]";
        forgotten_targets(&Tree::of(&[("a/Cargo.toml", manifest), (".ci/steps", steps)]))
    }

    #[test]
    fn named_target_passes() {
        for steps in ["cargo test --test other --test slow", "cargo test --test={other,slow} --quiet"] {
            assert_eq!(forgotten_by(steps), [""; 0], "{steps}");
        }
    }

    #[test]
    fn forgotten_target_is_reported() {
        for steps in ["cargo test slow", "cargo test --test slower", "# cargo test --test slow"] {
            assert_eq!(forgotten_by(steps), ["CI never runs `slow` of a: add `--test slow` to a step in .ci/steps"]);
        }
    }
}
