//! `ringtail goal …`

use clap::{Args, Subcommand};
use ringtail_api_model::{GoalDocument, GoalList, NewGoal, RemovedGoal};

use super::{
    client::{Client, encoded},
    output::{Output, field_table},
};
use crate::exit::ExitError;

#[derive(Args)]
pub struct GoalArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Add a goal. It also applies to past events.
    Add {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        /// The name of the goal.
        name: String,
        /// The name of the events that complete the goal.
        #[arg(
            long,
            value_name = "NAME",
            conflicts_with = "page",
            required_unless_present = "page"
        )]
        event: Option<String>,
        /// The pattern of the pages whose views complete the goal. `*` matches any characters except `/`, and `**`
        /// matches any characters.
        #[arg(long, value_name = "PATTERN")]
        page: Option<String>,
    },
    /// List the goals of a site.
    List {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
    },
    /// Remove a goal. Its events are not deleted.
    Remove {
        /// The site's domain.
        #[arg(long, value_name = "DOMAIN")]
        site: String,
        /// The goal's id, as shown by `ringtail goal list`.
        id: u64,
    },
}

pub(super) async fn run(
    arguments: GoalArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    match arguments.command {
        Command::Add {
            site,
            name,
            event,
            page,
        } => {
            let path = format!("/api/v1/sites/{}/goals", encoded(&site));
            let goal = client
                .post::<GoalDocument>(&path, &NewGoal { name, event, page })
                .await?;
            output.show(&goal, |goal| {
                format!("added goal {} ({})", goal.name, goal.id)
            })
        }
        Command::List { site } => {
            let path = format!("/api/v1/sites/{}/goals", encoded(&site));
            let goals = client.get::<GoalList>(&path).await?;
            output.show(
                &goals,
                |list| field_table!(list.goals; id, name, event, page, since),
            )
        }
        Command::Remove { site, id } => {
            let path = format!("/api/v1/sites/{}/goals/{id}", encoded(&site));
            let removed = client.delete::<RemovedGoal>(&path).await?;
            output.show(&removed, |_| format!("removed goal {id}"))
        }
    }
}
