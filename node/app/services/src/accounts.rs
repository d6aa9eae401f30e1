//! The flows of accounts and teams. Their records are defined in `node/app/accounts`.
//!
//! A flow can need several writes. They are ordered so that a crash in between never grants more than was intended: a
//! link is removed before it takes effect, and `sweep` removes what a revoked member leaves behind.

mod address;
mod domains;
mod emails;
mod holdings;
mod invitations;
mod links;
mod mail;
mod members;
mod profile;
mod recipients;
mod sign_in;
mod sites;
mod sso;
mod sweep;
mod teams;
mod throttle;
mod users;

use std::{net::IpAddr, sync::Arc};

use ringtail_accounts::{Directory, DomainProver, EmailAddress, PasswordError, SsoClient, User};
use ringtail_api_model::{ErrorCode, SignInOptions, SignUpMode};
use ringtail_metadata::{Actor, ClusterRecord, MetadataError, Stored};
use ringtail_proto::{ErrorKind, UnixMillis};
use tokio::sync::{Mutex, MutexGuard};

use self::throttle::Throttles;
use crate::{
    admin::{AUDIT_REASON, AdminService},
    error::ApiError,
    quotas::QuotaService,
};

pub use holdings::kept_kinds;
pub use mail::{AccountMailer, MailError};
pub use members::TargetName;
pub use sso::{SsoFlow, SsoOutcome};

/// The node's settings for accounts.
pub struct AccountOptions {
    /// Who may create an account.
    pub sign_up: SignUpMode,
    /// The sender of emails, and the URL that their links start with. The request's `Host` header is never used,
    /// because an attacker could choose it.
    pub mail: Option<(Arc<dyn AccountMailer>, String)>,
    /// The single sign-on provider.
    pub sso: Option<SsoClient>,
    /// Checks proofs of domains.
    pub prover: DomainProver,
    /// The default of the quota `sites`.
    pub sites_per_team_max: usize,
}

/// The origin of a request that checks a credential.
#[derive(Clone, Debug)]
pub struct RequestOrigin {
    /// The client's address. It is used for throttling and is not stored.
    pub address: IpAddr,
    /// The `User-Agent` header.
    pub user_agent: String,
}

/// Manages accounts, teams and the ownership of sites. Clones share their state.
#[derive(Clone)]
pub struct AccountService {
    admin: AdminService,
    quotas: QuotaService,
    options: Arc<AccountOptions>,
    throttles: Arc<Throttles>,
    mail_queue: Arc<mail::MailQueue>,
    changes: Arc<Mutex<()>>,
}

impl AccountService {
    pub(crate) fn new(
        admin: AdminService,
        quotas: QuotaService,
        options: Arc<AccountOptions>,
    ) -> Self {
        let [
            first,
            second,
            third,
            fourth,
            fifth,
            sixth,
            seventh,
            eighth,
            ..,
        ] = admin.metadata.random();
        let seed =
            u64::from_le_bytes([first, second, third, fourth, fifth, sixth, seventh, eighth]);
        Self {
            throttles: Arc::new(Throttles::new(seed, Arc::clone(&admin.clock))),
            admin,
            quotas,
            options,
            mail_queue: Arc::default(),
            changes: Arc::default(),
        }
    }

    /// Returns the ways to sign in.
    pub fn sign_in_options(&self) -> SignInOptions {
        SignInOptions {
            sign_up: self.options.sign_up,
            mail: self.options.mail.is_some(),
            sso: self
                .options
                .sso
                .as_ref()
                .map(|sso| sso.options.name.clone()),
            sso_required: self.is_sso_required(),
            has_accounts: self.directory().has_users(),
        }
    }

    fn is_sso_required(&self) -> bool {
        self.options
            .sso
            .as_ref()
            .is_some_and(|sso| sso.options.is_required)
    }

    /// Fails if passwords are turned off.
    fn check_passwords_allowed(&self) -> Result<(), ApiError> {
        if self.is_sso_required() {
            return Err(ApiError::new(
                ErrorKind::Forbidden,
                "this service requires single sign-on",
            )
            .with_code(ErrorCode::SsoRequired));
        }
        Ok(())
    }

    fn directory(&self) -> Directory {
        self.admin.access.directory()
    }

    fn now(&self) -> UnixMillis {
        self.admin.clock.now()
    }

    fn after_minutes(&self, minutes: i64) -> UnixMillis {
        UnixMillis(self.now().0 + minutes * 60_000)
    }

    /// Waits until the local records include all acknowledged writes.
    async fn catch_up(&self) -> Result<(), ApiError> {
        self.admin.access.lease.require_current().await
    }

    /// Serializes this node's changes that depend on several records, such as removing an owner, and catches up. Two
    /// nodes can still race; an operator can then give a team an owner again.
    async fn begin_change(&self) -> Result<MutexGuard<'_, ()>, ApiError> {
        self.catch_up().await?;
        Ok(self.changes.lock().await)
    }

    async fn insert<T: ClusterRecord>(
        &self,
        record: T,
        by: &Actor,
    ) -> Result<Stored<T>, MetadataError> {
        self.admin
            .metadata
            .insert_cluster_record(record, by, AUDIT_REASON)
            .await
    }

    /// Removes a record. Returns `false` if it was already removed.
    async fn remove<T: ClusterRecord>(&self, id: u64, by: &Actor) -> Result<bool, ApiError> {
        // The audit log would otherwise show only the id.
        let name = self
            .directory()
            .get::<T>(id)
            .filter(|_| T::IS_AUDITED)
            .map(|it| it.record.key().name);
        match self
            .admin
            .metadata
            .remove_cluster_record::<T>(id, by, name.as_deref().unwrap_or_default())
            .await
        {
            Ok(()) => Ok(true),
            Err(MetadataError::UnknownRecord { .. }) => Ok(false),
            Err(error) => Err(error.into()),
        }
    }
}

/// Returns the audit log's name for a user who is not signed in yet.
fn actor_of(user: &Stored<User>) -> Actor {
    Actor::new(format!("user {} ({})", user.id, user.record.email))
}

/// Returns the audit log's name for a person without an account. All of them have one share of the log.
fn anonymous_actor() -> Actor {
    Actor::new("user 0 (not signed in)")
}

fn parse_email(text: &str) -> Result<EmailAddress, ApiError> {
    let message = "this is not an email address such as name@example.org";
    EmailAddress::parse(text)
        .ok_or_else(|| ApiError::invalid(message).with_code(ErrorCode::InvalidEmail))
}

fn conflict(code: ErrorCode, message: impl std::fmt::Display) -> ApiError {
    ApiError::new(ErrorKind::Conflict, message).with_code(code)
}

fn not_found(what: &str) -> ApiError {
    ApiError::new(ErrorKind::NotFound, format!("there is no such {what}"))
}

impl From<PasswordError> for ApiError {
    fn from(error: PasswordError) -> Self {
        match error {
            PasswordError::Busy => Self::new(ErrorKind::Overloaded, error),
            PasswordError::Length | PasswordError::Guessable => {
                Self::invalid(error).with_code(ErrorCode::WeakPassword)
            }
        }
    }
}
