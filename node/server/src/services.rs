//! What a node does for its callers, whatever protocol they speak: HTTP and gRPC handlers only translate.

mod access;
mod admin;
mod archive;
mod backups;
mod documents;
mod erasures;
mod imports;
mod lookup;
mod realtime;
mod records;
mod reports;
mod reprocess;
mod ring;
mod sign_in_links;
mod status;
mod subscriptions;

pub(crate) use access::{Access, Caller, secret_in};
#[cfg(feature = "forecast")]
pub(crate) use admin::WHY;
pub(crate) use admin::{Admin, NewGoal, NewKey, SiteChange, WantedKeys};
pub(crate) use archive::Archive;
pub(crate) use backups::{Backups, NewBackup, Uploads, UploadsService};
pub(crate) use documents::{GoalDocument, KeyDocument, SiteDocument, Time};
pub(crate) use erasures::{Erasures, NewErasure};
pub(crate) use imports::{ImportChunk, Imports};
pub(crate) use lookup::Lookup;
pub(crate) use realtime::Realtime;
pub(crate) use records::{NewLink, RecordDocument, Written};
pub(crate) use reports::{Question, Reports, Terms};
pub(crate) use reprocess::{Difference, NewReprocess, Reprocess, Step};
pub(crate) use ring::{NewJoinToken, Ring, RingChange};
pub(crate) use ringtail_cli::{date_range, time_text};
pub(crate) use sign_in_links::{LIFETIME as SIGN_IN_LIFETIME, SignInLinks};
pub(crate) use status::Status;
pub(crate) use subscriptions::{Beginning, FeedsService, PAST_TURNS, Subscription, Subscriptions};
