//! The `ringtail store` command, which connects directly to ScyllaDB or Cassandra and needs no running node.

use std::path::PathBuf;

use clap::{Args, Subcommand};
use ringtail_cassandra::{MirrorError, Replication, SCHEMA_VERSION};
use ringtail_cli::{Output, field};
use ringtail_membership::data_directory::read_identity;
use serde_json::json;

use crate::{
    config::{self, Config, ConfigFlags},
    exit::{ExitError, ExitKind, exit_error},
};

#[derive(Args)]
pub(super) struct StoreArguments {
    #[command(subcommand)]
    command: StoreCommand,
}

#[derive(Subcommand)]
enum StoreCommand {
    /// Create the keyspace and tables for this ring's checkpoints; existing ones are kept, except tables of older
    /// versions.
    Init(Init),
}

#[derive(Args)]
struct Init {
    /// Replication factor for each data centre: `3`, or `east=3,west=2`. A data centre needs as many servers, and with
    /// ScyllaDB's `rf_rack_valid_keyspaces` or `enforce_rack_list` as many racks.
    #[arg(long, value_name = "REPLICAS", value_parser = parse_replication)]
    replication: Replication,
    /// Configuration file (TOML) of the node, which specifies the servers and the keyspace.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Data directory of any node of the ring; used to identify the ring.
    #[arg(long, value_name = "DIR")]
    data_dir: Option<PathBuf>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl StoreArguments {
    pub(super) fn run(self) -> Result<(), ExitError> {
        let StoreCommand::Init(init) = self.command;
        init.run()
    }
}

impl Init {
    fn run(self) -> Result<(), ExitError> {
        let flags = ConfigFlags {
            data_directory: self.data_dir,
            ..ConfigFlags::default()
        };
        let config = Config::load(self.config, flags)?;
        let Some(options) = config::mirror::options(&config)? else {
            let message = "mirror_nodes is not set in the configuration";
            return Err(ExitError::new(ExitKind::Usage, message));
        };
        let Some(identity) = read_identity(&config.data_directory).map_err(exit_error)? else {
            let message = format!(
                "{} does not belong to a ring yet; start the node once (the mirror does not have to be reachable)",
                config.data_directory.display()
            );
            return Err(ExitError::new(ExitKind::Usage, message));
        };
        let runtime = tokio::runtime::Builder::new_current_thread()
            .enable_all()
            .build()
            .map_err(ExitError::failure)?;
        let initialization =
            ringtail_cassandra::init(&options, &self.replication, identity.cluster);
        runtime.block_on(initialization).map_err(to_exit_error)?;
        let result = json!({
            "keyspace": options.keyspace,
            "cluster": identity.cluster,
            "schema": SCHEMA_VERSION,
        });
        let output = Output { is_json: self.json };
        output.print(&result, |result| {
            let (keyspace, cluster) = (field(result, "keyspace"), field(result, "cluster"));
            format!("keyspace {keyspace} belongs to cluster {cluster}")
        })
    }
}

fn to_exit_error(error: MirrorError) -> ExitError {
    let exit = match &error {
        error if error.is_outage() => ExitKind::Unreachable,
        MirrorError::BadOptions { .. } => ExitKind::Usage,
        _ => ExitKind::Rejected,
    };
    ExitError::new(exit, error)
}

/// Parses `3` or `east=3,west=2`.
fn parse_replication(text: &str) -> Result<Replication, String> {
    if let Ok(replicas) = text.parse() {
        return Ok(Replication::Everywhere(replicas));
    }
    let datacenter = |part: &str| {
        let (name, replicas) = part.split_once('=')?;
        Some((name.trim().to_owned(), replicas.trim().parse().ok()?))
    };
    let datacenters: Option<_> = text.split(',').map(datacenter).collect();
    let message = "expected a replication factor, or one for each data centre: 3, or east=3,west=2";
    datacenters
        .map(Replication::Datacenters)
        .ok_or_else(|| message.to_owned())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn replication_is_a_number_or_one_for_each_data_centre() {
        assert_eq!(parse_replication("3"), Ok(Replication::Everywhere(3)));
        let datacenters = [("east".to_owned(), 3), ("west".to_owned(), 2)].into();
        let expected = Replication::Datacenters(datacenters);
        assert_eq!(parse_replication("east=3, west=2"), Ok(expected));
        for text in ["", "east", "east=", "east=x", "300", "east=3,"] {
            assert!(parse_replication(text).is_err(), "{text:?}");
        }
    }
}
