//! Finds and reads the migrations of a directory.

use std::io;
use std::path::Path;

use serde_json::Value;
use tumult_journal::input::{self, Limit};

use super::annotations::Section;
use super::name::{Flyway, Name};
use super::order::Sorting;
use super::{File, WAY_OUT, order, unsupported};

/// The subdirectories that conventionally hold other SQL than pending migrations.
const OTHER_SQL: [&str; 14] = [
    "archive",
    "archived",
    "down",
    "fixtures",
    "old",
    "revert",
    "rollback",
    "rollbacks",
    "seed",
    "seeds",
    "test",
    "testdata",
    "tests",
    "undo",
];
/// The subdirectories of package managers and compilers.
const GENERATED: [&str; 3] = ["node_modules", "target", "__pycache__"];
const NOT_SQL: &str = "is a migration, but not a `*.sql` file";
const TERN_DIVIDER: &str = "---- create above / drop below ----";
/// The list of the migrations that Drizzle runs.
const JOURNAL: &str = "meta/_journal.json";

/// Returns the migrations at `path`, in their order.
pub(super) fn files(path: &Path) -> Result<Vec<File>, String> {
    if path.is_file() {
        let name = Name::new(&path.file_name().unwrap_or_default().to_string_lossy());
        return Ok(vec![read(path, name)?]);
    }
    let read_all =
        |names: Vec<Name>| names.into_iter().map(|name| read(&path.join(&name.path), name)).collect::<Result<_, _>>();
    if let Some(listed) = journal(path)? {
        return read_all(listed);
    }
    let all = list(path, "")
        .map_err(|error| format!("{error}; pass an SQL file or a directory of SQL files, relative to the package"))?;
    if all.iter().any(|name| name.flyway.is_some())
        && let Some(class) = flyway_class(path)
    {
        return Err(unsupported(&class.path, NOT_SQL));
    }
    let mut files: Vec<File> = read_all(order::by_name(select(&all)?))?;
    // A tool that marks its migrations ignores the scripts beside them, such as `schema.sql`.
    let is_marked = |file: &File| file.name.is_only_up() || file.up.is_annotated;
    if files.iter().any(|file| is_marked(file) && file.name.is_of_tool()) {
        files.retain(|file| is_marked(file) || file.name.is_of_tool());
    }
    let of_atlas = path.join("atlas.sum").is_file().then_some(Sorting::Text);
    if let Some(sorting) = of_atlas.or_else(|| files.iter().find_map(|file| file.up.sorting)) {
        order::by_tool(&mut files, sorting);
    }
    order::by_dependencies(files)
}

/// Returns the files below `folder`, each with this `prefix`. The kernel's limit for links in a path ends any cycle.
fn list(folder: &Path, prefix: &str) -> io::Result<Vec<Name>> {
    let mut names = vec![];
    for entry in folder.read_dir()? {
        let entry = entry?;
        let (path, name) = (entry.path(), entry.file_name().to_string_lossy().into_owned());
        // Editors and macOS leave hidden copies.
        if name.starts_with('.') || GENERATED.contains(&&*name) {
            continue;
        }
        if let Some(file) = ["up.sql", "migration.sql"].into_iter().find(|file| path.join(file).is_file()) {
            names.push(Name::new(&format!("{prefix}{name}/{file}")));
        } else if path.is_dir() {
            match list(&path, &format!("{prefix}{name}/")) {
                // The data directory of a container often lies beside the SQL, and belongs to another user.
                Err(error) if error.kind() == io::ErrorKind::PermissionDenied => {}
                inner => names.extend(inner?),
            }
        } else {
            names.push(Name::new(&format!("{prefix}{name}")));
        }
    }
    names.sort_by(|a, b| a.path.cmp(&b.path));
    Ok(names)
}

