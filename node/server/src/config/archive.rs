//! Translates the `archive` setting into the options of the archive.

use ringtail_archive::{ArchiveOptions, SealedReader, StoreLocation};
use ringtail_history::HistoryOptions;
use ringtail_membership::data_directory::DataDirectory;
use ringtail_services::archive::ArchiveService;

use super::Config;
use crate::exit::{ExitError, ExitKind};

/// The `archive` setting for a local archive in the data directory.
pub(crate) const OWN: &str = "own";
/// The `archive` setting that disables the archive.
pub(crate) const NONE: &str = "none";

/// Returns the configured archive options for a data directory, or `None` if the archive is disabled.
pub(crate) fn options(
    config: &Config,
    data: &DataDirectory,
) -> Result<Option<ArchiveOptions>, ExitError> {
    let location = match config.archive.as_str() {
        NONE | "" => return Ok(None),
        OWN => StoreLocation::Local(data.archive()),
        url => StoreLocation::parse(url)
            .map_err(|error| ExitError::new(ExitKind::Usage, format!("configuration: {error}")))?,
    };
    Ok(Some(config.memory_limit().archive_options(location)))
}

/// Opens the configured archive.
pub(crate) async fn open(
    config: &Config,
    data: &DataDirectory,
) -> Result<ArchiveService, ExitError> {
    let by_memory = config.memory_limit().history_options();
    let history = HistoryOptions {
        archive_age_ms_max: config.archive_seal_seconds_max * 1_000,
        builds_max: by_memory.builds_max.min(config.threads.max(1)),
        ..by_memory
    };
    let opened = ArchiveService::open(
        options(config, data)?,
        history,
        config.disk_reserve_bytes,
        data,
    )
    .await;
    opened.map_err(ExitError::damaged)
}

/// Creates the reader of the configured archive's sealed files.
pub(crate) fn sealed_reader(
    config: &Config,
    data: &DataDirectory,
) -> Result<SealedReader, ExitError> {
    let reader = SealedReader::new(
        options(config, data)?.as_ref(),
        data.sealed_cache(),
        config.history_cache_bytes_max,
    );
    reader.map_err(|error| {
        ExitError::failure(format!(
            "cannot empty {}: {error}",
            data.sealed_cache().display()
        ))
    })
}
