//! The members of teams and sites.

use ringtail_accounts::{KeyCreator, MemberTarget, Membership, User};
use ringtail_api_model::{
    ErrorCode, Holding, HoldingKind, MemberDocument, MemberPage, MemberRole, NewMember,
    PageParameters,
};
use ringtail_metadata::{Actor, MetadataCommand, Scope, Stored};

use super::{
    AccountService, conflict,
    holdings::{Departure, LeavingPeople, checked_kept},
    not_found, parse_email,
    users::require_confirmed,
};
use crate::{access::ApiCaller, error::ApiError, paging::PageRequest, wire::api_time};

const MEMBERS_MAX: usize = 1_000;
const MEMBERSHIPS_PER_USER_MAX: usize = 2_000;

/// A team or site as a request names it.
#[derive(Clone, Debug)]
pub enum TargetName {
    /// The id of a team.
    Team(u64),
    /// The domain of a site.
    Site(String),
}

impl AccountService {
    /// Lists one page of members, ordered by address.
    pub fn members(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        parameters: &PageParameters,
    ) -> Result<MemberPage, ApiError> {
        let needed = match name {
            TargetName::Team(_) => MemberRole::Viewer,
            TargetName::Site(_) => MemberRole::Owner,
        };
        let (target, request) = (
            self.target(caller, name, needed)?,
            PageRequest::new(parameters)?,
        );
        let members = self
            .directory()
            .members(target)
            .into_iter()
            .filter_map(|it| self.member_document(&it).ok());
        let matches = |it: &MemberDocument| {
            it.email.contains(&request.search) || it.name.to_lowercase().contains(&request.search)
        };
        let (members, next) = request.select(members.filter(matches), |it| it.email.clone());
        Ok(MemberPage { members, next })
    }

    /// Gives an existing user a role. Only an operator may, because it reveals the account and does not ask its user.
    pub async fn add_member(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        new: &NewMember,
    ) -> Result<MemberDocument, ApiError> {
        caller.require(Scope::Admin, None)?;
        let _turn = self.begin_change().await?;
        let target = self.target(caller, name, MemberRole::Owner)?;
        let user = self
            .directory()
            .user_by_email(&parse_email(&new.email)?)
            .ok_or_else(|| not_found("user"))?;
        require_confirmed(&user.record)?;
        self.check_room_for_member(target, Some(user.id))?;
        self.replace_role(target, user.id, new.role, &caller.actor())
            .await
    }

    /// Changes the role of a member.
    pub async fn change_member(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        user: u64,
        role: MemberRole,
    ) -> Result<MemberDocument, ApiError> {
        let _turn = self.begin_change().await?;
        let target = self.target(caller, name, MemberRole::Owner)?;
        self.membership(target, user)?;
        self.replace_role(target, user, role, &caller.actor()).await
    }

    /// Lists the other access that the removal of a member affects.
    pub fn member_holdings(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        user: u64,
        kept: &[HoldingKind],
    ) -> Result<Vec<Holding>, ApiError> {
        let target = self.target(caller, name, MemberRole::Owner)?;
        self.membership(target, user)?;
        self.holdings(&self.departure_from(target, user, kept)?)
    }

    /// Removes a member, and ends the person's other access unless its kind is kept.
    pub async fn remove_member(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        user: u64,
        kept: &[HoldingKind],
    ) -> Result<Vec<Holding>, ApiError> {
        let _turn = self.begin_change().await?;
        self.end_membership(
            self.target(caller, name, MemberRole::Owner)?,
            user,
            kept,
            &caller.actor(),
        )
        .await
    }

