//! Creates, lists, renames and deletes teams.

use ringtail_accounts::{MemberTarget, Membership, Team, random_hex};
use ringtail_api_model::{ErrorCode, MemberRole, PageParameters, SiteList, TeamDocument, TeamPage};
use ringtail_metadata::{Actor, ClusterRecord as _, NAME_BYTES_MAX, QuotaLevel, Scope, Stored};
use ringtail_proto::{ErrorKind, Feature, Tenant};

use super::{AccountService, conflict};
use crate::{
    access::ApiCaller,
    admin::{AUDIT_REASON, describe_team, user_of_actor},
    error::ApiError,
    paging::PageRequest,
};

/// The number of owned teams beyond which a user cannot create more.
const OWNED_TEAMS_MAX: usize = 20;

impl AccountService {
    /// Lists one page of the caller's teams, or of all teams for a key or an operator's search.
    pub fn teams(
        &self,
        caller: &ApiCaller,
        parameters: &PageParameters,
    ) -> Result<TeamPage, ApiError> {
        let (request, directory) = (PageRequest::new(parameters)?, self.directory());
        let teams = match caller
            .account()
            .filter(|_| parameters.search.is_none() || !caller.is_operator())
        {
            Some(account) => {
                let teams = self.teams_of(account.user, MemberRole::Viewer).into_iter();
                let teams = teams.filter_map(|team| directory.get::<Team>(team));
                teams
                    .filter(|team| team.record.name.to_lowercase().contains(&request.search))
                    .collect()
            }
            None => {
                caller.require(Scope::Admin, None)?;
                let records = self.admin.metadata_view.cluster_records();
                records.with_prefix::<Team>(&request.search, &request.after, request.count + 1)?
            }
        };
        let (teams, next) = request.select(teams, |team| team.record.key().name.to_string());
        let teams = teams
            .into_iter()
            .map(|team| describe_team(&directory, caller, team))
            .collect();
        Ok(TeamPage { teams, next })
    }

    /// Returns a team.
    pub fn team(&self, caller: &ApiCaller, id: u64) -> Result<TeamDocument, ApiError> {
        Ok(describe_team(
            &self.directory(),
            caller,
            self.admin.access.team(caller, MemberRole::Viewer, id)?,
        ))
    }

    /// Lists one page of a team's sites.
    pub async fn team_sites(
        &self,
        caller: &ApiCaller,
        id: u64,
        parameters: &PageParameters,
    ) -> Result<SiteList, ApiError> {
        let team = self.admin.access.team(caller, MemberRole::Viewer, id)?;
        self.admin
            .site_page(
                caller,
                Some(self.directory().sites_of_team(team.id)),
                parameters,
            )
            .await
    }

    /// Creates a team, of which an account becomes the owner.
    pub async fn add_team(&self, caller: &ApiCaller, name: &str) -> Result<TeamDocument, ApiError> {
        let _turn = self.begin_change().await?;
        let owner = caller.account().map(|account| account.user);
        if !caller.is_operator()
            && self
                .teams_of(caller.require_account()?.user, MemberRole::Owner)
                .len()
                >= OWNED_TEAMS_MAX
        {
            return Err(conflict(
                ErrorCode::LimitReached,
                format!("you already own {OWNED_TEAMS_MAX} teams"),
            ));
        }
        let team = self.create_team(name, owner, &caller.actor()).await?;
        Ok(describe_team(&self.directory(), caller, team))
    }

    /// Renames a team.
    pub async fn rename_team(
        &self,
        caller: &ApiCaller,
        id: u64,
        name: &str,
    ) -> Result<TeamDocument, ApiError> {
        self.admin.access.team(caller, MemberRole::Owner, id)?;
        let rename = |team: &mut Team| {
            name.trim().clone_into(&mut team.name);
            Ok(())
        };
        let team = self
            .admin
            .metadata
            .update_cluster_record(id, rename, &caller.actor(), AUDIT_REASON)
            .await?;
        Ok(describe_team(&self.directory(), caller, team))
    }

    /// Deletes a team that owns no site, with its memberships and invitations.
    pub async fn remove_team(&self, caller: &ApiCaller, id: u64) -> Result<(), ApiError> {
        let (_turn, actor) = (self.begin_change().await?, caller.actor());
        self.admin.access.team(caller, MemberRole::Owner, id)?;
        if !caller.is_operator() {
            self.check_not_suspended(id)?;
        }
        if self.has_sites(id) {
            return Err(conflict(
                ErrorCode::TeamHasSites,
                "the team still owns sites; transfer or delete them first",
            ));
        }
        self.remove::<Team>(id, &actor).await?;
        for membership in self.directory().members(MemberTarget::Team(id)) {
            self.remove::<Membership>(membership.id, &actor).await?;
        }
        Ok(())
    }

