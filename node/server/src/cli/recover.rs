//! The `ringtail recover` command, which creates the first node of a new ring from the surviving nodes of a ring.

use std::path::{Path, PathBuf};

use clap::Args;
use ringtail_cli::{Output, print_note};
use serde_json::{Value, json};
use uuid::Uuid;

use crate::{
    config::{Config, ConfigFlags},
    exit::{ExitError, ExitKind},
    recover::{RecoveryPlan, RecoveryReport, RecoveryRequest, Survivors, recover},
};

#[derive(Args)]
pub(super) struct RecoverArguments {
    /// Data directory of a stopped surviving node, or a copy of it; repeat this for every survivor. Each group continues
    /// from its newest replica, and the salts, archives and spools are kept. Afterwards these nodes refuse to start,
    /// but their data is unchanged.
    #[arg(long, value_name = "DIR", required = true)]
    from: Vec<PathBuf>,
    /// New data directory; must be empty or not exist yet.
    #[arg(long, value_name = "DIR")]
    data_dir: PathBuf,
    /// Location of the ring's backups. The latest one supplies the partitions that the survivors lack or hold in an
    /// older state.
    #[arg(long, value_name = "URL")]
    backups: Option<String>,
    /// Archive of the old ring, if it is outside the data directories; repeatable. Its files are copied.
    #[arg(long, value_name = "URL")]
    old_archive: Vec<String>,
    /// Archive location of the new ring, `own` or an unused URL; overrides the configuration.
    #[arg(long, value_name = "PLACE")]
    archive: Option<String>,
    /// Configuration file (TOML) of the new node.
    #[arg(long, value_name = "FILE")]
    config: Option<PathBuf>,
    /// Accept the losses and create the new ring. Without this, the command only reports them and exits with code 2.
    #[arg(long)]
    yes: bool,
    /// Print JSON.
    #[arg(long)]
    json: bool,
}

impl RecoverArguments {
    pub(super) fn run(self) -> Result<(), ExitError> {
        let flags = ConfigFlags {
            data_directory: Some(self.data_dir),
            ..ConfigFlags::default()
        };
        let mut config = Config::load(self.config, flags)?;
        if let Some(archive) = self.archive {
            config.archive = archive;
        }
        let request = RecoveryRequest {
            survivors: self.from,
            old_archives: self.old_archive,
            backups: self.backups,
        };
        let runtime = tokio::runtime::Builder::new_multi_thread()
            .enable_all()
            .build()
            .map_err(ExitError::failure)?;
        let output = Output { is_json: self.json };
        runtime.block_on(run(&config, &request, self.yes, output))
    }
}

async fn run(
    config: &Config,
    request: &RecoveryRequest,
    is_confirmed: bool,
    output: Output,
) -> Result<(), ExitError> {
    let directory = &config.data_directory;
    let survivors = Survivors::lock(&request.survivors)?;
    if let Some(cluster) = survivors.finish_if_recovered_into(directory)? {
        return print_result(output, json!({}), cluster, directory);
    }
    let plan = RecoveryPlan::make(&survivors, request).await?;
    let report = RecoveryReport::new(&plan);
    let document = serde_json::to_value(&report).map_err(ExitError::failure)?;
    // With `--json`, stdout has a single document, which the result extends.
    if !is_confirmed || !output.is_json {
        output.print(&document, |_| report.to_string())?;
    }
    if !is_confirmed {
        let message =
            "nothing was changed; if the other nodes are lost for good, pass `--yes` to confirm";
        return Err(ExitError::new(ExitKind::Usage, message));
    }
    let recovering = recover(config, &survivors, &plan, |group| {
        if !output.is_json {
            print_note(&format!("group {group}: done"));
        }
    });
    let recovered = recovering.await?;
    if recovered.missing_objects > 0 {
        let files = recovered.missing_objects;
        print_note(&format!(
            "{files} archive files are missing or damaged and were not copied"
        ));
    }
    print_result(output, document, recovered.cluster, directory)
}

fn print_result(
    output: Output,
    mut document: Value,
    cluster: Uuid,
    directory: &Path,
) -> Result<(), ExitError> {
    if let Some(fields) = document.as_object_mut() {
        fields.insert("cluster".to_owned(), json!(cluster));
        fields.insert("data_directory".to_owned(), json!(directory));
    }
    let directory = directory.display();
    output.print(&document, |_| {
        format!(
            "{directory} is node 1 of a new ring: start it with `ringtail serve --data-dir {directory}`, then \
             join the other machines with empty directories. Give one new node an old peer address, so that \
             old members exit when they reconnect"
        )
    })
}
