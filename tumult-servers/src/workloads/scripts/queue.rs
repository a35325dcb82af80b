//! Producers and consumers of a queue.

use tumult_sim::check::workloads::{TotalQueue, TotalQueueInput, TotalQueueOutput};
use tumult_sim::history::OfWorkload;
use tumult_sim::process::random_bool;

use super::{Input, Output, Script};
use crate::clients::Error;
use crate::workloads::QueueClient;

/// Enqueues 1, 2, 3 and so on, faster than it dequeues, so that faults meet a backlog.
///
/// An element is acknowledged only after the history has its delivery. So a dequeue without an answer has removed nothing,
/// and cannot excuse a lost element.
#[derive(Clone, Default)]
pub(in crate::workloads) struct QueueScript {
    last_element: u64,
}

impl Script for QueueScript {
    type Client = dyn QueueClient;
    type Recorded = OfWorkload<TotalQueue>;

    fn prepare(&self, client: &mut Self::Client) -> Result<(), Error> {
        client.prepare()
    }

    fn draw(&mut self) -> Input<Self> {
        if random_bool(1.0 / 3.0) {
            return TotalQueueInput::Dequeue;
        }
        self.last_element += 1;
        TotalQueueInput::Enqueue(self.last_element)
    }

    fn perform(&self, client: &mut Self::Client, input: &Input<Self>) -> Result<Output<Self>, Error> {
        match *input {
            TotalQueueInput::Enqueue(element) => client.enqueue(element).map(|()| TotalQueueOutput::Enqueued),
            _ => client.receive().map(TotalQueueOutput::Dequeued),
        }
    }

    fn is_write(input: &Input<Self>) -> bool {
        matches!(input, TotalQueueInput::Enqueue(_))
    }

    fn last_operations(&self) -> Vec<Input<Self>> {
        vec![TotalQueueInput::Dequeue]
    }

    fn confirm(client: &mut Self::Client, output: &Output<Self>) -> Result<(), Error> {
        match *output {
            TotalQueueOutput::Dequeued(Some(element)) => client.acknowledge(element),
            _ => Ok(()),
        }
    }

    fn is_last(output: &Output<Self>) -> bool {
        *output == TotalQueueOutput::Dequeued(None)
    }
}
