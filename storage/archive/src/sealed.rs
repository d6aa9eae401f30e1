//! Access to sealed files, which hold old rows of the checkpoint store. Their format belongs to `ringtail-sealed`.

mod bucket;
mod cache;
mod path;
mod reader;

pub use path::SealedPath;
pub use reader::SealedReader;
