//! Looks up the limits of a shared link or a public dashboard.

use std::fmt::Display;

use ringtail_api_model::{ErrorCode, GuestReport, GuestScope};
use ringtail_metadata::{KeyRejection, SharedLink};
use ringtail_proto::ErrorKind;

use super::{AccessControl, ApiCaller};
use crate::error::ApiError;

impl AccessControl {
    /// Returns the limits of a guest, or `None` for any other caller and for a guest without limits.
    pub fn guest_scope(&self, caller: &ApiCaller) -> Result<Option<GuestScope>, ApiError> {
        let view = &self.metadata_view;
        let stored = match caller {
            ApiCaller::Key(_) | ApiCaller::Account(_) => return Ok(None),
            ApiCaller::Link(link) => view
                .records(link.site)
                .get::<SharedLink>(link.id)
                .ok()
                .map(|link| link.record.scope),
            ApiCaller::Public(site) => view
                .site(*site)
                .map(|site| site.config.public_scope.clone()),
        };
        Ok(stored
            .ok_or(KeyRejection::InvalidLink)?
            .as_ref()
            .map(GuestScope::from))
    }

    /// Fails if the caller is a guest to whom the report is not published.
    pub(crate) fn require_report(
        &self,
        caller: &ApiCaller,
        report: GuestReport,
    ) -> Result<(), ApiError> {
        match self.guest_scope(caller)? {
            Some(scope) if !scope.shows(report) => Err(not_shared("this report")),
            _ => Ok(()),
        }
    }
}

pub(crate) fn not_shared(what: impl Display) -> ApiError {
    ApiError::new(
        ErrorKind::Forbidden,
        format!("guests of this dashboard cannot use {what}"),
    )
    .with_code(ErrorCode::NotShared)
}
