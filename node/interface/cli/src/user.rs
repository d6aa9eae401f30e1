//! `ringtail user …`

use std::io::{BufRead as _, Read as _};

use clap::{Args, Subcommand};
use ringtail_api_model::{
    NewUser, PasswordLinkDocument, RemovedRecord, UserDocument, UserPage, UserPatch,
};

use super::{
    client::{Client, encoded},
    output::{Output, field_table, print_note},
};
use crate::exit::{ExitError, ExitKind};

/// More bytes than the longest password has.
const LINE_BYTES_MAX: u64 = 2_048;

#[derive(Args)]
pub struct UserArguments {
    #[command(subcommand)]
    command: Command,
}

#[derive(Subcommand)]
enum Command {
    /// Create an account.
    Add {
        /// The email address.
        email: String,
        /// Read the password from the first line of standard input. Without it, use `user password-link`.
        #[arg(long)]
        password_stdin: bool,
        /// The display name.
        #[arg(long, default_value = "")]
        name: String,
        /// Give the account the rights of an admin key for all sites.
        #[arg(long)]
        operator: bool,
    },
    /// List accounts.
    List,
    /// Change an account.
    Set {
        /// The email address.
        email: String,
        /// A new address, or the current one to confirm it.
        #[arg(long, value_name = "EMAIL")]
        new_email: Option<String>,
        /// Grant or remove the rights of an operator.
        #[arg(long, value_name = "true|false")]
        operator: Option<bool>,
        /// Prevent or allow signing in.
        #[arg(long, value_name = "true|false")]
        disabled: Option<bool>,
        /// Remove the second factor.
        #[arg(long)]
        remove_totp: bool,
        /// Remove the single sign-on identity, so that the next sign-on finds the account by its address.
        #[arg(long)]
        unlink_sso: bool,
        /// End all sessions.
        #[arg(long)]
        sign_out: bool,
    },
    /// Print a link with which the user chooses a password, valid once within 24 hours.
    PasswordLink {
        /// The email address.
        email: String,
    },
    /// Delete an account.
    Remove {
        /// The email address.
        email: String,
    },
}

pub(super) async fn run(
    arguments: UserArguments,
    client: &Client,
    output: Output,
) -> Result<(), ExitError> {
    let path_of = async |email: &str| {
        Ok::<_, ExitError>(format!("/api/v1/users/{}", find(client, email).await?))
    };
    match arguments.command {
        Command::Add {
            email,
            password_stdin,
            name,
            operator,
        } => {
            let password = password_stdin.then(read_password).transpose()?;
            let user = client
                .post::<UserDocument>(
                    "/api/v1/users",
                    &NewUser {
                        email,
                        name,
                        password,
                        operator,
                    },
                )
                .await?;
            output.show(&user, |user| {
                format!("added user {} {}", user.id, user.email)
            })?;
            if !password_stdin && !output.is_json {
                print_note(
                    "The account has no password yet; `ringtail user password-link` prints a link to set one.",
                );
            }
            Ok(())
        }
        Command::List => {
            let users = client
                .get_all_pages::<UserPage>("/api/v1/users?limit=1000", "users")
                .await?;
            output.show(&users, |page| field_table!(page.users; id, email, name, operator, disabled, has_totp, created))
        }
        Command::Set {
            email,
            new_email,
            operator,
            disabled,
            remove_totp,
            unlink_sso,
            sign_out,
        } => {
            let patch = UserPatch {
                email: new_email,
                operator,
                disabled,
                remove_totp,
                unlink_sso,
                sign_out,
            };
            let user = client
                .patch::<UserDocument>(&path_of(&email).await?, &patch)
                .await?;
            output.show(&user, |user| {
                format!("changed user {} {}", user.id, user.email)
            })
        }
        Command::PasswordLink { email } => {
            let path = format!("{}/password-link", path_of(&email).await?);
            output.show(
                &client.post_empty::<PasswordLinkDocument>(&path).await?,
                |link| link.url.clone(),
            )
        }
        Command::Remove { email } => {
            let removed = client
                .delete::<RemovedRecord>(&path_of(&email).await?)
                .await?;
            output.show(&removed, |removed| format!("removed user {}", removed.id))
        }
    }
}

/// Returns the id of the user with this address.
pub(super) async fn find(client: &Client, email: &str) -> Result<u64, ExitError> {
    let email = email.trim().to_lowercase();
    let page = client
        .get::<UserPage>(&format!("/api/v1/users?limit=1&search={}", encoded(&email)))
        .await?;
    let user = page.body.users.iter().find(|user| user.email == email);
    user.map(|user| user.id)
        .ok_or_else(|| ExitError::new(ExitKind::Rejected, format!("there is no user {email:?}")))
}

fn read_password() -> Result<String, ExitError> {
    let mut line = String::new();
    let read = std::io::stdin()
        .lock()
        .take(LINE_BYTES_MAX)
        .read_line(&mut line);
    read.map_err(|error| ExitError::new(ExitKind::Input, format!("standard input: {error}")))?;
    // Files from Windows can start with a byte order mark.
    Ok(line
        .trim_start_matches('\u{feff}')
        .trim_end_matches(['\r', '\n'])
        .to_owned())
}
