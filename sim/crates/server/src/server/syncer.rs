//! The thread that waits for syncs, so that the node can go on, and batch its further writes.

use std::sync::mpsc::{self, Receiver, Sender};
use std::{io, thread};

use mio::Waker;

use crate::journal::PendingSync;

/// The thread ends when this is dropped.
pub(super) struct Syncer {
    syncs: Sender<PendingSync>,
    results: Receiver<io::Result<()>>,
}

impl Syncer {
    pub(super) fn start(waker: Waker) -> io::Result<Syncer> {
        let ((syncs, pending), (done, results)) = (mpsc::channel::<PendingSync>(), mpsc::channel());
        thread::Builder::new().name("sync".to_owned()).spawn(move || {
            while pending.recv().is_ok_and(|sync| done.send(sync.run()).is_ok()) {
                waker.wake().expect("the server can be woken");
            }
        })?;
        Ok(Syncer { syncs, results })
    }

    pub(super) fn begin(&self, sync: PendingSync) {
        self.syncs.send(sync).expect("the thread outlives its handle");
    }

    /// Returns the result of a sync that has ended.
    pub(super) fn result(&self) -> Option<io::Result<()>> {
        self.results.try_recv().ok()
    }
}
