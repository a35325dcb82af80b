//! Tests of the order in which tasks run.

use super::{NO_TASKS, Schedule, TaskId, Tasks};
use tumult_base::{Key, ProcessId, Seed};

fn tasks(schedule: Schedule, n: u64) -> (Tasks, u32, Vec<TaskId>) {
    let key = Key::root(Seed(1));
    let mut t = Tasks::new(schedule, &key);
    let mut list = NO_TASKS;
    let ids = (0..n).map(|i| t.spawn(ProcessId(0), &mut list, key.counter().below(i), "t", None)).collect();
    (t, list, ids)
}

fn order(t: &mut Tasks) -> Vec<u32> {
    let poll = || t.next_ready().inspect(|(id, ..)| _ = t.polled(*id));
    std::iter::from_fn(poll).map(|(id, ..)| id.index()).collect()
}

#[test]
fn fifo_keeps_the_order_of_wakes_and_random_does_not() {
    let (mut t, ..) = tasks(Schedule::Fifo, 20);
    assert_eq!(order(&mut t), (0..20).collect::<Vec<_>>());
    let (mut t, _, ids) = tasks(Schedule::Random, 20);
    let first = order(&mut t);
    assert_ne!(first, (0..20).collect::<Vec<_>>());
    for id in ids {
        t.wake(id);
    }
    assert_ne!(order(&mut t), first, "each wake draws anew");
}

#[test]
fn random_priority_does_not_depend_on_other_tasks() {
    let (mut t, _, ids) = tasks(Schedule::Random, 20);
    let all = order(&mut t);
    let (mut t, mut list, _) = tasks(Schedule::Random, 20);
    ids.iter().filter(|id| id.index() % 3 == 0).for_each(|id| assert!(t.end(*id, &mut list)));
    assert_eq!(order(&mut t), all.into_iter().filter(|i| i % 3 != 0).collect::<Vec<_>>());
}

#[test]
fn priority_of_a_ready_task_does_not_change_with_later_keys_or_policies() {
    let expected = order(&mut tasks(Schedule::Random, 20).0);
    for change in [|t: &mut Tasks| t.branch(7), |t: &mut Tasks| t.draw_order(false)] {
        let (mut t, ..) = tasks(Schedule::Random, 20);
        change(&mut t);
        assert_eq!(order(&mut t), expected);
    }
}

#[test]
fn task_that_was_taken_out_of_turn_may_run_at_the_priority_of_its_earlier_wake() {
    let before = order(&mut tasks(Schedule::Random, 20).0);
    let (mut t, _, ids) = tasks(Schedule::Random, 20);
    let first = ids[before[0] as usize];
    t.take_ready(first).unwrap();
    t.wake(first);
    assert_eq!(order(&mut t), before);
}

#[test]
fn pct_runs_by_fixed_priorities_until_a_change_point() {
    let (mut t, _, ids) = tasks(Schedule::Pct(1), 20);
    let first = order(&mut t);
    for id in ids {
        t.wake(id);
    }
    assert_eq!(order(&mut t), first, "depth 1 has no change point");
}

#[test]
fn wakes_of_a_paused_process_take_effect_when_it_resumes() {
    let (mut t, list, ids) = tasks(Schedule::Random, 3);
    t.freeze(list, true);
    t.wake(ids[0]);
    assert!(order(&mut t).is_empty());
    t.freeze(list, false);
    assert_eq!(order(&mut t).len(), 3);
    assert!(order(&mut t).is_empty());
}

#[test]
fn released_slot_is_reused_with_a_new_generation() {
    let (mut t, mut list, ids) = tasks(Schedule::Fifo, 2);
    t.end(ids[0], &mut list);
    t.release(ids[0]);
    let again = t.spawn(ProcessId(0), &mut list, Key::root(Seed(1)).counter(), "t", None);
    assert_eq!(again.index(), ids[0].index());
    assert_ne!(again, ids[0]);
    t.wake(ids[0]);
    assert_eq!(order(&mut t).len(), 2);
    assert_eq!(t.of(list).count(), 2);
}
