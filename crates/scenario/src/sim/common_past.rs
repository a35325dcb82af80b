//! The part that two runs have in common, by their settings. One can continue from a snapshot of the other within it.

use std::time::Duration;

use super::faults::is_armed_first;
use super::{SearchOptions, SimConfig};
use crate::audit::Audit;
use crate::fault::{PlannedFault, Style, replaceable_before};
use crate::races::Staging;
use tumult_base::{Choices, Time};
use tumult_oracle::Schedule;
use tumult_runtime::runtime::snapshots::Position;

/// Returns the limit up to which two runs are the same, or `None` if they can differ from their beginning.
pub fn common_past(one: &SimConfig, other: &SimConfig) -> Option<Position> {
    let has_test = of_start_up(one) == of_start_up(other);
    if !has_test && of_servers(one)? != of_servers(other)? || one.start_up_faults().ne(other.start_up_faults()) {
        return None;
    }
    let branches = [one.choices.branch, other.choices.branch];
    let first_branch =
        branches.iter().flatten().map(|branch| branch.event).min().filter(|_| branches[0] != branches[1]);
    let events = first_branch.map_or(Some(u64::MAX), |event| event.checked_sub(1))?;
    let inspections = [one, other].into_iter().filter_map(|config| config.search.inspection);
    let scripts = [one, other].into_iter().filter_map(|config| config.search.staging.as_ref()?.script.as_ref().ok());
    if scripts.clone().any(|script| script.is_in_startup) {
        return None;
    }
    let departures = inspections.map(|inspection| inspection.from).chain(scripts.map(|script| script.from));
    let schedules = one.search.schedule.as_ref().zip(other.search.schedule.as_ref());
    let departures = departures.chain(schedules.map(|(ours, theirs)| Time::ZERO + ours.parts_from(theirs)));
    let before = departures.map(|from| from.as_nanos().checked_sub(1).map(Time::from_nanos));
    Some(Position { at: before.fold(last_common_time(one, other), Option::min), events, has_test })
}

/// Returns the settings of a start-up without the test and its inputs, if it shares its servers.
fn of_servers(config: &SimConfig) -> Option<SimConfig> {
    let mut servers = config.search.keeps_start_up.then(|| of_start_up(config))?;
    servers.search.test.take()?;
    servers.choices.buggify = None;
    Some(servers)
}

/// Returns the settings without those that only matter after the start-up, and without the branch.
fn of_start_up(config: &SimConfig) -> SimConfig {
    let mut search =
        SearchOptions { style: Style::AsIs, budgeted: false, lists_requests: config.needs_tap(), ..options(config) };
    (search.skips_random_faults, search.crash_states, search.schedule) = (false, None, None);
    (search.timing, search.samples, search.only_flow) = (None, vec![], None);
    search.audit = search.audit.and(Some(Audit::Brief));
    search.redraws = search.split_redraws().0.to_vec();
    if std::mem::take(&mut search.keeps_start_up) {
        search.inquiry.random.clear();
    }
    let choices = Choices { branch: None, ..config.choices_of_start_up().into_owned() };
    SimConfig { plan: None, choices, search, time_limit: Duration::MAX, ..config.clone() }
}

/// Returns the options that influence the run before its last fault.
fn options(config: &SimConfig) -> SearchOptions {
    SearchOptions {
        snapshot: None,
        wants_fingerprint: false,
        request_at: None,
        inspection: None,
        site: None,
        // The patience of a reference matters only after its passes.
        audit: config.search.audit.map(|audit| if config.search.schedule.is_some() { Audit::Brief } else { audit }),
        schedule: config.search.schedule.as_ref().map(|it| Schedule { passes: vec![], is_varied: it.is_varied }.into()),
        staging: config.search.staging.as_ref().map(|it| Staging::without_race(it.entrances.clone())),
        ..config.search.clone()
    }
}

