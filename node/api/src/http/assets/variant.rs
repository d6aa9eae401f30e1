//! A file in the encoding that the client likes best.

use std::borrow::Cow;

use actix_web::{
    HttpRequest, HttpResponse, HttpResponseBuilder,
    http::header::{self, ContentEncoding},
    web::Bytes,
};
use flate2::Compression;
use rust_embed::{EmbeddedFile, RustEmbed};

use super::super::encoding::{gzip, wanted};

/// What lies beside an embedded file, smallest first, and how its name ends.
const COMPRESSED: [(ContentEncoding, &str); 2] = [
    (ContentEncoding::Brotli, ".br"),
    (ContentEncoding::Gzip, ".gz"),
];

/// One encoding of a file.
#[derive(Clone, Debug)]
pub(super) struct Variant {
    encoding: ContentEncoding,
    bytes: Bytes,
    etag: String,
}

impl Variant {
    /// All variants of an embedded file, as they were compressed when the web files were built; none without the file.
    pub(super) fn embedded<Files: RustEmbed>(path: &str) -> Vec<Self> {
        let Some(plain) = Files::get(path) else {
            return Vec::new();
        };
        let compressed = COMPRESSED.into_iter().filter_map(|(encoding, ending)| {
            let file = Files::get(&format!("{path}{ending}"))?;
            Some(Self::of_file(encoding, file))
        });
        let plain = Self::of_file(ContentEncoding::Identity, plain);
        compressed.chain([plain]).collect()
    }

    /// All variants of a text that was composed here.
    pub(super) fn composed(text: String) -> Vec<Self> {
        let zipped = gzip(text.as_bytes(), Compression::best());
        vec![
            Self::of_bytes(ContentEncoding::Gzip, zipped),
            Self::of_bytes(ContentEncoding::Identity, text.into()),
        ]
    }

    fn of_file(encoding: ContentEncoding, file: EmbeddedFile) -> Self {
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

    fn of_bytes(encoding: ContentEncoding, bytes: Bytes) -> Self {
        let etag = etag(blake3::hash(&bytes).as_bytes());
        Self {
            encoding,
            bytes,
            etag,
        }
    }

    /// The answer: what the client likes best of the variants, with what `describe` says of it, or that the client has it
    /// already. None without variants.
    pub(super) fn respond(
        variants: Vec<Self>,
        request: &HttpRequest,
        cache: &str,
        describe: impl FnOnce(&mut HttpResponseBuilder),
    ) -> Option<HttpResponse> {
        let wanted = wanted(request, variants.iter().map(|variant| variant.encoding));
        let variant = variants
            .into_iter()
            .find(|variant| variant.encoding == wanted)?;
        let is_known = is_known(request, &variant.etag);
        let mut answer = if is_known {
            HttpResponse::NotModified()
        } else {
            HttpResponse::Ok()
        };
        answer
            .insert_header((header::ETAG, variant.etag))
            .insert_header((header::CACHE_CONTROL, cache))
            .insert_header((header::VARY, "accept-encoding"));
        if is_known {
            return Some(answer.finish());
        }
        describe(&mut answer);
        answer.insert_header((header::X_CONTENT_TYPE_OPTIONS, "nosniff"));
        if variant.encoding != ContentEncoding::Identity {
            answer.insert_header(variant.encoding);
        }
        Some(answer.body(variant.bytes))
    }
}

/// Quoted, and another one for each encoding, as caches need it.
fn etag(hash: &[u8; 32]) -> String {
    format!("\"{}\"", hex::encode(hash))
}

/// True when the client has this variant, or whichever there is. Proxies may have marked its tag as weak.
fn is_known(request: &HttpRequest, etag: &str) -> bool {
    let headers = request.headers().get_all(header::IF_NONE_MATCH);
    let tags = headers
        .filter_map(|value| value.to_str().ok())
        .flat_map(|tags| tags.split(','));
    let mut tags = tags.map(str::trim);
    tags.any(|tag| tag == "*" || tag.trim_start_matches("W/") == etag)
}