    /// Removes the caller from a team or site, even from a suspended one.
    pub async fn leave(&self, caller: &ApiCaller, name: &TargetName) -> Result<(), ApiError> {
        let _turn = self.begin_change().await?;
        let target = match name {
            TargetName::Team(team) => MemberTarget::Team(*team),
            TargetName::Site(domain) => MemberTarget::Site(
                self.admin
                    .metadata_view
                    .site_by_domain(domain)
                    .ok_or_else(|| not_found("member"))?
                    .id,
            ),
        };
        self.end_membership(target, caller.require_account()?.user, &[], &caller.actor())
            .await
            .map(drop)
    }

    /// Resolves a team or site on which the caller has at least this role.
    pub(super) fn target(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        needed: MemberRole,
    ) -> Result<MemberTarget, ApiError> {
        let access = &self.admin.access;
        match name {
            TargetName::Team(team) => {
                Ok(MemberTarget::Team(access.team(caller, needed, *team)?.id))
            }
            TargetName::Site(domain) => Ok(MemberTarget::Site(
                access.site_with_role(caller, needed, domain)?.id,
            )),
        }
    }

    async fn replace_role(
        &self,
        target: MemberTarget,
        user: u64,
        role: MemberRole,
        by: &Actor,
    ) -> Result<MemberDocument, ApiError> {
        if role < MemberRole::Owner {
            self.check_other_owner(target, user)?;
            self.demote_in_sites(target, user, role, by).await?;
        }
        let membership = self.set_role(target, user, role, by).await?;
        self.after_role_change(target, user, by).await?;
        self.member_document(&membership)
    }

    async fn end_membership(
        &self,
        target: MemberTarget,
        user: u64,
        kept: &[HoldingKind],
        by: &Actor,
    ) -> Result<Vec<Holding>, ApiError> {
        let (membership, departure) = (
            self.membership(target, user)?,
            self.departure_from(target, user, kept)?,
        );
        self.check_other_owner(target, user)?;
        // The holdings end first, so that a failed request can be repeated. The second pass finds those added in between.
        let holdings = self.end_holdings(&departure, by).await?;
        self.remove::<Membership>(membership.id, by).await?;
        self.after_role_change(target, user, by).await?;
        self.end_holdings(&departure, by).await?;
        Ok(holdings)
    }

    fn departure_from(
        &self,
        target: MemberTarget,
        user: u64,
        kept: &[HoldingKind],
    ) -> Result<Departure, ApiError> {
        Ok(Departure {
            sites: self.directory().sites_of(target),
            people: LeavingPeople::Member(user, target),
            kept: checked_kept(kept)?,
        })
    }

    async fn after_role_change(
        &self,
        target: MemberTarget,
        user: u64,
        by: &Actor,
    ) -> Result<(), ApiError> {
        self.revoke_unauthorized_keys(self.directory().keys_created_by(user), by)
            .await?;
        match target {
            MemberTarget::Team(team) => self.update_sponsor(team, by).await,
            MemberTarget::Service | MemberTarget::Site(_) => Ok(()),
        }
    }

    /// Lowers the roles that a team's owner has in its single sites, because an owner can grant them to themselves.
    async fn demote_in_sites(
        &self,
        team: MemberTarget,
        user: u64,
        role: MemberRole,
        by: &Actor,
    ) -> Result<(), ApiError> {
        let directory = self.directory();
        let is_owner = |target| {
            directory
                .membership(target, user)
                .is_some_and(|it| it.record.role == MemberRole::Owner)
        };
        if matches!(team, MemberTarget::Team(_)) && is_owner(team) {
            for site in directory.sites_of(team) {
                if is_owner(MemberTarget::Site(site)) {
                    self.set_role(MemberTarget::Site(site), user, role, by)
                        .await?;
                }
            }
        }
        Ok(())
    }

    pub(super) async fn set_role(
        &self,
        target: MemberTarget,
        user: u64,
        role: MemberRole,
        by: &Actor,
    ) -> Result<Stored<Membership>, ApiError> {
        let (metadata, why) = (&self.admin.metadata, format!("role {}", role.name()));
        let change = |membership: &mut Membership| {
            membership.role = role;
            Ok(())
        };
        Ok(match self.directory().membership(target, user) {
            Some(membership) => {
                metadata
                    .update_cluster_record(membership.id, change, by, &why)
                    .await?
            }
            None => {
                metadata
                    .insert_cluster_record(Membership { target, user, role }, by, &why)
                    .await?
            }
        })
    }

