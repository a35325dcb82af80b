//! The sizes of a stream's buffers. With [`Realism::Typical`], they grow during a transfer unless the program sets them.

use super::Side;
use super::end::End;
use crate::Realism;

/// The limits of that growth (Linux: `tcp_wmem`, `tcp_rmem`).
pub(super) const SEND_MAX: u64 = 4 << 20;
const RECEIVE_MAX: u64 = 6 << 20;

/// The sizes that a program has set with `SO_SNDBUF` and `SO_RCVBUF`.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Sizes {
    /// The size of the send buffer.
    pub send: Option<u64>,
    /// The size of the receive buffer.
    pub receive: Option<u64>,
}

impl End {
    /// Gives a new end the behaviour of this realism, and the sizes of its socket.
    pub(super) fn with_realism(mut self, realism: Realism, sizes: Sizes) -> Self {
        if realism == Realism::Typical {
            self.buffer.remove_boundaries();
            self.window_max = self.window_max.max(SEND_MAX);
            self.set_sizes(sizes);
        }
        self
    }

    fn set_sizes(&mut self, sizes: Sizes) {
        self.sizes = sizes;
        self.send_buffer = sizes.send.unwrap_or(self.send_buffer);
        self.receive_buffer = sizes.receive.unwrap_or(self.receive_buffer);
    }
}

impl Side<'_> {
    /// Sets the sizes of the buffers.
    pub fn set_sizes(&mut self, sizes: Sizes) {
        if self.common.realism == Realism::Typical && sizes != self.end.sizes {
            self.end.set_sizes(sizes);
            self.wake_writers();
        }
    }

    /// Handles a read of `len` bytes. While the buffers limit a transfer, they double in each round trip.
    #[inline(never)]
    pub(super) fn tune_sizes(&mut self, len: u64) {
        let (end, peer, config) = (&mut *self.end, &mut *self.peer, &self.common.config);
        let grow = |size: &mut u64, max: u64| *size = (*size + len).min(max).max(*size);
        if peer.queued() >= end.receive_buffer / 2 && end.sizes.receive.is_none() && !config.has_fixed_buffers {
            grow(&mut end.receive_buffer, RECEIVE_MAX);
            if peer.sizes.send.is_none() {
                grow(&mut peer.send_buffer, SEND_MAX);
            }
        }
    }
}
