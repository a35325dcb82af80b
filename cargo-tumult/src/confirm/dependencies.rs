//! [`Dependencies`]: copies built dependencies into another build directory, so that cargo need not build them again.
//!
//! The files are copied and not linked, because cargo rewrites some of them in place. Cargo still decides whether each is
//! fresh, so an unknown layout of the directory only costs time.

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io;
use std::path::{Path, PathBuf};

use cargo_metadata::Message;

use crate::workspace::Workspace;

/// The units of a build whose sources a copy of the workspace shares with the original.
#[derive(Debug)]
pub(super) struct Dependencies {
    build_folder: PathBuf,
    /// The folders of the units within it, such as `debug/build/serde/0123456789abcdef`.
    units: BTreeSet<PathBuf>,
}

impl Dependencies {
    /// Finds them in cargo's `messages` about a build of the workspace.
    pub(super) fn of(workspace: &Workspace, messages: &[Message]) -> Self {
        let (root, mut packages, mut paths) = (workspace.root(), BTreeSet::new(), vec![]);
        for message in messages {
            match message {
                // Some CI systems keep the registry's sources within the workspace.
                Message::CompilerArtifact(it)
                    if !(it.package_id.repr.contains("path+") && it.manifest_path.starts_with(&root)) =>
                {
                    packages.insert(&it.package_id);
                    paths.extend(&it.filenames);
                }
                Message::BuildScriptExecuted(it) if packages.contains(&it.package_id) => paths.push(&it.out_dir),
                _ => {}
            }
        }
        let build_folder = workspace.build_folder();
        let relative = paths.iter().filter_map(|path| path.as_std_path().strip_prefix(&build_folder).ok());
        let units = relative.filter_map(|path| path.ancestors().find(|it| it.ends_with("out"))?.parent());
        Self { units: units.map(Path::to_owned).collect(), build_folder }
    }

    /// Copies the files that the build directory `target` lacks, or has from another build.
    pub(super) fn copy_to(&self, target: &Path) -> io::Result<()> {
        // The fingerprints come first, so that they are never newer than the other files if cargo builds meanwhile.
        let fingerprints = self.units.iter().map(|unit| unit.join("fingerprint"));
        let parts = self.units.iter().flat_map(|unit| ["out", "run"].map(|part| unit.join(part)));
        let mut folders = fingerprints.chain(parts).filter(|folder| self.build_folder.join(folder).exists());
        folders.try_for_each(|folder| copy(&self.build_folder.join(&folder), &target.join(folder)))
    }
}

/// Copies a file or a folder. Files keep their modification times, which cargo compares.
fn copy(from: &Path, to: &Path) -> io::Result<()> {
    let metadata = from.symlink_metadata()?;
    if metadata.is_dir() {
        fs::create_dir_all(to)?;
        return fs::read_dir(from)?
            .try_for_each(|entry| entry.and_then(|it| copy(&it.path(), &to.join(it.file_name()))));
    }
    let modified = metadata.modified()?;
    if to.symlink_metadata().and_then(|it| it.modified()).is_ok_and(|it| it == modified) {
        return Ok(());
    }
    _ = fs::remove_file(to);
    #[cfg(unix)]
    if metadata.is_symlink() {
        return std::os::unix::fs::symlink(from.read_link()?, to);
    }
    let mut file = File::create_new(to)?;
    io::copy(&mut File::open(from)?, &mut file)?;
    file.set_permissions(metadata.permissions())?;
    file.set_modified(modified)
}

#[cfg(test)]
mod tests {
    use tumult_runner::search::BugSource;

    use super::super::Checkout;
    use super::*;
    use crate::cargo;

    const FILES: [(&str, &str); 6] = [
        ("dep/Cargo.toml", "package = { name = 'dep', edition = '2024' }"),
        ("dep/build.rs", r#"fn main() { std::fs::write(std::env::var("OUT_DIR").unwrap() + "/n", "1").unwrap() }"#),
        ("dep/src/lib.rs", r#"pub const N: u8 = include!(concat!(env!("OUT_DIR"), "/n"));"#),
        (
            "app/Cargo.toml",
            "package = { name = 'app', edition = '2024' }\ndependencies.dep.path = '../dep'\n[workspace]",
        ),
        ("app/src/main.rs", "fn main() { assert_eq!(dep::N, 1) }\n"),
        (
            "app/bug.patch",
            "--- a/src/main.rs\n+++ b/src/main.rs\n@@ -1 +1 @@\n-fn main() { assert_eq!(dep::N, 1) }\n+fn main() { panic!() }\n",
        ),
    ];

    fn cargo(folder: &Path, arguments: &[&str]) -> std::process::Output {
        let mut command = cargo::command();
        command.env("CARGO_TARGET_DIR", folder.join("target")).env_remove("CARGO_BUILD_BUILD_DIR");
        command.current_dir(folder).args(arguments).output().unwrap()
    }

    /// Runs the program. Returns whether it succeeds with the names of the rebuilt targets, and cargo's messages.
    fn run(folder: &Path, options: &[String]) -> ((bool, String), Vec<Message>) {
        let arguments: Vec<&str> =
            ["run", "--message-format=json"].into_iter().chain(options.iter().map(String::as_str)).collect();
        let output = cargo(folder, &arguments);
        let messages: Vec<Message> = Message::parse_stream(&*output.stdout).map(Result::unwrap).collect();
        let rebuilt = messages.iter().filter_map(|message| match message {
            Message::CompilerArtifact(it) if !it.fresh => Some(&*it.target.name),
            _ => None,
        });
        ((output.status.success(), rebuilt.collect::<Vec<_>>().join(" ")), messages)
    }

    #[test]
    fn copy_with_the_bug_reuses_dependencies_and_leaves_the_original_build_fresh() {
        let folder = tempfile::tempdir().unwrap();
        for (path, text) in FILES.map(|(path, text)| (folder.path().join(path), text)) {
            fs::create_dir_all(path.parent().unwrap()).unwrap();
            fs::write(path, text).unwrap();
        }
        let app = folder.path().join("app");
        let (result, messages) = run(&app, &[]);
        assert_eq!(result, (true, "build-script-build dep app".into()));
        let metadata = cargo(&app, &["metadata", "--no-deps", "--format-version=1"]).stdout;
        let workspace = Workspace::read(&String::from_utf8(metadata).unwrap()).unwrap();
        let bug = BugSource { patch: Some("bug.patch".into()), revision: None, versions: vec![] };
        let dependencies = Dependencies::of(&workspace, &messages);
        for _ in 0..2 {
            let checkout = Checkout::with_bug(&workspace, &dependencies, Path::new("scenario.rs"), &bug).unwrap();
            assert_eq!(run(&app, &checkout.options()).0, (false, "app".into()));
            assert_eq!(run(&app, &[]).0, (true, String::new()));
        }
    }
}
