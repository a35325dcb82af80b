//! Finds the existing failure modes of a package. They are read from the source files, so that failure modes that do
//! not compile yet are found too.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use tumult_journal::input::{self, Limit};

use super::document::Document;
use super::number::Number;
use crate::error::Error;
use crate::run::relative_path;
use crate::workspace::Package;

/// The failure modes of a package.
#[derive(Debug, Default)]
pub(super) struct Catalogue {
    /// The file that declares each failure mode.
    declared: BTreeMap<Number, PathBuf>,
    /// The name of each failure mode's function.
    names: BTreeMap<Number, String>,
    /// The file that contains the `mod` declaration of each failure mode.
    modules: BTreeMap<Number, PathBuf>,
}

/// The module in which a new failure mode is registered.
#[derive(Debug, PartialEq, Eq)]
pub(super) struct Parent {
    /// The file that gets the `mod` declaration.
    pub(super) file: PathBuf,
    /// The folder for the new module's folder.
    pub(super) folder: PathBuf,
    /// Whether the file is the root of a library, where the module should be public.
    pub(super) is_library: bool,
}

impl Catalogue {
    /// Reads the package's source files.
    pub(super) fn read(package: &Package) -> Result<Self, Error> {
        let mut catalogue = Self::default();
        visit_sources(package.root(), &mut |path, text| {
            catalogue.declared.extend(declared(text).map(|(number, _)| (number, path.to_owned())));
            catalogue.names.extend(declared(text).map(|(number, name)| (number, name.to_owned())));
            catalogue.modules.extend(modules(text).map(|number| (number, path.to_owned())));
        })?;
        Ok(catalogue)
    }

    /// Reads the experiment files in the directory of `file`, except for invalid ones.
    pub(super) fn beside(file: &Path) -> Result<Self, Error> {
        let is_experiment = |path: &PathBuf| path.extension().is_some_and(|it| it == "toml" || it == "toon");
        let all = crate::summaries::files(&file.with_file_name(".")).filter(is_experiment);
        // The directory also has the files of other tools.
        let may_be_mode =
            |path: &PathBuf| input::read_text(path, Limit::EXPERIMENT).is_ok_and(|text| text.contains("failure_mode"));
        let mut declared = BTreeMap::new();
        for path in all.filter(may_be_mode) {
            declared.extend(Document::read(&path)?.mode().map(|number| (number, path)));
        }
        Ok(Self { declared, ..Self::default() })
    }

    /// Returns the ID and the function's name of each failure mode.
    pub(super) fn named(self) -> impl Iterator<Item = (String, String)> {
        self.names.into_iter().map(|(number, name)| (number.to_string(), name))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.declared.is_empty()
    }

    /// Checks that no failure mode has this number, with any leading zeros.
    pub(super) fn check_is_free(&self, number: Number) -> Result<(), Error> {
        let find = |wanted: Number| self.declared.iter().find(|(it, _)| it.value == wanted.value);
        let Some((_, there)) = find(number) else { return Ok(()) };
        let mut next = number;
        while find(next).is_some() {
            next = next.next();
        }
        Err(Error::new(format!(
            "create {number}: it already exists in {}; the next free ID is {next}",
            relative_path(there).display()
        )))
    }

    /// Returns the module for a new failure mode: that of the previous one, else that of any other one, else the root
    /// of the package's library or first binary.
    pub(super) fn parent_of(&self, number: Number, package: &Package) -> Result<Parent, Error> {
        let beside = self.modules.range(..number).next_back().or_else(|| self.modules.iter().next());
        let file = beside.map(|(_, file)| file.as_path()).or_else(|| package.crate_root()).ok_or_else(|| {
            Error::new(format!(
                "create {number}: the package `{}` has neither a library nor a binary target; add a src/lib.rs",
                package.name()
            ))
        })?;
        let folder = file.parent().unwrap_or(file);
        let has_its_folder = package.is_crate_root(file) || file.file_name().is_some_and(|name| name == "mod.rs");
        let folder = if has_its_folder { folder.to_owned() } else { file.with_extension("") };
        Ok(Parent { is_library: file.file_name().is_some_and(|name| name == "lib.rs"), file: file.to_owned(), folder })
    }
}

