//! `ringtail key …`

use clap::{Args, Subcommand, ValueEnum};
use ringtail_api_model::{CreatedKey, KeyDocument, KeyPage, NewApiKey};

use super::{
    client::{Client, encoded},
    output::{Output, field_table},
};
use crate::exit::ExitError;

/// The number of keys requested per page.
const PAGE_KEYS: usize = 10_000;

#[derive(Args)]
pub struct KeyArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Clone, Copy, ValueEnum)]
enum Scope {
    /// Run report queries.
    Read,
    /// Send events with their own visitor id, address and user agent, and run imports.
    Write,
    /// Perform all operations.
    Admin,
}

#[derive(Subcommand)]
enum Command {
    /// Add a key. Its secret is shown only once.
    Add {
        /// The domain of the site that the key is limited to. By default, the key applies to all sites.
        #[arg(long, value_name = "DOMAIN")]
        site: Option<String>,
        /// The key's permissions.
        #[arg(long)]
        scope: Scope,
        /// A descriptive name for the key.
        #[arg(long, default_value = "")]
        name: String,
        /// The number of days until the key expires. By default, it never expires.
        #[arg(long, value_name = "DAYS")]
        expires_days: Option<u32>,
    },
    /// List keys.
    List {
        /// List only the keys of this site.
        #[arg(long, value_name = "DOMAIN")]
        site: Option<String>,
    },
    /// Revoke a key.
    Revoke {
        /// The key's id, not its secret.
        id: String,
    },
}

pub(super) async fn run(
    arguments: KeyArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::Add {
            site,
            scope,
            name,
            expires_days,
        } => {
            let scope = match scope {
                Scope::Read => "read",
                Scope::Write => "write",
                Scope::Admin => "admin",
            };
            let body = NewApiKey {
                site,
                scope: scope.to_owned(),
                name,
                expires_days,
                expires_unix_ms: None,
            };
            let key = client.post::<CreatedKey>("/api/v1/keys", &body).await?;
            output.show(&key, |key| key.secret.clone())
        }
        Command::List { site } => {
            let site = site.map(|site| format!("&site={}", encoded(&site)));
            let path = format!("/api/v1/keys?limit={PAGE_KEYS}{}", site.unwrap_or_default());
            let keys = client.get_all_pages::<KeyPage>(&path, "keys").await?;
            output.show(
                &keys,
                |page| field_table!(page.keys; id, name, scope, site, last_used, expires, revoked),
            )
        }
        Command::Revoke { id } => {
            let path = format!("/api/v1/keys/{}", encoded(&id));
            let key = client.delete::<KeyDocument>(&path).await?;
            output.show(&key, |key| format!("revoked {}", key.id))
        }
    }
}
