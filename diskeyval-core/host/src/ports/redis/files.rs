//! Watches the files of the port, and passes new credentials on to its thread.

use std::sync::mpsc::{Receiver, RecvTimeoutError};
use std::sync::{Mutex, Weak};
use std::time::Duration;

use diskeyval_proto::internal::describe_expiry;
use diskeyval_proto::tls::Policy;
use diskeyval_proto::{CertificateStatus, ConfigError, Event, Redis};

use super::credentials::{Loaded, Texts};
use super::wakeup::Wakeup;
use crate::driver::inbox::PortFiles;
use crate::log;
use crate::net::renewal::{ExpiryWarnings, RenewalError};
use crate::sync::lock;

/// How often the files are read. A change counts when two reads in a row have found it, since files
/// are replaced one after the other.
const READ_INTERVAL: Duration = Duration::from_secs(2);

/// Where the passwords and certificates of a port come from.
pub(super) struct RedisFiles {
    redis: Redis,
    state: Mutex<State>,
    wakeup: Weak<Wakeup>,
}

struct State {
    loaded: Loaded,
    /// The content that was loaded last, and its errors.
    texts: Texts,
    errors: Vec<ConfigError>,
}

impl RedisFiles {
    /// Reads the files, all of which must be usable. May block.
    pub(super) fn open(
        redis: &Redis,
        node: Option<&Policy>,
        wakeup: Weak<Wakeup>,
    ) -> Result<RedisFiles, ConfigError> {
        let (mut loaded, texts) = (Loaded::new(redis, node)?, Texts::read(redis));
        loaded.update(&texts).into_iter().next().map_or(Ok(()), Err)?;
        let files = RedisFiles {
            redis: redis.clone(),
            state: Mutex::new(State { loaded, texts, errors: Vec::new() }),
            wakeup,
        };
        files.publish(&lock(&files.state));
        Ok(files)
    }

    fn publish(&self, state: &State) {
        self.wakeup
            .upgrade()
            .into_iter()
            .for_each(|wakeup| wakeup.renew(state.loaded.credentials()));
    }

    pub(super) fn users(&self) -> diskeyval_redis::Users {
        lock(&self.state).loaded.credentials().users
    }

    /// Returns `true` if the port has a file of passwords or certificates.
    pub(super) fn has_files(&self) -> bool {
        lock(&self.state).texts.has_files()
    }

    /// Uses the content of the files, and logs the errors that are new.
    fn load(&self, state: &mut State, texts: Texts) {
        let errors = state.loaded.update(&texts);
        for error in errors.iter().filter(|error| !state.errors.contains(error)) {
            log::warn!(target: log::REDIS, "{}", RenewalError::from(error.clone()));
        }
        (state.texts, state.errors) = (texts, errors);
        self.publish(state);
    }

    /// Loads the files whenever they change, and warns before certificates expire, until the sender
    /// is dropped.
    pub(super) fn watch(&self, stop: &Receiver<()>) {
        let (mut former, mut warnings) = (None, ExpiryWarnings::default());
        loop {
            for event in
                warnings.due_for(self.certificates().iter().map(|certificate| ("", certificate)))
            {
                if let Event::CertExpires { whose, days_left } = event {
                    log::warn!(
                        target: log::REDIS,
                        whose,
                        days_left,
                        "a certificate of the Redis port expires: renew it"
                    );
                }
            }
            if stop.recv_timeout(READ_INTERVAL) != Err(RecvTimeoutError::Timeout) {
                return;
            }
            let texts = Texts::read(&self.redis);
            let mut state = lock(&self.state);
            // A certificate that was not valid yet may be by now.
            if former.replace(texts.clone()).as_ref() == Some(&texts)
                && (texts != state.texts || !state.errors.is_empty())
            {
                self.load(&mut state, texts);
            }
        }
    }
}

impl PortFiles for RedisFiles {
    /// Later requests are checked against the content of all that can be used.
    fn reload(&self) -> Result<bool, ConfigError> {
        if !self.has_files() {
            return Ok(false);
        }
        let texts = Texts::read(&self.redis);
        let mut state = lock(&self.state);
        state.errors.clear();
        self.load(&mut state, texts);
        state.errors.first().cloned().map_or(Ok(true), Err)
    }

    fn renew(&self, node: &Policy) {
        let mut state = lock(&self.state);
        state.loaded.renew(node);
        self.publish(&state);
    }

    fn problem(&self) -> Option<String> {
        let errors = lock(&self.state).errors.clone();
        let texts =
            Vec::from_iter(errors.into_iter().map(|error| RenewalError::from(error).to_string()));
        let unusable =
            (!texts.is_empty()).then(|| format!("{}, but a restart would fail", texts.join("; ")));
        let expired =
            self.certificates().into_iter().find_map(|one| describe_expiry(&one.name, &one));
        let expired =
            expired.map(|what| format!("{what}, and clients of the Redis port need it: renew it"));
        [expired, unusable].into_iter().flatten().reduce(|one, other| format!("{one}; {other}"))
    }

    fn certificates(&self) -> Vec<CertificateStatus> {
        lock(&self.state).loaded.certificates()
    }
}
