//! The archiver of a simulated node. It seals hours that still get late events, so files are replaced throughout a run.

use std::sync::Arc;

use bytes::Bytes;
use futures::stream::BoxStream;
use ringtail_history::{
    Archiver, HistoryOptions, ObjectPeers, SealedFilesService, Sealing, SealingPolicy,
};
use ringtail_partition::Partitions;
use ringtail_proto::{NodeId, SiteId, UnixMillis, stored::ArchiveObject};
use ringtail_sealed::SealedStore;
use tokio::task::{JoinHandle, spawn_local};
use tonic::Status;

use crate::{
    clock::{EPOCH_MS, elapsed},
    peers::SimPeers,
    ring::SimRing,
};

/// Starts the archiver, which runs for as long as the ring archives.
pub(super) async fn start(
    ring: &SimRing,
    partitions: &Arc<Partitions>,
    store: Arc<SealedStore>,
    peers: &SimPeers,
) -> anyhow::Result<(SealedFilesService, JoinHandle<()>)> {
    let options = HistoryOptions {
        round_interval_ms: 300,
        archive_age_ms_max: 3_000,
        clean_interval_ms: 2_000,
        grace_ms: 2_000,
        visit_rows_max: 0,
        sealed_file_bytes_max: 4 << 10,
        ..HistoryOptions::default()
    };
    let sealing = Sealing {
        store,
        policy: Arc::new(AllStoredHours),
        channels: peers.channels(),
    };
    let archiver = Archiver::new(
        Arc::clone(partitions),
        Arc::new(ring.bucket.open().await?),
        Arc::new(NoPeers),
        options,
    );
    let (archiver, mut is_archiving) = (
        Arc::new(archiver.with_sealing(sealing)),
        ring.is_archiving.subscribe(),
    );
    let service = SealedFilesService {
        archiver: Arc::new(Arc::clone(&archiver).into()),
    };
    let task = spawn_local(async move {
        tokio::select! {
            biased;
            _ = is_archiving.wait_for(|it| !it) => {}
            () = archiver.run() => {}
        }
    });
    Ok((service, task))
}

struct AllStoredHours;

impl SealingPolicy for AllStoredHours {
    /// The time advances with each review, which therefore also replaces the outdated files.
    fn sealed_before(&self) -> Option<UnixMillis> {
        Some(UnixMillis(EPOCH_MS + elapsed().as_millis() as i64))
    }

    fn is_removed_from_rows(&self, _: SiteId, _: u64) -> bool {
        unreachable!("the simulation erases nothing")
    }
}

/// The nodes share the bucket, so they fetch no objects from each other.
struct NoPeers;

#[tonic::async_trait]
impl ObjectPeers for NoPeers {
    fn nodes(&self) -> Vec<NodeId> {
        Vec::new()
    }

    async fn fetch(
        &self,
        _: NodeId,
        _: &ArchiveObject,
    ) -> Result<BoxStream<'static, Result<Bytes, Status>>, Status> {
        unreachable!("there is no node to fetch from")
    }
}
