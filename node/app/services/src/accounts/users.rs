//! The operator's management of users, and the creation and deletion of accounts.

use ringtail_accounts::{LinkPurpose, MemberTarget, Membership, Team, User};
use ringtail_api_model::{
    ErrorCode, MemberRole, NewUser, PageParameters, PasswordLinkDocument, UserDocument,
    UserLanguage, UserPage, UserPatch,
};
use ringtail_metadata::{Actor, ClusterRecord as _, MetadataError, Scope, Stored};
use ringtail_proto::ErrorKind;

use super::{
    AccountService, conflict, emails::CredentialChange, links::link_url, not_found, parse_email,
};
use crate::{access::ApiCaller, error::ApiError, paging::PageRequest, wire::api_time};

/// The lifetime of a password link that the operator creates.
const PASSWORD_LINK_MINUTES: i64 = 24 * 60;

impl AccountService {
    /// Lists one page of users.
    pub fn users(
        &self,
        caller: &ApiCaller,
        parameters: &PageParameters,
    ) -> Result<UserPage, ApiError> {
        caller.require(Scope::Admin, None)?;
        let request = PageRequest::new(parameters)?;
        let records = self.admin.metadata_view.cluster_records();
        let users =
            records.with_prefix::<User>(&request.search, &request.after, request.count + 1)?;
        let (users, next) = request.select(users, |user| user.record.email.to_string());
        let users = users
            .into_iter()
            .map(|user| self.user_document(user))
            .collect();
        Ok(UserPage { users, next })
    }

