//! `ringtail restore`: the first node of a new ring, out of a backup or the mirror.

use std::path::PathBuf;

use clap::Args;
use ringtail_cli::{Output, groups_table, print_note};
use serde_json::json;

use crate::{
    config::{Config, Flags},
    exit::ExitError,
    restore::{Wanted, restore},
};

#[derive(Args)]
pub(super) struct Arguments {
    /// Where the backup is: `s3://BUCKET/PREFIX?…` or `file:///DIRECTORY`; or the mirror: `cql://HOST:PORT,…/KEYSPACE`.
    #[arg(long, value_name = "URL")]
    from: String,
    /// The backup's name; the latest without it.
    #[arg(long, value_name = "NAME")]
    backup: Option<String>,
    /// The new data directory; it is made, or has to be empty.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Where the new ring archives, if the configuration does not say so: `own`, or an address.
    #[arg(long, value_name = "PLACE")]
    archive: Option<String>,
    /// The file `salts` of a node of the old ring, if one is left: without it visitors of today count once more.
    #[arg(long, value_name = "FILE")]
    salts: Option<PathBuf>,
    /// Configuration file (TOML) that the node will have.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl Arguments {
    pub(super) fn run(self) -> Result<(), ExitError> {
        let flags = Flags {
            data_directory: Some(self.data_dir),
            ..Flags::default()
        };
        let mut config = Config::load(self.config, flags)?;
        if let Some(archive) = self.archive {
            config.archive = archive;
        }
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_all()
            .build()
            .map_err(ExitError::failure)?;
        let wanted = Wanted {
            from: self.from,
            backup: self.backup,
            salts: self.salts,
        };
        let restoring = restore(&config, &wanted, |group, bytes| {
            if !self.json {
                print_note(&format!("group {group}: {bytes} bytes"));
            }
        });
        let restored = runtime.block_on(restoring)?;
        let done = json!({
            "backup": restored.name,
            "cluster": restored.cluster,
            "data_directory": config.data_directory,
            "groups": restored.groups,
        });
        let output = Output { is_json: self.json };
        output.print(&done, groups_table)?;
        if !self.json {
            let directory = config.data_directory.display();
            print_note(&format!(
                "{directory} is node 1 of a new ring: start it with `ringtail serve --data-dir {directory}`"
            ));
        }
        Ok(())
    }
}
