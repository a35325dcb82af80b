//! Spawned tasks.

use std::future::poll_fn;
use std::pin::Pin;
use std::sync::Arc;
use std::task::{Context, Poll, Wake, Waker};
use std::time::Duration;

use parking_lot::Mutex;

use tumult_sim::Sim;
use tumult_sim::task::{JoinError, spawn};
use tumult_sim::time::sleep;

#[test]
fn future_is_dropped_before_its_handle_completes_however_the_task_ends() {
    type Events = Arc<Mutex<Vec<&'static str>>>;
    struct Notes(Events);
    impl Drop for Notes {
        fn drop(&mut self) {
            self.0.lock().push("dropped");
        }
    }
    struct Joiner(Events);
    impl Wake for Joiner {
        fn wake(self: Arc<Self>) {
            self.0.lock().push("completed");
        }
    }
    type End = (fn() -> Poll<u8>, Result<u8, JoinError>);
    let ends: [End; 3] = [
        (|| Poll::Ready(7), Ok(7)),
        (|| panic!("planted"), Err(JoinError::Panicked("planted".into()))),
        (|| Poll::Pending, Err(JoinError::Aborted)),
    ];
    for (poll, expected) in ends {
        let mut sim = Sim::new(1);
        let client = sim.client("client", move || async move {
            let events = Events::default();
            let notes = Notes(Arc::clone(&events));
            let mut task = spawn(poll_fn(move |_| {
                let _ = &notes;
                poll()
            }));
            let joiner = Waker::from(Arc::new(Joiner(Arc::clone(&events))));
            assert!(Pin::new(&mut task).poll(&mut Context::from_waker(&joiner)).is_pending());
            sleep(Duration::from_secs(1)).await;
            task.abort();
            sleep(Duration::from_secs(1)).await;
            (task.await, events.lock().clone())
        });
        sim.survives_panic(client);
        assert_eq!(sim.run().output(client), Some(&(expected, vec!["dropped", "completed"])));
    }
}
