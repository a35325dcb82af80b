//! Renders findings as one HTML page, which needs no script and no other file.

use std::fmt::{self, Write as _};

use super::diagram::write_diagram;
use super::{Coverage, Finding, Findings, Part, Standing};
use crate::text::visible;
use tumult_base::{VecMap, VecSet, counted};

const STYLE: &str = include_str!("page.css");
/// A page with more findings begins with their list.
const UNLISTED_MAX: usize = 2;

impl Findings {
    /// Returns the page of a `test`. Its links assume that it is stored as [`PAGE`](Self::PAGE).
    pub fn page(&self, test: &str) -> String {
        let mut out = String::new();
        self.write_page(&mut out, &html(test)).expect("a string accepts all text");
        out
    }

    fn write_page(&self, out: &mut String, test: &str) -> fmt::Result {
        let (headline, class) = (self.headline(), if self.has_new() { "new" } else { "passed" });
        writeln!(
            out,
            "<!doctype html>\n<html lang='en'><head><meta charset='utf-8'>\
             <meta name='viewport' content='width=device-width, initial-scale=1'>\
             <title>{test}: {headline}</title><style>{STYLE}</style></head>\n\
             <body><header><h1>{test}</h1><b class='{class}'>{headline}</b></header><main>"
        )?;
        if self.list.len() > UNLISTED_MAX {
            out.push_str("<nav><ol>");
            for finding @ Finding { id, sentence, .. } in &self.list {
                let [id, sentence] = [id, sentence].map(|text| html(text));
                write!(out, "<li class='{}'><a href='#{id}'><code>{id}</code></a> {sentence}</li>", class_of(finding))?;
            }
            out.push_str("</ol></nav>\n");
        }
        self.list.iter().try_for_each(|finding| write_finding(out, finding))?;
        if !self.next_steps.is_empty() {
            out.push_str("<section><h2>Next steps</h2><dl>");
            for (label, command) in &self.next_steps {
                write_row(out, &label.to_lowercase(), "command", command)?;
            }
            out.push_str("</dl></section>\n");
        }
        write_matrix(out, &self.coverage)?;
        let rest = match self.remaining() {
            0 => "Every directed case has run.".to_owned(),
            count => format!("The search ended before {}.", counted(count, "directed case")),
        };
        let extent = html(&self.extent());
        writeln!(
            out,
            "<section><h2>What remains</h2><p>{rest}</p><p>The search {extent}.</p></section></main></body></html>"
        )
    }
}

const fn class_of(finding: &Finding) -> &'static str {
    match finding.standing {
        Standing::New => "new",
        Standing::Review => "review",
        Standing::Open(_) | Standing::Accepted(_) => "known",
    }
}

fn write_finding(out: &mut String, finding: &Finding) -> fmt::Result {
    let [id, standing, sentence] = [&finding.id, &finding.standing.to_string(), &finding.sentence].map(|it| html(it));
    let class = class_of(finding);
    let (runs, part) = (counted(finding.runs, "run"), finding.part.name());
    write!(
        out,
        "<article id='{id}' class='{class}'><p><b>{standing}</b> · <code>{id}</code> · in {runs} · found by {part}"
    )?;
    if let Some(page) = &finding.page {
        write!(out, " · <a href='../{}'>detailed report</a>", html(page))?;
    }
    write!(out, "</p><h2>{sentence}</h2><dl>")?;
    write_row(out, "if", "words", &finding.condition)?;
    write_row(out, "trigger", "lines", &finding.trigger.join("\n"))?;
    let mut others = finding.story.clone();
    if let Some(story) = &finding.comparison {
        out.push_str("<dt>story</dt><dd>");
        write_diagram(out, story)?;
        out.push_str("</dd>");
        let steps = story.lines();
        others.retain(|line| !steps.contains(line));
    }
    write_row(out, if finding.comparison.is_some() { "details" } else { "story" }, "lines", &others.join("\n"))?;
    write_row(out, "guard", "words", &finding.guard().unwrap_or_default())?;
    write_row(out, "replay", "command", &finding.replay)?;
    writeln!(out, "</dl></article>")
}

fn write_row(out: &mut String, label: &str, class: &str, text: &str) -> fmt::Result {
    if text.is_empty() {
        Ok(())
    } else {
        writeln!(out, "<dt>{}</dt><dd class='{class}'>{}</dd>", html(label), html(text))
    }
}

/// Writes a table with a row for each piece of work, and a column for each fault of each part.
fn write_matrix(out: &mut String, coverage: &[Coverage]) -> fmt::Result {
    let mut rows = VecMap::<&str, VecMap<(Part, &str), &Coverage>>::new();
    for it in coverage {
        rows.get_or_default(&it.work).insert((it.part, &it.fault), it);
    }
    let columns: VecSet<_> = rows.values().flat_map(VecMap::keys).collect();
    out.push_str(
        "<section><h2>Which requests met which faults</h2><p>Each cell has the tried and the planned cases. \
         A case has failed if it has any finding.</p><div class='scroll'><table><thead><tr><th rowspan='2'>work</th>",
    );
    for group in Vec::from_iter(&columns).chunk_by(|one, next| one.0 == next.0) {
        write!(out, "<th colspan='{}'>{}</th>", group.len(), group[0].0.name())?;
    }
    out.push_str("</tr><tr>");
    columns.iter().try_for_each(|(_, fault)| write!(out, "<th scope='col'>{}</th>", html(fault)))?;
    out.push_str("</tr></thead><tbody>\n");
    for (work, cells) in rows.iter() {
        write!(out, "<tr><th scope='row'>{}</th>", html(work))?;
        for column in &columns {
            match cells.get(column) {
                None => out.push_str("<td></td>"),
                Some(Coverage { planned, tried, failed: 0, .. }) => {
                    write!(
                        out,
                        "<td class='{}'>{tried}/{planned}</td>",
                        if tried < planned { "known" } else { "passed" }
                    )?;
                }
                Some(Coverage { planned, tried, failed, .. }) => {
                    write!(out, "<td class='new'>{tried}/{planned}<br><b>{failed} failed</b></td>")?;
                }
            }
        }
        out.push_str("</tr>\n");
    }
    writeln!(out, "</tbody></table></div></section>")
}

/// Escapes text for an element or an attribute. Secrets are masked first, because no mask would match them afterwards.
pub(super) fn html(text: &str) -> String {
    visible(text).replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('\'', "&#39;")
}
