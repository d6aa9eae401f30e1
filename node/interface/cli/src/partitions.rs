//! `ringtail partitions`, which shows and raises the number of partitions.

use std::time::Duration;

use clap::Args;
use ringtail_api_model::{PartitionsChange, PartitionsDocument, SplitDocument};

use super::{
    client::Client,
    output::{Output, print_note},
};
use crate::exit::ExitError;

const PATH: &str = "/api/v1/ring/partitions";
const POLL_INTERVAL: Duration = Duration::from_millis(500);

#[derive(Args)]
pub struct PartitionsArguments {
    /// The new number of partitions, up to 256. The current number cancels the splits that have not switched yet.
    count: Option<u32>,
    /// Give the slot of this site a further partition to itself.
    #[arg(long, value_name = "DOMAIN", conflicts_with = "count")]
    isolate: Option<String>,
    /// Return without waiting for the splits.
    #[arg(long)]
    no_wait: bool,
}

pub(super) async fn run(
    arguments: PartitionsArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let PartitionsArguments {
        count,
        isolate: site,
        no_wait,
    } = arguments;
    if count.is_none() && site.is_none() {
        return output.show(&client.get(PATH).await?, describe);
    }
    let mut state = client
        .patch::<PartitionsDocument>(PATH, &PartitionsChange { count, site })
        .await?;
    while !no_wait && (state.body.count < state.body.target || state.body.split.is_some()) {
        tokio::time::sleep(POLL_INTERVAL).await;
        let next = client.get_with_retries::<PartitionsDocument>(PATH).await?;
        if next.body.split.is_some() && next.body != state.body {
            print_note(&describe(&next.body));
        }
        state = next;
    }
    output.show(&state, describe)
}

fn describe(
    PartitionsDocument {
        count,
        target,
        split,
    }: &PartitionsDocument,
) -> String {
    match split {
        Some(SplitDocument {
            parent,
            child,
            stage,
        }) => format!("partitions: {count} of {target}; splitting {child} from {parent}: {stage}"),
        None if count < target => format!("partitions: {count} of {target}"),
        None => format!("partitions: {count}"),
    }
}
