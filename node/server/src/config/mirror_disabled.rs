//! The `mirror_*` settings in a binary that was built without the mirror.

use ringtail_membership::data_directory::DataDirectory;
use ringtail_services::mirror::MirrorService;

use super::Config;
use crate::exit::{ExitError, ExitKind};

/// Returns a mirror that does nothing. Fails if the configuration names mirror servers.
pub(crate) fn open(config: &Config, _: &DataDirectory) -> Result<MirrorService, ExitError> {
    options(config).map(|()| MirrorService)
}

/// Fails if the configuration enables the mirror.
pub(crate) fn options(config: &Config) -> Result<(), ExitError> {
    if config.mirror_nodes.is_empty() {
        return Ok(());
    }
    let message = "configuration: mirror_nodes: this ringtail was built without the mirror (cargo feature `mirror`)";
    Err(ExitError::new(ExitKind::Usage, message))
}
