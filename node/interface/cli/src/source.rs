//! `ringtail source …`: the ids by which the clients of other analytics products name a site.

use std::{
    fs::File,
    io::{self, Read},
    path::PathBuf,
};

use clap::{ArgGroup, Args, Subcommand};
use ringtail_api_model::{
    NewSource, RemovedRecord, SiteDocument, SourceDocument, SourceList, SourcePatch, SourceVendor,
};

use super::{
    choice::choice,
    client::{Client, Reply, encoded},
    output::{Output, field_table, print_note},
};
use crate::exit::{ExitError, ExitKind};

const VENDORS: &[&str] = &[
    "ga4",
    "ga4_property",
    "segment",
    "posthog",
    "amplitude",
    "mixpanel",
    "snowplow",
    "matomo",
    "umami",
];
/// The maximum size of the input that holds a secret.
const SECRET_INPUT_BYTES_MAX: u64 = 4_096;

#[derive(Args)]
pub struct SourceArguments {
    #[command(subcommand)]
    command: SourceCommand,
}

#[derive(Subcommand)]
enum SourceCommand {
    /// Add a source and print how to point its clients at this server.
    Add {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        /// The product that issued the id. RudderStack uses `segment`.
        #[arg(value_parser = choice::<SourceVendor>(VENDORS))]
        vendor: SourceVendor,
        /// The id that its clients send, such as `G-ABC123DEF4`.
        public_id: String,
        #[command(flatten)]
        secret: SecretArguments,
    },
    /// List the sources of a site.
    List {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
    },
    /// Print how to point the clients of a source at this server.
    Show(SourceSelection),
    /// Set, replace or remove the secret of a source.
    #[command(group(
        ArgGroup::new("change")
            .required(true)
            .args(["secret", "secret_file", "secret_stdin", "no_secret"])
    ))]
    Set {
        #[command(flatten)]
        source: SourceSelection,
        #[command(flatten)]
        secret: SecretArguments,
        /// Remove the secret.
        #[arg(long)]
        no_secret: bool,
    },
    /// Remove a source. Its events are kept.
    Remove(SourceSelection),
}

#[derive(Args)]
struct SourceSelection {
    /// The site's domain.
    #[arg(long, value_name = "DOMAIN")]
    site: String,
    /// The id in the first column of the list command.
    id: u64,
}

#[derive(Args)]
#[group(multiple = false)]
struct SecretArguments {
    /// The vendor's secret, which is then trusted like a write key.
    #[arg(long, allow_hyphen_values = true)]
    secret: Option<String>,
    /// Read the secret from a file.
    #[arg(long, value_name = "FILE")]
    secret_file: Option<PathBuf>,
    /// Read the secret from standard input.
    #[arg(long)]
    secret_stdin: bool,
}

impl SourceSelection {
    fn path(&self) -> String {
        format!("{}/{}", sources_path(&self.site), self.id)
    }
}

impl SecretArguments {
    fn read(self) -> Result<Option<String>, ExitError> {
        let (name, text) = match self.secret_file {
            Some(path) => (
                path.display().to_string(),
                File::open(path).and_then(read_secret),
            ),
            None if self.secret_stdin => ("standard input".to_owned(), read_secret(io::stdin())),
            None => return Ok(self.secret),
        };
        text.map(Some)
            .map_err(|error| ExitError::new(ExitKind::Input, format!("{name}: {error}")))
    }
}

