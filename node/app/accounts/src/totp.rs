//! The second factor: codes from an authenticator app (RFC 6238), and recovery codes.

use reqwest::Url;
use ringtail_proto::UnixMillis;
use serde::{Deserialize, Serialize};
use totp_rs::{Builder, Secret};

use crate::{
    EmailAddress,
    secrets::{hash_hex, matches_hash, random_bytes},
};

const RECOVERY_CODES: usize = 10;
/// With 120 bits, a recovery code needs no slow hash.
const RECOVERY_CODE_BYTES: usize = 15;

/// The secret that a user shares with an authenticator app, in Base32.
#[derive(Clone, PartialEq, Eq, Serialize, Deserialize)]
#[serde(transparent)]
pub struct TotpSecret(String);

impl TotpSecret {
    /// Creates a secret from 160 random bits.
    #[must_use]
    pub fn random() -> Self {
        Self(Secret::new_stack(random_bytes()).to_base32())
    }

    /// Returns the secret, to be shown to its user.
    #[must_use]
    pub fn expose(&self) -> &str {
        &self.0
    }

    /// Returns the URL that authenticator apps read from a QR code.
    #[must_use]
    pub fn url(&self, email: &EmailAddress) -> String {
        let mut url = Url::parse("otpauth://totp/").expect("the URL is valid");
        url.path_segments_mut()
            .expect("the URL has a host")
            .pop_if_empty()
            .push(&format!("Ringtail:{email}"));
        url.query_pairs_mut()
            .append_pair("secret", &self.0)
            .append_pair("issuer", "Ringtail");
        url.into()
    }

    /// Returns the 30-second step of a code, if it is the current one or a neighbor.
    #[must_use]
    pub fn step_of(&self, code: &str, now: UnixMillis) -> Option<u64> {
        let secret = Secret::try_from_base32(&self.0).ok()?;
        let totp = Builder::new()
            .with_secret(secret)
            .with_skew(1)
            .build()
            .ok()?;
        totp.check(
            &without_separators(code),
            u64::try_from(now.0 / 1_000).ok()?,
        )
    }
}

/// An enabled second factor.
#[derive(Clone, Serialize, Deserialize)]
pub struct SecondFactor {
    /// The secret of the authenticator app.
    pub secret: TotpSecret,
    recovery_hashes: Vec<String>,
}

impl SecondFactor {
    /// Creates a second factor and returns it with its recovery codes.
    #[must_use]
    pub fn new(secret: TotpSecret) -> (Self, Vec<String>) {
        let new_code = |_| {
            let letters = Secret::new(random_bytes::<RECOVERY_CODE_BYTES>().into()).to_base32();
            let groups = letters.as_bytes().chunks(6).map(String::from_utf8_lossy);
            groups.collect::<Vec<_>>().join("-").to_lowercase()
        };
        let codes: Vec<String> = (0..RECOVERY_CODES).map(new_code).collect();
        let recovery_hashes = codes
            .iter()
            .map(|code| hash_hex(&without_separators(code)))
            .collect();
        (
            Self {
                secret,
                recovery_hashes,
            },
            codes,
        )
    }

    /// Returns the number of unused recovery codes.
    #[must_use]
    pub fn recovery_codes(&self) -> usize {
        self.recovery_hashes.len()
    }

    /// Removes a recovery code. Returns `false` if there is no such code.
    pub fn use_recovery_code(&mut self, code: &str) -> bool {
        let (code, before) = (without_separators(code), self.recovery_hashes.len());
        self.recovery_hashes
            .retain(|hash| !matches_hash(&code, hash));
        self.recovery_hashes.len() < before
    }
}

fn without_separators(code: &str) -> String {
    code.replace(|letter: char| letter.is_whitespace() || letter == '-', "")
        .to_lowercase()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The secret and the code are from appendix B of RFC 6238.
    #[test]
    fn a_code_is_accepted_in_its_step_and_the_neighboring_ones() {
        let secret = TotpSecret("GEZDGNBVGY3TQOJQGEZDGNBVGY3TQOJQ".to_owned());
        let step = |code, seconds: i64| secret.step_of(code, UnixMillis(seconds * 1_000));
        for offset in [-30, 0, 30] {
            assert_eq!(step("081 804", 1_111_111_109 + offset), Some(37_037_036));
        }
        for (code, offset) in [
            ("081804", -60),
            ("081804", 60),
            ("081805", 0),
            ("81804", 0),
            ("", 0),
        ] {
            assert_eq!(step(code, 1_111_111_109 + offset), None, "{code} {offset}");
        }
    }

    #[test]
    fn a_recovery_code_works_once_and_is_stored_as_a_hash() {
        let (mut factor, codes) = SecondFactor::new(TotpSecret::random());
        assert_eq!(codes[0].len(), 27);
        assert!(
            !serde_json::to_string(&factor)
                .unwrap()
                .contains(&without_separators(&codes[0]))
        );
        assert!(factor.use_recovery_code(&codes[0].to_uppercase()));
        assert!(!factor.use_recovery_code(&codes[0]) && !factor.use_recovery_code(""));
        assert_eq!(factor.recovery_codes(), 9);
    }

    #[test]
    fn the_address_cannot_add_parameters_to_the_url() {
        let email = EmailAddress::parse("a?secret=b#/@example.org").unwrap();
        let url = TotpSecret("AB".to_owned()).url(&email);
        assert_eq!(
            url,
            "otpauth://totp/Ringtail:a%3Fsecret=b%23%2F@example.org?secret=AB&issuer=Ringtail"
        );
    }
}
