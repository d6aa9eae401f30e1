//! Creates, lists, renames and deletes teams.

use ringtail_accounts::{MemberTarget, Membership, Team};
use ringtail_api_model::{ErrorCode, MemberRole, PageParameters, SiteList, TeamDocument, TeamPage};
use ringtail_metadata::{Actor, ClusterRecord as _, NAME_BYTES_MAX, Scope, Stored};

use super::{AccountService, conflict};
use crate::{
    access::ApiCaller,
    admin::{AUDIT_REASON, describe_team},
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
        let team = self.insert(Team::new(name), by).await?;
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
