//! Decides who receives the alerts and email reports of a team.
//!
//! With open sign-up, anyone could otherwise make the operator's mail server write to strangers.

use ringtail_accounts::{EmailAddress, LinkToken, MailRecipient, MemberTarget};
use ringtail_api_model::{SignUpMode, UserLanguage};
use ringtail_metadata::{Alert, MailedReport, Notifier, Site, SiteRecords, Stored};
use ringtail_proto::{Feature, SiteId, Tenant, UnixMillis};

use super::{AccountService, anonymous_actor, emails::AccountEmail, parse_email};
use crate::{admin::DAY_MS, error::ApiError};

/// The number of a tenant's unanswered requests for consent, beyond which no further address is asked.
const PENDING_MAX: usize = 50;

impl AccountService {
    /// Returns false if the site is suspended, or if the operator has disabled all owners of its team.
    pub fn may_notify(&self, site: SiteId) -> bool {
        let (view, directory) = (&self.admin.metadata_view, self.directory());
        let is_abandoned = |team| {
            view.sponsor_of(team)
                .is_some_and(|sponsor| !directory.is_owner(sponsor, MemberTarget::Team(team)))
                && self.oldest_owner(team).is_none()
        };
        !view.quota(Some(site)).suspended && !view.team_of(site).is_some_and(is_abandoned)
    }

    /// Returns true if a site may send emails to the address.
    pub fn may_receive(&self, site: SiteId, address: &str) -> bool {
        let (directory, email) = (self.directory(), EmailAddress::parse(address));
        match email
            .as_ref()
            .and_then(|email| directory.user_by_email(email))
        {
            Some(user) if user.record.is_disabled => false,
            Some(user)
                if user.record.is_email_confirmed && self.is_member_of_site(user.id, site) =>
            {
                true
            }
            _ => self.team_needing_consent(site).is_none_or(|team| {
                email
                    .and_then(|email| self.recipient(team, &email))
                    .is_some_and(|it| it.record.pending.is_none())
            }),
        }
    }

    /// Like [`Self::may_receive`], but also asks a new address for its consent.
    pub async fn admit_recipient(&self, site: &Site, address: &str) -> bool {
        let is_admitted = self.may_receive(site.id, address);
        // The next round of notifications tries again.
        if !is_admitted && let Err(error) = self.ask_for_consent(site, address).await {
            tracing::debug!(site = %site.id, %error, "cannot ask a recipient for consent");
        }
        is_admitted
    }

    async fn ask_for_consent(&self, site: &Site, address: &str) -> Result<(), ApiError> {
        let (view, email) = (&self.admin.metadata_view, parse_email(address)?);
        let user = self.directory().user_by_email(&email);
        let is_disabled = user.is_some_and(|user| user.record.is_disabled);
        let Some(team) = self
            .team_needing_consent(site.id)
            .filter(|team| !is_disabled && self.recipient(*team, &email).is_none())
        else {
            return Ok(());
        };
        let tenant = view.tenant_of(site.id);
        let asked = view
            .teams_of(tenant)
            .into_iter()
            .flat_map(|team| self.directory().of_team::<MailRecipient>(team));
        if asked.filter(|it| it.record.pending.is_some()).count() >= PENDING_MAX {
            return Ok(());
        }
        self.throttles.consent_request(tenant, email.as_str())?;
        // An address is asked only once, so the link lasts as long as the record.
        let (token, format) = LinkToken::new(UnixMillis(i64::MAX));
        let stored = self
            .insert(
                MailRecipient {
                    team,
                    email,
                    pending: Some(token),
                },
                &anonymous_actor(),
            )
            .await?;
        let request = AccountEmail::Recipient {
            token: format(stored.id),
            domain: site.domain.to_string(),
        };
        let owner = self
            .oldest_owner(team)
            .and_then(|owner| self.user(owner).ok());
        self.queue_email(
            &stored.record.email,
            owner.map_or(UserLanguage::En, |it| it.record.language),
            request,
        )
        .map(drop)
    }

    pub(super) async fn confirm_recipient(&self, id: u64) -> Result<(), ApiError> {
        let confirm = |recipient: &mut MailRecipient| {
            recipient.pending = None;
            Ok(())
        };
        self.admin
            .metadata
            .update_cluster_record(id, confirm, &anonymous_actor(), "")
            .await?;
        Ok(())
    }

    /// Returns true if the address was asked within a day, or if the team still lists it.
    pub(super) fn is_recipient_needed(&self, recipient: &Stored<MailRecipient>) -> bool {
        let (view, MailRecipient { team, email, .. }) =
            (&self.admin.metadata_view, &recipient.record);
        self.now().0 - recipient.made_at.0 < DAY_MS
            || view
                .sites_of(Tenant::Team(*team))
                .into_iter()
                .map(|site| view.records(site))
                .any(|records| {
                    lists::<Alert>(&records, email) || lists::<MailedReport>(&records, email)
                })
    }

    fn team_needing_consent(&self, site: SiteId) -> Option<u64> {
        let view = &self.admin.metadata_view;
        view.team_of(site).filter(|_| {
            self.options.sign_up == SignUpMode::Open && view.has_feature(Feature::Tenants)
        })
    }

    fn recipient(&self, team: u64, email: &EmailAddress) -> Option<Stored<MailRecipient>> {
        self.directory().by_name(&MailRecipient::name(team, email))
    }

    /// Being an operator does not count, because any tenant could then write to the operators.
    fn is_member_of_site(&self, user: u64, site: SiteId) -> bool {
        let directory = self.directory();
        [directory.holder_of(site), MemberTarget::Site(site)]
            .into_iter()
            .any(|target| directory.membership(target, user).is_some())
    }
}

fn lists<T: Notifier>(records: &SiteRecords, email: &EmailAddress) -> bool {
    let all = records.all::<T>().unwrap_or_default();
    all.iter()
        .flat_map(|it| it.record.mail())
        .any(|address| EmailAddress::parse(address).as_ref() == Some(email))
}
