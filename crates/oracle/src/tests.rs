//! Judges drawn histories of a model shop, with and without a planted defect, under drawn names, values and dates.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::time::Duration;

use proptest::prelude::*;
use serde_json::json;

use crate::*;

const CLIENT: u32 = 1;
/// The steps of the flow.
const ORDER: usize = 0;
const PAY: usize = 1;
const SHOW: usize = 2;

/// The places at which the effects of the shop can be seen.
#[derive(Clone, Copy, Debug)]
enum Window {
    Tables,
    Json,
    Html,
}

#[derive(Clone, Debug)]
struct Shop {
    window: Window,
    /// The names of its two tables, of three columns and of two states.
    words: [String; 7],
    price: i64,
    date: u64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Defect {
    /// An acknowledged order is missing.
    LostOrder,
    /// An acknowledged payment has no effect.
    LostPayment,
    /// An order is stored twice.
    SecondOrder,
    /// The account is charged twice for an order.
    SecondCharge,
    /// A failed payment has marked its order as paid, but has not charged the account.
    HalfPayment,
}

struct Order {
    id: u64,
    number: u64,
    is_paid: bool,
}

impl Shop {
    /// Runs the passes. A disturbed run has `gaps` in its IDs, and the `defect` hits the pass with some number.
    fn run(&self, passes: &[Pass], chance: u64, gaps: u64, defect: Option<(Defect, u64)>) -> Observation {
        let (mut orders, mut balance, mut id) = (vec![], 100_000, 0);
        for pass in passes {
            let (steps, number) = (pass.acknowledged + usize::from(pass.next == Extent::Whole), pass.number);
            let has = |wanted: Defect| defect == Some((wanted, number));
            let is_paid = steps > PAY && !has(Defect::LostPayment);
            let copies = usize::from(steps > ORDER && !has(Defect::LostOrder)) + usize::from(has(Defect::SecondOrder));
            for _ in 0..copies {
                id += 1 + gaps;
                orders.push(Order { id, number, is_paid });
            }
            balance -=
                self.price * (i64::from(is_paid && !has(Defect::HalfPayment)) + i64::from(has(Defect::SecondCharge)));
        }
        self.observe(&orders, balance, chance)
    }

    fn observe(&self, orders: &[Order], balance: i64, chance: u64) -> Observation {
        let [table, account, item, state, total, open, paid] = &self.words;
        let columns = |order: &Order| {
            let token = (order.id + chance * 1009).wrapping_mul(0x9e37_79b9_7f4a_7c15);
            BTreeMap::from([
                ("0".to_owned() + item, order.id.to_string()),
                ("1".to_owned() + item, format!("{token:x}")),
                ("2".to_owned() + item, (self.date + chance * 7919 + order.id).to_string()),
                (item.clone(), format!("{item}-{}", order.number)),
                (state.clone(), if order.is_paid { paid } else { open }.clone()),
            ])
        };
        let (mut observation, rows) = (Observation::default(), orders.iter().map(columns));
        let question = Question { operation: Operation { client: CLIENT, step: SHOW }, pass: None, round: Round::Read };
        match self.window {
            Window::Tables => {
                for row in rows {
                    let row: Vec<String> = row.iter().map(|(name, value)| format!("{name}={value}")).collect();
                    observation.add_row(Source::Table(0), table, &row, &[]);
                }
                observation.add_row(Source::Table(0), account, &[format!("{total}={balance}")], &[]);
            }
            Window::Json => {
                let body = json!({ table: rows.collect::<Vec<_>>(), total: balance });
                observation.add_reply(question, Answer::Success, &body.to_string());
            }
            Window::Html => {
                let cells: Vec<String> = rows.flatten().map(|(name, value)| format!("<{name}>{value}</td>")).collect();
                observation.add_reply(question, Answer::Success, &format!("{total} {balance} {}", cells.concat()));
            }
        }
        observation
    }

