//! The layers of the workspace's packages, and the settings that all of them inherit.

use super::source::Tree;
use super::table::layer_of;

/// The layers of the library, from bottom to top.
pub(crate) const LIBRARY: &[&[&str]] = &[
    &["tumult-base", "tumult-macros", "tumult-check"],
    &["tumult-kernel", "tumult-interpose", "tumult-journal", "tumult-marks", "tumult-oracle", "tumult-protocols"],
    &["tumult-runtime"],
    &["tumult-linux"],
    &["tumult-executables"],
    &["tumult-images"],
    &["tumult-scenario"],
    &["tumult-runner", "tumult-presets"],
    &["tumult-sim"],
];

/// The layers above the library.
pub(crate) const OTHERS: &[&[&str]] = &[
    &["tumult-features"],
    &["tumult-servers"],
    &["tumult-invariants", "tumult-s3"],
    &["tumult-models"],
    &["tumult-failure-modes"],
    &["tumult-defects", "tumult-races", "tumult-raft", "tumult-examples", "tumult-billing-example"],
    &[
        "tumult-tests",
        "tumult-attributes",
        "tumult-checkers",
        "tumult-evidence",
        "tumult-browser",
        "tumult-statics",
        "tumult-platforms",
        "tumult-programs",
        "tumult-executable-tests",
        "tumult-debugger-tests",
        "tumult-server-tests",
    ],
    &["tumult-query", "tumult-otlp", "tumult-simulator"],
    &["cargo-tumult"],
];

fn all_layers() -> Vec<&'static [&'static str]> {
    [LIBRARY, OTHERS].concat()
}

/// Returns the name and the manifest of each package.
pub(crate) fn manifests(tree: &Tree) -> Vec<(String, toml::Table)> {
    // Separate workspaces.
    let others = [
        "fuzz/",
        "gallery/",
        "tests/costs/",
        "tests/crates/",
        "tests/fixed-bugs/",
        "tests/s3/",
        "tests/servers/programs/",
    ];
    let files = tree.ending(&["/Cargo.toml"]).filter(|(path, _)| !others.iter().any(|other| path.starts_with(other)));
    let parsed =
        files.map(|(path, text)| (path, text.parse::<toml::Table>().unwrap_or_else(|e| panic!("{path}: {e}"))));
    let name = |path: &str, table: &toml::Table| {
        let name = table.get("package").and_then(|p| p.get("name")).and_then(toml::Value::as_str);
        name.unwrap_or_else(|| panic!("{path} names no package")).to_owned()
    };
    parsed.map(|(path, table)| (name(path, &table), table)).collect()
}

/// Returns the dependencies of a manifest, of every kind and for every target.
fn dependencies(table: &toml::Table) -> Vec<String> {
    let mut found = vec![];
    for (key, value) in table {
        let Some(inner) = value.as_table() else { continue };
        if key.ends_with("dependencies") {
            let named =
                inner.iter().map(|(name, dep)| dep.get("package").and_then(toml::Value::as_str).unwrap_or(name));
            found.extend(named.map(str::to_owned));
        } else if key == "target" {
            found.extend(inner.values().filter_map(toml::Value::as_table).flat_map(dependencies));
        }
    }
    found
}

/// Returns dependencies on a higher or the same layer, and packages without a layer.
pub(crate) fn layers(tree: &Tree) -> Vec<String> {
    let (manifests, layers) = (manifests(tree), all_layers());
    let ours = |name: &str| manifests.iter().any(|m| m.0 == name);
    let mut found = vec![];
    for (name, table) in &manifests {
        let Some(layer) = layer_of(&layers, name) else {
            found.push(format!("the package {name} has no layer"));
            continue;
        };
        let mut table = table.clone();
        if layer_of(&layers, "tumult-sim") > Some(layer) {
            // The examples in the documentation of the library's parts use the whole library.
            table.remove("dev-dependencies");
        }
        for on in dependencies(&table).iter().filter(|on| ours(on) && layer_of(&layers, on) >= Some(layer)) {
            found.push(format!("the package {name} depends on {on}, which is not in a lower layer"));
        }
    }
    let missing = layers.iter().flat_map(|row| row.iter()).filter(|name| !ours(name));
    found.extend(missing.map(|name| format!("layers: there is no package `{name}`")));
    found
}

/// Returns the packages that do not inherit a setting of the workspace.
pub(crate) fn inherited(tree: &Tree) -> Vec<String> {
    let from_workspace = |value: Option<&toml::Value>| {
        value.and_then(|v| v.get("workspace")).and_then(toml::Value::as_bool).unwrap_or_default()
    };
    let mut found = vec![];
    for (name, table) in manifests(tree) {
        for key in ["version", "edition", "rust-version", "license"] {
            if !from_workspace(table.get("package").and_then(|p| p.get(key))) {
                found.push(format!("the package {name}: write `{key}.workspace = true`"));
            }
        }
        // This package has no code, and would be warned that it does not use its dependencies.
        if name != "tumult-features" && !from_workspace(table.get("lints")) {
            found.push(format!("the package {name}: write `[lints] workspace = true`"));
        }
    }
    found
}

#[cfg(test)]
mod tests {
    use super::*;

    fn planted(name: &str, rest: &str) -> Tree {
        let mut tree = Tree::default();
        for n in all_layers().concat() {
            tree.0.insert(format!("{n}/Cargo.toml"), format!("[package]\nname = \"{n}\"\n"));
        }
        tree.0.insert(format!("{name}/Cargo.toml"), format!("[package]\nname = \"{name}\"\n{rest}"));
        tree
    }

    #[test]
    fn dependency_on_a_lower_layer_passes() {
        let rest = "[dependencies]\ntumult-sim.workspace = true\nlibc = \"1\"\n[dev-dependencies]\ntumult-macros = {}";
        assert!(layers(&planted("tumult-models", rest)).is_empty());
    }

    #[test]
    fn dependency_on_a_higher_layer_is_reported() {
        for rest in [
            "[dependencies]\ntumult-models.workspace = true",
            "[dev-dependencies]\ntumult-models = {}",
            "[build-dependencies]\nm = { package = \"tumult-models\" }",
            "[target.'cfg(unix)'.dependencies]\ntumult-models = {}",
            "[dependencies.tumult-sim]\nworkspace = true",
        ] {
            assert_eq!(layers(&planted("tumult-sim", rest)).len(), 1, "{rest}");
        }
    }

    #[test]
    fn package_without_a_layer_is_reported() {
        assert_eq!(layers(&planted("tumult-attic", "")), ["the package tumult-attic has no layer"]);
    }

    #[test]
    fn settings_that_are_not_inherited_are_reported() {
        let found = inherited(&planted("tumult-sim", "version = \"1.0.0\"\nedition.workspace = true"));
        assert!(found.iter().any(|f| f.contains("tumult-sim:") && f.contains("`version.")));
        assert!(!found.iter().any(|f| f.contains("tumult-sim:") && f.contains("`edition.")));
        assert!(found.iter().any(|f| f.contains("tumult-sim:") && f.contains("[lints]")));
    }
}
