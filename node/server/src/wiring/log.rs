//! Opening of the node's log, which is replaced with the help of the peers if it is damaged.

use std::{collections::BTreeMap, sync::Arc};

use ringtail_log::{LocalDisk, LogError, LogOptions, SegmentLog, replace_log};
use ringtail_membership::{collect_promises, data_directory::DataDirectory};
use ringtail_peers::Peers;
use ringtail_proto::NodeId;

use crate::exit::{ExitError, exit_error};

/// Opens the log. A damaged log is left unchanged unless the other nodes have all of its entries.
pub(super) async fn open(
    data: &DataDirectory,
    options: LogOptions,
    peers: &Peers,
    addresses: BTreeMap<NodeId, String>,
) -> Result<Arc<SegmentLog>, ExitError> {
    let damage = match open_existing(data, &options) {
        Err(error) if error.is_damage() => error,
        opened => return opened.map_err(ExitError::damaged),
    };
    tracing::error!(error = %damage, "the log is damaged; checking whether other nodes have its entries");
    let is_single_node = peers.nodes().is_empty();
    let collected = collect_promises(data.identity.node, peers, addresses).await;
    let promises = collected.map_err(|mut error| {
        let advice = match damage {
            LogError::LostEnd { .. } if is_single_node => {
                "; on a single node, restore a backup, or delete log/end in the data directory to accept the loss"
            }
            _ => "",
        };
        error.message = format!("{damage}; {}{advice}", error.message);
        exit_error(error)
    })?;
    replace_log(&LocalDisk, &data.log(), &options, &promises).map_err(ExitError::damaged)?;
    tracing::warn!("replaced the damaged log; the leaders will send its entries again");
    open_existing(data, &options).map_err(ExitError::damaged)
}

fn open_existing(data: &DataDirectory, options: &LogOptions) -> Result<Arc<SegmentLog>, LogError> {
    let (log, report) = SegmentLog::open(Arc::new(LocalDisk), &data.log(), options.clone())?;
    match report.torn_tail {
        Some(_) => tracing::info!(%report, "log opened"),
        None => tracing::debug!(%report, "log opened"),
    }
    Ok(log)
}
