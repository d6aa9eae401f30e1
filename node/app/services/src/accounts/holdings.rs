//! Finds and ends the access that people would otherwise keep after they have lost their role.

use ringtail_accounts::{Directory, EmailAddress, KeyCreator, MemberTarget, Membership, User};
use ringtail_api_model::{Holding, HoldingKind, MemberRole};
use ringtail_metadata::{
    Actor, Alert, MailedReport, MetadataView, Muted, Notifier, Scope, SharedLink, Stored,
};
use ringtail_proto::SiteId;

use super::AccountService;
use crate::{admin::user_of_actor, error::ApiError};

const REASON: &str = "a person has lost access to the site";

/// A change after which people no longer have a role in some sites.
pub(super) struct Departure {
    pub(super) sites: Vec<SiteId>,
    pub(super) people: LeavingPeople,
    pub(super) kept: Vec<HoldingKind>,
}

#[derive(Clone, Copy)]
pub(super) enum LeavingPeople {
    /// A user who leaves a team or site.
    Member(u64, MemberTarget),
    /// A user who is disabled, deleted or no longer an operator. Only disabling is not final.
    Account { user: u64, is_final: bool },
    /// Everyone who is not a member of the site's new team.
    Outside(Option<u64>),
}

/// A holding, with the facts that are needed to end it.
struct Found {
    holding: Holding,
    site: SiteId,
    /// The recipient to remove from a report or alert. Without one, the record is muted.
    address: Option<String>,
}

/// The search in one site.
struct Search<'a> {
    view: &'a MetadataView,
    directory: &'a Directory,
    departure: &'a Departure,
    site: SiteId,
    key_creators: Vec<Stored<KeyCreator>>,
    found: &'a mut Vec<Found>,
}

/// Parses the kinds of holdings that a request wants to keep.
pub fn kept_kinds(list: Option<&str>) -> Result<Vec<HoldingKind>, ApiError> {
    let names = list
        .unwrap_or_default()
        .split(',')
        .filter(|name| !name.is_empty());
    let kinds: Result<Vec<_>, _> = names
        .map(|name| serde_json::from_value(name.into()))
        .collect();
    kinds.map_err(|_| invalid_kept())
}

pub(super) fn checked_kept(kinds: &[HoldingKind]) -> Result<Vec<HoldingKind>, ApiError> {
    if kinds.contains(&HoldingKind::Key) {
        Err(invalid_kept())
    } else {
        Ok(kinds.to_vec())
    }
}

fn invalid_kept() -> ApiError {
    ApiError::invalid("`keep` can list role, link, report and alert")
}

impl AccountService {
    pub(super) fn departure_from_service(&self, user: u64, is_final: bool) -> Departure {
        let directory = self.directory();
        let sites = if directory.is_operator(user) {
            let sites = self.admin.metadata_view.sites_by_records(|it| {
                it.has::<SharedLink>() || it.has::<Alert>() || it.has::<MailedReport>()
            });
            sites.iter().map(|site| site.id).collect()
        } else {
            directory.sites_of_user(user).into_iter().collect()
        };
        Departure {
            sites,
            people: LeavingPeople::Account { user, is_final },
            kept: Vec::new(),
        }
    }

    pub(super) fn holdings(&self, departure: &Departure) -> Result<Vec<Holding>, ApiError> {
        Ok(listed(self.find_holdings(departure)?))
    }

    /// Ends the holdings that are not kept, and returns all. Keys are revoked separately, once the role has ended.
    pub(super) async fn end_holdings(
        &self,
        departure: &Departure,
        by: &Actor,
    ) -> Result<Vec<Holding>, ApiError> {
        let all = self.find_holdings(departure)?;
        for found in all.iter().filter(|found| found.holding.ends) {
            match found.holding.kind {
                HoldingKind::Role => {
                    self.remove::<Membership>(found.holding.id, by).await?;
                }
                HoldingKind::Link => {
                    self.admin
                        .metadata
                        .remove_record::<SharedLink>(found.site, found.holding.id, by, REASON)
                        .await?
                }
                HoldingKind::Report => self.end_notifications::<MailedReport>(found, by).await?,
                HoldingKind::Alert => self.end_notifications::<Alert>(found, by).await?,
                HoldingKind::Key | HoldingKind::WriteKey | HoldingKind::TeamRole => {}
            }
        }
        Ok(listed(all))
    }

    async fn end_notifications<T: Notifier>(
        &self,
        found: &Found,
        by: &Actor,
    ) -> Result<(), ApiError> {
        let change = |mut record: T| match &found.address {
            Some(address) => {
                record.mail_mut().retain(|other| other != address);
                record
            }
            None => record.with_muted(Muted::Is(true)),
        };
        self.admin
            .metadata
            .update_record(found.site, found.holding.id, change, by, REASON)
            .await?;
        Ok(())
    }

    fn find_holdings(&self, departure: &Departure) -> Result<Vec<Found>, ApiError> {
        let (view, directory, mut found) =
            (&*self.admin.metadata_view, &self.directory(), Vec::new());
        for &site in &departure.sites {
            let mut search = Search {
                view,
                directory,
                departure,
                site,
                key_creators: directory.of_site(site),
                found: &mut found,
            };
            search.roles();
            search.keys();
            search.links()?;
            search.notifiers::<MailedReport>(HoldingKind::Report)?;
            search.notifiers::<Alert>(HoldingKind::Alert)?;
        }
        Ok(found)
    }
}

/// A report is found twice if one person both created and receives it.
fn listed(found: Vec<Found>) -> Vec<Holding> {
    let mut holdings = Vec::from_iter(found.into_iter().map(|it| it.holding));
    holdings.dedup();
    holdings
}

