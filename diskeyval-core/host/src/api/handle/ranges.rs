//! Scans, watches and backups.

use diskeyval_proto::{
    Answer, BackupStream, Error, IntoBytes, KeyRange, Page, Position, Read, Refusal, Request, Scan,
    View, Watched,
};

use super::keys::explain_loading;
use super::{Handle, Pending, Watcher, answered, yield_if_due, yield_on_error};
use crate::api::watch::{Watch, WatchState};

impl Handle {
    /// Returns all keys and values as this node has applied them.
    pub fn view(&self) -> Pending<View> {
        self.view_with(Read::Local)
    }

    /// Returns all keys and values with the consistency of `read`. A client refuses this: it cannot
    /// learn when keys expire.
    pub fn view_with(&self, read: Read) -> Pending<View> {
        if self.is_client() {
            let why = "a client has no view, since it cannot learn when keys expire: use `scan`, \
                       `mirror` or `transaction`";
            let refusal = Refusal::ByNode { why: why.into(), is_temporary: false };
            return Pending::ready(Answer::Viewed(Err(refusal.into())), answered!(Viewed));
        }
        match read {
            Read::Local => self.ask(Request::ViewWith { read }, answered!(Viewed, explain_loading)),
            _ => self.ask(Request::ViewWith { read }, answered!(Viewed)),
        }
    }

    /// Returns the keys that this node has at once, even if it is still loading them. The view says
    /// so.
    pub(crate) fn view_so_far(&self) -> Pending<View> {
        self.ask(Request::ViewOf { range: KeyRange::all(), read: Read::Local }, answered!(Viewed))
    }

    /// Returns a page of a range.
    pub async fn scan(&self, scan: impl Into<Scan>, read: Read) -> Result<Page, Error> {
        cfg_select! {
            feature = "inspect" => self.read_short_page(scan.into(), read).await,
            _ => self.read_page(scan.into(), read).await,
        }
    }

    pub(crate) async fn read_page(&self, scan: Scan, read: Read) -> Result<Page, Error> {
        yield_on_error(self.check_order(scan.range())).await?;
        match scan.view() {
            _ if self.is_client() => {
                let scan = Box::new(scan);
                self.ask(Request::Scan { scan, read }, answered!(Scanned)).await.map(|page| *page)
            }
            Some(view) => {
                yield_if_due().await;
                Ok(view.scan(&scan))
            }
            None => {
                yield_on_error(scan.check()).await?;
                Ok(self.view_with(read).await?.scan(&scan))
            }
        }
    }

    /// Returns the number of keys in a range.
    pub async fn count(&self, range: KeyRange) -> Result<u64, Error> {
        Ok(self.scan(Scan::from(range).count_only(), Read::Linearizable).await?.count)
    }

    /// Returns the number of keys.
    pub async fn len(&self) -> Result<usize, Error> {
        Ok(usize::try_from(self.count(KeyRange::all()).await?).unwrap_or(usize::MAX))
    }

    /// Returns whether there are no keys.
    pub async fn is_empty(&self) -> Result<bool, Error> {
        Ok(self.len().await? == 0)
    }

    /// Reports every update of a range of keys, from now on or from a position.
    pub async fn watch(&self, watch: impl Into<Watch>) -> Result<Watcher, Error> {
        let watch = watch.into();
        yield_on_error(self.check_order(watch.range())).await?;
        let view = self.ask(watch.first_request(), answered!(Viewed)).await?;
        Ok(Watcher::new(WatchState::new(watch, view), self))
    }

    /// Reports the present keys with a prefix, then every update of them.
    pub async fn watch_prefix(&self, prefix: impl IntoBytes) -> Result<Watcher, Error> {
        self.watch(Watch::from(KeyRange::prefix(prefix)).with_present()).await
    }

    /// Waits for updates of a range after a position, once.
    pub fn watched(&self, range: KeyRange, after: Position) -> Pending<Watched> {
        self.ask(Request::Watch { range, after, with_keys: false }, answered!(Watched))
    }

    /// Returns a backup of all keys at one revision.
    pub fn backup(&self, read: Read) -> Pending<BackupStream> {
        self.shared.inbox.count_backup();
        self.uncounted_backup(read)
    }

    /// A command counts its backup only when the file is saved.
    pub(crate) fn uncounted_backup(&self, read: Read) -> Pending<BackupStream> {
        self.ask(Request::Backup { read }, answered!(Backup))
    }

    fn check_order(&self, range: &KeyRange) -> Result<(), Refusal> {
        (!range.is_reversed())
            .ok_or(Refusal::ReversedRange)
            .inspect_err(|why| self.note_invalid(why))
    }
}
