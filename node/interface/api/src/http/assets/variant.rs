//! Content negotiation for static files.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder,
    http::header::{self, ContentEncoding},
    web::Bytes,
};
use flate2::Compression;
use rust_embed::{EmbeddedFile, RustEmbed};

use super::super::encoding::{gzip, preferred_encoding};

/// The precompressed encodings of embedded files and their file suffixes, smallest first.
const COMPRESSED: [(ContentEncoding, &str); 2] = [
    (ContentEncoding::Brotli, ".br"),
    (ContentEncoding::Gzip, ".gz"),
];

/// One encoding of a file.
#[derive(Clone, Debug)]
pub(super) struct AssetVariant {
    encoding: ContentEncoding,
    bytes: Bytes,
    etag: String,
}

impl AssetVariant {
    /// Returns all variants of an embedded file, as compressed at build time, or an empty list if the file does not
    /// exist.
    pub(super) fn embedded<Files: RustEmbed>(path: &str) -> Vec<Self> {
        let Some(plain) = Files::get(path) else {
            return Vec::new();
        };
        let compressed = COMPRESSED.into_iter().filter_map(|(encoding, extension)| {
            let file = Files::get(&format!("{path}{extension}"))?;
            Some(Self::from_file(encoding, file))
        });
        let plain = Self::from_file(ContentEncoding::Identity, plain);
        compressed.chain([plain]).collect()
    }

    /// Returns the variants of a text that was generated at run time.
    pub(super) fn composed(text: String) -> Vec<Self> {
        let zipped = gzip(text.as_bytes(), Compression::best());
        vec![
            Self::from_bytes(ContentEncoding::Gzip, zipped),
            Self::from_bytes(ContentEncoding::Identity, text.into()),
        ]
    }

    /// Returns the ETag and the contents, unless this variant is compressed.
    pub(super) fn uncompressed(&self) -> Option<(&str, &[u8])> {
        (self.encoding == ContentEncoding::Identity).then_some((self.etag.as_str(), &*self.bytes))
    }

    fn from_file(encoding: ContentEncoding, file: EmbeddedFile) -> Self {
        let hash = file.metadata.sha256_hash();
        Self {
            encoding,
            bytes: match file.data {
                Cow::Borrowed(bytes) => Bytes::from_static(bytes),
                Cow::Owned(bytes) => Bytes::from(bytes),
            },
            etag: etag(&hash),
        }
    }

    fn from_bytes(encoding: ContentEncoding, bytes: Bytes) -> Self {
        let etag = etag(blake3::hash(&bytes).as_bytes());
        Self {
            encoding,
            bytes,
            etag,
        }
    }

    /// Responds with the client's preferred variant and the headers that `describe` adds, or with status 304 if the
    /// client has it cached. Returns `None` if there are no variants.
    pub(super) fn respond(
        variants: Vec<Self>,
        request: &HttpRequest,
        cache: &str,
        describe: impl FnOnce(&mut HttpResponseBuilder),
    ) -> Option<HttpResponse> {
        let preferred =
            preferred_encoding(request, variants.iter().map(|variant| variant.encoding));
        let variant = variants
            .into_iter()
            .find(|variant| variant.encoding == preferred)?;
        let is_cached = is_cached(request, &variant.etag);
        let mut response = if is_cached {
            HttpResponse::NotModified()
        } else {
            HttpResponse::Ok()
        };
        response
            .insert_header((header::ETAG, variant.etag))
            .insert_header((header::CACHE_CONTROL, cache))
            .insert_header((header::VARY, "accept-encoding"));
        if is_cached {
            return Some(response.finish());
        }
        describe(&mut response);
        response.insert_header((header::X_CONTENT_TYPE_OPTIONS, "nosniff"));
        if variant.encoding != ContentEncoding::Identity {
            response.insert_header(variant.encoding);
        }
        Some(response.body(variant.bytes))
    }
}

/// Returns a quoted ETag. Each encoding has its own, as caches require.
fn etag(hash: &[u8; 32]) -> String {
    format!("\"{}\"", hex::encode(hash))
}

/// Returns `true` if `If-None-Match` contains this ETag or `*`. Proxies may have marked the tag as weak.
fn is_cached(request: &HttpRequest, etag: &str) -> bool {
    let headers = request.headers().get_all(header::IF_NONE_MATCH);
    let tags = headers
        .filter_map(|value| value.to_str().ok())
        .flat_map(|tags| tags.split(','));
    let mut tags = tags.map(str::trim);
    tags.any(|tag| tag == "*" || tag.trim_start_matches("W/") == etag)
}
