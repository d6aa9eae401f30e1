//! `ringtail key …`

use clap::{Args, Subcommand, ValueEnum};
use ringtail_api_model::{CreatedKey, KeyDocument, KeyPage, NewApiKey};
use serde_json::{Value, json};

use super::{
    client::{Client, Reply, encoded},
    output::{Output, field_table},
};
use crate::exit::ExitError;

/// Keys asked for at once.
const PAGE_KEYS: usize = 10_000;

#[derive(Args)]
pub struct Arguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Clone, Copy, ValueEnum)]
enum Scope {
    /// Ask for reports.
    Read,
    /// Send events with their own visitor, address and user agent; import.
    Write,
    /// Everything.
    Admin,
}

#[derive(Subcommand)]
enum Command {
    /// Add a key; its secret is shown this once.
    Add {
        /// The site's domain; without it the key reaches all sites.
        #[arg(long, value_name = "DOMAIN")]
        site: Option<String>,
        /// What the key may do.
        #[arg(long)]
        scope: Scope,
        /// A name to know it by.
        #[arg(long, default_value = "")]
        name: String,
        /// Days until it expires; without it, it does not.
        #[arg(long, value_name = "DAYS")]
        expires_days: Option<u32>,
    },
    /// List keys.
    List {
        /// Those of one site only.
        #[arg(long, value_name = "DOMAIN")]
        site: Option<String>,
    },
    /// Make a key useless.
    Revoke {
        /// The key's id, not its secret.
        id: String,
    },
}

pub(super) async fn run(
    arguments: Arguments,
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
            let keys = all(client, site.as_deref()).await?;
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

/// One page after the other.
async fn all(client: &Client, site: Option<&str>) -> Result<Reply<KeyPage>, ExitError> {
    let of_site = site.map(|site| format!("&site={}", encoded(site)));
    let mut path = format!(
        "/api/v1/keys?limit={PAGE_KEYS}{}",
        of_site.unwrap_or_default()
    );
    let first = path.len();
    let mut keys = Vec::new();
    loop {
        let mut page = client.get::<KeyPage>(&path).await?;
        if let Some(Value::Array(more)) = page.json.get_mut("keys").map(Value::take) {
            keys.extend(more);
        }
        let Some(next) = &page.body.next else {
            return Reply::parse(json!({"keys": keys}));
        };
        path.truncate(first);
        path.push_str(&format!("&after={}", encoded(next)));
    }
}
