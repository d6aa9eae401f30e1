//! Tests of single sign-on with the claims of various providers, and of the settings that control who gets in.

mod provider;

use serde_json::{Value, json};

use self::provider::Provider;
use super::{Browser, PASSWORD, SITES, TestNode, USE_LINK, links::next_mail, new_user, operator};
use crate::{
    forecasts::receivers::SmtpServer,
    support::{ring::wait_until, serve, with_fields},
};

const NO_ACCOUNT: &str = "/-/sign-in?sso=no_account";
const FAILED: &str = "/-/sign-in?sso=failed";

struct Company {
    provider: Provider,
    node: TestNode,
}

impl Company {
    async fn start(settings: &[(&str, &str)]) -> Self {
        let provider = Provider::start().await;
        let node = TestNode::in_process_with(&[&provider.environment()[..], settings].concat());
        Self { provider, node }
    }

    async fn add_user(&self, email: &str) -> Value {
        operator(&self.node)
            .post("/api/v1/users", json!({"email": email}))
            .await
            .ok()
    }

    async fn begin(&self) -> (Browser, String) {
        let browser = Browser::new(&self.node);
        let url = browser.get("/api/v1/sso").await.headers["location"]
            .to_str()
            .unwrap()
            .to_owned();
        (browser, url)
    }

    /// Returns the page that follows a sign-on, which is `/` exactly if the browser is signed in.
    async fn sign_on(&self, claims: Value) -> String {
        let (browser, url) = self.begin().await;
        let page = self.provider.finish(&browser, &url, claims).await;
        assert_eq!(page == "/", browser.status().await == 200);
        page
    }
}

fn verified(email: &str) -> Value {
    json!({"email": email, "email_verified": true})
}

