//! The messages and the service of `google.analytics.data.v1beta`, as far as Ringtail supports them.

use std::sync::LazyLock;

use prost::Name;
use prost_reflect::{DescriptorPool, MessageDescriptor};

pub use self::generated::*;

/// The descriptor set of the service, for gRPC reflection.
pub const DESCRIPTORS: &[u8] = include_bytes!("generated/descriptors.bin");

mod generated {
    #![allow(
        missing_docs,
        unreachable_pub,
        clippy::all,
        clippy::unwrap_used,
        clippy::indexing_slicing
    )]
    include!("generated/google.analytics.data.v1beta.rs");
}

/// Returns the descriptor of a generated message.
pub(crate) fn descriptor<M: Name>() -> MessageDescriptor {
    static POOL: LazyLock<DescriptorPool> = LazyLock::new(|| {
        DescriptorPool::decode(DESCRIPTORS).expect("the descriptors are generated")
    });
    POOL.get_message_by_name(&M::full_name())
        .expect("the message and its descriptor come from one file")
}
