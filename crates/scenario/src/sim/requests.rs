//! Turns the tap on if a run needs its requests, and lists them for a search.

use std::collections::BTreeSet;

use super::{PlannedFaultInternals as _, Sim, SimConfig, SimInternals as _};
use crate::fault::{Fault, PlannedFault};
use crate::requests::{DECODERS, Exchange, Inspection, Listing, Pattern};
use tumult_base::{Time, fixed_words};
use tumult_kernel::net::tcp::StreamId;
use tumult_runtime::runtime::Cause;

/// Returns the result of an inspection. It also gets the connections to the server, with their clients.
pub type Inspector = Box<dyn FnOnce(&mut Sim, Inspection, BTreeSet<(u32, StreamId)>) -> String>;

/// The period in which a search can add a fault.
#[derive(Debug, Default)]
pub(super) struct Period {
    pub(super) begun_at: Time,
    first_write: u64,
    begins_with_triggers: bool,
    /// Its end, and the numbers of the writes and of the listed suspensions by then.
    end: Option<(Time, u64, usize)>,
    /// The number of the writes before an audit has read the data. Its requests are no part of the test.
    pub(super) before_audit: Option<u64>,
}

impl Period {
    pub(super) fn ended_at(&self) -> Option<Time> {
        self.end.map(|(at, ..)| at)
    }
}

fn waits_for_request(fault: &PlannedFault) -> bool {
    fault.when.pattern().is_some()
}

impl SimConfig {
    /// Returns whether these settings need the tap, whatever the test declares.
    pub(super) fn needs_tap(&self) -> bool {
        self.search.lists_requests || self.search.audit.is_some() || self.plan.iter().flatten().any(waits_for_request)
    }
}

impl Sim {
    /// Restricts a request or race search to a part of the system. Further calls add to it, and `TUMULT_FOCUS` replaces it.
    ///
    /// `part` is the name of a process, for the requests that it sends or receives; `"startup"`; or the
    /// [words](crate::fault::Condition::request) of a request, such as `"POST /orders"`. Words also select the calls that the
    /// receiver makes before it replies.
    pub fn focus(&mut self, part: impl Into<String>) {
        self.faults.focus.push(part.into());
    }

    /// Turns the tap on before the first connection, since a decoder must see it from its beginning.
    pub(super) fn tap_if_needed(&self) {
        let triggers = &self.faults.triggers;
        if self.config.needs_tap()
            || !self.flows.is_empty()
            || self.faults.declared.iter().chain(triggers.plan.iter().flatten()).any(waits_for_request)
            || triggers.faults.iter().any(Fault::waits_for_request)
        {
            let mut world = self.run.world.borrow_mut();
            world.net.tcp.common.tap.get_or_insert_default();
            world.disks.syncs.get_or_insert_default();
        }
    }

    pub(super) fn count_writes(&self) -> u64 {
        self.hooks.injector.borrow_mut().read_requests(&mut self.run.world.borrow_mut()).writes
    }

    /// Begins the period, because faults are armed now.
    pub(super) fn begin_period(&mut self, begins_with_triggers: bool) {
        let (begun_at, first_write) = (self.now(), self.count_writes());
        self.faults.period = Period { begun_at, first_write, begins_with_triggers, ..Period::default() };
        self.watch_files();
        let is_first_of_search = self.config.search.lists_requests && !self.has_searched_fault();
        if is_first_of_search || self.run.world.borrow().core.trace.locates() {
            self.run.suspensions.borrow_mut().begin_list();
        }
    }

    /// Ends the period, because the faults are lifted.
    pub(super) fn end_period(&mut self) {
        let end = (self.now(), self.count_writes(), self.run.suspensions.borrow().listed());
        self.faults.period.end.get_or_insert(end);
    }

    pub(super) fn has_searched_fault(&self) -> bool {
        self.config.plan.iter().flatten().any(PlannedFault::is_searched)
    }

    /// Returns whether a fault of a search comes after the start-up, and so can reach a client.
    pub(super) fn disturbs_clients(&self) -> bool {
        self.config.plan.iter().flatten().any(|it| it.is_searched() && !it.is_of_startup())
    }

