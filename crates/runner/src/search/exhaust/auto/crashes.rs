//! Chooses and orders the cases that `auto` takes from the search of crash points.

use std::collections::BTreeSet;
use std::sync::Arc;
use std::time::Duration;

use super::{Aim, BasicFault, Case, Spot, Survey};
use crate::search::exhaust::crash_points::{Point, is_tried_late};
use crate::search::exhaust::requests::Oracle;
use crate::search::findings::Part;
use tumult_base::{OrderBy, Time};
use tumult_kernel::disk::CrashMoment;
use tumult_scenario::fault::What;
use tumult_scenario::requests::Exchange;

/// Maximum number of states at each point.
pub(super) const STATES: u32 = 6;
/// A longer pause between two changes of a disk ends a piece of work.
const PAUSE_MAX: Duration = Duration::from_millis(100);
/// Number of the points of one piece of work that come first. Each further pass has twice as many.
const FIRST_POINTS: usize = 8;
/// Maximum number of points of one piece of work.
const POINTS_MAX: usize = 512;
/// Maximum number of its earlier syncs at which the first pass kills it.
const SYNCS_MAX: usize = 5;

/// The share of its unsynced changes that a disk loses.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Loss {
    Nothing,
    Part,
    All,
}

/// The pieces of work that have their cases, each by its process, its name and its number of points.
pub(super) type Pieces = BTreeSet<((u32, String), usize)>;

/// Returns the cases at the `points` of each piece of work that is not `known`. A few of each come before many of any.
/// With all flows, the pieces of single flows recur in the second pass, since a crash can damage the data of the others.
pub(super) fn cases(survey: &Survey<'_>, mut points: Vec<Point>, known: &mut Pieces) -> Vec<Case> {
    let time = |point: &Point| point.at.moment.time().unwrap_or(survey.run.ended_at);
    points.retain(|point| {
        is_tested(survey, point.at.process) && survey.focus.includes_moment(point.at.process, time(point))
    });
    points.order_by(|point| (point.at.process, time(point)));
    let work = |point: &Point| (point.at.process, survey.work_of(point.at.process, Some(time(point))));
    let named: Vec<_> = points.iter().map(|point| (work(point), point)).collect();
    let pieces =
        named.chunk_by(|(one, a), (next, b)| one == next && (b.is_of_start_up || time(b) <= time(a) + PAUSE_MAX));
    let mut repeated = if survey.config.search.only_flow.is_none() { known.clone() } else { Pieces::new() };
    let mut ranked = vec![];
    for piece in pieces {
        let work = &piece[0].0;
        // The same work with another number of changes may have done something rare, such as a checkpoint.
        let variant = known.range((work.clone(), 0)..(work.clone(), usize::MAX)).count();
        let is_repeated = repeated.remove(&(work.clone(), piece.len()));
        if !known.insert((work.clone(), piece.len())) && !is_repeated {
            continue;
        }
        let mut chosen = spread(piece);
        chosen.truncate(POINTS_MAX);
        let mut points: Vec<&Point> = chosen.iter().map(|(_, (_, point))| *point).filter(|_| variant == 0).collect();
        points.order_by(|point| time(point));
        let wanted = of_first_pass(&points);
        for (pass, (_, point)) in chosen {
            let pass = variant + pass + usize::from(is_tried_late(&point.at));
            for (turn, loss, case) in at_point(survey, point, &work.1, occasion(survey, work, time(point))) {
                let place = wanted.iter().position(|(own, kind)| time(own) == time(point) && *kind == loss);
                let fault = if loss == Loss::Nothing { BasicFault::Kill } else { BasicFault::PowerLoss };
                let aim = place.map(|place| Aim { fault, data: [format!("disk {} {place}", work.0)].into() });
                ranked.push(((pass + turn, time(point)), Case { aim, ..case }));
            }
        }
    }
    // Within a pass, each run continues from the snapshot of the one before it.
    ranked.order_by(|(rank, _)| *rank);
    ranked.into_iter().map(|(_, case)| case).collect()
}