impl Search<'_> {
    fn roles(&mut self) {
        let (target, kind) = match self.departure.people {
            LeavingPeople::Account { .. } => return,
            LeavingPeople::Member(_, MemberTarget::Site(site)) => match self.view.team_of(site) {
                Some(team) => (MemberTarget::Team(team), HoldingKind::TeamRole),
                None => return,
            },
            _ => (MemberTarget::Site(self.site), HoldingKind::Role),
        };
        for Stored { id, record, .. } in self.directory.members(target) {
            if self.is_leaving(record.user) {
                self.add(kind, id, record.role.name(), record.user, None);
            }
        }
    }

    fn keys(&mut self) {
        for key in self
            .view
            .keys_of(self.site)
            .iter()
            .filter(|key| !key.is_revoked)
        {
            // A key that another key has created ends with that one.
            let kind = if key.scope == Scope::Write && key.parent.is_none() {
                HoldingKind::WriteKey
            } else {
                HoldingKind::Key
            };
            if let Some(user) = self.leaving_creator(&key.actor_name()) {
                self.add(kind, key.id.0, &key.name, user, None);
            }
        }
    }

    fn links(&mut self) -> Result<(), ApiError> {
        for link in self.view.records(self.site).all::<SharedLink>()? {
            if let Some(user) = self.leaving_creator(&link.made_by) {
                self.add(HoldingKind::Link, link.id, &link.record.name, user, None);
            }
        }
        Ok(())
    }

    fn notifiers<T: Notifier>(&mut self, kind: HoldingKind) -> Result<(), ApiError> {
        // A disabled account receives nothing anyway, so its address can stay.
        let keeps_address = matches!(
            self.departure.people,
            LeavingPeople::Account {
                is_final: false,
                ..
            }
        );
        for Stored {
            id,
            made_by,
            record,
            ..
        } in self.view.records(self.site).all::<T>()?
        {
            let mut reaches_outsiders = record.webhook().is_some();
            for address in record.mail() {
                match self.recipient(address) {
                    Some(user) if self.is_leaving(user) && !keeps_address => {
                        self.add(kind, id, record.name(), user, Some(address))
                    }
                    member => reaches_outsiders |= member.is_none(),
                }
            }
            if let Some(user) = self
                .leaving_creator(&made_by)
                .filter(|_| reaches_outsiders && record.muted() != Muted::Is(true))
            {
                self.add(kind, id, record.name(), user, None);
            }
        }
        Ok(())
    }

    /// Returns the member with this address. Other accounts count as outsiders, so that the list does not reveal them.
    fn recipient(&self, address: &str) -> Option<u64> {
        let user = self
            .directory
            .user_by_email(&EmailAddress::parse(address)?)?
            .id;
        let is_named =
            matches!(self.departure.people, LeavingPeople::Member(named, _) if named == user);
        (is_named
            || self
                .directory
                .role(user, MemberTarget::Site(self.site))
                .is_some())
        .then_some(user)
    }

    /// Returns the leaving user who is this actor, or who created its key or an ancestor of that key.
    fn leaving_creator(&self, actor: &str) -> Option<u64> {
        let mut keys = std::iter::successors(self.view.key_of_actor(actor), |key| {
            self.view.key(key.parent?)
        });
        let of_key = || {
            Some(
                keys.find_map(|key| self.key_creators.iter().find(|it| it.record.key == key.id))?
                    .record
                    .user,
            )
        };
        user_of_actor(actor)
            .or_else(of_key)
            .filter(|user| self.is_leaving(*user))
    }

    fn is_leaving(&self, user: u64) -> bool {
        match self.departure.people {
            LeavingPeople::Member(named, _) | LeavingPeople::Account { user: named, .. } => {
                named == user
            }
            LeavingPeople::Outside(team) => team.is_none_or(|team| {
                self.directory
                    .membership(MemberTarget::Team(team), user)
                    .is_none()
            }),
        }
    }

    /// Returns the role that a leaving user still has in the site afterwards.
    fn remaining_role(&self, user: u64) -> Option<MemberRole> {
        let other = match self.departure.people {
            LeavingPeople::Account { .. } => return None,
            LeavingPeople::Member(_, MemberTarget::Site(site)) => {
                self.view.team_of(site).map(MemberTarget::Team)
            }
            _ => self
                .departure
                .kept
                .contains(&HoldingKind::Role)
                .then_some(MemberTarget::Site(self.site)),
        };
        other
            .into_iter()
            .chain([MemberTarget::Service])
            .filter_map(|target| Some(self.directory.membership(target, user)?.record.role))
            .max()
    }

    fn add(&mut self, kind: HoldingKind, id: u64, name: &str, user: u64, address: Option<&String>) {
        let (is_kept, remaining) = (
            self.departure.kept.contains(&kind),
            self.remaining_role(user),
        );
        let ends = match kind {
            HoldingKind::TeamRole | HoldingKind::WriteKey => false,
            HoldingKind::Key => remaining != Some(MemberRole::Owner),
            HoldingKind::Role => !is_kept,
            HoldingKind::Link | HoldingKind::Report | HoldingKind::Alert => {
                !is_kept && remaining.is_none()
            }
        };
        let person = self.directory.get::<User>(user).map_or_else(
            || format!("user {user} (deleted)"),
            |it| it.record.email.to_string(),
        );
        let site = self
            .view
            .site(self.site)
            .map(|site| site.domain.to_string())
            .unwrap_or_default();
        self.found.push(Found {
            holding: Holding {
                kind,
                id,
                name: name.to_owned(),
                site,
                person,
                ends,
            },
            site: self.site,
            address: address.cloned(),
        });
    }
}