/// Calls `visit` with the path and the text of each Rust file below `folder`, except in other packages and in cargo's target
/// folder.
pub(super) fn visit_sources(folder: &Path, visit: &mut dyn FnMut(&Path, &str)) -> Result<(), Error> {
    let failed = |e| Error::new(format!("look for failure modes in {}: {e}", relative_path(folder).display()));
    for entry in fs::read_dir(folder).map_err(failed)? {
        let path = entry.map_err(failed)?.path();
        let is_hidden = path.file_name().is_some_and(|name| name.to_string_lossy().starts_with('.'));
        if path.is_dir() && !is_hidden && !path.is_symlink() {
            if !["Cargo.toml", "CACHEDIR.TAG"].iter().any(|name| path.join(name).exists()) {
                visit_sources(&path, visit)?;
            }
        } else if path.extension().is_some_and(|e| e == "rs") && path.is_file() {
            // A file that is not valid UTF-8 is not Rust source.
            visit(&path, &input::read_verbatim(&path, Limit::SOURCE).unwrap_or_default());
        }
    }
    Ok(())
}

/// Returns the IDs in the `#[failure_mode(…)]` attributes of a source file, each with the name of the function below.
fn declared(text: &str) -> impl Iterator<Item = (Number, &str)> {
    let attributes = text.match_indices("failure_mode(").filter(|(at, _)| {
        let line = text[..*at].rsplit('\n').next().unwrap_or_default().trim_start();
        line.starts_with("#[")
    });
    attributes.filter_map(|(at, _)| {
        let (attribute, below) = text[at..].split_once(")]")?;
        let number = Number::of_digits(attribute.split("\"FM_").nth(1)?.split('"').next()?)?;
        let name = below.split("fn ").nth(1).and_then(|function| function.split(['(', '<']).next());
        Some((number, name.unwrap_or_default().trim()))
    })
}

/// Returns the IDs in `mod` declarations such as `mod fm_012_lost_wake_up;`.
fn modules(text: &str) -> impl Iterator<Item = Number> {
    text.lines().filter_map(|line| number_of(super::registration::module(line)?))
}

/// Returns the ID in the name of a module.
pub(super) fn number_of(module: &str) -> Option<Number> {
    Number::of_digits(module.strip_prefix("fm_")?.split('_').next()?)
}

#[cfg(test)]
mod tests {
    use super::*;

    fn with(numbers: &[&str]) -> Catalogue {
        let declared = numbers.iter().map(|n| (n.parse().unwrap(), PathBuf::from(format!("/w/{n}.rs"))));
        Catalogue { declared: declared.collect(), ..Catalogue::default() }
    }

    fn refused(catalogue: &Catalogue, number: &str) -> Option<String> {
        catalogue.check_is_free(number.parse().unwrap()).err().map(|e| e.to_string())
    }

    #[test]
    fn numbers_are_found_in_attributes_and_modules() {
        let text = "#[failure_mode(id = \"FM_001\", seeds = 1)]\nfn a(x: &mut X) {}\n// #[failure_mode(id = \"FM_009\")]\n\
                    #[tumult_sim::failure_mode(\n    spec = \"spec.md\",\n    id = \"FM_002\",\n)]\npub fn b(";
        let found: Vec<_> = declared(text).map(|(number, name)| format!("{number} {name}")).collect();
        assert_eq!(found, ["FM_001 a", "FM_002 b"]);
        let text = "mod fm_003_a;\npub(crate) mod fm_004;\nmod fm_005_c {}\nuse fm_006_d;\nmod fm_x;\n";
        assert_eq!(modules(text).map(|n| n.to_string()).collect::<Vec<_>>(), ["FM_003", "FM_004"]);
    }

    #[test]
    fn free_ids_are_accepted() {
        let catalogue = with(&["FM_001", "FM_002", "FM_101"]);
        for free in ["FM_003", "FM_63", "FM_102", "FM_504", "FM_4393"] {
            assert_eq!(refused(&catalogue, free), None);
        }
        assert_eq!(refused(&with(&[]), "FM_001"), None);
    }

    #[test]
    fn taken_ids_are_rejected_with_the_next_free_id() {
        let catalogue = with(&["FM_001", "FM_002"]);
        let taken = refused(&catalogue, "FM_001").unwrap();
        assert_eq!(taken, "failed to create FM_001: it already exists in /w/FM_001.rs; the next free ID is FM_003");
        assert!(refused(&catalogue, "FM_2").unwrap().ends_with("/w/FM_002.rs; the next free ID is FM_3"));
    }
}
