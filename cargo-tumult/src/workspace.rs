//! Reads the workspace, and selects the packages whose tests run.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use cargo_metadata::{Dependency, DependencyKind, Metadata, MetadataCommand, Target};

use tumult_journal::input::{self, Limit};

use crate::cargo;
use crate::error::Error;

/// The library on which every package with simulation tests depends.
const LIBRARY: &str = "tumult-sim";

/// The workspace, as `cargo metadata` describes it.
#[derive(Debug)]
pub(crate) struct Workspace {
    /// The description without the packages.
    metadata: Metadata,
    packages: Vec<Package>,
}

/// A package of the workspace.
#[derive(Debug)]
pub(crate) struct Package(cargo_metadata::Package);

/// A campaign: an example program that runs many simulations and prints its own results.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Campaign<'a> {
    /// The name of the package.
    pub(crate) package: &'a str,
    /// The name of the example program.
    pub(crate) program: &'a str,
    /// Whether the word that names the campaign is also its first argument.
    pub(crate) takes_word: bool,
}

/// The prefixes of the names of campaigns.
pub(crate) const CAMPAIGNS: [&str; 2] = ["campaign_", "soak_"];

/// A package's dependency on the library.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Library {
    /// The library's name in the package's code.
    pub(crate) krate: String,
    /// Whether it is a dev-dependency.
    pub(crate) only_in_tests: bool,
}

/// The folder of artifacts outside a workspace, from the current folder.
const WITHOUT_WORKSPACE: &str = "target/tumult";

/// Returns the folder of artifacts: `TUMULT_OUT`, or a folder in the workspace's target folder. No workspace is needed
/// if `TUMULT_OUT` is set, if experiment files have run in the current folder, or if the machine has no cargo.
pub(crate) fn artifacts() -> Result<PathBuf, Error> {
    if let Some(out) = std::env::var_os("TUMULT_OUT").filter(|out| !out.is_empty()) {
        return Ok(PathBuf::from(out));
    }
    match Workspace::of_manifest(None) {
        Ok(workspace) => Ok(workspace.artifacts()),
        Err(_) if Path::new(WITHOUT_WORKSPACE).is_dir() || cargo::is_missing() => Ok(WITHOUT_WORKSPACE.into()),
        Err(error) => Err(error),
    }
}

/// Returns the folder of artifacts for experiment files, which may not exist yet.
pub(crate) fn artifacts_of_files() -> PathBuf {
    artifacts().unwrap_or_else(|_| WITHOUT_WORKSPACE.into())
}

impl Workspace {
    /// Returns the workspace of the current folder, and the path of the nearest manifest.
    pub(crate) fn of_current_folder() -> Result<(Self, PathBuf), Error> {
        let manifest = cargo::output_of(&["locate-project", "--message-format=plain"])?;
        Ok((Self::of_manifest(None)?, manifest.into()))
    }

    /// Returns the workspace of a manifest, or else of the current folder.
    pub(crate) fn of_manifest(manifest: Option<&str>) -> Result<Self, Error> {
        let mut arguments = vec!["metadata", "--no-deps", "--format-version=1"];
        arguments.extend(manifest.iter().flat_map(|manifest| ["--manifest-path", manifest]));
        Self::read(&cargo::output_of(&arguments)?)
    }

    /// Returns the folders with the sources of the workspace and with the results of its builds.
    pub(crate) fn folders(&self) -> Vec<PathBuf> {
        let Metadata { workspace_root, target_directory, build_directory, .. } = &self.metadata;
        [workspace_root, target_directory].into_iter().chain(build_directory).map(PathBuf::from).collect()
    }

    /// Returns the folder into which cargo builds.
    pub(crate) fn target_folder(&self) -> PathBuf {
        self.metadata.target_directory.clone().into()
    }

    /// Returns the folder of cargo's intermediate files, which by default is the same.
    pub(crate) fn build_folder(&self) -> PathBuf {
        self.metadata.build_directory.as_ref().unwrap_or(&self.metadata.target_directory).into()
    }

