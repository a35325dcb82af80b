//! [`Decoder`]: describes a connection with `tumult-protocols`, if the program contains that crate.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};

use tumult_base::message::Message;

/// The messages of one direction of a connection, in order.
pub type Messages = Vec<Message>;
/// The implementation of [`Decoder::add`].
type Decode = Box<dyn FnMut([&[u8]; 2], bool) -> Option<[Messages; 2]>>;

/// Makes the decoders of the feature `protocols`, if it is enabled.
#[linkme::distributed_slice]
pub static DECODERS: [fn() -> Decode];

/// Describes one connection, as its bytes arrive.
pub struct Decoder(Option<Decode>);

impl Decoder {
    /// Adds further bytes of the client and of the server, and returns the messages that they complete; `None` while the
    /// protocol is unknown. If the call `is_final`, the last messages may be incomplete.
    pub fn add(&mut self, bytes: [&[u8]; 2], is_final: bool) -> Option<[Messages; 2]> {
        let mut decode = self.0.take()?;
        // The bytes are arbitrary, and a defect of a parser must not hide the result of the run.
        let messages = catch_unwind(AssertUnwindSafe(|| decode(bytes, is_final))).ok()?;
        self.0 = Some(decode);
        messages
    }
}

impl Default for Decoder {
    fn default() -> Self {
        Self(DECODERS.first().map(|new| new()))
    }
}

impl fmt::Debug for Decoder {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("Decoder")
    }
}
