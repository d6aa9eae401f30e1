//! The list of all record kinds.

use ringtail_proto::Feature;

use crate::{
    error::MetadataError,
    records::{
        alert::Alert,
        annotation::Annotation,
        funnel::SavedFunnel,
        import::ImportRecord,
        mailed_report::MailedReport,
        outbox::Outbox,
        record::{Record, SiteRecords},
        segment::Segment,
        shared_link::SharedLink,
        stored_config::StoredConfig,
    },
};

/// All record kinds. To add one, create a file with its type and validation, and list it here.
pub(crate) const KINDS: [(&str, Feature, Check); 9] = [
    kind::<Segment>(),
    kind::<Annotation>(),
    kind::<SharedLink>(),
    kind::<Alert>(),
    kind::<MailedReport>(),
    kind::<Outbox>(),
    kind::<StoredConfig>(),
    kind::<ImportRecord>(),
    kind::<SavedFunnel>(),
];

const fn kind<T: Record>() -> (&'static str, Feature, Check) {
    (T::KIND, T::FEATURE, check_kind::<T>)
}

pub(crate) type Check = fn(&SiteRecords, u64) -> Result<(), MetadataError>;

/// Validates the record with this id. A removed record is always valid.
fn check_kind<T: Record>(after: &SiteRecords, id: u64) -> Result<(), MetadataError> {
    let mut others = after.all::<T>()?;
    let Some(index) = others.iter().position(|other| other.id == id) else {
        return Ok(());
    };
    let written = others.remove(index);
    if others.len() >= T::COUNT_MAX {
        return Err(MetadataError::TooManyRecords {
            kind: T::KIND.to_owned(),
            max: T::COUNT_MAX as u32,
        });
    }
    written.record.check(&others)
}
