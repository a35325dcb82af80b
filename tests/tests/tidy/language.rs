//! Keeps names, comments and documents in plain technical English: the words that the field uses, and sentences that
//! begin with a named subject.

use std::cmp::Ordering;

use super::source::words;
use super::source::{Tree, block_end, code, comments, line};

/// Question words that no function name begins with. A name states the subject, the condition and the result.
const QUESTIONS: &[&str] = &["what_", "who_", "whoever_", "how_"];

/// Words and phrases that public documentation does not use, with their replacements. Inline code is not checked.
const WORDS: &[(&str, &str)] = &[
    ("floor", "layer"),
    ("floors", "layers"),
    ("native face", "native API"),
    ("hosted face", "hosted API"),
    ("faces", "APIs"),
    ("native body", "model process"),
    ("native bodies", "model processes"),
    ("hosted body", "unmodified program"),
    ("hosted bodies", "unmodified programs"),
    ("process body", "process function"),
    ("body of a process", "process function"),
    ("bodies of processes", "process functions"),
    ("hosted one", "unmodified program"),
    ("hosted ones", "unmodified programs"),
    ("guest", "simulated process, unmodified program"),
    ("guests", "simulated processes, unmodified programs"),
    ("life", "incarnation"),
    ("lives of", "incarnations of"),
    ("the acting process", "the current process"),
    ("was met", "took effect"),
    ("were met", "took effect"),
    ("taken back", "lifted, healed, ended"),
    ("told", "reported, notified, returned an error"),
    ("make small", "shrink"),
    ("made small", "shrunk"),
    ("whoever", "the caller, the user, the process"),
    ("somebody", "the caller, the user, the process"),
    ("nobody", "no process, no user"),
    ("so many", "the name of the number, such as `count`"),
    ("so much", "the name of the amount, such as `limit`"),
    ("so often", "the name of the interval, such as `interval`"),
    ("anew", "again"),
];

/// Beginnings of sentences that have a clause as their subject, where a noun would name it.
const OPENINGS: &[&str] = &["What", "Who", "Whoever", "How", "Which", "So many"];

/// Number of sentences that still begin so. It may only fall: lower it when you rewrite one.
pub(crate) const OPENINGS_LEFT: usize = 0;

/// Returns the functions whose names begin with a question word.
pub(crate) fn question_names(tree: &Tree) -> Vec<String> {
    let mut found = vec![];
    for (path, text) in tree.rust() {
        let code = code(text);
        let all: Vec<(usize, &str)> = words(&code).collect();
        for pair in all.windows(2).filter(|pair| pair[0].1 == "fn") {
            let (at, name) = pair[1];
            if let Some(question) = QUESTIONS.iter().find(|question| name.starts_with(**question)) {
                let place = format!("{path}:{}", line(text, at));
                found.push(format!("{place}: `{name}` begins with `{question}`: state subject, condition and result"));
            }
        }
    }
    found
}

/// Returns the words of `WORDS` in the documentation of public items, at the start of files and in documents.
pub(crate) fn private_words(tree: &Tree) -> Vec<String> {
    let mut found = vec![];
    for (path, block) in blocks(tree).into_iter().filter(|(_, block)| block.public) {
        let tokens = tokens(&block);
        for (n, token) in tokens.iter().enumerate() {
            let same = |a: &str, b: &str| a.strip_suffix("'s").unwrap_or(a).eq_ignore_ascii_case(b);
            for (word, replacement) in WORDS.iter().filter(|(word, _)| begins(&tokens[n..], word, same)) {
                found.push(format!("{path}:{}: write \"{replacement}\" instead of \"{word}\"", token.line));
            }
        }
    }
    found
}

/// Returns the sentences in comments and documents that begin with one of `OPENINGS`. Questions are allowed. At the
/// start of a comment or paragraph, lower case counts too.
pub(crate) fn unclear_openings(tree: &Tree) -> Vec<String> {
    const ENDS: &[&str] = &[".", "!", "?", "|", "#", "*", "-", PARAGRAPH];
    let mut found = vec![];
    for (path, block) in blocks(tree) {
        let tokens = tokens(&block);
        for n in (0..tokens.len()).filter(|n| *n == 0 || ENDS.contains(&tokens[n - 1].text)) {
            let rest = &tokens[n..];
            let end = rest.iter().find(|token| [".", "!", "?", "|", PARAGRAPH].contains(&token.text));
            let first = n == 0 || tokens[n - 1].text == PARAGRAPH;
            let same = |a: &str, b: &str| a == b || (first && a == b.to_lowercase());
            let opening = OPENINGS.iter().find(|opening| begins(rest, opening, same));
            if let Some(opening) = opening.filter(|_| end.is_none_or(|end| end.text != "?")) {
                found.push(format!("{path}:{}: a sentence begins with \"{opening}\"", rest[0].line));
            }
        }
    }
    found
}

