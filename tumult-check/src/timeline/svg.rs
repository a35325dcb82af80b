//! Timelines for web pages.

use std::fmt::Write;

use super::{Bar, Role, Timeline};

/// Width of a character and of a step of the axis, in pixels.
const STEP: usize = 8;
/// Height of the row of a client, in pixels.
const ROW: usize = 34;
/// Height of a line of the legend, in pixels.
const LINE: usize = 18;
/// Space left of the texts, in pixels.
const LEFT: usize = 8;

impl Timeline {
    /// Returns the timeline as an SVG element that can be embedded in an HTML page.
    ///
    /// Its text inherits the colour of the surrounding page. The classes `operation`, `contradiction` and `source` can
    /// be styled.
    pub fn to_svg(&self) -> String {
        let label = |bar: &Bar| if bar.role == Role::Last { format!("{} ✗", bar.label) } else { bar.label.clone() };
        let places = self.layout(|bar| label(bar).chars().count() + 2);
        let mut legend = vec!["Time runs from left to right, not to scale".to_owned()];
        legend.extend(self.legend("A dotted operation"));
        let clients = self.clients();
        let margin =
            (clients.iter().map(|client| self.name(*client).chars().count()).max().unwrap_or(0) + 3) * STEP + LEFT;
        let width = margin + (places.iter().map(|place| place.1).max().unwrap_or(0) + 1) * STEP;
        let width = legend.iter().map(|line| line.chars().count() * STEP + LEFT).fold(width, usize::max);
        let height = clients.len() * ROW + legend.len() * LINE + 4;
        let mut svg = format!(
            "<svg xmlns=\"http://www.w3.org/2000/svg\" role=\"img\" aria-label=\"Operations of each client\" \
             width=\"{width}\" height=\"{height}\" viewBox=\"0 0 {width} {height}\" font-family=\"monospace\" \
             font-size=\"13\" fill=\"currentColor\">"
        );
        let mut push = |element: std::fmt::Arguments<'_>| svg.write_fmt(element).expect("writing to a string succeeds");
        for (row, client) in clients.iter().enumerate() {
            push(format_args!("<text x=\"{LEFT}\" y=\"{}\">{}</text>", row * ROW + 21, escape(&self.name(*client))));
        }
        for (bar, (start, end)) in self.operations.iter().zip(&places) {
            let row = clients.binary_search(&bar.client).unwrap_or_default() * ROW;
            let (class, colour, opacity) = match bar.role {
                Role::Last => ("operation contradiction", "#d33", "0.2"),
                Role::Part => ("operation", "#678", "0.2"),
                Role::Source => ("operation source", "#678", "0"),
            };
            let dashed = match bar.completed {
                _ if bar.role == Role::Source => " stroke-dasharray=\"2 3\"",
                None => " stroke-dasharray=\"8 4\"",
                Some(_) => "",
            };
            push(format_args!(
                "<g class=\"{class}\"><rect x=\"{}\" y=\"{}\" width=\"{}\" height=\"{}\" rx=\"4\" fill=\"{colour}\" \
                 fill-opacity=\"{opacity}\" stroke=\"{colour}\"{dashed}/><text x=\"{}\" y=\"{}\" \
                 text-anchor=\"middle\">{}</text></g>",
                margin + start * STEP,
                row + 4,
                (end - start) * STEP,
                ROW - 8,
                margin + (start + end) * STEP / 2,
                row + 21,
                escape(&label(bar)),
            ));
        }
        for (line, text) in legend.iter().enumerate() {
            let y = clients.len() * ROW + (line + 1) * LINE;
            push(format_args!("<text x=\"{LEFT}\" y=\"{y}\" font-size=\"12\" opacity=\"0.8\">{}</text>", escape(text)));
        }
        svg + "</svg>"
    }
}

/// Escapes text for XML. Control characters are not allowed in it.
fn escape(text: &str) -> String {
    let text: String = text.chars().map(|c| if c.is_control() { '\u{fffd}' } else { c }).collect();
    text.replace('&', "&amp;").replace('<', "&lt;").replace('>', "&gt;").replace('"', "&quot;")
}