    /// Creates an account.
    pub async fn add_user(
        &self,
        caller: &ApiCaller,
        new: NewUser,
    ) -> Result<UserDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let mut user = User::new(parse_email(&new.email)?, &new.name, UserLanguage::default());
        user.validate()?;
        if let Some(password) = &new.password {
            user.password_hash = Some(self.hash_password(&user, password).await?);
        }
        let user = self.create_user(user, &caller.actor()).await?;
        if new.operator {
            self.set_role(
                MemberTarget::Service,
                user.id,
                MemberRole::Owner,
                &caller.actor(),
            )
            .await?;
        }
        Ok(self.user_document(user))
    }

    /// Changes an account.
    pub async fn change_user(
        &self,
        caller: &ApiCaller,
        id: u64,
        patch: UserPatch,
    ) -> Result<UserDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let email = patch.email.as_deref().map(parse_email).transpose()?;
        let (_turn, actor) = (self.begin_change().await?, caller.actor());
        let former = self.user(id)?;
        if patch.operator == Some(true) && email.is_none() {
            require_confirmed(&former.record)?;
        }
        // The account may be passing to another person, so the former one must not keep single sign-on.
        if patch.unlink_sso
            || email
                .as_ref()
                .is_some_and(|email| *email != former.record.email)
        {
            self.unlink_sso(id, &actor).await?;
        }
        if patch.disabled == Some(true) || patch.operator == Some(false) {
            self.check_other_owner(MemberTarget::Service, id)?;
        }
        if let Some(email) = &email {
            self.release_address(email, Some(id), &actor).await?;
        }
        let changes = [
            (email.is_some(), "changed the address"),
            (patch.disabled == Some(true), "disabled the account"),
            (patch.disabled == Some(false), "enabled the account"),
            (patch.remove_totp, "removed the second factor"),
            (patch.sign_out, "ended all sessions"),
        ];
        let changes: Vec<&str> = changes
            .iter()
            .filter(|(is_made, _)| *is_made)
            .map(|(_, text)| *text)
            .collect();
        let change = |user: &mut User| {
            if let Some(email) = &email {
                (user.email, user.is_email_confirmed) = (email.clone(), true);
            }
            user.is_disabled = patch.disabled.unwrap_or(user.is_disabled);
            user.second_factor.take_if(|_| patch.remove_totp);
            user.epoch += 1;
            Ok(())
        };
        if !changes.is_empty() {
            let why = changes.join(", ");
            self.admin
                .metadata
                .update_cluster_record(id, change, &actor, &why)
                .await
                .map_err(user_error)?;
        }
        if let Some(email) = &email {
            self.finish_email_change(&former, email, &actor).await?;
        }
        if patch.remove_totp && former.record.second_factor.is_some() {
            self.announce(&former.record, CredentialChange::SecondFactorRemoved);
        }
        if patch.disabled == Some(true) {
            self.end_holdings(&self.departure_from_service(id, false), &actor)
                .await?;
        }
        match (
            patch.operator,
            self.directory().membership(MemberTarget::Service, id),
        ) {
            (Some(true), None) => drop(
                self.set_role(MemberTarget::Service, id, MemberRole::Owner, &actor)
                    .await?,
            ),
            (Some(false), Some(membership)) => {
                let (mut departure, own) = (
                    self.departure_from_service(id, true),
                    self.directory().sites_of_user(id),
                );
                departure.sites.retain(|site| !own.contains(site));
                self.end_holdings(&departure, &actor).await?;
                self.remove::<Membership>(membership.id, &actor).await?;
            }
            _ => {}
        }
        self.revoke_unauthorized_keys(self.directory().keys_created_by(id), &actor)
            .await?;
        Ok(self.user_document(self.user(id)?))
    }

    /// Deletes an account.
    pub async fn remove_user(&self, caller: &ApiCaller, id: u64) -> Result<(), ApiError> {
        caller.require(Scope::Admin, None)?;
        self.delete_user(id, &caller.actor()).await
    }

    /// Creates a link with which a user chooses a password.
    pub async fn add_password_link(
        &self,
        caller: &ApiCaller,
        id: u64,
        base_url: &str,
    ) -> Result<PasswordLinkDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        self.catch_up().await?;
        self.check_passwords_allowed()?;
        // This update changes nothing. It records the link in the audit log.
        let (metadata, actor) = (&self.admin.metadata, caller.actor());
        let user = metadata
            .update_cluster_record::<User>(id, |_| Ok(()), &actor, "created a password link")
            .await?;
        let purpose = LinkPurpose::Reset {
            user: id,
            epoch: user.record.epoch,
            is_mailed: false,
        };
        let expires = self.after_minutes(PASSWORD_LINK_MINUTES);
        Ok(PasswordLinkDocument {
            url: link_url(base_url, &self.create_link(purpose, expires).await?),
            expires: api_time(expires),
        })
    }

    pub(super) async fn create_user(
        &self,
        user: User,
        by: &Actor,
    ) -> Result<Stored<User>, ApiError> {
        if user.is_email_confirmed {
            self.release_address(&user.email, None, by).await?;
        }
        self.insert(user, by).await.map_err(user_error)
    }

    pub(super) async fn delete_user(&self, id: u64, by: &Actor) -> Result<(), ApiError> {
        let _turn = self.begin_change().await?;
        let teams = self.teams_to_delete(self.user(id)?.id)?;
        self.end_holdings(&self.departure_from_service(id, true), by)
            .await?;
        self.remove::<User>(id, by).await?;
        for team in teams {
            self.remove::<Team>(team, by).await?;
        }
        self.revoke_unauthorized_keys(self.directory().keys_created_by(id), by)
            .await
    }

    /// Returns the teams that have no site and no member but this user. Fails if any other team, or the service, would
    /// be left without an owner.
    pub(super) fn teams_to_delete(&self, user: u64) -> Result<Vec<u64>, ApiError> {
        let (directory, mut teams) = (self.directory(), Vec::new());
        for membership in directory.of_user::<Membership>(user) {
            match membership.record.target {
                target @ MemberTarget::Team(team)
                    if directory.members(target).len() == 1 && !self.has_sites(team) =>
                {
                    teams.push(team)
                }
                target => self.check_other_owner(target, user)?,
            }
        }
        Ok(teams)
    }

    pub(super) fn user(&self, id: u64) -> Result<Stored<User>, ApiError> {
        self.directory().get(id).ok_or_else(|| not_found("user"))
    }

    pub(super) fn user_document(&self, stored: Stored<User>) -> UserDocument {
        let user = stored.record;
        UserDocument {
            id: stored.id,
            email: user.email.to_string(),
            name: user.name,
            language: user.language,
            operator: self.directory().is_operator(stored.id),
            disabled: user.is_disabled,
            email_confirmed: user.is_email_confirmed,
            has_password: user.password_hash.is_some() && !self.is_sso_required(),
            has_sso: self.has_sso(stored.id),
            has_totp: user.second_factor.is_some(),
            recovery_codes: user
                .second_factor
                .map_or(0, |factor| factor.recovery_codes()),
            created: api_time(stored.made_at),
        }
    }
}

/// Fails if the user chose the address without proving it. A role that is granted by address could reach an impostor.
pub(super) fn require_confirmed(user: &User) -> Result<(), ApiError> {
    let message = "this user has not confirmed the email address; send an invitation, or confirm the address by setting it again";
    user.is_email_confirmed
        .then_some(())
        .ok_or_else(|| ApiError::new(ErrorKind::Conflict, message))
}

pub(super) fn email_taken() -> ApiError {
    conflict(
        ErrorCode::EmailTaken,
        "an account with this email address already exists",
    )
}

fn user_error(error: MetadataError) -> ApiError {
    match error {
        MetadataError::RecordExists { .. } => email_taken(),
        error => error.into(),
    }
}