    /// Fails if the operator has suspended this team. A default that suspends all new sites until their approval does not count.
    pub(super) fn check_not_suspended(&self, team: u64) -> Result<(), ApiError> {
        if self
            .admin
            .metadata_view
            .quota_overrides(QuotaLevel::Team(team))
            .get("suspended")
            == Some(&true.into())
        {
            let message = format!("team {team} is suspended; contact the operator of this service");
            return Err(ApiError::new(ErrorKind::Forbidden, message));
        }
        Ok(())
    }

    /// Makes the acting owner the sponsor of a team whose sponsor is no longer an owner. Choosing any other owner would let one
    /// user push a team's usage onto another.
    pub(super) async fn update_sponsor(&self, team: u64, by: &Actor) -> Result<(), ApiError> {
        let view = &self.admin.metadata_view;
        if view
            .sponsor_of(team)
            .is_some_and(|user| !self.directory().is_owner(user, MemberTarget::Team(team)))
            && view.has_feature(Feature::Tenants)
            && self.check_not_suspended(team).is_ok()
            && let Some(owner) = user_of_actor(&by.who)
            && self.teams_of(owner, MemberRole::Owner).contains(&team)
        {
            let change = |team: &mut Team| {
                team.later_sponsor = Some(owner);
                Ok(())
            };
            self.admin
                .metadata
                .update_cluster_record(team, change, by, "its sponsor is no longer an owner")
                .await?;
        }
        Ok(())
    }

    /// Returns the enabled owner who joined a team first.
    pub(super) fn oldest_owner(&self, team: u64) -> Option<u64> {
        let (directory, target) = (self.directory(), MemberTarget::Team(team));
        let owners = directory
            .members(target)
            .into_iter()
            .filter(|it| directory.is_owner(it.record.user, target));
        owners.min_by_key(|it| it.id).map(|it| it.record.user)
    }

    /// Returns true if a team owns a site that is not deleted. Its deleted sites are purged when the team is removed.
    pub(super) fn has_sites(&self, team: u64) -> bool {
        let mut sites = self.directory().sites_of_team(team).into_iter();
        sites.any(|site| self.admin.access.site_exists(site))
    }

    /// Returns the first team that a user owns, or a new one that is named after the user.
    pub(super) async fn default_team(&self, user: u64, by: &Actor) -> Result<u64, ApiError> {
        if let Some(team) = self.teams_of(user, MemberRole::Owner).first() {
            return Ok(*team);
        }
        let record = self.user(user)?.record;
        let name = if record.name.is_empty() {
            record.email.as_str()
        } else {
            &record.name
        };
        Ok(self
            .create_team(
                &name[..name.floor_char_boundary(NAME_BYTES_MAX)],
                Some(user),
                by,
            )
            .await?
            .id)
    }

    async fn create_team(
        &self,
        name: &str,
        owner: Option<u64>,
        by: &Actor,
    ) -> Result<Stored<Team>, ApiError> {
        // A new team must not be a way out of a suspension.
        for team in owner
            .map(|user| self.admin.metadata_view.teams_of(Tenant::User(user)))
            .unwrap_or_default()
        {
            self.check_not_suspended(team)?;
        }
        let team = Team {
            name: name.trim().to_owned(),
            suffix: random_hex().chars().take(16).collect(),
            later_sponsor: None,
        };
        let team = self.insert(team, by).await?;
        if let Some(owner) = owner {
            self.set_role(MemberTarget::Team(team.id), owner, MemberRole::Owner, by)
                .await?;
        }
        Ok(team)
    }

    /// Returns the teams in which a user has at least this role, in the order in which the user joined them.
    fn teams_of(&self, user: u64, role: MemberRole) -> Vec<u64> {
        let directory = self.directory();
        let memberships = directory
            .of_user::<Membership>(user)
            .into_iter()
            .filter(|it| it.record.role >= role);
        let teams = memberships.filter_map(|it| match it.record.target {
            MemberTarget::Team(team) => Some(directory.get::<Team>(team)?.id),
            MemberTarget::Service | MemberTarget::Site(_) => None,
        });
        teams.collect()
    }
}
