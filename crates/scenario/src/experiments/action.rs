//! Declared actions: the steps of an experiment other than faults, in DURING, as the recovery, and in the rollback.

use std::cell::RefCell;
use std::pin::Pin;
use std::rc::Rc;
use std::time::Duration;

use super::Experiment;
use crate::sim::Process;
use tumult_base::Time;
use tumult_journal::{ActionRecord, ActionRecordInternals as _, ActionStatus, Epoch};
use tumult_kernel::process::{Exit, State};

/// Time limit of the recovery action and of each rollback action. An action that takes longer has failed.
pub(super) const ACTION_LIMIT: Duration = Duration::from_secs(10);

/// The result of an action: `()`, or a `Result` whose error makes the action fail.
pub trait ActionOutput: 'static {
    #[doc(hidden)]
    fn into_result(self) -> Result<(), String>;
}

impl ActionOutput for () {
    fn into_result(self) -> Result<(), String> {
        Ok(())
    }
}

impl<T: 'static, E: std::fmt::Display + 'static> ActionOutput for Result<T, E> {
    fn into_result(self) -> Result<(), String> {
        self.map(drop).map_err(|e| e.to_string())
    }
}

/// The future of a running action. It returns the reason if the action fails.
type ActionFuture = Pin<Box<dyn Future<Output = Result<(), String>>>>;

/// A factory for the future of an action.
#[derive(Clone)]
pub(super) struct Action(Rc<dyn Fn() -> ActionFuture>);

impl Action {
    pub(super) fn new<T: ActionOutput>(action: impl AsyncFn() -> T + 'static) -> Self {
        let action = Rc::new(action);
        Self(Rc::new(move || {
            let action = Rc::clone(&action);
            Box::pin(async move { action().await.into_result() })
        }))
    }
}

/// An action of the method or of the rollback.
pub(super) struct Declared {
    pub(super) name: String,
    /// Delay from the start of DURING; unused for rollback actions.
    pub(super) at: Duration,
    pub(super) action: Action,
}

impl std::fmt::Debug for Declared {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Declared").field("name", &self.name).field("at", &self.at).finish_non_exhaustive()
    }
}

impl Declared {
    /// Returns the record of an action that was not started.
    pub(super) fn skipped(&self, now: Time, epoch: Epoch) -> ActionRecord {
        let record = ActionRecord::new(self.name.clone(), Ok(None), epoch.at(now), epoch.at(now));
        ActionRecord { status: ActionStatus::Skipped, ..record }
    }
}

type Ended = Rc<RefCell<Option<(Result<(), String>, Time)>>>;

/// An action that was started. It runs in a process of its own.
#[derive(Debug)]
pub(super) struct StartedAction {
    name: String,
    at: Time,
    pub(super) process: Process,
    ended: Ended,
}

impl StartedAction {
    /// Starts `action` in a process named `process`.
    pub(super) fn new(x: &mut Experiment<'_>, name: &str, process: &str, action: &Action) -> Self {
        let ended = Ended::default();
        let (result_slot, action) = (Rc::clone(&ended), action.clone());
        let process = x.process(process, move || {
            let (action, result_slot) = (action.clone(), Rc::clone(&result_slot));
            async move {
                let result = (action.0)().await;
                result_slot.replace(Some((result, tumult_runtime::time::now())));
            }
        });
        Self { name: name.to_owned(), at: x.now(), process, ended }
    }

    /// Whether the action has finished or its process has ended.
    pub(super) fn is_over(&self, x: &Experiment<'_>) -> bool {
        self.ended.borrow().is_some() || self.exit(x).is_some()
    }

    fn exit(&self, x: &Experiment<'_>) -> Option<Exit> {
        match x.state(self.process) {
            State::Ended(exit) if exit != Exit::Finished => Some(exit),
            _ => None,
        }
    }

    /// Returns the record of the action as of now. An unfinished action has failed.
    pub(super) fn record(self, x: &Experiment<'_>, epoch: Epoch) -> ActionRecord {
        let exit = self.exit(x).map(|exit| format!("its process ended: {exit:?}"));
        let late = || exit.unwrap_or_else(|| format!("it had not finished after {:?}", x.now() - self.at));
        let (result, at) = self.ended.take().unwrap_or_else(|| (Err(late()), x.now()));
        ActionRecord::new(self.name, result.map(|()| None), epoch.at(self.at), epoch.at(at))
    }
}