    /// Fails if the user is the last enabled owner of a team, or the last operator. A site needs no owner of its own.
    pub(super) fn check_other_owner(
        &self,
        target: MemberTarget,
        user: u64,
    ) -> Result<(), ApiError> {
        let directory = self.directory();
        let is_owner = |it: &Stored<Membership>| it.record.role == MemberRole::Owner;
        let is_other_owner = |it: &Stored<Membership>| {
            is_owner(it) && it.record.user != user && directory.is_owner(it.record.user, target)
        };
        if !directory
            .membership(target, user)
            .as_ref()
            .is_some_and(is_owner)
            || directory.members(target).iter().any(is_other_owner)
        {
            return Ok(());
        }
        let message = match target {
            MemberTarget::Site(_) => return Ok(()),
            MemberTarget::Team(_) => {
                "a team needs an owner; make another member its owner, or delete the team first"
            }
            MemberTarget::Service => {
                "this is the last operator; make another user an operator first"
            }
        };
        Err(conflict(ErrorCode::LastOwner, message))
    }

    /// Fails if a new membership would exceed a limit. `user` is `None` for an account that does not exist yet.
    pub(super) fn check_room_for_member(
        &self,
        target: MemberTarget,
        user: Option<u64>,
    ) -> Result<(), ApiError> {
        let directory = self.directory();
        let message = match user {
            Some(user) if directory.membership(target, user).is_some() => return Ok(()),
            Some(user)
                if directory.of_user::<Membership>(user).len() >= MEMBERSHIPS_PER_USER_MAX =>
            {
                format!(
                    "a user can be a member of at most {MEMBERSHIPS_PER_USER_MAX} teams and sites"
                )
            }
            _ if directory.members(target).len() >= MEMBERS_MAX => {
                format!("a team or site can have at most {MEMBERS_MAX} members")
            }
            _ => return Ok(()),
        };
        Err(conflict(ErrorCode::LimitReached, message))
    }

    /// Revokes the keys whose creators are no longer owners. A write key stays, because the site's server would lose events.
    pub(super) async fn revoke_unauthorized_keys(
        &self,
        keys: Vec<Stored<KeyCreator>>,
        by: &Actor,
    ) -> Result<(), ApiError> {
        for Stored { id, record, .. } in keys {
            // The record of a revoked key is still needed to find the links that the key has created.
            let Some(key) = self.admin.metadata_view.key(record.key) else {
                self.remove::<KeyCreator>(id, by).await?;
                continue;
            };
            let target = record
                .site
                .map_or(MemberTarget::Service, MemberTarget::Site);
            if !key.is_revoked
                && key.scope != Scope::Write
                && !self.directory().is_owner(record.user, target)
            {
                let command = MetadataCommand::RevokeKey { key: record.key };
                self.admin
                    .metadata
                    .execute(command, by, "its creator is no longer an owner")
                    .await?;
            }
        }
        Ok(())
    }

    fn membership(&self, target: MemberTarget, user: u64) -> Result<Stored<Membership>, ApiError> {
        self.directory()
            .membership(target, user)
            .ok_or_else(|| not_found("member"))
    }

    fn member_document(&self, membership: &Stored<Membership>) -> Result<MemberDocument, ApiError> {
        let user: User = self.user(membership.record.user)?.record;
        Ok(MemberDocument {
            id: membership.record.user,
            email: user.email.to_string(),
            email_confirmed: user.is_email_confirmed,
            name: user.name,
            role: membership.record.role,
            since: api_time(membership.made_at),
        })
    }
}
