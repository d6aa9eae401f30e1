//! Tests of users, and of new and returning visitors.

use serde_json::json;

use crate::site::{TestSite, hit, in_march};

#[test]
fn a_person_has_one_history_across_devices() {
    let mut site = TestSite::new("Asia/Kolkata");
    site.send(&[
        hit("2025-06-01T10:00:00Z", 1, "/")
            .from("Google")
            .with_lasting_id(),
        hit("2026-03-02T10:20:00Z", 1, "/")
            .with_lasting_id()
            .by_user("ada"),
        hit("2026-03-02T10:40:00Z", 1, "/").with_lasting_id(),
        hit("2026-03-02T10:21:00Z", 2, "/")
            .with_lasting_id()
            .by_user("ada"),
        hit("2026-03-03T10:00:00Z", 3, "/").with_lasting_id(),
        hit("2026-03-03T10:00:00Z", 4, "/"),
    ]);
    let history = ["visit:visitor_type", "visit:number", "visit:first_source"];
    for _ in 0..2 {
        assert_eq!(
            site.table(in_march(&["users", "visitors", "visits"], &[], json!([]))),
            ": 3 4 4\n"
        );
        assert_eq!(
            site.table(in_march(&["visits"], &history, json!([]))),
            "(unknown) | (unknown) | (unknown): 1\nnew | 1 | Direct / None: 1\n\
             returning | 2 | Google: 1\nreturning | 3 | Google: 1\n"
        );
        let returning = json!([["is", "visit:visitor_type", ["returning"]]]);
        assert_eq!(
            site.table(in_march(&["users", "visitors"], &[], returning)),
            ": 1 2\n"
        );
        site.checkpoint();
    }
}

#[test]
fn a_later_login_changes_a_cached_report() {
    let mut site = TestSite::new("UTC");
    site.send(&[
        hit("2026-03-02T10:00:00Z", 1, "/")
            .with_lasting_id()
            .by_user("ada"),
        hit("2026-03-03T10:00:00Z", 2, "/").with_lasting_id(),
        hit("2026-05-01T10:00:00Z", 3, "/"),
    ]);
    site.checkpoint();
    let users = in_march(&["users"], &[], json!([]));
    assert_eq!(site.table(users.clone()), ": 2\n");
    site.send(&[hit("2026-05-01T11:00:00Z", 2, "/")
        .named("identify")
        .by_user("ada")]);
    assert_eq!(site.table(users), ": 1\n");
}

#[test]
fn visit_numbers_sort_as_numbers() {
    let mut site = TestSite::new("UTC");
    for day in 10..20 {
        site.send(&[hit(&format!("2026-03-{day}T10:00:00Z"), 1, "/").with_lasting_id()]);
    }
    let mut query = in_march(&["visits"], &["visit:number"], json!([]));
    query["order_by"] = json!([["visit:number", "desc"]]);
    assert!(site.table(query).starts_with("10: 1\n9: 1\n"));
}
