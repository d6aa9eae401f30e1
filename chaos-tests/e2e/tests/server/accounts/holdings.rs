//! Tests that a removal or a transfer lists and ends the access that people would otherwise keep.

use serde_json::{Value, json};

use super::{
    Browser, PASSWORD, TestNode, column, grant, links::start_with_mail, new_user, operator, team_id,
};
use crate::forecasts::receivers::SmtpServer;

const SITE: &str = "/api/v1/sites/shop.test";
const REPORTS: &str = "/api/v1/sites/shop.test/reports";
const LEAVER: &str = "leaver@agency.test";

/// A team with two owners, one of whom has every kind of access.
struct Shop {
    node: TestNode,
    _smtp: SmtpServer,
    owner: Browser,
    leaver: Browser,
    member: String,
    /// The clients of the leaver's key, of the leaver's link, and of a link that the key has created.
    held: [Browser; 3],
}

impl Shop {
    async fn start() -> Self {
        let (node, smtp) = start_with_mail("invitation");
        let (owner, leaver) = (
            new_user(&node, "jo@shop.test").await,
            new_user(&node, LEAVER).await,
        );
        let team = owner.add_site("shop.test").await;
        grant(&node, &team, LEAVER, "owner").await;
        grant(&node, SITE, LEAVER, "owner").await;
        let key = Browser::with_key(&node, &leaver.add_key("shop.test", "admin").await);
        leaver.add_key("shop.test", "write").await;
        let link = leaver.add_link(&node, json!({"name": "Own"})).await;
        let link_of_key = key.add_link(&node, json!({"name": "By key"})).await;
        owner.add_link(&node, json!({"name": "Of the owner"})).await;
        for (by, name, mail) in [
            (
                &owner,
                "Both",
                json!(["jo@shop.test", "Leaver@agency.test"]),
            ),
            (&leaver, "Private", json!(["private@mail.test"])),
            (&leaver, "For Jo", json!(["jo@shop.test"])),
        ] {
            by.post(
                REPORTS,
                json!({"name": name, "every": "week", "mail": mail}),
            )
            .await
            .ok();
        }
        let alert = json!({"name": "Quiet", "on": "silence", "mail": [LEAVER]});
        owner.post(&format!("{SITE}/alerts"), alert).await.ok();
        let member = format!("{team}/members/{}", leaver.user_id().await);
        Self {
            node,
            _smtp: smtp,
            owner,
            leaver,
            member,
            held: [key, link, link_of_key],
        }
    }

    /// Returns whether the leaver and each held client can read the site.
    async fn access(&self) -> Vec<bool> {
        let mut access = Vec::new();
        for client in [&self.leaver].into_iter().chain(&self.held) {
            access.push(client.get(SITE).await.status == 200);
        }
        access
    }

    async fn assert_all_ended(&self) {
        assert_eq!(self.access().await, [false; 4]);
        let reports = self.owner.get(REPORTS).await.ok()["reports"].take();
        assert_eq!(reports[0]["mail"], json!(["jo@shop.test"]));
        assert_eq!(column(&reports, "muted"), json!([false, true, false]));
        let alerts = self.owner.get(&format!("{SITE}/alerts")).await.ok();
        assert_eq!(alerts["alerts"][0]["mail"], json!([]));
        let links = self.owner.get(&format!("{SITE}/links")).await.ok();
        assert_eq!(column(&links["links"], "name"), json!(["Of the owner"]));
    }
}

fn assert_lists_everything(list: &Value) {
    let holdings = list["holdings"].as_array().unwrap().iter();
    let found = holdings.map(|it| {
        (
            it["kind"].as_str().unwrap(),
            it["name"].as_str().unwrap(),
            it["ends"] == true,
        )
    });
    assert_eq!(
        Vec::from_iter(found),
        [
            ("role", "owner", true),
            ("key", "admin", true),
            ("write_key", "write", false),
            ("link", "Own", true),
            ("link", "By key", true),
            ("report", "Both", true),
            ("report", "Private", true),
            ("alert", "Quiet", true)
        ]
    );
}

#[tokio::test]
async fn removing_a_member_lists_and_ends_all_access() {
    let shop = Shop::start().await;
    assert_lists_everything(
        &shop
            .owner
            .get(&format!("{}/holdings", shop.member))
            .await
            .ok(),
    );
    assert_eq!(shop.access().await, [true; 4]);
    assert_lists_everything(&shop.owner.delete(&shop.member).await.ok());
    shop.assert_all_ended().await;
}

#[tokio::test]
async fn links_can_be_kept_but_keys_cannot() {
    let shop = Shop::start().await;
    for (kept, status) in [("key", 400), ("everything", 400), ("link,report", 200)] {
        assert_eq!(
            shop.owner
                .delete(&format!("{}?keep={kept}", shop.member))
                .await
                .status,
            status
        );
    }
    assert_eq!(shop.access().await, [false, false, true, true]);
}

#[tokio::test]
async fn a_transfer_ends_the_access_of_people_outside_the_new_team() {
    let shop = Shop::start().await;
    let (path, team) = (
        format!("{SITE}/transfer"),
        team_id(&shop.owner.add_team().await),
    );
    assert_lists_everything(&shop.owner.get(&format!("{path}?team={team}")).await.ok());
    shop.owner.post(&path, json!({"team": team})).await.ok();
    shop.assert_all_ended().await;
}

#[tokio::test]
async fn a_demoted_and_then_deleted_account_leaves_no_access_and_no_address() {
    let shop = Shop::start().await;
    shop.owner
        .patch(&shop.member, json!({"role": "viewer"}))
        .await
        .ok();
    assert_eq!(shop.leaver.get(SITE).await.ok()["role"], "viewer");
    shop.node.run_job("account cleanup").await;
    shop.leaver
        .post("/api/v1/account/delete", json!({"password": PASSWORD}))
        .await
        .ok();
    shop.assert_all_ended().await;
    let creators = column(&shop.owner.get(REPORTS).await.ok()["reports"], "made_by");
    assert!(!creators.to_string().contains(LEAVER), "{creators}");
}

#[tokio::test]
async fn a_disabled_account_receives_nothing_and_a_team_of_them_sends_nothing() {
    let shop = Shop::start().await;
    let admin = operator(&shop.node);
    let disable = async |user: &Browser| {
        admin
            .patch(
                &format!("/api/v1/users/{}", user.user_id().await),
                json!({"disabled": true}),
            )
            .await
            .ok();
        admin.get(REPORTS).await.ok()["reports"][0].take()
    };
    let report = disable(&shop.leaver).await;
    assert_eq!(
        json!([report["state"], report["unconfirmed"]]),
        json!(["ok", ["Leaver@agency.test"]])
    );
    assert_eq!(shop.access().await, [false; 4]);
    assert_eq!(disable(&shop.owner).await["state"], "paused");
}