/// Returns the time up to which the faults of two runs make no difference, or `None` if planning them already does.
fn last_common_time(one: &SimConfig, other: &SimConfig) -> Option<Time> {
    let draws = |config: &SimConfig| Choices { branch: None, ..config.choices.clone() };
    if options(one) != options(other) || draws(one) != draws(other) || one.time_limit != other.time_limit {
        return None;
    }
    if one.plan == other.plan {
        return Some(Time::MAX);
    }
    let (ours, theirs) = (one.plan.as_ref()?, other.plan.as_ref()?);
    // Recordings, features and the check of budgets depend on the whole plan. A fault of the start-up moves its times.
    let is_fixed = one.record || one.search.features || one.search.budgeted || one.start_up_faults().next().is_some();
    if ours.len() != theirs.len() || is_fixed {
        return None;
    }
    let different = ours.iter().zip(theirs).filter(|(ours, theirs)| ours != theirs);
    let last = ours.iter().last();
    let before = |(ours, theirs): (&PlannedFault, &PlannedFault)| match (one.search.request_at, other.search.request_at)
    {
        (Some(a), Some(b)) if Some(ours) == last && ours.id == theirs.id => Some(a.min(b)),
        _ => replaceable_before(ours, theirs).filter(|_| is_armed_first(ours)),
    };
    let first = different.map(before).min()??;
    first.as_nanos().checked_sub(1).map(Time::from_nanos)
}

#[cfg(test)]
mod tests {
    use super::*;
    use tumult_base::{Branch, Drawn, Redraw, Seed, Variation, VariedChoices as _};
    use tumult_oracle::Pass;

    fn planned(plan: &str) -> SimConfig {
        SimConfig { plan: Some(plan.parse().unwrap()), ..SimConfig::default() }
    }

    #[test]
    fn plans_share_the_time_before_a_changed_fault_if_they_are_otherwise_alike() {
        let one = planned("f1 at 1s kill a\nf2 at 3s pause b for 1s");
        let until = |second: &str| common_past(&one, &planned(&format!("f1 at 1s kill a\n{second}"))).unwrap().at;
        assert_eq!(until("f2 at 3s pause b for 1s"), Some(Time::MAX));
        assert_eq!(until("f2 at 4s pause b for 2s"), Some(Time::from_nanos(2_999_999_999)));
        assert_eq!(until("f2 at 2s pause b for 1s"), Some(Time::from_nanos(1_999_999_999)));
        for other in ["", "f2 at 3s kill b", "f3 at 3s pause b for 1s", "f2 on point x #1 pause b for 1s"] {
            assert_eq!(until(other), None, "{other}");
        }
        assert_eq!(common_past(&planned("t1 at 1s kill a"), &planned("t1 at 2s kill a")), Some(Position::STARTED));
    }

    #[test]
    fn start_up_is_shared_only_with_the_same_power_cycle_in_it() {
        let cycle = "e0 at 1s power-cycle a losing {1}";
        let with = |other: &str| common_past(&planned(&format!("{cycle}\nf1 at 3s kill a")), &planned(other));
        assert_eq!(with(&format!("{cycle}\nf1 at 4s kill a")), Some(Position::STARTED));
        assert_eq!(with("e0 at 2s power-cycle a losing {1}\nf1 at 3s kill a"), None);
        assert_eq!(with("f1 at 3s kill a"), None);
    }

    #[test]
    fn runs_that_keep_their_start_up_share_it_whatever_they_choose_after_it() {
        let with = |choices: Choices| {
            let search = SearchOptions { keeps_start_up: true, ..SearchOptions::default() };
            common_past(&SimConfig::default(), &SimConfig { choices, search, ..SimConfig::default() })
        };
        assert_eq!(with(Choices { latency: Drawn::Never, ..Choices::default() }), Some(Position::STARTED));
        assert_eq!(with(Choices::varied(&[Variation::StartTime(1), Variation::Atomics(2)])), Some(Position::STARTED));
        assert_eq!(with(Choices::varied(&[Variation::TestThreads(2)])), None);
        assert_eq!(with(Choices { absent: vec!["a".into()], ..Choices::default() }), None);
    }

