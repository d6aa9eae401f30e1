//! Changes the email address of an account.

use ringtail_accounts::{EmailAddress, LinkPurpose, User};
use ringtail_api_model::{EmailChange, EmailLinkRequest, Reauthentication};
use ringtail_metadata::{Actor, Alert, MailedReport, Notifier, Stored};
use ringtail_proto::{Feature, SiteId};

use super::{
    AccountService, RequestOrigin, actor_of,
    emails::{AccountEmail, CredentialChange},
    parse_email,
};
use crate::{access::ApiCaller, error::ApiError};

impl AccountService {
    /// Mails a link to the caller's new address, or a reminder if that address already has an account.
    pub async fn request_email_change(
        &self,
        caller: &ApiCaller,
        change: EmailChange,
        origin: &RequestOrigin,
    ) -> Result<(), ApiError> {
        let EmailChange {
            email,
            password,
            totp,
        } = change;
        self.check_passwords_allowed()?;
        self.admin
            .metadata_view
            .check_feature(Feature::AccountChanges)?;
        // These checks come first, so that a failure does not use up the code.
        self.mailer()?;
        parse_email(&email)?;
        let user = self
            .reauthenticate(caller, &Reauthentication { password, totp }, origin)
            .await?;
        self.throttles.outgoing_request(user.id)?;
        let request = EmailLinkRequest {
            email,
            language: user.record.language,
        };
        self.mail_in_background(&request, origin, move |service, email| async move {
            if service.directory().confirmed_user(&email).is_some() {
                return Ok(Some(AccountEmail::AlreadyRegistered));
            }
            let purpose = LinkPurpose::EmailChange {
                user: user.id,
                epoch: user.record.epoch,
                email,
            };
            Ok(Some(AccountEmail::NewAddress(
                service.create_mailed_link(purpose).await?,
            )))
        })
    }

    /// Gives a user a confirmed address. This ends the user's sessions and links.
    pub(super) async fn change_email(
        &self,
        user: &Stored<User>,
        email: &EmailAddress,
    ) -> Result<(), ApiError> {
        let actor = actor_of(user);
        self.release_address(email, Some(user.id), &actor).await?;
        let change = |user: &mut User| {
            (user.email, user.is_email_confirmed) = (email.clone(), true);
            user.epoch += 1;
        };
        self.update_user(user, change, &actor, "changed the address")
            .await?;
        self.finish_email_change(user, email, &actor).await
    }

    /// Tells the former address, and moves the user's notifications. A later removal would not find them under that address.
    pub(super) async fn finish_email_change(
        &self,
        former: &Stored<User>,
        email: &EmailAddress,
        by: &Actor,
    ) -> Result<(), ApiError> {
        if former.record.email == *email || !former.record.is_email_confirmed {
            return Ok(());
        }
        self.announce(&former.record, CredentialChange::Address);
        for site in self.directory().sites_of_user(former.id) {
            self.readdress::<Alert>(site, &former.record.email, email, by)
                .await?;
            self.readdress::<MailedReport>(site, &former.record.email, email, by)
                .await?;
        }
        Ok(())
    }

    async fn readdress<T: Notifier>(
        &self,
        site: SiteId,
        former: &EmailAddress,
        new: &EmailAddress,
        by: &Actor,
    ) -> Result<(), ApiError> {
        let is = |address: &String, email: &EmailAddress| {
            EmailAddress::parse(address).as_ref() == Some(email)
        };
        let replace = |mut record: T| {
            record
                .mail_mut()
                .retain(|address| !is(address, former) && !is(address, new));
            record.mail_mut().push(new.to_string());
            record
        };
        for stored in self.admin.metadata_view.records(site).all::<T>()? {
            if stored
                .record
                .mail()
                .iter()
                .any(|address| is(address, former))
            {
                self.admin
                    .metadata
                    .update_record(
                        site,
                        stored.id,
                        &replace,
                        by,
                        "a recipient has a new address",
                    )
                    .await?;
            }
        }
        Ok(())
    }

    /// Takes an address from an account that has never confirmed it, unless that is `claimant`. The account keeps its roles
    /// and sessions under an address that ends in `.invalid`.
    pub(super) async fn release_address(
        &self,
        email: &EmailAddress,
        claimant: Option<u64>,
        by: &Actor,
    ) -> Result<(), ApiError> {
        let holder = self.directory().user_by_email(email);
        let Some(holder) =
            holder.filter(|it| !it.record.is_email_confirmed && Some(it.id) != claimant)
        else {
            return Ok(());
        };
        // The name is random, so that no other account can take it first.
        let label: String = ringtail_accounts::random_hex().chars().take(8).collect();
        let local = email.as_str().split('@').next().unwrap_or_default();
        let placeholder = parse_email(&format!("{local}@unconfirmed-{label}.invalid"))?;
        let rename = |user: &mut User| {
            if !user.is_email_confirmed {
                user.email = placeholder.clone();
            }
        };
        self.update_user(
            &holder,
            rename,
            by,
            "another account has proved the address",
        )
        .await
        .map(drop)
    }
}
