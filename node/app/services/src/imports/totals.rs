//! Import and removal of the daily totals that Plausible and GA4 export.

use bytes::Bytes;
use jiff::{Timestamp, civil::Date, tz::TimeZone};
use ringtail_analytics::Dimension;
use ringtail_api_model::{TotalsParameters, TotalsReceipt};
use ringtail_gateway::ImportedNames;
use ringtail_metadata::{ImportKind, Scope, Site};
use ringtail_proto::{
    ErrorKind, Feature, SiteId, UnixMillis,
    stored::{SiteCommand, site_command::Change},
};
use ringtail_query::dimension_name;
use ringtail_table::{Notation, preview};
use ringtail_totals::{ExportProduct, ExportReader, TotalsExport};
use tokio::task::spawn_blocking;

use super::{ImportService, history::ImportUpdate};
use crate::{access::ApiCaller, error::ApiError, quotas::SharedResource};

/// The source in the list of imports is this prefix and the export's id in hexadecimal.
const SOURCE_PREFIX: &str = "totals-";

impl ImportService {
    /// Imports an export of daily totals, and returns once reports include them. An invalid file stores nothing.
    pub async fn import_totals(
        &self,
        caller: &ApiCaller,
        parameters: &TotalsParameters,
        file: Bytes,
    ) -> Result<TotalsReceipt, ApiError> {
        self.health.require_ready()?;
        let site = self.access.site(caller, Scope::Write, &parameters.site)?;
        self.access
            .metadata_view
            .check_feature(Feature::ImportedTotals)?;
        let reader = self.export_reader(&site, parameters)?;
        let permit =
            self.access
                .shares
                .acquire(SharedResource::TotalsImports, caller, Some(site.id))?;
        // The thread holds the permit, because it continues if the client disconnects.
        let read = spawn_blocking(move || (reader.read(&file), permit));
        let (export, _permit) = read.await.map_err(ApiError::internal)?;
        let name = preview(&parameters.name);
        let export = export.map_err(|error| ApiError::invalid(format!("{name}: {error}")))?;
        let (Some(&first), Some(&last)) = (export.dates.first(), export.dates.last()) else {
            let causes = export.notes.iter().map(|note| format!("; {note}"));
            return Err(ApiError::invalid(format!(
                "{name} has no daily totals{}",
                String::from_iter(causes)
            )));
        };
        let import = if parameters.dry_run {
            None
        } else {
            Some(
                self.store_totals(caller, &site, &name, &export, (first, last))
                    .await?,
            )
        };
        let dimensions = export.dimensions();
        Ok(TotalsReceipt {
            import,
            rows: export.rows,
            days: export.dates.len(),
            from: first.to_string(),
            to: last.to_string(),
            has_site_totals: dimensions.contains(&Dimension::Total),
            dimensions: dimensions
                .into_iter()
                .filter_map(dimension_name)
                .map(str::to_owned)
                .collect(),
            notes: export.notes,
        })
    }

    /// Removes the totals of an import from all generations of the site.
    pub(super) async fn remove_totals(&self, site: &Site, source: &str) -> Result<(), ApiError> {
        let id = source
            .strip_prefix(SOURCE_PREFIX)
            .and_then(|id| u64::from_str_radix(id, 16).ok());
        let id =
            id.ok_or_else(|| ApiError::internal(format!("{source} is not an import of totals")))?;
        self.apply_changes(site.id, source, vec![Change::RemoveTotals(id)])
            .await
    }

    fn export_reader(
        &self,
        site: &Site,
        parameters: &TotalsParameters,
    ) -> Result<ExportReader, ApiError> {
        let product = match parameters.product.as_str() {
            "plausible" => ExportProduct::Plausible,
            "ga4" => ExportProduct::Ga4,
            _ => return Err(ApiError::invalid("product must be plausible or ga4")),
        };
        let domain = site.domain.as_str();
        let rules = self.gateway.site(domain).ok_or_else(|| {
            ApiError::new(
                ErrorKind::Unavailable,
                format!("site {domain} does not accept imports yet"),
            )
        })?;
        if let Some(reason) = self.gateway.import_rejection(&rules) {
            let message =
                format!("the quota of site {domain} does not allow more imports ({reason})");
            return Err(ApiError::new(ErrorKind::Forbidden, message));
        }
        let date_order = parameters.date_order.as_deref().map(str::parse);
        let decimal_mark = parameters.decimal_mark.as_deref().map(str::parse);
        // The other product's time zone can be a day ahead of UTC.
        let tomorrow = Timestamp::from_millisecond(self.access.now().0 + UnixMillis::DAY)
            .map_err(ApiError::internal)?;
        Ok(ExportReader {
            product,
            notation: Notation {
                date_order: date_order.transpose().map_err(ApiError::invalid)?,
                decimal_mark: decimal_mark.transpose().map_err(ApiError::invalid)?,
            },
            names: ImportedNames::new(rules),
            last_date: TimeZone::UTC.to_datetime(tomorrow).date(),
        })
    }

    /// Stores the totals and returns the id of the import. It is listed first, so that an interrupted one can be undone.
    async fn store_totals(
        &self,
        caller: &ApiCaller,
        site: &Site,
        name: &str,
        export: &TotalsExport,
        (first, last): (Date, Date),
    ) -> Result<String, ApiError> {
        let source = format!("{SOURCE_PREFIX}{:x}", export.id());
        let span = Some((noon(first, site)?, noon(last, site)?));
        let update = |added, is_finished| ImportUpdate {
            source: &source,
            kind: match export.product {
                ExportProduct::Plausible => ImportKind::Plausible,
                ExportProduct::Ga4 => ImportKind::Ga4,
            },
            name,
            format: "daily totals",
            added,
            span,
            digest: None,
            options: &[],
            is_finished,
        };
        self.record_progress(caller, site.id, update(0, false))
            .await?;
        let changes = export.commands().into_iter().map(Change::ImportedTotals);
        self.apply_changes(site.id, &source, changes.collect())
            .await?;
        self.record_progress(caller, site.id, update(export.rows, true))
            .await
    }

    /// Applies the changes in order, and waits until the reachable replicas show them.
    async fn apply_changes(
        &self,
        site: SiteId,
        source: &str,
        changes: Vec<Change>,
    ) -> Result<(), ApiError> {
        for change in changes {
            let command = SiteCommand {
                site: site.0,
                change: Some(change),
            };
            self.router.command(site, command)?.applied().await?;
        }
        let index = self.cursor(site, source).await?.index;
        self.finish_on_all_nodes(site, source, index).await
    }
}

/// Returns the middle of a local day, which has the same date in most time zones.
fn noon(date: Date, site: &Site) -> Result<UnixMillis, ApiError> {
    let noon = date
        .at(12, 0, 0, 0)
        .in_tz(&site.timezone)
        .map_err(ApiError::internal)?;
    Ok(UnixMillis(noon.timestamp().as_millisecond()))
}
