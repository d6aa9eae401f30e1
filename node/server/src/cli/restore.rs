//! The `ringtail restore` command, which creates the first node of a new ring from a backup or the mirror.

use std::path::PathBuf;

use clap::Args;
use ringtail_backup::SURVIVOR_SUFFIX;
use ringtail_cli::{Output, groups_table, print_note, time_text};
use serde_json::json;

use crate::{
    config::{Config, ConfigFlags},
    exit::ExitError,
    restore::{RestoreRequest, restore},
};

#[derive(Args)]
pub(super) struct RestoreArguments {
    /// Location of the backup (`s3://BUCKET/PREFIX?…` or `file:///DIRECTORY`) or of the mirror
    /// (`cql://HOST:PORT,…/KEYSPACE`).
    #[arg(long, value_name = "URL")]
    from: String,
    /// Name of the backup; defaults to the latest.
    #[arg(long, value_name = "NAME")]
    backup: Option<String>,
    /// New data directory; must be empty or not exist yet.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Archive location of the new ring, `own` or a URL; overrides the configuration.
    #[arg(long, value_name = "PLACE")]
    archive: Option<String>,
    /// The `salts` file of a node of the old ring; without it, today's visitors are counted again.
    #[arg(long, value_name = "FILE")]
    salts: Option<PathBuf>,
    /// Configuration file (TOML) of the new node.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl RestoreArguments {
    pub(super) fn run(self) -> Result<(), ExitError> {
        let flags = ConfigFlags {
            data_directory: Some(self.data_dir),
            ..ConfigFlags::default()
        };
        let mut config = Config::load(self.config, flags)?;
        if let Some(archive) = self.archive {
            config.archive = archive;
        }
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_all()
            .build()
            .map_err(ExitError::failure)?;
        let request = RestoreRequest {
            from: self.from,
            backup: self.backup,
            salts: self.salts,
        };
        let restoring = restore(&config, &request, |group, bytes| {
            if !self.json {
                print_note(&format!("group {group}: {bytes} bytes"));
            }
        });
        let restored = runtime.block_on(restoring)?;
        let mut warnings = vec![format!(
            "keys that were revoked after {} work again, as do shared links that were withdrawn since then; check \
             `ringtail key list` before you serve clients",
            time_text(restored.metadata_time)
        )];
        if restored.name.ends_with(SURVIVOR_SUFFIX) {
            warnings.push(format!(
                "backup {} was made without a majority, so it may lack the newest acknowledged events",
                restored.name
            ));
        }
        let result = json!({
            "backup": restored.name,
            "cluster": restored.cluster,
            "data_directory": config.data_directory,
            "groups": restored.groups,
            "warnings": warnings,
        });
        let output = Output { is_json: self.json };
        output.print(&result, groups_table)?;
        if !self.json {
            print_note(&warnings.join("\n"));
            let directory = config.data_directory.display();
            print_note(&format!(
                "{directory} is node 1 of a new ring: start it with `ringtail serve --data-dir {directory}`"
            ));
        }
        Ok(())
    }
}
