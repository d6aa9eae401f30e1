//! `ringtail rates …`.

use std::{
    fs::File,
    io::{self, Read},
    path::{Path, PathBuf},
};

use clap::{Args, Subcommand};
use ringtail_api_model::{RATES_FILE_BYTES_MAX, RatesDocument, RatesReceipt};

use super::{
    client::Client,
    output::{Output, field_table},
};
use crate::exit::{ExitError, ExitKind};

const ROUTE: &str = "/api/v1/rates";

#[derive(Args)]
pub struct RatesArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Add or replace rates from a CSV file of the European Central Bank.
    Load(LoadArguments),
    /// Show the days and the latest rate of each currency.
    Status,
}

#[derive(Args)]
struct LoadArguments {
    /// A file such as eurofxref-hist.csv or eurofxref.csv, or `-` for standard input.
    file: PathBuf,
    /// The order of day and month, if the file is ambiguous.
    #[arg(long, value_parser = ["dmy", "mdy"])]
    date_order: Option<String>,
    /// The decimal mark, if the file is ambiguous.
    #[arg(long, value_parser = ["point", "comma"])]
    decimal_mark: Option<String>,
}

pub(super) async fn run(
    arguments: RatesArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::Load(arguments) => load(arguments, client, output).await,
        Command::Status => {
            let rates = client.get::<RatesDocument>(ROUTE).await?;
            output.show(&rates, |rates| match rates.days {
                0 => summary(rates),
                _ => {
                    let table =
                        field_table!(rates.currencies; currency, days, first_day, last_day, rate);
                    format!("{}\n\n{table}", summary(rates))
                }
            })
        }
    }
}

async fn load(arguments: LoadArguments, client: &Client, output: Output) -> Result<(), ExitError> {
    let bytes = read(&arguments.file).map_err(|error| {
        ExitError::new(
            ExitKind::Input,
            format!("cannot read {}: {error}", arguments.file.display()),
        )
    })?;
    let options = [
        ("date_order", arguments.date_order),
        ("decimal_mark", arguments.decimal_mark),
    ];
    let options = options
        .into_iter()
        .filter_map(|(name, value)| Some(format!("{name}={}", value?)));
    let path = format!("{ROUTE}?{}", Vec::from_iter(options).join("&"));
    let receipt = client
        .try_post(&path, (bytes, "application/octet-stream"))
        .await;
    output.show(&receipt.map_err(|failed| failed.error)?, |receipt| {
        let RatesReceipt {
            added,
            changed,
            unchanged,
            table,
        } = receipt;
        format!(
            "Rates: {added} added, {changed} changed, {unchanged} unchanged.\n{}",
            summary(table)
        )
    })
}

fn read(path: &Path) -> io::Result<Vec<u8>> {
    let source: Box<dyn Read> = if path == Path::new("-") {
        Box::new(io::stdin())
    } else {
        Box::new(File::open(path)?)
    };
    let mut bytes = Vec::new();
    source
        .take(RATES_FILE_BYTES_MAX as u64 + 1)
        .read_to_end(&mut bytes)?;
    if bytes.len() > RATES_FILE_BYTES_MAX {
        return Err(io::Error::other(format!(
            "it is larger than {} MiB",
            RATES_FILE_BYTES_MAX >> 20
        )));
    }
    Ok(bytes)
}

fn summary(rates: &RatesDocument) -> String {
    match rates.first_day.as_ref().zip(rates.last_day.as_ref()) {
        Some((first, last)) => format!("The table has euro rates from {first} to {last}."),
        None => "No exchange rates are loaded; run `ringtail rates load FILE`.".to_owned(),
    }
}
