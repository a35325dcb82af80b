//! Paths on a simulated disk. `/` is the root of the process's own disk, and relative paths start there.

use super::error::Cause;

/// Returns the components of a path from the root. `.`, `//` and `..` are resolved textually. That is correct because
/// symbolic links are resolved before, and because [`skipped_directories`] returns the directories that must exist.
pub(super) fn names(path: &str) -> Result<Vec<&str>, Cause> {
    if path.is_empty() {
        return Err(Cause::NotFound);
    }
    if path.contains('\0') {
        return Err(Cause::Invalid);
    }
    let mut names = Vec::new();
    for name in path.split('/') {
        match name {
            "" | "." => {}
            ".." => drop(names.pop()),
            name => names.push(name),
        }
    }
    Ok(names)
}

/// Returns the directories before `.` and `..` components, which [`names`] omits. They must exist for the path to be
/// valid.
pub(super) fn skipped_directories(path: &str) -> Vec<Vec<&str>> {
    let mut passed = vec![];
    if path.contains("/.") {
        for (at, _) in path.match_indices("/.") {
            let rest = &path[at + 1..];
            let step = rest.split('/').next().unwrap_or_default();
            if matches!(step, "." | "..") {
                passed.extend(names(&path[..at]));
            }
        }
    }
    passed
}

/// Returns whether the path must name a directory, because it ends with a slash or a dot.
pub(super) fn is_of_directory(path: &str) -> bool {
    path.ends_with('/') || path.ends_with("/.")
}

/// Returns whether the last component is `.` or `..`, which is no entry that could be moved or replaced.
pub(super) fn ends_with_dots(path: &str) -> bool {
    matches!(path.trim_end_matches('/').rsplit('/').next(), Some("." | ".."))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dot_components_require_existing_directories() {
        assert_eq!(skipped_directories("/a/b/../c"), [["a", "b"]]);
        assert_eq!(skipped_directories("/a/./b/.c/..d"), [["a"]]);
        assert!(skipped_directories("/a/b/c").is_empty());
        assert!(is_of_directory("/a/") && is_of_directory("/a/.") && !is_of_directory("/a/b"));
    }

    #[test]
    fn paths_are_normalised() {
        for (path, expected) in [
            ("/", vec![]),
            ("a", vec!["a"]),
            ("/a//b/./c/", vec!["a", "b", "c"]),
            ("/a/../../b", vec!["b"]),
            ("..", vec![]),
        ] {
            assert_eq!(names(path).unwrap(), expected, "{path}");
        }
        assert_eq!(names(""), Err(Cause::NotFound));
        assert_eq!(names("a\0b"), Err(Cause::Invalid));
    }
}
