//! The settings record of a site. The test schemas stand for the `SiteConfig` of two later versions.

use std::sync::Arc;

use ringtail_metadata::{
    FEATURE_LEVEL, Metadata, MetadataCommand, MetadataError, RECORD_BYTES_MAX, Segment,
};
use ringtail_proto::{InvalidSetting, SettingsSchema, SiteConfig, SiteId};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

use crate::{
    forward::admin,
    records::{copies_of, ring_at_level},
};

const SITE: SiteId = SiteId(1);

#[derive(Debug, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Newer {
    percent: u8,
    label: String,
    is_gated: bool,
}

impl Default for Newer {
    fn default() -> Self {
        newer(100, "")
    }
}

impl SettingsSchema for Newer {
    const LEVELS: &'static [(&'static str, u32)] = &[("is_gated", FEATURE_LEVEL + 1)];

    fn validate(&self) -> Result<(), InvalidSetting> {
        match self.percent {
            ..=100 => Ok(()),
            _ => Err(InvalidSetting {
                name: "percent",
                reason: "the limit is 100".into(),
            }),
        }
    }
}

#[derive(Debug, Default, PartialEq, Serialize, Deserialize)]
#[serde(default)]
struct Older {
    label: String,
}

impl SettingsSchema for Older {
    const LEVELS: &'static [(&'static str, u32)] = &[];

    fn validate(&self) -> Result<(), InvalidSetting> {
        Ok(())
    }
}

fn newer(percent: u8, label: &str) -> Newer {
    Newer {
        percent,
        label: label.to_owned(),
        is_gated: false,
    }
}

async fn patch<S: SettingsSchema>(node: &Metadata, patch: Value) -> Result<S, MetadataError> {
    node.patch_site_config(SITE, patch.as_object().unwrap(), &admin(), "")
        .await
}

#[tokio::test(start_paused = true)]
async fn missing_and_null_settings_have_their_defaults() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    assert_eq!(patch(&node, json!({})).await, Ok(newer(100, "")));
    assert_eq!(
        patch(&node, json!({"label": "a"})).await,
        Ok(newer(100, "a"))
    );
    assert_eq!(patch(&node, json!({"percent": 5})).await, Ok(newer(5, "a")));
    assert_eq!(
        patch(&node, json!({"percent": null})).await,
        Ok(newer(100, "a"))
    );
    assert_eq!(node.audit(1).unwrap()[0].what, "set percent of site 1");
}

#[tokio::test(start_paused = true)]
async fn an_older_node_keeps_the_settings_that_it_does_not_know() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    patch::<Newer>(&node, json!({"percent": 5})).await.unwrap();
    patch::<Older>(&node, json!({"label": "a"})).await.unwrap();
    assert_eq!(patch(&node, json!({})).await, Ok(newer(5, "a")));
    assert_eq!(patch(&node, json!({})).await, Ok(SiteConfig::default()));
}

#[tokio::test(start_paused = true)]
async fn an_invalid_patch_changes_nothing_and_names_the_setting() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    let mut messages = Vec::new();
    for (invalid, expect) in [
        (json!({"label": "a", "typo": 1}), "setting"),
        (json!({"label": "a", "percent": "5"}), "percent"),
        (json!({"label": "a", "percent": 101}), "percent"),
        (json!({"label": "a".repeat(RECORD_BYTES_MAX)}), "config"),
    ] {
        let error = patch::<Newer>(&node, invalid).await.unwrap_err();
        assert!(
            matches!(&error, MetadataError::InvalidField { field, .. } if field == expect),
            "{error}"
        );
        messages.push(error.to_string());
        assert_eq!(patch(&node, json!({})).await, Ok(Newer::default()));
    }
    ringtail_testkit::assert_wording("invalid_site_config", messages.join("\n"));
}

#[tokio::test(start_paused = true)]
async fn concurrent_patches_of_different_settings_are_both_kept() {
    let nodes = ring_at_level(FEATURE_LEVEL).await;
    let (first, second) = tokio::join!(
        patch::<Newer>(&nodes[1], json!({"percent": 5})),
        patch::<Newer>(&nodes[2], json!({"label": "a"})),
    );
    assert_eq!((first.err(), second.err()), (None, None));
    nodes[0].read_barrier().await.unwrap();
    assert_eq!(patch(&nodes[0], json!({})).await, Ok(newer(5, "a")));
}

#[tokio::test(start_paused = true)]
async fn settings_wait_for_their_feature_level() {
    let not_ready = |needed, gate| Err::<Newer, _>(MetadataError::FeatureNotReady { needed, gate });
    let [node, ..] = ring_at_level(6).await;
    assert_eq!(patch(&node, json!({"label": "a"})).await, not_ready(7, 6));
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    assert_eq!(
        patch(&node, json!({"is_gated": true})).await,
        not_ready(FEATURE_LEVEL + 1, FEATURE_LEVEL)
    );
}

#[tokio::test(start_paused = true)]
async fn settings_are_in_snapshots_and_backups_and_are_deleted_with_their_site() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    patch::<Newer>(&node, json!({"percent": 5})).await.unwrap();
    let name = [&b"record/"[..], &1_u64.to_be_bytes(), b"config/", &[0; 8]].concat();
    for copy in copies_of(&node).await {
        assert!(copy.rows()[&name[..]].ends_with(br#""record":{"percent":5}}"#));
        assert_eq!(copy.view().records(SITE), node.view().records(SITE));
    }
    node.execute(MetadataCommand::DeleteSite { site: SITE }, &admin(), "")
        .await
        .unwrap();
    for copy in copies_of(&node).await {
        assert!(!copy.rows().contains_key(&name[..]));
    }
    for change in [json!({}), json!({"percent": 5})] {
        assert_eq!(
            patch::<Newer>(&node, change).await,
            Err(MetadataError::UnknownSite { site: SITE })
        );
    }
}

/// The gateway prepares the rules of a site again when the directory returns another `Site`.
#[tokio::test(start_paused = true)]
async fn only_a_change_of_its_settings_record_replaces_the_site() {
    let [node, ..] = ring_at_level(FEATURE_LEVEL).await;
    let site = || node.view().site_by_domain("a.example").unwrap();
    let before = site();
    patch::<Newer>(&node, json!({"percent": 5})).await.unwrap();
    let after = site();
    assert!(!Arc::ptr_eq(&before.config, &after.config));

    let segment = Segment {
        name: "Buyers".into(),
        filters: vec![json!([])],
    };
    node.put_record(SITE, None, segment, &admin(), "")
        .await
        .unwrap();
    assert!(Arc::ptr_eq(&after, &site()));
    let pause = MetadataCommand::PauseSite {
        site: SITE,
        is_paused: true,
    };
    node.execute(pause, &admin(), "").await.unwrap();
    assert!(Arc::ptr_eq(&after.config, &site().config));
}