/// Compares the number of findings with the number that is `left`, which may only fall.
pub(crate) fn ratchet(mut found: Vec<String>, left: usize) -> Vec<String> {
    let count = found.len();
    match count.cmp(&left) {
        Ordering::Greater => {
            found.push(format!("{count} sentences begin with a clause, at most {left} are allowed: name the subject"));
            found
        }
        Ordering::Less => {
            vec![format!("only {count} such sentences remain: set `OPENINGS_LEFT` to {count} in tidy/language.rs")]
        }
        Ordering::Equal => vec![],
    }
}

/// Consecutive lines of text: a comment or a whole document.
struct Block<'a> {
    /// The text of each line without its comment marker, and the line number.
    lines: Vec<(usize, &'a str)>,
    /// Whether users read it: a document, the summary of a file, or the documentation of a public item.
    public: bool,
}

/// Returns all documents, the descriptions in JSON schemas, and the comments of Rust files, manifests and scripts, with
/// their paths.
fn blocks(tree: &Tree) -> Vec<(&str, Block<'_>)> {
    let documents = tree.ending(&[".md"]).map(|(path, text)| {
        let public = path.starts_with("docs/") || path == "README.md";
        (path, whole(text, public, |line| line))
    });
    let schemas = tree.ending(&[".json"]).filter(|(path, _)| path.starts_with("docs/schema/"));
    let schemas = schemas.map(|(path, text)| (path, whole(text, true, description)));
    let scripts = tree.ending(&[".toml", ".ci/run"]).map(|(path, text)| (path, whole(text, false, after_hash)));
    let files = tree.rust().flat_map(|(path, text)| comment_blocks(text).into_iter().map(move |block| (path, block)));
    documents.chain(schemas).chain(scripts).chain(files).collect()
}

/// Returns the comment of a line in a manifest or script.
fn after_hash(line: &str) -> &str {
    line.trim_start().strip_prefix('#').unwrap_or_default()
}

/// Returns the description in a line of a JSON schema.
fn description(line: &str) -> &str {
    line.trim_start().strip_prefix("\"description\": \"").unwrap_or_default()
}

/// Returns the prose of each line of a file as one block.
fn whole(text: &str, public: bool, prose: impl Fn(&str) -> &str) -> Block<'_> {
    Block { lines: text.lines().enumerate().map(|(n, line)| (n + 1, prose(line))).collect(), public }
}

/// Joins the comments on consecutive lines that have the same marker.
fn comment_blocks(text: &str) -> Vec<Block<'_>> {
    let code = code(text);
    let mut blocks: Vec<Block<'_>> = vec![];
    let (mut marker_before, mut number, mut counted) = ("", 1, 0);
    for (at, comment) in comments(text) {
        number += text[counted..at].matches('\n').count();
        counted = at;
        let marker = ["//!", "///"].into_iter().find(|marker| comment.starts_with(marker)).unwrap_or("//");
        let public = marker == "//!" || (marker == "///" && is_public(&code[at..]));
        let content = &comment[marker.len()..];
        match blocks.last_mut() {
            Some(block) if marker == marker_before && block.lines.last().is_some_and(|last| last.0 + 1 == number) => {
                block.lines.push((number, content));
            }
            _ => blocks.push(Block { lines: vec![(number, content)], public }),
        }
        marker_before = marker;
    }
    blocks
}

/// Returns whether blanked code begins with a public item, after its attributes.
fn is_public(code: &str) -> bool {
    let mut rest = code.trim_start();
    while rest.starts_with("#[") {
        let end = block_end(rest, 1);
        if rest[..end].contains("macro_export") {
            return true;
        }
        rest = rest[end..].trim_start();
    }
    rest.starts_with("pub ")
}

/// A word or a punctuation mark.
struct Token<'a> {
    line: usize,
    text: &'a str,
}

/// The token at the end of a paragraph.
const PARAGRAPH: &str = "\n";

/// Splits the prose of a block into words and punctuation marks. Inline code becomes one mark, code blocks are skipped.
fn tokens<'a>(block: &Block<'a>) -> Vec<Token<'a>> {
    let mut found = vec![];
    let (mut in_block, mut in_code) = (false, false);
    for (line, text) in &block.lines {
        let fence = text.trim_start().starts_with("```");
        in_block ^= fence;
        if fence || in_block {
            continue;
        }
        let mut push = |text| found.push(Token { line: *line, text });
        if text.trim().is_empty() {
            in_code = false;
            push(PARAGRAPH);
        }
        for (n, piece) in text.split('`').enumerate() {
            if n > 0 {
                in_code = !in_code;
                push("`");
            }
            if !in_code {
                prose(piece).for_each(&mut push);
            }
        }
    }
    found
}