    /// Returns the options of cargo that select, in any folder of the workspace, the packages that it selects by default
    /// in the current one.
    pub(crate) fn default_selection(&self) -> Vec<String> {
        let members = &self.metadata.workspace_default_members;
        if members.len() > 1 && members.len() == self.packages.len() {
            return vec!["--workspace".to_owned()];
        }
        let selected = self.packages.iter().filter(|p| members.contains(&p.0.id));
        selected.flat_map(|p| ["-p".to_owned(), self.spec(p)]).collect()
    }

    /// Returns the argument of `-p` for a package. It has the version only if a dependency has the same name.
    pub(crate) fn spec(&self, package: &Package) -> String {
        let (name, lock) =
            (package.name(), input::read_text(&self.root().join("Cargo.lock"), Limit::SOURCE).unwrap_or_default());
        let is_ambiguous = package.0.dependencies.iter().any(|it| it.name == name)
            || lock.matches(&format!("\nname = {name:?}")).count() > 1;
        if is_ambiguous { format!("{name}@{}", package.0.version) } else { name.to_owned() }
    }

    /// Returns the options with which cargo selects the packages with these `names`.
    pub(crate) fn selection(&self, names: &[String]) -> Vec<String> {
        let spec = |name: &String| self.package(name).map_or_else(|| name.clone(), |package| self.spec(package));
        names.iter().flat_map(|name| ["-p".to_owned(), spec(name)]).collect()
    }

    /// Reads the output of `cargo metadata`.
    pub(crate) fn read(json: &str) -> Result<Self, Error> {
        let unreadable = |why: &dyn std::fmt::Display| {
            Error::new(format!(
                "read the output of `cargo metadata`: {why}; use cargo 1.100 or later, or a later cargo-tumult"
            ))
        };
        let mut metadata = MetadataCommand::parse(json).map_err(|e| unreadable(&e))?;
        if metadata.workspace_default_members.is_missing() {
            return Err(unreadable(&"it lacks the default members"));
        }
        let packages = metadata.packages.drain(..).map(Package).collect();
        Ok(Self { metadata, packages })
    }

    /// Returns the default folder of artifacts: the one to which `cargo test` writes, beside the test binaries.
    pub(crate) fn artifacts(&self) -> PathBuf {
        self.build_folder().join("tumult")
    }

    /// Returns the absolute path of the folder of artifacts: `TUMULT_OUT`, or the default folder.
    pub(crate) fn out(&self) -> Result<PathBuf, Error> {
        match std::env::var_os("TUMULT_OUT").filter(|out| !out.is_empty()) {
            Some(out) => std::path::absolute(&out)
                .map_err(|e| Error::new(format!("use TUMULT_OUT=`{}`: {e}", PathBuf::from(out).display()))),
            None => Ok(self.artifacts()),
        }
    }

    /// Returns the names of the packages to run: the packages in `asked`; else the package of `manifest`; else, for the
    /// workspace's root, the packages in the workspace's metadata or the default members that use tumult-sim.
    pub(crate) fn select(&self, manifest: &Path, asked: &[String]) -> Result<Vec<String>, Error> {
        if !asked.is_empty() {
            return asked.iter().map(|name| self.member(name, "`--package`")).collect();
        }
        let root = self.root_manifest();
        let named = if manifest == root { self.packages_in_metadata()? } else { None };
        if let Some(named) = named {
            let place = format!("`[workspace.metadata.tumult] packages` in {}", root.display());
            return named.iter().map(|name| self.member(name, &place)).collect();
        }
        let here = self.packages.iter().find(|p| p.0.manifest_path == manifest);
        let candidates: Vec<&Package> = match here {
            Some(package) => vec![package],
            None => {
                self.packages.iter().filter(|p| self.metadata.workspace_default_members.contains(&p.0.id)).collect()
            }
        };
        let uses = |p: &&Package| p.name() == LIBRARY || p.0.dependencies.iter().any(|d| d.name == LIBRARY);
        let mut selected: Vec<String> = candidates.into_iter().filter(uses).map(|p| p.name().to_owned()).collect();
        selected.sort();
        if selected.is_empty() {
            return Err(Error::new(format!(
                "find simulation tests: no package in {} depends on {LIBRARY}; add it with `cargo add --dev {LIBRARY} \
                 --path CLONE/{LIBRARY}`, or name a package of the workspace with `--package`",
                manifest.display()
            )));
        }
        Ok(selected)
    }

