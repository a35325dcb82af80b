//! The lines that distinguish a failing run from passing ones, for the text and for the page.

use serde::Serialize;

use tumult_runtime::runtime::CodeLine;

/// Number of lines that the page shows before and after a suspect one.
const CONTEXT: u32 = 4;

/// The result of the comparison of runs.
#[derive(Clone, Debug, Default)]
pub(crate) struct Suspects {
    /// The most suspect line comes first.
    pub(crate) ranked: Vec<Suspect>,
    /// The reason why there are none. Empty if no runs were compared.
    pub(crate) reason: String,
}

/// A suspect line.
#[derive(Clone, Debug)]
pub(crate) struct Suspect {
    pub(crate) code: CodeLine,
    /// The numbers of runs that execute it, in words.
    pub(crate) evidence: String,
    /// Its nearest callers in other files, at its first execution.
    pub(crate) callers: Vec<CodeLine>,
}

/// A suspect line with the code around it.
#[derive(Clone, Debug, Serialize)]
pub(crate) struct Excerpt {
    function: String,
    location: String,
    evidence: String,
    callers: String,
    line: u32,
    /// The lines with their numbers. Empty if the file cannot be read.
    source: Vec<(u32, String)>,
}

impl Suspect {
    /// Names the callers without their modules. Empty if there are none.
    fn callers_text(&self) -> String {
        let describe = |CodeLine { function, location, .. }: &CodeLine| {
            let (name, file) = (function.rsplit("::").next(), location.rsplit('/').next());
            format!("`{}` ({})", name.unwrap_or(function), file.unwrap_or(location))
        };
        let callers: Vec<String> = self.callers.iter().map(describe).collect();
        if callers.is_empty() { String::new() } else { format!("called by {}", callers.join(" in ")) }
    }
}

impl Suspects {
    pub(crate) const fn none(reason: String) -> Self {
        Self { ranked: vec![], reason }
    }

    /// Returns the lines of SUSPECT.
    pub(crate) fn text(&self) -> String {
        let describe = |it: &Suspect| {
            let details = [it.evidence.clone(), it.callers_text()].into_iter().filter(|line| !line.is_empty());
            details
                .fold(format!("{}   {}\n", it.code.function, it.code.location), |text, line| text + "  " + &line + "\n")
        };
        self.ranked.iter().map(describe).chain([self.reason.clone()]).collect()
    }

    /// Returns the suspects with their code. `read` returns the text of a source file.
    pub(crate) fn excerpts(&self, read: impl Fn(&str) -> Option<String>) -> Vec<Excerpt> {
        let excerpt = |suspect: &Suspect| {
            let CodeLine { function, location, file, line } = suspect.code.clone();
            let text = read(&file).unwrap_or_default();
            let near = (1_u32..).zip(text.lines()).filter(|(number, _)| number.abs_diff(line) <= CONTEXT);
            let source = near.map(|(number, text)| (number, text.to_owned())).collect();
            Excerpt {
                function,
                location,
                evidence: suspect.evidence.clone(),
                callers: suspect.callers_text(),
                line,
                source,
            }
        };
        self.ranked.iter().map(excerpt).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn excerpt_has_the_lines_around_a_suspect_if_its_file_exists() {
        let suspect = |file: &str| {
            let code = CodeLine { function: "f".into(), location: "a.rs:2".into(), file: file.into(), line: 2 };
            let caller =
                CodeLine { function: "kv::Store<K>::get".into(), location: "src/b.rs:7".into(), ..code.clone() };
            Suspect { code, evidence: "often".into(), callers: vec![caller; usize::from(file == "a.rs")] }
        };
        let suspects = Suspects { ranked: vec![suspect("a.rs"), suspect("gone.rs")], reason: String::new() };
        let excerpts = suspects.excerpts(|file| (file == "a.rs").then(|| "a\nb\nc\nd\ne\nf\ng\n".to_owned()));
        let expected: Vec<(u32, String)> = (1..).zip(["a", "b", "c", "d", "e", "f"].map(String::from)).collect();
        assert_eq!((&excerpts[0].source, excerpts[1].source.len()), (&expected, 0));
        assert_eq!(suspects.text(), "f   a.rs:2\n  often\n  called by `get` (b.rs:7)\nf   a.rs:2\n  often\n");
    }
}