/// Returns the crashes that the first pass has for the `points` of one piece of work, which are in the order of their times.
fn of_first_pass<'a>(points: &[&'a Point]) -> Vec<(&'a Point, Loss)> {
    let is_sync = |point: &&Point| matches!(point.at.moment, CrashMoment::BeforeSync(_));
    let syncs: Vec<&Point> = points.iter().copied().filter(is_sync).collect();
    // Just before its last sync, a write has changed the most without being complete.
    let Some(&last) = syncs.last().or(points.last()) else { return vec![] };
    let mut all = vec![(last, Loss::Nothing), (last, Loss::All)];
    if let Some((_, earlier)) = syncs.split_last().filter(|_| !last.is_of_start_up) {
        all.push((last, Loss::Part));
        // Its first sync may save what the work before it has acknowledged, but left unsynced.
        all.extend(earlier.first().map(|first| (*first, Loss::All)));
        // The others can belong to earlier commits, or to other files.
        let stride = earlier.len().div_ceil(SYNCS_MAX).max(1);
        all.extend(earlier.iter().step_by(stride).map(|sync| (*sync, Loss::Nothing)));
    }
    all
}

/// Returns whether a disk belongs to the code under test. The request search cuts the power of ready-made servers.
fn is_tested(survey: &Survey<'_>, process: u32) -> bool {
    !survey.run.listing.observations.dependencies.contains(&process)
        && (survey.oracle == Oracle::Test || survey.oracle.can_stop(survey.run, process))
}

/// Returns the items by their passes. Each pass covers the whole list evenly, and the first one has its end.
fn spread<T>(items: &[T]) -> Vec<(usize, &T)> {
    let passes = items.len().div_ceil(FIRST_POINTS).next_power_of_two().ilog2();
    let pass = |index: usize| passes.saturating_sub(index.trailing_zeros()) as usize;
    let mut all: Vec<_> = items.iter().rev().enumerate().map(|(index, item)| (pass(index), item)).collect();
    all.order_by(|(pass, _)| *pass);
    all
}

/// Describes a moment of the work of a process. If that has just replied, the finished request says more.
fn occasion(survey: &Survey<'_>, (process, work): &(u32, String), at: Time) -> String {
    let listing = &survey.run.listing;
    let has_just_replied = |it: &&Exchange| {
        it.receiver == *process
            && it.reply.as_ref().is_some_and(|reply| (reply.ended..reply.ended + PAUSE_MAX).contains(&at))
    };
    match listing.exchanges.iter().rfind(has_just_replied).filter(|_| listing.handled_by(*process, at).is_none()) {
        Some(request) => format!("just after {}", survey.work_of(request.sender, Some(request.sent))),
        None => format!("during {work}"),
    }
}

/// Returns a case for each state of a point, with its turn and its loss. The loss of nothing and that of all come first.
fn at_point(
    survey: &Survey<'_>,
    point: &Point,
    work: &str,
    occasion: String,
) -> impl Iterator<Item = (usize, Loss, Case)> {
    let (pending, ready_at) = (&point.at.pending, survey.run.executables.ready_at);
    let (crash, machine, spot) =
        (Arc::new(pending.clone()), survey.name(point.at.process), Spot { sender: None, occasion });
    let follows_rewrite = !point.is_of_start_up && pending.last_rewrite > Some(ready_at);
    pending.states.iter().enumerate().map(move |(index, lost)| {
        let config = point.config_of((survey.config, ready_at), &survey.run.process_names, lost.clone());
        let mut case = Case::new(
            Part::CrashPoints,
            work.to_owned(),
            spot.condition(&What::PowerCycle(machine.clone(), lost.clone())),
            config,
        );
        case.config.search.site.as_mut().expect("a new case has one").follows_rewrite = follows_rewrite;
        let (turn, loss) = match index {
            _ if lost.is_empty() => (0, Loss::Nothing),
            0 => (0, Loss::All),
            _ => (index, Loss::Part),
        };
        (turn, loss, Case { crash: Some(Arc::clone(&crash)), ..case.at(spot.clone()) })
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn first_pass_covers_a_long_list_evenly() {
        let first = |len: u32| {
            let items: Vec<u32> = (1..=len).collect();
            spread(&items).into_iter().filter(|(pass, _)| *pass == 0).map(|(_, item)| *item).collect::<Vec<_>>()
        };
        assert_eq!(first(3), [3, 2, 1]);
        assert_eq!(first(100), [100, 84, 68, 52, 36, 20, 4]);
    }
}
