//! Reads accounts, teams and roles from this node's view of the metadata.

use std::{collections::BTreeSet, sync::Arc};

use ringtail_api_model::MemberRole;
use ringtail_metadata::{ClusterRecord, ClusterRecords, MetadataView, Stored};
use ringtail_proto::{SiteId, UnixMillis};

use crate::{
    AccountLink, EmailAddress, Invitation, KeyCreator, LinkToken, MailRecipient, MemberTarget,
    Membership, ProvedDomain, Session, SessionCookie, TeamSite, User,
};

/// A view of the account records. Create one for each request.
///
/// A record that cannot be parsed counts as absent, so it grants nothing.
pub struct Directory(Arc<ClusterRecords>);

impl Directory {
    /// Creates a directory of the current records.
    #[must_use]
    pub fn new(view: &MetadataView) -> Self {
        Self(view.cluster_records())
    }

    /// Returns the record with this id.
    #[must_use]
    pub fn get<T: ClusterRecord>(&self, id: u64) -> Option<Stored<T>> {
        self.0.get(id).ok()
    }

    /// Returns the record with this name.
    #[must_use]
    pub fn by_name<T: ClusterRecord>(&self, name: &str) -> Option<Stored<T>> {
        self.0.by_name(name).ok()?
    }

    /// Returns the records of a user, oldest first.
    #[must_use]
    pub fn of_user<T: ClusterRecord>(&self, user: u64) -> Vec<Stored<T>> {
        self.0.of_parent(user, 0, usize::MAX).unwrap_or_default()
    }

    /// Returns the records of a team, oldest first.
    #[must_use]
    pub fn of_team<T: ClusterRecord>(&self, team: u64) -> Vec<Stored<T>> {
        self.0.of_parent(team, 0, usize::MAX).unwrap_or_default()
    }

    /// Returns the proof of a domain, or else that of the nearest domain above it.
    #[must_use]
    pub fn proof_of(&self, domain: &str) -> Option<Stored<ProvedDomain>> {
        std::iter::successors(Some(domain), |name| Some(name.split_once('.')?.1))
            .find_map(|name| self.by_name(name))
    }

    /// Returns the unconfirmed recipient to whom this token was mailed.
    #[must_use]
    pub fn pending_recipient(&self, token: &str, now: UnixMillis) -> Option<Stored<MailRecipient>> {
        let (id, secret) = LinkToken::split(token)?;
        self.get::<MailRecipient>(id).filter(|it| {
            it.record
                .pending
                .as_ref()
                .is_some_and(|token| token.accepts(secret, now))
        })
    }

    /// Returns the invitations that were mailed to an address and can still be accepted. It reads all invitations.
    #[must_use]
    pub fn invitations_to(&self, email: &EmailAddress, now: UnixMillis) -> Vec<Stored<Invitation>> {
        let mut all = self.with_prefix::<Invitation>("");
        all.retain(|it| {
            it.record.email.as_ref() == Some(email)
                && now < it.record.token.expires
                && self.is_authorized(&it.record)
        });
        all
    }

    /// Returns the user who has this address and has confirmed it.
    #[must_use]
    pub fn confirmed_user(&self, email: &EmailAddress) -> Option<Stored<User>> {
        self.user_by_email(email)
            .filter(|user| user.record.is_email_confirmed)
    }

    /// Returns the records of a site, oldest first.
    #[must_use]
    pub fn of_site<T: ClusterRecord>(&self, site: SiteId) -> Vec<Stored<T>> {
        self.0.of_site(site, 0, usize::MAX).unwrap_or_default()
    }

    fn with_prefix<T: ClusterRecord>(&self, prefix: &str) -> Vec<Stored<T>> {
        self.0
            .with_prefix(prefix, "", usize::MAX)
            .unwrap_or_default()
    }

    /// Returns `true` if any account exists.
    #[must_use]
    pub fn has_users(&self) -> bool {
        self.0.count(User::KIND) > 0
    }

    /// Returns the user with this address.
    #[must_use]
    pub fn user_by_email(&self, email: &EmailAddress) -> Option<Stored<User>> {
        self.by_name(email.as_str())
    }

    /// Returns the session of a cookie, whether or not it is still valid.
    #[must_use]
    pub fn session(&self, cookie: &SessionCookie<'_>) -> Option<Stored<Session>> {
        self.by_name(&cookie.record_name())
    }

    /// Returns the unexpired link with this token.
    #[must_use]
    pub fn link(&self, token: &str, now: UnixMillis) -> Option<Stored<AccountLink>> {
        let (id, secret) = LinkToken::split(token)?;
        self.get::<AccountLink>(id)
            .filter(|link| link.record.token.accepts(secret, now))
    }