pub(super) async fn run(
    arguments: SourceArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        SourceCommand::Add {
            site,
            vendor,
            public_id,
            secret,
        } => {
            let new = NewSource {
                vendor,
                public_id,
                secret: secret.read()?,
            };
            let added: Reply<SourceDocument> = client.post(&sources_path(&site), &new).await?;
            output.show(&added, |source| {
                let id = source.origin.id;
                format!("added source {id}\n\n{}", render_instructions(source))
            })?;
            warn_without_currency(client, &site, vendor).await
        }
        SourceCommand::List { site } => {
            let list = client.get::<SourceList>(&sources_path(&site)).await?;
            output.show(&list, |list| {
                field_table!(list.sources; origin.id, vendor, public_id, has_secret, origin.made_by)
            })
        }
        SourceCommand::Show(selection) => {
            let source = find(client, &selection).await?;
            output.show(&source, render_instructions)?;
            warn_without_currency(client, &selection.site, source.body.vendor).await
        }
        SourceCommand::Set { source, secret, .. } => {
            let secret = secret.read()?;
            let action = if secret.is_some() { "set" } else { "removed" };
            let changed: Reply<SourceDocument> = client
                .patch(&source.path(), &SourcePatch { secret })
                .await?;
            output.show(&changed, |_| {
                format!("{action} the secret of source {}", source.id)
            })
        }
        SourceCommand::Remove(source) => {
            let removed = client.delete::<RemovedRecord>(&source.path()).await?;
            output.show(&removed, |_| format!("removed source {}", source.id))
        }
    }
}

fn sources_path(site: &str) -> String {
    format!("/api/v1/sites/{}/sources", encoded(site))
}

async fn find(
    client: &Client,
    selection: &SourceSelection,
) -> Result<Reply<SourceDocument>, ExitError> {
    let (id, path) = (selection.id, sources_path(&selection.site));
    let list = client.get::<SourceList>(&path).await?;
    let position = list.body.sources.iter().position(|it| it.origin.id == id);
    match position.and_then(|position| list.raw("sources").get(position)) {
        Some(source) => Reply::parse(source.clone()),
        None => Err(ExitError::new(
            ExitKind::Rejected,
            format!("there is no source {id}"),
        )),
    }
}

fn read_secret(input: impl Read) -> io::Result<String> {
    let mut input = input.take(SECRET_INPUT_BYTES_MAX + 1);
    let text = io::read_to_string(&mut input)?;
    if input.limit() == 0 {
        let message = format!("expected a secret, but found over {SECRET_INPUT_BYTES_MAX} bytes");
        return Err(io::Error::other(message));
    }
    // Files from Windows can start with a byte order mark.
    Ok(text.trim_start_matches('\u{feff}').to_owned())
}

fn render_instructions(source: &SourceDocument) -> String {
    let mut paragraphs = Vec::new();
    for instruction in &source.instructions {
        let code = instruction.code.replace('\n', "\n  ");
        paragraphs.push(format!("{}:\n  {code}", instruction.client));
    }
    let (note, accepts_secret) = match source.vendor {
        SourceVendor::Ga4 => (Some("gtag.js itself still loads from Google."), true),
        SourceVendor::Ga4Property => (
            Some("READ_KEY is a Ringtail read key. The gRPC port serves the same API."),
            false,
        ),
        SourceVendor::Snowplow | SourceVendor::Umami => (None, false),
        _ => (None, true),
    };
    paragraphs.extend(note.map(str::to_owned));
    if source.is_shared {
        paragraphs.push(
            "Another site on this server has or had the same id. Your site receives only the events that have\n\
             a URL on it, your secret or your write key. If you send other events, choose another id."
                .to_owned(),
        );
    }
    if accepts_secret {
        paragraphs.push(
            "SECRET is the source's secret or a Ringtail write key; keep it out of browsers and apps.\n\
             Events that carry it skip the rate limit per address, and their orders take precedence.\n\
             If the source has no secret, servers can also keep their current value."
                .to_owned(),
        );
    }
    paragraphs.join("\n\n")
}

async fn warn_without_currency(
    client: &Client,
    site: &str,
    vendor: SourceVendor,
) -> Result<(), ExitError> {
    if vendor != SourceVendor::Matomo {
        return Ok(());
    }
    let path = format!("/api/v1/sites/{}", encoded(site));
    let site = client.get::<SiteDocument>(&path).await?.body;
    if site.currency.is_empty() {
        print_note(&format!(
            "warning: Matomo sends no currency, so its revenue needs one: ringtail site set {} --currency EUR",
            site.domain
        ));
    }
    Ok(())
}
