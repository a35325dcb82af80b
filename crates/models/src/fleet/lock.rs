//! A lock between the tasks of one process, for a state that is used across disk operations.

use std::cell::{RefCell, RefMut};
use std::future::poll_fn;
use std::ops::{Deref, DerefMut};
use std::task::{Poll, Waker};

/// A value that one task at a time can use.
#[derive(Debug, Default)]
pub(super) struct Lock<T> {
    value: RefCell<T>,
    waiting: RefCell<Vec<Waker>>,
}

/// The exclusive access to the value of a [`Lock`], until it is dropped.
#[derive(Debug)]
pub(super) struct Locked<'a, T> {
    /// `None` only while the access is dropped.
    value: Option<RefMut<'a, T>>,
    lock: &'a Lock<T>,
}

impl<T> Lock<T> {
    /// Waits until no other task uses the value.
    pub(super) async fn lock(&self) -> Locked<'_, T> {
        poll_fn(|cx| {
            if let Ok(value) = self.value.try_borrow_mut() {
                return Poll::Ready(Locked { value: Some(value), lock: self });
            }
            self.waiting.borrow_mut().push(cx.waker().clone());
            Poll::Pending
        })
        .await
    }
}

impl<T> Drop for Locked<'_, T> {
    fn drop(&mut self) {
        self.value = None;
        // All waiting tasks are woken, because the first one may have given up.
        let waiting = self.lock.waiting.take();
        waiting.into_iter().for_each(Waker::wake);
    }
}

impl<T> Deref for Locked<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        self.value.as_ref().expect("the access has not been dropped")
    }
}

impl<T> DerefMut for Locked<'_, T> {
    fn deref_mut(&mut self) -> &mut T {
        self.value.as_mut().expect("the access has not been dropped")
    }
}