    /// Returns the listing of a run that has ended. It has requests only for a search or a report.
    pub(super) fn take_listing(&self) -> Listing {
        let mut suspensions = self.run.suspensions.borrow_mut().take_list();
        let early_faults = self.early_faults();
        let is_wanted = self.config.search.lists_requests || self.has_searched_fault() || self.config.record;
        if !is_wanted && self.startup.remains.is_none() {
            return Listing { early_faults, suspensions, ..Listing::default() };
        }
        let mut injector = self.hooks.injector.borrow_mut();
        let exchanges = std::mem::take(&mut injector.read_requests(&mut self.run.world.borrow_mut()).exchanges);
        let Period { first_write, begins_with_triggers, end, before_audit, .. } = self.faults.period;
        let (_, writes, suspended) = end.unwrap_or((Time::MAX, u64::MAX, suspensions.len()));
        suspensions.truncate(suspended);
        let (fault, disturbed) =
            injector.disturbance().map(|(fault, request)| (injector.outcomes()[fault].clone(), request)).unzip();
        // Without phases, the faults are lifted only when the plain test has ended, however long they delay it.
        let has_fixed_end = begins_with_triggers || self.run.executables.borrow().tested.process.is_none();
        let ends_at = end.map(|(at, ..)| at).filter(|_| has_fixed_end);
        let world = self.run.world.borrow();
        let wall_ns = world.processes.iter().next().map_or(0, |(_, first)| first.clock.wall_at(world.now()));
        let date = (wall_ns - world.now().as_nanos().cast_signed()) / 1_000_000_000;
        drop(world);
        let syncs = self.run.world.borrow_mut().disks.syncs.take().unwrap_or_default();
        Listing {
            exchanges,
            syncs,
            date,
            startup: 0..self.startup.interruptions.writes,
            starts: self.searchable_starts(),
            early_faults,
            period: first_write..writes.min(before_audit.unwrap_or(u64::MAX)),
            ends_at,
            timeouts: self.faults.timeouts.clone(),
            focus: self.faults.focus.clone(),
            begins_with_triggers,
            suspensions,
            disturbed,
            fault,
            inspected: self.faults.inspected.clone(),
            races: self.take_race_record(),
            remains: self.startup.remains.clone(),
            operations: self.hooks.platform.borrow().record.clone(),
            ..Listing::default()
        }
    }

    /// Returns `limit`, or the start of the run's inspection if that is earlier.
    pub(super) fn before_inspection(&self, limit: Time) -> Time {
        self.config.search.inspection.map_or(limit, |inspection| limit.min(inspection.from))
    }

    /// Ends the run with its inspection, if that is due before `limit`.
    pub(super) fn inspect_if_due(&mut self, limit: Time) {
        let Some(inspection) = self.config.search.inspection.take_if(|it| it.from <= limit) else { return };
        let mut injector = self.hooks.injector.borrow_mut();
        let all = &injector.read_requests(&mut self.run.world.borrow_mut()).exchanges;
        let of_server = all.iter().filter(|exchange| exchange.receiver == inspection.server);
        let connections = of_server.map(|exchange| (exchange.sender, exchange.connection)).collect();
        drop(injector);
        self.faults.inspected = self.inspector.take().map(|inspect| inspect(self, inspection, connections));
        self.fail_at(self.now(), Cause::Undecided { what: "the run has ended with its inspection".into() })
    }

    /// Says why a fault has waited in vain for a request.
    pub(super) fn why_no_request(&self, pattern: &Pattern) -> String {
        const SHOWN: usize = 12;
        const WORDS: usize = 4;
        let mut injector = self.hooks.injector.borrow_mut();
        let all = &injector.read_requests(&mut self.run.world.borrow_mut()).exchanges;
        let routes: BTreeSet<[u32; 2]> =
            all.iter().filter(|it| pattern.matches(it, all)).map(|it| [it.sender, it.receiver]).collect();
        let is_early = |it: &Exchange| it.position < self.startup.interruptions.writes && pattern.matches(it, all);
        let advice = if !pattern.is_of_startup && all.iter().any(is_early) {
            "; to count the requests of the startup, add `during startup`"
        } else {
            ""
        };
        if !routes.is_empty() {
            let names = self.process_names();
            let routes: Vec<String> =
                routes.iter().map(|it| it.map(|process| &*names[process as usize]).join(" to ")).collect();
            return format!(
                "`{pattern}` did not occur as specified while the fault waited; it was sent by {}{advice}",
                routes.join(", by ")
            );
        }
        let messages = all.iter().rev().flat_map(|it| &it.request).map(|it| &it.text).filter(|it| it.contains(' '));
        let mut known = BTreeSet::new();
        let kinds = messages.map(|it| fixed_words(it).take(WORDS).collect::<Vec<_>>().join(" "));
        let kinds: Vec<String> = kinds.filter(|it| known.insert(it.clone())).take(SHOWN).collect();
        let seen = if kinds.is_empty() {
            "no request was readable".into()
        } else {
            format!("the last requests begin with `{}`", kinds.join("`, `"))
        };
        let advice = if DECODERS.is_empty() { "; binary protocols need the feature `protocols`" } else { "" };
        format!("`{pattern}` never occurred; {seen}{advice}")
    }
}
