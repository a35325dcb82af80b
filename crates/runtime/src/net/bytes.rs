//! Read and write methods that all byte streams share: TCP streams, pipes and socket pairs. Includes the I/O traits of
//! tokio and futures-io, behind their features.

use std::io;
use std::task::{Context, Poll, Waker};

/// Implements reading for a type with `poll_read_into(&self, cx, buffer)`. `$errors` documents the errors of its reads.
macro_rules! reads {
    ($end:ty, $errors:literal) => {
        impl $end {
            /// Waits for bytes and copies them into `buffer`. Returns 0 at the end of the stream. Cancel-safe.
            ///
            /// # Errors
            #[doc = $errors]
            pub async fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
                std::future::poll_fn(|cx| self.poll_read_into(cx, buffer)).await
            }

            /// Fills `buffer` and returns its length.
            ///
            /// # Errors
            /// `UnexpectedEof` when the stream ends first; otherwise the same as [`read`](Self::read).
            pub async fn read_exact(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
                let mut done = 0;
                while done < buffer.len() {
                    match self.read(&mut buffer[done..]).await? {
                        0 => return Err(std::io::ErrorKind::UnexpectedEof.into()),
                        n => done += n,
                    }
                }
                Ok(done)
            }

            /// Reads to the end of the stream and appends the bytes to `into`.
            ///
            /// # Errors
            /// Same as [`read`](Self::read); the bytes read before the error are in `into`.
            pub async fn read_to_end(&mut self, into: &mut Vec<u8>) -> std::io::Result<usize> {
                let before = into.len();
                let mut buffer = [0; 4096];
                loop {
                    match self.read(&mut buffer).await? {
                        0 => return Ok(into.len() - before),
                        n => into.extend_from_slice(&buffer[..n]),
                    }
                }
            }

            /// Reads the bytes that are available now, without waiting.
            ///
            /// # Errors
            /// `WouldBlock` when there are none; otherwise the same as [`read`](Self::read).
            pub fn try_read(&self, buffer: &mut [u8]) -> std::io::Result<usize> {
                $crate::net::bytes::now_or_never(|cx| self.poll_read_into(cx, buffer))
            }
        }

        #[cfg(feature = "tokio")]
        impl ::tokio::io::AsyncRead for $end {
            fn poll_read(
                self: std::pin::Pin<&mut Self>,
                cx: &mut std::task::Context<'_>,
                buf: &mut ::tokio::io::ReadBuf<'_>,
            ) -> std::task::Poll<std::io::Result<()>> {
                let n = std::task::ready!(self.poll_read_into(cx, buf.initialize_unfilled()))?;
                buf.advance(n);
                std::task::Poll::Ready(Ok(()))
            }
        }

        #[cfg(feature = "futures-io")]
        impl ::futures_io::AsyncRead for $end {
            fn poll_read(
                self: std::pin::Pin<&mut Self>,
                cx: &mut std::task::Context<'_>,
                buffer: &mut [u8],
            ) -> std::task::Poll<std::io::Result<usize>> {
                self.poll_read_into(cx, buffer)
            }
        }
    };
}

/// Implements writing for a type with `poll_write_from(&self, cx, data)` and `end_writing(&self)`. `$errors` documents
/// the errors of its writes.
macro_rules! writes {
    ($end:ty, $errors:literal) => {
        impl $end {
            /// Waits for buffer space, writes as much of `data` as fits, and returns that number of bytes. Cancel-safe.
            ///
            /// # Errors
            #[doc = $errors]
            pub async fn write(&mut self, data: &[u8]) -> std::io::Result<usize> {
                std::future::poll_fn(|cx| self.poll_write_from(cx, data)).await
            }

            /// Writes all of `data`.
            ///
            /// # Errors
            /// Same as [`write`](Self::write); a part of `data` may have been written.
            pub async fn write_all(&mut self, mut data: &[u8]) -> std::io::Result<()> {
                while !data.is_empty() {
                    let n = self.write(data).await?;
                    data = &data[n..];
                }
                Ok(())
            }

            /// Writes as much of `data` as fits now, without waiting.
            ///
            /// # Errors
            /// `WouldBlock` when nothing fits; otherwise the same as [`write`](Self::write).
            pub fn try_write(&self, data: &[u8]) -> std::io::Result<usize> {
                $crate::net::bytes::now_or_never(|cx| self.poll_write_from(cx, data))
            }

            /// Shuts down the write direction. The other end still reads what was written, then the end of the stream.
            /// As in tokio, the shutdown of a stream that has failed is no error.
            ///
            /// # Errors
            /// Never fails: the signature matches tokio's.
            pub async fn shutdown(&mut self) -> std::io::Result<()> {
                self.end_writing()
            }
        }

        #[cfg(feature = "tokio")]
        $crate::net::bytes::async_write!($end, ::tokio::io::AsyncWrite, poll_shutdown);
        #[cfg(feature = "futures-io")]
        $crate::net::bytes::async_write!($end, ::futures_io::AsyncWrite, poll_close);
    };
}

/// Implements the write trait of tokio or of futures-io, which differ in the name of the last method.
#[cfg(any(feature = "tokio", feature = "futures-io"))]
macro_rules! async_write {
    ($end:ty, $trait:path, $close:ident) => {
        impl $trait for $end {
            fn poll_write(
                self: std::pin::Pin<&mut Self>,
                cx: &mut std::task::Context<'_>,
                data: &[u8],
            ) -> std::task::Poll<std::io::Result<usize>> {
                self.poll_write_from(cx, data)
            }

            fn poll_flush(
                self: std::pin::Pin<&mut Self>,
                _: &mut std::task::Context<'_>,
            ) -> std::task::Poll<std::io::Result<()>> {
                std::task::Poll::Ready(Ok(()))
            }

            fn $close(
                self: std::pin::Pin<&mut Self>,
                _: &mut std::task::Context<'_>,
            ) -> std::task::Poll<std::io::Result<()>> {
                std::task::Poll::Ready(self.end_writing())
            }
        }
    };
}

#[cfg(any(feature = "tokio", feature = "futures-io"))]
pub(super) use async_write;
pub(super) use {reads, writes};

/// Converts a result of the kernel to a poll. `None` means that the kernel has stored the waiter.
#[inline]
pub(super) fn ready<T>(result: io::Result<Option<T>>) -> Poll<io::Result<T>> {
    match result {
        Ok(Some(value)) => Poll::Ready(Ok(value)),
        Ok(None) => Poll::Pending,
        Err(e) => Poll::Ready(Err(e)),
    }
}

/// Polls once and returns the result, or `WouldBlock` when it is pending.
pub(super) fn now_or_never<T>(f: impl FnOnce(&mut Context<'_>) -> Poll<io::Result<T>>) -> io::Result<T> {
    match f(&mut Context::from_waker(Waker::noop())) {
        Poll::Ready(result) => result,
        Poll::Pending => Err(io::ErrorKind::WouldBlock.into()),
    }
}
