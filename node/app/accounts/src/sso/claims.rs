//! Reads a person's identity from the claims of the various providers.

use openidconnect::{
    AdditionalClaims, EndUserName, IdToken, IdTokenClaims, LocalizedClaim,
    core::{
        CoreGenderClaim, CoreJweContentEncryptionAlgorithm, CoreJwsSigningAlgorithm,
        CoreUserInfoClaims,
    },
};
use serde::{Deserialize, Serialize};

use super::SsoOptions;
use crate::EmailAddress;

const GOOGLE_ISSUER: &str = "https://accounts.google.com";

pub(super) type ProviderToken = IdToken<
    VendorClaims,
    CoreGenderClaim,
    CoreJweContentEncryptionAlgorithm,
    CoreJwsSigningAlgorithm,
>;
pub(super) type ProviderClaims = IdTokenClaims<VendorClaims, CoreGenderClaim>;

#[derive(Clone, Debug, Serialize, Deserialize)]
pub(super) struct VendorClaims {
    /// Microsoft Entra's statement that the address is in a verified domain of the person's organization.
    xms_edov: Option<Flag>,
    /// The domain of the person's organization at Google.
    hd: Option<String>,
}

impl AdditionalClaims for VendorClaims {}

#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(untagged)]
enum Flag {
    Boolean(bool),
    Number(u8),
    Text(String),
}

/// What the provider says about a person.
#[derive(Debug)]
pub struct SsoClaims {
    /// The provider's id of the person.
    pub subject: String,
    /// The email address, which may be unverified.
    pub email: Option<EmailAddress>,
    /// The display name, which may be empty.
    pub name: String,
    pub(super) is_verified: bool,
    organization: Option<String>,
    user_info_error: Option<String>,
}

impl SsoClaims {
    pub(super) fn of_token(claims: &ProviderClaims) -> Self {
        let VendorClaims { xms_edov, hd } = claims.additional_claims();
        let has_verified_domain = xms_edov.as_ref().is_some_and(|flag| match flag {
            Flag::Boolean(flag) => *flag,
            Flag::Number(number) => *number == 1,
            Flag::Text(text) => text == "1" || text.eq_ignore_ascii_case("true"),
        });
        Self {
            subject: claims.subject().to_string(),
            email: claims.email().and_then(|email| EmailAddress::parse(email)),
            name: name_of(claims.name()),
            is_verified: claims.email_verified().unwrap_or(has_verified_domain),
            organization: hd.as_deref().map(str::to_ascii_lowercase),
            user_info_error: None,
        }
    }

    /// Takes the address from a UserInfo response. A failure is only noted, because a linked identity needs no address.
    pub(super) fn add_user_info(&mut self, user: Result<CoreUserInfoClaims, String>) {
        let user = match user {
            Ok(user) => user,
            Err(error) => {
                self.user_info_error = Some(error);
                return;
            }
        };
        if let Some(email) = user.email() {
            (self.email, self.is_verified) = (
                EmailAddress::parse(email),
                user.email_verified() == Some(true),
            );
        }
        if self.name.is_empty() {
            self.name = name_of(user.name());
        }
    }

    /// Returns the address if the provider has verified it, or if its addresses are trusted.
    #[must_use]
    pub fn verified_email(&self) -> Option<&EmailAddress> {
        self.email.as_ref().filter(|_| self.is_verified)
    }

    /// Returns the verified address.
    ///
    /// # Errors
    /// Returns a message for the operator if there is none.
    pub fn require_verified_email(&self) -> Result<&EmailAddress, String> {
        self.verified_email().ok_or_else(|| {
            let reason = match self.email {
                Some(_) => "the provider has not verified the address; see oidc_trusts_addresses",
                None => "the provider sent no valid email address",
            };
            self.user_info_error.as_ref().map_or_else(
                || reason.to_owned(),
                |error| format!("{reason} (the UserInfo request failed: {error})"),
            )
        })
    }

    /// Checks that the person belongs to an allowed domain.
    ///
    /// # Errors
    /// Returns a message for the operator otherwise.
    pub fn check_domain(&self, options: &SsoOptions) -> Result<(), String> {
        if options.domains.is_empty() {
            return Ok(());
        }
        let domain = self.require_verified_email()?.domain();
        // Anyone who once had a company's address can keep a private Google account with it.
        if options.issuer == GOOGLE_ISSUER && self.organization.is_none() && domain != "gmail.com" {
            return Err(
                "the Google account is private, and oidc_domains requires one of an organization"
                    .to_owned(),
            );
        }
        match [domain]
            .into_iter()
            .chain(self.organization.as_deref())
            .find(|name| !options.domains.iter().any(|it| it == name))
        {
            Some(name) => Err(format!("the domain {name} is not in oidc_domains")),
            None => Ok(()),
        }
    }
}

fn name_of(name: Option<&LocalizedClaim<EndUserName>>) -> String {
    name.and_then(|name| Some(name.get(None)?.to_string()))
        .unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn a_google_account_must_belong_to_the_organization_of_its_address() {
        let options = SsoOptions {
            issuer: GOOGLE_ISSUER.to_owned(),
            domains: vec!["firm.test".to_owned()],
            ..SsoOptions::default()
        };
        let is_allowed = |hd: Option<&str>| {
            let claims = json!({"iss": GOOGLE_ISSUER, "aud": "client", "exp": 2, "iat": 1, "sub": "7",
                "email": "ada@firm.test", "email_verified": true, "hd": hd});
            SsoClaims::of_token(&serde_json::from_value(claims).unwrap())
                .check_domain(&options)
                .is_ok()
        };
        assert_eq!(
            [Some("firm.test"), Some("other.test"), None].map(is_allowed),
            [true, false, false]
        );
    }
}
