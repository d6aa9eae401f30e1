//! `ringtail member …`

use clap::{Args, Subcommand, ValueEnum};
use ringtail_api_model::{
    Holding, HoldingList, MemberDocument, MemberPage, MemberRole, NewMember, RemovedMember,
};

use super::{
    client::{Client, encoded},
    output::{Output, field_table},
    user,
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct MemberArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Clone, Copy, ValueEnum)]
enum Role {
    /// View reports.
    Viewer,
    /// Also change settings, and import and export events.
    Editor,
    /// Also manage members and keys, and transfer and delete sites.
    Owner,
}

#[derive(Args)]
#[group(required = true, multiple = false)]
struct Target {
    /// The domain of the site.
    #[arg(long, value_name = "DOMAIN")]
    site: Option<String>,
    /// The id of the team, as shown by `ringtail site show`.
    #[arg(long, value_name = "ID")]
    team: Option<u64>,
}

#[derive(Subcommand)]
enum Command {
    /// Give an existing user a role, or change it.
    Add {
        #[command(flatten)]
        target: Target,
        /// The email address of the user.
        email: String,
        /// The role.
        #[arg(long)]
        role: Role,
    },
    /// List the members of a site or team.
    List {
        #[command(flatten)]
        target: Target,
    },
    /// Remove a member, and end the person's other roles, keys, links, reports and alerts.
    Remove {
        #[command(flatten)]
        target: Target,
        /// The email address of the user.
        email: String,
        /// The kinds of access to keep, separated by commas.
        #[arg(long, value_name = "KINDS", value_delimiter = ',', value_parser = ["role", "link", "report", "alert"])]
        keep: Vec<String>,
        /// Only list the access that would end.
        #[arg(long)]
        dry_run: bool,
    },
}

impl Target {
    fn path(&self) -> String {
        match &self.site {
            Some(site) => format!("/api/v1/sites/{}/members", encoded(site)),
            None => format!("/api/v1/teams/{}/members", self.team.unwrap_or_default()),
        }
    }
}

pub(super) async fn run(
    arguments: MemberArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::Add {
            target,
            email,
            role,
        } => {
            let role = match role {
                Role::Viewer => MemberRole::Viewer,
                Role::Editor => MemberRole::Editor,
                Role::Owner => MemberRole::Owner,
            };
            let member = client
                .post::<MemberDocument>(&target.path(), &NewMember { email, role })
                .await?;
            output.show(&member, |member| {
                format!("added {} as {}", member.email, member.role.name())
            })
        }
        Command::List { target } => {
            let members = client
                .get_all_pages::<MemberPage>(&format!("{}?limit=1000", target.path()), "members")
                .await?;
            output.show(
                &members,
                |page| field_table!(page.members; id, email, name, role, since),
            )
        }
        Command::Remove {
            target,
            email,
            keep,
            dry_run,
        } => {
            let path = format!("{}/{}", target.path(), user::find(client, &email).await?);
            let keep = keep.join(",");
            if dry_run {
                let list = client
                    .get::<HoldingList>(&format!("{path}/holdings?keep={keep}"))
                    .await?;
                return output.show(&list, |list| holdings_table(&list.holdings));
            }
            let removed = client
                .delete::<RemovedMember>(&format!("{path}?keep={keep}"))
                .await?;
            output.show(&removed, |removed| match &removed.holdings[..] {
                [] => format!("removed member {}", removed.id),
                holdings => format!(
                    "removed member {}\n{}",
                    removed.id,
                    holdings_table(holdings)
                ),
            })
        }
    }
}

fn holdings_table(holdings: &[Holding]) -> String {
    field_table!(holdings; site, kind, id, name, ends)
}
