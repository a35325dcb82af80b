//! The simulations of `learn`: one records the test, others find a flow for each route, and the last runs them together.

use std::collections::BTreeSet;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::path::Path;
use std::sync::{Arc, Mutex};
use std::thread;
use std::time::Duration;

use tumult_base::message::Meaning;
use tumult_scenario::requests::Exchange;
use tumult_scenario::sim::{SimConfig, SimInternals as _};
use tumult_sim::{Sim, process};

use super::call::Call;
use super::chain::Chain;
use super::flow::Flow;
use super::links::Recording;
use super::trial::{ReadyClient, Sources, Trial};
use super::{LEARNER, Route};
use crate::experiment_file::definition::Definition;
use crate::experiment_file::{surprises, system, test};

/// Number of the last lines of a failed test that are shown.
const LINES_MAX: usize = 15;

/// The result of the run with the test.
pub(super) struct Traffic {
    pub(super) recording: Recording,
    /// Whether the test has used TLS.
    pub(super) is_encrypted: bool,
    /// The failure of the test or of a machine, with the last output of the test.
    pub(super) failure: Option<String>,
}

/// Declares the system, lets `run` add a client and wait for it, and returns the simulation afterwards.
fn simulate(definition: &Definition, file: &Path, seed: u64, run: impl FnOnce(&mut Sim)) -> Sim {
    let mut config = SimConfig::default();
    (config.seed, config.search.lists_requests) = (seed.into(), true);
    let mut sim = Sim::with_config(config);
    // A run that fails unwinds, and keeps its failure.
    drop(catch_unwind(AssertUnwindSafe(|| {
        system::declare(&mut sim, definition, &file.to_string_lossy());
        surprises::forbid_early_crashes(&sim, definition);
        run(&mut sim);
    })));
    sim
}

/// Runs the test of a definition.
pub(super) fn record(definition: &'static Definition, file: &Path) -> Traffic {
    let test = definition.test.as_ref().expect("the caller has checked it");
    let sim = simulate(definition, file, 1, |sim| {
        test.declare(sim, definition);
        system::connect(sim, definition);
        sim.keep_requests_of(sim.process_named(test::NAME));
        test.wait(sim);
    });
    let is_service =
        |name: &str| definition.machines.iter().any(|machine| machine.name.0.iter().any(|own| own == name));
    let name = |exchange: &Exchange| {
        let world = sim.inner().world.borrow();
        world.processes.get(tumult_base::ProcessId(exchange.receiver)).name.to_string()
    };
    let mut exchanges = sim.take_requests();
    exchanges.retain(|exchange| !exchange.bytes.is_empty() && is_service(&name(exchange)));
    let call = |exchange: &Exchange| {
        let origin = format!("http://{}:{}", name(exchange), exchange.port);
        Call::parse(origin, &exchange.bytes, &exchange.reply.as_ref()?.bytes)
    };
    let output = sim.inner().executables.borrow().test.output.iter().cloned().collect::<Vec<_>>();
    let last_lines =
        output[output.len().saturating_sub(LINES_MAX)..].iter().map(|line| format!("\n  {}", line.trim_end()));
    Traffic {
        recording: Recording::new(exchanges.iter().filter_map(call).collect()),
        is_encrypted: exchanges
            .iter()
            .flat_map(|exchange| &exchange.request)
            .any(|part| part.meaning == Meaning::Encrypted),
        failure: sim.inner().failure().map(|failure| failure.to_string() + &last_lines.collect::<String>()),
    }
}

/// Runs a client that changes a `state`. Returns the failure of the run, if it has one.
fn with_client<T: Send + 'static>(
    sources: &Arc<Sources>,
    (file, seed): (&Path, u64),
    state: &Arc<Mutex<T>>,
    client: fn(&Sources, &Mutex<T>),
) -> Option<String> {
    let (definition, shared, state) = (sources.definition, Arc::clone(sources), Arc::clone(state));
    let sim = simulate(definition, file, seed, |sim| {
        let learner = sim.client(LEARNER, process::program(move || client(&shared, &state)).shares_statics());
        sim.start_after(learner, sim.processes().into_iter().filter(|other| *other != learner).collect::<Vec<_>>());
        system::connect(sim, definition);
        drop(sim.try_run());
    });
    sim.inner().failure().map(|failure| failure.to_string())
}

/// Calls a function with a state. The lock must not be held while a client waits, because its run may end then.
fn with<T, R>(state: &Mutex<T>, action: impl FnOnce(&mut T) -> R) -> R {
    action(&mut state.lock().expect("no thread panics with the lock"))
}

