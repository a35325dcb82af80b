//! The order in which migrations run.

use super::File;
use super::name::{Flyway, Name};

#[derive(PartialEq, Eq, PartialOrd, Ord)]
enum Stage {
    Before,
    Versions,
    Repeatable,
    After,
}

/// Sorts migrations as their tool does, and removes those that a baseline replaces.
pub(super) fn by_name(mut names: Vec<Name>) -> Vec<Name> {
    let baselines = names.iter().filter(|name| name.flyway == Some(Flyway::Baseline));
    if let Some(latest) = baselines.map(|name| name.version.clone()).max() {
        names.retain(|name| match name.flyway {
            Some(Flyway::Baseline) => name.version == latest,
            Some(Flyway::Versioned) => name.version > latest,
            _ => true,
        });
    }
    let is_prisma = names.iter().all(|name| name.path.ends_with("/migration.sql"));
    let is_diesel = names.iter().any(|name| name.has_own_folder() && begins_with_date(&name.stem));
    let is_graphile = names.iter().any(|name| name.path.starts_with("committed/"));
    names.sort_by_cached_key(|name| {
        // Prisma and Diesel compare text, and Diesel has written dates both with and without dashes.
        let (stage, text) = match name.flyway {
            Some(Flyway::BeforeMigrate) => (Stage::Before, description(name)),
            Some(Flyway::Repeatable) => (Stage::Repeatable, description(name)),
            Some(Flyway::AfterMigrate) => (Stage::After, description(name)),
            _ if name.stem.starts_with("post-apply") || is_graphile && name.stem == "current" => {
                (Stage::After, String::new())
            }
            _ if is_prisma => (Stage::Versions, name.stem.clone()),
            _ if is_diesel && name.is_of_tool() => {
                (Stage::Versions, name.stem.chars().take_while(|c| *c != '_').filter(|c| *c != '-').collect())
            }
            _ => (Stage::Versions, String::new()),
        };
        (stage, text, name.version.clone(), name.path.clone())
    });
    names
}

fn description(name: &Name) -> String {
    name.stem.replace('_', " ")
}

fn begins_with_date(stem: &str) -> bool {
    stem.split(['-', '_']).map(str::len).take(3).eq([4, 2, 2])
}

/// Delays each migration until those that it depends on have run.
pub(super) fn by_dependencies(mut pending: Vec<File>) -> Result<Vec<File>, String> {
    let mut ordered = vec![];
    while let Some(first) = pending.first() {
        let is_pending = |stem: &String| pending.iter().any(|file| file.name.stem == *stem);
        let Some(next) = pending.iter().position(|file| !file.up.dependencies.iter().any(is_pending)) else {
            return Err(format!("the dependencies of `{}` form a cycle; correct its `depends`", first.name.path));
        };
        ordered.push(pending.remove(next));
    }
    Ok(ordered)
}
