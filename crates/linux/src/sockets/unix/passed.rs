//! Open files on their way through a Unix stream (`SCM_RIGHTS`).
//!
//! As on Linux, they go with the bytes of one call: the read that reaches the first of these gets them, and ends with the
//! last.

use std::cell::RefCell;
use std::collections::VecDeque;
use std::ops::Range;
use std::rc::Rc;

use crate::descriptors::Open;

#[derive(Debug)]
struct Parcel {
    /// The positions of its bytes among the unread ones.
    bytes: Range<usize>,
    files: Vec<Rc<Open>>,
}

/// The files in one direction of a connection.
#[derive(Debug, Default)]
pub(super) struct InTransit(RefCell<VecDeque<Parcel>>);

impl InTransit {
    /// Attaches files to some of the unread bytes. A packet is such a parcel also without files.
    pub(super) fn add(&self, bytes: Range<usize>, files: &[Rc<Open>]) {
        if !bytes.is_empty() {
            self.0.borrow_mut().push_back(Parcel { bytes, files: files.to_vec() });
        }
    }

    /// Returns the number of bytes that the next read may take.
    pub(super) fn read_limit(&self) -> usize {
        self.0.borrow().front().map_or(usize::MAX, |parcel| parcel.bytes.end)
    }

    /// Returns the files of the first `len` bytes, which were just read or peeked at.
    pub(super) fn take(&self, len: usize, is_peek: bool) -> Vec<Rc<Open>> {
        let mut parcels = self.0.borrow_mut();
        let reached = parcels.front().filter(|parcel| parcel.bytes.start < len);
        let files = reached.map(|parcel| parcel.files.clone());
        if !is_peek {
            parcels.drain(..usize::from(files.is_some()));
            parcels.iter_mut().for_each(|parcel| parcel.bytes = parcel.bytes.start - len..parcel.bytes.end - len);
        }
        files.unwrap_or_default()
    }

    /// Closes the files that can no longer be received.
    pub(super) fn clear(&self) {
        self.0.take();
    }
}
