//! Finds the files that run here, but which their own tool may skip or rewrite.

use super::{File, Migration, WAY_OUT, layout};

/// Describes such files of a source. The step that runs an unreadable source reports its error.
pub(in crate::postgres) fn doubts(migration: &Migration) -> Vec<String> {
    let Migration::Path(path) = migration else { return vec![] };
    of_files(&layout::files(path).unwrap_or_default())
}

/// Describes such `files`, which are in their order.
pub(super) fn of_files(files: &[File]) -> Vec<String> {
    let first = files.iter().position(|file| file.name.is_of_tool()).unwrap_or(0);
    let is_needed = |script: &File| files.iter().any(|file| file.up.dependencies.contains(&script.name.stem));
    let is_stray = |file: &&File| !file.name.is_only_up() && !file.up.is_annotated && !is_needed(file);
    let scripts = files[..first].iter().filter(is_stray).map(|script| {
        format!(
            "the script `{}` has run before the migration `{}`, although sqlx and similar tools skip it; move it away, or \
             give it a version",
            script.name.path, files[first].name.path
        )
    });
    let templates = files.iter().filter_map(|file| {
        Some(format!(
            "the migration `{}` has run with its placeholder `{}`; {WAY_OUT}",
            file.name.path,
            placeholder(file)?
        ))
    });
    scripts.chain(templates).collect()
}

/// Returns the first placeholder that the tool of a file would replace. For other tools, the same text is data.
fn placeholder(file: &File) -> Option<String> {
    let (open, close) = match (file.name.flyway, file.is_of_tern) {
        (Some(_), _) => ("${", "}"),
        (None, true) => ("{{", "}}"),
        (None, false) => return None,
    };
    let sql = String::from_utf8_lossy(&file.up.sql);
    let mut lines = sql.lines().filter(|line| !line.trim_start().starts_with("--"));
    lines.find_map(|line| Some(format!("{open}{}{close}", line.split_once(open)?.1.split_once(close)?.0)))
}
