//! `ringtail import list` and `ringtail import undo`.

use clap::Args;
use ringtail_api_model::{ImportDocument, ImportList, ImportState};
use serde_json::json;

use crate::{
    client::{Client, encoded},
    exit::{ExitError, ExitKind},
    output::{Output, listing},
    progress::poll_until_done,
};

#[derive(Args)]
pub(super) struct ListArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
}

#[derive(Args)]
pub(super) struct UndoArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The id that `ringtail import list` shows.
    id: u64,
    /// Return without waiting until the data is removed.
    #[arg(long)]
    detach: bool,
}

pub(super) async fn list(
    arguments: &ListArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let reply = client
        .get::<ImportList>(&list_path(&arguments.site))
        .await?;
    let columns = [
        "id", "name", "kind", "count", "from", "to", "started", "state",
    ];
    output.print(&reply.json, |list| listing(list, "imports", &columns))
}

pub(super) async fn undo(
    arguments: &UndoArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let (path, id) = (list_path(&arguments.site), arguments.id.to_string());
    let mut import: ImportDocument = client.delete(&format!("{path}/{id}")).await?.body;
    if import.state != ImportState::Undone && !arguments.detach {
        import = poll_until_done("undoing", async |bar| {
            bar.tick();
            let list: ImportList = client.get_with_retries(&path).await?.body;
            let import = list.imports.into_iter().find(|import| import.id == id);
            let import = import
                .ok_or_else(|| ExitError::failure(format!("import {id} is no longer listed")))?;
            Ok((import.state != ImportState::Undoing).then_some(import))
        })
        .await?;
    }
    let state = match import.state {
        ImportState::Undone => "is undone",
        ImportState::Undoing => "is being undone",
        ImportState::Finished | ImportState::Unfinished => {
            let reason = import
                .undo_error
                .as_deref()
                .unwrap_or("it was imported again");
            return Err(ExitError::new(
                ExitKind::Rejected,
                format!("cannot undo import {id}: {reason}"),
            ));
        }
    };
    output.print(&json!(import), |_| {
        format!("import {id} ({}) {state}", import.name)
    })
}

fn list_path(site: &str) -> String {
    format!("/api/v1/sites/{}/imports", encoded(site))
}
