//! The objects that any reader has found damaged or missing. The archiver repairs them.

use std::collections::BTreeMap;

use bytes::Bytes;
use parking_lot::Mutex;
use ringtail_proto::stored::ArchiveObject;

use crate::ArchiveError;

/// The objects whose last read failed. An object leaves the list when all of it is verified or written again.
#[derive(Default)]
pub struct UnreadableObjects(Mutex<BTreeMap<Bytes, Fault>>);

#[derive(Clone, Copy, PartialEq, Eq)]
enum Fault {
    Damaged,
    Missing,
}

impl UnreadableObjects {
    /// Returns the paths of the objects.
    #[must_use]
    pub fn paths(&self) -> Vec<Bytes> {
        self.0.lock().keys().cloned().collect()
    }

    /// Returns true if the last read of the object failed.
    #[must_use]
    pub fn contains(&self, object: &ArchiveObject) -> bool {
        self.0.lock().contains_key(&object.path)
    }

    /// Returns true if the object exists with the wrong content.
    #[must_use]
    pub fn is_damaged(&self, object: &ArchiveObject) -> bool {
        self.0.lock().get(&object.path) == Some(&Fault::Damaged)
    }

    /// Removes an object from the list.
    pub fn remove(&self, object: &ArchiveObject) {
        self.0.lock().remove(&object.path);
    }

    /// Removes the objects whose paths no longer matter.
    pub fn retain(&self, is_relevant: impl Fn(&Bytes) -> bool) {
        self.0.lock().retain(|path, _| is_relevant(path));
    }

    /// Adds an object, unless the error says nothing about it.
    pub(crate) fn record(&self, object: &ArchiveObject, error: &ArchiveError) {
        let fault = match error {
            ArchiveError::Damaged { .. } => Fault::Damaged,
            ArchiveError::Missing { .. } => Fault::Missing,
            _ => return,
        };
        let previous = self.0.lock().insert(object.path.clone(), fault);
        // A missing object is routine: it may have been replaced, or not have been copied yet.
        if fault == Fault::Damaged && previous != Some(fault) {
            tracing::error!(%error, "archive: an object is damaged");
        }
    }
}

/// Reads again if the first read reports damage, because the bytes may have changed only in transit.
pub(crate) async fn confirm_damage<T, Read>(read: impl Fn() -> Read) -> Result<T, ArchiveError>
where
    Read: Future<Output = Result<T, ArchiveError>>,
{
    match read().await {
        Err(error @ ArchiveError::Damaged { .. }) => {
            tracing::warn!(%error, "archive object failed verification, reading it again");
        }
        result => return result,
    }
    read().await
}
