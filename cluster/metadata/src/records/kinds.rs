//! The list of all record kinds.

use crate::{
    error::MetadataError,
    records::{
        alert::Alert,
        annotation::Annotation,
        mailed_report::MailedReport,
        outbox::Outbox,
        record::{Record, SiteRecords},
        segment::Segment,
        shared_link::SharedLink,
        stored_config::StoredConfig,
    },
};

/// The kinds of records: a new one is a file with its type and its rules, and a line here.
pub(crate) const KINDS: [(&str, u32, Check); 7] = [
    kind::<Segment>(),
    kind::<Annotation>(),
    kind::<SharedLink>(),
    kind::<Alert>(),
    kind::<MailedReport>(),
    kind::<Outbox>(),
    kind::<StoredConfig>(),
];

const fn kind<T: Record>() -> (&'static str, u32, Check) {
    (T::KIND, T::LEVEL, check_kind::<T>)
}

pub(crate) type Check = fn(&SiteRecords, u64) -> Result<(), MetadataError>;

/// A record that was removed breaks no rule.
fn check_kind<T: Record>(after: &SiteRecords, id: u64) -> Result<(), MetadataError> {
    let mut others = after.all::<T>()?;
    let Some(place) = others.iter().position(|other| other.id == id) else {
        return Ok(());
    };
    let written = others.remove(place);
    if others.len() >= T::COUNT_MAX {
        return Err(MetadataError::TooManyRecords {
            kind: T::KIND.to_owned(),
            max: T::COUNT_MAX as u32,
        });
    }
    written.record.check(&others)
}
