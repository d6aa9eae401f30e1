//! `ringtail site …`

use clap::{Args, Subcommand};
use ringtail_api_model::{
    DeletedSiteDocument, DeletedSiteList, NewSite, SiteDocument, SiteList, SitePatch,
};

use super::{
    client::{Client, encoded},
    erase,
    output::{Output, field_table, print_note},
    site_settings::{SiteSettings, render_site},
};
use crate::exit::{ExitError, ExitKind};

const DELETED_SITES: &str = "/api/v1/deleted-sites";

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
        #[command(flatten)]
        site: SiteSelector,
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
        #[command(flatten)]
        site: SiteSelector,
        /// Confirm the deletion, which cannot be undone.
        #[arg(long)]
        yes: bool,
        /// Return without waiting until the data is purged from the disks.
        #[arg(long)]
        detach: bool,
        /// Keep the data for seven days, in which the site can be restored. This needs no confirmation.
        #[arg(long, conflicts_with = "detach")]
        restorable: bool,
    },
    /// List the deleted sites that can be restored.
    Deleted,
    /// Restore a deleted site.
    Restore {
        /// The id from `ringtail site deleted`, or the domain for its most recently deleted site.
        site: String,
    },
    /// Purge the data of a deleted site now. This cannot be undone.
    Purge {
        /// The id from `ringtail site deleted`.
        id: u64,
        /// Confirm the purge.
        #[arg(long, required = true)]
        yes: bool,
    },
    /// Pause or resume counting a site's events.
    Pause {
        #[command(flatten)]
        site: SiteSelector,
        /// Resume counting.
        #[arg(long)]
        resume: bool,
    },
    /// Change a site's settings.
    Set {
        #[command(flatten)]
        site: SiteSelector,
        /// The IANA name of the time zone that defines the site's days. Existing events are reprocessed in the
        /// background, and the site keeps its old zone until that is complete.
        #[arg(long, value_name = "TZ")]
        timezone: Option<String>,
        #[command(flatten)]
        settings: SiteSettings,
    },
}

#[derive(Args)]
#[group(required = true, multiple = false)]
struct SiteSelector {
    /// The site's domain. Either this argument or `--site` is required.
    domain: Option<String>,
    /// The site's domain, as in other commands.
    #[arg(long, value_name = "DOMAIN")]
    site: Option<String>,
}

impl SiteSelector {
    fn into_domain(self) -> String {
        self.domain
            .or(self.site)
            .expect("the group requires one of its arguments")
    }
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
        Command::Show { site } => {
            let domain = site.into_domain();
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
        Command::Delete {
            site,
            restorable: true,
            ..
        } => delete_restorably(&site.into_domain(), client, output).await,
        Command::Deleted => {
            let sites = client.get::<DeletedSiteList>(DELETED_SITES).await?;
            output.show(
                &sites,
                |list| field_table!(list.sites; domain, id, deleted, restorable_until),
            )
        }
        Command::Restore { site } => restore(&site, client, output).await,
        Command::Purge { id, .. } => {
            let started = client.delete(&format!("{DELETED_SITES}/{id}")).await?;
            erase::follow(started, false, client, output).await
        }
        Command::Delete { yes: false, .. } => {
            let message =
                "deleting a site cannot be undone; pass `--yes` to confirm, or `--restorable`";
            Err(ExitError::new(ExitKind::Usage, message))
        }
        Command::Delete { site, detach, .. } => {
            let domain = site.into_domain();
            let started = client.delete(&path_of(&domain)).await?;
            erase::follow(started, detach, client, output).await
        }
        Command::Pause { site, resume } => {
            let domain = site.into_domain();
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
            site,
            timezone,
            settings,
        } => {
            let domain = site.into_domain();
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

async fn delete_restorably(domain: &str, client: &Client, output: Output) -> Result<(), ExitError> {
    let path = format!("{}/delete-restorably", path_of(domain));
    let deleted = client.post_empty::<DeletedSiteDocument>(&path).await?;
    output.show(&deleted, |site| {
        format!(
            "deleted {}; it can be restored until {}",
            site.domain, site.restorable_until
        )
    })
}

async fn restore(site: &str, client: &Client, output: Output) -> Result<(), ExitError> {
    let id = match site.parse::<u64>() {
        Ok(id) => id,
        Err(_) => {
            let deleted = client
                .get::<DeletedSiteList>(DELETED_SITES)
                .await?
                .body
                .sites;
            let found = deleted
                .iter()
                .find(|deleted| deleted.domain.eq_ignore_ascii_case(site));
            let unknown = || {
                ExitError::new(
                    ExitKind::Rejected,
                    format!("there is no deleted site {site:?}"),
                )
            };
            found.ok_or_else(unknown)?.id.0
        }
    };
    let restored = client
        .post_empty::<SiteDocument>(&format!("{DELETED_SITES}/{id}/restore"))
        .await?;
    output.show(&restored, |site| format!("restored {}", site.domain))
}

fn path_of(domain: &str) -> String {
    format!("/api/v1/sites/{}", encoded(domain))
}

#[cfg(test)]
mod tests {
    use clap::Parser;

    use super::*;

    #[derive(Parser)]
    struct TestCommandLine {
        #[command(subcommand)]
        command: Command,
    }

    fn selected_domain(line: &str) -> Option<String> {
        match TestCommandLine::try_parse_from(line.split(' '))
            .ok()?
            .command
        {
            Command::Show { site }
            | Command::Delete { site, .. }
            | Command::Pause { site, .. }
            | Command::Set { site, .. } => Some(site.into_domain()),
            _ => None,
        }
    }

    #[test]
    fn site_is_given_once_as_an_argument_or_an_option() {
        for command in ["show", "delete", "pause", "set"] {
            for (arguments, expected) in [
                (" shop.test", Some("shop.test")),
                (" --site shop.test", Some("shop.test")),
                (" shop.test --site blog.test", None),
                ("", None),
            ] {
                let line = format!("site {command}{arguments}");
                assert_eq!(selected_domain(&line).as_deref(), expected, "{line}");
            }
        }
    }
}
