//! Resolves host names on separate threads, because the resolver of the operating system may block for half
//! a minute.

use std::io;
use std::net::{IpAddr, SocketAddr};
use std::sync::{Arc, Mutex};
use std::thread;

use diskeyval_core::Address;
use diskeyval_host::resolve;
use mio::Waker;

use crate::sync::lock;

/// The immediate result of a lookup.
pub(super) enum Lookup {
    Known(SocketAddr),
    /// [`Names::answers`] returns the addresses later.
    Later,
}

pub(super) struct Answer {
    pub(super) address: Address,
    pub(super) found: io::Result<Vec<SocketAddr>>,
}

pub(super) struct Names {
    answers: Arc<Mutex<Vec<Answer>>>,
    /// The lookups in progress. If a dial times out and is repeated while the resolver still blocks, it
    /// waits for the same answer. Otherwise the number of threads would grow.
    asked: Vec<Address>,
    waker: Arc<Waker>,
    thread_name: String,
}

impl Names {
    pub(super) fn new(waker: Arc<Waker>, thread_name: String) -> Names {
        Names { answers: Arc::default(), asked: Vec::new(), waker, thread_name }
    }

    pub(super) fn look_up(&mut self, address: &Address) -> io::Result<Lookup> {
        if let Ok(ip) = address.host().parse::<IpAddr>() {
            return Ok(Lookup::Known(SocketAddr::new(ip, address.port())));
        }
        if !self.asked.contains(address) {
            let (answers, waker, address) = (self.answers.clone(), self.waker.clone(), address.clone());
            self.asked.push(address.clone());
            let asking = address.clone();
            let spawned = thread::Builder::new().name(self.thread_name.clone()).spawn(move || {
                let found = resolve(&asking);
                lock(&answers).push(Answer { address: asking, found });
                // If this fails, the waiting dials end at their deadline.
                let _ = waker.wake();
            });
            if let Err(error) = spawned {
                self.asked.retain(|other| *other != address);
                return Err(error);
            }
        }
        Ok(Lookup::Later)
    }

    pub(super) fn answers(&mut self) -> Vec<Answer> {
        if self.asked.is_empty() {
            return Vec::new();
        }
        let answers = std::mem::take(&mut *lock(&self.answers));
        self.asked.retain(|address| !answers.iter().any(|answer| answer.address == *address));
        answers
    }
}
