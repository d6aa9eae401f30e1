//! Invitations to teams and sites.

use ringtail_accounts::{Invitation, LinkToken, MemberTarget, Team, User};
use ringtail_api_model::{
    AccountLinkDocument, AccountLinkKind, AccountLinkResult, AccountLinkUse, ErrorCode,
    InvitationDocument, InvitationList, InvitationOffer, MemberRole, NewInvitation, SignUpMode,
};
use ringtail_metadata::Stored;
use ringtail_proto::ErrorKind;

use super::{
    AccountService, RequestOrigin, TargetName, actor_of, anonymous_actor, conflict,
    emails::AccountEmail,
    links::{invalid_link, link_url, sign_up_closed},
    not_found, parse_email,
};
use crate::{access::ApiCaller, error::ApiError, wire::api_time};

pub(super) const INVITATION_DAYS: i64 = 7;
/// The number of open invitations to one team or site.
const OPEN_MAX: usize = 100;

impl AccountService {
    /// Lists the open invitations.
    pub fn invitations(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
    ) -> Result<InvitationList, ApiError> {
        let target = self.target(caller, name, MemberRole::Owner)?;
        let invitations = self.directory().invitations(target, self.now());
        Ok(InvitationList {
            invitations: invitations.iter().map(document).collect(),
        })
    }

    /// Creates an invitation, and mails it if it has a recipient. The sender never sees a mailed link, so accepting one
    /// proves the address.
    pub async fn invite(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        new: NewInvitation,
        base_url: &str,
    ) -> Result<InvitationDocument, ApiError> {
        self.catch_up().await?;
        let target = self.target(caller, name, MemberRole::Owner)?;
        match target {
            MemberTarget::Site(site) if new.transfer && new.role == MemberRole::Owner => {
                caller.require_role(MemberRole::Owner, self.directory().holder_of(site))?;
            }
            _ if new.transfer => {
                return Err(ApiError::invalid(
                    "a transfer needs a site and the role owner",
                ));
            }
            _ => {}
        }
        if self.directory().invitations(target, self.now()).len() >= OPEN_MAX {
            return Err(conflict(
                ErrorCode::LimitReached,
                format!("there are already {OPEN_MAX} open invitations"),
            ));
        }
        let (email, sender) = (
            new.email.as_deref().map(parse_email).transpose()?,
            caller.account().map(|it| it.user),
        );
        if email.is_some() {
            self.mailer()?;
        }
        if let Some(sender) = sender.filter(|_| !caller.is_operator()) {
            self.throttles.outgoing_request(sender)?;
        }
        let (token, format) = LinkToken::new(self.after_minutes(INVITATION_DAYS * 24 * 60));
        let invitation = Invitation {
            target,
            role: new.role,
            is_transfer: new.transfer,
            email,
            sender,
            token,
        };
        let invitation = self.insert(invitation, &caller.actor()).await?;
        let token = format(invitation.id);
        let Some(to) = &invitation.record.email else {
            return Ok(InvitationDocument {
                url: Some(link_url(base_url, &token)),
                ..document(&invitation)
            });
        };
        let email = AccountEmail::Invitation(token, self.offer(&invitation.record));
        if let Err(error) = self.send_email(to, new.language, email).await {
            self.remove::<Invitation>(invitation.id, &caller.actor())
                .await?;
            return Err(error);
        }
        Ok(document(&invitation))
    }

    /// Revokes an invitation.
    pub async fn revoke_invitation(
        &self,
        caller: &ApiCaller,
        name: &TargetName,
        id: u64,
    ) -> Result<(), ApiError> {
        self.catch_up().await?;
        let target = self.target(caller, name, MemberRole::Owner)?;
        let invitation = self
            .directory()
            .get::<Invitation>(id)
            .filter(|it| it.record.target == target);
        self.remove::<Invitation>(
            invitation.ok_or_else(|| not_found("invitation"))?.id,
            &caller.actor(),
        )
        .await
        .map(drop)
    }

    pub(super) fn inspect_invitation(&self, token: &str) -> Result<AccountLinkDocument, ApiError> {
        let invitation = self.invitation(token)?.record;
        let has_account = invitation.email.as_ref().is_some_and(|email| {
            // An unconfirmed account is usually the recipient's own, and a password link opens it unless it has a second factor.
            self.directory()
                .user_by_email(email)
                .is_some_and(|it| it.record.is_email_confirmed || it.record.second_factor.is_none())
        });
        Ok(AccountLinkDocument {
            kind: AccountLinkKind::Invitation,
            email: invitation.email.as_ref().map(ToString::to_string),
            creates_account: self.may_create_account(&invitation) && !has_account,
            needs_totp: false,
            offer: Some(self.offer(&invitation)),
        })
    }

    /// Accepts an invitation with the caller's account.
    pub async fn accept_invitation(
        &self,
        caller: &ApiCaller,
        token: &str,
    ) -> Result<AccountLinkResult, ApiError> {
        let _turn = self.begin_change().await?;
        let (_, user) = self
            .admin
            .access
            .current_session(caller.require_account()?)?;
        self.accept_as(&user, &self.invitation(token)?).await
    }

