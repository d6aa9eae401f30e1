//! `ringtail quota …` and `ringtail usage`.

use clap::{Args, Subcommand};
use ringtail_api_model::{QuotaDocument, UsagePage};
use serde_json::{Map, Value};

use super::{
    client::{Client, Reply, encoded},
    output::{Output, field_table, table, text_of},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct QuotaArguments {
    /// The site's domain. Without a site or team, the command concerns the defaults.
    #[arg(long, global = true, value_name = "DOMAIN")]
    site: Option<String>,
    /// The id of a team.
    #[arg(long, global = true, value_name = "ID", conflicts_with = "site")]
    team: Option<u64>,
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Show the limits in effect. The number 0 means no limit.
    Show,
    /// Change limits. This needs an admin key for all sites.
    Set {
        /// Limits such as `events_per_month=100000` or `suspended=true`. The value `default` removes an override.
        #[arg(required = true, value_name = "NAME=VALUE", value_parser = parse_limit)]
        limits: Vec<(String, Value)>,
    },
}

#[derive(Args)]
pub struct UsageArguments {
    /// The site's domain. The default is all sites of the key.
    #[arg(long, value_name = "DOMAIN")]
    site: Option<String>,
    /// The id of a team.
    #[arg(long, value_name = "ID")]
    team: Option<u64>,
    /// A month such as 2026-05. The default is the current month.
    #[arg(long)]
    month: Option<String>,
}

fn parse_limit(text: &str) -> Result<(String, Value), String> {
    let (name, value) = text.split_once('=').ok_or("expected NAME=VALUE")?;
    let value = match value {
        "default" => Value::Null,
        "true" | "false" => Value::Bool(value == "true"),
        number => {
            let invalid = |_| "the value must be a whole number, true, false or default";
            number.parse::<u64>().map_err(invalid)?.into()
        }
    };
    Ok((name.replace('-', "_"), value))
}

pub(super) async fn run(
    arguments: QuotaArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let path = match (&arguments.site, arguments.team) {
        (Some(site), _) => format!("/api/v1/sites/{}/quota", encoded(site)),
        (None, Some(team)) => format!("/api/v1/teams/{team}/quota"),
        (None, None) => "/api/v1/quota".to_owned(),
    };
    let quota: Reply<QuotaDocument> = match arguments.command {
        Command::Show => client.get(&path).await?,
        Command::Set { limits } => client.patch(&path, &Map::from_iter(limits)).await?,
    };
    let limits = quota.raw("limits").as_object().into_iter().flatten();
    let rows = limits.map(|(name, value)| {
        let is_set = quota.raw("overrides").get(name).is_some();
        let origin = if is_set { "override" } else { "default" };
        vec![name.clone(), text_of(value), origin.to_owned()]
    });
    let rows: Vec<_> = rows.collect();
    output.show(&quota, |_| table(&["limit", "value", "origin"], &rows))
}

pub(super) async fn usage(
    arguments: UsageArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let filters = [
        ("site", arguments.site),
        ("team", arguments.team.map(|id| id.to_string())),
        ("month", arguments.month),
    ];
    let filters = filters
        .iter()
        .filter_map(|(name, value)| Some(format!("&{name}={}", encoded(value.as_ref()?))));
    let filters: String = filters.collect();
    let (mut all, mut after) = (UsagePage::default(), Some(0));
    while let Some(site) = after {
        let path = format!("/api/v1/usage?after={site}{filters}");
        let page = client.get::<UsagePage>(&path).await?.body;
        all.sites.extend(page.sites);
        after = page.next;
    }
    let all = Reply::<UsagePage>::parse(serde_json::to_value(all).map_err(ExitError::failure)?)?;
    output.show(
        &all,
        |all| field_table!(all.sites; site, month, events, pageviews, events_per_month, suspended, team, former),
    )
}
