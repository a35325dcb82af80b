//! The comments with which migration tools divide and configure a file.

use super::name::Name;
use super::order::Sorting;
use super::unsupported;

/// The attributes with which Liquibase can skip a changeset.
const CONDITIONS: [&str; 5] = ["dbms", "context", "contextfilter", "labels", "ignore"];

/// The part of a file that migrates upwards.
#[derive(Debug)]
pub(super) struct Section {
    /// The file, with empty lines in the place of its other parts. It can set its own encoding.
    pub(super) sql: Vec<u8>,
    /// Whether a comment marks the start of the section.
    pub(super) is_annotated: bool,
    pub(super) allows_transaction: bool,
    /// The stems of the files that must run earlier.
    pub(super) dependencies: Vec<String>,
    /// The order of the tool that its comments belong to, unless that tool sorts by versions.
    pub(super) sorting: Option<Sorting>,
}

#[derive(Debug, PartialEq)]
enum Annotation {
    Up {
        allows_transaction: bool,
    },
    Down,
    /// This and the next can also be ordinary comments, so they count only as a pair.
    UpInProse,
    DownInProse,
    /// The end of a statement, which then needs no semicolon.
    StatementEnd,
    NoTransaction,
    Depends(Vec<String>),
    Unsupported,
}

impl Section {
    pub(super) fn parse(name: &Name, bytes: &[u8]) -> Result<Self, String> {
        if bytes.contains(&0) {
            return Err(format!("`{}` is binary or UTF-16; save it as SQL in UTF-8", name.path));
        }
        if name.flyway.is_some() && String::from_utf8_lossy(bytes).contains("${flyway:") {
            return Err(unsupported(&name.path, "has a Flyway placeholder"));
        }
        let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
        let is_line_end = |byte: &u8| b"\r\n".contains(byte);
        let lines: Vec<_> = bytes.split_inclusive(is_line_end).map(|line| (line, annotation(line))).collect();
        let has = |wanted: &Annotation| lines.iter().any(|(_, found)| found.as_ref() == Some(wanted));
        let has_prose = !name.is_only_up() && has(&Annotation::UpInProse) && has(&Annotation::DownInProse);

        let sorting = lines.iter().find_map(|(line, _)| sorting(line));
        let mut section =
            Self { sql: vec![], is_annotated: false, allows_transaction: true, dependencies: vec![], sorting };
        let mut is_up = true;
        for (line, annotation) in lines {
            let mut is_boundary = false;
            match annotation {
                Some(Annotation::Up { allows_transaction }) => {
                    section.allows_transaction &= allows_transaction;
                    section.is_annotated = true;
                    (is_up, is_boundary) = (true, true);
                }
                Some(Annotation::Down) => is_up = false,
                Some(prose @ (Annotation::UpInProse | Annotation::DownInProse)) if has_prose => {
                    is_up = prose == Annotation::UpInProse;
                }
                Some(Annotation::StatementEnd) => is_boundary = is_up,
                Some(Annotation::NoTransaction) => section.allows_transaction = false,
                Some(Annotation::Depends(stems)) => section.dependencies.extend(stems),
                Some(Annotation::Unsupported) if is_up => {
                    let reason = format!("has the unsupported annotation `{}`", String::from_utf8_lossy(line).trim());
                    return Err(unsupported(&name.path, &reason));
                }
                _ => {}
            }
            if is_up && !is_boundary {
                section.sql.extend_from_slice(line);
            } else {
                section.sql.extend(is_boundary.then_some(b';'));
                section.sql.extend(line.last().copied().filter(is_line_end));
            }
        }
        Ok(section)
    }
}

/// Returns the text of a line that is a comment.
fn comment(line: &[u8]) -> Option<String> {
    let line = line.trim_ascii();
    let comment = String::from_utf8_lossy(line.strip_prefix(b"--").or_else(|| line.strip_prefix(b"# --"))?);
    Some(comment.trim_matches(|c: char| c == '-' || c.is_whitespace()).to_owned())
}

fn sorting(line: &[u8]) -> Option<Sorting> {
    match comment(line)?.to_lowercase().split_whitespace().collect::<Vec<_>>()[..] {
        // dbmate, yoyo and Liquibase.
        ["migrate:up" | "depends:", ..] | ["liquibase", "formatted", "sql", ..] => Some(Sorting::Text),
        ["+migrate", "up", ..] => Some(Sorting::SqlMigrate),
        ["up", "migration"] => Some(Sorting::NodePgMigrate),
        _ => None,
    }
}

fn annotation(line: &[u8]) -> Option<Annotation> {
    let comment = comment(line)?;
    if let Some(stems) = comment.strip_prefix("depends:") {
        return Some(Annotation::Depends(stems.split_whitespace().map(String::from).collect()));
    }
    let comment = comment.to_lowercase();
    let words: Vec<&str> = comment.split([' ', '\t', ':']).filter(|word| !word.is_empty()).collect();
    let is_dbmate = comment.starts_with("migrate:");
    Some(match &words[..] {
        ["migrate", ..] if !is_dbmate => return None,
        // goose, sql-migrate and dbmate; Play.
        ["+goose" | "+migrate" | "migrate", "up", options @ ..] | ["!ups", options @ ..] => {
            Annotation::Up { allows_transaction: !matches!(options, ["notransaction"] | ["transaction", "false"]) }
        }
        // The same; Play and MyBatis; tern.
        ["+goose" | "+migrate" | "migrate", "down", ..]
        | ["!downs" | "//@undo"]
        | ["//", "@undo"]
        | ["create", "above", "/", "drop", "below"] => Annotation::Down,
        // node-pg-migrate, and handwritten runners.
        ["up"] | ["up", "migration", ..] => Annotation::UpInProse,
        ["down"] | ["down", "migration", ..] => Annotation::DownInProse,
        ["+goose" | "+migrate", "statementend"] | [">", "statement-breakpoint"] => Annotation::StatementEnd,
        // sqlx, Graphile Migrate, goose, yoyo, tern and Atlas.
        ["no-transaction"]
        | ["!", "no-transaction"]
        | ["+goose", "no", "transaction"]
        | ["transactional", "false"]
        | ["tern", "disable-tx"]
        | ["atlas", "txmode", "none"] => Annotation::NoTransaction,
        // Liquibase runs such changes only under conditions.
        ["changeset", _author, _id, attributes @ ..] if attributes.iter().any(|word| CONDITIONS.contains(word)) => {
            Annotation::Unsupported
        }
        ["+goose", "envsub", "on"]
        | ["preconditions", "onfail" | "onerror", ..]
        | ["atlas", "txtar" | "checkpoint", ..]
        | ["!include", ..]
        | ["!", "include", ..] => Annotation::Unsupported,
        _ => return None,
    })
}
