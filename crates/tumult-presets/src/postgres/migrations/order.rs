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

/// The order of a tool that the names of its files do not reveal.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Sorting {
    /// The names as text, so `10` precedes `9`.
    Text,
    /// The leading number and then the text. Names without a number come last.
    SqlMigrate,
    /// The leading number, which is a calendar time if it has 17 digits.
    NodePgMigrate,
}

/// Sorts migrations as their names suggest, and removes those that a baseline replaces.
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

/// Sorts the result of [`by_name`] again if its tool has another order. Flyway's names outweigh any comment.
pub(super) fn by_tool(files: &mut [File], sorting: Sorting) {
    if files.iter().any(|file| file.name.flyway.is_some()) {
        return;
    }
    files.sort_by_cached_key(|File { name, .. }| {
        let digits = name.stem.split(|c: char| !c.is_ascii_digit()).next().unwrap_or_default();
        let number = digits.parse().ok();
        match sorting {
            Sorting::Text => (name.stem.starts_with("post-apply"), None, name.path.clone()),
            Sorting::SqlMigrate => (number.is_none(), number, name.path.clone()),
            Sorting::NodePgMigrate => (false, unix_ms(digits).or(number), String::new()),
        }
    });
}

/// Converts a time such as `20240131235959000` to milliseconds since 1970.
fn unix_ms(digits: &str) -> Option<u128> {
    let digits = Some(digits).filter(|digits| digits.len() == 17)?;
    let [year, month, day, hour, minute, second, ms] =
        [0..4, 4..6, 6..8, 8..10, 10..12, 12..14, 14..17].map(|range| digits[range].parse::<u128>().unwrap_or(0));
    // In a year that begins in March, the leap day comes last.
    let (year, month) = if month > 2 { (year, month - 3) } else { (year.checked_sub(1)?, month + 9) };
    let days = year * 365 + year / 4 - year / 100 + year / 400 + (153 * month + 2) / 5 + day;
    Some((((days.checked_sub(719_469)? * 24 + hour) * 60 + minute) * 60 + second) * 1000 + ms)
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
