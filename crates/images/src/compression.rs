//! Recognises and decompresses gzip and zstd.

use std::io::{self, BufRead, Read};

use flate2::bufread::MultiGzDecoder;
use ruzstd::decoding::errors::{FrameDecoderError, ReadFrameHeaderError};
use ruzstd::decoding::{BlockDecodingStrategy, FrameDecoder};

#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Compression {
    Gzip,
    Zstd,
}

impl Compression {
    /// Looks at the first bytes, because an archive of `docker save` does not name the compression of its layers.
    pub(crate) fn of(bytes: &mut impl BufRead) -> io::Result<Option<Self>> {
        Ok(match bytes.fill_buf()? {
            [0x1f, 0x8b, ..] => Some(Self::Gzip),
            [0x28, 0xb5, 0x2f, 0xfd, ..] | [0x50..=0x5f, 0x2a, 0x4d, 0x18, ..] => Some(Self::Zstd),
            _ => None,
        })
    }
}

/// Returns a reader of the plain bytes.
pub(crate) fn decompressed<'a>(mut bytes: impl BufRead + 'a) -> io::Result<Box<dyn Read + 'a>> {
    Ok(match Compression::of(&mut bytes)? {
        Some(Compression::Gzip) => Box::new(MultiGzDecoder::new(bytes)),
        Some(Compression::Zstd) => Box::new(Frames { bytes, decoder: FrameDecoder::new() }),
        None => Box::new(bytes),
    })
}

/// Decodes all frames of zstd. A layer in the format `zstd:chunked` has one for each file, and others with an index.
struct Frames<R> {
    bytes: R,
    decoder: FrameDecoder,
}

impl<R: BufRead> Read for Frames<R> {
    fn read(&mut self, into: &mut [u8]) -> io::Result<usize> {
        let Self { bytes, decoder } = self;
        while decoder.can_collect() == 0 {
            if !decoder.is_finished() {
                decoder.decode_blocks(&mut *bytes, BlockDecodingStrategy::UptoBlocks(1)).map_err(io::Error::other)?;
            } else if bytes.fill_buf()?.is_empty() {
                return Ok(0);
            } else {
                match decoder.reset(&mut *bytes) {
                    Err(FrameDecoderError::ReadFrameHeaderError(ReadFrameHeaderError::SkipFrame {
                        length, ..
                    })) => {
                        io::copy(&mut bytes.take(length.into()), &mut io::sink())?;
                    }
                    result => result.map_err(io::Error::other)?,
                }
            }
        }
        decoder.read(into)
    }
}