/// Splits text without code into words and punctuation marks.
fn prose(text: &str) -> impl Iterator<Item = &str> {
    let in_word = |c: char| c.is_alphanumeric() || c == '\'' || c == '-';
    let mut rest = text;
    std::iter::from_fn(move || {
        rest = rest.trim_start();
        let first = rest.chars().next()?;
        let length = if in_word(first) { rest.find(|c| !in_word(c)).unwrap_or(rest.len()) } else { first.len_utf8() };
        let (token, after) = rest.split_at(length);
        rest = after;
        Some(token)
    })
}

/// Returns whether `tokens` begin with the words of `phrase`.
fn begins(tokens: &[Token<'_>], phrase: &str, same: impl Fn(&str, &str) -> bool) -> bool {
    phrase.split(' ').enumerate().all(|(n, word)| tokens.get(n).is_some_and(|token| same(token.text, word)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn function_names_with_a_question_word_are_reported() {
        for name in ["what_is_late", "who_waits", "whoever_asks", "how_it_ends"] {
            let found = question_names(&Tree::of(&[("a.rs", &format!("//! A.\nfn {name}() {{}}\n"))]));
            assert_eq!(found.len(), 1, "{name}");
            assert!(found[0].starts_with(&format!("a.rs:2: `{name}` ")), "{found:?}");
        }
        let clear = "fn expired_lease_is_reassigned() { let what_else = how_many(); } // fn what_a_comment";
        assert!(question_names(&Tree::of(&[("a.rs", clear)])).is_empty());
    }

    #[test]
    fn every_private_word_is_reported_with_its_replacement() {
        for (word, replacement) in WORDS {
            let found = private_words(&Tree::of(&[("docs/A.md", &format!("# A\n\nIt has {word} here.\n"))]));
            let expected = format!("docs/A.md:3: write \"{replacement}\" instead of \"{word}\"");
            assert!(found.contains(&expected), "{found:?}");
        }
    }

    #[test]
    fn private_words_are_reported_only_in_public_documentation() {
        let count = |text: &str| private_words(&Tree::of(&[("a.rs", text)])).len();
        assert_eq!(count("//! The guest.\n"), 1);
        assert_eq!(count("/// Starts the\n/// hosted\n/// one.\n#[must_use = \"x\"]\npub fn f() {}\n"), 1);
        assert_eq!(count("/// Whoever's.\n#[macro_export]\nmacro_rules! m { () => {} }\n"), 1);
        assert_eq!(count("/// The guest.\npub(crate) fn f() {}\n// The guest.\nconst A: &str = \"//! guest\";\n"), 0);
    }

    #[test]
    fn plain_words_and_code_pass() {
        let text = "The response body has a lifetime.\n\n```\nso many guests\n```\n\nCalls `f64::floor` or `nobody`.\n";
        assert_eq!(private_words(&Tree::of(&[("README.md", text)])), Vec::<String>::new());
    }

    #[test]
    fn sentences_that_begin_with_a_clause_are_reported() {
        for opening in OPENINGS {
            let text = format!(
                "fn f() {{\n    g(); // Runs. {opening} late is lost.\n}}\n\n/// {opening} long it runs.\nfn g() {{}}\n"
            );
            let found = unclear_openings(&Tree::of(&[("a.rs", &text)]));
            assert_eq!(found, [2, 5].map(|line| format!("a.rs:{line}: a sentence begins with \"{opening}\"")));
        }
        let manifest = "[package]\n# who needs it\nname = \"a\"\n";
        assert_eq!(unclear_openings(&Tree::of(&[("Cargo.toml", manifest)])).len(), 1);
        let schema = "{\n  \"description\": \"What went on.\"\n}\n";
        assert_eq!(unclear_openings(&Tree::of(&[("docs/schema/a.json", schema)])).len(), 1);
        let plain = "# What is a seed?\n\nThe test says what is late. Whole runs fail, and\nWho is a name. How long does it run?\n";
        assert_eq!(unclear_openings(&Tree::of(&[("docs/A.md", plain)])), Vec::<String>::new());
    }

    #[test]
    fn ratchet_rejects_a_higher_and_a_lower_count() {
        let found = |count| vec![String::from("a"); count];
        assert!(ratchet(found(2), 2).is_empty());
        assert!(ratchet(found(3), 2)[3].contains("at most 2 are allowed"));
        assert!(ratchet(found(1), 2)[0].contains("set `OPENINGS_LEFT` to 1"));
    }
}