    /// Returns the unexpired invitation with this token, if its sender may still send it.
    #[must_use]
    pub fn invitation(&self, token: &str, now: UnixMillis) -> Option<Stored<Invitation>> {
        let (id, secret) = LinkToken::split(token)?;
        self.get::<Invitation>(id)
            .filter(|it| it.record.token.accepts(secret, now) && self.is_authorized(&it.record))
    }

    /// Returns the invitations to a target that can still be accepted, oldest first.
    #[must_use]
    pub fn invitations(&self, target: MemberTarget, now: UnixMillis) -> Vec<Stored<Invitation>> {
        let mut all = self.with_prefix::<Invitation>(&target.prefix());
        all.retain(|it| now < it.record.token.expires && self.is_authorized(&it.record));
        all.sort_unstable_by_key(|it| it.id);
        all
    }

    /// Returns `true` if the sender of an invitation still has the right to send it.
    #[must_use]
    pub fn is_authorized(&self, invitation: &Invitation) -> bool {
        let target = match invitation.target {
            MemberTarget::Site(site) if invitation.is_transfer => self.holder_of(site),
            target => target,
        };
        invitation
            .sender
            .is_none_or(|sender| self.is_owner(sender, target))
    }

    /// Returns a user's membership in exactly this target.
    #[must_use]
    pub fn membership(&self, target: MemberTarget, user: u64) -> Option<Stored<Membership>> {
        self.by_name(&Membership::name(target, user))
    }

    /// Returns the memberships in exactly this target.
    #[must_use]
    pub fn members(&self, target: MemberTarget) -> Vec<Stored<Membership>> {
        self.with_prefix(&target.prefix())
    }

    /// Returns `true` if the user is an operator.
    #[must_use]
    pub fn is_operator(&self, user: u64) -> bool {
        self.membership(MemberTarget::Service, user).is_some()
    }

    /// Returns the highest role that applies to a target, including that of an operator and that in a site's team.
    #[must_use]
    pub fn role(&self, user: u64, target: MemberTarget) -> Option<MemberRole> {
        let team = target.site().and_then(|site| self.ownership(site));
        let team = team.map(|it| MemberTarget::Team(it.record.team));
        let targets = [MemberTarget::Service, target].into_iter().chain(team);
        targets
            .filter_map(|target| Some(self.membership(target, user)?.record.role))
            .max()
    }

    /// Returns `true` if the user is enabled and has an owner's rights on the target.
    #[must_use]
    pub fn is_owner(&self, user: u64, target: MemberTarget) -> bool {
        self.role(user, target) == Some(MemberRole::Owner)
            && self
                .get::<User>(user)
                .is_some_and(|user| !user.record.is_disabled)
    }

    /// Returns the ownership of a site. If concurrent requests have created two, the older one counts.
    #[must_use]
    pub fn ownership(&self, site: SiteId) -> Option<Stored<TeamSite>> {
        self.0.of_site(site, 0, 1).ok()?.pop()
    }

    /// Returns the target whose owners may give a site away: its team, or else the site itself.
    #[must_use]
    pub fn holder_of(&self, site: SiteId) -> MemberTarget {
        self.ownership(site).map_or(MemberTarget::Site(site), |it| {
            MemberTarget::Team(it.record.team)
        })
    }

    /// Returns the sites that a team owns.
    #[must_use]
    pub fn sites_of_team(&self, team: u64) -> Vec<SiteId> {
        let target = MemberTarget::Team(team);
        let sites = self
            .with_prefix::<TeamSite>(&target.prefix())
            .into_iter()
            .map(|it| it.record.site);
        sites
            .filter(|site| self.holder_of(*site) == target)
            .collect()
    }

    /// Returns the sites of which a user is a member, directly or through a team.
    #[must_use]
    pub fn sites_of_user(&self, user: u64) -> BTreeSet<SiteId> {
        self.of_user::<Membership>(user)
            .into_iter()
            .flat_map(|it| self.sites_of(it.record.target))
            .collect()
    }

    /// Returns the sites of a team, or the site itself.
    #[must_use]
    pub fn sites_of(&self, target: MemberTarget) -> Vec<SiteId> {
        match target {
            MemberTarget::Service => Vec::new(),
            MemberTarget::Team(team) => self.sites_of_team(team),
            MemberTarget::Site(site) => vec![site],
        }
    }

    /// Returns the records of the keys that a user has created.
    #[must_use]
    pub fn keys_created_by(&self, user: u64) -> Vec<Stored<KeyCreator>> {
        self.with_prefix(&KeyCreator::prefix(user))
    }
}