    pub(crate) fn root(&self) -> PathBuf {
        self.metadata.workspace_root.clone().into()
    }

    /// Returns the manifests of the workspace and of its members.
    pub(crate) fn manifests(&self) -> BTreeSet<PathBuf> {
        self.packages.iter().map(|it| it.0.manifest_path.clone().into()).chain([self.root_manifest()]).collect()
    }

    pub(crate) fn root_manifest(&self) -> PathBuf {
        self.metadata.workspace_root.join("Cargo.toml").into()
    }

    /// Returns the package names in the workspace's metadata.
    fn packages_in_metadata(&self) -> Result<Option<Vec<String>>, Error> {
        let Some(packages) = self.metadata.workspace_metadata.get("tumult").and_then(|t| t.get("packages")) else {
            return Ok(None);
        };
        serde_json::from_value(packages.clone()).map(Some).map_err(|_| {
            Error::new(format!(
                "read `[workspace.metadata.tumult] packages` in {}: expected a list of names such as \
                 [\"failure-modes\"], found {packages}",
                self.root_manifest().display()
            ))
        })
    }

    fn member(&self, name: &str, place: &str) -> Result<String, Error> {
        self.package(name).map(|p| p.name().to_owned()).ok_or_else(|| {
            let names: Vec<&str> = self.packages.iter().map(Package::name).collect();
            Error::new(format!("find the package `{name}` given by {place}: this workspace has {}", names.join(", ")))
        })
    }

    /// Returns the campaign that `word` names: an example program whose name begins with one of [`CAMPAIGNS`], or a part
    /// of a campaign. `[package.metadata.tumult.campaigns]` in the manifest of its package maps the names of parts
    /// to programs.
    pub(crate) fn campaign<'a>(&'a self, word: &'a str) -> Option<Campaign<'a>> {
        let has_prefix = CAMPAIGNS.iter().any(|prefix| word.starts_with(prefix));
        let is_it = |t: &Target| t.name == word && t.is_example();
        let of = |package: &'a Package| {
            if has_prefix && package.0.targets.iter().any(is_it) {
                return Some(Campaign { package: package.name(), program: word, takes_word: false });
            }
            let parts = package.0.metadata.get("tumult")?.get("campaigns")?;
            Some(Campaign { package: package.name(), program: parts.get(word)?.as_str()?, takes_word: true })
        };
        self.packages.iter().find_map(of)
    }

    /// Returns the tables `metadata.tumult.test` of the workspace and of a package, each with its manifest.
    pub(crate) fn test_settings(&self, package: &str) -> Vec<(PathBuf, &serde_json::Value)> {
        let of_package = self.package(package).map(|it| (it.0.manifest_path.clone().into(), &it.0.metadata));
        let all = [(self.root_manifest(), &self.metadata.workspace_metadata)].into_iter().chain(of_package);
        all.filter_map(|(manifest, metadata)| Some((manifest, metadata.pointer("/tumult/test")?))).collect()
    }

    /// Returns whether the project has settings for nextest, which runs each test in its own process.
    pub(crate) fn uses_nextest(&self) -> bool {
        self.metadata.workspace_root.join(".config/nextest.toml").exists()
    }

    pub(crate) fn package_count(&self) -> usize {
        self.packages.len()
    }

    /// Returns the package called `name`.
    pub(crate) fn package(&self, name: &str) -> Option<&Package> {
        self.packages.iter().find(|p| p.name() == name)
    }
}

impl Package {
    /// Returns the package's folder.
    pub(crate) fn root(&self) -> &Path {
        self.0.manifest_path.parent().unwrap_or(&self.0.manifest_path).as_std_path()
    }

    /// Returns the package's name.
    pub(crate) fn name(&self) -> &str {
        &self.0.name
    }

    /// Returns the package's targets.
    pub(crate) fn targets(&self) -> &[Target] {
        &self.0.targets
    }

