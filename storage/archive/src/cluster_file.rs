//! `cluster.json`, which names the cluster that owns an archive or a backup store.

use serde::{Deserialize, Serialize};

use crate::{archive::Archive, error::ArchiveError, table::FORMAT};

/// The path of the archive's file, relative to its prefix.
pub(crate) const ARCHIVE_PATH: &str = "v1/cluster.json";

#[derive(Debug, Serialize, Deserialize)]
struct ClusterFile {
    format: u32,
    cluster: String,
}

/// Returns true if this cluster owns the location and false if it is unclaimed. Fails if another cluster owns it.
pub(crate) async fn is_claimed(
    archive: &Archive,
    path: &str,
    cluster: &str,
) -> Result<bool, ArchiveError> {
    match archive.read(path, 0).await {
        Ok(bytes) => check(archive, path, &bytes, cluster).map(|()| true),
        Err(ArchiveError::Missing { .. }) => Ok(false),
        Err(error) => Err(error),
    }
}

/// Claims an unclaimed location for the cluster. Fails if another cluster owns it.
pub(crate) async fn claim(
    archive: &Archive,
    path: &str,
    cluster: &str,
) -> Result<(), ArchiveError> {
    if is_claimed(archive, path, cluster).await? {
        return Ok(());
    }
    let file = ClusterFile {
        format: FORMAT,
        cluster: cluster.to_owned(),
    };
    let bytes = serde_json::to_vec(&file).expect("two plain fields serialize");
    archive.create(path, bytes.into()).await?;
    // Read the file back, because another node may have claimed the location first.
    check(archive, path, &archive.read(path, 0).await?, cluster)
}

fn check(archive: &Archive, path: &str, bytes: &[u8], expected: &str) -> Result<(), ArchiveError> {
    let found = read(path, bytes)?;
    if found == expected {
        Ok(())
    } else {
        Err(ArchiveError::OtherCluster {
            at: archive.options().location.to_string(),
            found,
            expected: expected.to_owned(),
        })
    }
}

/// Parses the file and returns the owning cluster.
pub(crate) fn read(path: &str, bytes: &[u8]) -> Result<String, ArchiveError> {
    let file: ClusterFile =
        serde_json::from_slice(bytes).map_err(|error| ArchiveError::damaged(path, error))?;
    if file.format > FORMAT {
        Err(ArchiveError::Newer {
            path: path.to_owned(),
            found: file.format,
            known: FORMAT,
        })
    } else {
        Ok(file.cluster)
    }
}
