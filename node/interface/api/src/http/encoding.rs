//! Negotiation of the content encoding, and gzip compression.

use std::io::Write as _;

use actix_web::{
    HttpMessage, HttpRequest,
    http::header::{AcceptEncoding, ContentEncoding, Encoding},
    web::Bytes,
};
use flate2::{Compression, write::GzEncoder};

/// Returns the client's preferred encoding among those offered. Falls back to the identity encoding if it accepts none
/// of them.
pub(super) fn preferred_encoding(
    request: &HttpRequest,
    offered: impl Iterator<Item = ContentEncoding>,
) -> ContentEncoding {
    let offered: Vec<Encoding> = offered.map(Encoding::Known).collect();
    let accepted = request.get_header::<AcceptEncoding>();
    match accepted.and_then(|accepted| accepted.negotiate(offered.iter())) {
        Some(Encoding::Known(encoding)) => encoding,
        _ => ContentEncoding::Identity,
    }
}

pub(super) fn gzip(bytes: &[u8], level: Compression) -> Bytes {
    let mut encoder = GzEncoder::new(Vec::new(), level);
    let written = encoder.write_all(bytes).and_then(|()| encoder.finish());
    written.expect("writing to a vector cannot fail").into()
}

#[cfg(test)]
mod tests {
    use actix_web::{http::header, test::TestRequest};

    use super::*;

    fn check(accepted: Option<&str>, expected: ContentEncoding) {
        let mut request = TestRequest::default();
        if let Some(accepted) = accepted {
            request = request.insert_header((header::ACCEPT_ENCODING, accepted));
        }
        let offered = [
            ContentEncoding::Brotli,
            ContentEncoding::Gzip,
            ContentEncoding::Identity,
        ];
        let chosen = preferred_encoding(&request.to_http_request(), offered.into_iter());
        assert_eq!(chosen, expected, "{accepted:?}");
    }

    #[test]
    fn encoding_follows_accept_encoding() {
        check(None, ContentEncoding::Identity);
        check(Some(""), ContentEncoding::Identity);
        check(Some("gzip, deflate, br, zstd"), ContentEncoding::Brotli);
        check(Some("gzip"), ContentEncoding::Gzip);
        check(Some("br;q=0, gzip"), ContentEncoding::Gzip);
        check(Some("br;q=0.1, gzip;q=0.9"), ContentEncoding::Gzip);
        check(Some("br;q=0, gzip;q=0"), ContentEncoding::Identity);
        check(Some("identity"), ContentEncoding::Identity);
        check(Some("zstd"), ContentEncoding::Identity);
        check(Some("*;q=0"), ContentEncoding::Identity);
        check(Some("br;q=nonsense"), ContentEncoding::Identity);
    }
}
