//! Users, teams and sessions, and the ways in which a person proves an identity or control of a domain.
//!
//! Everything that is stored is a [`ClusterRecord`](ringtail_metadata::ClusterRecord), so it is replicated, backed up and
//! mirrored with the rest of the metadata. [`Directory`] reads these records. The flows that change them, such as
//! signing up, are in `node/app/services`.

mod directory;
mod domain_proof;
mod email;
mod passwords;
mod records;
mod secrets;
mod sso;
mod totp;

pub use directory::Directory;
pub use domain_proof::{DomainProof, DomainProver};
pub use email::EmailAddress;
pub use passwords::{PasswordError, PasswordWorkers};
pub use records::{
    link::{AccountLink, Invitation, LinkPurpose, LinkToken},
    session::{SESSION_SECONDS_MAX, Session, SessionCookie},
    team::{KeyCreator, MemberTarget, Membership},
    tenant::{MailRecipient, ProvedDomain, SiteDeletion},
    user::{SsoIdentity, TotpUse, User},
};
pub use ringtail_metadata::{Team, TeamSite};
pub use secrets::random_hex;
pub use sso::{SsoClaims, SsoClient, SsoOptions};
pub use totp::{SecondFactor, TotpSecret};
