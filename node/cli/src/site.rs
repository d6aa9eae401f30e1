//! `ringtail site …`

use clap::{Args, Subcommand};
use ringtail_api_model::{NewSite, SiteDocument, SiteList, SitePatch};

use super::{
    client::{Client, encoded},
    erase,
    output::{Output, field_table},
    site_settings::{SiteSettings, described},
};
use crate::exit::{Exit, ExitError};

#[derive(Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Add a site.
    Add {
        /// Its domain, for example `example.com`.
        domain: String,
        /// IANA name of the zone of its days.
        #[arg(long, value_name = "TZ", default_value = "UTC")]
        timezone: String,
        #[command(flatten)]
        settings: SiteSettings,
    },
    /// List all sites.
    List,
    /// Show all that is set for a site.
    Show {
        /// The site's domain.
        domain: String,
    },
    /// Give a site another domain; its history stays.
    Rename {
        /// The domain now.
        domain: String,
        /// The domain from now on.
        to: String,
    },
    /// Delete a site, its past, and all that is left of it on the disks of the ring.
    Delete {
        /// The site's domain.
        #[arg(long = "site", value_name = "DOMAIN")]
        domain: String,
        /// It cannot be undone.
        #[arg(long)]
        yes: bool,
        /// Do not wait until the disks are cleared.
        #[arg(long)]
        detach: bool,
    },
    /// Stop counting a site, or go on with it.
    Pause {
        /// The site's domain.
        domain: String,
        /// Go on.
        #[arg(long)]
        resume: bool,
    },
    /// Change what is set for a site.
    Set {
        /// The site's domain.
        domain: String,
        #[command(flatten)]
        settings: SiteSettings,
    },
}

pub(super) async fn run(
    arguments: Arguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::Add {
            domain,
            timezone,
            settings,
        } => {
            let body = NewSite {
                domain: domain.clone(),
                timezone,
            };
            let mut site = client.post::<SiteDocument>("/api/v1/sites", &body).await?;
            if !settings.is_empty() {
                let set = client
                    .patch(&path_of(&domain), &SitePatch::from(settings))
                    .await;
                site = set.map_err(|error| {
                    let message = format!("{domain} is added, but nothing is set for it: {error}");
                    ExitError::new(error.exit, message)
                })?;
            }
            output.show(&site, |site| {
                format!("added {} ({})", site.domain, site.timezone)
            })
        }
        Command::List => {
            let sites = client.get::<SiteList>("/api/v1/sites").await?;
            output.show(
                &sites,
                |list| field_table!(list.sites; domain, timezone, paused, id, aliases),
            )
        }
        Command::Show { domain } => {
            let site = client.get::<SiteDocument>(&path_of(&domain)).await?;
            output.show(&site, |body| described(&body.domain, &site.json))
        }
        Command::Rename { domain, to } => {
            let change = SitePatch {
                domain: Some(to),
                ..SitePatch::default()
            };
            let site = client
                .patch::<SiteDocument>(&path_of(&domain), &change)
                .await?;
            output.show(&site, |site| format!("{domain} is now {}", site.domain))
        }
        Command::Delete { yes: false, .. } => {
            let message = "a deleted site cannot be brought back: say `--yes`";
            Err(ExitError::new(Exit::Usage, message))
        }
        Command::Delete { domain, detach, .. } => {
            let begun = client.delete(&path_of(&domain)).await?;
            erase::follow(begun, detach, client, output).await
        }
        Command::Pause { domain, resume } => {
            let change = SitePatch {
                paused: Some(!resume),
                ..SitePatch::default()
            };
            let site = client
                .patch::<SiteDocument>(&path_of(&domain), &change)
                .await?;
            output.show(&site, |site| {
                let state = if resume { "counts again" } else { "is paused" };
                format!("{} {state}", site.domain)
            })
        }
        Command::Set { settings, .. } if settings.is_empty() => {
            let message = "name what is to be set: `ringtail site set --help`";
            Err(ExitError::new(Exit::Usage, message))
        }
        Command::Set { domain, settings } => {
            let site = client
                .patch::<SiteDocument>(&path_of(&domain), &SitePatch::from(settings))
                .await?;
            output.show(&site, |body| described(&body.domain, &site.json))
        }
    }
}

fn path_of(domain: &str) -> String {
    format!("/api/v1/sites/{}", encoded(domain))
}
