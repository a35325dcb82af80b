//! [`Name`]: the meaning of a path in a directory of migrations.

/// The extensions of migrations that need their own tool.
const CODE: [&str; 25] = [
    "cjs", "clj", "cs", "edn", "exs", "fizz", "go", "groovy", "gz", "java", "js", "kt", "mjs", "mts", "pgsql", "php",
    "psql", "py", "rb", "rs", "sh", "ts", "xml", "yaml", "yml",
];
/// The words in the names of the callbacks that a successful `flyway migrate` does not run.
const OTHER_EVENTS: [&str; 6] = ["Error", "Clean", "Undo", "Info", "Repair", "Baseline"];

#[derive(Clone, Debug)]
pub(super) struct Name {
    /// The path within the directory.
    pub(super) path: String,
    /// The name that has the version: that of the file without its extension, or that of the migration's directory.
    pub(super) stem: String,
    /// The numbers with which the stem begins, such as 1 and 10 of `V1.10__orders`.
    pub(super) version: Vec<u128>,
    pub(super) flyway: Option<Flyway>,
    extension: String,
}

/// The kinds of files of Flyway. refinery uses the first two prefixes too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Flyway {
    Versioned,
    Undo,
    Baseline,
    Repeatable,
    BeforeMigrate,
    AfterMigrate,
    /// Another callback of `flyway migrate`.
    Callback,
    /// A callback of an error or of another command.
    UnusedCallback,
}

impl Name {
    pub(super) fn new(path: &str) -> Self {
        let mut parts = path.rsplit('/');
        let file = parts.next().unwrap_or(path);
        let (stem, extension) = file.rsplit_once('.').unwrap_or((file, ""));
        let stem = parts.next().filter(|_| matches!(stem, "up" | "migration")).unwrap_or(stem);
        Self {
            path: path.into(),
            stem: stem.into(),
            version: version(stem),
            flyway: flyway(stem),
            extension: extension.to_ascii_lowercase(),
        }
    }

    pub(super) fn is_sql(&self) -> bool {
        self.extension == "sql"
    }

    pub(super) fn is_code(&self) -> bool {
        CODE.contains(&&*self.extension)
    }

    /// Returns whether the name follows the convention of a migration tool, unlike `schema.sql` and `sqlite3.go`.
    pub(super) fn is_of_tool(&self) -> bool {
        let unprefixed = self.path.rsplit('/').map(|part| part.trim_start_matches(['V', 'v', 'm']));
        self.flyway.is_some() || unprefixed.take(2).any(|part| part.starts_with(|c: char| c.is_ascii_digit()))
    }

    /// Returns whether the file is the `up.sql` or the `migration.sql` of a direct subdirectory.
    pub(super) fn has_own_folder(&self) -> bool {
        matches!(self.path.split_once('/'), Some((_, "up.sql" | "migration.sql")))
    }

    /// Returns whether the file's tool keeps the reverse migration in another file.
    pub(super) fn is_only_up(&self) -> bool {
        self.has_own_folder() || self.flyway.is_some() || self.stem.rsplit('.').next() == Some("up")
    }

    /// Returns whether the file reverts a migration. For an ambiguous name, that migration must be among `all`.
    pub(super) fn is_down(&self, all: &[Self]) -> bool {
        let stem = self.stem.to_ascii_lowercase();
        let has_up = |start: &str| {
            let stems = [&format!("{start}up"), start.trim_end_matches(['_', '-', '.'])];
            all.iter().any(|other| stems.iter().any(|up| other.stem.eq_ignore_ascii_case(up)))
        };
        // For refinery, `U` marks a migration that may be applied out of order.
        let is_undone = |other: &Self| other.flyway == Some(Flyway::Versioned) && other.version == self.version;
        matches!(stem.rsplit('.').next(), Some("down" | "rollback"))
            || stem.split('.').nth(1) == Some("undo")
            || ["down", "rollback", "revert", "undo"].iter().filter_map(|word| stem.strip_suffix(word)).any(has_up)
            || self.flyway == Some(Flyway::Undo) && all.iter().any(is_undone)
    }
}

fn version(stem: &str) -> Vec<u128> {
    let is_letter = |c: char| c.is_ascii_alphabetic();
    let mut parts = stem.trim_start_matches(is_letter).split(['.', '_', '-', ' ']);
    let first = parts.next().map(|part| part.trim_end_matches(is_letter));
    first.into_iter().chain(parts).map_while(|part| part.parse().ok()).collect()
}

fn flyway(stem: &str) -> Option<Flyway> {
    let prefix = stem.split("__").next()?;
    let event = prefix.strip_prefix("before").or_else(|| prefix.strip_prefix("after"));
    if let Some(event) = event.filter(|event| event.starts_with(char::is_uppercase)) {
        return Some(match prefix {
            "beforeMigrate" => Flyway::BeforeMigrate,
            "afterMigrate" => Flyway::AfterMigrate,
            _ if OTHER_EVENTS.iter().any(|word| event.contains(word)) => Flyway::UnusedCallback,
            _ => Flyway::Callback,
        });
    }
    let (letter, version) = prefix.split_at_checked(1).filter(|_| prefix != stem)?;
    match (letter, version.starts_with(|c: char| c.is_ascii_digit())) {
        ("V", true) => Some(Flyway::Versioned),
        ("U", true) => Some(Flyway::Undo),
        ("B", true) => Some(Flyway::Baseline),
        ("R", _) if version.is_empty() => Some(Flyway::Repeatable),
        _ => None,
    }
}
