//! `ringtail import plausible` and `ringtail import ga4`

use std::path::PathBuf;

use clap::Args;
use indicatif::ProgressBar;
use ringtail_api_model::TotalsReceipt;

use super::{retry::RetryPolicy, totals_upload::TotalsUpload};
use crate::{
    client::{Client, encoded},
    exit::ExitError,
    output::{Output, print_note},
};

#[derive(Args)]
pub(super) struct TotalsArguments {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The order of day and month in ambiguous dates such as 01/02/2024.
    #[arg(long, value_name = "ORDER", value_parser = ["dmy", "mdy"])]
    date_order: Option<String>,
    /// The decimal mark of ambiguous numbers such as 1.000.
    #[arg(long, value_name = "MARK", value_parser = ["point", "comma"])]
    decimal_mark: Option<String>,
    /// Read the files without storing anything.
    #[arg(long)]
    dry_run: bool,
    /// CSV files, folders of them, or ZIP archives. Each archive is one import, and all CSV files together are one.
    #[arg(required = true, value_name = "FILE")]
    files: Vec<PathBuf>,
}

pub(super) async fn run(
    product: &str,
    arguments: TotalsArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let retries = RetryPolicy::new(ProgressBar::hidden());
    for upload in TotalsUpload::read_all(&arguments.files)? {
        let path = request_path(product, &upload.name, &arguments);
        let reply = loop {
            let body = (upload.bytes.clone(), "application/octet-stream");
            match client.try_post::<TotalsReceipt>(&path, body).await {
                Ok(reply) => break reply,
                Err(failure) => retries.wait(failure).await?,
            }
        };
        retries.record_progress();
        for note in &reply.body.notes {
            print_note(&format!("note: {note}"));
        }
        output.show(&reply, render)?;
    }
    Ok(())
}

fn request_path(product: &str, name: &str, arguments: &TotalsArguments) -> String {
    let parameters = [
        ("site", Some(arguments.site.as_str())),
        ("name", Some(name)),
        ("date_order", arguments.date_order.as_deref()),
        ("decimal_mark", arguments.decimal_mark.as_deref()),
        ("dry_run", arguments.dry_run.then_some("true")),
    ];
    let parameters = parameters
        .into_iter()
        .filter_map(|(name, value)| Some(format!("&{name}={}", encoded(value?))));
    format!(
        "/api/v1/imports/totals?product={product}{}",
        String::from_iter(parameters)
    )
}

fn render(receipt: &TotalsReceipt) -> String {
    let TotalsReceipt {
        rows,
        days,
        from,
        to,
        ..
    } = receipt;
    let import = receipt.import.as_deref().unwrap_or("none (dry run)");
    let site = receipt.has_site_totals.then_some("site totals");
    let reports = site
        .into_iter()
        .chain(receipt.dimensions.iter().map(String::as_str));
    let reports = Vec::from_iter(reports).join(", ");
    format!(
        "import   {import}\nrows     {rows}\ndays     {days} ({from} to {to})\nreports  {reports}"
    )
}
