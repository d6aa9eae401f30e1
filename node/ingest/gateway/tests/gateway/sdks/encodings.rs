//! Compressed bodies.

use flate2::{
    Compression,
    write::{DeflateEncoder, GzEncoder, ZlibEncoder},
};

use super::*;

const EVENT: &str = r#"{"api_key":"example","event":"x","distinct_id":"a"}"#;

/// Returns `text` in each encoding, with the header that the encoding needs.
pub(super) fn compressed(text: &[u8]) -> [(&'static str, Vec<u8>); 5] {
    let level = Compression::fast();
    let mut gzip = GzEncoder::new(Vec::new(), level);
    let mut zlib = ZlibEncoder::new(Vec::new(), level);
    let mut deflate = DeflateEncoder::new(Vec::new(), level);
    let mut brotli = brotli::CompressorWriter::new(Vec::new(), 4_096, 1, 16);
    for encoder in [
        &mut gzip as &mut dyn std::io::Write,
        &mut zlib,
        &mut deflate,
        &mut brotli,
    ] {
        encoder.write_all(text).unwrap();
    }
    [
        ("", gzip.finish().unwrap()),
        ("", zlib.finish().unwrap()),
        ("deflate", deflate.finish().unwrap()),
        ("br", brotli.into_inner()),
        ("", zstd::encode_all(text, 1).unwrap()),
    ]
}

fn capture(header: &str, body: Vec<u8>) -> TestRequest {
    post("/e/", "")
        .set_payload(body)
        .insert_header(("content-encoding", header.to_owned()))
}

#[actix_web::test]
async fn the_bytes_decide_the_encoding() {
    let harness = TestGateway::new();
    let plain = [
        ("gzip", EVENT.into()),
        ("junk", format!("\u{feff}{EVENT}").into()),
    ];
    for (header, body) in compressed(EVENT.as_bytes()).into_iter().chain(plain) {
        assert_eq!(
            harness.exchange(capture(header, body)).await.lines(),
            ["x visitor=a user=a"]
        );
    }
}

#[actix_web::test]
async fn decompression_stops_at_the_limits_of_size_and_ratio() {
    let small = TestGateway::with(|settings| settings.batch_body_bytes_max = 50_000);
    let strict = TestGateway::with(|settings| settings.inflate_ratio_max = 10);
    for (header, bomb) in compressed(&vec![b' '; 300_000]) {
        for (harness, limit) in [(&small, " 50000 bytes"), (&strict, " 10 times")] {
            let sent = harness.exchange(capture(header, bomb.clone())).await;
            assert_eq!(sent.status, 413);
            let message = sent.json()["error"].to_string();
            assert!(message.contains(limit), "{message}");
        }
    }
}

#[actix_web::test]
async fn a_truncated_body_is_refused() {
    let harness = TestGateway::new();
    for (header, mut body) in compressed(EVENT.as_bytes()) {
        body.truncate(body.len() / 2);
        assert_eq!(harness.exchange(capture(header, body)).await.status, 400);
    }
}
