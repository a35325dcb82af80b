//! Draws a story as two sequence diagrams side by side: the failing run and the good one.

use std::fmt::{self, Write as _};

use super::page::html;
use crate::story::{Mark, Occurrence, Step, Story};
use tumult_base::OrderBy;

pub(super) fn write_diagram(out: &mut String, story: &Story) -> fmt::Result {
    let mut machines: Vec<&str> = vec![];
    for machine in story.steps.iter().flat_map(|step| [Some(&step.from), step.to.as_ref()]).flatten() {
        machines.extend((!machine.is_empty() && !machines.contains(&&**machine)).then_some(&**machine));
    }
    // The good run has its own order, which is what matters in a race.
    let mut good: Vec<&Step> = story.steps.iter().filter(|step| step.good.is_some()).collect();
    good.order_by(|step| step.good.as_ref().map(|occurrence| occurrence.at_ms));
    let (mut good, runs) = (good.into_iter(), 1 + usize::from(story.reference.is_some()));
    story.heading.iter().try_for_each(|heading| write!(out, "<p>{}</p>", html(heading)))?;
    write!(out, "<div class='runs' style='--runs:{runs};--lanes:{}'>", machines.len().max(1))?;
    for title in [Some("the failing run"), story.reference.as_deref()].into_iter().flatten() {
        write!(out, "<div class='head'><h3>{}</h3>", html(title))?;
        machines.iter().try_for_each(|machine| write!(out, "<span>{}</span>", html(machine)))?;
        out.push_str("</div>");
    }
    for step in &story.steps {
        let other = step.good.as_ref().and_then(|_| good.next());
        let cells =
            [step.failing.as_ref().map(|own| (step, own)), other.and_then(|other| Some((other, other.good.as_ref()?)))];
        for cell in &cells[..runs] {
            match cell {
                Some((step, occurrence)) => write_step(out, &machines, step, occurrence)?,
                None => out.push_str("<div class='step'></div>"),
            }
        }
    }
    writeln!(out, "</div>")
}

fn write_step(out: &mut String, machines: &[&str], step: &Step, occurrence: &Occurrence) -> fmt::Result {
    let class = match step.mark {
        Mark::Same => "same",
        Mark::Changed | Mark::Extra => "differs",
        Mark::Missing => "missing",
        Mark::Fault => "fault",
    };
    write!(out, "<div class='step {class}'><time>{}</time><div>", occurrence.time())?;
    let lane = |machine: &String| machines.iter().position(|other| other == machine);
    if let Some(from) = lane(&step.from) {
        let to = step.to.as_ref().and_then(lane).unwrap_or(from);
        let shape = ["left", "dot", "right"][(to.cmp(&from) as isize + 1) as usize];
        write!(out, "<i class='{shape}' style='--from:{};--span:{}'></i>", from.min(to), from.abs_diff(to))?;
    }
    write!(out, "<b>{}</b> {}", html(&step.label), html(&step.text))?;
    if !occurrence.result.is_empty() {
        write!(out, " <span>⇒ {}</span>", html(&occurrence.result))?;
    }
    occurrence.notes.iter().try_for_each(|note| write!(out, " <em>{}</em>", html(note)))?;
    step.places.iter().try_for_each(|place| write!(out, " <small>{}</small>", html(place)))?;
    write!(out, "</div></div>")
}
