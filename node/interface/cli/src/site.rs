//! `ringtail site …`

use clap::{Args, Subcommand};
use ringtail_api_model::{NewSite, SiteDocument, SiteList, SitePatch};

use super::{
    client::{Client, encoded},
    erase,
    output::{Output, field_table, print_note},
    site_settings::{SiteSettings, render_site},
};
use crate::exit::{ExitError, ExitKind};

#[derive(Args)]
pub struct SiteArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Add a site.
    Add {
        /// The site's domain, for example `example.com`, or its URL.
        domain: String,
        /// The IANA name of the time zone that defines the site's days.
        #[arg(long, value_name = "TZ", default_value = "UTC")]
        timezone: String,
        #[command(flatten)]
        settings: SiteSettings,
    },
    /// List all sites.
    List,
    /// Show a site's settings.
    Show {
        /// The site's domain.
        domain: String,
    },
    /// Change a site's domain. Its history is preserved.
    Rename {
        /// The current domain.
        domain: String,
        /// The new domain.
        to: String,
    },
    /// Delete a site and all its data from the archive and the ring's disks.
    Delete {
        /// The site's domain.
        #[arg(long = "site", value_name = "DOMAIN")]
        domain: String,
        /// Confirm the deletion, which cannot be undone.
        #[arg(long)]
        yes: bool,
        /// Return without waiting until the data is purged from the disks.
        #[arg(long)]
        detach: bool,
    },
    /// Pause or resume counting a site's events.
    Pause {
        /// The site's domain.
        domain: String,
        /// Resume counting.
        #[arg(long)]
        resume: bool,
    },
    /// Change a site's settings.
    Set {
        /// The site's domain.
        domain: String,
        /// The IANA name of the time zone that defines the site's days. Existing events are reprocessed in the
        /// background, and the site keeps its old zone until that is complete.
        #[arg(long, value_name = "TZ")]
        timezone: Option<String>,
        #[command(flatten)]
        settings: SiteSettings,
    },
}

pub(super) async fn run(
    arguments: SiteArguments,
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
                team: None,
            };
            let mut site = client.post::<SiteDocument>("/api/v1/sites", &body).await?;
            if !settings.is_empty() {
                let set = client
                    .patch(&path_of(&site.body.domain), &SitePatch::from(settings))
                    .await;
                site = set.map_err(|error| {
                    let message = format!(
                        "{domain} was added, but its settings could not be applied: {error}"
                    );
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
            output.show(&site, |body| render_site(&body.domain, &site.json))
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
            let message = "deleting a site cannot be undone; pass `--yes` to confirm";
            Err(ExitError::new(ExitKind::Usage, message))
        }
        Command::Delete { domain, detach, .. } => {
            let started = client.delete(&path_of(&domain)).await?;
            erase::follow(started, detach, client, output).await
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
                let state = if resume { "is resumed" } else { "is paused" };
                format!("{} {state}", site.domain)
            })
        }
        Command::Set {
            timezone: None,
            settings,
            ..
        } if settings.is_empty() => {
            let message = "no setting was given; see `ringtail site set --help`";
            Err(ExitError::new(ExitKind::Usage, message))
        }
        Command::Set {
            domain,
            timezone,
            settings,
        } => {
            let change = SitePatch {
                timezone,
                ..SitePatch::from(settings)
            };
            let site = client
                .patch::<SiteDocument>(&path_of(&domain), &change)
                .await?;
            if let Some(timezone) = change.timezone
                && !timezone.trim().eq_ignore_ascii_case(&site.body.timezone)
            {
                print_note(&format!(
                    "the site changes to {timezone} once its events are reprocessed; `ringtail reprocess status \
                     --site {domain}` shows the progress"
                ));
            }
            output.show(&site, |body| render_site(&body.domain, &site.json))
        }
    }
}

fn path_of(domain: &str) -> String {
    format!("/api/v1/sites/{}", encoded(domain))
}
