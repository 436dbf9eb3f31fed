//! The states that long answers of commands keep in memory, for as long as their callers take to
//! read them.
//!
//! The rule is that of the scans of remote clients, [`pins_too_much`]. Beyond it, the reader that
//! has not read for longest loses its state. A time limit would end slow backups that do no harm.
//!
//! The thread of a paused reader is blocked in a write, and the node's thread has no time to free a
//! state. So another thread applies the rule, while there are several readers.

use std::sync::{Arc, Mutex, Weak};
use std::time::Duration;

use diskeyval_proto::Instant;
use diskeyval_proto::internal::{PinnedStates, Usage, ViewExt, pins_too_much};

use super::{Handle, wait};
use crate::log::{self, warn};
use crate::sync::lock;
use crate::threads::spawn_thread;

/// The interval at which the rule is applied.
const CHECK_INTERVAL: Duration = Duration::from_millis(100);

/// A backup that has read within this time outlasts every other kind of reader.
const BACKUP_PRECEDENCE: Duration = Duration::from_secs(60);

/// The readers of a node.
pub(super) struct Readers {
    /// The oldest is the first.
    pins: Vec<Weak<Pin<dyn Release>>>,
    /// A thread applies the rule.
    is_checked: bool,
    /// What readers may keep beyond the quota. So a state of full size leaves room for short
    /// answers.
    buffer_bytes: usize,
}

impl Readers {
    pub(super) fn new(buffer_bytes: usize) -> Readers {
        Readers { pins: Vec::new(), is_checked: false, buffer_bytes }
    }
}

struct Pin<S: ?Sized> {
    usage: Usage,
    /// It counts as having read so much later than it has.
    precedence: Duration,
    read_at: Mutex<Instant>,
    state: Mutex<S>,
}

trait Release: Send {
    fn release(&mut self);
}

impl<T: Send> Release for Option<T> {
    fn release(&mut self) {
        *self = None;
    }
}

/// A value that keeps a state of the node in memory, until it is dropped or the node needs the
/// memory.
pub(crate) struct Pinned<T> {
    pin: Arc<Pin<Option<T>>>,
    node: Handle,
}

impl<T> Pinned<T> {
    /// Reads on. Returns `None` if the state is no longer kept. `read` must not wait for the
    /// caller.
    pub(crate) fn read<R>(&self, read: impl FnOnce(&mut T) -> R) -> Option<R> {
        *lock(&self.pin.read_at) = self.node.now();
        lock(&self.pin.state).as_mut().map(read)
    }
}

/// Counts the states that readers keep toward the memory of a node.
#[derive(Clone, Debug)]
pub(crate) struct Pins(Handle);

impl Pins {
    pub(crate) fn of(node: &Handle) -> Pins {
        Pins(node.unmeasured())
    }

    /// Counts a value that has a view which was just taken.
    pub(crate) fn view<T: Send + 'static>(&self, state: T) -> Pinned<T> {
        self.pin(state, 0, Duration::ZERO)
    }

    /// Counts a value that has so many bytes of the history, which later writes push out.
    pub(crate) fn history<T: Send + 'static>(&self, state: T, bytes: usize) -> Pinned<T> {
        self.pin(state, bytes, Duration::ZERO)
    }

    /// Counts a value that has a backup which was just begun.
    pub(crate) fn backup<T: Send + 'static>(&self, state: T) -> Pinned<T> {
        self.pin(state, 0, BACKUP_PRECEDENCE)
    }

    fn pin<T: Send + 'static>(
        &self,
        state: T,
        history_bytes: usize,
        precedence: Duration,
    ) -> Pinned<T> {
        let mut readers = lock(&self.0.shared.readers);
        let mut usage = self.enforce(&mut readers);
        usage.bytes += history_bytes;
        let (read_at, state) = (Mutex::new(self.0.now()), Mutex::new(Some(state)));
        let pin = Arc::new(Pin { usage, precedence, read_at, state });
        readers.pins.push(Arc::<Pin<Option<T>>>::downgrade(&pin));
        if readers.pins.len() > 1 && !readers.is_checked {
            let (pins, name) = (self.clone(), format!("dkv-{}-readers", self.0.id()));
            // Without the thread, each new reader still applies the rule.
            readers.is_checked = spawn_thread(&name, move || pins.check_while_several()).is_ok();
        }
        Pinned { pin, node: self.0.clone() }
    }

    fn check_while_several(&self) {
        loop {
            std::thread::sleep(CHECK_INTERVAL);
            let mut readers = lock(&self.0.shared.readers);
            self.enforce(&mut readers);
            readers.is_checked = readers.pins.len() > 1;
            if !readers.is_checked {
                return;
            }
        }
    }

    /// Releases states until the rule holds. Returns the usage of the present state.
    fn enforce(&self, readers: &mut Readers) -> Usage {
        let Ok(present) = wait(self.0.view_so_far()).map(|view| view.usage()) else {
            // The node applies no more writes, so its readers can finish.
            readers.pins.clear();
            return Usage::default();
        };
        let buffer_bytes =
            present.new_buffer_bytes.map_or(readers.buffer_bytes, |bytes| bytes.get() as usize);
        let max_bytes = present.quota.max(present.bytes).saturating_add(buffer_bytes);
        let mut pins = Vec::from_iter(readers.pins.iter().filter_map(Weak::upgrade));
        let state = |pin: &Arc<Pin<dyn Release>>| PinnedStates {
            oldest: pin.usage,
            bytes: pin.usage.bytes,
        };
        while pins_too_much(&Vec::from_iter(pins.iter().map(state)), present, max_bytes)
            && let Some(idlest) =
                (0..pins.len()).min_by_key(|at| *lock(&pins[*at].read_at) + pins[*at].precedence)
        {
            lock(&pins.remove(idlest).state).release();
            warn!(
                target: log::HANDLE, node = %self.0.id(),
                "a slow reader of an export, listing or backup was cut off: readers would have \
                 kept more than {max_bytes} bytes of old values in memory"
            );
        }
        readers.pins = pins.iter().map(Arc::downgrade).collect();
        present
    }
}
