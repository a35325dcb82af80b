//! A counter behind a network, in tests with a history, a goodput and probes. It is sabotaged like `system`.

use std::future::pending;
use std::time::Duration;

use tumult_sim::check::models::{Counter, CounterInput, CounterOutput};
use tumult_sim::experiments::Estimate;
use tumult_sim::net::{PacketAction, rpc};
use tumult_sim::search::Search;
use tumult_sim::time::{now, sleep};
use tumult_sim::{Experiment, Fault, Process, Sim, experiment, verdict};

use crate::system::{delay, has, variable};

const SECOND: Duration = Duration::from_secs(1);

fn server(sim: &mut Sim) -> Process {
    variable("ALLOW").inspect(|problem| verdict::allow(problem));
    let total = sim.observe("total", 0);
    sim.process("server", move || {
        let total = total.clone();
        async move {
            if (has("stuck restart") || has("stuck restart, sparse counter")) && now().since_start() > SECOND {
                pending::<()>().await;
            }
            let add = move |amount: i64, _| {
                total.update(|total| *total += amount);
                std::future::ready(total.get())
            };
            rpc::Server::<i64, i64>::bind(80).await?.serve(add).await
        }
    })
}

/// Waits for a moment, adds an amount, and returns the total.
async fn add(address: &str, amount: i64) -> Option<i64> {
    sleep(SECOND / 10).await;
    rpc::Client::connect(address).await.ok()?.call(&amount, SECOND / 10).await.ok()
}

#[tumult_sim::test(seeds = 4)]
fn history(sim: &mut Sim) {
    let (server, spare, history) = (server(sim), sim.process("spare", pending::<()>), sim.history::<Counter>("likes"));
    if !has("no checker") {
        sim.linearizable(&history, Counter::default());
    }
    let client = sim.client("fan", async move {
        let call = history.invoke(CounterInput::Add(1));
        add("server:80", 1).await.unwrap();
        call.ok(CounterOutput::Added);
        for _ in 0..if has("wrong address") {
            18
        } else if has("no reads") {
            0
        } else {
            50
        } {
            let call = history.invoke(CounterInput::Read);
            if let Some(total) = add(if has("wrong address") { "server:81" } else { "server:80" }, 0).await {
                call.ok(CounterOutput::Value(total));
            }
        }
    });
    sim.link(client, if has("wrong link") { spare } else { server }).constant_latency(SECOND / 100);
    sim.client("reader", async {
        for _ in 0..40 {
            add("server:80", 0).await;
        }
    });
    sim.fault(Fault::power_loss(spare).at(if has("no time") { Duration::ZERO } else { delay() }).lasting(SECOND));
    sim.rule("blackout", |_| PacketAction::Drop);
    if !has("unused rule") {
        sim.fault(Fault::rule("blackout").at(SECOND).lasting(SECOND / 2));
    }
    sim.fault(Fault::kill(server).at((3 * SECOND).saturating_sub(delay())).lasting(delay()));
    sim.run();
}

#[tumult_sim::test(seeds = 4)]
fn goodput(sim: &mut Sim) {
    let (server, load) = (server(sim), sim.goodput_recovers(4 * SECOND));
    sim.client("reader", async move {
        for _ in 0..100 {
            let request = load.request();
            if add("server:80", 0).await.is_some() && !has("no answers") {
                request.done();
            }
        }
    });
    sim.fault(Fault::kill(server).at(2 * SECOND).lasting(delay()));
    sim.run();
}

#[experiment(seeds = 4)]
fn load(x: &mut Experiment<'_>) {
    let (server, answers, errors) = (server(x), x.observe("answers", 0), x.observe("errors", 0));
    let (seen_answers, seen_errors) = (answers.clone(), errors.clone());
    x.client("load", async move {
        for _ in 0..if has("short load") { 5 } else { 999 } {
            let has_answer = add("server:80", 1).await.is_some();
            answers.update(|count| *count += u64::from(has_answer));
            if !has("other state") {
                errors.update(|count| *count += u32::from(!has_answer));
            }
        }
    });
    let estimate = Estimate::degraded().recovery_s(2.0);
    x.estimate(if has("unmeasured loss") { estimate.data_loss(false) } else { estimate });
    if has("no probe") {
        x.recovery_target(SECOND);
    } else {
        let is_sparse = has("sparse counter") || has("stuck restart, sparse counter");
        x.counter("answers", if is_sparse { SECOND / 20 } else { SECOND }, move || seen_answers.get());
    }
    x.hypothesis("most requests succeed", move || f64::from(seen_errors.get()), 0.0..=499.0);
    let kill = Fault::kill(server).lasting(delay());
    if has("unused recovery") {
        x.recover(kill.clone(), async || {});
    }
    if has("early fault") {
        x.recovery_target(SECOND).fault(kill.at(SECOND));
    } else {
        x.trigger(kill);
    }
}

#[test]
fn history_needs_a_read_after_the_first_fault() {
    for (wait, warns) in [(1, true), (5, false)] {
        let found = Search::new("reads").seeds(2).run(|sim: &mut Sim| {
            let (server, history) = (server(sim), sim.history::<Counter>("likes"));
            sim.linearizable(&history, Counter::default());
            sim.client("fan", async move {
                sleep(wait * SECOND).await;
                history.invoke(CounterInput::Read).ok(CounterOutput::Value(0));
                sleep(5 * SECOND).await;
            });
            sim.fault(Fault::kill(server).at(2 * SECOND).lasting(SECOND));
            sim.run();
        });
        assert_eq!(found.warnings().concat().contains("nothing was read after"), warns);
    }
}