/// Returns the files that migrate an empty database.
fn select(all: &[Name]) -> Result<Vec<Name>, String> {
    let has_tool = all.iter().any(|name| name.is_sql() && name.is_of_tool());
    let mut selected = vec![];
    for name in all.iter().filter(|name| !name.is_down(all) && name.flyway != Some(Flyway::UnusedCallback)) {
        // Flyway searches all subdirectories, and Graphile Migrate has `committed`.
        let is_in_place = |folder: &str| name.has_own_folder() || name.flyway.is_some() || folder == "committed";
        let other_folder = name.path.split_once('/').map(|(folder, _)| folder).filter(|folder| !is_in_place(folder));
        if other_folder.is_some_and(|folder| OTHER_SQL.contains(&folder.trim_matches('_'))) {
            continue;
        }
        if name.is_code() && name.is_of_tool() {
            return Err(unsupported(&name.path, NOT_SQL));
        }
        if !name.is_sql() {
            continue;
        }
        if name.flyway == Some(Flyway::Callback) {
            return Err(unsupported(&name.path, "is a callback that only its tool can run"));
        }
        if other_folder.is_none() {
            selected.push(name.clone());
        } else if name.is_of_tool() || !has_tool {
            let reason = "is in a subdirectory, which some tools run and others skip";
            return Err(format!("`{}` {reason}; move it, pass its directory, or {WAY_OUT}", name.path));
        }
    }
    if selected.is_empty() {
        let others = all.last().map_or_default(|name| format!(", only files such as `{}`", name.path));
        return Err(format!("the directory contains no `*.sql` migration{others}; correct the path, or {WAY_OUT}"));
    }
    Ok(selected)
}

/// Returns a migration among the sources of a Maven or Gradle project, if `folder` is among its resources.
fn flyway_class(folder: &Path) -> Option<Name> {
    let folder = folder.canonicalize().ok()?;
    let resources = folder.ancestors().find(|it| it.ends_with("src/main/resources"))?;
    let sources = |language| list(&resources.with_file_name(language), &format!("src/main/{language}/")).ok();
    let mut all = ["java", "kotlin"].into_iter().filter_map(sources).flatten();
    all.find(|name| name.is_code() && name.flyway.is_some())
}

/// Returns the migrations that Drizzle's journal lists, if there are any.
fn journal(folder: &Path) -> Result<Option<Vec<Name>>, String> {
    let Some(text) = read_settings(&folder.join(JOURNAL))? else { return Ok(None) };
    let journal: Value =
        serde_json::from_str(&text).map_err(|error| format!("`{JOURNAL}` is invalid: {error}; correct it"))?;
    let name = |entry: &Value| match entry["tag"].as_str() {
        Some(tag) => Ok(Name::new(&format!("{tag}.sql"))),
        None => Err(unsupported(JOURNAL, "has an entry without a `tag`")),
    };
    let entries = journal["entries"].as_array().filter(|entries| !entries.is_empty());
    entries.map(|entries| entries.iter().map(name).collect()).transpose()
}

/// Reads a file with which a tool configures its migrations, if it exists. Its comments may have any encoding.
fn read_settings(file: &Path) -> Result<Option<String>, String> {
    match input::read(file, Limit::SETTINGS) {
        Ok(bytes) => Ok(Some(String::from_utf8_lossy(&bytes).trim_start_matches('\u{feff}').to_owned())),
        Err(error) if matches!(error.kind(), io::ErrorKind::NotFound | io::ErrorKind::NotADirectory) => Ok(None),
        Err(error) => Err(format!("cannot read `{}`: {error}", file.display())),
    }
}

/// Reads a migration, and the settings that Diesel and Flyway keep beside it.
fn read(real: &Path, name: Name) -> Result<File, String> {
    let bytes = input::read(real, Limit::MIGRATION).map_err(|error| {
        let fix = if error.kind() == io::ErrorKind::FileTooLarge { "" } else { "; restore the file" };
        format!("cannot read `{}`: {error}{fix}", name.path)
    })?;
    let mut up = Section::parse(&name, &bytes)?;
    let settings =
        if name.has_own_folder() { real.with_file_name("metadata.toml") } else { real.with_extension("sql.conf") };
    for line in read_settings(&settings)?.unwrap_or_default().lines() {
        let setting = line.split('#').next().and_then(|setting| setting.split_once('='));
        match setting.map(|(key, value)| (key.trim(), value.trim())) {
            Some(("run_in_transaction" | "executeInTransaction", "false")) => up.allows_transaction = false,
            Some(("shouldExecute", condition)) if condition != "true" => {
                return Err(unsupported(&name.path, "has the condition `shouldExecute`"));
            }
            _ => {}
        }
    }
    let is_of_yoyo = !up.dependencies.is_empty() || real.with_extension("rollback.sql").is_file();
    up.sorting = up.sorting.or(is_of_yoyo.then_some(Sorting::Text));
    let is_of_tern =
        real.with_file_name("tern.conf").is_file() || String::from_utf8_lossy(&bytes).contains(TERN_DIVIDER);
    Ok(File { has_own_search_path: name.flyway.is_some() || is_of_yoyo, is_of_tern, name, up })
}