    /// Returns the dependency on the library. A normal dependency takes precedence over a dev-dependency.
    pub(crate) fn library(&self) -> Option<Library> {
        let of_kind = |kind| self.0.dependencies.iter().find(|d: &&Dependency| d.name == LIBRARY && d.kind == kind);
        let first = of_kind(DependencyKind::Normal).or_else(|| of_kind(DependencyKind::Development))?;
        let krate = first.rename.as_ref().unwrap_or(&first.name).replace('-', "_");
        Some(Library { krate, only_in_tests: first.kind == DependencyKind::Development })
    }

    /// Returns the root source file of the library, or else of the first binary.
    pub(crate) fn crate_root(&self) -> Option<&Path> {
        let is_library = |t: &&Target| t.is_lib() || t.is_rlib() || t.is_dylib() || t.is_cdylib() || t.is_staticlib();
        let targets = &self.0.targets;
        let found = targets.iter().find(is_library).or_else(|| targets.iter().find(|t| t.is_bin()))?;
        Some(found.src_path.as_std_path())
    }

    /// Returns whether `file` is the root source file of a target.
    pub(crate) fn is_crate_root(&self, file: &Path) -> bool {
        self.0.targets.iter().any(|t| t.src_path == file)
    }

    /// Returns the arguments with which `cargo test` runs only the target called `krate`. They are empty if several
    /// targets have this name; `None` if there is no such target.
    pub(crate) fn target_arguments(&self, krate: &str) -> Option<Vec<String>> {
        let is_it = |t: &&Target| t.name.replace('-', "_") == krate;
        let mut found = self.0.targets.iter().filter(is_it).filter_map(|t| {
            let named = |option: &str| vec![option.to_owned(), t.name.clone()];
            match () {
                () if t.is_test() => Some(named("--test")),
                () if t.is_bin() => Some(named("--bin")),
                () if t.is_example() => Some(named("--example")),
                () if t.is_bench() => Some(named("--bench")),
                () if t.is_custom_build() => None,
                // `lib`, `rlib`, `cdylib`, `proc-macro`, …
                () => Some(vec!["--lib".to_owned()]),
            }
        });
        let first = found.next()?;
        Some(if found.next().is_some() { vec![] } else { first })
    }
}

#[cfg(test)]
pub(crate) mod tests {
    use serde_json::{Value, json};

    use super::*;

    /// Returns a workspace with `kv`, which uses the library, `web`, which does not, and `old`, which is not a default
    /// member.
    pub(crate) fn workspace(metadata: &str) -> Workspace {
        described(&[package("kv", LIBRARY), package("web", "serde"), package("old", LIBRARY)], metadata)
    }

    /// Returns a workspace with these packages.
    pub(crate) fn workspace_of(names: &[&str]) -> Workspace {
        described(&names.iter().map(|name| package(name, "serde")).collect::<Vec<_>>(), "null")
    }

    fn described(packages: &[Value], metadata: &str) -> Workspace {
        let json = json!({
            "version": 1, "packages": packages, "workspace_members": [], "workspace_default_members": ["kv#1", "web#1"],
            "workspace_root": "/w", "target_directory": "/w/target", "metadata": metadata.parse::<Value>().unwrap(),
        });
        Workspace::read(&json.to_string()).unwrap()
    }

    fn package(name: &str, dependency: &str) -> Value {
        json!({
            "id": format!("{name}#1"), "name": name, "version": "1.0.0", "features": {},
            "manifest_path": format!("/w/{name}/Cargo.toml"),
            "dependencies": [{
                "name": dependency, "kind": "dev", "req": "*", "optional": false, "uses_default_features": true,
                "features": [],
            }],
            "targets": [target(name, "lib"), target("crash-deep", "test"), target("tool", "bin"), target("tool", "test")],
        })
    }

    fn target(name: &str, kind: &str) -> Value {
        json!({ "name": name, "kind": [kind], "src_path": "" })
    }

    fn select(metadata: &str, manifest: &str, asked: &[&str]) -> Result<Vec<String>, String> {
        let asked: Vec<String> = asked.iter().map(|&s| s.to_owned()).collect();
        workspace(metadata).select(Path::new(manifest), &asked).map_err(|e| e.to_string())
    }