/// The routes, and the one whose trial is under way.
type Search = (Vec<Route>, Option<usize>);

/// Gives each route a chain, or a reason. If one damages the system, the search goes on with a new one.
pub(super) fn find_chains(sources: &Arc<Sources>, file: &Path, routes: Vec<Route>) -> Result<Vec<Route>, String> {
    let state: Arc<Mutex<Search>> = Arc::new(Mutex::new((routes, None)));
    while with(&state, |(routes, _)| routes.iter().any(Route::is_open)) {
        let failure = with_client(sources, (file, 1), &state, try_routes);
        match (failure, with(&state, |(_, current)| current.take())) {
            (Some(failure), None) => return Err(failure),
            (Some(failure), Some(index)) => with(&state, |(routes, _)| {
                (routes[index].result, routes[index].is_suspect) = (Some(Err(failure)), false);
            }),
            (None, _) => {}
        }
    }
    Ok(with(&state, |(routes, _)| std::mem::take(routes)))
}

fn try_routes(sources: &Sources, state: &Mutex<Search>) {
    let (mut trial, routes) = (Trial::new(sources), with(state, |(routes, _)| routes.clone()));
    // The first flow with a read shows whether another one removes its data or its user.
    let as_canary = |trial: &mut Trial<'_>, route: &Route| match &route.result {
        Some(Ok(chain @ Chain { read: Some(_), .. })) => Some((route.name.clone(), trial.repeat(chain).ok()?)),
        _ => None,
    };
    let mut canary = routes.iter().filter(|route| !route.is_suspect).find_map(|route| as_canary(&mut trial, route));
    for (index, mut route) in routes.into_iter().enumerate().filter(|(_, route)| route.is_open()) {
        with(state, |(_, current)| *current = Some(index));
        let is_repetition = route.is_suspect;
        let result = match route.result {
            Some(Ok(chain)) => trial.repeat(&chain).map(|_| chain),
            _ => trial.learn(&route.writes, route.has_preamble),
        };
        let check =
            |(name, ready): &mut (String, ReadyClient)| Some(format!("it breaks `{name}`: {}", ready.check().err()?));
        let damage = canary.as_mut().and_then(check);
        route.result = Some(damage.clone().filter(|_| is_repetition).map_or(result, Err));
        canary = canary.or_else(|| as_canary(&mut trial, &route));
        route.is_suspect = !is_repetition && route.is_learned() && (damage.is_some() || canary.is_none());
        with(state, |(routes, current)| (routes[index], *current) = (route, None));
        if damage.is_some() {
            return;
        }
    }
}

/// Runs some flows at the same time, with another seed. Returns the failure of each, if it has one.
pub(super) fn run_together(sources: &Arc<Sources>, file: &Path, flows: &[Flow]) -> Result<Vec<Option<String>>, String> {
    let state = Arc::new(Mutex::new((flows.to_vec(), vec![])));
    let failure = with_client(sources, (file, 2), &state, |sources, state| {
        let (mut trial, flows) = (Trial::new(sources), with(state, |(flows, _)| flows.clone()));
        let ready_clients: Vec<_> = flows.iter().map(|flow| trial.set_up(flow)).collect();
        let every = flows[0].every;
        let start = |ready: Result<ReadyClient, String>| thread::spawn(move || ready?.repeat(every));
        let threads: Vec<_> = ready_clients.into_iter().map(start).collect();
        let results = threads.into_iter().map(|thread| thread.join().expect("a panic fails the run").err()).collect();
        with(state, |(_, failures)| *failures = results);
    });
    failure.map_or_else(|| Ok(with(&state, |(_, failures)| std::mem::take(failures))), Err)
}

/// Returns the flows of the routes that have a chain. A shared step goes to the first that needs it.
pub(super) fn flows_of(sources: &Sources, routes: &[Route], first_tag: usize) -> Vec<Flow> {
    let (mut sent, mut flows) = (BTreeSet::new(), vec![]);
    // Each run of a search repeats all passes, so together they come about once per second.
    let count = routes.iter().filter(|route| route.is_learned()).count() as u64;
    let every = Duration::from_secs(count.min(sources.definition.phases.baseline().as_secs()).max(1));
    for route in routes {
        if let Some(Ok(chain)) = &route.result {
            let tag = first_tag + flows.len();
            let flow = chain.flow(&sources.recording, &sources.credentials, tag).without(&sent);
            sent.extend(flow.setup.iter().filter(|step| step.is_shared).cloned());
            flows.push(Flow { name: route.client.clone(), every, ..flow });
        }
    }
    flows
}
