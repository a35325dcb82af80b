//! [`Focus`]: the machines and the requests to which the user restricts a search.

use crate::search::builder::Search;
use tumult_base::Time;
use tumult_base::judge::Obligation;
use tumult_runtime::runtime::suspensions::Suspension;
use tumult_scenario::requests::{Exchange, Pattern};
use tumult_scenario::sim::RunOutcome;

/// The part that stands for all requests of the startup, unless a machine has this name.
const STARTUP: &str = "startup";
/// The part that stands for the deploys of `auto`. It selects no request.
const DEPLOY: &str = "deploy";

/// The selected places of one run. Without a restriction, it includes all.
pub(in crate::search::exhaust) struct Focus<'a> {
    run: &'a RunOutcome,
    /// Each part, and whether it selects each request.
    parts: Vec<(&'a str, Vec<bool>)>,
}

impl<'a> Focus<'a> {
    pub(in crate::search::exhaust) fn of(search: &'a Search, run: &'a RunOutcome) -> Self {
        let parts: Vec<&str> = match &search.focus {
            Some(list) => list.split(',').map(str::trim).filter(|part| !part.is_empty()).collect(),
            None => run.listing.focus.iter().map(String::as_str).collect(),
        };
        Self { run, parts: parts.into_iter().map(|part| (part, selected_by(part, run))).collect() }
    }

    /// Returns whether the search covers the exchange with this `index`.
    pub(super) fn includes(&self, index: usize) -> bool {
        self.parts.is_empty() || self.parts.iter().any(|(_, selected)| selected[index])
    }

    /// Returns whether the search covers what a process does at a time.
    pub(in crate::search::exhaust) fn includes_moment(&self, process: u32, at: Time) -> bool {
        let is_startup = at < self.run.executables.ready_at;
        let is_named = |part: &str| self.run.process_names[process as usize] == part || part == STARTUP && is_startup;
        self.is_whole()
            || self.parts.iter().any(|(part, _)| is_named(part))
            || self.run.listing.handled_by(process, at).is_some_and(|index| self.includes(index))
    }

    pub(in crate::search::exhaust) const fn is_whole(&self) -> bool {
        self.parts.is_empty()
    }

    pub(super) fn includes_deploy(&self) -> bool {
        self.is_whole() || self.parts.iter().any(|(part, _)| *part == DEPLOY)
    }

    pub(super) fn includes_future(&self, suspension: &Suspension) -> bool {
        self.parts.is_empty() || self.parts.iter().any(|(part, _)| self.is_process_of(part, suspension))
    }

    fn is_process_of(&self, part: &str, suspension: &Suspension) -> bool {
        self.run.process_names[suspension.process as usize] == part
    }

    /// Records the restriction, so that a pass names it, and each part that selects nothing.
    pub(super) fn record(&self, search: &Search) {
        if self.parts.is_empty() || self.run.failure.is_some() {
            return;
        }
        let names: Vec<&str> = self.parts.iter().map(|(part, _)| *part).collect();
        let mut ledger = search.state.ledger();
        ledger.meet(Obligation::Omissions, &format!("requests outside the focus `{}`", names.join("`, `")), 1);
        // Most tests of a suite lack any given request.
        for (part, selected) in self.parts.iter().filter(|_| !search.subject.is_ordinary()) {
            let is_used =
                selected.contains(&true) || self.run.listing.suspensions.iter().any(|it| self.is_process_of(part, it));
            if *part == DEPLOY && !is_used {
                let can_deploy = self.run.listing.observations.machines.values().any(|machine| machine.has_new_release);
                let why = || "the focus `deploy` needs the search `auto`, and a machine with a new release".into();
                ledger.record(Obligation::Filter, part, can_deploy, &why);
                continue;
            }
            ledger.record(Obligation::Filter, part, is_used, &|| {
                format!(
                    "the focus `{part}` selects no request: expected a machine, `{STARTUP}`, `{DEPLOY}`, or the words of a request"
                )
            });
        }
    }
}

/// Returns whether a `part` selects each request of a run.
fn selected_by(part: &str, run: &RunOutcome) -> Vec<bool> {
    let all = &run.listing.exchanges;
    if let Some(machine) = run.process_names.iter().position(|name| name == part) {
        return all.iter().map(|it| [it.sender, it.receiver].contains(&(machine as u32))).collect();
    }
    if part == STARTUP {
        return all.iter().map(|it| run.listing.startup.contains(&it.position)).collect();
    }
    let pattern = Pattern { request: part.into(), ..Pattern::default() };
    // The position up to which each process handles a selected request.
    let mut busy_until = vec![0; run.process_names.len()];
    let select = |exchange: &Exchange| {
        let is_selected = exchange.position < busy_until[exchange.sender as usize] || pattern.matches(exchange, all);
        if let Some(reply) = exchange.reply.as_ref().filter(|_| is_selected) {
            let until = &mut busy_until[exchange.receiver as usize];
            *until = reply.position.max(*until);
        }
        is_selected
    };
    all.iter().map(select).collect()
}