    fn judge(&self, history: &History, extents: &[Extent], gaps: u64, defect: Option<(Defect, u64)>) -> Judgement {
        let references =
            |schedule: &Schedule| Some(Arc::new(self.run(&schedule.passes, schedule.is_varied.into(), 0, None)));
        let workload = Workload { client: CLIENT, writes: vec![true, true, false], interval: Duration::from_secs(1) };
        let profile = learn(workload, Duration::ZERO, &references);
        assert!(profile.evidence().all(|(_, places)| !places.is_empty()));
        let run = self.run(&history.schedule(extents, false).passes, 2, gaps, defect);
        judge(&run, history, &profile, &references, Rigour::Confirm)
    }
}

fn learn(workload: Workload, settling: Duration, references: References<'_>) -> Profile {
    Profile::learn(&[workload], settling, &|schedules| schedules.iter().map(references).collect()).unwrap()
}

fn shops() -> impl Strategy<Value = Shop> {
    let windows = prop_oneof![Just(Window::Tables), Just(Window::Json), Just(Window::Html)];
    let words = prop::collection::btree_set("[g-z]{1,8}", 7).prop_map(Vec::from_iter).prop_shuffle();
    (windows, words, 1..500_i64, prop_oneof![0..100_u64, 0..4_000_000_000_000_u64])
        .prop_map(|(window, words, price, date)| Shop { window, words: words.try_into().unwrap(), price, date })
}

/// Returns a history whose passes have `acknowledged` these steps, and the extents of the failed ones.
fn history(passes: &[(usize, bool)]) -> (History, Vec<Extent>) {
    let pass = |(number, (acknowledged, _)): (u64, &(usize, bool))| Pass {
        client: CLIENT,
        number,
        acknowledged: *acknowledged,
        ..Pass::default()
    };
    let failed = || passes.iter().enumerate().filter(|(_, (acknowledged, _))| *acknowledged <= PAY);
    let doubts = failed().map(|(pass, _)| Doubt { pass, redirects: false }).collect();
    let extents = failed().map(|(_, (_, is_done))| if *is_done { Extent::Whole } else { Extent::Nothing }).collect();
    (History { passes: (1..).zip(passes).map(pass).collect(), doubts, ..History::default() }, extents)
}

/// Draws a complete pass, up to three others that may fail, and complete ones again.
fn passes() -> impl Strategy<Value = Vec<(usize, bool)>> {
    let complete = |counts| prop::collection::vec(Just((SHOW + 1, false)), counts);
    (complete(1..4), prop::collection::vec((ORDER..=SHOW + 1, any::<bool>()), 0..4), complete(0..12))
        .prop_map(|parts| <[_; 3]>::from(parts).concat())
}

#[test]
fn reference_that_has_seen_less_excuses_nothing() {
    let question = |pass| Question { operation: Operation { client: CLIENT, step: PAY }, pass, round: Round::Read };
    let observe = |passes: &[Pass], is_blind: bool| {
        let mut observation = Observation::default();
        for pass in passes.iter().filter(|pass| pass.acknowledged > ORDER && !is_blind) {
            observation.add_row(Source::Table(0), "orders", &[format!("n={}", pass.number)], &[]);
            observation.add_reply(question(Some(pass.number)), Answer::Success, "found");
        }
        is_blind.then(|| observation.add_unread(0));
        observation
    };
    // Only the references with a pause, and the varied one of the history, are blind.
    let references = |schedule: &Schedule| {
        let has_pause = schedule.passes.iter().any(|pass| pass.at > Duration::from_secs(60));
        Some(Arc::new(observe(&schedule.passes, has_pause || schedule.is_varied && schedule.passes.len() == 2)))
    };
    let workload = Workload { client: CLIENT, writes: vec![true, false], interval: Duration::from_secs(1) };
    let profile = learn(workload, Duration::from_secs(120), &references);
    assert_eq!(profile.evidence().map(|(_, places)| places.len()).sum::<usize>(), 2);
    let (history, _) = history(&[(PAY + 1, false); 2]);
    let judged = [2, 1]
        .map(|kept| judge(&observe(&history.passes[..kept], false), &history, &profile, &references, Rigour::Confirm));
    assert_eq!(judged.each_ref().map(harms), [vec![], vec![Harm::Lost]]);
}

/// Returns the harms in a correct and in a broken run of two passes. The last write has failed, if it `is_doubtful`.
fn judge_pair(observe: &dyn Fn(&[Pass], bool) -> Observation, is_doubtful: bool) -> [Vec<Harm>; 2] {
    let references = |schedule: &Schedule| Some(Arc::new(observe(&schedule.passes, false)));
    let workload = Workload { client: CLIENT, writes: vec![true, true, false], interval: Duration::from_secs(1) };
    let profile = learn(workload, Duration::ZERO, &references);
    let (history, extents) = history(&[(SHOW + 1, false), (if is_doubtful { PAY } else { SHOW + 1 }, true)]);
    let passes = history.schedule(&extents, false).passes;
    [false, true]
        .map(|is_broken| harms(&judge(&observe(&passes, is_broken), &history, &profile, &references, Rigour::Confirm)))
}

/// Adds the reply about a pass, and returns the number of its steps that have taken effect.
fn add_state(observation: &mut Observation, pass: &Pass) -> usize {
    let steps = (pass.acknowledged + usize::from(pass.next == Extent::Whole)).min(SHOW);
    let question =
        Question { operation: Operation { client: CLIENT, step: SHOW }, pass: Some(pass.number), round: Round::Read };
    observation.add_reply(question, Answer::Success, ["none", "open", "closed"][steps]);
    steps
}

#[test]
fn deletion_that_a_read_shows_must_leave_no_row() {
    let observe = |passes: &[Pass], is_broken: bool| {
        let mut observation = Observation::default();
        for pass in passes {
            if add_state(&mut observation, pass) == 1 || is_broken && pass.number == 2 {
                observation.add_row(Source::Table(0), "addresses", &[format!("user=u{}", pass.number)], &[]);
            }
        }
        observation
    };
    assert_eq!(judge_pair(&observe, true), [vec![], vec![Harm::Partial]]);
}

#[test]
fn cached_key_may_be_missing_but_must_expire() {
    for (columns, expected) in [(None, vec![]), (Some(1), vec![Harm::Lost])] {
        let observe = |passes: &[Pass], is_broken: bool| {
            let mut observation = Observation::default();
            for pass in passes {
                let count = if is_broken && pass.number == 2 { columns } else { Some(2) };
                if let (1.., Some(count)) = (add_state(&mut observation, pass), count) {
                    let all = ["secret".to_owned(), "expires=yes".to_owned()];
                    observation.add_row(Source::Key(0), &format!("session:{}", pass.number), &all[..count], &[]);
                }
            }
            observation
        };
        assert_eq!(judge_pair(&observe, false), [vec![], expected]);
    }
}

/// Returns the harms in a run of eight passes whose third write has taken effect twice, once, and never. `store` gets the
/// numbers of the applied passes, and the date.
fn judge_repetitions(store: &dyn Fn(&mut Observation, &[u64], i64)) -> [Vec<Harm>; 3] {
    let observe = |numbers: Vec<u64>, date: i64| {
        let mut observation = Observation::new(date);
        store(&mut observation, &numbers, date);
        observation
    };
    let references = |schedule: &Schedule| {
        let applied = schedule.passes.iter().filter(|pass| pass.acknowledged > 0).map(|pass| pass.number);
        Some(Arc::new(observe(applied.collect(), 1_000_000_000 * (1 + i64::from(schedule.is_varied)))))
    };
    let workload = Workload { client: CLIENT, writes: vec![true], interval: Duration::from_secs(1) };
    let profile = learn(workload, Duration::ZERO, &references);
    let pass = |number| Pass { client: CLIENT, number, acknowledged: 1, ..Pass::default() };
    let history = History { passes: (1..=8).map(pass).collect(), ..History::default() };
    [2, 1, 0].map(|count| {
        let run = observe([vec![1, 2], vec![3; count], (4..=8).collect()].concat(), 1_000_000_000);
        harms(&judge(&run, &history, &profile, &references, Rigour::Confirm))
    })
}

#[test]
fn total_that_the_first_write_creates_is_a_counter() {
    let judged = judge_repetitions(&|observation, numbers, _| {
        for (rest, team) in (0..).zip(["red", "blue", "green"]) {
            let score = 5 * numbers.iter().filter(|number| *number % 3 == rest).count();
            (score > 0).then(|| observation.add_row(Source::Key(0), "board", &[format!("{team}={score}")], &[]));
        }
    });
    assert_eq!(judged, [vec![Harm::Duplicated], vec![], vec![Harm::Lost]]);
}

#[test]
fn repeated_append_fails_in_json_and_in_a_text() {
    for separator in [r#"",""#, " and "] {
        let judged = judge_repetitions(&|observation, numbers, _| {
            let items: Vec<String> = numbers.iter().map(|number| format!("tea{number}")).collect();
            observation.add_row(Source::Table(0), "carts", &[format!(r#"lines=["{}"]"#, items.join(separator))], &[]);
        });
        assert_eq!(judged[..2], [vec![Harm::Duplicated], vec![]], "{separator}");
    }
}

#[test]
fn new_row_may_count_attempts_but_not_extend_a_time_twice() {
    let judged = |column: &dyn Fn(usize, i64) -> String| {
        let [twice, once, _] = judge_repetitions(&|observation, numbers, date| {
            for equal in numbers.chunk_by(u64::eq) {
                observation.add_row(
                    Source::Table(0),
                    "t",
                    &[format!("n={}", equal[0]), column(equal.len(), date)],
                    &[],
                );
            }
        });
        [twice, once]
    };
    assert_eq!(
        judged(&|count, date| format!("a={}", date + 30 * 86_400 * count as i64)),
        [vec![Harm::Duplicated], vec![]]
    );
    assert_eq!(judged(&|count, _| format!("a={count}")), [[], []]);
    assert_eq!(judged(&|count, _| format!("a={:?}", vec!["started"; count])), [[], []]);
}

fn harms(judgement: &Judgement) -> Vec<Harm> {
    judgement.differences.iter().filter(|difference| difference.is_reliable).map(|difference| difference.harm).collect()
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 96, max_shrink_iters: 64, rng_seed: prop::test_runner::RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn correct_shop_passes_however_its_failed_steps_have_ended(shop in shops(), passes in passes(), gaps in 0..40_u64) {
        let (history, extents) = history(&passes);
        let judgement = shop.judge(&history, &extents, gaps, None);
        prop_assert!(judgement.is_complete && judgement.differences.is_empty(), "{judgement:?}");
    }

    #[test]
    fn defect_of_an_acknowledged_pass_fails(shop in shops(), passes in passes(), gaps in 0..40_u64, defect in 0..4_usize) {
        let defect = [Defect::LostOrder, Defect::LostPayment, Defect::SecondOrder, Defect::SecondCharge][defect];
        let (history, extents) = history(&passes);
        let judgement = shop.judge(&history, &extents, gaps, Some((defect, 1)));
        // A bag of words cannot tell whose state is missing, so a failed payment can stand in for the lost one.
        prop_assume!(!matches!((shop.window, defect), (Window::Html, Defect::LostPayment)) || extents.is_empty());
        prop_assert!(!harms(&judgement).is_empty(), "{judgement:?}");
    }

    #[test]
    fn harm_is_named_by_the_nearest_reference(shop in shops(), count in 2..9_usize) {
        let shop = Shop { window: Window::Tables, ..shop };
        let harm = |defect, last| {
            let (history, extents) = history(&[vec![(SHOW + 1, false); count], vec![last]].concat());
            harms(&shop.judge(&history, &extents, 1, Some((defect, count as u64 + 1)))).first().copied()
        };
        let complete = (SHOW + 1, false);
        prop_assert_eq!(harm(Defect::LostOrder, complete), Some(Harm::Lost));
        prop_assert_eq!(harm(Defect::LostPayment, complete), Some(Harm::Lost));
        prop_assert_eq!(harm(Defect::SecondOrder, complete), Some(Harm::Duplicated));
        prop_assert_eq!(harm(Defect::SecondCharge, complete), Some(Harm::Duplicated));
        prop_assert_eq!(harm(Defect::HalfPayment, (PAY, true)), Some(Harm::Partial));
    }

    #[test]
    fn long_outage_hides_no_loss(shop in shops(), outage in prop::collection::vec((Just(ORDER), any::<bool>()), 20..60)) {
        let passes = [vec![(SHOW + 1, false)], outage, vec![(SHOW + 1, false)]];
        let (history, extents) = history(&passes.concat());
        let correct = shop.judge(&history, &extents, 3, None);
        prop_assert!(correct.is_complete && correct.differences.is_empty(), "{correct:?}");
        let broken = shop.judge(&history, &extents, 3, Some((Defect::LostOrder, 1)));
        prop_assert!(!harms(&broken).is_empty() || !broken.is_complete, "{broken:?}");
        prop_assert!(matches!(shop.window, Window::Html) || harms(&broken).contains(&Harm::Lost), "{broken:?}");
    }
}

#[test]
fn long_flow_is_judged_at_a_stage_that_its_profile_has_left_out() {
    const STEPS: usize = 40;
    // Each step has a table with a random token, and empties that of the step before it.
    let observe = |passes: &[Pass], chance: u64| {
        let mut observation = Observation::default();
        for pass in passes.iter().filter(|pass| pass.acknowledged > 0) {
            let columns =
                [format!("name=job-{}", pass.number), format!("token={:x}", (pass.number + chance) * 0x9e37_79b9)];
            let table = "t".repeat(pass.acknowledged);
            observation.add_row(Source::Table(0), &table, &columns, &[]);
        }
        observation
    };
    let most_passes = std::cell::Cell::new(0);
    let references = |schedule: &Schedule| {
        most_passes.update(|most| schedule.passes.len().max(most));
        Some(Arc::new(observe(&schedule.passes, 1000 * u64::from(schedule.is_varied))))
    };
    let workload = Workload { client: CLIENT, writes: vec![true; STEPS], interval: Duration::from_secs(1) };
    let profile = learn(workload, Duration::ZERO, &references);
    assert!(most_passes.get() < STEPS);
    let pass =
        |number| Pass { client: CLIENT, number, acknowledged: if number == 3 { 2 } else { STEPS }, ..Pass::default() };
    let history = History { passes: (1..=5).map(pass).collect(), ..History::default() };
    let judged = [0, 3].map(|lost| {
        let kept: Vec<Pass> = history.passes.iter().filter(|pass| pass.number != lost).cloned().collect();
        harms(&judge(&observe(&kept, 77), &history, &profile, &references, Rigour::Confirm))
    });
    assert_eq!(judged, [vec![], vec![Harm::Lost]]);
}