    pub(super) async fn accept_as(
        &self,
        user: &Stored<User>,
        invitation: &Stored<Invitation>,
    ) -> Result<AccountLinkResult, ApiError> {
        if invitation
            .record
            .email
            .as_ref()
            .is_some_and(|email| *email != user.record.email)
        {
            let error = ApiError::new(
                ErrorKind::Forbidden,
                "this invitation was sent to another email address",
            );
            return Err(error.with_code(ErrorCode::WrongRecipient));
        }
        if invitation.record.is_transfer {
            self.check_room_for_site(self.default_team(user.id, &actor_of(user)).await?, None)?
        } else {
            self.check_room_for_member(invitation.record.target, Some(user.id))?
        }
        self.consume::<Invitation>(invitation.id).await?;
        if invitation.record.email.is_some() && !user.record.is_email_confirmed {
            let confirm = |user: &mut User| {
                user.is_email_confirmed = true;
                Ok(())
            };
            self.admin
                .metadata
                .update_cluster_record(user.id, confirm, &actor_of(user), "confirmed the address")
                .await?;
        }
        self.grant(&invitation.record, user).await
    }

    /// Creates an account and accepts an invitation with it. Returns the cookie of a new session.
    pub(super) async fn join_with_new_account(
        &self,
        input: &AccountLinkUse,
        origin: &RequestOrigin,
    ) -> Result<(AccountLinkResult, String), ApiError> {
        let Stored {
            id,
            record: invitation,
            ..
        } = self.invitation(&input.token)?;
        self.check_passwords_allowed()?;
        if !self.may_create_account(&invitation) {
            return Err(sign_up_closed());
        }
        let email = invitation.email.clone().map_or_else(
            || parse_email(input.email.as_deref().unwrap_or_default()),
            Ok,
        )?;
        let user = self
            .prepare_user(email, invitation.email.is_some(), input)
            .await?;
        let _turn = self.begin_change().await?;
        self.invitation(&input.token)?;
        self.check_room_for_member(invitation.target, None)?;
        self.consume::<Invitation>(id).await?;
        let user = self.create_user(user, &anonymous_actor()).await?;
        Ok((
            self.grant(&invitation, &user).await?,
            self.start_session(&user, origin).await?,
        ))
    }

    /// With open sign-up, anyone can make a copied link. It must not let them register, or probe for, other people's
    /// addresses.
    pub(super) fn may_create_account(&self, invitation: &Invitation) -> bool {
        match self.options.sign_up {
            SignUpMode::Closed => false,
            SignUpMode::Invitation => true,
            SignUpMode::Open => invitation.email.is_some(),
        }
    }

    /// Gives a user what an invitation offers. An invitation never lowers a role.
    async fn grant(
        &self,
        invitation: &Invitation,
        user: &Stored<User>,
    ) -> Result<AccountLinkResult, ApiError> {
        let (target, actor) = (invitation.target, actor_of(user));
        let role = self
            .directory()
            .membership(target, user.id)
            .map(|it| it.record.role);
        match target {
            MemberTarget::Site(site) if invitation.is_transfer => {
                self.move_site(site, self.default_team(user.id, &actor).await?, &[], &actor)
                    .await?;
            }
            _ if role >= Some(invitation.role) => {}
            _ => drop(
                self.set_role(target, user.id, invitation.role, &actor)
                    .await?,
            ),
        }
        Ok(AccountLinkResult {
            site: self.offer(invitation).site,
        })
    }

    pub(super) fn invitation(&self, token: &str) -> Result<Stored<Invitation>, ApiError> {
        let invitation = self
            .directory()
            .invitation(token, self.now())
            .ok_or_else(invalid_link)?;
        // An earlier invitation must not take a site out of a team that has been suspended since.
        if let MemberTarget::Site(site) = invitation.record.target
            && invitation.record.is_transfer
            && let Some(team) = self.admin.metadata_view.team_of(site)
        {
            self.check_not_suspended(team)?;
        }
        Ok(invitation)
    }

    fn offer(&self, invitation: &Invitation) -> InvitationOffer {
        let directory = self.directory();
        let (team, site) = match invitation.target {
            MemberTarget::Team(team) => (
                directory.get::<Team>(team).map(|team| team.record.name),
                None,
            ),
            MemberTarget::Site(site) => (
                None,
                self.admin
                    .metadata_view
                    .site(site)
                    .map(|site| site.domain.to_string()),
            ),
            MemberTarget::Service => (None, None),
        };
        let sender = invitation
            .sender
            .and_then(|sender| directory.get::<User>(sender));
        InvitationOffer {
            team,
            site,
            role: invitation.role,
            transfer: invitation.is_transfer,
            invited_by: sender.map(|sender| sender.record.email.to_string()),
        }
    }
}

fn document(Stored { id, record, .. }: &Stored<Invitation>) -> InvitationDocument {
    InvitationDocument {
        id: *id,
        email: record.email.as_ref().map(ToString::to_string),
        role: record.role,
        transfer: record.is_transfer,
        expires: api_time(record.token.expires),
        url: None,
    }
}
