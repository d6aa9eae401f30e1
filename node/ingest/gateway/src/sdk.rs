//! The code that the dialects of other analytics products share.
//!
//! A dialect decodes its request into [`Value`]s and describes each event as an [`SdkEvent`]. This module finds the
//! site through its sources, corrects the time, derives an id, reads orders and items, and builds the hit.

mod admission;
mod batch;
mod event;
mod hit;
mod ids;
mod json;
mod query;
pub(crate) mod response;
mod shop;
mod text;
mod time;
mod value;

pub(crate) use admission::{Credential, Refusal, authorization, basic_user};
pub(crate) use batch::{Emit, SdkBatch, SdkOutcome};
pub(crate) use event::{EventKind, SdkEvent, is_lifecycle_event};
pub(crate) use hit::SdkSender;
pub(crate) use ids::DerivedIds;
pub(crate) use json::Document;
pub(crate) use query::Query;
pub(crate) use shop::ItemFields;
pub(crate) use text::{base64_text, body_text, json_payload};
pub(crate) use value::Value;
