//! A check that the committed protobuf code is up to date. `RINGTAIL_UPDATE=1` rewrites it.

#![allow(clippy::unwrap_used)]

use std::{fs, path::Path};

use prost::Message as _;
use tonic_prost_build::Config;

const PACKAGE: &str = "google.analytics.data.v1beta";

#[test]
fn generated_code_matches_the_proto_file() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR"));
    let fresh = tempfile::tempdir().unwrap();
    generate(&root.join("proto"), fresh.path());
    for name in ["descriptors.bin", &format!("{PACKAGE}.rs")] {
        let tracked = root.join("src/generated").join(name);
        let expected = fs::read(fresh.path().join(name)).unwrap();
        if std::env::var("RINGTAIL_UPDATE").is_ok_and(|value| value == "1") {
            fs::write(&tracked, &expected).unwrap();
        }
        assert!(
            fs::read(&tracked).unwrap() == expected,
            "{name} is stale; run RINGTAIL_UPDATE=1 cargo test -p ringtail-data-api --test generated"
        );
    }
}

fn generate(sources: &Path, directory: &Path) {
    let descriptors = protox::compile(["data_api.proto"], [sources]).unwrap();
    fs::write(
        directory.join("descriptors.bin"),
        descriptors.encode_to_vec(),
    )
    .unwrap();
    let mut config = Config::new();
    config.enable_type_names();
    // Rows are serialized without reflection, because a response can have very many.
    for message in ["Row", "DimensionValue", "MetricValue"] {
        let attribute = r#"#[derive(serde::Serialize)] #[serde(rename_all = "camelCase")]"#;
        config.message_attribute(format!(".{PACKAGE}.{message}"), attribute);
    }
    for field in ["dimension_values", "metric_values"] {
        let attribute = r#"#[serde(skip_serializing_if = "Vec::is_empty")]"#;
        config.field_attribute(format!(".{PACKAGE}.Row.{field}"), attribute);
    }
    tonic_prost_build::configure()
        .out_dir(directory)
        .codec_path("crate::codec::StrictCodec")
        .compile_fds_with_config(descriptors, config)
        .unwrap();
}
