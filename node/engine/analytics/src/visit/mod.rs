//! Visits as merging session windows: events form segments, segments form event runs, and runs are split into visits.
//!
//! An [`event_run::EventRun`] is a visitor's sequence of events without a gap longer than the timeout. It holds one
//! [`segment::VisitSegment`] per local hour, which lists that hour's events. All visit data is derived from the
//! segments, so a late event that joins, extends or bridges runs needs nothing undone: merging is a union of lists.

pub(crate) mod applied_event;
pub(crate) mod attendance;
pub(crate) mod derive;
pub(crate) mod details;
pub(crate) mod event_kind;
pub(crate) mod event_list;
pub(crate) mod event_run;
pub(crate) mod extras;
pub(crate) mod hit_sum;
pub(crate) mod origin;
pub(crate) mod remap;
pub(crate) mod segment;
pub(crate) mod sums;
pub(crate) mod views;