    #[test]
    fn different_tests_share_only_the_start_of_their_servers() {
        let of = |test: &str, lists_requests: bool| {
            let search = SearchOptions { test: Some(test.into()), keeps_start_up: true, ..SearchOptions::default() };
            SimConfig { search: SearchOptions { lists_requests, ..search }, ..SimConfig::default() }
        };
        let others = [of("a", false), of("b", false), of("b", true)];
        assert_eq!(
            others.map(|it| common_past(&of("a", false), &it)),
            [Some(Position::END), Some(Position::SERVERS), None]
        );
    }

    #[test]
    fn cases_and_references_share_their_start() {
        let audited = |plan: &str, audit: Option<Audit>, change: fn(&mut SearchOptions)| {
            let mut config = planned(plan);
            (config.search.audit, config.search.lists_requests) = (audit, true);
            change(&mut config.search);
            config
        };
        let reference = audited("", Some(Audit::Brief), |search| search.schedule = Some(Box::default()));
        let others = [
            audited("te1 at 1s kill a", Some(Audit::Patient), |search| search.only_flow = Some("user".into())),
            audited("", Some(Audit::Brief), |search| search.crash_states = Some(1)),
            audited("", None, |_| ()),
        ];
        assert_eq!(
            others.map(|other| common_past(&reference, &other)),
            [Some(Position::STARTED), Some(Position::STARTED), None]
        );
    }

    #[test]
    fn references_share_the_passes_before_their_first_difference() {
        let reference = |audit: Audit, passes: &[(u32, u64, usize)]| {
            let pass = |&(client, second, acknowledged): &(u32, u64, usize)| Pass {
                client,
                at: Duration::from_secs(second),
                acknowledged,
                ..Pass::default()
            };
            let schedule = Some(Schedule { passes: passes.iter().map(pass).collect(), is_varied: false }.into());
            let search = SearchOptions { audit: Some(audit), schedule, ..SearchOptions::default() };
            SimConfig { search, ..SimConfig::default() }
        };
        let own = [(1, 0, 2), (1, 2, 2), (1, 4, 2), (1, 6, 2)];
        let next_pass = |audit, passes: &[_]| {
            let past = common_past(&reference(Audit::Brief, &own), &reference(audit, passes)).unwrap();
            past.at.map(|at| (at + Duration::from_nanos(1)).since_start().as_secs())
        };
        assert_eq!(next_pass(Audit::Patient, &own), Some(6));
        assert_eq!(next_pass(Audit::Brief, &[own[0], own[1], (1, 4, 1), own[3]]), Some(4));
        // The client would already wait for another time.
        assert_eq!(next_pass(Audit::Brief, &[own[0], own[1], own[3]]), Some(2));
        assert_eq!(next_pass(Audit::Brief, &own[..2]), Some(2));
        assert_eq!(next_pass(Audit::Brief, &[&own[..], &[(2, 4, 1)]].concat()), None);
    }

    #[test]
    fn other_settings_end_the_common_past_where_they_first_matter() {
        let with = |change: fn(&mut SimConfig)| {
            let mut other = SimConfig::default();
            change(&mut other);
            common_past(&SimConfig::default(), &other)
        };
        assert_eq!(with(|_| ()), Some(Position::END));
        assert_eq!(with(|it| it.seed = Seed(1)), None);
        assert_eq!(with(|it| it.choices.latency = Drawn::Never), None);
        assert_eq!(with(|it| it.choices.branch = Some(Branch { event: 0, salt: 1 })), None);
        assert_eq!(with(|it| it.choices.branch = Some(Branch { event: 9, salt: 1 })).unwrap().events, 8);
        assert_eq!(with(|it| it.search.redraws.push(Redraw { at: Time::ZERO, salt: 1 })), None);
        assert_eq!(with(|it| it.time_limit /= 2), Some(Position::STARTED));
        let continued = with(|it| it.search.redraws.push(Redraw { at: Redraw::AFTER_START_UP, salt: 1 }));
        assert_eq!(continued, Some(Position::STARTED));
        let guided =
            with(|it| it.search.redraws = [Redraw::AFTER_START_UP, Time::ZERO].map(|at| Redraw { at, salt: 1 }).into());
        assert_eq!(guided, Some(Position::STARTED));
    }
}