    #[test]
    fn artifacts_are_beside_the_test_binaries() {
        let mut workspace = workspace("null");
        assert_eq!(workspace.artifacts(), Path::new("/w/target/tumult"));
        workspace.metadata.build_directory = Some("/cache/build".into());
        assert_eq!(workspace.artifacts(), Path::new("/cache/build/tumult"));
    }

    #[test]
    fn root_selects_the_default_members_that_use_the_library() {
        assert_eq!(select("null", "/w/Cargo.toml", &[]).unwrap(), ["kv"]);
        assert_eq!(select(r#"{ "other": 1 }"#, "/w/Cargo.toml", &[]).unwrap(), ["kv"]);
    }

    #[test]
    fn workspace_metadata_selects_the_packages_at_the_root() {
        let named = r#"{ "tumult": { "packages": ["old"] } }"#;
        assert_eq!(select(named, "/w/Cargo.toml", &[]).unwrap(), ["old"]);
        assert_eq!(select(named, "/w/kv/Cargo.toml", &[]).unwrap(), ["kv"]);
        assert_eq!(select(named, "/w/Cargo.toml", &["kv", "web"]).unwrap(), ["kv", "web"]);
    }

    #[test]
    fn package_folder_selects_that_package() {
        assert_eq!(select("null", "/w/old/Cargo.toml", &[]).unwrap(), ["old"]);
        let message = select("null", "/w/web/Cargo.toml", &[]).unwrap_err();
        assert!(message.contains("/w/web/Cargo.toml") && message.contains("cargo add --dev tumult-sim"), "{message}");
    }

    #[test]
    fn unknown_package_names_are_reported_with_the_valid_ones() {
        let message = select("null", "/w/Cargo.toml", &["kw"]).unwrap_err();
        assert_eq!(message, "failed to find the package `kw` given by `--package`: this workspace has kv, web, old");
        let message = select(r#"{ "tumult": { "packages": ["kw"] } }"#, "/w/Cargo.toml", &[]).unwrap_err();
        assert!(message.contains("`kw` given by `[workspace.metadata.tumult] packages` in /w/Cargo.toml"), "{message}");
        let message = select(r#"{ "tumult": { "packages": "kv" } }"#, "/w/Cargo.toml", &[]).unwrap_err();
        assert!(message.contains("expected a list of names") && message.contains("found \"kv\""), "{message}");
        assert!(Workspace::read("{}").unwrap_err().to_string().contains("use cargo 1.100 or later"));
    }

    #[test]
    fn only_examples_with_a_prefix_of_campaigns_are_campaigns() {
        let mut workspace = workspace("null");
        let example = |name: &str| serde_json::from_value::<Target>(target(name, "example")).unwrap();
        workspace.packages[0].0.targets.extend([example("campaign_kv"), example("soak_kv"), example("demo")]);
        for program in ["campaign_kv", "soak_kv"] {
            assert_eq!(workspace.campaign(program), Some(Campaign { package: "kv", program, takes_word: false }));
        }
        assert!(workspace.campaign("demo").is_none() && workspace.campaign("campaign_web").is_none());
    }

    #[test]
    fn part_of_a_campaign_is_found_by_the_metadata_of_its_package() {
        let mut workspace = workspace("null");
        workspace.packages[0].0.metadata = json!({ "tumult": { "campaigns": { "reads": "campaign_kv" } } });
        let part = Campaign { package: "kv", program: "campaign_kv", takes_word: true };
        assert_eq!((workspace.campaign("reads"), workspace.campaign("writes")), (Some(part), None));
    }

    #[test]
    fn unique_target_name_selects_one_target() {
        let workspace = workspace("null");
        let kv = workspace.package("kv").unwrap();
        assert_eq!(kv.target_arguments("kv").unwrap(), ["--lib"]);
        assert_eq!(kv.target_arguments("crash_deep").unwrap(), ["--test", "crash-deep"]);
        assert_eq!(kv.target_arguments("tool").unwrap(), [""; 0]);
        assert_eq!(kv.target_arguments("gone"), None);
    }
}
