//! Adds to a set, and reads of it.

use tumult_sim::check::workloads::{SetFull, SetFullInput, SetFullOutput};
use tumult_sim::history::OfWorkload;
use tumult_sim::process::random_bool;

use super::{Input, Output, Script};
use crate::clients::Error;
use crate::workloads::{Guarantee, SetClient, Workload};

/// Adds 1, 2, 3 and so on.
#[derive(Clone)]
pub(in crate::workloads) struct SetScript {
    /// The checker requires each element that a read has returned. Durability covers only acknowledged elements, so its
    /// workload reads only at the end.
    reads_meanwhile: bool,
    last_element: u64,
}

impl SetScript {
    pub(in crate::workloads) fn new(workload: &Workload) -> Self {
        Self { reads_meanwhile: workload.guarantee == Guarantee::NoStaleReads, last_element: 0 }
    }
}

impl Script for SetScript {
    type Client = dyn SetClient;
    type Recorded = OfWorkload<SetFull>;

    fn prepare(&self, client: &mut Self::Client) -> Result<(), Error> {
        client.prepare()
    }

    fn draw(&mut self) -> Input<Self> {
        if self.reads_meanwhile && random_bool(0.25) {
            return SetFullInput::Read;
        }
        self.last_element += 1;
        SetFullInput::Add(self.last_element)
    }

    fn perform(&self, client: &mut Self::Client, input: &Input<Self>) -> Result<Output<Self>, Error> {
        match *input {
            SetFullInput::Add(element) => client.add(element).map(|()| SetFullOutput::Added),
            SetFullInput::Read => client.read().map(SetFullOutput::Elements),
        }
    }

    fn is_write(input: &Input<Self>) -> bool {
        *input != SetFullInput::Read
    }

    fn last_operations(&self) -> Vec<Input<Self>> {
        vec![SetFullInput::Read]
    }
}
