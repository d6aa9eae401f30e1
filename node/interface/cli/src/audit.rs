//! `ringtail audit`: prints the audit log.

use clap::Args;
use ringtail_api_model::AuditLogDocument;

use super::{
    client::Client,
    output::{Output, field_table},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct AuditArguments {
    /// The number of most recent changes to show.
    #[arg(long, default_value_t = 50)]
    limit: usize,
}

pub(super) async fn run(
    arguments: AuditArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let path = format!("/api/v1/audit?limit={}", arguments.limit);
    let audit = client.get::<AuditLogDocument>(&path).await?;
    output.show(
        &audit,
        |audit| field_table!(audit.records; at, who, what, why, refused),
    )
}
