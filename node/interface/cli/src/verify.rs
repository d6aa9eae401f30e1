//! `ringtail verify`: checks the files of all nodes and compares the replicas.

use clap::Args;
use ringtail_api_model::{LatestVerification, VerificationDocument};

use super::{
    client::{Client, Reply},
    output::{Output, field_table},
    progress,
};
use crate::exit::{ExitError, ExitKind};

const PATH: &str = "/api/v1/ring/verification";

#[derive(Args)]
pub struct VerifyArguments {}

pub(super) async fn run(
    _arguments: VerifyArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    client.post_empty::<LatestVerification>(PATH).await?;
    let finished = progress::poll_until_done("verify", async |bar| {
        let latest = client.get_with_retries::<LatestVerification>(PATH).await?;
        let Some(verification) = &latest.body.verification else {
            return Err(ExitError::failure(
                "the node was restarted during the verification",
            ));
        };
        bar.set_length(verification.checks as u64);
        bar.set_position(verification.checks_done as u64);
        bar.set_message(format!("{} findings", verification.findings.len()));
        let reply = verification
            .finished
            .map(|_| Reply::parse(latest.raw("verification").clone()));
        reply.transpose()
    });
    let finished: Reply<VerificationDocument> = finished.await?;
    output.show(&finished, render)?;
    if finished.body.findings.is_empty() {
        Ok(())
    } else {
        Err(ExitError::silent(ExitKind::AtRisk))
    }
}

fn render(verification: &VerificationDocument) -> String {
    if verification.findings.is_empty() {
        return format!(
            "{} checks found no damage and no differences",
            verification.checks
        );
    }
    field_table!(verification.findings; node, group, text)
}