#[tokio::test]
async fn each_provider_works_by_default_or_with_its_setting() {
    let strict = Company::start(&[]).await;
    let trusting = Company::start(&[
        ("RINGTAIL_OIDC_TRUSTS_ADDRESSES", "true"),
        ("RINGTAIL_OIDC_AUDIENCES", r#"["4711"]"#),
    ])
    .await;
    for (name, claims, by_default) in [
        (
            "google",
            json!({"email_verified": true, "azp": "ringtail", "hd": "firm.test"}),
            "/",
        ),
        ("okta", json!({"userinfo": {"email_verified": true}}), "/"),
        ("entra", json!({"xms_edov": true}), "/"),
        ("entra-text", json!({"xms_edov": "1"}), "/"),
        ("entra-plain", json!({"tid": "t"}), NO_ACCOUNT),
        (
            "auth0",
            json!({"email_verified": "true", "updated_at": "2026-03-04T05:06:07.089Z"}),
            "/",
        ),
        (
            "keycloak-authentik",
            json!({"email_verified": false, "userinfo": {"email_verified": false}}),
            NO_ACCOUNT,
        ),
        (
            "zitadel",
            json!({"email_verified": true, "aud": ["ringtail", "4711"], "azp": "ringtail"}),
            FAILED,
        ),
    ] {
        let email = format!("{name}@firm.test");
        for (company, page) in [(&strict, by_default), (&trusting, "/")] {
            company.add_user(&email).await;
            assert_eq!(
                company
                    .sign_on(with_fields(claims.clone(), json!({"email": email})))
                    .await,
                page,
                "{name}"
            );
        }
    }
    let recreated = with_fields(verified("okta@firm.test"), json!({"sub": "new"}));
    assert_eq!(
        [
            strict.sign_on(recreated.clone()).await,
            trusting.sign_on(recreated.clone()).await
        ],
        [NO_ACCOUNT, "/"]
    );
    let admin = operator(&strict.node);
    let user = admin.get("/api/v1/users?search=okta").await.ok()["users"][0]["id"].take();
    admin
        .patch(
            &format!("/api/v1/users/{user}"),
            json!({"unlink_sso": true}),
        )
        .await
        .ok();
    assert_eq!(strict.sign_on(recreated).await, "/");
}

#[tokio::test]
async fn two_tabs_sign_on_while_the_provider_changes_its_signatures() {
    let company = Company::start(&[("RINGTAIL_OIDC_CREATES_ACCOUNTS", "true")]).await;
    company.provider.announce_algorithm("RS256");
    let tabs = [company.begin().await, company.begin().await];
    company.provider.announce_algorithm("HS256");
    let cookies = format!("{}; {}", tabs[0].0.cookie(), tabs[1].0.cookie());
    for (browser, url) in &tabs {
        browser.cookie.lock().unwrap().clone_from(&cookies);
        assert_eq!(
            company
                .provider
                .finish(browser, url, verified("jo@firm.test"))
                .await,
            "/"
        );
    }
}

#[tokio::test]
async fn a_signed_in_user_links_an_identity_that_no_other_account_has() {
    let company = Company::start(&[]).await;
    let claims = json!({"sub": "7", "email": "unverified@other.test"});
    for (email, page) in [
        ("jo@firm.test", "/-/account?sso=linked"),
        ("sam@firm.test", "/-/account?sso=failed"),
    ] {
        let user = new_user(&company.node, email).await;
        user.post("/api/v1/account/sso", json!({}))
            .await
            .assert_error(403, "wrong_password");
        let start = user
            .post("/api/v1/account/sso", json!({"password": PASSWORD}))
            .await
            .ok();
        let link = json!({"token": user.cookie().split('.').nth(1)});
        user.post(USE_LINK, link)
            .await
            .assert_error(404, "invalid_link");
        assert_eq!(
            company
                .provider
                .finish(&user, start["url"].as_str().unwrap(), claims.clone())
                .await,
            page
        );
    }
    assert_eq!(company.sign_on(claims).await, "/");
}

#[tokio::test]
async fn an_invited_person_signs_on_and_cannot_get_a_password_by_email() {
    let mut smtp = SmtpServer::start("tls");
    let company = Company::start(&smtp.environment()).await;
    let owner = new_user(&company.node, "jo@firm.test").await;
    let team = owner.add_site("shop.test").await;
    owner
        .post(
            &format!("{team}/invitations"),
            json!({"email": "sam@firm.test", "role": "viewer"}),
        )
        .await
        .ok();
    next_mail(&mut smtp, "sam@firm.test").await;
    assert_eq!(
        company.sign_on(json!({"email": "sam@firm.test"})).await,
        NO_ACCOUNT
    );
    assert_eq!(company.sign_on(verified("sam@firm.test")).await, "/");
    assert_eq!(
        owner.get(&format!("{team}/members")).await.ok()["members"][1]["role"],
        "viewer"
    );
    owner
        .post("/api/v1/password-resets", json!({"email": "sam@firm.test"}))
        .await
        .ok();
    assert!(
        !next_mail(&mut smtp, "sam@firm.test")
            .await
            .contains("/-/link#")
    );
}

#[tokio::test]
async fn required_sign_on_turns_passwords_off() {
    let company = Company::start(&[("RINGTAIL_OIDC_REQUIRED", "true")]).await;
    let (admin, browser) = (operator(&company.node), Browser::new(&company.node));
    let account = json!({"email": "jo@firm.test", "password": PASSWORD});
    let user = admin.post("/api/v1/users", account).await.ok();
    admin.post(SITES, json!({"domain": "shop.test"})).await.ok();
    let token = admin
        .invite("/api/v1/sites/shop.test", json!({"role": "editor"}))
        .await;
    for refused in [
        browser.sign_in("jo@firm.test", PASSWORD).await,
        browser
            .post("/api/v1/password-resets", json!({"email": user["email"]}))
            .await,
        browser
            .post(
                USE_LINK,
                json!({"token": token, "email": "sam@firm.test", "password": PASSWORD}),
            )
            .await,
    ] {
        refused.assert_error(403, "sso_required");
    }
    let start = browser
        .post("/api/v1/sso/invitation", json!({"token": token}))
        .await
        .ok();
    company
        .provider
        .finish(
            &browser,
            start["url"].as_str().unwrap(),
            verified("sam@firm.test"),
        )
        .await;
    assert_eq!(
        browser.get("/api/v1/sites/shop.test").await.ok()["role"],
        "editor"
    );
    browser
        .post(
            "/api/v1/account/password",
            json!({"new_password": PASSWORD}),
        )
        .await
        .assert_error(403, "sso_required");
}

#[tokio::test]
async fn each_refusal_logs_its_reason() {
    let (provider, data, log) = (
        Provider::start().await,
        tempfile::tempdir().unwrap(),
        tempfile::NamedTempFile::new().unwrap(),
    );
    let mut command = serve(data.path(), &[]);
    command
        .envs(provider.environment())
        .env("RINGTAIL_OIDC_DOMAINS", r#"["Firm.test"]"#)
        .env("RINGTAIL_LOG", "warn")
        .stderr(log.reopen().unwrap());
    let company = Company {
        provider,
        node: TestNode::run(command, data),
    };
    let wait_for_log = async |reason: &str| {
        wait_until(async || std::fs::read_to_string(&log).unwrap().contains(reason)).await
    };
    company.add_user("jo@firm.test").await;
    company.add_user("jo@other.test").await;
    for (changes, reason) in [
        (
            json!({"email": "jo@other.test"}),
            "other.test is not in oidc_domains",
        ),
        (
            json!({"hd": "third.test"}),
            "third.test is not in oidc_domains",
        ),
        (json!({"email_verified": false}), "oidc_trusts_addresses"),
        (json!({"aud": ["ringtail", "4711"]}), "oidc_audiences"),
        (json!({"email": "new@firm.test"}), "oidc_creates_accounts"),
    ] {
        assert_ne!(
            company
                .sign_on(with_fields(verified("jo@firm.test"), changes))
                .await,
            "/"
        );
        wait_for_log(reason).await;
    }
    let (browser, url) = company.begin().await;
    let callback = format!(
        "/api/v1/sso/callback?error=access_denied&{}",
        url.split_once('?').unwrap().1
    );
    for reason in ["access_denied", "no cookie"] {
        browser.get(&callback).await;
        wait_for_log(reason).await;
    }
    assert_eq!(company.sign_on(verified("jo@firm.test")).await, "/");
}
