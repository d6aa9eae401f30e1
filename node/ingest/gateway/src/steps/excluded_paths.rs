//! Drops the events of pages that the site excludes.

use ringtail_proto::{DropReason, matches_page};

use crate::enricher::StepContext;

pub(crate) fn run(context: &mut StepContext<'_, '_>) -> Result<(), DropReason> {
    let site = context.site()?;
    if site.excluded_paths.is_empty() || !context.hit.has_page {
        return Ok(());
    }
    let page = context.page()?;
    let path = page.path.split('?').next().unwrap_or_default();
    if site
        .excluded_paths
        .iter()
        .any(|pattern| matches_page(pattern, path))
    {
        Err(DropReason::ExcludedPath)
    } else {
        Ok(())
    }
}
